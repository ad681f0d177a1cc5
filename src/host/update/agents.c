/* The loops of update-engine.service and locksmithd.service. Either works while the other is masked. */
#include <errno.h>
#include <signal.h>

#include "base/log.h"
#include "host/update/disk.h"
#include "host/update/install.h"
#include "host/update/services.h"
#include "host/update/units.h"
#include "os/machine-state.h"

#define POLL_WITHOUT_SETTINGS (5 * USEC_PER_SEC)

enum { IDLE_POLLS = 12, BACKOFF_DOUBLINGS_MAX = 16 };

static void tell(DiskNote note, int r, const Error *message) {
        if (disk_write_note(note, message->text))
                log_write(r < 0 ? LOG_LEVEL_WARNING : LOG_LEVEL_INFO, "%s", message->text);
}

/* False: one of these blocked signals has come. */
static bool pause_for(Usec time, const sigset_t *signals) {
        const Usec end = clock_monotonic() + time;

        /* The wait ends early without a signal when the kernel frees the io_uring of a closed libuv loop. */
        for (Usec now = clock_monotonic(); now < end; now = clock_monotonic()) {
                const Usec left = end - now;
                const struct timespec length = {(time_t)(left / USEC_PER_SEC), (long)(left % USEC_PER_SEC * 1000)};

                if (sigtimedwait(signals, NULL, &length) >= 0)
                        return false;
        }
        return true;
}

/* Each boot's cloud-config writes the window anew and may start the store; nothing is decided before that. The units
 * cannot be ordered after it, as it restarts them. */
static bool waits_for_cloud_config(bool *applied, Error *message) {
        *applied = *applied || units_cloud_config_is_done();
        return !*applied && error_set(message, true, "waiting for faering-boot.target");
}

/* ---- update-engine.service ---- */

typedef struct Downloader {
        bool configured;
        Usec due;
        unsigned failures;
} Downloader;

/* Returns the time until the next round. */
static Usec download_round(Downloader *downloader, int argc, char **argv) {
        _cleanup_host_ Host host = {0};
        const UpdateSettings *settings = &host.settings;
        Error message = ERROR_NONE;
        bool early = waits_for_cloud_config(&downloader->configured, &message);
        Error error = ERROR_NONE;
        int r = host_open(&host, argc, argv, &error);
        Usec wait = settings->interval;

        if (r >= 0 && !early)
                r = install_settle(&host, &error);
        if (r < 0 || early) {
                tell(DISK_NOTE_DOWNLOAD, r, r < 0 ? &error : &message);
                return r < 0 ? POLL_WITHOUT_SETTINGS : settings->poll;
        }
        if (clock_monotonic() >= downloader->due) {
                r = install_newest(&host, 0, &message);
                tell(DISK_NOTE_DOWNLOAD, r == -EDESTADDRREQ ? 0 : r, &message);
                /* The network may not be up yet. A damaged file, though, would be downloaded over and over. */
                downloader->failures = r < 0 && r != -EBADMSG && r != -EIO ? downloader->failures + 1 : 0;
                if (downloader->failures > 0 && downloader->failures < BACKOFF_DOUBLINGS_MAX)
                        wait = min_of(wait, settings->poll << downloader->failures);
                downloader->due = clock_monotonic() + wait;
        }
        wait = min_of(wait, IDLE_POLLS * settings->poll);
        return max_of(wait, settings->poll);
}

/* A signal may end it at any point, as a loss of power may. */
int service_download(int argc, char **argv) {
        Downloader downloader = {0};
        sigset_t none;

        (void)sigemptyset(&none);
        while (pause_for(download_round(&downloader, argc, argv), &none))
                ;
        return EXIT_SUCCESS;
}

/* ---- locksmithd.service ---- */

typedef struct Rebooter {
        bool configured;
        Turn turn;
        Usec poll;
} Rebooter;

static TurnTime read_clocks(void) {
        TurnTime now = {.monotonic = clock_monotonic(), .wall = clock_wall()};
        time_t seconds = now.wall / (WallUsec)USEC_PER_SEC;
        struct tm local = {0};

        tzset();
        (void)localtime_r(&seconds, &local);
        now.in_week = local.tm_wday * WINDOW_DAY + local.tm_hour * WINDOW_HOUR + local.tm_min * WINDOW_MINUTE +
                      local.tm_sec * USEC_PER_SEC;
        return now;
}

static int reboot_round(Rebooter *rebooter, int argc, char **argv, bool ending, Error *status) {
        _cleanup_close_ int lock = disk_lock(DISK_LOCK_VERSIONS, status);
        _cleanup_host_ Host host = {0};
        Error other = ERROR_NONE;
        bool early = waits_for_cloud_config(&rebooter->configured, &other);
        TurnTime now = read_clocks();
        TurnPolicy policy;
        int invalid, r = lock < 0 ? lock : host_open(&host, argc, argv, status);

        if (r < 0)
                return r;
        rebooter->poll = host.settings.poll;
        if (early)
                return error_set(status, TURN_BUSY, "%s", other.text);
        invalid = update_settings_policy(&host.settings, &policy, &other);
        if (ending)
                return turn_stand_down(&rebooter->turn, &host.system, &policy, status);
        r = turn_step(&rebooter->turn, &host.system, &policy, &now, status);
        return invalid < 0 ? error_set(status, invalid, "this machine does not reboot: %s", other.text) : r;
}

static bool reboot_is_pending(void) {
        Entries entries;

        return disk_read_entries(NULL, &entries, NULL) >= 0 && entries_pending(&entries, disk_read_version());
}

/* A fleet that was stopped takes a moment to come back and remove the cordon. */
static int give_up_turn(Rebooter *rebooter, int argc, char **argv, const sigset_t *signals) {
        Phase phase = disk_read_phase(NULL);
        Error error = ERROR_NONE;

        if ((phase != PHASE_DRAIN && phase != PHASE_STOP) || machine_goes_down())
                return EXIT_SUCCESS;
        for (int i = 0; i < IDLE_POLLS; i++) {
                if (reboot_round(rebooter, argc, argv, true, &error) >= 0) {
                        log_info("the reboot is cancelled");
                        return EXIT_SUCCESS;
                }
                (void)pause_for(USEC_PER_SEC, signals);
        }
        log_error("cannot call off the reboot: %s. Start locksmithd again, or run \"faering machine uncordon\" and "
                  "\"faering host unlock\" for this machine",
                  error.text);
        return EXIT_FAILURE;
}

int service_reboot(int argc, char **argv) {
        Rebooter rebooter = {.poll = POLL_WITHOUT_SETTINGS};
        unsigned idle = 0;
        sigset_t signals;

        (void)sigemptyset(&signals);
        (void)sigaddset(&signals, SIGTERM);
        (void)sigaddset(&signals, SIGINT);
        (void)sigprocmask(SIG_BLOCK, &signals, NULL);
        do {
                Error status = ERROR_NONE;
                int r;

                if (idle > 0 && !reboot_is_pending()) {
                        idle--;
                        continue;
                }
                r = reboot_round(&rebooter, argc, argv, false, &status);
                tell(DISK_NOTE_REBOOT, r, &status);
                idle = r == TURN_IDLE ? IDLE_POLLS : 0;
        } while (pause_for(rebooter.poll, &signals));
        return give_up_turn(&rebooter, argc, argv, &signals);
}
