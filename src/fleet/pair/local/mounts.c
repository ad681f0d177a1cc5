/*
 * The file system is mounted in the pair's run folder, and each volume's directory in it is bound over that volume's
 * _data. Hiding removes only those binds, so it never waits for a frozen device.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/mount.h>

#include "base/text.h"
#include "fleet/pair/local/acts.h"
#include "os/cgroup-place.h"
#include "os/file.h"
#include "os/run-program.h"

#define BARRED_FILE "barred"

enum { MOUNT_TABLE_MAX = 64 << 20 };

/* Is held for an instant, and never while waiting for the device. Returns the descriptor. */
static int lock_mounts(const PairSite *site, Error *error) {
        const PairPath folder = pair_run_path(site, "");
        _cleanup_close_ int fd = open(folder.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        if (fd < 0 || flock(fd, LOCK_EX) < 0)
                return error_set_errno(error, -errno, "cannot lock %s", folder.text);
        return take_fd(fd);
}

static int lock_unless_barred(const PairSite *site, Error *error) {
        _cleanup_close_ int lock = lock_mounts(site, error);

        if (lock >= 0 && access(pair_run_path(site, BARRED_FILE).text, F_OK) == 0)
                return error_set(error, -ECANCELED, "it was aborted while it was being mounted");
        return take_fd(lock);
}

int pair_allow_mount(const PairSite *site, Error *error) {
        _cleanup_close_ int lock = lock_mounts(site, error);
        PairDevice device;
        int r;

        if (lock < 0)
                return lock;
        r = pair_site_look(site, &device, error);
        if (r < 0)
                return r;
        if (device.is_aborting || device.drbd.role != PAIR_ROLE_SECONDARY)
                return error_set(error, -EBUSY, "its last abort has not come to an end");
        return file_remove_tree(pair_run_path(site, BARRED_FILE).text, error);
}

/* ---- mounting ---- */

int pair_bind(const PairSite *site, const char *inner, const char *files, Error *error) {
        _cleanup_close_ int tree = open_tree(AT_FDCWD, inner, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC), lock = -1;

        if (tree < 0)
                return error_set_errno(error, -errno, "cannot open %s", inner);
        lock = lock_unless_barred(site, error);
        if (lock < 0)
                return lock;
        if (move_mount(tree, "", AT_FDCWD, files, MOVE_MOUNT_F_EMPTY_PATH) < 0)
                return error_set_errno(error, -errno, "cannot mount %s", files);
        return 0;
}

/* By default, SQLite commits by deleting its journal, and does not sync that. Without MS_DIRSYNC, the partner would undo it. */
int pair_mount(const PairSite *site, Error *error) {
        const PairPath point = pair_run_path(site, PAIR_MOUNT_POINT);
        _cleanup_free_ char *device = str_printf("/dev/drbd%u", site->record.minor);
        _cleanup_close_ int lock = -1;
        int r = device ? file_make_folder(point.text, 0700, error) : error_set(error, -ENOMEM, "out of memory");

        if (r < 0)
                return r;
        if (mount(device, point.text, "xfs", MS_DIRSYNC, NULL) < 0)
                return error_set_errno(error, -errno, "cannot mount %s", device);
        r = pair_arrange_with(site, true, error);
        if (r < 0)
                return r;
        r = pair_note_number(site, PAIR_SWEPT_FILE, 0, error); /* the last sweep has not seen the file system */
        if (r < 0)
                return r;
        lock = lock_unless_barred(site, error);
        if (lock < 0)
                return lock;
        return pair_note_number(site, PAIR_MOUNTED_FILE, site->record.generation, error);
}

int pair_fill(const PairSite *site, Error *error) {
        const PairPath point = pair_run_path(site, PAIR_MOUNT_POINT);
        uint64_t size = 0;
        int r = pair_read_device_size("drbd", site->record.minor, &size, error);

        if (r < 0)
                return r;
        r = run_program((const char *const[]){"xfs_growfs", "-d", point.text, NULL}, slice_from(""), error);
        return r < 0 ? r : pair_note_number(site, PAIR_FILLED_FILE, size, error);
}

/* ---- unmounting ---- */

int pair_list_mounts(const PairSite *site, int process, StringList *points) {
        _cleanup_close_ int fd = openat(process, "mountinfo", O_RDONLY | O_CLOEXEC);
        _cleanup_buffer_ Buffer table = BUFFER_INIT_LIMIT(MOUNT_TABLE_MAX);
        char piece[FILE_PIECE], device[32];
        ssize_t length;
        MountLine mount;
        Slice line;

        if (fd < 0)
                return -errno;
        while ((length = read(fd, piece, sizeof(piece))) > 0)
                if (buffer_append(&table, piece, (size_t)length) < 0)
                        return -ENOMEM;
        if (length < 0)
                return -errno;
        (void)snprintf(device, sizeof(device), "%d:%u", DRBD_MAJOR, site->record.minor);
        for (Slice rest = buffer_text(&table); rest.data && slice_split(&rest, '\n', &line);)
                if (mount_line_parse(line, &mount) && slice_equals(mount.device, slice_from(device)) &&
                    string_list_take(points, mount_line_point(&mount)) < 0)
                        return -ENOMEM;
        return 0;
}

/* `spared` may be NULL. */
static int detach_mounts(const PairSite *site, const char *spared, Error *error) {
        _cleanup_close_ int self = open("/proc/self", O_PATH | O_CLOEXEC);
        _cleanup_string_list_ StringList points = {0};
        const int r = self < 0 ? -errno : pair_list_mounts(site, self, &points);

        if (r < 0)
                return error_set_errno(error, r, "cannot list the mounts");
        for (size_t i = points.length; i-- > 0;) {
                if (spared && str_equals(points.items[i], spared))
                        continue;
                /* The end of one mount may have taken others along. */
                if (umount2(points.items[i], MNT_DETACH | UMOUNT_NOFOLLOW) < 0 && errno != EINVAL && errno != ENOENT)
                        return error_set_errno(error, -errno, "cannot unmount %s", points.items[i]);
        }
        return 0;
}

int pair_hide(const PairSite *site, Error *error) {
        _cleanup_close_ int lock = lock_mounts(site, error);
        int r;

        if (lock < 0)
                return lock;
        r = file_replace(pair_run_path(site, BARRED_FILE).text, 0600, slice_from(""), false, error);
        if (r < 0)
                return r;
        r = file_remove_tree(pair_run_path(site, PAIR_MOUNTED_FILE).text, error);
        if (r < 0)
                return r;
        return detach_mounts(site, pair_run_path(site, PAIR_MOUNT_POINT).text, error);
}

int pair_unmount(const PairSite *site, Error *error) {
        const int r = detach_mounts(site, NULL, error);

        return r < 0 ? r : pair_unmount_elsewhere(site, error);
}
