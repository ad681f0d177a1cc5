/* Reads and writes the store's keys about pairs. Readers pass over fields that they do not know. */
#include "fleet/pair/record.h"

#include <assert.h>
#include <errno.h>

#include "base/json-write.h"
#include "base/json.h"
#include "base/pair-ports.h"
#include "base/text.h"
#include "fleet/unit/volume-name.h"
#include "fleet/volume/records.h"

#define LETTERS_AND_DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

enum { FORMAT = 1, SECRET_MAX = 63 /* DRBD's limit */ };

static const char *const state_names[] = {[PAIR_FILLING] = "filling", [PAIR_ALONE] = "alone", [PAIR_PAIRED] = "paired"};

void pair_record_deinit(PairRecord *record) {
        string_list_deinit(&record->volumes);
}

bool pair_name_is_valid(const char *name) {
        const size_t length = strlen(name);

        return length <= PAIR_NAME_MAX && strspn(name, LETTERS_AND_DIGITS) > 0 &&
               strspn(name, LETTERS_AND_DIGITS "_.-") == length;
}

const PairMember *pair_record_peer(const PairRecord *record, const char *machine) {
        if (record->state > PAIR_PAIRED)
                return NULL;
        if (str_equals(record->home.machine, machine))
                return &record->partner;
        return str_equals(record->partner.machine, machine) ? &record->home : NULL;
}

static void write_member(JsonWriter *json, const char *key, const PairMember *member) {
        json_field_object(json, key);
        json_field_string(json, "machine", member->machine);
        json_field_string(json, "attachment", member->attachment);
        json_end_object(json);
}

int pair_record_write(const PairRecord *record, Buffer *to) {
        JsonWriter json = json_writer(to);

        assert(record->state < ARRAY_SIZE(state_names));
        json_begin_object(&json);
        json_field_u64(&json, "format", FORMAT);
        json_field_string(&json, "state", state_names[record->state]);
        json_field_string(&json, "epoch", record->epoch);
        json_field_u64(&json, "generation", record->generation);
        json_field_u64(&json, "size", record->size);
        json_field_u64(&json, "minor", record->minor);
        json_field_string(&json, "secret", record->secret);
        write_member(&json, "home", &record->home);
        write_member(&json, "partner", &record->partner);
        json_field_strings(&json, "volumes", &record->volumes);
        json_end_object(&json);
        return buffer_failed(to);
}

/* False: it is too long. */
static bool read_text(const json_t *object, const char *key, char ret[static PAIR_TEXT_SIZE]) {
        text_copy(ret, PAIR_TEXT_SIZE, json_text(object, key));
        return strlen(json_text(object, key)) < PAIR_TEXT_SIZE;
}

static bool read_member(const json_t *object, PairMember *ret) {
        return read_text(object, "machine", ret->machine) && read_text(object, "attachment", ret->attachment) &&
               *ret->machine;
}

static bool read_fields(const json_t *object, PairRecord *record) {
        const json_t *minor = json_object_get(object, "minor");

        record->state = (PairState)json_word(object, "state", state_names, ARRAY_SIZE(state_names));
        record->generation = json_amount(object, "generation");
        record->size = json_amount(object, "size");
        record->minor = json_count(object, "minor");
        if (json_int(object, "format") != FORMAT || record->state >= ARRAY_SIZE(state_names))
                return false;
        if (record->generation == 0 || record->generation > VOLUME_GENERATION_MAX || record->size == 0)
                return false;
        if (!json_is_integer(minor) || json_integer_value(minor) < 0 || json_integer_value(minor) >= PAIR_PORTS)
                return false;
        if (!read_text(object, "epoch", record->epoch) || !read_text(object, "secret", record->secret) ||
            !*record->secret || strlen(record->secret) > SECRET_MAX)
                return false;
        return read_member(json_object_get(object, "home"), &record->home) &&
               read_member(json_object_get(object, "partner"), &record->partner) &&
               !str_equals(record->home.machine, record->partner.machine);
}

int pair_record_read(const char *text, PairRecord *ret) {
        json_auto_t *object = json_loads(text, 0, NULL);
        const json_t *names = json_object_get(object, "volumes");
        _cleanup_string_list_ StringList volumes = {0};
        PairRecord record = {0};

        for (size_t i = 0; i < json_array_size(names); i++) {
                const char *name = json_item(names, i);

                if (volume_name_check(name, NULL) < 0 || volume_is_path(name))
                        continue;
                if (string_list_add(&volumes, name) < 0)
                        return -ENOMEM;
        }
        if (json_int(object, "format") > FORMAT)
                record.state = PAIR_NEWER;
        else if (!read_fields(object, &record) || volumes.length == 0 || volumes.length != json_array_size(names))
                record = (PairRecord){.state = PAIR_UNREADABLE};
        string_list_swap(&record.volumes, &volumes);
        *ret = record;
        return 0;
}

int pair_report_write(const PairReport *report, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_u64(&json, "format", FORMAT);
        json_field_string(&json, "attachment", report->attachment);
        json_field_bool(&json, "inStep", report->is_in_step);
        json_field_bool(&json, "ahead", report->is_ahead);
        json_end_object(&json);
        return buffer_failed(to);
}

bool pair_report_equals(const PairReport *a, const PairReport *b) {
        return str_equals(a->attachment, b->attachment) && a->is_in_step == b->is_in_step && a->is_ahead == b->is_ahead;
}

int pair_report_read(const char *text, PairReport *ret) {
        json_auto_t *object = json_loads(text, 0, NULL);
        PairReport report = {.is_in_step = json_flag(object, "inStep"), .is_ahead = json_flag(object, "ahead")};

        if (json_int(object, "format") != FORMAT || !read_text(object, "attachment", report.attachment))
                return -EBADMSG;
        *ret = report;
        return 0;
}
