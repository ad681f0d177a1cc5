/* The records of runs.h, their mirror and their writes. */

#include "fleet/registry/runs.h"

#include <assert.h>
#include <errno.h>
#include <jansson.h>
#include <stdio.h>

#include "base/json-write.h"
#include "base/json.h"
#include "fleet/registry/internal.h"

enum { RUNS_FORMAT = 1 };

static const char *const trial_states[] = {
        [TRIAL_RUNNING] = "running",
        [TRIAL_UNDOING] = "undoing",
        [TRIAL_PASSED] = "passed",
        [TRIAL_UNDONE] = "undone",
};

/* ---- the records ---- */

void done_record_deinit(DoneRecord *record) {
        string_list_deinit(&record->hashes);
        json_decref(record->ends);
        *record = (DoneRecord){0};
}

void trial_record_deinit(TrialRecord *record) {
        free(record->why);
        free(record->machine);
        *record = (TrialRecord){0};
}

static uint64_t number_of(const json_t *object, const char *key) {
        json_int_t value = json_int(object, key);

        return value > 0 ? min_of((uint64_t)value, (uint64_t)UINT32_MAX) : 0;
}

int done_record_read(const char *json, DoneRecord *ret) {
        json_auto_t *object = json_loads(json, 0, NULL);
        const json_t *hashes = json_object_get(object, "hashes"), *hash;
        DoneRecord record = {.round = number_of(object, "round"), .ends = json_incref(json_object_get(object, "ends"))};
        size_t i;

        record.unreadable = number_of(object, "format") != RUNS_FORMAT || !json_is_array(hashes);
        json_array_foreach (hashes, i, hash)
                if (!record.unreadable && string_list_add(&record.hashes, json_as_text(hash)) < 0) {
                        done_record_deinit(&record);
                        return -ENOMEM;
                }
        *ret = record;
        return 0;
}

uint64_t done_record_end(const DoneRecord *record, const char *hash) {
        return string_list_contains(&record->hashes, hash) ? json_amount(record->ends, hash) : 0;
}

uint64_t done_record_last_end(const DoneRecord *record) {
        uint64_t last = 0;

        for (size_t i = 0; i < record->hashes.length; i++)
                last = max_of(last, json_amount(record->ends, record->hashes.items[i]));
        return last;
}

static bool read_hash(const json_t *object, const char *key, char ret[UNIT_HASH_HEX_SIZE]) {
        UnitHash hash;

        if (unit_hash_from_hex(slice_from(json_text(object, key)), &hash) < 0)
                return false;
        unit_hash_to_hex(&hash, ret);
        return true;
}

int trial_record_read(const char *json, TrialRecord *ret) {
        json_auto_t *object = json_loads(json, 0, NULL);
        TrialRecord record = {
                .terms.steady = number_of(object, "steadyMsec") * USEC_PER_MSEC,
                .terms.timeout = number_of(object, "timeoutMsec") * USEC_PER_MSEC,
                .terms.patience = number_of(object, "patienceMsec") * USEC_PER_MSEC,
                .terms.undecided = number_of(object, "undecidedMsec") * USEC_PER_MSEC,
                .terms.lasts = json_flag(object, "lasts"),
                .is_too_slow = json_flag(object, "tooSlow"),
                .why = strdup(json_text(object, "why")),
                .machine = strdup(json_text(object, "machine")),
                .unit_failed = json_flag(object, "unitFailed"),
        };

        if (!record.why || !record.machine) {
                trial_record_deinit(&record);
                return -ENOMEM;
        }
        while (record.state < TRIAL_UNREADABLE && !str_equals(json_text(object, "state"), trial_states[record.state]))
                record.state++;
        if (number_of(object, "format") != RUNS_FORMAT || !read_hash(object, "from", record.from) ||
            !read_hash(object, "to", record.to))
                record.state = TRIAL_UNREADABLE;
        *ret = record;
        return 0;
}

int trial_record_write(const TrialRecord *record, Buffer *to) {
        JsonWriter json = json_writer(to);

        if (record->state == TRIAL_UNREADABLE)
                return -EINVAL;
        json_begin_object(&json);
        json_field_u64(&json, "format", RUNS_FORMAT);
        json_field_string(&json, "state", trial_states[record->state]);
        json_field_string(&json, "from", record->from);
        json_field_string(&json, "to", record->to);
        json_field_u64(&json, "steadyMsec", record->terms.steady / USEC_PER_MSEC);
        json_field_u64(&json, "timeoutMsec", record->terms.timeout / USEC_PER_MSEC);
        if (record->terms.patience > 0) {
                json_field_u64(&json, "patienceMsec", record->terms.patience / USEC_PER_MSEC);
                json_field_u64(&json, "undecidedMsec", record->terms.undecided / USEC_PER_MSEC);
        }
        if (record->terms.lasts)
                json_field_bool(&json, "lasts", true);
        if (record->is_too_slow)
                json_field_bool(&json, "tooSlow", true);
        json_field_string(&json, "why", record->why ?: "");
        json_field_string(&json, "machine", record->machine ?: "");
        if (record->unit_failed)
                json_field_bool(&json, "unitFailed", true);
        json_end_object(&json);
        return buffer_failed(to);
}

/* ---- the mirror ---- */

static void runs_free(RegistryRuns *runs) {
        done_record_deinit(&runs->done);
        trial_record_deinit(&runs->trial);
        free(runs->unit);
        free(runs);
}

static RegistryRuns *runs_find(const Registry *registry, const char *unit) {
        return map_get(&registry->runs, slice_from(unit));
}

static RegistryRuns *runs_make(Registry *registry, const char *unit) {
        RegistryRuns *runs = calloc(1, sizeof(*runs));

        if (!runs)
                return NULL;
        runs->unit = strdup(unit);
        if (runs->unit && map_put(&registry->runs, slice_from(runs->unit), runs, NULL) >= 0)
                return runs;
        runs_free(runs);
        return NULL;
}

int mirror_runs(Registry *registry, const char *kind, const char *unit, const char *value, uint64_t index, bool quiet) {
        RegistryRuns *runs = runs_find(registry, unit) ?: runs_make(registry, unit);
        int r = 0;

        if (!runs)
                return -ENOMEM;
        if (str_equals(kind, "done")) {
                done_record_deinit(&runs->done);
                r = value ? done_record_read(value, &runs->done) : 0;
                runs->done_index = value ? index : 0;
        } else {
                trial_record_deinit(&runs->trial);
                r = value ? trial_record_read(value, &runs->trial) : 0;
                runs->trial_index = value && r == 0 ? index : 0;
                runs->clock = (TrialClock){0};
        }
        if (!runs->done_index && !runs->trial_index)
                runs_free(map_remove(&registry->runs, slice_from(unit)));
        if (r == 0)
                mirror_tell(registry, quiet, REGISTRY_UNIT, unit);
        return r;
}

void mirror_clear_runs(Registry *registry) {
        map_foreach (&registry->runs, entry)
                runs_free(entry->value);
        map_deinit(&registry->runs);
        registry->loads++;
}

uint64_t registry_loads(const Registry *registry) {
        return registry->loads;
}

const Map *registry_all_runs(const Registry *registry) {
        return &registry->runs;
}

const DoneRecord *registry_done(const Registry *registry, const char *unit) {
        static const DoneRecord none;
        const RegistryRuns *runs = runs_find(registry, unit);

        return runs ? &runs->done : &none;
}

bool registry_is_done(const Registry *registry, const RegistryUnit *unit) {
        return unit->hash && string_list_contains(&registry_done(registry, unit->name)->hashes, unit->hash);
}

const TrialRecord *registry_trial(const Registry *registry, const char *unit) {
        const RegistryRuns *runs = runs_find(registry, unit);

        return runs && runs->trial_index ? &runs->trial : NULL;
}

bool registry_text_has_keys(const RegistryUnit *unit) {
        return unit->shared && unit->shared->has_keys;
}

bool registry_state_is_dated(const Registry *registry, const RegistryUnit *unit) {
        const TrialRecord *trial = registry_trial(registry, unit->name);

        return registry_text_has_keys(unit) || (trial && trial->state == TRIAL_RUNNING);
}

const RegistryState *registry_live_state(const Registry *registry, const char *id, const RegistryUnit *unit) {
        const RegistryMachine *machine = id ? registry_machine(registry, id) : NULL;
        const RegistryState *state =
                machine && machine->present ? map_get(&machine->states, slice_from(unit->name)) : NULL;

        if (!state || !registry_state_is_dated(registry, unit))
                return state;
        if (state->index < unit->revised &&
            str_equals(state->record.hash, unit->hash ?: "")) /* of an earlier time with this text */
                return NULL;
        return state->index > machine->registered ? state : NULL;
}

/* The text is read only where it makes a difference, since "faering status" asks this of every unit. */
UnitVerdict registry_verdict(const RegistryUnit *unit, const StateRecord *state) {
        _cleanup_unitfile_ UnitFile file = {0};

        return unit_verdict(state, !str_equals(state->sub, "running") &&
                                           unitfile_parse(&file, slice_from(unit->text), NULL, NULL) >= 0 &&
                                           unit_is_oneshot(&file));
}

/* ---- writes ---- */

static int swap(Registry *registry, const char *kind, const char *unit, Buffer *value, uint64_t index,
                RegistryDone done, void *userdata) {
        const StoreRequest request = {
                .verb = STORE_SET,
                .value = buffer_string(value),
                .prev_index = index,
                .exist = index ? STORE_EXIST_ANY : STORE_EXIST_MUST_NOT,
        };

        if (buffer_failed(value) < 0 || !request.value)
                return -ENOMEM;
        return registry_write_key(registry, str_printf("%s%s/%s", registry->prefix, kind, unit), request, done,
                                  userdata);
}

/* The hashes in `last` are taken out, and go to the end in that order; those that are NULL are left out. `gone` may be NULL. */
typedef struct DoneChange {
        const char *last[2];
        const char *gone; /* this also begins the next round */
        uint64_t end;     /* of last[0] */
} DoneChange;

static bool moves(const DoneChange *change, const char *hash) {
        return str_equals(hash, change->last[0] ?: "") || str_equals(hash, change->last[1] ?: "") ||
               str_equals(hash, change->gone ?: "");
}

/* -ENOMEM. */
static int list_hashes(const DoneRecord *record, const DoneChange *change, StringList *hashes) {
        const size_t count = record->hashes.length + !change->gone;

        for (size_t i = count - min_of(count, (size_t)DONE_HASHES_MAX); i < record->hashes.length; i++)
                if (!moves(change, record->hashes.items[i]) && string_list_add(hashes, record->hashes.items[i]) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(change->last); i++)
                if (change->last[i] && string_list_add(hashes, change->last[i]) < 0)
                        return -ENOMEM;
        return 0;
}

static int put_done(Registry *registry, const char *unit, DoneChange change, RegistryDone done, void *userdata) {
        const RegistryRuns *runs = runs_find(registry, unit);
        const DoneRecord *record = registry_done(registry, unit);
        _cleanup_string_list_ StringList hashes = {0};
        _cleanup_buffer_ Buffer value = BUFFER_INIT;
        JsonWriter json = json_writer(&value);

        if (list_hashes(record, &change, &hashes) < 0)
                return -ENOMEM;
        json_begin_object(&json);
        json_field_u64(&json, "format", RUNS_FORMAT);
        json_field_u64(&json, "round", record->round + (change.gone != NULL));
        json_field_strings(&json, "hashes", &hashes);
        json_field_object(&json, "ends");
        for (size_t i = 0; i < hashes.length; i++) {
                const char *hash = hashes.items[i];
                const uint64_t end =
                        str_equals(hash, change.last[0] ?: "") ? change.end : done_record_end(record, hash);

                if (end > 0)
                        json_field_u64(&json, hash, end);
        }
        json_end_object(&json);
        json_end_object(&json);
        return swap(registry, "done", unit, &value, runs ? runs->done_index : 0, done, userdata);
}

int registry_add_done(Registry *registry, const char *unit, const StateRecord *finished, RegistryDone done,
                      void *userdata) {
        return put_done(registry, unit, (DoneChange){.last = {finished->hash}, .end = finished->since}, done, userdata);
}

int registry_excuse_run(Registry *registry, const char *unit, const char *hash, const char *like, RegistryDone done,
                        void *userdata) {
        const DoneRecord *record = registry_done(registry, unit);
        const uint64_t end = done_record_end(record, hash) ?: done_record_end(record, like);
        const char *last;

        assert(record->hashes.length > 0);
        last = record->hashes.items[record->hashes.length - 1];
        return put_done(registry, unit, (DoneChange){.last = {str_equals(hash, last) ? NULL : hash, last}, .end = end},
                        done, userdata);
}

int registry_undo_done(Registry *registry, const char *unit, const char *hash, RegistryDone done, void *userdata) {
        return put_done(registry, unit, (DoneChange){.gone = hash}, done, userdata);
}

int registry_put_trial(Registry *registry, const char *unit, const TrialRecord *record, RegistryDone done,
                       void *userdata) {
        const RegistryRuns *runs = runs_find(registry, unit);
        _cleanup_buffer_ Buffer value = BUFFER_INIT;
        int r = trial_record_write(record, &value);

        return r < 0 ? r : swap(registry, "trial", unit, &value, runs ? runs->trial_index : 0, done, userdata);
}

int registry_swap_text(Registry *registry, const char *unit, uint64_t revised, const char *hash, RegistryDone done,
                       void *userdata) {
        return registry_write_key(registry, str_printf("%sjob/%s/object", registry->prefix, unit),
                                  (StoreRequest){.verb = STORE_SET, .value = hash, .prev_index = revised}, done,
                                  userdata);
}

static bool drop(Registry *registry, const char *kind, const char *unit, uint64_t index, RegistryDone done,
                 void *userdata) {
        return index > 0 &&
               registry_write_key(registry, str_printf("%s%s/%s", registry->prefix, kind, unit),
                                  (StoreRequest){.verb = STORE_DELETE, .prev_index = index}, done, userdata) >= 0;
}

size_t registry_drop_runs(Registry *registry, const char *unit, RegistryDone done, void *userdata) {
        const RegistryRuns *runs = runs_find(registry, unit);
        size_t count = runs && drop(registry, "done", unit, runs->done_index, done, userdata);

        return count + (runs && drop(registry, "trial", unit, runs->trial_index, done, userdata));
}

void registry_sweep_runs(Registry *registry, size_t most) {
        map_foreach (&registry->runs, entry) {
                const RegistryRuns *runs = entry->value;
                const RegistryUnit *unit = registry_unit(registry, runs->unit);

                if (most > 0 && !(unit && unit->hash) && registry_drop_runs(registry, runs->unit, NULL, NULL) > 0)
                        most--;
        }
}
