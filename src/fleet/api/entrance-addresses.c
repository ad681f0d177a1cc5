/* entrance-addresses: the addresses that move between the entrance's machines. No answer has a script. */
#include <errno.h>

#include "base/json.h"
#include "base/random.h"
#include "base/text.h"
#include "fleet/api/sealed.h"
#include "fleet/api/volume-waits.h"
#include "fleet/entrance/rules/address.h"

static int put(json_t *record, void *address, Error *error) {
        return entrance_address_put(record, address, error);
}

/* The second of job->words may name an older machine. */
static int run_put(SecretStore *secrets, SecretJob *job) {
        json_auto_t *body =
                json_loadb(buffer_text(&job->in).data, buffer_length(&job->in), JSON_REJECT_DUPLICATES, NULL);
        EntranceAddress address = {0};
        int is_trial = false, r;
        uint32_t id;

        if (json_unpack(body, "{s?s,s?b!}", "claim", &address.claim, "trial", &is_trial) < 0)
                return error_set(&job->error, -EINVAL, "expected an object, which may have \"claim\" and \"trial\"");
        if (job->words.length > 1)
                return error_set(&job->error, -EINVAL,
                                 "machine %s runs a release that would ignore this address. Upgrade all machines first",
                                 job->words.items[1]);
        random_secret(&id, sizeof(id));
        TEXT_COPY(address.text, job->words.items[0]);
        address.id = (json_int_t)id + 1;
        address.is_trial = is_trial;
        r = secret_store_change_entrance(secrets, ADDRESS_RECORD, NULL, put, &address, &job->error);
        return r < 0 ? r : secret_store_allow_voter(secrets, job->config->machine, &job->error);
}

static int drop(json_t *record, void *text, Error *error) {
        return entrance_address_remove(record, text, error);
}

static int run_remove(SecretStore *secrets, SecretJob *job) {
        return secret_store_change_entrance(secrets, ADDRESS_RECORD, NULL, drop, job->words.items[0], &job->error);
}

void fleet_entrance_addresses_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const HttpMethod method = http_request_method(request);
        char address[INET6_ADDRSTRLEN];
        Error error = ERROR_NONE;

        if (method != HTTP_METHOD_PUT && method != HTTP_METHOD_DELETE)
                fleet_fail(request, 405, "only PUT and DELETE supported against this resource");
        else if (entrance_address_parse(path, address, &error) < 0)
                fleet_fail(request, 400, error.text);
        else if (sealed_admits(api, request) && sealed_can_share(api, request))
                sealed_serve(api, request,
                             &(SealedWork){.run = method == HTTP_METHOD_PUT ? run_put : run_remove,
                                           .words = {address, fleet_name_below(api->registry, APPLICATIONS_RECOVER)}});
}
