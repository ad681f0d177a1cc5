/* join: makes this machine one of a cluster, by a token. */
#include <errno.h>
#include <stdio.h>

#include "cli/cluster/cluster-link.h"
#include "cli/cluster/this-machine.h"
#include "cluster/rules/join.h"
#include "os/file.h"

/* The store of the machine that is asked, for taking back. */
enum { STORE_PORT = 2379 };

typedef struct Joining {
        Token token;
        Url voter;
        Identity identity;
        Buffer authority, request, key;
        JoinAnswer answer;
} Joining;

static void joining_deinit(Joining *joining) {
        explicit_bzero(&joining->token, sizeof(joining->token));
        if (buffer_length(&joining->key) > 0)
                explicit_bzero(buffer_data(&joining->key), buffer_length(&joining->key));
        buffer_deinit(&joining->authority);
        buffer_deinit(&joining->request);
        buffer_deinit(&joining->key);
        join_answer_deinit(&joining->answer);
}

/* ---- with a voter ---- */

static int explain_silence(const Joining *joining, int r, Error *error) {
        char why[300];

        (void)snprintf(why, sizeof(why), "%.299s", error->text);
        return error_set(
                error, r == -ENOMEM ? r : -EAGAIN,
                "%s does not answer at port %u (%s). Is it a machine of the cluster, and does its firewall let "
                "other machines reach TCP ports 2378 to 2380?",
                joining->voter.host, joining->voter.port, why);
}

static int download_authority(const Joining *joining, TlsContext *tls, HttpAnswer *ret, Error *error) {
        _cleanup_http_link_ HttpLink voter = {0};
        char url[URL_TEXT_MAX];
        int r;

        url_format(&joining->voter, url);
        r = http_link_open(&voter, url, tls, error);
        if (r < 0)
                return r;
        r = http_link_send(&voter, "GET", JOIN_AUTHORITY_PATH, NULL, ret, error);
        return r < 0 ? explain_silence(joining, r, error) : 0;
}

/* Anybody may have sent the authority's certificate: the token tells whether it is the right one. */
static int fetch_authority(Joining *joining, Error *error) {
        const TlsSettings settings = {.trust_any_server = true};
        _cleanup_http_answer_ HttpAnswer answer = {0};
        TlsContext *tls = NULL;
        int r = tls_context_new(&settings, &tls, error);

        if (r >= 0)
                r = download_authority(joining, tls, &answer, error);
        (void)tls_context_free(tls);
        if (r < 0)
                return r;
        if (authority_pick((Slice){answer.body, answer.length}, joining->token.authority, &joining->authority) >= 0)
                return 0;
        return error_set(
                error, -EPERM,
                "%s does not belong to the token's cluster; the secret was not sent. \"faering cluster token\" on a "
                "machine of the cluster prints address and token",
                joining->voter.host);
}

static int read_machine_id(char machine[static MACHINE_ID_MAX], Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice id;
        int r = file_read("/etc/machine-id", 256, &text, error);

        if (r < 0)
                return r;
        id = slice_trim(buffer_slice(&text));
        if (id.length != MACHINE_ID_MAX - 1)
                return error_set(error, -EINVAL, "/etc/machine-id is empty: systemd-machine-id-setup makes one");
        (void)snprintf(machine, MACHINE_ID_MAX, "%.*s", (int)id.length, id.data);
        return 0;
}

static int ask(Joining *joining, HttpLink *voter, Error *error) {
        JoinRequest request = {.request = (char *)(uintptr_t)buffer_string(&joining->request)};
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        _cleanup_http_answer_ HttpAnswer answer = {0};
        json_auto_t *refusal = NULL;
        int r;

        memcpy(request.secret, joining->token.secret, TOKEN_PART);
        memcpy(request.name, joining->identity.name, sizeof(request.name));
        memcpy(request.address, joining->identity.address, sizeof(request.address));
        r = read_machine_id(request.machine, error);
        if (r >= 0)
                r = join_request_format(&request, &body);
        if (r >= 0 && !buffer_string(&body))
                r = -ENOMEM;
        if (r >= 0)
                r = http_link_send(voter, "POST", JOIN_PATH, buffer_string(&body), &answer, error);
        if (r < 0)
                return r;
        if (answer.status == 200)
                return join_answer_parse((Slice){answer.body, answer.length}, &joining->answer, error);
        refusal = json_loadb(answer.body, answer.length, 0, NULL);
        return error_set(error, answer.status == 503 ? -EAGAIN : -EACCES, "%s",
                         *json_text(refusal, "message") ? json_text(refusal, "message") : "refused without a reason");
}

static int be_admitted(Joining *joining, Error *error) {
        _cleanup_cluster_link_ ClusterLink voter = CLUSTER_LINK_INIT;
        int r = authority_make_request(&joining->request, &joining->key, error);

        if (r >= 0)
                r = cluster_link_open(&voter, &joining->voter, buffer_slice(&joining->authority), error);
        return r < 0 ? r : ask(joining, &voter.http, error);
}

/* The cluster forgets this machine, which could not be set up. */
static int take_back(const Joining *joining, Error *error) {
        _cleanup_cluster_link_ ClusterLink voter = CLUSTER_LINK_INIT;
        Url url = joining->voter;
        int r;

        url.port = STORE_PORT;
        r = cluster_link_open_store(&voter, &url, buffer_slice(&joining->authority),
                                    slice_from(joining->answer.certificate), buffer_slice(&joining->key), error);
        return r < 0 ? r : admission_undo(&voter.store, joining->identity.name, &joining->answer, error);
}

/* ---- the verb ---- */

static int set_up(const ClusterGroup *group, const MachineHost *host, const Joining *joining, Error *error) {
        const JoinAnswer *answer = &joining->answer;
        char cluster[MACHINE_NAME_MAX + 1];
        Error after = ERROR_NONE;
        MachineSetup setup;
        int r = authority_read_name(buffer_slice(&joining->authority), cluster, error);

        setup = (MachineSetup){
                .authority = {buffer_slice(&joining->authority), slice_from(answer->authority_key ?: "")},
                .certificate = slice_from(answer->certificate),
                .key = buffer_slice(&joining->key),
                .cluster = cluster,
                .members = answer->members,
                .joins = true,
        };
        if (r >= 0)
                r = machine_set_up(host, &setup, error);
        if (r < 0 && take_back(joining, &after) < 0)
                cli_complain(group->program,
                             "join: the cluster still lists this machine (%s); the next attempt replaces it",
                             after.text);
        if (r >= 0)
                printf("%s (%s) belongs to cluster \"%s\" now%s.\n", joining->identity.name, joining->identity.address,
                       cluster, answer->role == MACHINE_WORKER ? ", as a worker" : "");
        return r;
}

static int parse_voter(const char *text, Url *ret, Error *error) {
        bool six = strchr(text, ':') != strrchr(text, ':') && *text != '[';
        _cleanup_free_ char *url = str_printf(six ? "https://[%s]" : "https://%s", text);
        int r = strstr(text, "://") ? -EINVAL : url ? url_parse(url, JOIN_PORT, ret, error) : -ENOMEM;

        return r == -EINVAL ? error_set(error, r, "\"%s\" is not the address of a machine, such as 10.0.0.1", text) : r;
}

int cluster_join(const ClusterGroup *group, const Invitation *invitation, Error *error) {
        _cleanup_(joining_deinit) Joining joining = {.token = invitation->token};
        MachineHost host;
        int r = parse_voter(invitation->voter, &joining.voter, error);

        if (r >= 0 && token_is_founding(&joining.token))
                r = error_set(error, -EINVAL,
                              "the token is for the cloud-configs of machines that create a cluster: \"faering cluster "
                              "token\" on a machine of the cluster prints one for others");
        if (r >= 0)
                r = this_machine_host(&host, error);
        if (r >= 0)
                r = machine_check_free(&host, error);
        if (r >= 0)
                r = this_machine_identify(invitation->name, invitation->address, joining.voter.host, &joining.identity,
                                          error);
        if (r >= 0)
                r = fetch_authority(&joining, error);
        if (r >= 0)
                r = be_admitted(&joining, error);
        return r < 0 ? r : set_up(group, &host, &joining, error);
}

int cluster_verb_join(void *userdata, int argc, char **argv) {
        const ClusterGroup *group = userdata;
        _cleanup_free_ char *name = NULL, *address = NULL;
        _cleanup_string_list_ StringList arguments = {0};
        const Option options[] = {
                {"address", 0, OPTION_STRING, "ADDRESS", NULL,
                 "address at which other machines reach this one (default: the one used to reach MACHINE)", &address,
                 NULL},
                {"name", 0, OPTION_STRING, "NAME", NULL, "name of this machine (default: the host name)", &name, NULL},
                {0},
        };
        Invitation invitation;
        Error error = ERROR_NONE;
        int code, r;

        if (cluster_parse(group, "join", options, argc, argv, &arguments, 2, &code) < 0)
                return code;
        invitation = (Invitation){.voter = arguments.items[0], .name = name, .address = address};
        r = token_parse(arguments.items[1], &invitation.token, &error);
        if (r >= 0)
                r = cluster_join(group, &invitation, &error);
        return r < 0 ? cluster_fail(group, "join", &error) : CLI_OK;
}
