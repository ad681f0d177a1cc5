/*
 * The stage is a file system in memory, in a mount namespace of the command. Large files would fill the memory. So each of
 * them is a file on the disk that is mounted over its place, and loses its name before it gets its content.
 */
#include "os/caller-stage.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "os/caller-link.h"
#include "os/folder.h"
#include "os/libarchive.h"

#define DISK "/var/tmp"

enum {
        LARGE = 1 << 20,
        LARGE_WHEN_TIGHT = 8 << 10,
        EXTRACT = ARCHIVE_EXTRACT_TIME | ARCHIVE_EXTRACT_PERM | ARCHIVE_EXTRACT_SECURE_SYMLINKS |
                  ARCHIVE_EXTRACT_SECURE_NODOTDOT,
};

typedef struct Arrival {
        const char *folder;
        struct archive *from, *to;
        Error *error;
} Arrival;

static int prepare(Error *error) {
        static bool is_mounted;

        if (is_mounted)
                return 0;
        if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0 ||
            mount("tmpfs", CALLER_STAGE, "tmpfs", MS_NOEXEC | MS_NOSUID | MS_NODEV, "mode=700,size=25%,nr_inodes=0") <
                    0)
                return error_set_errno(error, -errno, "cannot make a private place for your files");
        is_mounted = true;
        return 0;
}

static la_ssize_t read_link(struct archive *archive, void *userdata, const void **ret) {
        const Slice piece = caller_link_read();

        (void)archive;
        (void)userdata;
        caller_note_progress();
        *ret = piece.data;
        return (la_ssize_t)piece.length;
}

/* ---- large files ---- */

static bool is_large(uint64_t size) {
        struct statvfs memory;

        if (size >= LARGE || size < LARGE_WHEN_TIGHT)
                return size >= LARGE;
        return statvfs(CALLER_STAGE, &memory) < 0 || memory.f_bfree < memory.f_blocks / 2;
}

/* Returns the descriptor of the new file. */
static int mount_file(const char *place, uint64_t size, Error *error) {
        char name[] = DISK "/faering-XXXXXX";
        _cleanup_close_ int fd = -1;
        int r;

        if (folder_find_room(DISK) < size)
                return error_set(error, -ENOSPC, "the files would leave too little room in " DISK " on the server");
        fd = mkostemp(name, O_CLOEXEC);
        if (fd < 0)
                return error_set_errno(error, -errno, "cannot create a file in " DISK " on the server");
        r = mount(name, place, NULL, MS_BIND, NULL) < 0 ? -errno : 0;
        (void)unlink(name);
        return r < 0 ? error_set_errno(error, r, "cannot mount %s", place) : take_fd(fd);
}

static int copy_twin(const char *twin, int to, uint64_t size) {
        _cleanup_close_ int from = open(twin, O_RDONLY | O_CLOEXEC);

        while (size > 0) {
                const ssize_t length = from < 0 ? -1 : sendfile(to, from, NULL, size);

                if (length <= 0)
                        return -EIO;
                size -= (uint64_t)length;
        }
        return 0;
}

/* `twin` is NULL, or the file whose hard link this is. The entry has made an empty file. */
static int put_large(Arrival *arrival, const char *place, const char *twin, uint64_t size) {
        _cleanup_close_ int fd = -1;
        struct stat empty;

        if (lstat(place, &empty) < 0)
                return error_set_errno(arrival->error, -errno, "cannot create %s", place);
        fd = mount_file(place, size, arrival->error);
        if (fd < 0)
                return fd;
        if ((twin ? copy_twin(twin, fd, size) : libarchive.read_data_into_fd(arrival->from, fd)) != 0 ||
            fchmod(fd, empty.st_mode & ALLPERMS) < 0 ||
            futimens(fd, (const struct timespec[]){empty.st_atim, empty.st_mtim}) < 0)
                return error_set(arrival->error, -EIO, "%s has not arrived whole", place);
        return 0;
}

/* ---- entries ---- */

static int fail_to_write(Arrival *arrival, const char *place) {
        struct statvfs memory;

        if (statvfs(CALLER_STAGE, &memory) == 0 && memory.f_bfree == 0)
                return error_set(arrival->error, -ENOSPC,
                                 "its small files need more than a quarter of the server's memory. Leave out what the "
                                 "deploy does not need, as with .dockerignore");
        return error_set(arrival->error, -EIO, "%s: %s", place,
                         libarchive.error_string(arrival->to) ?: libarchive.error_string(arrival->from) ?: "");
}

static int copy_content(Arrival *arrival) {
        const void *block;
        la_int64_t offset;
        size_t size;
        int r;

        while ((r = libarchive.read_data_block(arrival->from, &block, &size, &offset)) == ARCHIVE_OK)
                if (libarchive.write_data_block(arrival->to, block, size, offset) < 0)
                        return -EIO;
        return r == ARCHIVE_EOF ? 0 : -EIO;
}

/* No hard link can lead to a file on the disk, so that is copied. */
static uint64_t measure_large(struct archive_entry *entry, const char *twin) {
        const uint64_t size = (uint64_t)max_of(libarchive.entry_size(entry), (la_int64_t)0);
        struct stat memory, file;

        if (!twin)
                return is_large(size) ? size : 0;
        if (stat(CALLER_STAGE, &memory) < 0 || lstat(twin, &file) < 0 || file.st_dev == memory.st_dev)
                return 0;
        return (uint64_t)file.st_size;
}

static int put_entry(Arrival *arrival, struct archive_entry *entry) {
        const char *link = libarchive.entry_hardlink(entry);
        _cleanup_free_ char *place = str_printf("%s/%s", arrival->folder, libarchive.entry_pathname(entry) ?: "");
        _cleanup_free_ char *twin = link ? str_printf("%s/%s", arrival->folder, link) : NULL;
        const uint64_t large = measure_large(entry, twin);

        if (!place || (link && !twin))
                return error_set(arrival->error, -ENOMEM, "out of memory");
        libarchive.entry_set_pathname(entry, place);
        libarchive.entry_set_hardlink(entry, large > 0 ? NULL : twin);
        /* Otherwise libarchive would drop setuid bits, which a build keeps. */
        libarchive.entry_set_uid(entry, 0);
        libarchive.entry_set_gid(entry, 0);
        if (large > 0) {
                libarchive.entry_set_filetype(entry, AE_IFREG);
                libarchive.entry_set_size(entry, 0);
        }
        if (libarchive.write_header(arrival->to, entry) < ARCHIVE_WARN ||
            (libarchive.entry_size(entry) > 0 && copy_content(arrival) < 0) ||
            libarchive.write_finish_entry(arrival->to) < ARCHIVE_WARN)
                return fail_to_write(arrival, place);
        return large > 0 ? put_large(arrival, place, twin, large) : 0;
}

static int put_all(Arrival *arrival) {
        struct archive_entry *entry;
        int state;

        if (!arrival->from || !arrival->to || libarchive.read_support_format_tar(arrival->from) != ARCHIVE_OK ||
            libarchive.write_disk_set_options(arrival->to, EXTRACT) != ARCHIVE_OK)
                return error_set(arrival->error, -ENOMEM, "out of memory");
        state = libarchive.read_open(arrival->from, NULL, NULL, read_link, NULL);
        while (state == ARCHIVE_OK || state == ARCHIVE_WARN) {
                int r;

                state = libarchive.read_next_header(arrival->from, &entry);
                r = state == ARCHIVE_OK || state == ARCHIVE_WARN ? put_entry(arrival, entry) : 0;
                if (r < 0)
                        return r;
        }
        if (state == ARCHIVE_EOF)
                return 0;
        return error_set(arrival->error, -EBADMSG, "the archive from tar is damaged: %s",
                         libarchive.error_string(arrival->from) ?: "");
}

static int unpack(const char *folder, Error *error) {
        Arrival arrival = {.folder = folder, .error = error};
        int r = libarchive_load(error);

        if (r < 0)
                return r;
        arrival.from = libarchive.read_new();
        arrival.to = libarchive.write_disk_new();
        r = put_all(&arrival);
        (void)libarchive.read_free(arrival.from);
        (void)libarchive.write_free(arrival.to); /* this gives the folders their modes and times */
        return r;
}

const CallerStage caller_private_stage = {.root = CALLER_STAGE, .prepare = prepare, .unpack = unpack};
