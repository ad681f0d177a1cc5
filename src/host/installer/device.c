/* The only file that opens a disk. lsblk, wipefs and systemd-repart do most of the work. */
#include "host/installer/device.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/text.h"
#include "host/boot/session.h"
#include "host/installer/firmware.h"
#include "os/file.h"
#include "os/run-program.h"

#define STATE INSTALLER_FOLDER "/state"
#define LISTING_MAX ((size_t)16 << 20)

enum {
        PIECE = 64 << 10,
        EDGE = 4 << 20,       /* bytes at each end of a disk, where formats keep their headers */
        SAMPLES = 256,        /* pieces that are read between the edges */
        WRITE_SECONDS = 3600, /* discarding a large disk is slow */
};

/* If udev stays busy with some other device, the checks of the chosen disk still decide. */
static void wait_for_udev(void) {
        (void)run_program((const char *[]){"udevadm", "settle", "--timeout=50", NULL}, slice_from(""), NULL);
}

/* Lists all disks as udev knows them, or else reads the labels and UUIDs from the disk `probed` itself. */
static int list(const char *probed, Disks *disks, Error *error) {
        const char *argv[] = {"lsblk",
                              "--json",
                              "--bytes",
                              "--paths",
                              "--output",
                              DISKS_COLUMNS,
                              probed ? "--properties-by=blkid" : NULL,
                              probed,
                              NULL};
        _cleanup_buffer_ Buffer listing = BUFFER_INIT, booted = BUFFER_INIT;
        int r = firmware_read_booted(&booted, error);

        if (r < 0)
                return r;
        if (!buffer_string(&booted))
                return -ENOMEM;
        wait_for_udev();
        r = run_program_output(argv, slice_from(""), LISTING_MAX, &listing, error);
        if (r < 0)
                return error_prefix(error, r, "cannot list the disks");
        return disks_parse(buffer_text(&listing), text_of(&booted), disks, error);
}

int devices_list(Disks *disks, Error *error) {
        return list(NULL, disks, error);
}

const Disk *devices_choose(const Disks *disks, const char *name, Error *error) {
        _cleanup_free_ char *path = str_printf("%s%s", *name == '/' ? "" : "/dev/", name);
        _cleanup_free_ char *real = path ? realpath(path, NULL) : NULL;

        return path ? disks_choose(disks, real ?: path, error) : NULL;
}

/* With O_EXCL the kernel refuses a disk of which any part is in use, also in ways that lsblk does not show. */
static int open_disk(const Disk *disk, int flags, off_t *ret_size, Error *error) {
        _cleanup_close_ int fd = open(disk->path, flags | O_EXCL | O_CLOEXEC);

        assert(!*disk->refusal);
        if (fd < 0 && errno == EBUSY)
                return error_set(error, -EBUSY, "%s is in use; stop what uses it, or boot the installer again",
                                 disk->path);
        if (fd < 0)
                return error_set_errno(error, -errno, "cannot open %s", disk->path);
        *ret_size = lseek(fd, 0, SEEK_END);
        if (*ret_size < (off_t)DISK_SIZE_MIN)
                return error_set(error, -EIO, "%s is smaller than it was listed; check its cable", disk->path);
        return take_fd(fd);
}

/* ---- reading ---- */

/* New disks read as zeros, and some flash memory as ones. Returns 1 for anything else. */
static int find_bytes(const Disk *disk, Error *error) {
        off_t size = 0, step;
        _cleanup_close_ int fd = open_disk(disk, O_RDONLY, &size, error);
        uint8_t piece[PIECE];

        if (fd < 0)
                return fd;
        step = size / SAMPLES / PIECE * PIECE;
        for (off_t at = 0; at < size;
             at = at < EDGE || at >= size - EDGE ? at + PIECE : min_of(at + step, size - EDGE)) {
                const ssize_t n = pread(fd, piece, PIECE, at);

                if (n != PIECE)
                        return error_set_errno(error, n < 0 ? -errno : -EIO, "cannot read %s", disk->path);
                if ((piece[0] != 0 && piece[0] != UINT8_MAX) || memcmp(piece, piece + 1, PIECE - 1) != 0)
                        return 1;
        }
        return 0;
}

int device_find_data(const Disk *disk, Buffer *content, Error *error) {
        const char *argv[] = {"wipefs", "--noheadings", "--output", "TYPE", disk->path, NULL};
        _cleanup_buffer_ Buffer types = BUFFER_INIT;
        int r;

        if (*disk->content)
                return buffer_append_string(content, disk->content);
        r = run_program_output(argv, slice_from(""), FILE_SMALL_MAX, &types, error);
        if (r < 0)
                return r;
        if (buffer_length(&types) > 0) {
                const char *first = text_of(&types);

                return buffer_printf(content, "a signature of %.*s", (int)strcspn(first, " \n"), first);
        }
        r = find_bytes(disk, error);
        return r <= 0 ? r : buffer_append_string(content, "data of an unknown kind");
}

int device_check_again(const Disk *disk, Error *error) {
        _cleanup_disks_ Disks disks = {0}, probed = {0};
        _cleanup_close_ int fd = -1;
        const Disk *now;
        off_t size;
        int r = list(disk->path, &probed, error);

        if (r < 0)
                return r;
        if (!disks_choose(&probed, disk->path, error)) /* udev may have missed a label */
                return -EPERM;
        r = devices_list(&disks, error);
        if (r < 0)
                return r;
        now = disks_choose(&disks, disk->path, error);
        if (!now)
                return -ESTALE;
        if (!disk_is_same(disk, now))
                return error_set(error, -ESTALE,
                                 "%s was replaced or changed since it was listed; run the command again", disk->path);
        fd = open_disk(disk, O_RDONLY, &size, error);
        return min_of(fd, 0);
}

/* ---- writing ---- */

/* In a session of its own, which Ctrl-C does not reach. systemd's progress would crowd the reason out of `error`. */
static int run_writer(const char *const *argv, Error *error) {
        static const char *const environment[] = {"PATH=/usr/sbin:/usr/bin", "SYSTEMD_LOG_LEVEL=warning", NULL};
        const RunProgram program = {.argv = argv,
                                    .environment = environment,
                                    .input = slice_from(""),
                                    .out = -1,
                                    .seconds = WRITE_SECONDS,
                                    .new_session = true};

        return run_program_with(&program, NULL, error);
}

static int run_repart(const Disk *disk, const char *dry_run, Error *error) {
        static const char definitions[] = "--definitions=" INSTALLER_FOLDER "/repart.d";

        return run_writer((const char *[]){"systemd-repart", definitions, "--empty=force", "--seed=random", dry_run,
                                           "--no-pager", disk->path, NULL},
                          error);
}

int device_prepare(const Disk *disk, Slice user_data, Error *error) {
        char folder[] = STATE BOOT_USER_DATA;
        int r = file_remove_tree(STATE, error);

        if (r < 0)
                return r;
        (void)umask(0022); /* these folders become / and /var */
        *strrchr(folder, '/') = '\0';
        r = file_make_folder(folder, 0755, error);
        if (r < 0)
                return r;
        r = file_replace(STATE BOOT_USER_DATA, 0600, user_data, false, error);
        return r < 0 ? r : run_repart(disk, "--dry-run=yes", error);
}

/* wipefs removes only the magic bytes of formats that it knows. Old boot code and the headers of others go here. */
static int clear_edges(const Disk *disk, Error *error) {
        _cleanup_free_ char *zeros = calloc(1, EDGE);
        off_t size = 0;
        _cleanup_close_ int fd = open_disk(disk, O_WRONLY, &size, error);

        if (fd < 0 || !zeros)
                return fd < 0 ? fd : -ENOMEM;
        errno = EIO; /* for a short write */
        if (pwrite(fd, zeros, EDGE, 0) != EDGE || pwrite(fd, zeros, EDGE, size - EDGE) != EDGE || fsync(fd) < 0)
                return error_set_errno(error, -errno, "cannot write to %s", disk->path);
        return 0;
}

static int wipe(const char *path, Error *error) {
        return run_writer((const char *[]){"wipefs", "--all", "--force", "--quiet", path, NULL}, error);
}

int device_install(const Disk *disk, Error *error) {
        int r;

        /* The partitions come first: without their table, nothing finds the signatures in them. */
        for (size_t i = 0; i < disk->partitions.length; i++) {
                r = wipe(disk->partitions.items[i], error);
                if (r < 0)
                        return r;
        }
        r = wipe(disk->path, error);
        if (r < 0)
                return r;
        /* After each write udev has the table read again, and for that moment the kernel claims the disk. */
        wait_for_udev();
        r = clear_edges(disk, error);
        if (r < 0)
                return r;
        wait_for_udev();
        r = run_repart(disk, "--dry-run=no", error);
        if (r < 0)
                return r;
        wait_for_udev();
        return 0;
}
