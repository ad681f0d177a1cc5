/* Wraps posix_spawnp() and its two objects of settings. */
#include "os/start-program.h"

#include <signal.h>
#include <spawn.h>
#include <unistd.h>

#include "base/cleanup.h"

int start_program(char *const *argv, char *const *environment, int input, int output, pid_t *ret) {
        _cleanup_(posix_spawn_file_actions_destroy) posix_spawn_file_actions_t streams;
        _cleanup_(posix_spawnattr_destroy) posix_spawnattr_t attributes;
        sigset_t defaults;
        int r;

        (void)posix_spawn_file_actions_init(&streams); /* in glibc these cannot fail */
        (void)posix_spawnattr_init(&attributes);
        (void)sigemptyset(&defaults);
        (void)sigaddset(&defaults, SIGPIPE);
        (void)posix_spawnattr_setsigdefault(&attributes, &defaults);
        (void)posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF);
        r = input < 0 ? 0 : posix_spawn_file_actions_adddup2(&streams, input, STDIN_FILENO);
        if (r != 0)
                return -r;
        r = output < 0 ? 0 : posix_spawn_file_actions_adddup2(&streams, output, STDOUT_FILENO);
        if (r != 0)
                return -r;
        return -posix_spawnp(ret, argv[0], &streams, &attributes, argv, environment);
}
