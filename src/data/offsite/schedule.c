/* The schedule of checks. Its whole state is in the store, so any voter goes on where another has stopped. */
#include "data/offsite/schedule.h"

#include "base/json.h"

enum { EVERY_SEC = 24 * 3600, PARTS = 30, RETRY_SEC = 3600 };

int64_t offsite_check_every(const json_t *settings) {
        return json_count(settings, "checkEvery") ?: EVERY_SEC;
}

unsigned offsite_check_parts(const json_t *settings) {
        return (unsigned)json_int_up_to(settings, "checkParts", OFFSITE_PARTS_MAX) ?: PARTS;
}

bool offsite_check_has_answered(const json_t *request, const json_t *check) {
        return json_int(check, "ended") > 0 && json_int(check, "request") >= json_int(request, "check");
}

int64_t offsite_check_due(const json_t *settings, const json_t *request, const json_t *check, int64_t now) {
        const int64_t every = offsite_check_every(settings), ended = json_int(check, "ended");

        if (!offsite_check_has_answered(request, check) || ended > now + min_of(every, (int64_t)OFFSITE_SKEW_SEC))
                return now;
        return ended + (*json_text(check, "failure") ? min_of(every, (int64_t)RETRY_SEC) : every);
}

CheckPart offsite_check_part(const json_t *settings, const json_t *check) {
        const CheckPart last = {json_count(check, "part"), json_count(check, "parts")};
        const unsigned count = offsite_check_parts(settings);

        if (last.number == 0 || last.number > last.count || last.count > OFFSITE_PARTS_MAX)
                return (CheckPart){1, count};
        if (*json_text(check, "damage"))
                return last;
        if (last.count != count)
                return (CheckPart){1, count};
        return *json_text(check, "failure") ? last : (CheckPart){last.number % count + 1, count};
}
