/* entrance: its state and its settings. entrance-certificates: own certificates. entrance-orders: renews one now. */
#include "fleet/entrance/entrance.h"

#include <errno.h>

#include "base/json.h"
#include "fleet/api/sealed.h"
#include "fleet/api/volume-waits.h"
#include "fleet/entrance/certificates.h"
#include "fleet/entrance/rules/address.h"
#include "fleet/entrance/rules/domain.h"
#include "fleet/entrance/rules/plan.h"
#include "fleet/entrance/rules/settings.h"

static json_t *read_body(SecretJob *job) {
        return json_loadb(buffer_text(&job->in).data, buffer_length(&job->in), JSON_REJECT_DUPLICATES, NULL);
}

/* The first write to the secret store must tell the other voters that there is a key. */
static int change_record(SecretStore *secrets, SecretJob *job, const char *kind, const char *name,
                         SecretStoreChange *change, void *userdata) {
        return secret_store_change_entrance(secrets, kind, name, change, userdata, &job->error)
                       ?: secret_store_allow_voter(secrets, job->config->machine, &job->error);
}

static void serve_change(FleetApi *api, HttpRequest *request, const SealedWork *work) {
        if (sealed_admits(api, request) && sealed_can_share(api, request))
                sealed_serve(api, request, work);
}

/* ---- the state ---- */

static int run_show(SecretStore *secrets, SecretJob *job) {
        json_t *reports = NULL;
        const int r =
                entrance_fetch_state(secrets, job, &job->json) ?: entrance_read_reports(secrets, &reports, &job->error);

        return r < 0 ? r : json_object_set_new(job->json, "reports", reports) < 0 ? -ENOMEM : 0;
}

/* NULL: the entrance is not meant for this machine. */
static json_t *describe_machine(const FleetApi *api, const PictureUnit *unit, const PictureMachine *machine,
                                const json_t *report) {
        const RegistryState *state = registry_state(api->registry, machine->id, ENTRANCE_UNIT);
        const bool is_placed = picture_occupies(unit, machine),
                   is_active = state && str_equals(state->record.active, "active");
        const PictureUnit *holder = is_placed ? NULL : picture_port_holder(unit, machine, UINT64_MAX);
        const char *problem = is_placed ? json_string_value(json_object_get(report, "problem")) : NULL;
        const char *word = is_active && report ? "serving" : "starting";

        if (!machine->present || !picture_admits(machine, unit->requirements) ||
            (!is_placed && !holder && unit->desired == UNIT_LAUNCHED))
                return NULL;
        if (unit->desired != UNIT_LAUNCHED)
                word = "stopped";
        else if (holder || problem)
                word = holder ? "displaced" : "failed";
        return json_pack("{ss,ss,ss,ss,sO*,sO*,sO*,sO*,so*}", "id", machine->id, "name",
                         machine->hostname ?: machine->id, "address", machine->address ?: "", "state", word, "ports",
                         is_placed ? json_object_get(report, "ports") : NULL, "takenPorts",
                         is_placed ? json_object_get(report, "takenPorts") : NULL, "sshdPorts",
                         is_placed ? json_object_get(report, "sshdPorts") : NULL, "errors",
                         is_placed ? json_object_get(report, "errors") : NULL, "why",
                         holder ? json_sprintf("%s has port 80 or 443 there", picture_unit_name(holder))
                                : json_string(problem));
}

static int compare_names(const void *a, const void *b) {
        return strverscmp((*(const RegistryMachine *const *)a)->record.hostname ?: "",
                          (*(const RegistryMachine *const *)b)->record.hostname ?: "");
}

/* The leader makes the unit with one write and launches it with the next. In between, nobody has stopped it. */
static bool is_unit_made(const FleetApi *api) {
        const RegistryUnit *unit = registry_unit(api->registry, ENTRANCE_UNIT);

        return unit && unit->desired_index > 0;
}

static json_t *describe_machines(FleetApi *api, const json_t *reports) {
        const Picture *picture = api->picture(api->userdata);
        const PictureUnit *unit = picture && is_unit_made(api) ? picture_unit(picture, ENTRANCE_UNIT) : NULL;
        size_t count = 0;
        _cleanup_free_ const RegistryMachine **machines = fleet_sorted_machines(api->registry, &count);
        json_t *list = json_array();

        if (machines)
                qsort(machines, count, sizeof(*machines), compare_names);
        for (size_t i = 0; unit && machines && i < count; i++) {
                const PictureMachine *machine = picture_machine(picture, machines[i]->id);

                if (machine)
                        (void)json_array_append_new(
                                list, describe_machine(api, unit, machine, json_object_get(reports, machine->id)));
        }
        return list;
}

static void finish_show(FleetApi *api, SecretJob *job) {
        json_auto_t *state = take_ptr(job->json), *none = json_array();
        const bool is_used = json_array_size(entrance_routes(api->entrance)) > 0;
        json_auto_t *routes =
                is_used ? entrance_add_redirects(entrance_routes(api->entrance), state) : json_incref(none);
        const json_t *reports = json_object_get(state, "reports");
        json_auto_t *machines = describe_machines(api, reports);

        if (job->r < 0 && (!is_used || job->config->is_worker))
                return;
        job->json = entrance_summarize(state, routes, time(NULL));
        if (is_used && (job->r < 0 || entrance_check(api->entrance, &job->error) < 0))
                (void)json_object_set_new(job->json, "problem", json_string(job->error.text));
        job->r = 0;
        if (json_object_set(job->json, "machines", machines) < 0 ||
            json_object_set_new(job->json, "addresses",
                                entrance_address_summarize(json_object_get(state, ADDRESS_RECORD), machines, reports)) <
                    0)
                job->r = error_set(&job->error, -ENOMEM, "out of memory");
}

/* ---- settings ---- */

static int patch_settings(json_t *record, void *patch, Error *error) {
        return entrance_settings_patch(record, patch, error);
}

static int patch_record(SecretStore *secrets, SecretJob *job, const json_t *patch, SettingsRecord record) {
        json_auto_t *part = json_deep_copy(patch);

        if (!part)
                return -ENOMEM;
        entrance_settings_select(part, record);
        if (json_object_size(part) == 0)
                return 0;
        return change_record(secrets, job, record == SETTINGS_LATER ? ENTRANCE_LATER_SETTINGS : "settings", NULL,
                             patch_settings, part);
}

/* Taking something back is always possible. */
static bool adds_later_settings(const json_t *patch) {
        json_auto_t *added = json_object();

        (void)entrance_settings_patch(added, patch, NULL);
        entrance_settings_select(added, SETTINGS_LATER);
        return json_object_size(added) > 0;
}

/* The whole patch is tried first, so that a mistake changes neither record. job->words may name an older machine. */
static int run_patch(SecretStore *secrets, SecretJob *job) {
        json_auto_t *patch = read_body(job), *state = NULL, *trial = NULL;
        int r = entrance_fetch_state(secrets, job, &state);

        if (r < 0)
                return r;
        trial = json_object_get(state, "settings") ? json_incref(json_object_get(state, "settings")) : json_object();
        r = entrance_settings_patch(trial, patch, &job->error);
        if (r < 0)
                return r;
        if (job->words.length > 0 && adds_later_settings(patch))
                return error_set(&job->error, -EINVAL,
                                 "machine %s runs a release that would ignore this setting. Upgrade all machines first",
                                 job->words.items[0]);
        r = patch_record(secrets, job, patch, SETTINGS_FIRST);
        return r < 0 ? r : patch_record(secrets, job, patch, SETTINGS_LATER);
}

void fleet_entrance_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const HttpMethod method = http_request_method(request);

        if (*path || !api->entrance)
                fleet_fail(request, 404, "");
        else if (method == HTTP_METHOD_GET)
                sealed_serve(api, request, &(SealedWork){.run = run_show, .finish = finish_show});
        else if (method == HTTP_METHOD_PATCH)
                serve_change(api, request,
                             &(SealedWork){.run = run_patch,
                                           .words = {fleet_name_below(api->registry, APPLICATIONS_ROUTES)}});
        else
                fleet_fail(request, 405, "only GET and PATCH supported against this resource");
}

/* ---- own certificates ---- */

/* Without a certificate it removes the record. */
static int replace_own(json_t *record, void *certificate, Error *error) {
        if (!certificate && json_object_size(record) == 0)
                return error_set(error, -ENOENT, "there is no such certificate; see \"faering entrance show\"");
        (void)json_object_clear(record);
        return certificate && json_object_update(record, certificate) < 0 ? -ENOMEM : 0;
}

static int run_add(SecretStore *secrets, SecretJob *job) {
        json_auto_t *body = read_body(job), *certificate = NULL, *state = NULL;
        const char *chain, *key, *name;
        Error warning = ERROR_NONE;
        int forces = false, r;

        if (json_unpack(body, "{ss,ss,s?b!}", "chain", &chain, "key", &key, "replaceTrusted", &forces) < 0)
                return error_set(&job->error, -EINVAL, "a certificate is an object with \"chain\" and \"key\"");
        r = certificate_import(slice_from(chain), slice_from(key), time(NULL), &certificate, &warning, &job->error)
                    ?: secret_store_read_entrance(secrets, &state, &job->error);
        if (r < 0)
                return r;
        name = forces ? NULL : entrance_find_displaced(state, certificate, time(NULL));
        if (name)
                return error_set(
                        &job->error, -EBUSY,
                        "%s has a certificate that browsers trust, and this chain leads to none of their roots. "
                        "Add the issuers that it lacks, or give --replace-trusted",
                        name);
        name = json_string_value(json_array_get(json_object_get(certificate, "names"), 0));
        job->json = json_pack("{sO,sO,ss*}", "names", json_object_get(certificate, "names"), "expires",
                              json_object_get(certificate, "until"), "warning", *warning.text ? warning.text : NULL);
        return job->json ? change_record(secrets, job, "own", name, replace_own, certificate) : -ENOMEM;
}

static int run_remove(SecretStore *secrets, SecretJob *job) {
        return change_record(secrets, job, "own", job->words.items[0], replace_own, NULL);
}

void fleet_entrance_certificates_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const HttpMethod method = http_request_method(request);

        if (method == HTTP_METHOD_POST && !*path)
                serve_change(api, request, &(SealedWork){.run = run_add});
        else if (method != HTTP_METHOD_DELETE)
                fleet_fail(request, 405, "only POST and DELETE supported against this resource");
        else if (!entrance_host_is_valid(path) && !entrance_host_is_wildcard(path))
                fleet_fail(request, 400, "a certificate is called by its first name; see \"faering entrance show\"");
        else
                serve_change(api, request, &(SealedWork){.run = run_remove, .words = {path}});
}

/* ---- renewing ---- */

static int ask_renewal(json_t *record, void *userdata, Error *error) {
        SecretJob *job = userdata;
        json_auto_t *body = read_body(job);

        return entrance_note_renewal(record, job->json, job->words.items[0], json_flag(body, "replaceTrusted"),
                                     time(NULL), error);
}

/* job->flag: a unit publishes the name. */
static int run_renew(SecretStore *secrets, SecretJob *job) {
        const char *host = job->words.items[0];
        int r = entrance_fetch_state(secrets, job, &job->json);
        const json_t *redirects = json_object_get(json_object_get(job->json, "settings"), "redirects");

        if (r >= 0 && !job->flag && !json_object_get(redirects, host))
                r = error_set(&job->error, -ENOENT, "that name is not published; see \"faering entrance list\"");
        else if (r >= 0)
                r = change_record(secrets, job, "names", entrance_domain_subject(job->json, host).name, ask_renewal,
                                  job);
        json_decref(take_ptr(job->json));
        return r;
}

static int refuse_renewal(_unused_ SecretStore *secrets, SecretJob *job) {
        return error_set(&job->error, -EINVAL,
                         "nothing is ordered for %s: it has passthrough, so its service looks after the certificate",
                         job->words.items[0]);
}

void fleet_entrance_orders_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const json_t *route = api->entrance ? json_find(entrance_routes(api->entrance), "host", path) : NULL;

        serve_change(api, request,
                     &(SealedWork){.run = json_flag(route, "passthrough") ? refuse_renewal : run_renew,
                                   .words = {path},
                                   .flag = route != NULL});
}
