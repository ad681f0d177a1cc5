/*
 * Cloning takes time for each extent, and a file gains extents whenever it is written while it has a clone. XFS skips
 * the extents that two files share already. So a file is cloned while it is in use, and again in the pause.
 */
#include "data/copier/clones.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/statfs.h>
#include <sys/syscall.h>

#include "base/array.h"
#include "data/copier/shelf.h"

enum { CLONES_MAX = 10000, SPARE_DESCRIPTORS = 256, PIECE = 4 << 20, ROUNDS_MAX = 4, QUICK_ROUND_MSEC = 20 };

void clones_deinit(Clones *clones) {
        for (size_t i = 0; i < clones->length; i++) {
                cleanup_close(&clones->items[i].fd);
                cleanup_close(&clones->items[i].original);
        }
        free(clones->items);
        *clones = (Clones){0};
}

/* A container may swap a directory for a link at any moment. */
static int open_nameless(const char *folder) {
        const struct open_how how = {
                .flags = O_TMPFILE | O_EXCL | O_RDWR | O_CLOEXEC, .mode = 0600, .resolve = RESOLVE_NO_SYMLINKS};

        return (int)syscall(SYS_openat2, AT_FDCWD, folder, &how, sizeof(how));
}

bool clones_work_in(const char *folder) {
        _cleanup_close_ int one = open_nameless(folder), other = open_nameless(folder);

        return one >= 0 && other >= 0 && ioctl(one, FICLONE, other) == 0;
}

static uint64_t room_beside(const Clone *clone) {
        char path[sizeof("/proc/self/fd/-2147483648")];

        (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", clone->fd);
        return shelf_room(path);
}

/* Returns the index of the file's clone. A new one is empty. */
static int find_or_add(Clones *clones, int original, const struct stat *file, const char *folder) {
        _cleanup_close_ int fd = -1, kept = -1;
        struct rlimit limit = {0};
        int flags = 0;

        for (size_t i = 0; i < clones->length; i++)
                if (clones->items[i].inode == file->st_ino && clones->items[i].device == file->st_dev)
                        return (int)i;
        if (getrlimit(RLIMIT_NOFILE, &limit) < 0 ||
            setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit.rlim_max, limit.rlim_max}) < 0 ||
            clones->length == CLONES_MAX || 2 * clones->length + SPARE_DESCRIPTORS > limit.rlim_max)
                return -EMFILE;
        if (!clones_work_in(folder))
                return -EOPNOTSUPP;
        fd = open_nameless(folder);
        kept = fcntl(original, F_DUPFD_CLOEXEC, 0);
        if (fd < 0 || kept < 0)
                return -errno;
        /* Btrfs clones only between files that agree in "chattr +C". */
        if (ioctl(original, FS_IOC_GETFLAGS, &flags) == 0)
                (void)ioctl(fd, FS_IOC_SETFLAGS, &(int){flags & FS_NOCOW_FL});
        if (array_reserve(&clones->items, &clones->capacity, clones->length + 1) < 0)
                return -ENOMEM;
        clones->items[clones->length] = (Clone){take_fd(fd), take_fd(kept), file->st_dev, file->st_ino, 0};
        return (int)clones->length++;
}

static void flush(int fd) {
        (void)sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE_AND_WAIT);
}

/* The kernel locks the original for each call, so small pieces let its writers go on. The exact update reports errors. */
static void clone_in_pieces(const Clone *clone) {
        const off_t size = lseek(clone->original, 0, SEEK_END);
        struct file_clone_range range = {.src_fd = clone->original, .src_length = PIECE};
        struct statfs disk;

        flush(clone->original);
        if (fstatfs(clone->fd, &disk) < 0 || disk.f_type != XFS_SUPER_MAGIC) /* Btrfs is quicker with an empty clone */
                return;
        while ((off_t)range.src_offset + PIECE <= size && ioctl(clone->fd, FICLONERANGE, &range) == 0) {
                range.src_offset += PIECE;
                range.dest_offset += PIECE;
        }
        flush(clone->original);
}

int clones_update(Clones *clones, int original, const char *folder, bool exact, Error *error) {
        struct stat file;
        uint64_t bytes, total, room;
        Clone *clone;
        int r;

        if (fstat(original, &file) < 0)
                return error_set_errno(error, -errno, "cannot look at a file in %.300s", folder);
        r = find_or_add(clones, original, &file, folder);
        if (r < 0)
                return error_set_errno(error, r, "cannot clone a file in %.300s", folder);
        clone = &clones->items[r];
        /* All clones count against each disk, because subvolumes of one Btrfs look like different disks. */
        bytes = min_of((uint64_t)file.st_blocks * 512, (uint64_t)file.st_size);
        total = clones->bytes - clone->bytes + bytes;
        room = room_beside(clone);
        if (total >= room)
                return shelf_fail_for_room(folder, total, room, error);
        clone->bytes = bytes;
        clones->bytes = total;
        if (exact && (ftruncate(clone->fd, file.st_size) < 0 || ioctl(clone->fd, FICLONE, original) < 0))
                return error_set_errno(error, -errno, "cannot clone a file in %.300s", folder);
        return clone->fd;
}

/* Each round has only what was written during the last one. */
void clones_prepare(const Clones *clones) {
        for (unsigned count = 0; count < ROUNDS_MAX; count++) {
                const Usec begun = clock_monotonic();

                for (size_t i = 0; i < clones->length; i++)
                        clone_in_pieces(&clones->items[i]);
                if (clock_monotonic() - begun < QUICK_ROUND_MSEC * USEC_PER_MSEC)
                        return;
        }
}

int clones_watch_room(const Clones *clones, Error *error) {
        dev_t checked = 0;

        for (size_t i = 0; i < clones->length; i++) {
                if (clones->items[i].bytes == 0 || clones->items[i].device == checked)
                        continue;
                checked = clones->items[i].device;
                if (room_beside(&clones->items[i]) == 0)
                        return error_set(error, -ENOSPC,
                                         "the volume's disk became nearly full, so the clones of its files were given "
                                         "up. Make room there");
        }
        return 0;
}
