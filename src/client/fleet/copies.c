/* Pure, but for the time zone. */
#include "client/fleet/copies.h"

#include <errno.h>
#include <inttypes.h>
#include <time.h>

#include "base/json.h"
#include "base/moment.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "base/time-text.h"
#include "client/fleet/same-data.h"

enum { MINUTE = 60, HOUR = 60 * MINUTE, DAY = 24 * HOUR, ID_TIME_LENGTH = sizeof("20261227T003800Z") - 1 };

CopiesText copies_span(uint64_t seconds) {
        static const struct {
                uint64_t from, unit;
                const char *name;
        } rows[] = {{2ULL * DAY, DAY, "days"}, {2ULL * HOUR, HOUR, "h"}, {MINUTE, MINUTE, "min"}, {0, 1, "s"}};
        CopiesText span;
        size_t i = 0;

        while (seconds < rows[i].from)
                i++;
        (void)snprintf(span.text, sizeof(span.text), "%" PRIu64 " %s", seconds / rows[i].unit, rows[i].name);
        return span;
}

CopiesText copies_age(const json_t *copy) {
        json_int_t seconds = json_int(copy, "ageSec");

        return copies_span(seconds > 0 ? (uint64_t)seconds : 0);
}

static time_t second_of(const json_t *copy) {
        return (time_t)(json_int(copy, "at") / 1000);
}

static CopiesText format_time(time_t second) {
        const TimeText time = time_text_local(second, "%F %T");
        CopiesText result;

        TEXT_COPY(result.text, *time.text ? time.text : "?");
        return result;
}

CopiesText copies_time(const json_t *copy) {
        return format_time(second_of(copy));
}

CopiesText copies_size(uint64_t bytes) {
        static const char units[] = "BKMGTP";
        double amount = (double)bytes;
        CopiesText size;
        size_t unit = 0;

        for (; amount >= 1024 && units[unit + 1]; unit++)
                amount /= 1024;
        (void)snprintf(size.text, sizeof(size.text), "%.*f%c", unit > 0 && amount < 10, amount, units[unit]);
        return size;
}

MachineLabel copies_place(const MachineNames *names, const json_t *place) {
        const char *id = json_text(place, "machine"), *hostname = json_text(place, "hostname");
        MachineLabel label = machine_names_label(names, id);

        if (!machine_names_find(names, id) && *hostname)
                (void)snprintf(label.text, sizeof(label.text), "%.60s (%.8s)", hostname, id);
        return label;
}

void copies_join(const json_t *names, Buffer *to) {
        json_auto_t *copy = json_deep_copy(names); /* jansson cannot walk a const object */
        const char *key;
        json_t *name;
        size_t i, count = 0;

        json_array_foreach (copy, i, name)
                (void)buffer_printf(to, "%s%s", i > 0 ? ", " : "", json_as_text(name));
        json_object_foreach (copy, key, name)
                (void)buffer_printf(to, "%s%s", count++ > 0 ? ", " : "", key);
}

bool copies_is_leftover(const json_t *copy) {
        return str_equals(json_text(copy, "reason"), "replaced") || str_equals(json_text(copy, "reason"), "set-aside");
}

/* A copy that was restored from off-site has that reason, too, but another ID and a true time. */
bool copies_is_of_lost_home(const json_t *copy) {
        return str_equals(json_text(copy, "reason"), "set-aside") && str_ends_with(json_text(copy, "id"), "-aside");
}

/* The copy is named after the recovery, whose ID begins with its time. */
CopiesText copies_recovery_time(const json_t *copy) {
        struct tm utc = {0};

        if (!strptime(json_text(copy, "id"), "%Y%m%dT%H%M%SZ", &utc))
                return (CopiesText){"?"};
        return format_time(timegm(&utc));
}

bool copies_is_regular(const json_t *copy) {
        return !copies_is_leftover(copy) && !str_equals(json_text(copy, "reason"), "export") &&
               !str_equals(json_text(copy, "reason"), "import");
}

bool copies_is_beside_data(const json_t *volume, const json_t *copy) {
        if (json_flag(volume, "readyElsewhere") && !str_equals(json_text(volume, "copyState"), "local"))
                return false;
        return str_equals(json_text(copy, "machine"), json_text(volume, "machine"));
}

json_t *copies_spare(const json_t *volume, const StringList *lost) {
        json_t *copy;
        size_t i;

        json_array_foreach (json_object_get(volume, "copies"), i, copy)
                if (copies_is_regular(copy) && json_flag(copy, "present") && !copies_is_beside_data(volume, copy) &&
                    !string_list_contains(lost, json_text(copy, "machine")))
                        return copy;
        return NULL;
}

json_t *copies_find_newer(const json_t *volume, const char *id, json_int_t msec) {
        const json_t *copies = json_object_get(volume, "copies"), *own = copies_find(copies, id);
        const bool is_ordered = own && copies_is_regular(own);
        json_t *copy;
        size_t i;

        json_array_foreach (copies, i, copy) {
                if (is_ordered && str_equals(json_text(copy, "id"), id))
                        return NULL;
                if (copies_is_regular(copy) && json_flag(copy, "present"))
                        return is_ordered || json_int(copy, "at") > msec ? copy : NULL;
        }
        return NULL;
}

bool copies_go_only_to(const json_t *volume, const char *machine) {
        const json_t *named = json_object_get(volume, "copyTo");

        return json_array_size(named) == 1 && json_has_text(named, machine);
}

bool copies_depend_on(const json_t *volume, const StringList *machines) {
        const json_t *copy;
        size_t i;

        json_array_foreach (json_object_get(volume, "copies"), i, copy)
                if (copies_is_regular(copy) && string_list_contains(machines, json_text(copy, "machine")))
                        return !copies_spare(volume, machines);
        return false;
}

json_t *copies_find(const json_t *copies, const char *id) {
        json_t *copy;
        size_t i;

        json_array_foreach (copies, i, copy)
                if (str_equals(json_text(copy, "id"), id) && json_flag(copy, "present"))
                        return copy;
        return json_find(copies, "id", id);
}

static json_t *find_replaced(const json_t *volume, Slice transfer) {
        json_t *copy, *found = NULL;
        size_t i;

        json_array_foreach (json_object_get(volume, "copies"), i, copy) {
                const char *own = json_text(copy, "id");

                if (strncmp(own, transfer.data, transfer.length) == 0 &&
                    str_equals(json_text(copy, "reason"), "replaced") &&
                    (!found || strlen(own) < strlen(json_text(found, "id"))))
                        found = copy;
        }
        return found;
}

static bool looks_like_id(const char *text) {
        return strspn(text, "0123456789TZ") == ID_TIME_LENGTH && text[ID_TIME_LENGTH] == '-';
}

json_t *copies_find_replaced(const json_t *volume, const json_t *transfer) {
        return find_replaced(volume, slice_from(json_text(transfer, "id")));
}

/* A rewind of instances with the same data leaves a copy for each. The one whose ID it has printed may be lost with its machine. */
static json_t *find_sibling(const json_t *volume, const char *id) {
        if (!volume_has_same_data(volume) || !looks_like_id(id) || !str_ends_with(id, "-replaced"))
                return NULL;
        return find_replaced(volume, (Slice){id, ID_TIME_LENGTH + 1 + strcspn(id + ID_TIME_LENGTH + 1, "-") + 1});
}

int copies_choose(const json_t *volume, const char *when, WallUsec now, json_t **ret_copy, Error *error) {
        const json_t *copies = json_object_get(volume, "copies"), *oldest = NULL;
        const char *name = volume_title(volume);
        json_t *copy;
        time_t last;
        size_t i;
        int r;

        *ret_copy = copies_find(copies, when) ?: find_sibling(volume, when);
        if (*ret_copy)
                return 0;
        if (looks_like_id(when))
                return error_set(error, -ENOENT, "volume %s has no copy %s; see \"faering volume copies %s\"", name,
                                 when, shell_word(name).text);
        r = moment_parse(when, (time_t)(now / (WallUsec)USEC_PER_SEC), &last, error);
        if (r < 0)
                return r;
        json_array_foreach (copies, i, copy) {
                if (!copies_is_regular(copy))
                        continue;
                if (second_of(copy) <= last) {
                        *ret_copy = copies_find(copies, json_text(copy, "id"));
                        return 0;
                }
                oldest = copy;
        }
        if (oldest)
                return error_set(
                        error, -ENOENT,
                        "volume %s has no copy from %s or earlier. Its oldest is from %s; see \"faering volume "
                        "copies %s\"",
                        name, format_time(last).text, copies_time(oldest).text, shell_word(name).text);
        if (json_array_size(copies) > 0)
                return error_set(error, -ENOENT,
                                 "the copies of volume %s only hold data that was replaced, set aside, exported or "
                                 "imported. To use one, "
                                 "give its ID from \"faering volume copies %s\"",
                                 name, shell_word(name).text);
        return error_set(error, -ENOENT, "volume %s has no copy", name);
}
