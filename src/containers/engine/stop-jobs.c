/* Both programs print records of "KEY=value" lines, with an empty line between two records. */
#include "containers/engine/stop-jobs.h"

#include "base/map.h"

/* Cuts the next record off the front of *rest. */
static bool next_record(Slice *rest, Slice *ret) {
        const char *end;
        size_t taken;

        if (rest->length == 0)
                return false;
        end = memmem(rest->data, rest->length, "\n\n", 2);
        *ret = (Slice){rest->data, end ? (size_t)(end - rest->data) : rest->length};
        taken = min_of(ret->length + 2, rest->length);
        *rest = (Slice){rest->data + taken, rest->length - taken};
        return true;
}

/* The value is empty if the record lacks the key. */
static Slice value_of(Slice record, const char *key) {
        Slice line, name;

        while (record.length > 0 && slice_split(&record, '\n', &line))
                if (slice_split(&line, '=', &name) && line.data && slice_equals(name, slice_from(key)))
                        return line;
        return slice_from("");
}

static bool has_value(Slice record, const char *key, const char *value) {
        return slice_equals(value_of(record, key), slice_from(value));
}

/* 0 if the record has no such number. */
static uint64_t number_of(Slice record, const char *key) {
        uint64_t value = 0;

        return str_parse_u64(value_of(record, key), UINT64_MAX, &value) < 0 ? 0 : value;
}

uint64_t stop_jobs_left_at(Slice service) {
        return has_value(service, "ActiveState", "activating") ? number_of(service, "ActiveExitTimestampMonotonic") : 0;
}

bool stop_jobs_find(Slice messages, uint64_t left, StopJob *ret) {
        Slice message;

        while (next_record(&messages, &message) && number_of(message, "__MONOTONIC_TIMESTAMP") >= left) {
                *ret = (StopJob){.id = number_of(message, "JOB_ID"), .cursor = value_of(message, "__CURSOR")};
                if (has_value(message, "JOB_TYPE", "stop") && ret->id > 0 && ret->cursor.length > 0)
                        return true;
        }
        return false;
}

/* Adds the name to the set, which borrows it, and to the list. */
static int add_name(Slice name, Map *set, StringList *list) {
        int r = map_put(set, name, set, NULL);

        return r < 0 ? r : string_list_add_slice(list, name);
}

int stop_jobs_after(Slice messages, uint64_t id, StringList *ret) {
        _cleanup_map_ Map seen = {0};
        Slice message;

        while (next_record(&messages, &message)) {
                Slice unit = value_of(message, "UNIT");
                int r;

                if (number_of(message, "JOB_ID") <= id || unit.length == 0 || map_get(&seen, unit))
                        continue;
                r = add_name(unit, &seen, ret);
                if (r < 0)
                        return r;
        }
        return 0;
}

static bool stops_with_any(Slice unit, const Map *stopped) {
        static const char *const keys[] = {"Requires", "Requisite", "BindsTo", "PartOf"};

        for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
                Slice names = value_of(unit, keys[i]), name;

                while (slice_split(&names, ' ', &name))
                        if (map_get(stopped, name))
                                return true;
        }
        return false;
}

int stop_jobs_caused_by(Slice units, const char *service, StringList *ret) {
        _cleanup_map_ Map stopped = {0};
        int r = map_put(&stopped, slice_from(service), &stopped, NULL);

        if (r < 0)
                return r;
        for (size_t known = 0; known < stopped.length;) {
                Slice rest = units, unit;

                known = stopped.length;
                while (next_record(&rest, &unit)) {
                        Slice name = value_of(unit, "Id");

                        if (name.length == 0 || map_get(&stopped, name) || !stops_with_any(unit, &stopped))
                                continue;
                        r = add_name(name, &stopped, ret);
                        if (r < 0)
                                return r;
                }
        }
        return 0;
}
