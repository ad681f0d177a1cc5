/* The real System: its life, its lock, the clock, chance and the user. */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <stdio.h>
#include <sys/file.h>

#include "base/log.h"
#include "base/random.h"
#include "cluster/system-internal.h"
#include "os/file.h"
#include "os/run-program.h"

#define LOCK_FILE SYSTEM_RUN_FOLDER "/cluster.lock"

enum { NSEC_PER_USEC = 1000 };

System *system_new(const SystemConfig *config) {
        System *system = calloc(1, sizeof(*system));

        if (!system)
                return NULL;
        *system = (System){.config = *config, .lock = -1};
        return system;
}

System *system_free(System *system) {
        if (!system)
                return NULL;
        system_stop_listening(system);
        system_unlock(system);
        free(system);
        return NULL;
}

int system_check_root(Error *error) {
        static const char *const places[] = {"../sbin/faering-store", "../store/faering-store", "faering-store"};
        _cleanup_free_ char *store = file_beside_program(places, ARRAY_SIZE(places));

        /* This comes first, since root would not help. */
        if (!store && !run_program_is_there("faering-store"))
                return error_set(error, -ENOENT,
                                 "this needs the daemons: install the package faering, which replaces faering-cli");
        if (geteuid() != 0)
                return error_set(error, -EPERM, "only root can do this");
        if (!getgrnam(SYSTEM_STORE_GROUP))
                return error_set(error, -ENOENT, "the store's user is missing: \"systemd-sysusers\" makes it");
        return 0;
}

int system_lock(System *system, bool wait, Error *error) {
        _cleanup_close_ int fd = -1;
        int r = file_make_folder(SYSTEM_RUN_FOLDER, 0755, error);

        assert(system->lock < 0);
        if (r < 0)
                return r;
        fd = open(LOCK_FILE, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
        if (fd < 0)
                return error_set_errno(error, -errno, "cannot open " LOCK_FILE);
        while (flock(fd, LOCK_EX | (wait ? 0 : LOCK_NB)) < 0) {
                if (errno == EWOULDBLOCK)
                        return error_set(error, -EBUSY,
                                         "another command of \"faering cluster\" is changing this machine");
                if (errno != EINTR)
                        return error_set_errno(error, -errno, "cannot lock " LOCK_FILE);
        }
        system->lock = take_fd(fd);
        return 0;
}

void system_unlock(System *system) {
        cleanup_close(&system->lock);
        system->lock = -1;
}

Usec system_now(System *system) {
        (void)system;
        return clock_monotonic();
}

void system_sleep(System *system, Usec time) {
        struct timespec rest = {.tv_sec = (time_t)(time / USEC_PER_SEC),
                                .tv_nsec = (long)(time % USEC_PER_SEC * NSEC_PER_USEC)};

        (void)system;
        while (nanosleep(&rest, &rest) < 0 && errno == EINTR)
                continue;
}

void system_random(System *system, void *bytes, size_t length) {
        (void)system;
        random_secret(bytes, length);
}

void system_say(System *system, const char *format, ...) {
        _cleanup_buffer_ Buffer line = BUFFER_INIT;
        va_list arguments;

        va_start(arguments, format);
        (void)buffer_vprintf(&line, format, arguments);
        va_end(arguments);
        if (system->config.logs) {
                log_info("%s", buffer_string(&line) ?: format);
                return;
        }
        (void)puts(buffer_string(&line) ?: format);
        (void)fflush(stdout); /* a command may wait for long after it, also with its output in a pipe */
}

int system_confirm(System *system, const char *facts, Error *error) {
        if (!system->config.confirm)
                return error_set(error, -ECANCELED, "%s", facts);
        return system->config.confirm(system->config.userdata, facts, error);
}

int system_propose(System *system, const SystemPlan *plan, Error *error) {
        if (!system->config.propose)
                return SYSTEM_NO_PERSON;
        return system->config.propose(system->config.userdata, plan, error);
}
