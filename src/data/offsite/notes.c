/* Reads the notes that the machines write about their runs, and says when the next run is due. */
#include "data/offsite/notes.h"

#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "client/fleet/copies.h"
#include "client/fleet/service.h"
#include "cluster/rules/keys.h"
#include "data/offsite/schedule.h"
#include "data/offsite/settings.h"
#include "fleet/unit/same-data.h"

enum { RETRY_SEC = 600, FLEET_SEC = 5 };

int64_t offsite_number(const json_t *object, const char *key) {
        return json_int_up_to(object, key, INT64_MAX / 4);
}

/* ---- reading ---- */

static int add_to(json_t *notes, const char *member, Slice key, json_t *value) {
        if (!json_object_get(notes, member) && json_object_set_new(notes, member, json_object()) < 0)
                return -ENOMEM;
        return json_object_setn_nocheck(json_object_get(notes, member), key.data, key.length, value) < 0 ? -ENOMEM : 0;
}

/* A damaged record counts as an empty one, so that a run replaces it. Its key is noted for offsite_judge(). */
static json_t *parse_record(json_t *notes, const char *path, const char *value) {
        json_auto_t *json = json_loads(value, 0, NULL);

        if (json_is_object(json))
                return take_ptr(json);
        return json_object_set_new(notes, "damaged", json_string(path)) < 0 ? NULL : json_object();
}

static int add_record(json_t *notes, const char *member, Slice id, const char *path, const char *value) {
        json_auto_t *record = parse_record(notes, path, value);

        return add_to(notes, member, id, record);
}

int offsite_notes_add(json_t *notes, const char *path, const char *value) {
        static const char *const members[][2] = {{OFFSITE_SETTINGS_KEY, "settings"}, {OFFSITE_REQUEST_KEY, "request"},
                                                 {OFFSITE_CLUSTER_KEY, "cluster"},   {OFFSITE_VERIFIED_KEY, "verified"},
                                                 {OFFSITE_RESTORED_KEY, "restored"}, {OFFSITE_ORIGIN_KEY, "origin"}};
        Slice id;

        if (str_equals(path, OFFSITE_TURN_KEY) || str_equals(path, OFFSITE_PRUNING_KEY))
                return json_object_set_new(notes, strrchr(path, '/') + 1, json_true()) < 0 ? -ENOMEM : 0;
        for (size_t i = 0; i < ARRAY_SIZE(members); i++)
                if (str_equals(path, members[i][0]))
                        return json_object_set_new(notes, members[i][1], parse_record(notes, path, value)) < 0 ? -ENOMEM
                                                                                                               : 0;
        if (str_starts_with(path, OFFSITE_ERRAND_KEYS "/"))
                return add_record(notes, "errands", slice_from(path + strlen(OFFSITE_ERRAND_KEYS "/")), path, value);
        if (!str_starts_with(path, OFFSITE_MACHINE_KEYS "/"))
                return 0;
        id.data = path + strlen(OFFSITE_MACHINE_KEYS "/");
        id.length = strcspn(id.data, "/");
        if (str_equals(id.data + id.length, "/" OFFSITE_NOTE_NAME))
                return add_record(notes, "machines", id, path, value);
        if (str_equals(id.data + id.length, "/" OFFSITE_ANSWER_NAME))
                return add_record(notes, "answers", id, path, value);
        return str_equals(id.data + id.length, "/" OFFSITE_BUSY_NAME) ? add_to(notes, "busy", id, json_true()) : 0;
}

static int add_directory(System *system, const char *key, Freshness freshness, json_t *notes, Error *error) {
        _cleanup_keys_ Keys keys = {0};
        const int r = system_get(system, STORE_HERE, key, freshness, &keys, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < keys.paths.length; i++)
                if (offsite_notes_add(notes, keys.paths.items[i], keys.values.items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

int offsite_notes_read(System *system, Freshness freshness, json_t **ret, Error *error) {
        json_auto_t *notes = json_object();
        int r = notes ? add_directory(system, OFFSITE_KEYS, freshness, notes, error) : -ENOMEM;

        if (r < 0)
                return r;
        r = json_object_get(notes, "settings") ? add_directory(system, OFFSITE_MACHINE_KEYS, freshness, notes, error)
                                               : 0;
        if (r < 0)
                return r;
        *ret = take_ptr(notes);
        return 0;
}

void offsite_notes_add_unit(json_t *notes, FleetClient *fleet) {
        ServiceState state = SERVICE_LAUNCHED;
        Error error = ERROR_NONE;
        int r;

        if (!*json_text(json_object_get(notes, "settings"), "bundle"))
                return;
        r = service_read_state(fleet, OWN_UNIT_OFFSITE, FLEET_SEC * USEC_PER_SEC, &state, &error);
        if (r < 0)
                (void)json_object_set_new(notes, "unread", json_string(error.text));
        else if (state == SERVICE_DESTROYED)
                (void)json_object_set_new(notes, "stopped", json_string("destroyed"));
        else if (state == SERVICE_STOPPED)
                (void)json_object_set_new(notes, "stopped", json_string("stopped"));
}

/* ---- the schedule ---- */

enum { YEAR_SEC = (365 * 24 + 6) * 3600 }; /* as duration_parse() reads it */

CopiesText offsite_interval(int64_t seconds) {
        static const struct {
                int64_t seconds;
                const char *name;
        } units[] = {{YEAR_SEC, "y"}, {YEAR_SEC / 12, " month"}, {24 * 3600, "d"}, {3600, "h"}, {60, "min"}, {1, "s"}};
        CopiesText result;
        size_t i = 0;

        while (units[i].seconds > 1 && (seconds < units[i].seconds || seconds % units[i].seconds != 0))
                i++;
        (void)snprintf(result.text, sizeof(result.text), "%lld%s%s", (long long)(seconds / units[i].seconds),
                       units[i].name, units[i].name[0] == ' ' && seconds > units[i].seconds ? "s" : "");
        return result;
}

bool offsite_is_current(const json_t *request, const json_t *note) {
        return note && str_equals(json_text(note, "settings"), json_text(request, "settings"));
}

bool offsite_has_answered(const json_t *request, const json_t *note) {
        return offsite_is_current(request, note) &&
               offsite_number(note, "request") >= offsite_number(request, "request");
}

int64_t offsite_due(const json_t *request, const json_t *note, int64_t every, int64_t now) {
        const int64_t pause = *json_text(note, "failure") ? min_of(every, (int64_t)RETRY_SEC) : every;

        if (!offsite_has_answered(request, note) ||
            offsite_number(note, "began") > now + min_of(every, (int64_t)OFFSITE_SKEW_SEC))
                return now;
        return offsite_number(note, "began") + pause;
}

/* 0 for a time in the future, which would hide for that long that something is overdue. */
static int64_t past_time(const json_t *object, const char *key, int64_t now) {
        return offsite_number(object, key) > now + OFFSITE_SKEW_SEC ? 0 : offsite_number(object, key);
}

int64_t offsite_verified_time(const json_t *notes, int64_t now) {
        const json_t *verified = json_object_get(notes, "verified");

        return offsite_is_current(json_object_get(notes, "request"), verified) ? past_time(verified, "time", now) : 0;
}

int64_t offsite_proof_time(const json_t *notes, int64_t now) {
        const json_t *request = json_object_get(notes, "request"), *cluster = json_object_get(notes, "cluster");

        return max_of(offsite_is_current(request, cluster) ? past_time(json_object_get(cluster, "check"), "time", now)
                                                           : 0,
                      offsite_verified_time(notes, now));
}

bool offsite_is_paused(const json_t *notes) {
        return json_object_get(notes, "settings") && !json_object_get(notes, "request");
}

/* ---- what the repository has ---- */

/* Whether the names include the volume, or one that holds the same data. */
static bool is_listed(const json_t *names, const json_t *volume) {
        const char *pattern = json_text(volume, "sameDataPattern");

        for (size_t i = 0; *pattern && i < json_array_size(names); i++)
                if (same_data_fits(pattern, json_item(names, i)))
                        return true;
        return json_has_text(names, json_text(volume, "name"));
}

static bool is_listed_or_unknown(const json_t *contents, const json_t *volume) {
        const json_t *names = json_object_get(contents, "volumes");

        return !json_is_array(names) || is_listed(names, volume);
}

bool offsite_may_have_saved(const json_t *notes, const json_t *volume) {
        const json_t *cluster = json_object_get(notes, "cluster"), *contents = json_object_get(cluster, "contents");
        const char *id;
        const json_t *note;

        if (!json_object_get(notes, "settings"))
                return false;
        if (offsite_is_paused(notes))
                return is_listed_or_unknown(json_object_get(notes, "restored"), volume);
        /* A machine may have saved a first copy since the voter has looked. */
        if (json_array_size(json_object_get(volume, "copies")) > 0)
                return true;
        json_object_foreach (json_object_get(notes, "machines"), id, note)
                if (is_listed(json_object_get(note, "volumes"), volume))
                        return true;
        /* A run that fails early, or one of an earlier release, passes the old list on. */
        if (!offsite_is_current(json_object_get(notes, "request"), cluster) ||
            json_int(contents, "began") != json_int(cluster, "began"))
                return true;
        return is_listed_or_unknown(contents, volume);
}
