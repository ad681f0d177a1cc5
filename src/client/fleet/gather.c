/* Walks a folder and makes the entries of a bundle of it; see gather.h. */
#include "client/fleet/gather.h"

#include <errno.h>
#include <fts.h>
#include <limits.h>
#include <sys/stat.h>

#include "base/encode.h"
#include "fleet/secrets/bundle-limits.h"
#include "os/caller-files.h"
#include "os/confined.h"
#include "os/user-file.h"

CLEANUP_DEFINE(FTS, fts_close)

static int fail_too_large(const char *path, Error *error) {
        return error_set(error, -EFBIG, "%s does not fit: " BUNDLE_LIMITS_TEXT, path);
}

/* Takes `entry`, which has all but the path. */
static int add_entry(FilesGathered *gathered, const char *path, json_t *entry, Error *error) {
        json_auto_t *taken = entry;

        if (json_array_size(gathered->files) >= BUNDLE_ENTRIES_MAX)
                return fail_too_large(path, error);
        if (!utf8_is_valid(slice_from(path)))
                return error_set(error, -EINVAL, "the name of %s is not UTF-8: rename it", path);
        if (!gathered->files)
                gathered->files = json_array();
        if (json_object_set_new(taken, "path", json_string(path)) < 0 || json_array_append(gathered->files, taken) < 0)
                return error_set_errno(error, -ENOMEM, "cannot add %s", path);
        return 0;
}

static json_t *describe(unsigned mode, unsigned uid, unsigned gid, const char *key, json_t *value) {
        if (process_is_confined)
                uid = gid = 0;
        return json_pack("{sI,sI,sI,so}", "mode", (json_int_t)(mode & ALLPERMS), "uid", (json_int_t)uid, "gid",
                         (json_int_t)gid, key, value);
}

int files_gather_text(FilesGathered *gathered, Slice content, const char *path, unsigned mode, unsigned uid,
                      unsigned gid, Error *error) {
        _cleanup_buffer_ Buffer data = BUFFER_INIT;
        int r;

        if (content.length > BUNDLE_BYTES_MAX - gathered->bytes)
                return fail_too_large(path, error);
        if (encode_base64(&data, BASE64_STANDARD, content.data, content.length) < 0)
                return error_set_errno(error, -ENOMEM, "cannot add %s", path);
        r = add_entry(gathered, path, describe(mode, uid, gid, "data", json_string(buffer_string(&data))), error);
        if (r < 0)
                return r;
        gathered->bytes += content.length;
        return 0;
}

static int add_file(FilesGathered *gathered, const FTSENT *found, const char *path, Error *error) {
        const struct stat *status = found->fts_statp;
        _cleanup_buffer_ Buffer content = BUFFER_INIT;
        int r = user_file_read_repeatably(found->fts_path, BUNDLE_BYTES_MAX, &content, error);

        if (r < 0)
                return r == -EMSGSIZE ? fail_too_large(found->fts_path, error) : r;
        return files_gather_text(gathered, buffer_text(&content), path, status->st_mode, status->st_uid, status->st_gid,
                                 error);
}

static int add_link(FilesGathered *gathered, const char *source, const char *path, Error *error) {
        char target[PATH_MAX];
        const ssize_t length = readlink(source, target, sizeof(target));

        if (length < 0)
                return error_set_errno(error, -errno, "cannot read the link %s", source);
        if (!utf8_is_valid((Slice){target, (size_t)length}))
                return error_set(error, -EINVAL, "the target of the link %s is not UTF-8", source);
        return add_entry(gathered, path, json_pack("{ss%}", "link", target, (size_t)length), error);
}

static int add_found(FilesGathered *gathered, const FTSENT *found, const char *path, Error *error) {
        const struct stat *status = found->fts_statp;

        switch (found->fts_info) {
        case FTS_DP:
                return 0;
        case FTS_D:
                return add_entry(gathered, path,
                                 describe(status->st_mode, status->st_uid, status->st_gid, "directory", json_true()),
                                 error);
        case FTS_F:
                return add_file(gathered, found, path, error);
        case FTS_SL:
                return add_link(gathered, found->fts_path, path, error);
        case FTS_DEFAULT: /* a pipe that merely lies in a folder may never get a writer */
                if (found->fts_level == FTS_ROOTLEVEL && S_ISFIFO(status->st_mode))
                        return add_file(gathered, found, path, error);
                return error_set(error, -EINVAL, "%s is a socket, pipe or device, which cannot be sent to a machine",
                                 found->fts_path);
        default:
                return error_set_errno(error, -(found->fts_errno ?: ENOENT), "cannot read %s", found->fts_path);
        }
}

static int compare_names(const FTSENT **a, const FTSENT **b) {
        return strcmp((*a)->fts_name, (*b)->fts_name);
}

static int add_tree(FilesGathered *gathered, const char *source, const char *path, Error *error) {
        _cleanup_free_ char *top = strdup(source);
        _cleanup_(fts_closep) FTS *walk = NULL;
        const FTSENT *found;

        for (size_t length = strlen(source); top && length > 1 && top[length - 1] == '/'; length--)
                top[length - 1] = '\0';
        walk = top ? fts_open((char *[]){top, NULL}, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, compare_names) : NULL;
        if (!walk)
                return error_set_errno(error, -errno, "cannot read %s", source);
        while ((found = fts_read(walk))) {
                _cleanup_free_ char *below = str_printf("%s%s", path, found->fts_path + strlen(top));
                const int r = below ? add_found(gathered, found, below, error) : -ENOMEM;

                if (r < 0)
                        return r == -EFBIG ? fail_too_large(source, error) : r;
        }
        return errno ? error_set_errno(error, -errno, "cannot read %s", source) : 0;
}

int files_gather(FilesGathered *gathered, const char *source, const char *path, Error *error) {
        const size_t count = json_array_size(gathered->files), bytes = gathered->bytes;
        _cleanup_free_ char *local = NULL;
        const int r = user_file_fetch(source, NULL, &local, error) ?: add_tree(gathered, local, path, error);

        if (r >= 0)
                return 0;
        caller_name_paths(error);
        while (json_array_size(gathered->files) > count)
                (void)json_array_remove(gathered->files, json_array_size(gathered->files) - 1);
        gathered->bytes = bytes;
        return r;
}

int files_gather_folder(FilesGathered *gathered, const char *path, unsigned mode, Error *error) {
        return add_entry(gathered, path, describe(mode, 0, 0, "directory", json_true()), error);
}
