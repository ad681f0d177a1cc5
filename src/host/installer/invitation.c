/* Takes the first steps of cluster/rules/join.c. A voter checks the token before the request for a certificate, and both
 * before it changes anything. So it refuses a request that is none, and the status tells whether the token is good. */
#include "host/installer/invitation.h"

#include <errno.h>

#include "base/json.h"
#include "base/secret.h"
#include "cluster/rules/admit.h"
#include "cluster/rules/port.h"
#include "cluster/system.h"

enum { HTTP_BAD_REQUEST = 400, HTTP_FORBIDDEN = 403 };

static int try_secret(System *system, const ClusterAnswer *cluster, const char *authority, Error *error) {
        char no_request[] = "none";
        JoinRequest request = {
                .name = "installer-token-check", .machine = "00000000000000000000000000000000", .request = no_request};
        PortCall call = {.host = cluster->address, .port = JOIN_PORT, .path = JOIN_PATH, .authority = authority};
        _cleanup_secret_ Buffer question = BUFFER_INIT;
        json_auto_t *refusal = NULL;
        PortAnswer answer = {0};

        if (system_find_address(system, cluster->address, request.address) < 0)
                return error_set(error, -EHOSTUNREACH, "this machine has no route to %s", cluster->address);
        memcpy(request.secret, cluster->token.secret, TOKEN_PART);
        if (join_request_format(&request, &question) < 0)
                return -ENOMEM;
        call.body = text_of(&question);
        if (system_call(system, &call, &answer, error) < 0)
                return error_prefix(error, -EHOSTUNREACH, "cannot try the token");
        refusal = json_loads(answer.body ?: "", 0, NULL);
        free(answer.body);
        if (answer.status == HTTP_BAD_REQUEST)
                return 0;
        return error_set(error, answer.status == HTTP_FORBIDDEN ? -EACCES : -EHOSTUNREACH, "%s",
                         *json_text(refusal, "message") ? json_text(refusal, "message") : "refused without a reason");
}

int invitation_try(const ClusterAnswer *cluster, char ret_name[static MACHINE_NAME_MAX + 1], Error *error) {
        const SystemConfig config = {0};
        const PortCall call = {.host = cluster->address, .port = JOIN_PORT, .path = JOIN_AUTHORITY_PATH};
        _cleanup_(system_freep) System *system = system_new(&config);
        _cleanup_buffer_ Buffer authority = BUFFER_INIT;
        _cleanup_free_ char *body = NULL;
        PortAnswer answer = {0};
        int r;

        if (!system)
                return -ENOMEM;
        if (system_call(system, &call, &answer, error) < 0)
                return error_prefix(error, -EHOSTUNREACH, "no cluster answers at %s", cluster->address);
        body = answer.body;
        if (authority_pick(slice_from(body ?: ""), cluster->token.authority, &authority) < 0)
                return error_set(error, -EACCES,
                                 "%s does not belong to the token's cluster; \"faering cluster token\" on a member "
                                 "prints address and token",
                                 cluster->address);
        r = authority_read_name(buffer_slice(&authority), ret_name, error);
        return r < 0 ? r : try_secret(system, cluster, text_of(&authority), error);
}
