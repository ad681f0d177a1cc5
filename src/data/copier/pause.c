/* The caller's side of a pause: finds what to pause, writes the note, and leaves the rest to the guard. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/path.h"
#include "base/random.h"
#include "data/copier/pause-internal.h"
#include "os/folder.h"

#define NOTE_PREFIX "pause-"
#define FIND_TIME (10 * USEC_PER_SEC)
#define LOOK_AGAIN_TIME (200 * USEC_PER_MSEC) /* this is part of the pause */
#define GUARD_LATE USEC_PER_SEC
#define ABANDONED_TIME USEC_PER_SEC

struct Pause {
        PauseSpec spec; /* points to the fields below */
        StringList volumes, paths, units;
        char *machine, *note;
        char token[17];
        PauseSet set;
        Usec begin;
        pid_t guard; /* 0: there is nothing to pause */
        int link, lock;
};

static void pause_free(Pause *pause) {
        string_list_deinit(&pause->volumes);
        string_list_deinit(&pause->paths);
        string_list_deinit(&pause->units);
        pause_set_deinit(&pause->set);
        cleanup_close(&pause->link);
        cleanup_close(&pause->lock);
        free(pause->machine);
        free(pause->note);
        free(pause);
}

CLEANUP_DEFINE(Pause, pause_free)

static Pause *pause_new(const PauseSpec *spec) {
        _cleanup_(pause_freep) Pause *pause = malloc(sizeof(*pause));
        uint64_t token;

        if (!pause)
                return NULL;
        *pause = (Pause){.link = -1, .lock = -1, .machine = strdup(spec->machine)};
        random_secret(&token, sizeof(token));
        (void)snprintf(pause->token, sizeof(pause->token), "%016" PRIx64, token);
        pause->note = str_printf("%s/" NOTE_PREFIX "%s", spec->notes, pause->token);
        if (!pause->machine || !pause->note || string_list_add_all(&pause->volumes, spec->volumes) < 0 ||
            string_list_add_all(&pause->paths, spec->paths) < 0 || string_list_add_all(&pause->units, spec->units) < 0)
                return NULL;
        pause->spec =
                (PauseSpec){&pause->volumes, &pause->paths, &pause->units, pause->machine, NULL, spec->bound, NULL};
        return take_ptr(pause);
}

/* Ends a pause in place of its guard. */
static bool take_over(PauseSet *set, const char *note) {
        pause_release(set, clock_monotonic() + ABANDONED_TIME);
        if (!pause_settle(set, clock_monotonic() + ABANDONED_TIME))
                return false;
        (void)unlink(note);
        return true;
}

/* The guard's next report. A guard that is dead or stopped is replaced. */
static GuardReport await_guard(Pause *pause) {
        const Usec deadline = pause->begin + min_of(pause->spec.bound, USEC_INFINITY / 2) + GUARD_LATE;
        GuardReport report = {0};
        bool late = !pause_await(pause->link, deadline);
        ssize_t n = recv(pause->link, &report, sizeof(report), MSG_DONTWAIT);

        if (n < 0 && errno == ECONNRESET) /* it has left without reading our request; its report is still there */
                n = recv(pause->link, &report, sizeof(report), MSG_DONTWAIT);
        if (n != sizeof(report)) {
                if (late)
                        (void)kill(pause->guard, SIGKILL);
                (void)take_over(&pause->set, pause->note);
                report = (GuardReport){.over = true, .length = clock_monotonic() - pause->begin};
                report.r = error_set(&report.error, -ECHILD, "the process that guards the pause was %s",
                                     late ? "stopped" : "killed");
        }
        while (report.over && !report.lingers && waitpid(pause->guard, NULL, 0) < 0 && errno == EINTR)
                continue;
        return report;
}

int pause_begin(const PauseSpec *spec, Pause **ret, Error *error) {
        _cleanup_(pause_freep) Pause *pause = pause_new(spec);
        GuardReport report;
        int r;

        if (!pause)
                return error_set_errno(error, -ENOMEM, "cannot pause");
        /* What an abandoned pause has frozen would be taken for the user's, and left so. */
        (void)pause_end_abandoned(spec->notes, NULL);
        (void)error_set(error, 0, "cannot pause: out of memory");
        r = pause_find_units(&pause->spec, pause->token, &pause->set, error);
        if (r < 0)
                return r;
        r = pause_find_containers(&pause->spec, clock_monotonic() + FIND_TIME, &pause->set, error);
        if (r < 0)
                return r == -ETIMEDOUT ? -EIO : r; /* a longer bound would not help */
        if (spec->announce)
                spec->announce();
        pause->begin = clock_monotonic();
        if (pause->set.length > 0) {
                pause->lock = pause_set_write(&pause->set, pause->note, error);
                if (pause->lock < 0)
                        return pause->lock;
                r = pause_guard_start(&pause->set, spec->bound, pause->note, pause->lock, &pause->guard, &pause->link);
                if (r < 0) {
                        (void)unlink(pause->note);
                        return error_set_errno(error, r, "cannot start the process that guards the pause");
                }
                report = await_guard(pause);
                if (report.over)
                        return error_set(error, report.r, "%s", report.error.text);
        }
        (void)error_set(error, 0, "%s", "");
        *ret = take_ptr(pause);
        return 0;
}

bool pause_covers(const Pause *pause, pid_t pid) {
        for (int unified = 0; pause->set.length > 0 && unified <= 1; unified++) {
                _cleanup_free_ char *group = pause_group_of(&pause->set, pid, unified);

                for (size_t i = 0; group && i < pause->set.length; i++)
                        if (path_is_within(group, pause->set.items[i].freezer))
                                return true;
        }
        return false;
}

/* Looks for writers that have started since the pause began. A silent engine has started none. */
static int check_newcomers(const Pause *pause, Error *error) {
        _cleanup_pause_set_ PauseSet now = {0};
        int r = pause_find_units(&pause->spec, pause->token, &now, error);

        if (r < 0)
                return r;
        (void)pause_find_containers(&pause->spec, clock_monotonic() + LOOK_AGAIN_TIME, &now, NULL);
        for (size_t i = 0; i < now.length; i++) {
                bool known = false;

                for (size_t k = 0; k < pause->set.length; k++)
                        known |= str_equals(now.items[i].id, pause->set.items[k].id);
                if (!known)
                        return error_set(error, -EBUSY, "the %s %s was started during the pause",
                                         pause_target_noun(&now.items[i]), now.items[i].name);
        }
        return 0;
}

int pause_end(Pause *pause, Usec *ret_length, Error *error) {
        GuardReport report = {0};
        int r = check_newcomers(pause, error);

        if (pause->guard > 0) {
                (void)send(pause->link, "", 1, MSG_NOSIGNAL);
                report = await_guard(pause);
        }
        pause_free(pause);
        if (ret_length)
                *ret_length = report.length;
        return report.r < 0 ? error_set(error, report.r, "%s", report.error.text) : r;
}

static int end_if_abandoned(const char *note, Error *error) {
        _cleanup_close_ int fd = open(note, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
        _cleanup_pause_set_ PauseSet set = {0};
        struct stat is;
        int r;

        if (fd < 0)
                return errno == ENOENT ? 0 : error_set_errno(error, -errno, "cannot open %s", note);
        if (flock(fd, LOCK_EX | LOCK_NB) < 0 || fstat(fd, &is) < 0 || is.st_nlink == 0)
                return 0;
        r = pause_set_read(fd, &set);
        if (r == -EBADMSG) { /* its writer was killed before it had paused anything */
                (void)unlink(note);
                return 0;
        }
        if (r < 0)
                return error_set_errno(error, r, "cannot read %s", note);
        if (!take_over(&set, note))
                return error_set(
                        error, -ETIMEDOUT,
                        "the containers of an interrupted pause run again, but the engine at %s does not answer "
                        "and may list them as paused",
                        set.engine);
        return 0;
}

int pause_end_abandoned(const char *notes, Error *error) {
        _cleanup_(closedirp) DIR *directory = opendir(notes);
        const struct dirent *entry;
        int result = 0;

        if (!directory)
                return errno == ENOENT ? 0 : error_set_errno(error, -errno, "cannot read %s", notes);
        while ((entry = readdir(directory))) {
                _cleanup_free_ char *note = NULL;
                int r;

                if (!str_starts_with(entry->d_name, NOTE_PREFIX))
                        continue;
                note = str_printf("%s/%s", notes, entry->d_name);
                r = note ? end_if_abandoned(note, error) : error_set_errno(error, -ENOMEM, "cannot read %s", notes);
                if (r < 0)
                        result = r;
        }
        return result;
}
