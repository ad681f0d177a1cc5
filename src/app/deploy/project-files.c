/* Reads the files of a service into the entries of its bundle. An equal project gives the running bundle again on every computer. */
#include <errno.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "app/deploy/project.h"
#include "app/deploy/upload.h"
#include "base/json.h"
#include "client/fleet/gather.h"

/*
 * Owners and modes differ from one checkout to the next, and must not restart a service. What every user may read
 * therefore belongs to root, unless the container writes to it. A secret's own settings count above all.
 */
static int settle_rights(json_t *entry, const json_t *file, bool is_top) {
        static const char *const keys[] = {"mode", "uid", "gid"};
        const json_int_t mode = json_int(entry, "mode");
        const json_int_t open = json_flag(entry, "directory") || (mode & S_IXUSR) ? 0755 : 0644;

        if (json_object_get(entry, "link"))
                return 0;
        if (!json_flag(file, "keepsOwner") && (mode & open) == open &&
            json_object_update_new(entry, json_pack("{s:I, s:i, s:i}", "mode", open, "uid", 0, "gid", 0)) < 0)
                return -ENOMEM;
        for (size_t i = 0; is_top && i < ARRAY_SIZE(keys); i++)
                if (json_object_get(file, keys[i]) &&
                    json_object_set(entry, keys[i], json_object_get(file, keys[i])) < 0)
                        return -ENOMEM;
        return 0;
}

static int gather_one(FilesGathered *gathered, const json_t *file, Error *error) {
        const json_t *text = json_object_get(file, "text");
        const size_t first = json_array_size(gathered->files);
        int r = text ? files_gather_text(gathered, (Slice){json_string_value(text), json_string_length(text)},
                                         json_text(file, "path"), 0, 0, 0, error)
                     : files_gather(gathered, json_text(file, "source"), json_text(file, "path"), error);

        for (size_t i = first; r == 0 && i < json_array_size(gathered->files); i++)
                r = settle_rights(json_array_get(gathered->files, i), file, i == first);
        return r;
}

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

/* `name` says which of its two names each upload gets. */
static int add_seeds(json_t *container, const json_t *uploads, const char *name) {
        json_t *upload;
        size_t i;

        json_array_foreach (uploads, i, upload)
                if (json_object_set(upload, "incoming", json_object_get(upload, name)) < 0 ||
                    json_array_append_new(json_object_get(container, "seeds"),
                                          json_pack("{s:s, s:s, s:b}", "incoming", json_text(upload, name), "to",
                                                    json_text(upload, "to"), "mirror", json_flag(upload, "mirror"))) <
                            0)
                        return -ENOMEM;
        return 0;
}

/* The checkout is known by its computer and its folder. */
static json_t *name_owners(const Project *project) {
        char host[HOST_NAME_MAX + 1] = "", digest[APP_DIGEST_TEXT];
        _cleanup_free_ char *place = NULL;

        if (!project->has_owners)
                return json_string(APP_NO_OWNERS);
        (void)gethostname(host, sizeof(host) - 1);
        place = str_printf("%s:%s", host, project->compose.directory);
        return place && app_digest(slice_from(place), digest) == 0 ? json_string(digest) : NULL;
}

/* 1: nothing but the source of the owners differs from the earlier container.json, whose word on that it now has. -ENOMEM. */
static int complete(json_t *container, const Project *project, Service *service, const Service *old, const char *name) {
        const json_t *earlier = json_object_get(project->earlier, service->name);
        const json_t *uploads = json_object_get(json_object_get(project->draft.work, service->name), "uploads");
        json_t *owners = json_object_get(earlier, "owners");

        if (add_seeds(container, uploads, name) < 0 ||
            mark_cleaning(container, service, old, project->deletes_files) < 0 ||
            mark_recreation(container, service, old) < 0 ||
            (owners && json_object_set(container, "owners", owners) < 0))
                return -ENOMEM;
        return json_equal(container, earlier);
}

/*
 * Neither another checkout nor an upgrade restarts a service by itself. So container.json says where its owners are from only
 * when something else changes, too. Releases before 0.5.0 did not say it, and named an upload by its content alone.
 */
static int settle_container(json_t *container, const Project *project, Service *service, const Service *old) {
        const json_t *earlier = json_object_get(project->earlier, service->name);
        const char *name = project->has_owners ? "byRights" : "byContent";
        int r;

        if (earlier && !json_object_get(earlier, "owners")) {
                json_auto_t *trial = json_deep_copy(container);
                const char *cleaned = service->cleaned;

                r = trial ? complete(trial, project, service, old, "byContent") : -ENOMEM;
                if (r != 0)
                        return r < 0 || json_object_update(container, trial) < 0 ? -ENOMEM : 0;
                service->cleaned = cleaned;
        }
        r = complete(container, project, service, old, name);
        if (r != 0)
                return min_of(r, 0);
        (void)json_object_del(container, "owners");
        if (json_array_size(json_object_get(container, "seeds")) == 0)
                return 0;
        return json_object_set_new(container, "owners", name_owners(project)) < 0 ? -ENOMEM : 0;
}

static int gather(FilesGathered *gathered, const Project *project, Service *service, const Service *old, Error *error) {
        json_t *work = json_object_get(project->draft.work, service->name);
        json_t *container = json_object_get(work, "container"), *item;
        _cleanup_free_ char *text = NULL;
        char digest[APP_DIGEST_TEXT];
        size_t i;
        int r;

        json_array_foreach (json_object_get(work, "files"), i, item) {
                r = gather_one(gathered, item, error);
                if (r < 0)
                        return r;
        }
        json_array_foreach (json_object_get(work, "uploads"), i, item) {
                r = app_name_upload(json_text(container, "application"), item, error);
                if (r < 0)
                        return r;
        }
        /* With this digest, a change of files alone gives a new container, too. */
        if (gathered->files && (app_digest_json(gathered->files, digest) < 0 ||
                                json_object_set_new(container, "files", json_string(digest)) < 0))
                return -ENOMEM;
        r = settle_container(container, project, service, old);
        if (r < 0)
                return r;
        text = json_dumps(container, JSON_COMPACT | JSON_SORT_KEYS);
        r = text ? files_gather_text(gathered, slice_from(text), "container.json", 0600, 0, 0, error) : -ENOMEM;
        if (r < 0)
                return r;
        return json_object_set(work, "bundle", gathered->files) < 0 ? -ENOMEM : 0;
}

int project_gather(const Ui *ui, Project *project, Service *service, const Service *old, json_t **ret_files) {
        FilesGathered gathered = {0};
        Error error = {.text = "out of memory"};
        const int r = gather(&gathered, project, service, old, &error);

        if (r < 0) {
                ui_complain(ui, "the files of %s: %s%s", service->name, error.text,
                            r == -EACCES ? ". Change its modes, or deploy with \"sudo -E\"" : "");
                json_decref(gathered.files);
                return UI_FAILED;
        }
        *ret_files = gathered.files;
        return 0;
}
