/* A three-way merge of owners and modes; see rights.h. */
#include "app/runner/rights.h"

#include <sys/stat.h>

#include "base/json.h"
#include "base/text.h"

enum { MODES_AT = 1 + 2 * RIGHTS }; /* in a record's array */

static int64_t read_number(const json_t *entry, size_t index) {
        const json_t *number = json_array_get(entry, index);

        return json_is_integer(number) ? json_integer_value(number) : RIGHT_UNKNOWN;
}

RightsRecord rights_record_read(const json_t *entry) {
        RightsRecord record;

        TEXT_COPY(record.checkout, json_item(entry, 0));
        for (Right right = 0; right < RIGHTS; right++) {
                record.source.of[right] = read_number(entry, 1 + right);
                record.given.of[right] = read_number(entry, 1 + RIGHTS + right);
        }
        TEXT_COPY(record.modes, json_item(entry, MODES_AT));
        record.mode = read_number(entry, MODES_AT + 1);
        return record;
}

json_t *rights_record_write(const RightsRecord *record) {
        json_auto_t *entry = json_pack("[s]", record->checkout);

        for (size_t i = 0; i < (size_t)2 * RIGHTS; i++) {
                const Rights *rights = i < RIGHTS ? &record->source : &record->given;

                if (json_array_append_new(entry, json_integer(rights->of[i % RIGHTS])) < 0)
                        return NULL;
        }
        if (*record->modes && (json_array_append_new(entry, json_string(record->modes)) < 0 ||
                               json_array_append_new(entry, json_integer(record->mode)) < 0))
                return NULL;
        return take_ptr(entry);
}

static bool is_of_last_checkout(const RightsCase *found, const RightsRecord *record) {
        return found->checkout && str_equals(found->checkout, record->checkout);
}

static bool has_last_modes(const RightsCase *found, const RightsRecord *record) {
        return found->modes && str_equals(found->modes, record->modes);
}

/* Whether somebody has run chmod in a checkout without owners. */
static bool has_new_mode(const RightsCase *found, const RightsRecord *record) {
        return has_last_modes(found, record) && !app_modes_are_alike(found->source.of[RIGHT_MODE], record->mode);
}

/* Releases before 0.5.0 kept no record. Services give files to their own users, so root's count as untouched. */
static void learn_given(const RightsCase *found, RightsRecord *record) {
        Rights *given = &record->given;

        for (Right right = 0; right < RIGHTS; right++) {
                const int64_t there = found->there.of[right];
                const bool seems_untouched =
                        right == RIGHT_MODE ? found->is_replaced : there == 0 && found->there.of[RIGHT_USER] == 0;

                if (found->is_new || (is_of_last_checkout(found, record) && there == record->source.of[right]) ||
                    (given->of[right] == RIGHT_UNKNOWN && (there == found->source.of[right] || seems_untouched)))
                        given->of[right] = there;
        }
        if (has_last_modes(found, record) && found->there.of[RIGHT_MODE] == record->mode)
                given->of[RIGHT_MODE] = record->mode;
}

/* As in git, only the owner's right to run a file says something about the file itself. Whoever may read it may then run it. */
static int64_t with_execution(int64_t mode, int64_t source) {
        if (!((mode ^ source) & S_IXUSR))
                return mode;
        return source & S_IXUSR ? mode | S_IXUSR | (mode & 0044) >> 2 : mode & ~(int64_t)0111;
}

/* What the source asks for. RIGHT_UNKNOWN: nothing. */
static int64_t find_wish(const RightsCase *found, const RightsRecord *record, Right right) {
        const int64_t source = found->source.of[right];

        if (is_of_last_checkout(found, record))
                return source == record->source.of[right] ? RIGHT_UNKNOWN : source;
        if (right == RIGHT_MODE && has_new_mode(found, record))
                return source;
        if (right == RIGHT_MODE)
                return found->is_file ? with_execution(found->there.of[right], source) : RIGHT_UNKNOWN;
        if (found->checkout && found->there.of[RIGHT_USER] == 0 && record->given.of[RIGHT_USER] == 0 &&
            record->given.of[right] == 0)
                return source;
        return RIGHT_UNKNOWN;
}

static bool is_withheld(const RightsCase *found, const RightsRecord *record, const Rights *merged) {
        const int64_t mode = found->source.of[RIGHT_MODE];

        if (found->modes)
                return !app_modes_are_alike(mode, merged->of[RIGHT_MODE]) && !has_last_modes(found, record) &&
                       !app_modes_are_alike(mode, record->mode) &&
                       !app_modes_are_alike(mode, record->source.of[RIGHT_MODE]);
        if (!found->checkout || is_of_last_checkout(found, record))
                return false;
        for (Right right = 0; right < RIGHTS; right++)
                if (found->source.of[right] != merged->of[right] && found->source.of[right] != record->source.of[right])
                        return true;
        return false;
}

RightsOutcome rights_merge(const RightsCase *found, RightsRecord *record, Rights *ret) {
        RightsOutcome outcome = RIGHTS_MERGED;

        learn_given(found, record);
        *ret = found->there;
        for (Right right = 0; right < RIGHTS; right++) {
                const int64_t wish = find_wish(found, record, right);

                if (wish == RIGHT_UNKNOWN || wish == found->there.of[right])
                        continue;
                if (found->there.of[right] == record->given.of[right])
                        ret->of[right] = wish;
                else if (is_of_last_checkout(found, record) || has_new_mode(found, record))
                        outcome = RIGHTS_CONFLICT;
        }
        if (is_withheld(found, record, ret))
                outcome = RIGHTS_WITHHELD;
        for (Right right = 0; right < RIGHTS; right++)
                if (ret->of[right] != found->there.of[right])
                        record->given.of[right] = ret->of[right];
        if (found->checkout) {
                TEXT_COPY(record->checkout, found->checkout);
                record->source = found->source;
        }
        if (found->modes) {
                TEXT_COPY(record->modes, found->modes);
                record->mode = found->source.of[RIGHT_MODE];
        }
        return outcome;
}
