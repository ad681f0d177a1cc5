#include "containers/engine/dependents.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/array.h"
#include "base/clock.h"
#include "os/file.h"
#include "os/run-program.h"

#define PROPERTIES                                                                                                     \
        "--property=Id,LoadState,ActiveState,RequiredBy,ActiveExitTimestampMonotonic,InactiveEnterTimestampMonotonic"
#define GAP (USEC_PER_SEC / 2) /* systemd goes on to the next stop in milliseconds; people take longer */

enum { ANSWER_MAX = 1 << 20 };

typedef struct Dependent {
        char *name;
        uint64_t began, ended; /* its stop */
} Dependent;

typedef struct Dependents {
        Dependent *items;
        size_t length, capacity;
} Dependents;

static void dependents_deinit(Dependents *list) {
        for (size_t i = 0; i < list->length; i++)
                free(list->items[i].name);
        free(list->items);
}

/* The value of "KEY=" in the lines of one unit; NULL data: none. */
static Slice property(Slice lines, const char *key) {
        Slice line, name;

        while (lines.length > 0 && slice_split(&lines, '\n', &line))
                if (slice_split(&line, '=', &name) && line.data && slice_equals(name, slice_from(key)))
                        return line;
        return (Slice){NULL, 0};
}

static uint64_t number(Slice lines, const char *key) {
        uint64_t value = 0;
        Slice text = property(lines, key);

        return text.data && str_parse_u64(text, UINT64_MAX, &value) >= 0 ? value : 0;
}

/* One whose `docker run` ended by a signal counts as failed. */
static int add_stopped(Slice lines, Dependents *list) {
        Dependent *one;

        if (!slice_equals(property(lines, "LoadState"), slice_from("loaded")) ||
            slice_equals(property(lines, "ActiveState"), slice_from("active")) ||
            number(lines, "InactiveEnterTimestampMonotonic") == 0)
                return 0;
        if (array_reserve(&list->items, &list->capacity, list->length + 1) < 0)
                return -ENOMEM;
        one = &list->items[list->length++];
        *one = (Dependent){.name = slice_dup(property(lines, "Id")),
                           .began = number(lines, "ActiveExitTimestampMonotonic"),
                           .ended = number(lines, "InactiveEnterTimestampMonotonic")};
        return one->name ? 0 : -ENOMEM;
}

static int compare(const void *a, const void *b) {
        const Dependent *left = a, *right = b;

        return (left->ended < right->ended) - (left->ended > right->ended);
}

int dependents_choose(Slice units, uint64_t stopped, StringList *ret) {
        _cleanup_(dependents_deinit) Dependents list = {0};
        uint64_t earliest = stopped;
        int r = 0;

        while (r >= 0 && units.data && units.length > 0) {
                const char *end = memmem(units.data, units.length, "\n\n", 2);
                size_t length = end ? (size_t)(end - units.data) : units.length;

                r = add_stopped((Slice){units.data, length}, &list);
                length = min_of(length + 2, units.length);
                units = (Slice){units.data + length, units.length - length};
        }
        if (list.length > 0)
                qsort(list.items, list.length, sizeof(*list.items), compare);
        for (size_t i = 0; r >= 0 && i < list.length; i++) {
                if (list.items[i].ended > stopped + GAP)
                        continue; /* later than we: for another reason */
                if (list.items[i].ended + GAP < earliest)
                        break;
                earliest = min_of(earliest, list.items[i].began);
                r = string_list_add(ret, list.items[i].name);
        }
        return r;
}

/* The service of systemd that we are, by the control group: "0::/system.slice/docker.service". NULL: none. */
static char *own_unit(void) {
        _cleanup_buffer_ Buffer groups = BUFFER_INIT;
        Slice rest, line;

        if (access("/run/systemd/system", F_OK) < 0 || !getenv("INVOCATION_ID") ||
            file_read("/proc/self/cgroup", FILE_SMALL_MAX, &groups, NULL) < 0)
                return NULL;
        rest = buffer_slice(&groups);
        while (rest.length > 0 && slice_split(&rest, '\n', &line) && line.data) {
                const char *slash = memrchr(line.data, '/', line.length);
                Slice name = slash ? (Slice){slash + 1, line.length - (size_t)(slash + 1 - line.data)} : line;

                if (slash && name.length > 8 && strncmp(name.data + name.length - 8, ".service", 8) == 0)
                        return slice_dup(name);
        }
        return NULL;
}

/* `systemctl WORDS… UNITS…` */
static int ask(const char *const *words, const StringList *units, Buffer *to, Error *error) {
        _cleanup_free_ const char **argv = calloc(units->length + 5, sizeof(*argv));
        size_t n = 0;

        if (!argv)
                return -ENOMEM;
        argv[n++] = "systemctl";
        while (*words)
                argv[n++] = *words++;
        for (size_t i = 0; i < units->length; i++)
                argv[n++] = units->items[i];
        return run_program_output(argv, (Slice){NULL, 0}, ANSWER_MAX, to, error);
}

bool own_unit_comes_back(void) {
        static const char *const jobs[] = {"list-jobs", "--no-legend", NULL};
        _cleanup_string_list_ StringList own = {0};
        _cleanup_buffer_ Buffer said = BUFFER_INIT;

        if (!getenv("NOTIFY_SOCKET"))
                return false;
        if (string_list_take(&own, own_unit()) < 0 || ask(jobs, &own, &said, NULL) < 0)
                return true;
        return !strstr(buffer_string(&said) ?: "", " stop ");
}

int dependents_start(Error *error) {
        static const char *const show[] = {"show", PROPERTIES, NULL}, *const start[] = {"start", "--no-block", NULL};
        _cleanup_string_list_ StringList own = {0}, needing = {0}, chosen = {0};
        _cleanup_buffer_ Buffer about_us = BUFFER_INIT, about_them = BUFFER_INIT, said = BUFFER_INIT;
        char *unit = own_unit();
        uint64_t stopped;
        Slice rest, name;
        int r;

        if (!unit)
                return 0;
        r = string_list_take(&own, unit);
        if (r >= 0)
                r = ask(show, &own, &about_us, error);
        stopped = r >= 0 ? number(buffer_slice(&about_us), "ActiveExitTimestampMonotonic") : 0;
        if (r < 0 || stopped == 0)
                return r;
        rest = property(buffer_slice(&about_us), "RequiredBy");
        while (r >= 0 && rest.length > 0 && slice_split(&rest, ' ', &name))
                r = string_list_add_slice(&needing, name);
        if (r < 0 || needing.length == 0)
                return r;
        r = ask(show, &needing, &about_them, error);
        if (r >= 0)
                r = dependents_choose(buffer_slice(&about_them), stopped, &chosen);
        return r < 0 || chosen.length == 0 ? r : ask(start, &chosen, &said, error);
}
