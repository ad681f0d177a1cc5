#include "cli/backup/target.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/caller-output.h"
#include "os/caller.h"
#include "os/file.h"

/* mkostemps() fills it in; the suffix tells people and tools that it is nothing. */
#define BESIDE ".XXXXXX~"

static const int signals[] = {SIGINT, SIGTERM, SIGHUP};

/* For the signals' handler. */
static char *volatile unfinished;

static void on_signal(int number) {
        if (unfinished)
                (void)unlink(unfinished);
        (void)signal(number, SIG_DFL);
        (void)raise(number);
}

static void handle_signals(char *name) {
        unfinished = name;
        for (size_t i = 0; i < ARRAY_SIZE(signals); i++)
                (void)signal(signals[i], name ? on_signal : SIG_DFL);
}

/* A device or a link would be replaced, and not written to. */
static int check_place(const char *path, Error *error) {
        struct stat is;

        if (lstat(path, &is) < 0)
                return errno == ENOENT ? 0 : error_set_errno(error, -errno, "cannot write %s", path);
        return S_ISREG(is.st_mode)
                       ? 0
                       : error_set(error, -EINVAL,
                                   "%s is not a regular file: name another one, or - for standard output", path);
}

int backup_target_open(BackupTarget *target, const char *path, Error *error) {
        int r;

        if (str_equals(path, "-")) {
                target->fd = STDOUT_FILENO;
                return isatty(target->fd) ? error_set(error, -EINVAL, "standard output is a terminal: redirect it") : 0;
        }
        if (caller_get()) {
                target->path = path;
                return caller_output_begin(path, error);
        }
        r = check_place(path, error);
        if (r < 0)
                return r;
        target->path = path;
        target->beside = str_printf("%s" BESIDE, path);
        if (!target->beside)
                return -ENOMEM;
        target->fd = mkostemps(target->beside, 1, O_CLOEXEC);
        if (target->fd < 0) {
                r = -errno;
                free(target->beside);
                target->beside = NULL;
                return error_set_errno(error, r, "cannot write %s", path);
        }
        handle_signals(target->beside);
        return 0;
}

static const char *name_of(const BackupTarget *target) {
        return target->path ?: "to standard output";
}

int backup_target_write(BackupTarget *target, Slice bytes, Error *error) {
        int r = target->beside ? file_write_all(target->fd, bytes)
                               : buffer_append(&target->held, bytes.data, bytes.length);

        target->written += bytes.length;
        return r < 0 ? error_set_errno(error, r, "cannot write %s", name_of(target)) : 0;
}

int backup_target_finish(BackupTarget *target, Error *error) {
        if (!target->path) {
                const int r = file_write_all(target->fd, buffer_text(&target->held));

                return r < 0 ? error_set_errno(error, r, "cannot write %s", name_of(target)) : 0;
        }
        if (caller_get()) {
                (void)caller_output_write(buffer_text(&target->held));
                return caller_output_keep(error);
        }
        if (fsync(target->fd) < 0 || rename(target->beside, target->path) < 0)
                return error_set_errno(error, -errno, "cannot write %s", target->path);
        handle_signals(NULL);
        free(target->beside);
        target->beside = NULL;
        return file_sync_names(target->path, error);
}

void backup_target_close(BackupTarget *target) {
        if (target->beside) {
                handle_signals(NULL);
                (void)unlink(target->beside);
                free(target->beside);
        }
        if (target->path && target->fd >= 0)
                (void)close(target->fd);
        buffer_deinit(&target->held);
        *target = BACKUP_TARGET_INIT;
}
