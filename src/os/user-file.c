/* Opens a user's file so that reading waits, and keeps the contents of streams in files that exist only in memory. */
#include "os/user-file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "os/caller-files.h"
#include "os/caller.h"
#include "os/confined.h"

typedef struct KeptStream {
        dev_t device;
        ino_t inode;
        int copy;
} KeptStream;

static KeptStream *kept;
static size_t n_kept, kept_capacity;

static bool is_stream(const char *path, struct stat *status) {
        return stat(path, status) == 0 &&
               (S_ISFIFO(status->st_mode) || S_ISSOCK(status->st_mode) || S_ISCHR(status->st_mode));
}

/* The command's own session may carry standard input. */
static bool is_callers(const char *path) {
        const Caller *caller = caller_get();

        if (!caller || caller_is_staged(path) || str_equals(path, "/dev/null"))
                return false;
        return caller->session == CALLER_OUTPUT || !str_equals(path, "/dev/stdin");
}

int user_file_look(const char *path, UserFile *ret) {
        UserFile unwanted;
        struct stat status;
        const char *real;

        ret = ret ?: &unwanted;
        if (is_callers(path))
                return caller_look(path, ret, &real);
        if (stat(path, &status) < 0)
                return -errno;
        ret->kind = S_ISDIR(status.st_mode)   ? USER_FILE_FOLDER
                    : S_ISREG(status.st_mode) ? USER_FILE_REGULAR
                                              : USER_FILE_SPECIAL;
        ret->is_link = lstat(path, &status) == 0 && S_ISLNK(status.st_mode);
        return 0;
}

char *user_file_resolve(const char *path) {
        const char *real;
        int r;

        if (!is_callers(path))
                return realpath(path, NULL);
        r = caller_look(path, &(UserFile){0}, &real);
        errno = -r;
        return r < 0 ? NULL : strdup(real);
}

char *user_file_folder(void) {
        return caller_get() ? strdup(caller_get()->folder) : get_current_dir_name();
}

int user_file_fetch(const char *path, const UserFileFilter *filter, char **ret, Error *error) {
        if (is_callers(path))
                return caller_fetch(path, filter, ret, error);
        *ret = strdup(path);
        return *ret ? 0 : error_set(error, -ENOMEM, "out of memory");
}

bool user_file_is_stream(const char *path) {
        UserFile file = {0};

        if (is_callers(path))
                return user_file_look(path, &file) == 0 && file.kind == USER_FILE_SPECIAL;
        return is_stream(path, &(struct stat){0});
}

/* The descriptor of this process that the path stands for, or -1. A deploy key must not name the gate's descriptors. */
static int find_descriptor(const char *path) {
        uint64_t number;

        if (process_is_confined)
                return -1;
        if (str_equals(path, "/dev/stdin"))
                return STDIN_FILENO;
        if (!str_starts_with(path, "/dev/fd/") && !str_starts_with(path, "/proc/self/fd/"))
                return -1;
        return str_parse_u64(slice_from(strrchr(path, '/') + 1), INT_MAX, &number) < 0 ? -1 : (int)number;
}

/*
 * A stream that is open already is not opened again. That would fail for a socket and for another user's pipe, and would
 * wait for ever for a named pipe whose writer has finished.
 */
int user_file_open(const char *path) {
        const int own = find_descriptor(path);

        if (is_callers(path)) {
                const int fd = caller_open_stream(path);

                errno = fd < 0 ? -fd : 0;
                return max_of(fd, -1);
        }
        if (own >= 0 && user_file_is_stream(path))
                return fcntl(own, F_DUPFD_CLOEXEC, 3);
        return open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
}

static int read_to_end(int fd, size_t max, Buffer *to) {
        char piece[FILE_PIECE];

        for (size_t total = 0; total <= max;) {
                const ssize_t length = read(fd, piece, sizeof(piece));
                int r;

                if (length == 0)
                        return 0;
                if (length < 0 && errno != EAGAIN && errno != EINTR)
                        return -errno;
                if (length < 0) { /* another program has made the inherited descriptor non-blocking */
                        (void)poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, -1);
                        continue;
                }
                r = buffer_append(to, piece, (size_t)length);
                explicit_bzero(piece, (size_t)length);
                if (r < 0)
                        return r;
                total += (size_t)length;
        }
        return -EMSGSIZE;
}

static int read_opened(int fd, const char *path, size_t max, Buffer *to, Error *error) {
        const size_t before = buffer_length(to);
        const int r = read_to_end(fd, max, to);

        if (r == 0)
                return 0;
        buffer_truncate(to, before);
        if (r == -EMSGSIZE)
                return error_set(error, r, "%s is longer than %zu bytes", path, max);
        return error_set_errno(error, r, "cannot read %s", path);
}

int user_file_read(const char *path, size_t max, Buffer *to, Error *error) {
        _cleanup_close_ int fd = -1;

        if (is_callers(path))
                return caller_read(path, max, to, error);
        fd = user_file_open(path);
        if (fd < 0)
                return error_set_errno(error, -errno, "cannot open %s", path);
        return read_opened(fd, path, max, to, error);
}

/* Returns the descriptor of a new copy. */
static int copy_stream(const char *path, size_t max, Error *error) {
        _cleanup_buffer_ Buffer content = BUFFER_INIT;
        int copy, r = user_file_read(path, max, &content, error);

        if (r < 0)
                return r;
        copy = memfd_create("stream", MFD_CLOEXEC);
        if (copy < 0)
                return error_set_errno(error, -errno, "cannot read %s", path);
        r = file_write_all(copy, buffer_text(&content));
        if (r == 0)
                return copy;
        (void)close(copy);
        return error_set_errno(error, r, "cannot read %s", path);
}

/* Returns the borrowed descriptor of the stream's copy. A failure is kept, too: the rest of a stream is not the file. */
static int keep_stream(const char *path, const struct stat *status, size_t max, Error *error) {
        for (size_t i = 0; i < n_kept; i++)
                if (kept[i].device == status->st_dev && kept[i].inode == status->st_ino)
                        return kept[i].copy < 0 ? error_set_errno(error, kept[i].copy, "cannot read %s", path)
                                                : kept[i].copy;
        if (array_reserve(&kept, &kept_capacity, n_kept + 1) < 0)
                return error_set_errno(error, -ENOMEM, "cannot read %s", path);
        kept[n_kept] = (KeptStream){status->st_dev, status->st_ino, copy_stream(path, max, error)};
        return kept[n_kept++].copy;
}

int user_file_read_repeatably(const char *path, size_t max, Buffer *to, Error *error) {
        struct stat status;
        int copy;

        if (is_callers(path) || !is_stream(path, &status))
                return user_file_read(path, max, to, error);
        copy = keep_stream(path, &status, max, error);
        if (copy < 0)
                return copy;
        if (lseek(copy, 0, SEEK_SET) < 0)
                return error_set_errno(error, -errno, "cannot read %s", path);
        return read_opened(copy, path, max, to, error);
}

int user_file_read_unattended(const char *path, size_t max, Buffer *to, Error *error) {
        const size_t before = buffer_length(to);
        struct stat status;
        int r;

        if (find_descriptor(path) >= 0)
                return user_file_read_repeatably(path, max, to, error);
        r = file_read(path, max, to, error);
        if (r < 0 || buffer_length(to) > before || stat(path, &status) < 0 || !S_ISFIFO(status.st_mode))
                return r;
        return error_set(error, -EAGAIN,
                         "%s is a named pipe without a writer, and a boot does not wait for one. Give a regular file, "
                         "or pass the pipe as /dev/stdin",
                         path);
}

int user_file_settle(char **path, size_t max, Error *error) {
        struct stat status;
        char *name;
        int copy;

        if (!*path || !is_stream(*path, &status) || S_ISCHR(status.st_mode))
                return 0;
        copy = keep_stream(*path, &status, max, error);
        if (copy < 0)
                return copy;
        name = str_printf("/proc/self/fd/%d", copy);
        if (!name)
                return error_set_errno(error, -ENOMEM, "cannot read %s", *path);
        free(*path);
        *path = name;
        return 0;
}
