/* Packs a volume of a stored copy for a client, or makes a new copy of its archive. docs/formats/copies.md has the protocol. */
#include "data/copier/archive-job.h"

#include <errno.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "base/json.h"
#include "base/path.h"
#include "base/random.h"
#include "data/copier/archive.h"
#include "data/copier/shelf.h"
#include "fleet/unit/volume-name.h"
#include "os/file.h"

/* Where a copy has the files of a volume. For one inside another, the way there must have no symbolic link. */
static int find_files(const char *folder, json_t *volumes, const char *volume, char **ret, Error *error) {
        _cleanup_free_ char *real_folder = realpath(folder, NULL), *key = NULL, *path = NULL, *real = NULL;
        const char *outer = volume, *name;
        json_t *value;

        if (!real_folder)
                return error_set_errno(error, -errno, "cannot read %s", folder);
        json_object_foreach (volumes, name, value)
                if (volume_contains(name, outer))
                        outer = name;
        key = copy_volume_key(outer);
        path = key ? str_printf("%s/data/%s%s", real_folder, key, volume + strlen(outer)) : NULL;
        if (!path)
                return job_out_of_memory(error);
        real = realpath(path, NULL);
        if (!real || !str_equals(real, path))
                return error_set(error, -ENOENT, "volume %s is missing in it, or is a symbolic link", volume);
        *ret = take_ptr(path);
        return 0;
}

/* ---- export ---- */

static int write_piece(int fd, Slice bytes) {
        char line[48];

        (void)snprintf(line, sizeof(line), "{\"piece\":%zu}\n", bytes.length);
        return file_write_all(fd, slice_from(line)) ?: file_write_all(fd, bytes);
}

static int pack(Job *job, const char *volume, const char *id, Error *error) {
        _cleanup_free_ char *folder = str_printf("%s/%s", job->shelf, id), *files = NULL;
        _cleanup_free_ char *file = str_printf("%s/%s/copy.json", job->shelf, id);
        _cleanup_copy_manifest_ CopyManifest manifest = {0};
        _cleanup_close_ int lock = -1;
        json_auto_t *json = NULL;
        int r;

        if (!folder || !file)
                return job_out_of_memory(error);
        lock = shelf_lock(folder, LOCK_SH, error);
        if (lock < 0 && lock != -ENOENT)
                return lock;
        if (lock < 0 || access(folder, F_OK) < 0) /* it may have been deleted while this waited for the lock */
                return error_set(error, -ENOENT, "there is no copy %s here", id);
        json = json_load_file(file, 0, NULL);
        if (copy_manifest_read(json, &manifest) < 0)
                return error_set(error, -EBADMSG, "copy %s is damaged, or a later release wrote it", id);
        if (!json_object_get(manifest.volumes, volume))
                return error_set(error, -ENOENT, "copy %s does not have volume %s", id, volume);
        r = find_files(folder, manifest.volumes, volume, &files, error)
                    ?: archive_pack(files, path_base_name(volume), write_piece, STDOUT_FILENO, error);
        if (r < 0)
                return error_prefix(error, r, "copy %s", id);
        job_tell(json_pack("{sb}", "done", true));
        return 0;
}

/* ---- import ---- */

static int look(Job *job, const char *volume, Error *error) {
        VolumeFinding finding;
        int r = job_look(job, volume, &finding, error);

        if (r < 0)
                return r;
        job_tell(json_pack("{sb,sb}", "done", true, "hasFiles", finding.content == VOLUME_DATA));
        return 0;
}

/* A path keeps its kind. Only if it does not exist yet does the archive decide. */
static int unpack_files(const char *volume, const char *path, uint64_t *ret_bytes, Error *error) {
        ArchiveUnpack spec = {.path = path, .room = shelf_room};
        struct stat status;

        if (volume_is_path(volume) && stat(volume, &status) == 0)
                spec.must_be_file = !S_ISDIR(status.st_mode);
        else if (volume_is_path(volume))
                spec.file_name = path_base_name(volume);
        return archive_unpack(STDIN_FILENO, &spec, ret_bytes, error);
}

static int fill(Job *job, const char *folder, const char *volume, json_t *manifest, Error *error) {
        _cleanup_free_ char *data = str_printf("%s/data", folder), *key = copy_volume_key(volume), *path = NULL;
        json_t *volumes = json_object_get(manifest, "volumes"), *value;
        uint64_t bytes = 0;
        const char *name;
        int r;

        path = data && key ? str_printf("%s/%s", data, key) : NULL;
        if (!path)
                return job_out_of_memory(error);
        r = file_make_folder(data, 0700, error) ?: unpack_files(volume, path, &bytes, error);
        if (r < 0)
                return r;
        json_object_foreach (volumes, name, value) {
                _cleanup_free_ char *files = NULL;

                r = find_files(folder, volumes, name, &files, error);
                if (r < 0)
                        return error_prefix(error, r, "the archive cannot be used");
        }
        if (json_object_set_new(manifest, "bytes", json_integer((json_int_t)bytes)) < 0)
                return job_out_of_memory(error);
        return shelf_commit(job->shelf, folder, manifest, error);
}

static int unpack(Job *job, const char *volume, json_t *volumes, Error *error) {
        const WallUsec now = clock_wall();
        _cleanup_free_ char *folder = NULL;
        _cleanup_close_ int lock = -1;
        json_auto_t *manifest = NULL;
        char id[COPY_ID_SIZE];
        uint64_t random;
        int r;

        random_secret(&random, sizeof(random));
        copy_id_make(now, random, id);
        folder = str_printf("%s/" SHELF_PART "%s", job->shelf, id);
        manifest = shelf_new_manifest(id, now, COPY_IMPORT, json_text(job->json, "hostname"), volumes);
        if (!folder || !manifest)
                return job_out_of_memory(error);
        r = shelf_prepare(job->shelf, error) ?: file_make_folder(folder, 0700, error);
        if (r < 0)
                return r;
        lock = shelf_lock(folder, LOCK_EX, error);
        r = lock < 0 ? lock : fill(job, folder, volume, manifest, error);
        if (r < 0) {
                (void)file_remove_tree(folder, NULL); /* or else it goes after a day */
                return r;
        }
        job_tell(json_pack("{sb,ss}", "done", true, "copy", id));
        return 0;
}

/* Leaving with unread input would reset the connection, and the client would never read why. */
static void refuse_input(const Error *error) {
        char block[65536];

        job_tell(json_pack("{so}", "problem", job_string(error->text)));
        while (read(STDIN_FILENO, block, sizeof(block)) > 0)
                continue;
}

int archive_job_run(Job *job, Error *error) {
        json_t *request = json_object_get(job->json, "request");
        const char *what = json_text(request, "do"), *volume = json_text(request, "volume");

        if (str_equals(what, "pack"))
                return pack(job, volume, json_text(request, "copy"), error);
        if (str_equals(what, "look"))
                return look(job, volume, error);
        if (unpack(job, volume, json_object_get(request, "volumes"), error) < 0)
                refuse_input(error);
        return 0;
}
