/*
 * Finds whoever uses a pair's device, in /proc and without any read from the device itself.
 *
 * A user is each process of a container that was given one of the volumes, and any other process that has a file of them
 * open. A container that only sees the machine's whole tree, as a monitoring agent does, merely loses the mounts.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>

#include "base/oom-score.h"
#include "base/text.h"
#include "fleet/pair/local/acts.h"
#include "os/file.h"
#include "os/folder.h"

/* Of XFS: all further operations fail, and nothing more is written. */
#define XFS_SHUT_DOWN _IOR('X', 125, uint32_t)
#define XFS_WITHOUT_LOG_FLUSH 2

enum { PASSES_MAX = 100, SHUTDOWN_WAIT_MSEC = 2000, SHUTDOWN_STEP_MSEC = 10, MAPS_MAX = 64 << 20 };

typedef struct Search {
        const PairSite *site;
        bool reads_maps;   /* a process that waits for a frozen page may hold the lock of its mappings */
        StringList killed; /* process IDs */
} Search;

/* 0: the process has ended, or is a thread of the kernel. */
static ino_t find_namespace(int process) {
        struct stat info;

        return fstatat(process, "ns/mnt", &info, 0) == 0 ? info.st_ino : 0;
}

static bool is_in_own_namespace(int process) {
        struct stat own;

        return stat("/proc/self/ns/mnt", &own) == 0 && own.st_ino == find_namespace(process);
}

/* ---- who is a user? ---- */

static bool lies_on_device(const PairSite *site, const char *path) {
        struct statx info;
        struct statfs system;

        if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, 0, &info) == 0)
                return info.stx_dev_major == DRBD_MAJOR && info.stx_dev_minor == site->record.minor;
        /* An XFS that has shut down still tells its device in this way. */
        return errno == EIO && statfs(path, &system) == 0 && system.f_type == XFS_SUPER_MAGIC &&
               (dev_t)system.f_fsid.__val[0] == makedev(DRBD_MAJOR, site->record.minor);
}

static bool has_file_open(const PairSite *site, const char *pid) {
        static const char *const links[] = {"cwd", "root", "exe"};
        _cleanup_string_list_ StringList fds = {0};
        PairPath path;

        for (size_t i = 0; i < ARRAY_SIZE(links); i++) {
                (void)snprintf(path.text, sizeof(path.text), "/proc/%s/%s", pid, links[i]);
                if (lies_on_device(site, path.text))
                        return true;
        }
        (void)snprintf(path.text, sizeof(path.text), "/proc/%s/fd", pid);
        (void)folder_list(path.text, "", &fds, NULL); /* it may have ended */
        for (size_t i = 0; i < fds.length; i++) {
                (void)snprintf(path.text, sizeof(path.text), "/proc/%s/fd/%s", pid, fds.items[i]);
                if (lies_on_device(site, path.text))
                        return true;
        }
        return false;
}

static bool has_file_mapped(const PairSite *site, const char *pid) {
        _cleanup_buffer_ Buffer maps = BUFFER_INIT;
        char path[64], device[16];

        (void)snprintf(path, sizeof(path), "/proc/%s/maps", pid);
        (void)snprintf(device, sizeof(device), " %02x:%02x ", DRBD_MAJOR, site->record.minor);
        return file_read(path, MAPS_MAX, &maps, NULL) == 0 && strstr(text_of(&maps), device);
}

/* Whether the mount is where this machine has it, or had it before it was hidden. */
static bool is_part_of_whole_tree(const PairSite *site, const char *point) {
        PairPath end;

        (void)snprintf(end.text, sizeof(end.text), "/%s/" PAIR_MOUNT_POINT, site->name);
        if (str_ends_with(point, end.text))
                return true;
        for (size_t i = 0; i < site->record.volumes.length; i++) {
                (void)snprintf(end.text, sizeof(end.text), "/%s/_data", site->record.volumes.items[i].name);
                if (str_ends_with(point, end.text))
                        return true;
        }
        return false;
}

static bool was_given_volume(const PairSite *site, int process) {
        _cleanup_string_list_ StringList points = {0};

        (void)pair_list_mounts(site, process, &points); /* it may have ended */
        for (size_t i = 0; i < points.length; i++)
                if (!is_part_of_whole_tree(site, points.items[i]))
                        return true;
        return false;
}

/* Our daemons confirm no writes of applications. Their work on a volume fails, and they go on. */
static bool is_daemon(const char *pid) {
        _cleanup_buffer_ Buffer score = BUFFER_INIT;
        char path[64];

        (void)snprintf(path, sizeof(path), "/proc/%s/oom_score_adj", pid);
        return str_equals(pid, "1") || (file_read(path, FILE_PIECE, &score, NULL) == 0 &&
                                        str_equals(text_of(&score), OOM_SCORE_OF_DAEMONS "\n"));
}

static bool is_user(const Search *search, const char *pid, int process) {
        const bool is_of_machine = is_in_own_namespace(process);

        if (find_namespace(process) == 0 || (is_of_machine && is_daemon(pid)))
                return false;
        if (!is_of_machine && was_given_volume(search->site, process))
                return true;
        return has_file_open(search->site, pid) || (search->reads_maps && has_file_mapped(search->site, pid));
}

/* ---- killing ---- */

static int list_processes(StringList *pids, Error *error) {
        _cleanup_string_list_ StringList names = {0};
        const int r = folder_list("/proc", "", &names, error);
        uint64_t pid;

        if (r < 0)
                return r;
        for (size_t i = 0; i < names.length; i++)
                if (str_parse_u64(slice_from(names.items[i]), INT32_MAX, &pid) == 0 && (pid_t)pid != getpid() &&
                    string_list_add(pids, names.items[i]) < 0)
                        return error_set(error, -ENOMEM, "out of memory");
        return 0;
}

/* The folder stands for that very process, even if another gets its number. */
static int open_process(const char *pid) {
        char path[64];

        (void)snprintf(path, sizeof(path), "/proc/%s", pid);
        return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Returns how many it has killed that no earlier pass had. */
static int kill_once(Search *search, Error *error) {
        _cleanup_string_list_ StringList pids = {0};
        int r = list_processes(&pids, error), count = 0;

        if (r < 0)
                return r;
        for (size_t i = 0; i < pids.length; i++) {
                const char *pid = pids.items[i];
                _cleanup_close_ int process = string_list_contains(&search->killed, pid) ? -1 : open_process(pid);

                if (process < 0 || !is_user(search, pid, process))
                        continue;
                if (pidfd_send_signal(process, SIGKILL, NULL, 0) < 0 && errno != ESRCH)
                        return error_set_errno(error, -errno, "cannot kill the process %s", pid);
                if (string_list_add(&search->killed, pid) < 0)
                        return error_set(error, -ENOMEM, "out of memory");
                count++;
        }
        return count;
}

/* In a child, in case the file system waits for the frozen device. */
static void shut_file_system_down(const PairSite *site) {
        const PairPath point = pair_run_path(site, PAIR_MOUNT_POINT);
        const pid_t child = lies_on_device(site, point.text) ? fork() : -1;

        if (child == 0) {
                uint32_t how = XFS_WITHOUT_LOG_FLUSH;

                (void)close_range(0, ~0U, 0); /* the lock of the abort */
                _exit(ioctl(open(point.text, O_RDONLY | O_DIRECTORY), XFS_SHUT_DOWN, &how) < 0);
        }
        for (int waited = 0; child > 0 && waited < SHUTDOWN_WAIT_MSEC; waited += SHUTDOWN_STEP_MSEC) {
                if (waitpid(child, NULL, WNOHANG) != 0)
                        return;
                (void)usleep(SHUTDOWN_STEP_MSEC * 1000);
        }
}

/*
 * A process that has the signal never returns from the call that it is in. The shutdown is for those that no search can
 * find, and it also drops the dirty pages. By itself it would not do: it lets writes under way succeed.
 */
int pair_kill_users(const PairSite *site, Error *error) {
        Search search = {.site = site};
        DrbdState state;
        int r = pair_site_read_drbd(site, &state, error);

        if (r < 0)
                return r;
        search.reads_maps = !state.is_frozen && !drbd_state_is_connected(&state);
        r = kill_once(&search, error);
        shut_file_system_down(site);
        for (int pass = 0; r >= 0 && pass < PASSES_MAX; pass++) {
                r = kill_once(&search, error);
                if (r == 0)
                        break;
        }
        string_list_deinit(&search.killed);
        return r > 0 ? error_set(error, -EAGAIN, "new users of its volumes appear faster than they are killed") : r;
}

/* ---- other namespaces ---- */

static _Noreturn void unmount_in(const PairSite *site, int process) {
        const int self = open("/proc/self", O_PATH | O_CLOEXEC),
                  space = openat(process, "ns/mnt", O_RDONLY | O_CLOEXEC);
        StringList points = {0};

        if (self < 0 || space < 0 || setns(space, CLONE_NEWNS) < 0 || pair_list_mounts(site, self, &points) < 0)
                _exit(EXIT_FAILURE);
        for (size_t i = points.length; i-- > 0;)
                (void)umount2(points.items[i], MNT_DETACH | UMOUNT_NOFOLLOW);
        _exit(EXIT_SUCCESS);
}

/* A mount that stays shows in the demotion, which then fails. */
int pair_unmount_elsewhere(const PairSite *site, Error *error) {
        _cleanup_string_list_ StringList pids = {0};
        const int r = list_processes(&pids, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < pids.length; i++) {
                _cleanup_close_ int process = open_process(pids.items[i]);
                _cleanup_string_list_ StringList points = {0};
                pid_t child;

                if (process < 0 || is_in_own_namespace(process) || pair_list_mounts(site, process, &points) < 0 ||
                    points.length == 0)
                        continue;
                /* A container that has outlasted its unit would go on with the empty folder below the volume. */
                if (was_given_volume(site, process))
                        continue;
                child = fork();
                if (child < 0)
                        return error_set_errno(error, -errno, "cannot start a process");
                if (child == 0)
                        unmount_in(site, process);
                (void)waitpid(child, NULL, 0);
        }
        return 0;
}
