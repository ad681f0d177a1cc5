#include "containers/engine/volume-store.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/encode.h"
#include "base/random.h"
#include "base/standby-files.h"
#include "base/volume-files.h"
#include "containers/engine/engine.h"
#include "containers/runtime/copy-tree.h"
#include "containers/runtime/spec.h"
#include "containers/runtime/volume-options.h"
#include "os/file.h"
#include "os/folder.h"

#define OUTGOING ".out-" /* no volume's name begins with a dot */

static char *volume_path(const char *state_dir, const char *name, const char *inside) {
        return str_printf("%s/volumes/%s%s", state_dir, name, inside);
}

char *volume_files(const char *state_dir, const char *name) {
        return volume_path(state_dir, name, "/_data");
}

static int look(const char *state_dir, const char *name, struct stat *ret) {
        _cleanup_free_ char *path = volume_files(state_dir, name);

        if (!path || !spec_volume_name_is_valid(slice_from(name)))
                return -ENOENT;
        return stat(path, ret) >= 0 && S_ISDIR(ret->st_mode) ? 0 : -ENOENT;
}

bool volume_exists(const char *state_dir, const char *name) {
        struct stat info;

        return look(state_dir, name, &info) >= 0;
}

static bool is_mirrored(const char *state_dir, const char *name) {
        _cleanup_free_ char *path = volume_path(state_dir, name, "/" VOLUME_MIRROR_FILE);

        return path && access(path, F_OK) == 0;
}

bool volume_is_home(const char *state_dir, const char *name) {
        _cleanup_free_ char *path = volume_path(state_dir, name, "/" VOLUME_GENERATION_FILE);

        return !path || access(path, F_OK) == 0 || is_mirrored(state_dir, name);
}

bool volume_has_old_data(const char *state_dir, const char *name) {
        _cleanup_free_ char *path = volume_path(state_dir, name, "/" VOLUME_OLD_DATA_FILE);

        return !path || access(path, F_OK) == 0;
}

WallUsec volume_created(const char *state_dir, const char *name) {
        _cleanup_free_ char *path = volume_path(state_dir, name, "");
        struct statx info = {0};

        if (path)
                (void)statx(AT_FDCWD, path, 0, STATX_BTIME | STATX_CTIME, &info);
        return (WallUsec)(info.stx_mask & STATX_BTIME ? info.stx_btime.tv_sec : info.stx_ctime.tv_sec) *
               (WallUsec)USEC_PER_SEC;
}

json_t *volume_labels(const char *state_dir, const char *name) {
        _cleanup_free_ char *path = volume_path(state_dir, name, "/labels.json");

        return path ? json_load_file(path, 0, NULL) : NULL;
}

json_t *volume_options(const char *state_dir, const char *name) {
        _cleanup_free_ char *path = volume_path(state_dir, name, "/options.json");

        return path ? json_load_file(path, 0, NULL) : NULL;
}

/* An empty object has no file. */
static int write_object(const char *folder, const char *name, const json_t *object, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/%s", folder, name), *text = json_dumps(object, JSON_COMPACT);

        if (path && json_object_size(object) == 0)
                return file_remove_tree(path, error);
        return path && text ? file_replace(path, 0600, slice_from(text), true, error) : -ENOMEM;
}

static void emit(Engine *engine, const char *action, const char *name) {
        engine_emit_event(engine, "volume", action, name, json_pack("{s:s}", "driver", "local"));
}

int volume_make(Engine *engine, const char *name, const json_t *labels, json_t *options, Error *error) {
        const char *state_dir = engine->settings->state_dir;
        _cleanup_free_ char *files = volume_files(state_dir, name), *folder = volume_path(state_dir, name, "");
        _cleanup_free_ char *unused = volume_path(state_dir, name, "/" VOLUME_UNUSED_FILE);
        _cleanup_free_ char *generation = volume_path(state_dir, name, "/" VOLUME_GENERATION_FILE);
        bool exists = volume_exists(state_dir, name);
        int r;

        if (strlen(name) == 1)
                return error_set(
                        error, -EINVAL,
                        "create %s: volume name is too short, names should be at least two alphanumeric characters",
                        name);
        if (!spec_volume_name_is_valid(slice_from(name)))
                return error_set(error, -EINVAL,
                                 "create %.128s: \"%.128s\" includes invalid characters for a local volume name, only "
                                 "\"[a-zA-Z0-9][a-zA-Z0-9_.-]\" are allowed. If you intended to pass a host directory, "
                                 "use absolute path",
                                 name, name);
        if (!unused || !generation)
                return -ENOMEM;
        if (exists && access(unused, F_OK) < 0)
                return 0;
        r = volume_options_check(options, error);
        if (r < 0)
                return error_prefix(error, r, "create %s", name);
        r = files && folder ? file_make_folder(folder, 0755, error) : -ENOMEM;
        if (r >= 0)
                r = write_object(folder, "labels.json", labels, error);
        if (r >= 0)
                r = write_object(folder, "options.json", options, error);
        if (r >= 0) /* new files must not pass for those that fleet has marked */
                r = file_remove_tree(exists ? unused : generation, error);
        if (r >= 0)
                r = file_make_folder(files, 0755, error); /* last: with it the volume exists */
        if (r >= 0)
                emit(engine, "create", name);
        return r;
}

int volume_make_anonymous(Engine *engine, json_t *labels, json_t *options, char **ret_name, Error *error) {
        json_t *marked = labels ? json_copy(labels) : json_object();
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_free_ char *name = NULL;
        uint8_t secret[32];
        int r;

        random_secret(secret, sizeof(secret));
        (void)encode_hex(&text, secret, sizeof(secret));
        name = buffer_steal_string(&text, NULL);
        (void)json_object_set_new(marked, VOLUME_ANONYMOUS_LABEL, json_string(""));
        r = name && marked ? volume_make(engine, name, marked, options, error) : -ENOMEM;
        json_decref(marked);
        if (r >= 0)
                *ret_name = take_ptr(name);
        return r;
}

int volume_list(const char *state_dir, StringList *ret, Error *error) {
        _cleanup_free_ char *path = volume_path(state_dir, "", "");
        _cleanup_(closedirp) DIR *folder = path ? opendir(path) : NULL;
        struct dirent *entry;
        int r = 0;

        if (!folder)
                return path ? error_set_errno(error, -errno, "cannot read %s", path) : -ENOMEM;
        while (r >= 0 && (entry = readdir(folder)))
                if (volume_exists(state_dir, entry->d_name))
                        r = string_list_add(ret, entry->d_name);
        string_list_sort(ret);
        return r;
}

void volume_sweep(const char *state_dir) {
        _cleanup_free_ char *path = volume_path(state_dir, "", "");
        _cleanup_(closedirp) DIR *folder = path ? opendir(path) : NULL;
        struct dirent *entry;

        while (folder && (entry = readdir(folder))) {
                _cleanup_free_ char *old = volume_path(state_dir, entry->d_name, "");

                if (old && str_starts_with(entry->d_name, OUTGOING))
                        (void)file_remove_tree(old, NULL);
        }
}

/* ---- on their way out ---- */

typedef struct Outgoing {
        uv_work_t work;
        StringList paths;
        uint64_t bytes;
        void (*done)(void *userdata, uint64_t bytes);
        void *userdata;
} Outgoing;

static Outgoing *outgoing_free(Outgoing *outgoing) {
        string_list_deinit(&outgoing->paths);
        free(outgoing);
        return NULL;
}

CLEANUP_DEFINE(Outgoing, outgoing_free)

static void remove_files(uv_work_t *work) {
        Outgoing *outgoing = container_of(work, Outgoing, work);

        for (size_t i = 0; i < outgoing->paths.length; i++) {
                _cleanup_free_ char *files = str_printf("%s/_data", outgoing->paths.items[i]);

                outgoing->bytes += files ? tree_size(files) : 0;
                (void)file_remove_tree(outgoing->paths.items[i], NULL); /* the next start tries again */
        }
}

static void on_removed(uv_work_t *work, int status) {
        Outgoing *outgoing = container_of(work, Outgoing, work);

        (void)status;
        if (outgoing->done)
                outgoing->done(outgoing->userdata, outgoing->bytes);
        outgoing_free(outgoing);
}

static int take_name(const char *state_dir, const char *name, Outgoing *outgoing, Error *error) {
        _cleanup_free_ char *from = volume_path(state_dir, name, ""), *to = NULL;
        uint64_t number;

        random_secret(&number, sizeof(number));
        to = str_printf("%s/volumes/" OUTGOING "%016llx", state_dir, (unsigned long long)number);
        if (!from || !to)
                return -ENOMEM;
        if (is_mirrored(state_dir, name))
                return error_set(error, -EBUSY,
                                 "remove %s: the volume is mirrored; \"faering volume remove\" deletes it", name);
        if (rename(from, to) < 0)
                return error_set_errno(error, -errno, "cannot remove the volume %s", name);
        return string_list_take(&outgoing->paths, take_ptr(to));
}

int volumes_remove(Engine *engine, const StringList *names, void (*done)(void *userdata, uint64_t bytes),
                   void *userdata, Error *error) {
        _cleanup_(outgoing_freep) Outgoing *outgoing = calloc(1, sizeof(*outgoing));
        int r = outgoing ? 0 : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < names->length; i++) {
                r = take_name(engine->settings->state_dir, names->items[i], outgoing, error);
                if (r >= 0)
                        emit(engine, "destroy", names->items[i]);
        }
        if (r >= 0) {
                outgoing->done = done;
                outgoing->userdata = userdata;
                r = uv_queue_work(engine->loop, &outgoing->work, remove_files, on_removed);
        }
        if (r >= 0)
                (void)take_ptr(outgoing);
        return r;
}
