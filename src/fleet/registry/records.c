#include "fleet/registry/records.h"

#include <errno.h>
#include <jansson.h>

#include "base/json-write.h"
#include "base/json.h"
#include "fleet/registry/text-guard.h"

void machine_record_deinit(MachineRecord *record) {
        free(record->id);
        free(record->address);
        free(record->hostname);
        free(record->version);
        free(record->instance);
        free(record->logs);
        free(record->failover);
        for (size_t i = 0; i < record->n_metadata; i++) {
                free(record->metadata[i].key);
                free(record->metadata[i].value);
        }
        free(record->metadata);
        *record = (MachineRecord){0};
}

void state_record_deinit(StateRecord *record) {
        free(record->room);
        *record = (StateRecord){0};
}

static bool has_metadata(const MachineRecord *record, const char *key) {
        for (size_t i = 0; i < record->n_metadata; i++)
                if (str_equals(record->metadata[i].key, key))
                        return true;
        return false;
}

/* The names are those of fleet's own records. Older engines know only metadata, so "Applications" is repeated there, unless people use
 * that key. Readers of this release hide the repetition. */
int machine_record_write(const MachineRecord *record, Buffer *to) {
        JsonWriter json = json_writer(to);
        bool repeats = record->applications && !has_metadata(record, TEXT_GUARD_METADATA);

        json_begin_object(&json);
        json_field_string(&json, "ID", record->id);
        json_field_string(&json, "PublicIP", record->address);
        json_field_object(&json, "Metadata");
        for (size_t i = 0; i < record->n_metadata; i++)
                json_field_string(&json, record->metadata[i].key, record->metadata[i].value);
        if (repeats)
                json_field_string(&json, TEXT_GUARD_METADATA, "1");
        if (record->applications >= APPLICATIONS_PATHS && !has_metadata(record, TEXT_GUARD_PATHS))
                json_field_string(&json, TEXT_GUARD_PATHS, "1");
        json_end_object(&json);
        json_field_string(&json, "Version", record->version);
        json_field_string(&json, "Instance", record->instance);
        /* fields of our own: other readers pass over them */
        if (record->hostname && *record->hostname)
                json_field_string(&json, "Hostname", record->hostname);
        if (record->logs && *record->logs)
                json_field_string(&json, "LogsURL", record->logs);
        if (record->failover && *record->failover)
                json_field_string(&json, "Failover", record->failover);
        if (record->applications)
                json_field_u64(&json, "Applications", record->applications);
        if (repeats)
                json_field_bool(&json, "ApplicationsRepeated", true);
        if (record->only_votes)
                json_field_bool(&json, "VoteOnly", true);
        if (record->memory > 0)
                json_field_u64(&json, "Memory", record->memory);
        if (record->cpu > 0)
                json_field_u64(&json, "MilliCPU", record->cpu);
        json_end_object(&json);
        return buffer_failed(to);
}

int state_record_write(const StateRecord *record, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_string(&json, "loadState", record->load);
        json_field_string(&json, "activeState", record->active);
        json_field_string(&json, "subState", record->sub);
        json_field_string(&json, "unitHash", record->hash);
        json_field_bool(&json, "launched", record->launched);
        if (record->text && *record->text)
                json_field_string(&json, "text", record->text);
        if (record->health && *record->health)
                json_field_string(&json, "health", record->health);
        if (record->health_text && *record->health_text)
                json_field_string(&json, "healthText", record->health_text);
        if (record->failures > 0)
                json_field_u64(&json, "failures", record->failures);
        if (record->progress && *record->progress)
                json_field_string(&json, "progress", record->progress);
        if (record->ended && *record->ended)
                json_field_string(&json, "ended", record->ended);
        if (record->retries > 0)
                json_field_u64(&json, "retries", record->retries);
        if (record->restarts > 0)
                json_field_u64(&json, "restarts", record->restarts);
        if (record->is_crashing)
                json_field_bool(&json, "crashing", true);
        if (record->is_slow)
                json_field_bool(&json, "slow", true);
        if (record->spares_runs)
                json_field_bool(&json, "sparesRuns", true);
        if (record->was_cut_off)
                json_field_bool(&json, "cutOff", true);
        if (record->memory_kills > 0) {
                json_field_u64(&json, "memoryKills", record->memory_kills);
                json_field_u64(&json, "memoryKilled", record->memory_killed);
        }
        if (record->triggered > 0)
                json_field_u64(&json, "triggered", record->triggered);
        if (record->interrupted)
                json_field_bool(&json, "interrupted", true);
        if (record->round > 0)
                json_field_u64(&json, "round", record->round);
        if (record->young)
                json_field_bool(&json, "young", true);
        if (record->closed_port > 0)
                json_field_u64(&json, "closedPort", record->closed_port);
        if (record->awaits && *record->awaits)
                json_field_string(&json, "awaits", record->awaits);
        if (record->since > 0)
                json_field_u64(&json, "since", record->since);
        if (record->finished > 0)
                json_field_u64(&json, "finished", record->finished);
        if (record->address && *record->address)
                json_field_string(&json, "address", record->address);
        if (record->host_name && *record->host_name)
                json_field_string(&json, "hostName", record->host_name);
        if (record->role_weight > 0) {
                json_field_string(&json, "roles", record->roles);
                json_field_u64(&json, "roleWeight", record->role_weight);
        }
        if (record->leaving)
                json_field_bool(&json, "leaving", true);
        if (record->question && *record->question)
                json_field_string(&json, "question", record->question);
        json_end_object(&json);
        return buffer_failed(to);
}

int placement_write(const PlacementRecord *record, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_string(&json, "reason", record->reason);
        if (record->from)
                json_field_string(&json, "from", record->from);
        json_end_object(&json);
        return buffer_failed(to);
}

int ban_write(const BanRecord *record, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_string(&json, "reason", record->reason);
        json_field_string(&json, "unitHash", record->hash);
        json_end_object(&json);
        return buffer_failed(to);
}

int move_write(const MoveRecord *record, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_string(&json, "from", record->from);
        json_field_string(&json, "to", record->to);
        json_field_string(&json, "reason", record->reason);
        json_end_object(&json);
        return buffer_failed(to);
}

static const char *const cordon_names[] = {[CORDON_NONE] = "active", [CORDON_CLOSED] = "cordoned", [CORDON_DRAINING] = "draining"};

const char *cordon_to_string(PictureCordon cordon) {
        return cordon_names[cordon];
}

int cordon_from_string(const char *text, PictureCordon *ret) {
        for (size_t i = 0; i < ARRAY_SIZE(cordon_names); i++)
                if (str_equals(text, cordon_names[i])) {
                        *ret = (PictureCordon)i;
                        return 0;
                }
        return -EBADMSG;
}

int cordon_write(PictureCordon cordon, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_string(&json, "state", cordon_to_string(cordon));
        json_end_object(&json);
        return buffer_failed(to);
}

int lease_write(const char *machine, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_string(&json, "MachineID", machine);
        json_field_u64(&json, "Version", LEASE_VERSION);
        json_end_object(&json);
        return buffer_failed(to);
}

int unit_text_write(const char *text, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_string(&json, "Raw", text);
        json_end_object(&json);
        return buffer_failed(to);
}

/* A copy of a string member; "" when it is absent. */
static int copy_string(json_t *object, const char *key, char **ret) {
        const char *value = json_string_value(json_object_get(object, key));

        *ret = strdup(value ?: "");
        return *ret ? 0 : -ENOMEM;
}

static int read_metadata(json_t *object, MachineRecord *record) {
        json_t *metadata = json_object_get(object, "Metadata"), *value;
        const char *key;

        if (!json_is_object(metadata))
                return 0;
        if (json_is_true(json_object_get(object, "ApplicationsRepeated")))
                (void)json_object_del(metadata, TEXT_GUARD_METADATA);
        (void)json_object_del(metadata, TEXT_GUARD_PATHS);
        record->metadata = calloc(json_object_size(metadata) + 1, sizeof(*record->metadata));
        if (!record->metadata)
                return -ENOMEM;
        json_object_foreach(metadata, key, value) {
                MetadataPair *pair = &record->metadata[record->n_metadata];

                if (!json_is_string(value))
                        continue;
                *pair = (MetadataPair){strdup(key), strdup(json_string_value(value))};
                record->n_metadata++;
                if (!pair->key || !pair->value)
                        return -ENOMEM;
        }
        return 0;
}

int machine_record_read(const char *text, MachineRecord *ret) {
        json_t *object = json_loads(text, 0, NULL);
        MachineRecord record = {0};
        int r = json_is_object(object) ? 0 : -EBADMSG;

        if (r >= 0)
                r = copy_string(object, "ID", &record.id);
        if (r >= 0)
                r = copy_string(object, "PublicIP", &record.address);
        if (r >= 0)
                r = copy_string(object, "Hostname", &record.hostname);
        if (r >= 0)
                r = copy_string(object, "Version", &record.version);
        if (r >= 0)
                r = copy_string(object, "Instance", &record.instance);
        if (r >= 0)
                r = copy_string(object, "LogsURL", &record.logs);
        if (r >= 0)
                r = copy_string(object, "Failover", &record.failover);
        if (r >= 0)
                r = read_metadata(object, &record);
        record.applications = (unsigned)min_of(json_amount(object, "Applications"), (uint64_t)APPLICATIONS_NEWEST);
        record.only_votes = json_is_true(json_object_get(object, "VoteOnly"));
        record.memory = json_amount(object, "Memory");
        record.cpu = json_amount(object, "MilliCPU");
        json_decref(object);
        if (r >= 0 && !*record.id)
                r = -EBADMSG;
        if (r < 0) {
                machine_record_deinit(&record);
                return r;
        }
        *ret = record;
        return 0;
}

static const struct {
        const char *key;
        size_t offset;
} state_strings[] = {
        {"loadState", offsetof(StateRecord, load)}, {"activeState", offsetof(StateRecord, active)},
        {"subState", offsetof(StateRecord, sub)},   {"unitHash", offsetof(StateRecord, hash)},
        {"text", offsetof(StateRecord, text)},      {"health", offsetof(StateRecord, health)},
        {"healthText", offsetof(StateRecord, health_text)}, {"progress", offsetof(StateRecord, progress)},
        {"ended", offsetof(StateRecord, ended)}, {"awaits", offsetof(StateRecord, awaits)},
        {"address", offsetof(StateRecord, address)}, {"hostName", offsetof(StateRecord, host_name)},
        {"roles", offsetof(StateRecord, roles)}, {"question", offsetof(StateRecord, question)},
};

static Slice state_string(json_t *object, size_t i) {
        return slice_from(json_string_value(json_object_get(object, state_strings[i].key)) ?: "");
}

/* States are many: their strings are one allocation. */
static int read_state_strings(json_t *object, StateRecord *record) {
        size_t size = 1;
        char *end;

        for (size_t i = 0; i < ARRAY_SIZE(state_strings); i++)
                size += state_string(object, i).length > 0 ? state_string(object, i).length + 1 : 0;
        record->room = end = calloc(size, 1);
        if (!end)
                return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(state_strings); i++) {
                const char **field = (const char **)(void *)((char *)record + state_strings[i].offset);
                Slice value = state_string(object, i);

                *field = value.length > 0 ? memcpy(end, value.data, value.length) : "";
                end += value.length > 0 ? value.length + 1 : 0;
        }
        return 0;
}

int state_record_read(const char *text, StateRecord *ret) {
        json_t *object = json_loads(text, 0, NULL);
        StateRecord record = {0};
        int r = json_is_object(object) ? read_state_strings(object, &record) : -EBADMSG;

        if (r >= 0) {
                record.failures = json_amount(object, "failures");
                record.retries = json_amount(object, "retries");
                record.restarts = json_amount(object, "restarts");
                record.is_crashing = json_is_true(json_object_get(object, "crashing"));
                record.is_slow = json_is_true(json_object_get(object, "slow"));
                record.spares_runs = json_is_true(json_object_get(object, "sparesRuns"));
                record.was_cut_off = json_is_true(json_object_get(object, "cutOff"));
                record.memory_kills = json_amount(object, "memoryKills");
                record.memory_killed = json_amount(object, "memoryKilled");
                record.triggered = json_amount(object, "triggered");
                record.since = json_amount(object, "since");
                record.finished = json_amount(object, "finished");
                record.round = json_amount(object, "round");
                record.young = json_is_true(json_object_get(object, "young"));
                record.role_weight = (unsigned)json_amount(object, "roleWeight");
                record.closed_port = (uint16_t)json_amount(object, "closedPort");
                record.interrupted = json_is_true(json_object_get(object, "interrupted"));
                record.leaving = json_is_true(json_object_get(object, "leaving"));
                record.launched = json_is_true(json_object_get(object, "launched"));
                *ret = record;
        }
        json_decref(object);
        return r;
}

static int read_one(const char *text, const char *key, char **ret) {
        json_t *object = json_loads(text, 0, NULL);
        int r = json_is_string(json_object_get(object, key)) ? copy_string(object, key, ret) : -EBADMSG;

        json_decref(object);
        return r;
}

void placement_record_deinit(PlacementRecord *record) {
        free(record->reason);
        free(record->from);
        *record = (PlacementRecord){0};
}

void ban_record_deinit(BanRecord *record) {
        free(record->reason);
        free(record->hash);
        *record = (BanRecord){0};
}

void move_record_deinit(MoveRecord *record) {
        free(record->from);
        free(record->to);
        free(record->reason);
        *record = (MoveRecord){0};
}

int placement_read(const char *text, PlacementRecord *ret) {
        json_t *object = json_loads(text, 0, NULL);
        PlacementRecord record = {0};
        int r = json_is_string(json_object_get(object, "reason")) ? copy_string(object, "reason", &record.reason) : -EBADMSG;

        if (r >= 0 && json_is_string(json_object_get(object, "from")))
                r = copy_string(object, "from", &record.from);
        json_decref(object);
        if (r < 0) {
                placement_record_deinit(&record);
                return r;
        }
        *ret = record;
        return 0;
}

int ban_read(const char *text, BanRecord *ret) {
        json_t *object = json_loads(text, 0, NULL);
        BanRecord record = {0};
        int r = json_is_object(object) ? copy_string(object, "reason", &record.reason) : -EBADMSG;

        if (r >= 0)
                r = copy_string(object, "unitHash", &record.hash);
        json_decref(object);
        if (r < 0) {
                ban_record_deinit(&record);
                return r;
        }
        *ret = record;
        return 0;
}

int move_read(const char *text, MoveRecord *ret) {
        json_t *object = json_loads(text, 0, NULL);
        MoveRecord record = {0};
        int r = json_is_object(object) ? copy_string(object, "from", &record.from) : -EBADMSG;

        if (r >= 0)
                r = copy_string(object, "to", &record.to);
        if (r >= 0)
                r = copy_string(object, "reason", &record.reason);
        json_decref(object);
        if (r < 0) {
                move_record_deinit(&record);
                return r;
        }
        *ret = record;
        return 0;
}

int lease_read(const char *text, char **ret_machine) {
        json_t *object = json_loads(text, 0, NULL);
        int r = 0;

        if (json_is_object(object))
                r = copy_string(object, "MachineID", ret_machine);
        else if (!(*ret_machine = strdup(text)))
                r = -ENOMEM;
        json_decref(object);
        return r;
}

int cordon_read(const char *text, PictureCordon *ret) {
        _cleanup_free_ char *state = NULL;
        int r = read_one(text, "state", &state);

        return r < 0 ? r : cordon_from_string(state, ret);
}

int unit_text_read(const char *json, char **ret_text) {
        return read_one(json, "Raw", ret_text);
}
