/*
 * Finds the mounted files that a push lacks. A file that somebody has deleted from a folder is meant to go. But "git
 * archive" also leaves out what .gitignore names, makes an empty folder of a submodule, and may hold pointers of Git LFS.
 */
#include <errno.h>

#include "app/deploy-key/loss-internal.h"
#include "base/json.h"
#include "base/text.h"
#include "containers/dockerfile/ignore.h"
#include "fleet/unit/volume-name.h"

#define LFS_POINTER "dmVyc2lvbiBodHRwczovL2dpdC1sZnMu" /* how one begins, in a bundle's base64 */
#define SEND_IT "Commit it, or have the job make it and send \"tar -c --exclude=.git .\""

enum { GIT_FILE_MAX = 64 * 1024 };

static const char *shown(const LossCheck *check, const char *path) {
        return volume_contains(check->archive, path) && path[strlen(check->archive)] ? path + strlen(check->archive) + 1
                                                                                     : path;
}

/* What cannot be looked at counts as special. The draft reports that. */
static AppSource look(const LossCheck *check, const char *path) {
        AppSource source = {0};

        if (check->input.look(check->input.disk->userdata, path, &source, &(Error){0}) < 0)
                return (AppSource){.kind = APP_SOURCE_SPECIAL};
        return source;
}

static bool is_missing_or_empty(const LossCheck *check, const char *path) {
        const AppSource source = look(check, path);

        return source.kind == APP_SOURCE_MISSING || (source.kind == APP_SOURCE_FOLDER && source.entries == 0);
}

/* 1 if .gitmodules names the folder, and the archive has nothing in it. */
static int lacks_submodule(const LossCheck *check, const char *folder) {
        _cleanup_free_ char *path = str_printf("%s/.gitmodules", check->archive);
        _cleanup_free_ char *line = str_printf("path = %s\n", shown(check, folder));
        _cleanup_buffer_ Buffer text = BUFFER_INIT_LIMIT(GIT_FILE_MAX);

        if (!path || !line)
                return -ENOMEM;
        return check->input.disk->read(check->input.disk->userdata, path, &text) == 0 && strstr(text_of(&text), line) &&
               is_missing_or_empty(check, folder);
}

/* ---- .gitignore ---- */

/* Writes a line as a pattern of .dockerignore. In git, one without an inner slash matches at any depth. */
static int add_pattern(Slice folder, Slice line, StringList *patterns) {
        const bool is_exception = line.length > 0 && line.data[0] == '!';
        const char *joint = "/**/";

        line = slice_trim((Slice){line.data + is_exception, line.length - is_exception});
        if (line.length > 0 && line.data[line.length - 1] == '/')
                line.length--;
        if (line.length == 0 || line.data[0] == '#')
                return 0;
        if (memchr(line.data, '/', line.length))
                joint = line.data[0] == '/' ? "" : "/";
        return string_list_take(patterns, str_printf("%s%.*s%s%.*s", is_exception ? "!" : "", (int)folder.length - 1,
                                                     folder.data + 1, joint, (int)line.length, line.data));
}

static int read_patterns(const ComposeDisk *disk, Slice folder, StringList *patterns) {
        _cleanup_free_ char *path = str_printf("%.*s/.gitignore", (int)folder.length, folder.data);
        _cleanup_buffer_ Buffer text = BUFFER_INIT_LIMIT(GIT_FILE_MAX);
        Slice rest, line;

        if (!path)
                return -ENOMEM;
        if (disk->read(disk->userdata, path, &text) < 0)
                return 0;
        for (rest = buffer_text(&text); rest.length > 0 && slice_split(&rest, '\n', &line);)
                if (add_pattern(folder, line, patterns) < 0)
                        return -ENOMEM;
        return 0;
}

int loss_find_ignored(const LossCheck *check, const char *path) {
        _cleanup_string_list_ StringList patterns = {0};

        for (size_t length = strlen(check->archive); volume_contains(check->archive, path) && path[length];) {
                _cleanup_free_ char *part = NULL;

                if (read_patterns(check->input.disk, (Slice){path, length}, &patterns) < 0)
                        return -ENOMEM;
                length += 1 + strcspn(path + length + 1, "/");
                part = strndup(path, length);
                if (!part)
                        return -ENOMEM;
                if (ignore_matches(&patterns, part + 1))
                        return (int)length;
        }
        return 0;
}

/* ---- mounts ---- */

/* The relative bind through which the wanted service gets this path, or NULL. */
static const json_t *find_bind(const LossPair *pair, const char *inside) {
        const json_t *mount, *best = NULL;
        size_t i;

        json_array_foreach (json_object_get(pair->model, "volumes"), i, mount)
                if (volume_contains(json_text(mount, "target"), inside) &&
                    strlen(json_text(mount, "target")) > strlen(json_text(best, "target")))
                        best = mount;
        if (!str_equals(json_text(best, "type"), "bind") || !compose_bind_is_relative(pair->check->input.project, best))
                return NULL;
        return best;
}

/* A file that differs, and the relative bind that it comes through. */
typedef struct Mounted {
        const char *source; /* of the bind; NULL: there is none */
        char *path;         /* in the archive */
        bool is_data;       /* for the wanted service, as each missing or empty source is */
} Mounted;

static void mounted_deinit(Mounted *file) {
        free(file->path);
}

/* For a phrase "file PATH" with that ending. What lies in the service's data stays there, whatever the archive has. */
static int find_mounted(const LossPair *pair, const char *phrase, const char *ending, Mounted *ret) {
        const json_t *best;
        _cleanup_free_ char *inside = NULL;

        if (!str_starts_with(phrase, "file /") || !str_ends_with(phrase, ending))
                return 0;
        inside = strndup(phrase + strlen("file "), strlen(phrase) - strlen("file ") - strlen(ending));
        if (!inside)
                return -ENOMEM;
        best = find_bind(pair, inside);
        if (!best || pairs_has(&pair->running.service->data, json_text(best, "target")))
                return 0;
        *ret = (Mounted){json_text(best, "source"),
                         str_printf("%s%s", json_text(best, "source"), inside + strlen(json_text(best, "target"))),
                         pairs_has(&pair->wanted.service->data, json_text(best, "target"))};
        return ret->path ? 0 : -ENOMEM;
}

/* Above 0 if the job makes ignored files itself. Their names often change with each build. */
static int brings_ignored(const LossPair *pair) {
        for (size_t i = 0; i < json_array_size(pair->phrases); i++) {
                _cleanup_(mounted_deinit) Mounted file = {0};
                int r;

                if (find_mounted(pair, json_item(pair->phrases, i), " (new)", &file) < 0)
                        return -ENOMEM;
                r = file.source ? loss_find_ignored(pair->check, file.path) : 0;
                if (r != 0)
                        return r;
        }
        return 0;
}

static bool is_litter(const char *path) {
        return strstr(path, "/__pycache__") || str_ends_with(path, "/.DS_Store") || str_ends_with(path, ".swp") ||
               str_ends_with(path, "~");
}

static int refuse_file(const LossPair *pair, const char *path) {
        return loss_refuse(pair->check,
                           str_printf("%s would lose %s, which the archive lacks", pair->wanted.service->name,
                                      shown(pair->check, path)),
                           str_printf(SEND_IT LOSS_IF_MEANT, pair->check->app->name));
}

static int check_removed(const LossPair *pair, const char *phrase, bool minds_ignored) {
        _cleanup_(mounted_deinit) Mounted file = {0};
        int length, r;

        if (find_mounted(pair, phrase, " (removed)", &file) < 0)
                return -ENOMEM;
        if (!file.source)
                return 0;
        if (file.is_data && is_missing_or_empty(pair->check, file.source))
                return refuse_file(pair, file.source);
        length = minds_ignored && !is_litter(file.path) ? loss_find_ignored(pair->check, file.path) : 0;
        if (length < 0)
                return length;
        if (length > 0) {
                file.path[length] = '\0';
                return is_missing_or_empty(pair->check, file.path) ? refuse_file(pair, file.path) : 0;
        }
        *strrchr(file.path, '/') = '\0';
        r = lacks_submodule(pair->check, file.path);
        return r > 0 ? refuse_file(pair, file.path) : r;
}

/* A large folder is not in the bundle, so only the notes say what it had. */
static int check_uploaded(const LossPair *pair, const char *inside) {
        const json_t *mount = find_bind(pair, inside);
        _cleanup_free_ char *path = NULL;
        int r;

        if (!mount || !json_flag(mount, "read_only"))
                return 0;
        path = str_printf("%s%s", json_text(mount, "source"), inside + strlen(json_text(mount, "target")));
        if (!path)
                return -ENOMEM;
        if (is_litter(path) || !is_missing_or_empty(pair->check, path))
                return 0;
        r = lacks_submodule(pair->check, path);
        if (r != 0)
                return r < 0 ? r : refuse_file(pair, path);
        r = loss_find_ignored(pair->check, path);
        if (r <= 0)
                return r;
        path[r] = '\0';
        return look(pair->check, path).kind == APP_SOURCE_MISSING ? refuse_file(pair, path) : 0;
}

static int check_pointers(const LossPair *pair) {
        const json_t *file, *old;
        size_t i;

        json_array_foreach (pair->wanted.files, i, file) {
                if (!str_starts_with(json_text(file, "data"), LFS_POINTER))
                        continue;
                old = json_find(pair->running.files, "path", json_text(file, "path"));
                if (old && !str_starts_with(json_text(old, "data"), LFS_POINTER))
                        return loss_refuse(
                                pair->check,
                                str_printf("%s would get pointers of Git LFS in place of its files",
                                           pair->wanted.service->name),
                                strdup("Have the job run \"git lfs pull\", and send \"tar -c --exclude=.git .\""));
        }
        return 0;
}

int loss_check_files(const LossPair *pair) {
        const int brings = pair->author == INPUTS_OF_KEY ? 1 : brings_ignored(pair);

        if (brings < 0)
                return brings;
        for (size_t i = 0; i < json_array_size(pair->phrases); i++) {
                const int r = check_removed(pair, json_item(pair->phrases, i), brings == 0);

                if (r < 0)
                        return r;
        }
        for (size_t i = 0; i < pair->running.service->inputs.uploaded.length; i++) {
                const int r = check_uploaded(pair, pair->running.service->inputs.uploaded.items[i]);

                if (r < 0)
                        return r;
        }
        return check_pointers(pair);
}

int loss_check_secrets(const LossCheck *check) {
        static const char *const kinds[] = {"configs", "secrets"};
        const ComposeProject *project = check->input.project;
        const json_t *declared;
        const char *name;

        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
                json_object_foreach (json_object_get(project->model, kinds[i]), name, declared) {
                        const char *path = json_text(declared, "file");
                        Error placed;

                        if (!volume_contains(check->archive, path) || look(check, path).kind != APP_SOURCE_MISSING)
                                continue;
                        (void)compose_refuse(project, declared, "file", &placed, "%s does not exist in the archive",
                                             shown(check, path));
                        if (loss_refuse(check, strdup(placed.text),
                                        str_printf("Write \"environment: NAME\" instead, and let an administrator "
                                                   "store the content with "
                                                   "\"faering app env set %s --if-missing NAME\"",
                                                   check->app->name)) < 0)
                                return -ENOMEM;
                }
        return 0;
}
