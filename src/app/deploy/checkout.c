/* Asks git about a project, and keeps a project from taking over the application of another. */
#include "app/deploy/checkout.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "app/deploy/engine.h"
#include "app/deploy/git.h"
#include "app/model/databases.h"
#include "base/deploy-keys.h"
#include "base/encode.h"
#include "base/json.h"
#include "base/path.h"
#include "base/text.h"
#include "os/caller-link.h"
#include "os/caller.h"
#include "os/file.h"

enum { OUTPUT_MAX = 1 << 16 };

void checkout_deinit(Checkout *checkout) {
        origin_deinit(&checkout->origin);
}

/* JSON takes only UTF-8, and a control character must not reach another user's terminal. */
static void make_printable(char *text) {
        const bool is_valid = utf8_is_valid(slice_from(text));

        for (; *text; text++)
                if ((unsigned char)*text < ' ' || *text == '\x7f' || (!is_valid && (unsigned char)*text > '~'))
                        *text = '?';
}

char *checkout_name_folder(const char *directory) {
        char host[HOST_NAME_MAX + 1] = "", *folder;

        (void)gethostname(host, sizeof(host) - 1);
        folder = str_printf("%s:%s", caller_get() ? caller_get()->host : host, directory);
        if (folder)
                make_printable(folder);
        return folder;
}

/* The script gives the newest few as "TIME NAME". */
static int64_t find_newest_of_caller(const ComposeProject *project) {
        Slice rest = buffer_text(&caller_link_ask(OUTPUT_MAX, "newest %s", project->directory)->body), line, time;
        uint64_t newest = 0, seconds;

        while (slice_split(&rest, '\n', &line)) {
                _cleanup_free_ char *name = slice_split(&line, ' ', &time) && line.data ? slice_dup(line) : NULL;

                if (name && name[0] != '.' && !string_list_contains(&project->files, name) &&
                    str_parse_u64(time, INT64_MAX, &seconds) == 0)
                        newest = max_of(newest, seconds);
        }
        return (int64_t)newest;
}

/*
 * Files from "git archive" have the time of their commit, and copied ones that of the copy. People edit the Compose files
 * and .env of an old folder, so those do not count. The folder may be large, so only its top counts.
 */
static int64_t find_newest(const ComposeProject *project) {
        DIR *folder = opendir(project->directory);
        int64_t newest = 0;

        if (!folder)
                return 0;
        for (const struct dirent *entry = readdir(folder); entry; entry = readdir(folder)) {
                struct stat about;

                if (entry->d_name[0] == '.' || string_list_contains(&project->files, entry->d_name))
                        continue;
                if (fstatat(dirfd(folder), entry->d_name, &about, AT_SYMLINK_NOFOLLOW) == 0)
                        newest = max_of(newest, (int64_t)about.st_mtime);
        }
        (void)closedir(folder);
        return newest;
}

int checkout_read(const App *app, const Project *project, Checkout *checkout) {
        _cleanup_free_ char *remotes = NULL, *listing = NULL;
        Origin *origin = &checkout->origin;
        Slice rest, line, key;

        checkout->directory = project->compose.directory;
        origin->folder = checkout_name_folder(checkout->directory);
        if (!origin->folder)
                return app_out_of_memory(app);
        git_ask_ahead(checkout->directory);
        checkout->newest = (caller_get() ? find_newest_of_caller : find_newest)(&project->compose);
        origin->path = git_ask(checkout->directory, GIT_PREFIX, NULL, NULL);
        if (!origin->path)
                return 0;
        make_printable(origin->path);
        listing = git_ask(checkout->directory, GIT_COMMIT, NULL, NULL);
        checkout->commit = commit_from_listing(slice_from(listing ?: ""));
        checkout->commit.is_dirty = *checkout->commit.id && git_has_changes(checkout->directory);
        remotes = git_ask(checkout->directory, GIT_REMOTES, NULL, NULL);
        for (rest = slice_from(remotes ?: ""); slice_split(&rest, '\n', &line);)
                if (slice_split(&line, ' ', &key) && line.data && origin_add_remote(origin, line) < 0)
                        return app_out_of_memory(app);
        return 0;
}

int checkout_read_archive(const App *app, Checkout *checkout) {
        _cleanup_buffer_ Buffer listing = BUFFER_INIT;

        if (file_read(DEPLOY_KEY_COMMIT, OUTPUT_MAX, &listing, &(Error){0}) >= 0)
                checkout->commit = commit_from_listing(buffer_text(&listing));
        checkout->commit.is_dirty = *checkout->commit.id && access(DEPLOY_KEY_DIRTY, F_OK) == 0;
        checkout->origin.folder = strdup("");
        return checkout->origin.folder ? 0 : app_out_of_memory(app);
}

static bool descends(const Checkout *checkout, const char *commit, const char *ancestor) {
        _cleanup_free_ char *found = git_ask(checkout->directory, GIT_ANCESTOR, ancestor, commit);

        return found;
}

/* An archive has no history, and a shallow clone lacks most of it. Then only the times of the commits can tell. */
Kinship checkout_compare(const Checkout *checkout, const Commit *commit) {
        const Commit *own = &checkout->commit;
        const bool is_older = own->time > 0 && own->time < commit->time;
        _cleanup_free_ char *is_shallow = NULL;

        if (!*own->id || !*commit->id)
                return KINSHIP_UNKNOWN;
        if (str_equals(own->id, commit->id))
                return KINSHIP_CONTAINS;
        if (!checkout->directory)
                return is_older ? KINSHIP_OLDER : KINSHIP_UNKNOWN;
        if (descends(checkout, own->id, commit->id))
                return KINSHIP_CONTAINS;
        if (is_older || descends(checkout, commit->id, own->id))
                return KINSHIP_OLDER;
        is_shallow = git_ask(checkout->directory, GIT_SHALLOW, NULL, NULL);
        return str_equals(is_shallow ?: "", "false") ? KINSHIP_LACKS : KINSHIP_UNKNOWN;
}

/* ---- another project ---- */

static void list_removed(const App *app, const Project *project, Buffer *to) {
        version_foreach (app->state.current ?: app->state.pending, service)
                if (!version_service(project->draft.version, service->name) &&
                    !string_list_contains(&project->compose.disabled, service->name))
                        text_list(to, service->name);
}

static int list_volumes(App *app, Buffer *to) {
        json_auto_t *all = NULL;
        const json_t *volume;
        size_t i;

        if (app_get_volumes(app, &all) != 0)
                return UI_FAILED;
        json_array_foreach (json_object_get(all, "volumes"), i, volume)
                if (application_names_volume(&app->state, json_text(volume, "name")))
                        text_list(to, json_text(volume, "name"));
        return 0;
}

static void describe_origin(const Origin *origin, bool by_git, Buffer *to) {
        if (!by_git)
                (void)buffer_printf(to, "the folder %s", origin->folder);
        else if (origin->path && *origin->path)
                (void)buffer_printf(to, "%s in the repository %s", origin->path, origin->remotes.items[0]);
        else
                (void)buffer_printf(to, "the repository %s", origin->remotes.items[0]);
}

static int check_stranger(App *app, const Project *project, const Origin *own, bool by_git) {
        _cleanup_buffer_ Buffer theirs = BUFFER_INIT, ours = BUFFER_INIT, names = BUFFER_INIT;
        const char *harm = "remove the services ";

        list_removed(app, project, &names);
        if (by_git && buffer_length(&names) == 0) {
                if (list_volumes(app, &names) != 0)
                        return UI_FAILED;
                harm = buffer_length(&names) > 0 ? "take the volumes " : "replace its services";
        }
        if (buffer_length(&names) == 0 && (!by_git || !application_latest(&app->state)))
                return 0;
        describe_origin(&app->state.head.options.origin, by_git, &theirs);
        describe_origin(own, by_git, &ours);
        return ui_fail(
                app->ui,
                "the application %s was deployed from %s. This is %s, and it would %s%s. Nothing was changed: if it "
                "is another project, give it a name of its own with --name. If it is the same, add \"--name %s\"",
                app->name, text_of(&theirs), text_of(&ours), harm, text_of(&names), app->name);
}

/* ---- the same project at another place ---- */

static bool has_object(const Checkout *checkout, const char *prefix, const char *name) {
        _cleanup_free_ char *object = str_printf("%s%s", prefix, name);
        _cleanup_free_ char *found =
                object && *checkout->commit.id ? git_ask(checkout->directory, GIT_OBJECT, object, NULL) : NULL;

        return found;
}

static bool has_deployed_commit(const Checkout *checkout, const Version *deployed) {
        return deployed && *deployed->commit.id && has_object(checkout, "", deployed->commit.id);
}

/* A repository keeps its name when it moves to another host or owner. */
static bool has_same_repository_name(const Origin *a, const Origin *b) {
        for (size_t i = 0; i < a->remotes.length; i++)
                for (size_t k = 0; k < b->remotes.length; k++)
                        if (str_equals(path_base_name(a->remotes.items[i]), path_base_name(b->remotes.items[k])))
                                return true;
        return false;
}

/* Whether the file has nothing new, or keeps most services. Many projects have the same databases, so these alone say nothing. */
static bool resembles(const Project *project, const Version *deployed) {
        json_t *services = json_object_get(project->compose.model, "services"), *model;
        size_t kept = 0, programs = 0;
        const char *name;

        json_object_foreach (services, name, model) {
                const Service *old = version_service(deployed, name);
                const char *image = json_text(model, "image");

                if (!old || !((old->image.is_built && json_object_get(model, "build")) ||
                              slice_equals(database_short_name(old->image.name), database_short_name(image))))
                        continue;
                kept++;
                programs += !database_find(image);
        }
        return !deployed || kept == json_object_size(services) || (programs > 0 && 2 * kept > deployed->n_services);
}

static bool has_only_moved(const App *app, const Project *project, const Checkout *checkout, OriginMatch match) {
        const Origin *stored = &app->state.head.options.origin, *own = &checkout->origin;
        const Version *deployed = app->state.current ?: app->state.pending;

        if (match == ORIGIN_OTHER_FOLDER)
                return resembles(project, deployed);
        /* One repository can have several projects, so the earlier folder must be gone. */
        if (!str_equals(stored->path ?: "", own->path))
                return has_deployed_commit(checkout, deployed) && !has_object(checkout, "HEAD:", stored->path ?: "") &&
                       resembles(project, deployed);
        if (has_deployed_commit(checkout, deployed))
                return true;
        return (str_equals(stored->folder, own->folder) || has_same_repository_name(stored, own)) &&
               resembles(project, deployed);
}

bool checkout_has_file(const Checkout *checkout, const char *path) {
        return has_object(checkout, "HEAD:./", path);
}

int checkout_claim(App *app, const Project *project, const Checkout *checkout) {
        Origin *stored = &app->state.head.options.origin;
        const OriginMatch match = origin_compare(stored, &checkout->origin);

        if (match != ORIGIN_SAME && !project->compose.is_named && !has_only_moved(app, project, checkout, match)) {
                if (check_stranger(app, project, &checkout->origin, match == ORIGIN_OTHER_PROJECT) != 0)
                        return UI_FAILED;
                if (match == ORIGIN_OTHER_PROJECT) /* nothing is left of that one */
                        origin_deinit(stored);
        }
        return origin_merge(stored, &checkout->origin) < 0 ? app_out_of_memory(app) : 0;
}
