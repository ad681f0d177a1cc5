/* Reads and writes reports and offers. Readers pass over fields that they do not know. */
#include "fleet/pair/report.h"

#include <errno.h>

#include "base/json-write.h"
#include "base/json.h"
#include "base/text.h"

enum { FORMAT = 1 };

bool pair_standing_equals(const PairStanding *a, const PairStanding *b) {
        return str_equals(a->attachment, b->attachment) && a->since == b->since && a->is_in_step == b->is_in_step &&
               a->is_ahead == b->is_ahead;
}

bool pair_report_equals(const PairReport *a, const PairReport *b) {
        return pair_standing_equals(&a->standing, &b->standing) && a->file_size == b->file_size &&
               a->has_files == b->has_files && a->is_whole == b->is_whole && a->is_refused == b->is_refused &&
               a->is_connected == b->is_connected && a->percent == b->percent && a->size == b->size &&
               a->used == b->used && a->swept == b->swept && str_equals(a->problem, b->problem);
}

int pair_report_write(const PairReport *report, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_u64(&json, "format", FORMAT);
        json_field_string(&json, "attachment", report->standing.attachment);
        json_field_u64(&json, "since", report->standing.since);
        json_field_bool(&json, "inStep", report->standing.is_in_step);
        json_field_bool(&json, "ahead", report->standing.is_ahead);
        json_field_u64(&json, "fileSize", report->file_size);
        json_field_bool(&json, "hasFiles", report->has_files);
        json_field_bool(&json, "whole", report->is_whole);
        json_field_bool(&json, "refused", report->is_refused);
        json_field_bool(&json, "connected", report->is_connected);
        json_field_u64(&json, "percent", report->percent);
        json_field_u64(&json, "size", report->size);
        json_field_u64(&json, "used", report->used);
        json_field_u64(&json, "swept", report->swept);
        json_field_string(&json, "problem", report->problem);
        json_end_object(&json);
        return buffer_failed(to);
}

int pair_report_read(const char *text, PairReport *ret) {
        json_auto_t *object = json_loads(text, 0, NULL);
        PairReport report = {.standing = {.since = json_amount(object, "since"),
                                          .is_in_step = json_flag(object, "inStep"),
                                          .is_ahead = json_flag(object, "ahead")},
                             .file_size = json_amount(object, "fileSize"),
                             .has_files = json_flag(object, "hasFiles"),
                             .is_whole = json_flag(object, "whole"),
                             .is_refused = json_flag(object, "refused"),
                             .is_connected = json_flag(object, "connected"),
                             .percent = (unsigned)min_of(json_amount(object, "percent"), (uint64_t)100),
                             .size = json_amount(object, "size"),
                             .used = json_amount(object, "used"),
                             .swept = json_amount(object, "swept")};

        if (json_int(object, "format") != FORMAT || strlen(json_text(object, "attachment")) >= PAIR_TEXT_SIZE ||
            strlen(json_text(object, "problem")) >= PAIR_PROBLEM_SIZE)
                return -EBADMSG;
        TEXT_COPY(report.standing.attachment, json_text(object, "attachment"));
        TEXT_COPY(report.problem, json_text(object, "problem"));
        *ret = report;
        return 0;
}

int pair_offer_write(const PairOffer *offer, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_u64(&json, "format", FORMAT);
        json_field_string(&json, "problem", offer->problem);
        json_field_u64(&json, "room", offer->room);
        json_end_object(&json);
        return buffer_failed(to);
}

int pair_offer_read(const char *text, PairOffer *ret) {
        json_auto_t *object = json_loads(text, 0, NULL);
        PairOffer offer = {.room = json_amount(object, "room")};

        if (json_int(object, "format") != FORMAT)
                return -EBADMSG;
        TEXT_COPY(offer.problem, json_text(object, "problem"));
        *ret = offer;
        return 0;
}
