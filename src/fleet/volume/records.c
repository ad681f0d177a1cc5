/* Reads and writes the store's keys about volumes. Readers pass over fields that they do not know. */
#include "fleet/volume/records.h"

#include <assert.h>
#include <errno.h>
#include <jansson.h>

#include "base/array.h"
#include "base/json-write.h"
#include "base/json.h"

enum { RECORD_FORMAT = 2, MIRRORED_FORMAT = 3 };

static const char *const state_names[] = {
        [VOLUME_OPEN] = "open",         [VOLUME_RELEASED] = "released", [VOLUME_CREATING] = "creating",
        [VOLUME_ADOPTING] = "adopting", [VOLUME_SETTLED] = "settled",   [VOLUME_DISPUTED] = "disputed",
        [VOLUME_FILLING] = "filling",   [VOLUME_REMOVING] = "removing", [VOLUME_REMOVED] = "removed",
        [VOLUME_HELD] = "held",         [VOLUME_ARRIVING] = "arriving",
};
static const char *const content_names[] = {
        [VOLUME_NOTHING] = "nothing", [VOLUME_EMPTY] = "empty", [VOLUME_DATA] = "data"};

static bool read_number(const json_t *object, const char *key, uint64_t max, uint64_t *ret) {
        const json_t *value = json_object_get(object, key);

        if (!json_is_integer(value) || json_integer_value(value) < 0 || (uint64_t)json_integer_value(value) > max)
                return false;
        *ret = (uint64_t)json_integer_value(value);
        return true;
}

/* ---- records ---- */

void volume_record_deinit(VolumeRecord *record) {
        free((char *)record->machine);
        free((char *)record->epoch);
        *record = (VolumeRecord){0};
}

/* Version 0.2.0 reads format 1, so every record that it can understand is written as that. */
static unsigned format_of(VolumeState state, uint64_t generation) {
        return state >= VOLUME_FILLING || (state == VOLUME_OPEN && generation > 0) ? RECORD_FORMAT : 1;
}

static int write_record(const char *name, const VolumeRecord *record, unsigned format, Buffer *to) {
        JsonWriter json = json_writer(to);

        assert(record->state < ARRAY_SIZE(state_names));
        json_begin_object(&json);
        json_field_u64(&json, "format", format);
        json_field_string(&json, "name", name);
        json_field_string(&json, "machine", record->machine);
        json_field_string(&json, "state", state_names[record->state]);
        json_field_u64(&json, "generation", record->generation);
        json_field_string(&json, "epoch", record->epoch);
        json_end_object(&json);
        return buffer_failed(to);
}

int volume_record_write(const char *name, const VolumeRecord *record, Buffer *to) {
        return write_record(name, record, format_of(record->state, record->generation), to);
}

int volume_record_write_mirrored(const char *name, const VolumeRecord *record, Buffer *to) {
        return write_record(name, record, MIRRORED_FORMAT, to);
}

static VolumeState read_state(const json_t *object, uint64_t *ret_generation) {
        size_t state = json_word(object, "state", state_names, ARRAY_SIZE(state_names));
        bool homeless = state == VOLUME_OPEN || state == VOLUME_RELEASED || state == VOLUME_REMOVED;
        const json_int_t format = json_int(object, "format");

        if (format > MIRRORED_FORMAT)
                return VOLUME_NEWER;
        if (state == ARRAY_SIZE(state_names) ||
            !read_number(object, "generation", VOLUME_GENERATION_MAX, ret_generation) ||
            homeless != !*json_text(object, "machine") || (state != VOLUME_OPEN && *ret_generation == 0) ||
            format_of((VolumeState)state, *ret_generation) > max_of(format, (json_int_t)1))
                return VOLUME_UNREADABLE;
        return (VolumeState)state;
}

VolumeRecord volume_record_from_json(const json_t *object) {
        VolumeRecord record = {.machine = json_text(object, "machine"), .epoch = json_text(object, "epoch")};

        record.state = read_state(object, &record.generation);
        return record;
}

int volume_record_read(const char *text, VolumeRecord *ret) {
        json_auto_t *object = json_loads(text, 0, NULL);
        VolumeRecord record = volume_record_from_json(object);

        record.machine = strdup(record.machine);
        record.epoch = strdup(record.epoch);
        if (!record.machine || !record.epoch) {
                volume_record_deinit(&record);
                return -ENOMEM;
        }
        *ret = record;
        return 0;
}

/* ---- reports ---- */

bool volume_fence_equals(const VolumeFence *a, const VolumeFence *b) {
        if (a->ttl_sec == 0 || b->ttl_sec == 0)
                return a->ttl_sec == b->ttl_sec;
        if (a->ttl_sec != b->ttl_sec || a->copy_rank != b->copy_rank || a->is_proven != b->is_proven ||
            a->is_leaving != b->is_leaving || a->generation != b->generation ||
            a->addresses.length != b->addresses.length)
                return false;
        for (size_t i = 0; i < a->addresses.length; i++)
                if (!str_equals(a->addresses.items[i], b->addresses.items[i]))
                        return false;
        return true;
}

void volume_fence_deinit(VolumeFence *fence) {
        string_list_deinit(&fence->addresses);
}

const char *const volume_harm_names[VOLUME_HARMS] = {
        [VOLUME_UNHARMED] = "", [VOLUME_HARM_UNWRITABLE] = "unwritable", [VOLUME_HARM_UNREADABLE] = "unreadable"};

static void write_fence(JsonWriter *json, const VolumeFence *fence) {
        json_field_object(json, "fence");
        json_field_u64(json, "format", FENCE_FORMAT);
        json_field_u64(json, "ttlSec", fence->ttl_sec);
        json_field_u64(json, "copyRank", fence->copy_rank);
        if (fence->generation > 0)
                json_field_u64(json, "generation", fence->generation);
        json_field_bool(json, "proven", fence->is_proven);
        json_field_bool(json, "leaving", fence->is_leaving);
        json_field_strings(json, "addresses", &fence->addresses);
        json_end_object(json);
}

/* A declaration that cannot be read counts as none, so that nothing is recovered by it. */
static int read_fence(const json_t *object, VolumeFence *fence) {
        const json_t *addresses = json_object_get(object, "addresses");

        if (json_amount(object, "format") != FENCE_FORMAT || !read_number(object, "ttlSec", INT32_MAX, &fence->ttl_sec))
                return 0;
        fence->copy_rank = json_amount(object, "copyRank");
        fence->generation = json_amount(object, "generation");
        fence->is_proven = json_flag(object, "proven");
        fence->is_leaving = json_flag(object, "leaving");
        for (size_t i = 0; i < json_array_size(addresses); i++)
                if (string_list_add(&fence->addresses, json_item(addresses, i)) < 0)
                        return -ENOMEM;
        return 0;
}

void volume_report_deinit(VolumeReport *report) {
        volume_fence_deinit(&report->fence);
        free((char *)report->epoch);
        free((char *)report->problem);
        free((char *)report->same_data);
        *report = (VolumeReport){0};
}

int volume_report_write(const VolumeReport *report, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_u64(&json, "asked", report->asked);
        json_field_string(&json, "epoch", report->epoch);
        json_field_string(&json, "content", content_names[report->found.content]);
        json_field_u64(&json, "mark", report->found.mark);
        json_field_u64(&json, "seen", report->found.seen);
        if (*report->problem)
                json_field_string(&json, "problem", report->problem);
        if (report->fence.ttl_sec > 0)
                write_fence(&json, &report->fence);
        if (report->same_data)
                json_field_string(&json, "sameData", report->same_data);
        if (report->harm != VOLUME_UNHARMED)
                json_field_string(&json, "harm", volume_harm_names[report->harm]);
        json_end_object(&json);
        return buffer_failed(to);
}

int volume_report_read(const char *text, VolumeReport *ret) {
        json_auto_t *object = json_loads(text, 0, NULL);
        size_t content = json_word(object, "content", content_names, ARRAY_SIZE(content_names));
        const size_t harm = json_word(object, "harm", volume_harm_names, VOLUME_HARMS);
        const char *pattern = json_text(object, "sameData");
        VolumeReport report = {.harm = harm == VOLUME_HARMS ? VOLUME_UNHARMED : (VolumeHarm)harm};

        if (content == ARRAY_SIZE(content_names) || !read_number(object, "asked", INT64_MAX, &report.asked) ||
            !read_number(object, "mark", VOLUME_GENERATION_MAX, &report.found.mark) ||
            !read_number(object, "seen", VOLUME_GENERATION_MAX, &report.found.seen))
                return -EBADMSG;
        report.found.content = (VolumeContent)content;
        report.epoch = strdup(json_text(object, "epoch"));
        report.problem = strdup(json_text(object, "problem"));
        report.same_data = *pattern ? strdup(pattern) : NULL;
        if (!report.epoch || !report.problem || (*pattern && !report.same_data) ||
            read_fence(json_object_get(object, "fence"), &report.fence) < 0) {
                volume_report_deinit(&report);
                return -ENOMEM;
        }
        *ret = report;
        return 0;
}

/* ---- the census ---- */

static void entry_deinit(CensusEntry *entry) {
        free(entry->id);
        free(entry->hostname);
        free(entry->epoch);
}

void census_deinit(Census *census) {
        for (size_t i = 0; i < census->length; i++)
                entry_deinit(&census->entries[i]);
        free(census->entries);
        *census = (Census){0};
}

/* Where the entry is, or belongs. */
static size_t census_position(const Census *census, const char *id) {
        size_t low = 0, high = census->length;

        while (low < high) {
                size_t middle = low + (high - low) / 2;

                if (strcmp(census->entries[middle].id, id) < 0)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low;
}

const CensusEntry *census_find(const Census *census, const char *id) {
        size_t at = census_position(census, id);

        return at < census->length && str_equals(census->entries[at].id, id) ? &census->entries[at] : NULL;
}

void census_remove(Census *census, const char *id) {
        size_t at = census_position(census, id);

        if (!census_find(census, id))
                return;
        entry_deinit(&census->entries[at]);
        census->length--;
        memmove(&census->entries[at], &census->entries[at + 1], (census->length - at) * sizeof(*census->entries));
}

int census_put(Census *census, const char *id, const char *hostname, const char *epoch) {
        CensusEntry entry = {strdup(id), strdup(hostname), strdup(epoch)};
        size_t at;

        if (!entry.id || !entry.hostname || !entry.epoch ||
            array_reserve(&census->entries, &census->capacity, census->length + 1) < 0) {
                entry_deinit(&entry);
                return -ENOMEM;
        }
        census_remove(census, entry.id);
        at = census_position(census, entry.id);
        memmove(&census->entries[at + 1], &census->entries[at], (census->length - at) * sizeof(entry));
        census->entries[at] = entry;
        census->length++;
        return 0;
}

int census_write(const Census *census, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_bool(&json, "incomplete", census->incomplete);
        json_field_object(&json, "machines");
        for (size_t i = 0; i < census->length; i++) {
                json_field_object(&json, census->entries[i].id);
                json_field_string(&json, "hostname", census->entries[i].hostname);
                json_field_string(&json, "epoch", census->entries[i].epoch);
                json_end_object(&json);
        }
        json_end_object(&json);
        json_end_object(&json);
        return buffer_failed(to);
}

int census_read(const char *text, Census *ret) {
        json_auto_t *object = json_loads(text, 0, NULL);
        _cleanup_census_ Census census = {.incomplete = json_flag(object, "incomplete")};
        json_t *machines = json_object_get(object, "machines"), *entry;
        const char *id;

        if (!json_is_object(machines))
                return -EBADMSG;
        json_object_foreach (machines, id, entry)
                if (census_put(&census, id, json_text(entry, "hostname"), json_text(entry, "epoch")) < 0)
                        return -ENOMEM;
        *ret = census;
        census = (Census){0};
        return 0;
}

/* ---- keys: a colon stands for a slash, as no valid name has one ---- */

static char *replace(const char *text, char from, char to) {
        char *copy = strdup(text);

        for (char *at = copy; at && *at; at++)
                if (*at == from)
                        *at = to;
        return copy;
}

char *volume_key_from_name(const char *name) {
        return replace(name, '/', ':');
}

char *volume_name_from_key(const char *key) {
        return replace(key, ':', '/');
}
