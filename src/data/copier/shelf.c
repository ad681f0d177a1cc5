/* A copy appears and vanishes by one rename, so it is whole or absent. */
#include "data/copier/shelf.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/json.h"
#include "base/shell-word.h"
#include "fleet/unit/resources.h"
#include "os/disk-reserve.h"
#include "os/file.h"
#include "os/folder.h"

#define TRASH ".trash-"

enum { PART_SEC = 24 * 3600, INDEX_SEC = 60 * 24 * 3600, MANIFEST_MAX = 256 << 10 };

int shelf_lock(const char *folder, int how, Error *error) {
        _cleanup_close_ int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        if (fd < 0 || flock(fd, how) < 0)
                return error_set_errno(error, -errno, "cannot open %s", folder);
        return take_fd(fd);
}

/* Deletes what begins with `prefix`, has not changed for `seconds`, and is not locked. */
static void tidy(const char *folder, const char *prefix, time_t seconds) {
        _cleanup_(closedirp) DIR *opened = opendir(folder);
        const struct dirent *entry;

        while (opened && (entry = readdir(opened))) {
                _cleanup_free_ char *path = NULL;
                _cleanup_close_ int fd = -1;
                struct stat status;

                if (!str_starts_with(entry->d_name, prefix) || (!*prefix && entry->d_name[0] == '.'))
                        continue;
                path = str_printf("%s/%s", folder, entry->d_name);
                fd = path ? open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW) : -1;
                if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0 && fstat(fd, &status) == 0 &&
                    (seconds == 0 || status.st_mtime + seconds < time(NULL)))
                        (void)file_remove_tree(path, NULL); /* the next job tries again */
        }
}

int shelf_prepare(const char *shelf, Error *error) {
        _cleanup_free_ char *indexes = str_printf("%s/.index", shelf);
        int r = indexes ? file_make_folder(shelf, 0700, error) : job_out_of_memory(error);

        if (r < 0)
                return r;
        /* Somebody may have mounted a disk here. Copies keep the modes of their files, including set-user-ID. */
        if (chmod(shelf, 0700) < 0)
                return error_set_errno(error, -errno, "cannot protect %s", shelf);
        tidy(shelf, TRASH, 0);
        tidy(shelf, SHELF_PART, PART_SEC);
        tidy(indexes, "", INDEX_SEC);
        return file_make_folder(indexes, 0700, error) ?: file_sync_names(shelf, error);
}

json_t *shelf_new_manifest(const char *id, WallUsec at, CopyReason reason, const char *from, json_t *volumes) {
        return json_pack("{si,ss,sI,ss,ss,sO,si,si,si,ss}", "format", COPY_FORMAT, "id", id, "at",
                         (json_int_t)(at / (WallUsec)USEC_PER_MSEC), "reason", copy_reason_names[reason], "from", from,
                         "volumes", volumes, "bytes", 0, "pauseMsec", 0, "keepSec", 0, "warning", "");
}

int shelf_sync(const char *path, Error *error) {
        _cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

        return fd < 0 || syncfs(fd) < 0 ? error_set_errno(error, -errno, "cannot sync %s", path) : 0;
}

int shelf_commit(const char *shelf, const char *folder, json_t *manifest, Error *error) {
        _cleanup_free_ char *text = json_dumps(manifest, JSON_COMPACT), *file = str_printf("%s/copy.json", folder);
        _cleanup_free_ char *place = str_printf("%s/%s", shelf, json_text(manifest, "id"));
        _cleanup_copy_manifest_ CopyManifest checked = {0};
        int r;

        if (!text || !file || !place)
                return job_out_of_memory(error);
        if (copy_manifest_read(manifest, &checked) < 0 || strlen(text) > MANIFEST_MAX)
                return error_set(error, -EINVAL, "the description of the copy is invalid");
        r = shelf_sync(folder, error) ?: file_replace(file, 0600, slice_from(text), true, error) ?: file_sync_names(file, error);
        if (r < 0)
                return r;
        if (rename(folder, place) < 0)
                return error_set_errno(error, -errno, "cannot rename %s", folder);
        return file_sync_names(place, error);
}

int shelf_delete(const char *shelf, const char *id, Error *error) {
        _cleanup_free_ char *place = str_printf("%s/%s", shelf, id), *trash = str_printf("%s/" TRASH "%s", shelf, id);
        _cleanup_close_ int lock = -1;

        if (!place || !trash)
                return job_out_of_memory(error);
        if (!copy_id_is_valid(id))
                return error_set(error, -EINVAL, "\"%s\" is not the ID of a copy", id);
        lock = shelf_lock(place, LOCK_EX, error);
        if (lock < 0)
                return lock == -ENOENT ? 0 : lock;
        if (rename(place, trash) < 0)
                return errno == ENOENT ? 0 : error_set_errno(error, -errno, "cannot delete %s", place);
        return file_sync_names(trash, error) ?: file_remove_tree(trash, error);
}

/* A copy that has lost files may be all that is left, so a file beside its manifest lets it pass. */
int shelf_check_counts(const char *shelf, const char *id, json_t *counts, Error *error) {
        _cleanup_free_ char *file = str_printf("%s/%s/copy.json", shelf, id);
        _cleanup_free_ char *consent = str_printf("%s/%s/incomplete", shelf, id);
        json_auto_t *manifest = NULL;
        const char *name;
        json_t *value;

        if (!file || !consent)
                return job_out_of_memory(error);
        if (access(consent, F_OK) == 0)
                return 0;
        manifest = json_load_file(file, 0, NULL);
        if (!manifest)
                return error_set(error, -EBADMSG, "cannot read %s", file);
        json_object_foreach (counts, name, value) {
                const uint64_t had = json_amount(json_object_get(manifest, "fileCounts"), name);
                const uint64_t has = json_amount(counts, name);

                if (has < had)
                        return error_set(error, -EBADMSG,
                                         "the copy has lost %" PRIu64 " of the %" PRIu64
                                         " files of volume %s. Choose another "
                                         "copy, or to take what is left, run \"touch %s\" on its machine",
                                         had - has, had, name, shell_word(consent).text);
        }
        return 0;
}

/* ---- room ---- */

void shelf_find_existing(const char *path, char ret[static PATH_MAX]) {
        char *slash;

        (void)snprintf(ret, PATH_MAX, "%s", path);
        while (access(ret, F_OK) < 0 && (slash = strrchr(ret, '/')) && ret[1])
                slash[slash == ret] = '\0';
}

uint64_t shelf_room(const char *path) {
        char existing[PATH_MAX];

        shelf_find_existing(path, existing);
        return disk_room_beyond(existing, DISK_MARGIN_COPIES);
}

dev_t shelf_device(const char *path) {
        char existing[PATH_MAX];
        struct stat status;

        shelf_find_existing(path, existing);
        return stat(existing, &status) < 0 ? 0 : status.st_dev;
}

int shelf_fail_for_room(const char *path, uint64_t needed, uint64_t room, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        unit_format_memory(needed, &text);
        (void)buffer_printf(&text, " are needed, and the disk of %s has ", path);
        unit_format_memory(room, &text);
        return error_set(error, -ENOSPC, "%s to spare", buffer_string(&text) ?: "");
}

int shelf_check_room(const Roots *roots, const json_t *sizes, Error *error) {
        for (size_t i = 0; i < roots->length; i++) {
                const char *path = roots->items[i].files;
                const uint64_t room = shelf_room(path);
                const dev_t device = shelf_device(path);
                uint64_t needed = 0;

                for (size_t k = 0; k < roots->length; k++)
                        if (shelf_device(roots->items[k].files) == device)
                                needed += json_amount(sizes, roots->items[k].name);
                if (needed >= room)
                        return shelf_fail_for_room(path, needed, room, error);
        }
        return 0;
}
