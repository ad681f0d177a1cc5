#include "containers/image/upload.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

int upload_open(const ImageStore *store, Error *error) {
        _cleanup_free_ char *path = image_store_temporary_path(store, "");
        int fd = path ? open(path, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600) : -1;

        return fd >= 0 ? fd
                       : error_set_errno(error, path ? -errno : -ENOMEM, "cannot make a file in %s", path ?: "tmp");
}

void upload_add(Upload *upload, int file, Slice bytes) {
        upload->received += bytes.length;
        if (upload->received > UPLOAD_MAX)
                upload->failure = -EFBIG;
        while (upload->failure >= 0 && bytes.length > 0) {
                ssize_t n = write(file, bytes.data, bytes.length);

                if (n < 0 && errno != EINTR)
                        upload->failure = -errno;
                if (n > 0)
                        bytes = (Slice){bytes.data + n, bytes.length - (size_t)n};
        }
}

/* One at a time for all uploads: they share the disk, and libuv has few threads. */
static struct {
        uv_work_t work;
        int file;
        off_t length;
} write_back = {.file = -1};

static void write_back_run(uv_work_t *work) {
        (void)work;
        (void)sync_file_range(write_back.file, 0, write_back.length, SYNC_FILE_RANGE_WRITE);
}

static void write_back_done(uv_work_t *work, int status) {
        (void)work;
        (void)status;
        (void)close(take_fd(write_back.file));
}

void upload_write_back(Upload *upload, int file, uv_loop_t *loop) {
        if (write_back.file >= 0 || upload->received - upload->written_back < CONTENT_WRITE_BACK)
                return;
        upload->written_back = upload->received - upload->received % CONTENT_WRITE_BACK;
        write_back.length = (off_t)upload->written_back;
        write_back.file = fcntl(file, F_DUPFD_CLOEXEC, 0);
        if (write_back.file >= 0 && uv_queue_work(loop, &write_back.work, write_back_run, write_back_done) < 0)
                write_back_done(&write_back.work, 0);
}

int upload_end(const Upload *upload, int file, Error *error) {
        int r = upload->failure < 0 || lseek(file, 0, SEEK_SET) >= 0 ? upload->failure : -errno;

        return r < 0 ? error_set_errno(error, r, "cannot take in the archive") : 0;
}
