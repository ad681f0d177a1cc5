#include "containers/build/context.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/buffer.h"
#include "containers/build/rules.h"
#include "containers/dockerfile/dockerfile.h"
#include "containers/dockerfile/ignore.h"
#include "containers/dockerfile/path.h"
#include "containers/image/download.h"
#include "containers/image/layer.h"
#include "containers/runtime/tree-archive.h"
#include "os/file.h"

enum { TAR_BLOCK = 512, TAR_SIZE_AT = 124, TAR_MAGIC_AT = 257 };

/* When Docker's client adds a Dockerfile to a context, it stops at the last byte of the last file. libarchive wants
 * whole blocks. An archive that ends anywhere else stays as it is. */
static int pad_last_file(int archive) {
        char header[TAR_BLOCK + 1] = "";
        struct stat info;
        off_t at = 0, end = 0;

        if (fstat(archive, &info) < 0 || info.st_size % TAR_BLOCK == 0)
                return 0;
        while (pread(archive, header, TAR_BLOCK, at) == TAR_BLOCK && str_starts_with(header + TAR_MAGIC_AT, "ustar")) {
                const uint64_t size = strtoull(header + TAR_SIZE_AT, NULL, 8);

                if (size > (uint64_t)info.st_size)
                        return 0;
                end = at + TAR_BLOCK + (off_t)size;
                at = (end + TAR_BLOCK - 1) / TAR_BLOCK * TAR_BLOCK;
        }
        return end == info.st_size && ftruncate(archive, at) < 0 ? -errno : 0;
}

/* Neither a link nor a device leads out of the context. */
static int read_beneath(int root, const char *path, Buffer *to, Error *error) {
        _cleanup_close_ int fd = open_regular_beneath(root, path);
        char name[64];

        if (fd < 0)
                return fd;
        (void)snprintf(name, sizeof(name), "/proc/self/fd/%d", fd);
        return file_read(name, DOCKERFILE_SIZE_MAX, to, error);
}

static int drop_ignored(int root, const char *dockerfile, Error *error) {
        const char *const names[] = {IGNORE_FILE, dockerfile};
        _cleanup_string_list_ StringList patterns = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = read_beneath(root, IGNORE_FILE, &text, error);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        r = ignore_parse(buffer_slice(&text), &patterns, error);
        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(names); i++) {
                const char *slash = strrchr(names[i], '/');
                _cleanup_free_ char *parent =
                        slash ? slice_dup((Slice){names[i], (size_t)(slash - names[i])}) : strdup(".");
                _cleanup_close_ int fd = -1;

                if (!parent)
                        return -ENOMEM;
                if (!ignore_matches(&patterns, names[i]))
                        continue;
                fd = open_beneath(root, parent, O_PATH | O_DIRECTORY);
                if (fd >= 0)
                        (void)unlinkat(fd, slash ? slash + 1 : names[i], 0);
        }
        return r;
}

int context_unpack(int archive, const char *folder, const ContextDockerfile *wanted, Buffer *text, Error *error) {
        const char *name = wanted->name;
        _cleanup_free_ char *path = path_resolve("", name ?: CONTEXT_DOCKERFILE);
        _cleanup_close_ int root = -1;
        LayerResult unpacked;
        int r;

        if (!path)
                return -ENOMEM;
        (void)pad_last_file(archive); /* else unpacking says what is wrong */
        r = layer_unpack(archive, folder, LAYER_WHITEOUTS_NONE, &unpacked, error);
        if (r < 0)
                return error_prefix(error, r, "Error processing tar file");
        if (wanted->text)
                return buffer_append_string(text, wanted->text);
        root = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (root < 0)
                return error_set_errno(error, -errno, "cannot open %s", folder);
        r = read_beneath(root, path + 1, text, error);
        if (r == -ENOENT || r == -ENOTDIR || r == -EISDIR)
                return error_set(error, -EINVAL, "Cannot locate specified Dockerfile: %s", name ?: CONTEXT_DOCKERFILE);
        if (r >= 0 && buffer_length(text) == 0)
                return error_set(error, -EINVAL, "the Dockerfile (%s) cannot be empty", name ?: CONTEXT_DOCKERFILE);
        return r < 0 ? r : drop_ignored(root, path + 1, error);
}

int context_fetch(const char *url, const char *folder, const ContextDockerfile *wanted, const StringList *blocklist,
                  int (*progress)(void *userdata, uint64_t current, uint64_t total), void *userdata, Buffer *text,
                  Error *error) {
        _cleanup_free_ char *above = str_printf("%s/..", folder), *path = NULL, *called = NULL;
        _cleanup_close_ int archive = -1;
        int r;

        if (!above)
                return -ENOMEM;
        if (build_is_git(url) || !build_is_url(url))
                return build_refuse(error, "the git repository %.200s as a context, unless you clone it first", url);
        r = download_file(url, above, blocklist, progress, userdata, &called, &path, error);
        if (r < 0)
                return r;
        if (!tree_is_archive(path))
                return wanted->text ? buffer_append_string(text, wanted->text)
                                    : file_read(path, DOCKERFILE_SIZE_MAX, text, error);
        archive = open(path, O_RDONLY | O_CLOEXEC);
        return archive < 0 ? error_set_errno(error, -errno, "cannot open %s", path)
                           : context_unpack(archive, folder, wanted, text, error);
}
