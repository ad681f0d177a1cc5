/* Looks at what copies and regular backups need, so that "faering status" knows of a lack before the next attempt fails. */
#include "fleet/api/readiness.h"

#include <errno.h>

#include "base/encode.h"
#include "base/text.h"
#include "fleet/disk/bounded-call.h"
#include "fleet/disk/rsync-path.h"
#include "os/disk-reserve.h"
#include "os/file.h"
#include "os/run-program.h"

#define BACKUP_SETTINGS "/etc/faering/backup.env"
#define BACKUP_TIMER "faering-backup.timer"
/* systemd makes it when the timer first starts. Without it, backups are started in another way. */
#define BACKUP_TIMER_STAMP "/var/lib/systemd/timers/stamp-" BACKUP_TIMER

enum { TIMER_KNOWN_SEC = 5 };

static bool has_room_for_copies(const char *state_dir) {
        _cleanup_free_ char *shelf = str_printf("%s/copies", state_dir);

        return shelf && disk_room_beyond(access(shelf, F_OK) == 0 ? shelf : state_dir, DISK_MARGIN_COPIES) > 0;
}

/* 1 if the timer runs, otherwise 0. The answer is kept for a moment, since the usage may be asked for each second. */
static int ask_timer(Error *error) {
        static const char *const argv[] = {"systemctl",  "show", "--value", "--property=ActiveState",
                                           BACKUP_TIMER, NULL};
        static Usec known_until; /* only one thread at a time gets here */
        static bool runs;
        _cleanup_buffer_ Buffer state = BUFFER_INIT;
        int r;

        if (clock_monotonic() < known_until)
                return runs;
        r = run_program_output(argv, slice_from(""), RUN_PROGRAM_OUTPUT_MAX, &state, error);
        if (r < 0)
                return error_prefix(error, r, "cannot ask systemd about " BACKUP_TIMER);
        runs = str_equals(text_of(&state), "active\n");
        known_until = clock_monotonic() + TIMER_KNOWN_SEC * USEC_PER_SEC;
        return runs;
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
static int check_backup(bool timer_runs, Error *error) {
        _cleanup_free_ char *directory = NULL, *passphrase = NULL;
        _cleanup_buffer_ Buffer settings = BUFFER_INIT;
        const int r = file_read(BACKUP_SETTINGS, FILE_SMALL_MAX, &settings, error);

        if (!timer_runs) /* without its settings, too, no backups are wanted here */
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

/* Both texts are empty if nothing is in the way. */
typedef struct BackupFinding {
        Error obstacle, unknown;
} BackupFinding;

/* A BoundedFunction, because systemd may hang, and so may a network share with the backups. */
static void look_at_backup(const char *path, void *result) {
        BackupFinding *finding = result;
        const int runs = ask_timer(&finding->unknown);

        (void)path;
        if (runs >= 0 && check_backup(runs > 0, &finding->obstacle) == 0)
                *finding = (BackupFinding){0};
}

static void write_backup(JsonWriter *json) {
        BackupFinding finding = {0};
        const int r = bounded_call(look_at_backup, BACKUP_SETTINGS, &finding, sizeof(finding));

        if (r == -EAGAIN)
                json_field_bool(json, "backupPending", true);
        if (r == -EAGAIN || r == -ETIMEDOUT)
                json_field_string(json, "backupUnknown", "systemd or the directory of the backups does not answer");
        else if (r < 0 || *finding.unknown.text)
                json_field_string(json, "backupUnknown", r < 0 ? strerror(-r) : finding.unknown.text);
        else if (*finding.obstacle.text)
                json_field_string(json, "backupObstacle", finding.obstacle.text);
}

void fleet_write_readiness(JsonWriter *json, const char *state_dir) {
        json_field_bool(json, "rsync", rsync_is_installed());
        if (state_dir)
                json_field_bool(json, "copyRoom", has_room_for_copies(state_dir));
        if (access(BACKUP_TIMER_STAMP, F_OK) == 0)
                write_backup(json);
}
