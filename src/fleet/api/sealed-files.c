/* files: adds, shows, lists and removes bundles. files-key: replaces their key. sealed: serves a worker what is its own. */
#include <errno.h>

#include "base/secret.h"
#include "fleet/api/sealed.h"
#include "fleet/entrance/rules/settings.h"
#include "fleet/registry/roll.h"
#include "fleet/secrets/bundle.h"
#include "fleet/unit/text-files.h"

static bool is_reference(const char *text) {
        const char *at = strchr(text, '@');

        return at && bundle_word_is_valid((Slice){text, (size_t)(at - text)}) &&
               bundle_word_is_valid(slice_from(at + 1));
}

/* ---- which units name which bundles ---- */

static int note_user(json_t *users, const char *text, const char *unit) {
        _cleanup_string_list_ StringList bundles = {0};

        if (text && unit_text_files(text, unit, &bundles) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < bundles.length; i++) {
                json_t *units = json_object_get(users, bundles.items[i]);
                const char *last = json_string_value(json_array_get(units, json_array_size(units) - 1));

                if (last && str_equals(last, unit))
                        continue;
                if (units ? json_array_append_new(units, json_string(unit)) < 0
                          : json_object_set_new(users, bundles.items[i], json_pack("[s]", unit)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* NAME@VERSION → names of units. An update that is under way may still need either of its texts. NULL without memory. */
static json_t *find_users(const Registry *registry) {
        size_t count;
        _cleanup_free_ const RegistryUnit **units = fleet_sorted_units(registry, &count);
        json_auto_t *users = json_object();

        for (size_t i = 0; units && i < count; i++) {
                const RegistryRoll *roll = registry_roll(registry, units[i]->name);

                if (note_user(users, units[i]->text, units[i]->name) < 0)
                        return NULL;
                if (roll && !roll->record.done &&
                    (note_user(users, registry_text(registry, roll->record.from), units[i]->name) < 0 ||
                     note_user(users, registry_text(registry, roll->record.to), units[i]->name) < 0))
                        return NULL;
        }
        return units ? json_incref(users) : NULL;
}

/* ---- for people ---- */

static int run_add(SecretStore *secrets, SecretJob *job) {
        _cleanup_secret_ Buffer packed = BUFFER_INIT;
        char version[SEAL_ID_SIZE];
        int r = bundle_pack(buffer_slice(&job->in), &packed, &job->error)
                        ?: secret_store_add_bundle(secrets, job->words.items[0], buffer_slice(&packed), job->flag,
                                                   version, &job->error);

        if (r >= 0 && !job->flag) /* at the first use this tells all other machines */
                r = secret_store_allow_voter(secrets, job->config->machine, &job->error);
        if (r < 0)
                return r;
        job->json = json_pack("{ss}", "version", version);
        return job->json ? 0 : -ENOMEM;
}

static void add(FleetApi *api, HttpRequest *request, const char *name) {
        _cleanup_buffer_ Buffer look = BUFFER_INIT;
        bool looks = false;

        if (!bundle_word_is_valid(slice_from(name)))
                fleet_fail(request, 400, "the name of a bundle has 1 to 200 letters, digits, and the signs _ . -");
        else if (url_query_get(http_request_query(request), "look", &look) > 0 &&
                 str_parse_bool(buffer_text(&look), &looks) < 0)
                fleet_fail(request, 400, "look must be true or false");
        else if (sealed_can_share(api, request))
                sealed_serve(api, request, &(SealedWork){.run = run_add, .words = {name}, .flag = looks});
}

static int run_show(SecretStore *secrets, SecretJob *job) {
        _cleanup_secret_ Buffer packed = BUFFER_INIT;

        return secret_store_read_bundle(secrets, job->words.items[0], &packed, &job->error)
                       ?: bundle_write_json(buffer_slice(&packed), &job->out, &job->error);
}

static int run_list(SecretStore *secrets, SecretJob *job) {
        job->json = json_pack("{s[]}", "files");
        return job->json ? secret_store_list_bundles(secrets, json_object_get(job->json, "files"), &job->error)
                         : -ENOMEM;
}

static void finish_list(FleetApi *api, SecretJob *job) {
        json_auto_t *users = find_users(api->registry);
        json_t *bundle;
        size_t i;

        json_array_foreach (json_object_get(job->json, "files"), i, bundle) {
                _cleanup_free_ char *reference = str_printf("%s@%s", json_string_value(json_object_get(bundle, "name")),
                                                            json_string_value(json_object_get(bundle, "version")));

                if (!users || !reference ||
                    json_object_set_new(bundle, "users",
                                        json_incref(json_object_get(users, reference)) ?: json_array()) < 0)
                        job->r = error_set(&job->error, -ENOMEM, "out of memory");
        }
}

static int run_remove(SecretStore *secrets, SecretJob *job) {
        return secret_store_remove_bundle(secrets, job->words.items[0], &job->error);
}

static void remove_unused(FleetApi *api, HttpRequest *request, const char *reference) {
        json_auto_t *users = find_users(api->registry);
        const json_t *units = json_object_get(users, reference);
        Error error = ERROR_NONE;

        if (users && !units) {
                sealed_serve(api, request, &(SealedWork){.run = run_remove, .words = {reference}});
                return;
        }
        if (units)
                (void)error_set(&error, 0, "%s is in the Files= of %s%s: change or destroy that first", reference,
                                json_string_value(json_array_get(units, 0)),
                                json_array_size(units) > 1 ? " and others" : "");
        fleet_fail(request, units ? 409 : 500, units ? error.text : "out of memory");
}

void fleet_files_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const HttpMethod method = http_request_method(request);

        if (!sealed_admits(api, request))
                return;
        if (method == HTTP_METHOD_POST)
                add(api, request, path);
        else if (method == HTTP_METHOD_GET && !*path)
                sealed_serve(api, request, &(SealedWork){.run = run_list, .finish = finish_list});
        else if (method != HTTP_METHOD_GET && method != HTTP_METHOD_DELETE)
                fleet_fail(request, 405, "only GET, POST and DELETE supported against this resource");
        else if (!is_reference(path))
                fleet_fail(request, 400, "a bundle is named as NAME@VERSION; see \"faering files list\"");
        else if (method == HTTP_METHOD_GET)
                sealed_serve(api, request, &(SealedWork){.run = run_show, .words = {path}});
        else
                remove_unused(api, request, path);
}

static int run_replace_key(SecretStore *secrets, SecretJob *job) {
        const int r = secret_store_settle_keys(secrets, KEYS_REPLACED, &job->error);

        return r < 0 ? r : secret_store_finish_replacing(secrets, &job->error);
}

void fleet_files_key_handle(FleetApi *api, HttpRequest *request, const char *path) {
        if (http_request_method(request) != HTTP_METHOD_POST || *path)
                fleet_fail(request, 405, "only POST supported against this resource");
        else if (sealed_admits(api, request) && sealed_can_share(api, request))
                sealed_serve(api, request, &(SealedWork){.run = run_replace_key});
}

/* ---- for workers ---- */

enum { WORD_WHAT, WORD_NAME, WORD_KEY, WORD_MACHINE };

/* The loop knows where units are placed, so it makes the last check. */
static int run_for_worker(SecretStore *secrets, SecretJob *job) {
        char *id = NULL;
        const int r = secret_store_check_worker(secrets, job->words.items[WORD_NAME], job->words.items[WORD_KEY], &id, &job->error)
                              ?: string_list_take(&job->words, id)
                              ?: secret_service_fetch(secrets, job, job->words.items[WORD_WHAT], &job->out, &job->error);

        return r >= 0 && buffer_length(&job->out) == 0 ? buffer_append_string(&job->out, "{}") : r;
}

static bool is_placed_on(FleetApi *api, const RegistryUnit *unit, const char *id) {
        const Picture *picture = api->picture(api->userdata);
        const PictureMachine *machine = picture ? picture_machine(picture, id) : NULL;
        const PictureUnit *known = picture ? picture_unit(picture, unit->name) : NULL;

        if (unit->desired == UNIT_INACTIVE)
                return false;
        return str_equals(unit->machine ?: "", id) || str_equals(unit->source ?: "", id) ||
               (machine && known && known->requirements->global && picture_occupies(known, machine));
}

static bool is_needed_on(FleetApi *api, const char *reference, const char *id) {
        map_foreach (registry_units(api->registry), entry) {
                _cleanup_string_list_ StringList bundles = {0};
                const RegistryUnit *unit = entry->value;
                const char *text =
                        registry_unit_is_complete(unit) && is_placed_on(api, unit, id)
                                ? registry_text(api->registry, registry_unit_hash_on(api->registry, unit, id))
                                : NULL;

                if (text && unit_text_files(text, unit->name, &bundles) >= 0 &&
                    string_list_contains(&bundles, reference))
                        return true;
        }
        return false;
}

static void finish_for_worker(FleetApi *api, SecretJob *job) {
        char *const *words = job->words.items;
        const RegistryUnit *entrance = fleet_find_unit(api, ENTRANCE_UNIT);

        if (job->words.length <= WORD_MACHINE || str_equals(words[WORD_WHAT], SECRET_SERVICE_LOGINS))
                return;
        if (str_equals(words[WORD_WHAT], SECRET_SERVICE_ENTRANCE)) {
                if (!entrance || !is_placed_on(api, entrance, words[WORD_MACHINE]))
                        job->r = error_set(&job->error, -EACCES, "%s does not run the entrance: ask a voter",
                                           words[WORD_NAME]);
        } else if (!is_needed_on(api, words[WORD_WHAT], words[WORD_MACHINE]))
                job->r = error_set(&job->error, -EACCES, "no unit that is placed on %s has Files=%s", words[WORD_NAME],
                                   words[WORD_WHAT]);
}

void fleet_sealed_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const Worker worker = http_request_worker(request);
        _cleanup_free_ char *name = worker.name.data ? slice_dup(worker.name) : NULL;

        if (!name || !worker.key || !http_request_peer_is_verified(request))
                fleet_fail(request, 403, "this resource is for workers, which show their certificate");
        else if (!is_reference(path) && !str_equals(path, SECRET_SERVICE_LOGINS) &&
                 !str_equals(path, SECRET_SERVICE_ENTRANCE))
                fleet_fail(request, 404, "");
        else if (sealed_admits(api, request))
                sealed_serve(api, request,
                             &(SealedWork){.run = run_for_worker,
                                           .finish = finish_for_worker,
                                           .words = {path, name, worker.key}});
}
