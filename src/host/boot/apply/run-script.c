/*
 * A script of the user-data that the rest of a boot waits for. Its output goes where this program's does, so that a log has both
 * in order. It is a file without a name: its text, which may have secrets, is in no folder and no process list.
 */
#include <errno.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include "host/boot/apply/root-files.h"
#include "os/file.h"

#define SCRIPT_FD 3
#define SCRIPT_PATH "/proc/self/fd/3"

/* What the kernel makes of "#!/usr/bin/env python3": a program, and all that follows as one argument. The kernel itself runs no
 * file that is open for writing. */
static int interpreter(Slice script, char **ret_program, char **ret_argument) {
        const char *end = memchr(script.data, '\n', script.length);
        Slice line = slice_trim((Slice){script.data + 2, end ? (size_t)(end - script.data) - 2 : script.length - 2});
        size_t length = 0;

        while (length < line.length && line.data[length] != ' ' && line.data[length] != '\t')
                length++;
        *ret_program = slice_dup((Slice){line.data, length});
        line = slice_trim((Slice){line.data + length, line.length - length});
        *ret_argument = line.length ? slice_dup(line) : NULL;
        return *ret_program && (*ret_argument || line.length == 0) ? 0 : -ENOMEM;
}

static int spawn(int fd, Slice script, pid_t *ret) {
        _cleanup_free_ char *program = NULL, *argument = NULL;
        char path[] = SCRIPT_PATH;
        char *argv[4] = {(char[]){"/bin/sh"}, path, NULL, NULL};
        posix_spawn_file_actions_t actions;
        int r = 0;

        if (script.length > 2 && memcmp(script.data, "#!", 2) == 0) {
                r = interpreter(script, &program, &argument);
                argv[0] = program;
                argv[1] = argument ?: path;
                argv[2] = argument ? path : NULL;
        }
        if (r >= 0)
                r = -posix_spawn_file_actions_init(&actions);
        if (r < 0)
                return r;
        r = posix_spawn_file_actions_adddup2(&actions, fd, SCRIPT_FD);
        if (r == 0)
                r = posix_spawn(ret, argv[0], &actions, NULL, argv, environ);
        (void)posix_spawn_file_actions_destroy(&actions);
        return -r;
}

int run_script(Slice script, Error *error) {
        _cleanup_close_ int fd = memfd_create("user-data", MFD_CLOEXEC);
        int status, r = fd < 0 ? -errno : file_write_all(fd, script);
        pid_t child;

        if (r >= 0)
                r = spawn(fd, script, &child);
        if (r < 0)
                return error_set_errno(error, r, "cannot run it");
        while (waitpid(child, &status, 0) < 0)
                if (errno != EINTR)
                        return error_set_errno(error, -errno, "cannot wait for it to exit");
        if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
                return 0;
        if (WIFSIGNALED(status))
                return error_set(error, UNIT_COMMAND_FAILED, "it was killed by signal %d", WTERMSIG(status));
        return error_set(error, UNIT_COMMAND_FAILED, "it ended with status %d; its own output is above",
                         WEXITSTATUS(status));
}
