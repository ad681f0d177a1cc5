/* Asks systemd and the journal which units the engine's last stop took along, and has them started. */
#include "containers/engine/dependents.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "containers/engine/stop-jobs.h"
#include "os/file.h"
#include "os/run-program.h"

enum { ANSWER_MAX = 16 << 20 };

/* The service of systemd that we are, by the control group: "0::/system.slice/docker.service". NULL: none. */
static char *own_unit(void) {
        _cleanup_buffer_ Buffer groups = BUFFER_INIT;
        Slice rest, line;

        /* systemctl needs this socket. A local machine has /run/systemd/system, too, for its drop-ins. */
        if (access("/run/systemd/private", F_OK) < 0 || !getenv("INVOCATION_ID") ||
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

/* `systemctl WORDS… -- UNITS…` */
static int ask(const char *const *words, const StringList *units, Buffer *to, Error *error) {
        enum { WORDS_MAX = 2 };
        _cleanup_free_ const char **argv = calloc(units->length + WORDS_MAX + 3, sizeof(*argv));
        size_t n = 0;

        if (!argv)
                return error_set_errno(error, -ENOMEM, "cannot run systemctl");
        argv[n++] = "systemctl";
        while (*words) {
                assert(n <= WORDS_MAX);
                argv[n++] = *words++;
        }
        argv[n++] = "--";
        for (size_t i = 0; i < units->length; i++)
                argv[n++] = units->items[i];
        return run_program_output(argv, (Slice){NULL, 0}, ANSWER_MAX, to, error);
}

/* systemd's messages of this boot, newest first. `match` and `option` narrow them; `option` may be NULL. */
static int read_journal(const char *match, const char *option, Buffer *to, Error *error) {
        static const char fields[] = "--output-fields=" STOP_JOBS_FIELDS;
        const char *const argv[] = {"journalctl", "--boot", "--reverse", "--lines=20000", "--output=export",
                                    fields,       "_PID=1", match,       option,          NULL};

        return run_program_output(argv, (Slice){NULL, 0}, ANSWER_MAX, to, error);
}

/* Adds the units that got a stop job after the one that made `unit` leave the active state at `left`. */
static int find_stopped(const char *unit, uint64_t left, StringList *ret, Error *error) {
        static const char *const sync[] = {"journalctl", "--sync", NULL};
        _cleanup_buffer_ Buffer about_us = BUFFER_INIT, stops = BUFFER_INIT;
        _cleanup_free_ char *match = str_printf("UNIT=%s", unit), *from = NULL;
        StopJob job;
        int r;

        if (!match)
                return error_set_errno(error, -ENOMEM, "cannot read the journal");
        r = run_program(sync, (Slice){NULL, 0}, error);
        if (r < 0)
                return r;
        r = read_journal(match, NULL, &about_us, error);
        if (r < 0)
                return r;
        if (buffer_slice(&about_us).length == 0)
                return error_set(error, -ENODATA, "the journal does not keep systemd's messages about %s", unit);
        if (!stop_jobs_find(buffer_slice(&about_us), left, &job))
                return 0; /* It ended by itself, and systemd has restarted the units with it. */
        from = str_printf("--cursor=%.*s", (int)job.cursor.length, job.cursor.data);
        if (!from)
                return error_set_errno(error, -ENOMEM, "cannot read the journal");
        r = read_journal("JOB_TYPE=stop", from, &stops, error);
        if (r < 0)
                return r;
        r = stop_jobs_after(buffer_slice(&stops), job.id, ret);
        return r < 0 ? error_set_errno(error, r, "cannot read the journal") : 0;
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

static int start_again(const StringList *own, Error *error) {
        static const char *const show_us[] = {"show", "--property=" STOP_JOBS_OWN_PROPERTIES, NULL};
        static const char *const show_them[] = {"show", "--property=" STOP_JOBS_PROPERTIES, NULL};
        static const char *const start[] = {"start", "--no-block", NULL};
        _cleanup_string_list_ StringList stopped = {0}, chosen = {0};
        _cleanup_buffer_ Buffer about_us = BUFFER_INIT, about_them = BUFFER_INIT, said = BUFFER_INIT;
        uint64_t left;
        int r;

        r = ask(show_us, own, &about_us, error);
        if (r < 0)
                return r;
        left = stop_jobs_left_at(buffer_slice(&about_us));
        if (left == 0)
                return 0;
        r = find_stopped(own->items[0], left, &stopped, error);
        if (r < 0 || stopped.length == 0)
                return r;
        r = ask(show_them, &stopped, &about_them, error);
        if (r < 0)
                return r;
        r = stop_jobs_caused_by(buffer_slice(&about_them), own->items[0], &chosen);
        if (r < 0)
                return error_set_errno(error, r, "cannot read systemctl's answer");
        return chosen.length == 0 ? 0 : ask(start, &chosen, &said, error);
}

int dependents_start(Error *error) {
        _cleanup_string_list_ StringList own = {0};
        int r;

        if (string_list_take(&own, own_unit()) < 0)
                return 0;
        r = start_again(&own, error);
        if (r < 0)
                return error_prefix(error, r, "if systemd stopped units together with the engine, start them by hand");
        return 0;
}
