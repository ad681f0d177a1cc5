/*
 * Reads the files of a service into the entries of its bundle. An equal project gives the running bundle again on every computer.
 *
 * So the bundle is made twice. The first attempt takes all that it may from the running version. Only if the result still
 * differs does the second bring the source's own owners, and new notes on where they are from. app/draft/owners.h has the rules.
 */
#include <errno.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "app/deploy/project.h"
#include "app/deploy/service-user.h"
#include "app/deploy/upload.h"
#include "app/draft/diff.h"
#include "base/json.h"
#include "client/fleet/gather.h"
#include "fleet/unit/volume-name.h"
#include "os/caller.h"

typedef struct Gathering {
        const Ui *ui;
        Project *project;
        Service *service;
        const Service *old; /* may be NULL */
        json_t *work;       /* borrowed from the draft */
        json_t *earlier;    /* the running container.json; may be NULL */
        FilesGathered read; /* as the source has them */
        OwnersCase owners;

        /* Of the last attempt: */
        json_t *container;
        OwnersOutcome outcome;
} Gathering;

static void gathering_deinit(Gathering *gathering) {
        json_decref(gathering->earlier);
        json_decref(gathering->read.files);
        json_decref(gathering->container);
        json_decref(gathering->outcome.entries);
}

/* As files_gather(), for a file or folder of an edition. */
static int gather_shipped(FilesGathered *gathered, const Edition *edition, const char *inside, const char *path,
                          Error *error) {
        if (!edition_find(edition, inside))
                return error_set(error, -ENOENT, COMPOSE_SHIPPED "%s/%s does not exist", edition->name, inside);
        edition_foreach (edition, entry) {
                const char *rest = edition_entry_below(entry, inside);
                _cleanup_free_ char *below = rest ? str_printf("%s%s%s", path, *rest ? "/" : "", rest) : NULL;
                const unsigned mode = edition_entry_mode(entry);
                int r;

                if (!rest)
                        continue;
                if (!below)
                        return error_set(error, -ENOMEM, "out of memory");
                if (entry->kind == EDITION_FOLDER)
                        r = files_gather_folder(gathered, below, mode, error);
                else
                        r = files_gather_text(gathered, buffer_text(&entry->content), below, mode, 0, 0, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* `item` is one of the "files" of the service's work. */
static int read_source(Gathering *gathering, const json_t *item, Error *error) {
        const char *source = json_text(item, "source"), *path = json_text(item, "path"), *inside;
        const Edition *edition = editions_locate(gathering->project->editions, source, &inside);
        const json_t *text = json_object_get(item, "text");

        if (text)
                return files_gather_text(&gathering->read, json_as_slice(text), path, 0, 0, 0, error);
        if (edition)
                return gather_shipped(&gathering->read, edition, inside, path, error);
        return files_gather(&gathering->read, source, path, error);
}

static int read_sources(Gathering *gathering, Error *error) {
        const char *directory = gathering->project->compose.directory;
        const char *application = json_text(json_object_get(gathering->work, "container"), "application");
        struct stat status = {0};
        json_t *item;
        size_t i;
        int r;

        if (gathering->project->has_owners && stat(directory, &status) < 0)
                return error_set_errno(error, -errno, "cannot read %s", directory);
        gathering->owners.checkout = (Owner){status.st_uid, status.st_gid};
        json_array_foreach (json_object_get(gathering->work, "files"), i, item) {
                r = read_source(gathering, item, error);
                if (r < 0)
                        return r;
        }
        gathering->owners.entries = gathering->read.files;
        json_array_foreach (json_object_get(gathering->work, "uploads"), i, item) {
                r = app_name_upload(application, item, gathering->owners.checkout, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* ---- one attempt ---- */

/* The mark stays for as long as the files do, so that the next deploy without the option restarts nothing. */
static int mark_cleaning(json_t *container, Service *service, const Service *old, bool deletes) {
        json_t *seeds = json_object_get(container, "seeds"), *seed;
        json_auto_t *files = json_pack("[O, s]", seeds, json_text(container, "files"));
        char digest[APP_DIGEST_TEXT];
        size_t i;

        if (!files || app_digest_json(files, digest) < 0)
                return -ENOMEM;
        if (!deletes && (!old || !str_equals(old->cleaned, digest)))
                return 0;
        json_array_foreach (seeds, i, seed)
                if (!json_flag(seed, "mirror") && (json_object_set(seed, "clean", json_true()) < 0 ||
                                                   keep_text(&service->room, digest, &service->cleaned) < 0))
                        return -ENOMEM;
        return 0;
}

/* Any change of container.json gives a new container. This mark stays, too. */
static int mark_recreation(json_t *container, Service *service, const Service *old) {
        if (service->recreated == 0 && old)
                service->recreated = old->recreated;
        return service->recreated > 0 ? json_object_set_new(container, "recreated", json_integer(service->recreated))
                                      : 0;
}

/* `may_borrow`: an upload with the same files as in the running version gets the name that it has there. */
static int add_seeds(Gathering *gathering, bool may_borrow) {
        const OwnersSource source = gathering->owners.source;
        json_t *upload;
        size_t i;

        json_array_foreach (json_object_get(gathering->work, "uploads"), i, upload) {
                const char *own = json_text(upload, source == OWNERS_NONE ? "byModes" : "byRights");
                const char *name = (may_borrow ? owners_find_upload(gathering->earlier, upload, source) : NULL) ?: own;
                const bool is_borrowed = !str_equals(name, own);

                gathering->outcome.has_yielded |=
                        source == OWNERS_YIELDING && is_borrowed && gathering->owners.given.uid <= 0;
                if (json_object_update_new(upload,
                                           json_pack("{s:s, s:b}", "incoming", name, "isRunning", is_borrowed)) < 0 ||
                    json_array_append_new(json_object_get(gathering->container, "seeds"),
                                          json_pack("{s:s, s:s, s:b}", "incoming", name, "to", json_text(upload, "to"),
                                                    "mirror", json_flag(upload, "mirror"))) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Makes the entries by `gathering->owners`, and container.json without its notes. */
static int attempt(Gathering *gathering, bool may_borrow) {
        char digest[APP_DIGEST_TEXT];
        json_t *container;

        json_decref(take_ptr(gathering->outcome.entries));
        json_decref(gathering->container);
        container = gathering->container = json_deep_copy(json_object_get(gathering->work, "container"));
        if (!container || owners_settle(&gathering->owners, &gathering->outcome) < 0)
                return -ENOMEM;
        /* With this digest, a change of files alone gives a new container, too. */
        if (gathering->read.files && (app_digest_json(gathering->outcome.entries, digest) < 0 ||
                                      json_object_set_new(container, "files", json_string(digest)) < 0))
                return -ENOMEM;
        if (add_seeds(gathering, may_borrow) < 0 ||
            mark_cleaning(container, gathering->service, gathering->old, gathering->project->deletes_files) < 0 ||
            mark_recreation(container, gathering->service, gathering->old) < 0)
                return -ENOMEM;
        return 0;
}

/*
 * 1: the running bundle will do. Neither another checkout nor an upgrade restarts a service by itself, so the notes in
 * container.json change only together with something else.
 */
static int try_running(Gathering *gathering) {
        static const char *const notes[] = {"owners", "modes", "user", "folders", "uploads"};
        const char *cleaned = gathering->service->cleaned;

        if (gathering->project->has_owners && str_equals(json_text(gathering->earlier, "owners"), APP_NO_OWNERS))
                gathering->owners.source = OWNERS_YIELDING;
        if (attempt(gathering, true) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(notes); i++) {
                json_t *note = json_object_get(gathering->earlier, notes[i]);

                if (note && json_object_set(gathering->container, notes[i], note) < 0)
                        return -ENOMEM;
        }
        if (json_equal(gathering->container, gathering->earlier))
                return 1;
        gathering->service->cleaned = cleaned;
        return 0;
}

/* ---- the service's user ---- */

/* The script has full access and no owners. What it brings anew is for the service's user, as with Docker Desktop. */
static bool gives_to_user(const Project *project) {
        return !project->has_owners && project->app && !project->app->key;
}

static bool has_overlap(json_t *folders, const char *place) {
        const json_t *value;
        const char *own;

        json_object_foreach (folders, own, value)
                if (volume_contains(own, place) || volume_contains(place, own))
                        return true;
        return false;
}

static bool has_place(const App *app, const Service *service, const char *place) {
        const AppName volume = app_folder_volume(app->name);

        for (size_t i = 0; service && i < service->data.values.length; i++) {
                const char *source = service->data.values.items[i];

                if (volume_contains(volume.text, source) && str_equals(source + strlen(volume.text) + 1, place))
                        return true;
        }
        return false;
}

/* Adds the folders of `other` that it writes to, or else those that it only reads. 0 or UI_FAILED. */
static int claim_folders(const Gathering *gathering, const Service *other, bool writes, json_t *folders) {
        json_t *work = json_object_get(gathering->project->draft.work, other->name);
        App *app = gathering->project->app;
        const json_t *value;
        const char *place;

        json_object_foreach (json_object_get(work, "folders"), place, value) {
                const Owner first = owner_read(json_object_get(folders, place));
                Owner user;

                if (json_is_true(value) != writes || !has_overlap(json_object_get(gathering->work, "folders"), place))
                        continue;
                if (app_find_service_user(app, other, work, &user) != 0)
                        return UI_FAILED;
                if (user.uid <= 0 || user.uid == first.uid)
                        continue;
                if (first.uid < 0 && json_object_set_new(folders, place, owner_write(user)) < 0)
                        return app_out_of_memory(app);
                if (first.uid > 0 && writes && other == gathering->service && !has_place(app, gathering->old, place))
                        app_warn(
                                app,
                                "%s runs as user %lld, and shares a folder that will belong to user %lld. If it cannot "
                                "write there, give both services the same \"user\", or run \"chmod -R a+rwX\" on the "
                                "folder",
                                other->name, (long long)user.uid, (long long)first.uid);
        }
        return 0;
}

/* Whichever service starts first makes a shared folder, so all of them must name the same owner. 0 or UI_FAILED. */
static int note_folders(Gathering *gathering) {
        json_auto_t *folders = json_object();

        for (int writes = 1; writes >= 0; writes--)
                version_foreach (gathering->project->draft.version, other)
                        if (claim_folders(gathering, other, writes, folders) != 0)
                                return UI_FAILED;
        if (json_object_size(folders) > 0 && json_object_set(gathering->container, "folders", folders) < 0)
                return app_out_of_memory(gathering->project->app);
        return 0;
}

static const char *user_setting(const json_t *container) {
        return json_text(json_object_get(container, "create"), "User");
}

static void warn_of_other_user(const Gathering *gathering, Owner user) {
        const Owner given = gathering->owners.given;
        const char *name = gathering->service->name, *place;
        App *app = gathering->project->app;
        const json_t *writes;
        bool has_data = false;

        json_object_foreach (json_object_get(gathering->work, "folders"), place, writes)
                has_data |= json_is_true(writes) && has_place(app, gathering->old, place);
        if (!has_data || user.uid <= 0 || user.uid == given.uid ||
            (given.uid < 0 && str_equals(user_setting(gathering->container), user_setting(gathering->earlier))))
                return;
        app_warn(
                app,
                "%s now runs as user %lld, and the data in its folders keeps its owners. If it cannot write there, run "
                "\"faering app run --user 0 --entrypoint chown %s %s -- -R %lld PATH\"",
                name, (long long)user.uid, app->name, name, (long long)user.uid);
}

/* Sets `user` for the script, and ends what it has given if a checkout brings another user. 0 or UI_FAILED. */
static int settle_user(Gathering *gathering) {
        const Project *project = gathering->project;
        const bool has_files = gathering->outcome.has_owners || json_object_get(gathering->work, "folders");
        OwnersCase *owners = &gathering->owners;
        Owner user = OWNER_UNKNOWN;

        if (has_files && (gives_to_user(project) || (project->has_owners && owners->given.uid > 0)) &&
            app_find_service_user(project->app, gathering->service, gathering->work, &user) != 0)
                return UI_FAILED;
        if (gives_to_user(project)) {
                owners->user = user;
                warn_of_other_user(gathering, user);
        }
        if (!has_files ||
            (project->has_owners && (owners->given.uid == 0 || (user.uid >= 0 && user.uid != owners->given.uid))))
                owners->given = OWNER_UNKNOWN;
        return 0;
}

/* ---- the notes ---- */

/* The checkout is known by its computer and its folder. */
static json_t *name_checkout(const Project *project) {
        char host[HOST_NAME_MAX + 1] = "", digest[APP_DIGEST_TEXT];
        _cleanup_free_ char *place = NULL;

        (void)gethostname(host, sizeof(host) - 1);
        place = str_printf("%s:%s", caller_get() ? caller_get()->host : host, project->compose.directory);
        return place && app_digest(slice_from(place), digest) == 0 ? json_string(digest) : NULL;
}

/* The files of an upload cannot be read back. A source without owners passes on what a checkout has chosen. */
static int note_uploads(Gathering *gathering) {
        const json_t *earlier = json_object_get(gathering->earlier, "uploads"), *upload;
        json_auto_t *notes = json_object();
        size_t i;

        json_array_foreach (json_object_get(gathering->work, "uploads"), i, upload) {
                const char *to = json_text(upload, "to");
                const json_t *chooser = gathering->project->has_owners ? upload : json_object_get(earlier, to);

                if (json_object_set_new(notes, to,
                                        json_pack("{s:s, s:s}", "byModes", json_text(upload, "byModes"), "chosen",
                                                  json_text(chooser, "chosen"))) < 0)
                        return -ENOMEM;
        }
        return json_object_size(notes) > 0 && json_object_set(gathering->container, "uploads", notes) < 0 ? -ENOMEM : 0;
}

static int note_source(Gathering *gathering) {
        const Project *project = gathering->project;
        const Owner user = gathering->owners.user.uid >= 0 ? gathering->owners.user : gathering->owners.given;
        json_t *container = gathering->container;
        const bool has_seeds = json_array_size(json_object_get(container, "seeds")) > 0;

        if (!project->has_owners && (has_seeds || gathering->outcome.has_owners) &&
            json_object_set_new(container, "owners", json_string(APP_NO_OWNERS)) < 0)
                return -ENOMEM;
        if (has_seeds && (project->has_owners || gives_to_user(project)) &&
            json_object_set_new(container, project->has_owners ? "owners" : "modes", name_checkout(project)) < 0)
                return -ENOMEM;
        if (user.uid >= 0 && json_object_set_new(container, "user", owner_write(user)) < 0)
                return -ENOMEM;
        return note_uploads(gathering);
}

/* ---- the bundle ---- */

/* 0 or UI_FAILED. */
static int settle(Gathering *gathering) {
        const Project *project = gathering->project;
        const OwnersSource source = project->has_owners ? OWNERS_OWN : OWNERS_NONE;
        int r;

        gathering->owners.source = source;
        r = try_running(gathering);
        if (r < 0)
                return ui_fail(gathering->ui, "out of memory");
        if (r > 0 && gathering->outcome.has_yielded)
                app_advise(project->app,
                           "The files of %s keep their owners and modes, since the running version came from a push or "
                           "the script. If it needs yours, add --recreate.",
                           gathering->service->name);
        if (r > 0)
                return 0;
        gathering->owners.source = source;
        if (settle_user(gathering) != 0)
                return UI_FAILED;
        if (attempt(gathering, source == OWNERS_NONE) < 0 || note_source(gathering) < 0)
                return ui_fail(gathering->ui, "out of memory");
        return gives_to_user(project) ? note_folders(gathering) : 0;
}

/* Adds container.json to the entries, and puts both into the draft. */
static int finish(Gathering *gathering, Error *error) {
        FilesGathered all = {.files = gathering->outcome.entries, .bytes = gathering->read.bytes};
        _cleanup_free_ char *text = json_dumps(gathering->container, JSON_COMPACT | JSON_SORT_KEYS);
        const int r = text ? files_gather_text(&all, slice_from(text), "container.json", 0600, 0, 0, error) : -ENOMEM;

        if (r < 0)
                return r;
        /* The draft's networks share their bodies with its container, so the members that are there already stay. */
        if (json_object_update_missing(json_object_get(gathering->work, "container"), gathering->container) < 0 ||
            json_object_set(json_object_get(gathering->work, "container"), "seeds",
                            json_object_get(gathering->container, "seeds")) < 0)
                return -ENOMEM;
        return json_object_set(gathering->work, "bundle", all.files) < 0 ? -ENOMEM : 0;
}

int project_gather(const Ui *ui, Project *project, Service *service, const Service *old, json_t **ret_files) {
        const json_t *running = json_object_get(project->earlier, service->name);
        json_t *work = json_object_get(project->draft.work, service->name);
        _cleanup_(gathering_deinit) Gathering gathering = {.ui = ui,
                                                           .project = project,
                                                           .service = service,
                                                           .old = old,
                                                           .work = work,
                                                           .earlier = app_container_of(running)};
        Error error = {.text = "out of memory"};
        int r;

        gathering.owners = (OwnersCase){.files = json_object_get(work, "files"),
                                        .seeds = json_object_get(json_object_get(work, "container"), "seeds"),
                                        .running = running,
                                        .given = owner_read(json_object_get(gathering.earlier, "user")),
                                        .user = OWNER_UNKNOWN};
        r = read_sources(&gathering, &error);
        if (r == 0 && settle(&gathering) != 0)
                return UI_FAILED;
        r = r ?: finish(&gathering, &error);
        if (r < 0)
                return ui_fail(ui, "the files of %s: %s%s", service->name, error.text,
                               r == -EACCES ? ". Change its modes, or deploy with \"sudo -E\"" : "");
        *ret_files = take_ptr(gathering.outcome.entries);
        return 0;
}
