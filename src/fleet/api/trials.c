/* trials: a new text that the engine takes back if it fails; done and restarts: another run of a unit. See
 * docs/formats/fleet-applications.md. */

#include <errno.h>
#include <stdio.h>

#include "fleet/api/volume-waits.h"
#include "fleet/api/write.h"
#include "fleet/registry/runs.h"
#include "net/url.h"

enum { STEADY_MSEC = VERDICT_STEADY / USEC_PER_MSEC, TIMEOUT_MSEC = 120000 };

typedef struct TrialWrite {
        FleetWrite base;
        TrialRecord record;
        char *text, *hash;
        uint64_t revised; /* of the unit when the request came */
        bool renews;      /* it gives new times to the trial that is under way */
} TrialWrite;

static void write_release(FleetWrite *base) {
        TrialWrite *write = container_of(base, TrialWrite, base);

        free(write->text);
        free(write->hash);
        free(write);
}

/* NULL after it was answered. */
static TrialWrite *write_new(FleetApi *api, HttpRequest *request, const char *name) {
        TrialWrite *write = calloc(1, sizeof(*write));

        if (!write || fleet_write_begin(&write->base, api, request, name, 204) < 0) {
                free(write);
                fleet_fail(request, 500, "out of memory");
                return NULL;
        }
        write->base.release = write_release;
        return write;
}

/* False after it was answered. */
static bool was_taken(TrialWrite *write, const StoreReply *reply) {
        fleet_write_note(&write->base, reply);
        if (reply->code == STORE_KEY_EXISTS || reply->code == STORE_COMPARE_FAILED ||
            reply->code == STORE_KEY_NOT_FOUND)
                fleet_write_refuse(&write->base, 409, "somebody else changed the unit at the same time; try again");
        else if (reply->r < 0)
                fleet_write_end(&write->base, reply);
        return reply->r >= 0;
}

/* ---- PUT: the text, the record, and then the unit ---- */

/* Once the record stands, the trial is the engine's: if this write has failed, the engine makes it, or says why not. */
static void on_swapped(void *userdata, const StoreReply *reply) {
        TrialWrite *write = userdata;

        fleet_write_note(&write->base, reply);
        fleet_write_finish(&write->base);
}

static void on_recorded(void *userdata, const StoreReply *reply) {
        TrialWrite *write = userdata;

        if (!was_taken(write, reply))
                return;
        if (write->renews || str_equals(write->record.from, write->record.to) ||
            registry_swap_text(write->base.api->registry, write->base.name, write->revised, write->hash, on_swapped,
                               write) < 0)
                fleet_write_finish(&write->base);
}

/* The record is swapped against what the mirror has when it is sent, so this is asked right before that. */
static int check_unit(const FleetApi *api, const char *name, Error *error) {
        const RegistryUnit *unit = fleet_find_unit(api, name);
        const TrialRecord *before = registry_trial(api->registry, name);

        if (!unit)
                return error_set(error, -ENOENT, "unit does not exist");
        if (before && before->state == TRIAL_UNREADABLE)
                return error_set(error, -EBUSY, "a later release wrote the record trial/%s; upgrade this machine",
                                 name);
        if (before && trial_is_under_way(before))
                return error_set(error, -EBUSY,
                                 "another trial of %s is under way; wait for its verdict, or stop the unit", name);
        if (unit->desired != UNIT_LAUNCHED)
                return error_set(error, -EINVAL, "%s is not launched, so no trial could tell whether it works", name);
        return fleet_api_unit_is_global(unit)
                       ? error_set(error, -EINVAL, "a global unit cannot be on trial; use \"faering fleet update\"")
                       : 0;
}

static void refuse(TrialWrite *write, int r, const Error *error) {
        fleet_write_refuse(&write->base,
                           r == -ENOMEM   ? 500
                           : r == -ENOENT ? 404
                           : r == -EBUSY  ? 409
                                          : 400,
                           r == -ENOMEM ? "out of memory" : error->text);
}

static void on_text(void *userdata, const StoreReply *reply) {
        TrialWrite *write = userdata;
        const FleetApi *api = write->base.api;
        const RegistryUnit *unit;
        Error error = ERROR_NONE;
        int r;

        if (!was_taken(write, reply))
                return;
        r = check_unit(api, write->base.name, &error);
        if (r < 0) {
                refuse(write, r, &error);
                return;
        }
        unit = fleet_find_unit(api, write->base.name);
        write->revised = unit->revised;
        (void)snprintf(write->record.from, sizeof(write->record.from), "%s", unit->hash);
        (void)snprintf(write->record.to, sizeof(write->record.to), "%s", write->hash);
        fleet_write_check_sent(&write->base,
                               registry_put_trial(api->registry, write->base.name, &write->record, on_recorded, write));
}

static int read_time(const json_t *body, const char *key, json_int_t otherwise, Usec *ret, Error *error) {
        const json_t *field = json_object_get(body, key);
        json_int_t value = field ? json_integer_value(field) : otherwise;

        if ((field && !json_is_integer(field)) || value < 0 || value > UINT32_MAX)
                return error_set(error, -EINVAL, "%s must be a whole number of milliseconds from 0 to %u", key,
                                 UINT32_MAX);
        *ret = (Usec)value * USEC_PER_MSEC;
        return 0;
}

static int read_terms(const json_t *body, WatchTerms *terms, Error *error) {
        const struct {
                const char *key;
                json_int_t otherwise;
                Usec *value;
        } times[] = {{"steadyMsec", STEADY_MSEC, &terms->steady},
                     {"timeoutMsec", TIMEOUT_MSEC, &terms->timeout},
                     {"patienceMsec", 0, &terms->patience},
                     {"undecidedMsec", 0, &terms->undecided}};

        for (size_t i = 0; i < ARRAY_SIZE(times); i++)
                if (read_time(body, times[i].key, times[i].otherwise, times[i].value, error) < 0)
                        return -EINVAL;
        terms->lasts = json_flag(body, "lasts");
        return 0;
}

static int read_body(TrialWrite *write, Slice text, Error *error) {
        const Registry *registry = write->base.api->registry;
        const RegistryMachine *old = fleet_machine_below(registry, APPLICATIONS_KEYS);
        json_auto_t *body = json_loadb(text.data, text.length, 0, NULL);
        _cleanup_unit_requirements_ UnitRequirements requirements = {0};
        _cleanup_unitfile_ UnitFile file = {0};
        int r;

        if (json_array_size(json_object_get(body, "options")) == 0)
                return error_set(
                        error, -EINVAL,
                        "the body must be a JSON object with options, and optionally steadyMsec and timeoutMsec");
        if (old)
                return error_set(
                        error, -EINVAL,
                        "machine %.8s (%s) runs a release that does not know trials. Upgrade all machines first",
                        old->id, old->record.address);
        if ((r = read_terms(body, &write->record.terms, error)) < 0 ||
            (r = fleet_parse_options(json_object_get(body, "options"), &file, error)) < 0 ||
            (r = unit_validate_options(&file, error)) < 0 ||
            (r = fleet_admit_keys(write->base.api, &file, write->base.name, error)) < 0 ||
            (r = unit_requirements_read(&file, write->base.name, &requirements)) < 0)
                return r;
        if (requirements.global)
                return error_set(error, -EINVAL, "a trial cannot make a unit global: destroy it and start the new one");
        return fleet_write_text(&file, &write->text, &write->hash, error);
}

static void put_trial(FleetApi *api, HttpRequest *request, const char *name) {
        TrialWrite *write = write_new(api, request, name);
        Error error = ERROR_NONE;
        int r;

        if (!write)
                return;
        fleet_write_describe(&write->base, (Event){.action = "updated", .phrase = "was updated"}, NULL);
        r = check_unit(api, name, &error) ?: read_body(write, http_request_body(request), &error);
        if (r < 0)
                refuse(write, r, &error);
        else
                fleet_write_check_sent(&write->base,
                                       registry_put_text(api->registry, write->hash, write->text, on_text, write));
}

/* ---- PATCH: other times, which count from now on ---- */

static int read_renewal(TrialWrite *write, Slice text, Error *error) {
        const TrialRecord *trial = registry_trial(write->base.api->registry, write->base.name);
        json_auto_t *body = json_loadb(text.data, text.length, 0, NULL);

        if (!json_is_object(body))
                return error_set(error, -EINVAL, "the body must be a JSON object with the trial's times");
        if (!trial || trial->state != TRIAL_RUNNING)
                return error_set(error, -EBUSY, "no trial of %s is under way", write->base.name);
        memcpy(write->record.from, trial->from, sizeof(trial->from));
        memcpy(write->record.to, trial->to, sizeof(trial->to));
        return read_terms(body, &write->record.terms, error);
}

static void renew_trial(FleetApi *api, HttpRequest *request, const char *name) {
        TrialWrite *write = write_new(api, request, name);
        Error error = ERROR_NONE;
        int r;

        if (!write)
                return;
        write->renews = true;
        r = read_renewal(write, http_request_body(request), &error);
        if (r < 0)
                refuse(write, r, &error);
        else
                fleet_write_check_sent(&write->base,
                                       registry_put_trial(api->registry, name, &write->record, on_recorded, write));
}

/* ---- GET ---- */

void fleet_write_trial(JsonWriter *json, const TrialRecord *trial) {
        const char *colon = trial->unit_failed ? strstr(trial->why, ": ") : NULL;

        json_begin_object(json);
        json_field_string(json, "state",
                          trial_is_under_way(trial)      ? "running"
                          : trial->state == TRIAL_PASSED ? "passed"
                                                         : "undone");
        json_field_string(json, "why",
                          trial->state == TRIAL_UNREADABLE ? "a later release wrote its record; upgrade this machine"
                                                           : trial->why);
        if (colon)
                json_field_string(json, "detail", colon + strlen(": "));
        if (trial->is_too_slow)
                json_field_bool(json, "tooSlow", true);
        json_field_string(json, "from", trial->from);
        json_field_string(json, "to", trial->to);
        json_field_string(json, "machine", trial->machine);
        json_end_object(json);
}

void fleet_trials_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const TrialRecord *trial = fleet_find_unit(api, path) ? registry_trial(api->registry, path) : NULL;
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);

        if (http_request_method(request) == HTTP_METHOD_PUT) {
                put_trial(api, request, path);
        } else if (http_request_method(request) == HTTP_METHOD_PATCH) {
                renew_trial(api, request, path);
        } else if (http_request_method(request) != HTTP_METHOD_GET) {
                fleet_fail(request, 405, "only GET, PUT and PATCH supported against this resource");
        } else if (!trial) {
                fleet_fail(request, 404, "the unit has had no trial");
        } else {
                fleet_write_trial(&json, trial);
                fleet_respond_json(request, &body);
        }
}

/* ---- done ---- */

static void on_done_written(void *userdata, const StoreReply *reply) {
        TrialWrite *write = userdata;

        if (was_taken(write, reply))
                fleet_write_finish(&write->base);
}

static void begin_round(FleetApi *api, HttpRequest *request, const RegistryUnit *unit, const char *phrase) {
        TrialWrite *write;

        if (registry_done(api->registry, unit->name)->unreadable) {
                fleet_fail(request, 409, "a later release wrote the unit's record in done/; upgrade this machine");
                return;
        }
        write = write_new(api, request, unit->name);
        if (!write)
                return;
        fleet_write_describe(&write->base, (Event){.action = "restarted", .phrase = phrase}, NULL);
        fleet_write_check_sent(&write->base,
                               registry_undo_done(api->registry, unit->name, unit->hash, on_done_written, write));
}

/* A record that a later release wrote has no hashes here. */
static void excuse_run(FleetApi *api, HttpRequest *request, const char *name) {
        _cleanup_buffer_ Buffer given = BUFFER_INIT, like = BUFFER_INIT;
        char text[UNIT_HASH_HEX_SIZE];
        TrialWrite *write;
        UnitHash hash;

        if (url_query_get(http_request_query(request), "hash", &given) <= 0 ||
            unit_hash_from_hex(buffer_text(&given), &hash) < 0) {
                fleet_fail(request, 400, "hash must be that of a unit file");
                return;
        }
        if (url_query_get(http_request_query(request), "like", &like) < 0) {
                fleet_fail(request, 400, "like must be the hash of a unit file");
                return;
        }
        if (!fleet_find_unit(api, name) || registry_done(api->registry, name)->hashes.length == 0) {
                fleet_fail(request, 409, "the unit has not finished with any file");
                return;
        }
        unit_hash_to_hex(&hash, text);
        write = write_new(api, request, name);
        if (write)
                fleet_write_check_sent(&write->base,
                                       registry_excuse_run(api->registry, name, text, buffer_string(&like) ?: "",
                                                           on_done_written, write));
}

void fleet_done_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const RegistryUnit *unit = fleet_find_unit(api, path);
        const Picture *picture = api->picture(api->userdata);
        const PictureUnit *pictured = unit && picture ? picture_unit(picture, path) : NULL;

        if (http_request_method(request) == HTTP_METHOD_PUT)
                excuse_run(api, request, path);
        else if (http_request_method(request) != HTTP_METHOD_DELETE)
                fleet_fail(request, 405, "only PUT and DELETE supported against this resource");
        else if (!picture)
                fleet_fail(request, 500, "out of memory");
        else if (!pictured || !pictured->requirements->once)
                fleet_fail(request, 404, pictured ? "the unit does not have Once=" : "unit does not exist");
        else
                begin_round(api, request, unit, "is to run once more");
}

/* One write, so a client that dies cannot leave the unit stopped. instances tells whether the unit's agent would act on it. */
void fleet_restarts_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const RegistryUnit *unit = fleet_find_unit(api, path);

        if (!unit)
                fleet_fail(request, 404, "unit does not exist");
        else if (!registry_text_has_keys(unit))
                fleet_fail(request, 400, "only a unit with keys such as Files= or Needs= can be restarted this way");
        else
                begin_round(api, request, unit, "was restarted");
}
