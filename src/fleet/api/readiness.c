/* Looks at what copies and regular backups need, so that "faering status" knows of a lack before the next attempt fails. */
#include "fleet/api/readiness.h"

#include <errno.h>
#include <sys/statvfs.h>

#include "base/encode.h"
#include "fleet/agent/disk-room.h"
#include "fleet/agent/rsync-path.h"
#include "os/file.h"
#include "os/run-program.h"

#define BACKUP_SETTINGS "/etc/faering/backup.env"
#define BACKUP_TIMER "faering-backup.timer"
/* systemd makes it when the timer first starts. Without it, backups are started in another way. */
#define BACKUP_TIMER_STAMP "/var/lib/systemd/timers/stamp-" BACKUP_TIMER

enum { TIMER_KNOWN_SEC = 5 };

/* As copier/shelf.c, which leaves one and a half times the reserve. */
static bool has_room_for_copies(const char *state_dir) {
        _cleanup_free_ char *shelf = str_printf("%s/copies", state_dir);
        struct statvfs disk;

        if (!shelf || (statvfs(shelf, &disk) < 0 && statvfs(state_dir, &disk) < 0))
                return false;
        return disk.f_favail >= disk_reserve_files(disk.f_files) * 3 / 2 &&
               (uint64_t)disk.f_bavail * disk.f_frsize > disk_reserve((uint64_t)disk.f_blocks * disk.f_frsize) * 3 / 2;
}

/* The daemon waits for systemctl, so the answer is kept for a moment. */
static bool is_timer_stopped(void) {
        static Usec known_until;
        static bool is_stopped;

        if (clock_monotonic() >= known_until) {
                static const char *const argv[] = {"systemctl", "is-active", "--quiet", BACKUP_TIMER, NULL};

                is_stopped = run_program_within(argv, slice_from(""), 1, NULL) == -EIO;
                known_until = clock_monotonic() + TIMER_KNOWN_SEC * USEC_PER_SEC;
        }
        return is_stopped;
}

/* The last value of a variable, if that is an absolute path that needs no unquoting. Otherwise NULL. */
static char *find_path(Slice settings, const char *assignment) {
        Slice line, value = slice_from("");

        while (slice_split(&settings, '\n', &line))
                if (line.length >= strlen(assignment) && memcmp(line.data, assignment, strlen(assignment)) == 0)
                        value = slice_trim((Slice){line.data + strlen(assignment), line.length - strlen(assignment)});
        if (value.length > 2 && value.data[0] == '"' && value.data[value.length - 1] == '"')
                value = (Slice){value.data + 1, value.length - 2};
        if (value.length == 0 || value.data[0] != '/' || !utf8_is_valid(value))
                return NULL;
        for (size_t i = 0; i < value.length; i++)
                if (strchr("\"'\\", value.data[i]))
                        return NULL;
        return slice_dup(value);
}

/* A negative errno with `error` if there is an obstacle. */
static int check_backup(Error *error) {
        _cleanup_free_ char *directory = NULL, *passphrase = NULL;
        _cleanup_buffer_ Buffer settings = BUFFER_INIT;
        int r;

        if (access(BACKUP_TIMER_STAMP, F_OK) < 0)
                return 0;
        r = file_read(BACKUP_SETTINGS, FILE_SMALL_MAX, &settings, error);
        if (is_timer_stopped()) /* without its settings, too, no backups are wanted here */
                return r == -ENOENT ? 0 : error_set(error, -ESRCH, BACKUP_TIMER " is stopped");
        if (r < 0)
                return r;
        directory = find_path(text_skip_mark(buffer_text(&settings)), "FAERING_BACKUP_DIRECTORY=");
        passphrase = find_path(text_skip_mark(buffer_text(&settings)), "FAERING_BACKUP_PASSPHRASE_FILE=");
        if (directory && access(directory, W_OK) < 0)
                return error_set_errno(error, -errno, "cannot write to %s", directory);
        if (passphrase && access(passphrase, R_OK) < 0)
                return error_set_errno(error, -errno, "cannot read %s", passphrase);
        return 0;
}

void fleet_write_readiness(JsonWriter *json, const char *state_dir) {
        Error obstacle = ERROR_NONE;

        json_field_bool(json, "rsync", rsync_is_installed());
        if (state_dir)
                json_field_bool(json, "copyRoom", has_room_for_copies(state_dir));
        if (check_backup(&obstacle) < 0)
                json_field_string(json, "backupObstacle", obstacle.text);
}
