/* entrance-domains: the domains whose certificates are ordered by DNS. No answer has a variable. */
#include <errno.h>

#include "base/json.h"
#include "base/random.h"
#include "fleet/api/sealed.h"
#include "fleet/api/volume-waits.h"
#include "fleet/entrance/rules/domain.h"

static bool differs(const json_t *record, const json_t *setting) {
        json_auto_t *before = json_deep_copy(record);

        (void)json_object_del(before, "id");
        (void)json_object_del(before, "format");
        return !json_equal(before, setting);
}

/* A new "id" ends the pause after a failure. Workers compare it, too, so it must not be derived from the variables. */
static int replace(json_t *record, void *setting, Error *error) {
        uint32_t id;

        if (!setting && json_object_size(record) == 0)
                return error_set(error, -ENOENT, "that domain is not ordered by DNS; see \"faering entrance show\"");
        if (!setting)
                return json_object_clear(record);
        if (!differs(record, setting))
                return 0;
        random_secret(&id, sizeof(id));
        (void)json_object_clear(record);
        return json_object_update(record, setting) < 0 || json_object_set_new(record, "id", json_integer(id)) < 0
                       ? -ENOMEM
                       : 0;
}

/* With job->flag it only says whether the setting is new. The second of job->words may name an older machine. */
static int run_set(SecretStore *secrets, SecretJob *job) {
        json_auto_t *setting =
                json_loadb(buffer_text(&job->in).data, buffer_length(&job->in), JSON_REJECT_DUPLICATES, NULL);
        json_auto_t *state = NULL;
        const char *domain = job->words.items[0];
        const int r = entrance_domain_check(domain, setting, &job->error)
                              ?: secret_store_read_entrance(secrets, &state, &job->error);

        if (r < 0)
                return r;
        job->json = json_pack("{sb}", "differs",
                              differs(json_object_get(json_object_get(state, "domains"), domain), setting));
        if (job->words.length > 1 && json_flag(job->json, "differs"))
                return error_set(&job->error, -EINVAL,
                                 "machine %s runs a release that would ignore this domain. Upgrade all machines first",
                                 job->words.items[1]);
        if (!job->json || job->flag)
                return job->json ? 0 : -ENOMEM;
        return secret_store_change_entrance(secrets, "domains", domain, replace, setting, &job->error)
                       ?: secret_store_allow_voter(secrets, job->config->machine, &job->error);
}

static int run_remove(SecretStore *secrets, SecretJob *job) {
        return secret_store_change_entrance(secrets, "domains", job->words.items[0], replace, NULL, &job->error);
}

void fleet_entrance_domains_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const HttpMethod method = http_request_method(request);

        if (method != HTTP_METHOD_PUT && method != HTTP_METHOD_POST && method != HTTP_METHOD_DELETE)
                fleet_fail(request, 405, "only PUT, POST and DELETE supported against this resource");
        else if (!entrance_host_is_valid(path))
                fleet_fail(request, 400, "expected a domain, such as example.org");
        else if (sealed_admits(api, request) && sealed_can_share(api, request))
                sealed_serve(api, request,
                             &(SealedWork){.run = method == HTTP_METHOD_DELETE ? run_remove : run_set,
                                           .words = {path, fleet_name_below(api->registry, APPLICATIONS_ROUTES)},
                                           .flag = method == HTTP_METHOD_POST});
}
