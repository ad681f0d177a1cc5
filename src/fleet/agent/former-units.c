/* One name a line, appended without a sync. A full file becomes the older one of two. */
#include "fleet/agent/former-units.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "os/file.h"

#define NEWER "former-units"
#define OLDER "former-units.old"

enum { FILE_BYTES_MAX = 256 * 1024 };

int former_units_add(const char *state_dir, const char *name, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/" NEWER, state_dir), *older = str_printf("%s/" OLDER, state_dir);
        _cleanup_free_ char *line = str_printf("%s\n", name);
        _cleanup_close_ int fd = -1;
        int r;

        if (!path || !older || !line)
                return error_set(error, -ENOMEM, "out of memory");
        fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
        r = fd < 0 ? -errno : file_write_all(fd, slice_from(line));
        if (r < 0)
                return error_set_errno(error, r, "cannot write %s", path);
        if (lseek(fd, 0, SEEK_CUR) > FILE_BYTES_MAX && rename(path, older) < 0)
                return error_set_errno(error, -errno, "cannot rename %s", path);
        return 0;
}

static bool file_contains(const char *state_dir, const char *file, const char *name) {
        _cleanup_free_ char *path = str_printf("%s/%s", state_dir, file);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        return path && file_read(path, FILE_SMALL_MAX, &text, NULL) >= 0 && buffer_length(&text) > 0 &&
               slice_find_word(buffer_slice(&text), '\n', slice_from(name)) >= 0;
}

bool former_units_contain(const char *state_dir, const char *name) {
        return file_contains(state_dir, NEWER, name) || file_contains(state_dir, OLDER, name);
}
