/*
 * Decides where each mount of a service comes from in the cluster:
 *
 *   a named or unnamed volume                      a volume, which ties the service to its machine
 *   an absolute path                               that path; binds.c says whether it ties the service
 *   a relative file, or a read-only folder         the service's sealed bundle
 *   a relative folder that is writable or empty    the application's folder volume, filled from the bundle
 *   a secret or config                             the bundle
 *
 * What is too large for a bundle is uploaded to the folder volume instead.
 */
#include <errno.h>

#include "app/compose/container.h"
#include "app/draft/internal.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "fleet/unit/run-mounts.h"

enum { SLUG_MAX = 40, FILE_NAME_MAX = 200, SECRET_MODE = 0444 };

static bool is_type(const json_t *mount, const char *type) {
        return str_equals(json_text(mount, "type"), type);
}

static bool is_read_only(const json_t *mount) {
        return json_flag(mount, "read_only");
}

static bool is_relative_bind(const ComposeProject *project, const json_t *mount) {
        return is_type(mount, "bind") && compose_bind_is_relative(project, mount);
}

/* ---- the sources beside the Compose file ---- */

static bool looks_like_data(const char *path) {
        const char *dot = strrchr(path, '.');

        return str_ends_with(path, "/acme.json") ||
               (dot && slice_find_word(slice_from(".db .sqlite .sqlite3 .rdb"), ' ', slice_from(dot)) >= 0);
}

static int survey_source(const AppInput *input, const json_t *mount, json_t *sources, Error *error) {
        const char *path = json_text(mount, "source");
        json_t *known = json_object_get(sources, path);
        AppSource source = {0};
        Error why = ERROR_NONE;

        if (!known) {
                if (input->look(input->disk->userdata, path, &source, &why) < 0)
                        return compose_refuse(input->project, mount, NULL, error, "%s", why.text);
                known = json_pack("{s:i, s:I, s:I}", "kind", source.kind, "bytes", (json_int_t)source.bytes, "entries",
                                  (json_int_t)source.entries);
                if (json_object_set_new(sources, path, known) < 0)
                        return -ENOMEM;
        }
        source.kind = (AppSourceKind)json_int(known, "kind");
        if (source.kind == APP_SOURCE_SPECIAL)
                return compose_refuse(
                        input->project, mount, NULL, error,
                        "%s is a socket, pipe or device, which cannot travel to another machine. Give the "
                        "absolute path that it has there",
                        path);
        if (source.kind == APP_SOURCE_CLOSED && is_read_only(mount))
                return compose_refuse(input->project, mount, NULL, error,
                                      "you may not read all of %s. Change its modes, or deploy with \"sudo -E\"", path);
        if (source.kind == APP_SOURCE_MISSING || source.kind == APP_SOURCE_CLOSED ||
            (source.kind == APP_SOURCE_FILE && !is_read_only(mount) &&
             (json_int(known, "bytes") == 0 || looks_like_data(path))) ||
            (source.kind == APP_SOURCE_FOLDER && (!is_read_only(mount) || json_int(known, "entries") == 0)))
                return json_object_set_new(known, "data", json_true()) < 0 ? -ENOMEM : 0;
        return 0;
}

/* Upwards, marks the sources that contain the data at `path`. Downwards, marks `path` if one of those holds data. */
static void relate_to_parents(json_t *sources, const char *path, bool upwards) {
        json_t *inner = json_object_get(sources, path);

        for (const char *end = path; (end = strchr(end + 1, '/'));) {
                json_t *outer = json_object_getn(sources, path, (size_t)(end - path));

                if (outer && upwards && json_object_get(inner, "data"))
                        (void)json_object_set_new(outer, "holdsData", json_true());
                else if (outer && !upwards && (json_object_get(outer, "data") || json_object_get(outer, "holdsData")))
                        (void)json_object_set_new(inner, "inData", json_true());
        }
}

int app_survey_sources(const AppInput *input, json_t **ret, Error *error) {
        json_auto_t *sources = json_object();
        json_t *service, *mount;
        const char *key;
        size_t i;

        json_object_foreach (json_object_get(input->project->model, "services"), key, service)
                json_array_foreach (json_object_get(service, "volumes"), i, mount) {
                        int r = is_relative_bind(input->project, mount) ? survey_source(input, mount, sources, error)
                                                                        : 0;

                        if (r < 0)
                                return r;
                }
        /* What one service writes, another must see, also through a folder above it or a file in it. */
        json_object_foreach (sources, key, mount)
                relate_to_parents(sources, key, true);
        json_object_foreach (sources, key, mount)
                relate_to_parents(sources, key, false);
        *ret = take_ptr(sources);
        return *ret ? 0 : -ENOMEM;
}

/* The place of a source in the folder volume. It must not depend on where the project is checked out. */
static char *place_in_folder(const Drafting *service, const json_t *mount) {
        const char *path = json_text(mount, "source"), *home = service->input->home;
        const char *directory = service->project->directory;
        size_t length = str_equals(directory, "/") ? 0 : strlen(directory);
        unsigned up = 0;

        if (home && compose_bind_is_in_home(service->project, mount) && volume_contains(home, path))
                return str_printf("home%s", path + strlen(home));
        for (; length > 0 && (strncmp(path, directory, length) != 0 || !strchr("/", path[length])); up++)
                length = (size_t)((const char *)memrchr(directory, '/', length) - directory);
        return str_printf("%s%.0u%s", up > 0 ? "up" : "project", up, path + length);
}

/* The name of a file in the bundle is its path in the container, so that "faering app diff" can show it. */
static char *place_in_bundle(const Drafting *service, const char *target) {
        _cleanup_buffer_ Buffer name = BUFFER_INIT;

        (void)buffer_append_string(&name, "files/");
        for (const char *at = target; *at && buffer_length(&name) < FILE_NAME_MAX; at++)
                if (strchr("/%:,", *at) || (unsigned char)*at > '~')
                        (void)buffer_printf(&name, "%%%02X", (unsigned char)*at);
                else
                        (void)buffer_append_byte(&name, *at);
        if (buffer_length(&name) >= FILE_NAME_MAX)
                (void)buffer_printf(&name, "~%zu", json_array_size(json_object_get(service->work, "files")));
        return buffer_steal_string(&name, NULL);
}

/* ---- noting what a mount needs ---- */

static int append(json_t *object, const char *key, json_t *value) {
        return json_array_append_new(json_object_get(object, key), value) < 0 ? -ENOMEM : 0;
}

static int note_data(Drafting *service, const json_t *mount, const char *source) {
        return pairs_set(&service->record->data, json_text(mount, "target"), source);
}

static int check_name(Drafting *service, const json_t *mount, const char *volume, Error *error) {
        Error why = ERROR_NONE;

        if (strpbrk(volume, "$%:"))
                (void)error_set(&why, -EINVAL, "its name must not contain $, %% or a colon");
        if (why.text[0] || volume_name_check(volume, &why) < 0)
                return compose_refuse(service->project, mount, NULL, error,
                                      "the cluster cannot keep track of this data: %s", why.text);
        return 0;
}

static int tie(Drafting *service, const json_t *mount, const char *volume, Error *error) {
        StringList *volumes = &service->record->volumes;
        const int r = check_name(service, mount, volume, error);

        if (r < 0)
                return r;
        if (list_add_once(volumes, volume) < 0)
                return -ENOMEM;
        if (volumes->length <= UNIT_VOLUMES_MAX)
                return 0;
        return compose_refuse(service->project, mount, NULL, error,
                              "a service can have %d volumes and absolute paths with data. Mount a folder that "
                              "contains several of them",
                              UNIT_VOLUMES_MAX);
}

static bool is_on_all_machines(const Drafting *service, const char *source) {
        const json_t *shared = json_object_get(service->unit, "shared");

        for (size_t i = 0; i < json_array_size(shared); i++)
                if (volume_contains(json_item(shared, i), source))
                        return true;
        return false;
}

static int set_source(json_t *mount, const char *prefix, const char *place) {
        return json_object_set_new(mount, "source", json_sprintf("%s%s", prefix, place)) < 0 ? -ENOMEM : 0;
}

/* ---- binds ---- */

/* Many folders have a dot in their name, so only these endings count. */
static bool looks_like_file(const char *path) {
        static const char endings[] =
                ".cfg .cnf .conf .crt .db .env .ini .json .key .log .pem .php .properties .sh .sqlite "
                ".toml .txt .xml .yaml .yml";
        const char *name = strrchr(path, '/') + 1, *dot = strrchr(name, '.');

        return str_equals(name, "Caddyfile") ||
               (dot && dot > name && slice_find_word(slice_from(endings), ' ', slice_from(dot)) >= 0);
}

/* Two services may talk through these, so they share a machine, although it can be any. */
static int note_local(Drafting *service, const char *source) {
        static const char *const trees[] = {"/dev/shm", "/run", "/tmp", "/var"};
        bool counts = !volume_is_path(source) || str_ends_with(source, ".sock");

        for (size_t i = 0; i < ARRAY_SIZE(trees); i++)
                counts |= volume_contains(trees[i], source);
        return counts ? app_list_add(json_object_get(service->unit, "local"), source) : 0;
}

/* The engine must not make an empty directory if the path has gone when the unit restarts its container. */
static int add_needed(Drafting *service, const json_t *mount, json_t *own, const char *path, Error *error) {
        json_auto_t *options = json_pack("{s:b}", "create_host_path", false);
        const int r = check_name(service, mount, path, error);

        if (r < 0)
                return r;
        if (!json_is_false(json_object_get(json_object_get(mount, "bind"), "create_host_path")) &&
            app_path_is_made(service, path))
                return list_add_once(&service->record->made_paths, path) < 0
                               ? -ENOMEM
                               : app_note_needed_path(service, path, false);
        (void)json_object_update_missing(options, json_object_get(own, "bind"));
        if (json_object_set(own, "bind", options) < 0)
                return -ENOMEM;
        return app_note_needed_path(service, path, false);
}

static int add_absolute(Drafting *service, const json_t *mount, json_t *own, Error *error) {
        _cleanup_free_ char *path = strdup(json_text(mount, "source"));
        BindRole role;
        int r;

        if (!path)
                return -ENOMEM;
        if (path[0] != '/')
                return compose_refuse(service->project, mount, NULL, error,
                                      "the source is not a path of Linux. Write it relative to the Compose file");
        volume_name_normalize(path);
        if (service->record->is_global) /* it means the path of each machine */
                return is_read_only(mount) || volume_is_system_path(path) ? 0 : note_data(service, mount, path);
        if (str_ends_with(path, "/docker.sock"))
                return compose_warn(service->project, mount, NULL,
                                    "through docker.sock, %s sees only the containers of its own machine",
                                    service->name);
        service->record->writes_data |= !is_read_only(mount) && !str_ends_with(path, ".sock") &&
                                        (!volume_is_system_path(path) || volume_contains("/dev", path));
        if (volume_is_system_path(path) || str_ends_with(path, ".sock") ||
            (is_read_only(mount) && volume_contains("/var/log", path)))
                return is_on_all_machines(service, path) ? 0 : note_local(service, path);
        if (app_list_add(json_object_get(service->work, "binds"), path) < 0)
                return -ENOMEM;
        if (is_on_all_machines(service, path))
                return check_name(service, mount, path, &(Error){0}) < 0 ? 0
                                                                         : app_note_needed_path(service, path, true);
        role = app_judge_bind(service, path, is_read_only(mount));
        if (role == BIND_NEEDED)
                return add_needed(service, mount, own, path, error);
        if (role == BIND_UNDECIDED)
                return compose_refuse(service->project, mount, NULL, error,
                                      "%s is a network share (%s), and %s writes to it. Name it under \"x-faering: "
                                      "shared:\" to run wherever it is mounted; a machine that is cut off may then go "
                                      "on writing. Or name it under \"data:\" to stay on one machine, which needs "
                                      "extended attributes on the share",
                                      path, pairs_get(service->input->known.shares, path), service->name);
        r = note_data(service, mount, path);
        if (r < 0)
                return r;
        if (role == BIND_OLD_DATA && looks_like_file(path) && strrchr(path, '/') > path) {
                *strrchr(path, '/') = '\0';
                if (volume_is_system_path(path))
                        return compose_warn(service->project, mount, NULL,
                                            "%s must exist on every machine that may run %s",
                                            json_text(mount, "source"), service->name);
        }
        return tie(service, mount, path, error);
}

static bool fits(Drafting *service, const json_t *source) {
        const size_t bytes = service->bytes + (size_t)json_int(source, "bytes");
        const size_t entries = service->entries + (size_t)json_int(source, "entries") + 1;

        if (bytes > APP_BUNDLE_BYTES || entries > APP_BUNDLE_ENTRIES)
                return false;
        service->bytes = bytes;
        service->entries = entries;
        return true;
}

static int note_folder(Drafting *service, const json_t *mount, const char *place) {
        const bool writes = !is_read_only(mount) || json_flag(json_object_get(service->work, "folders"), place);
        json_auto_t *folder = json_pack("{s:{s:b}}", "folders", place, writes);

        return json_object_update_recursive(service->work, folder) < 0 ? -ENOMEM : 0;
}

static int add_to_folder(Drafting *service, const json_t *mount, json_t *own, const json_t *source, const char *bundled,
                         Error *error) {
        const bool is_data = json_object_get(source, "data") || json_object_get(source, "holdsData") ||
                             json_object_get(source, "inData");
        _cleanup_free_ char *place = place_in_folder(service, mount), *shown = NULL;
        const AppName volume = app_folder_volume(service->app);
        const char *path = json_text(mount, "source");
        json_auto_t *closed = json_pack("{s:{s:s}}", "closed", path, place);
        int r = 0;

        if (compose_is_shipped(service->project, path))
                return compose_refuse(service->project, mount, NULL, error,
                                      "%s is a part of a shipped project, and cannot hold data. Use a volume",
                                      path + 1);
        shown = place ? str_printf("%s/%s", volume.text, place) : NULL;
        if (!shown || json_object_set_new(service->container, "folder", json_string(volume.text)) < 0)
                return -ENOMEM;
        if ((json_int(source, "kind") == APP_SOURCE_MISSING || json_int(source, "kind") == APP_SOURCE_FOLDER) &&
            note_folder(service, mount, place) < 0)
                return -ENOMEM;
        if (json_int(source, "kind") == APP_SOURCE_MISSING) {
                if (looks_like_file(path) && looks_like_file(json_text(mount, "target")))
                        r = compose_warn(service->project, mount, NULL,
                                         "%s does not exist, so a deploy would give %s an empty folder there", path,
                                         service->name);
        } else if (json_int(source, "kind") == APP_SOURCE_CLOSED) {
                r = json_object_update_recursive(service->work, closed) < 0 ? -ENOMEM : 0;
        } else if (bundled) {
                r = append(service->work, "files",
                           json_pack("{s:s, s:s, s:b}", "path", bundled, "source", path, "keepsOwner", true))
                            ?: append(service->container, "seeds",
                                      json_pack("{s:s, s:s}", "from", bundled, "to", place));
        } else {
                r = append(service->work, "uploads",
                           json_pack("{s:s, s:s, s:b}", "source", path, "to", place, "mirror", !is_data))
                            ?: compose_warn(
                                       service->project, mount, NULL,
                                       "%s is too large for the store (%zu MiB or %d files for each service). It is "
                                       "copied to the service's machine, and %s",
                                       path, APP_BUNDLE_BYTES >> 20, APP_BUNDLE_ENTRIES,
                                       is_data ? "a rollback leaves it as it is" : "ties it to that");
        }
        if (r < 0)
                return r;
        service->record->writes_data |= !is_read_only(mount);
        r = note_data(service, mount, shown);
        if (r < 0)
                return r;
        r = set_source(own, APP_IN_FOLDER, place);
        if (r < 0)
                return r;
        return tie(service, mount, volume.text, error);
}

static int add_relative(Drafting *service, const json_t *mount, json_t *own, const json_t *sources, Error *error) {
        const char *path = json_text(mount, "source");
        const json_t *source = json_object_get(sources, path);
        _cleanup_free_ char *bundled = place_in_bundle(service, json_text(mount, "target"));
        int r;

        if (!bundled)
                return -ENOMEM;
        if (!fits(service, source))
                return add_to_folder(service, mount, own, source, NULL, error);
        if (json_object_get(source, "data") || json_object_get(source, "holdsData") ||
            json_object_get(source, "inData"))
                return add_to_folder(service, mount, own, source, bundled, error);
        if (!is_read_only(mount) &&
            compose_warn(service->project, mount, NULL,
                         "what %s writes to this file does not last. Add \":ro\", or mount the file's folder",
                         service->name) < 0)
                return -ENOMEM;
        r = append(service->work, "files",
                   json_pack("{s:s, s:s, s:b}", "path", bundled, "source", path, "keepsOwner", !is_read_only(mount)));
        if (r < 0)
                return r;
        return set_source(own, APP_IN_BUNDLE, bundled);
}

/* ---- volumes ---- */

int app_add_unnamed_volume(const char *app, Service *service, const char *target, json_t *work, char **ret_name) {
        _cleanup_buffer_ Buffer name = BUFFER_INIT;
        char digest[APP_DIGEST_TEXT];
        _cleanup_free_ char *key = str_printf("%s %s", service->name, target);
        const char *last = strrchr(target, '/') ? strrchr(target, '/') + 1 : target;
        int r;

        /* The digest keeps the names apart when they are cut, and when two paths end alike. */
        if (!key || app_digest(slice_from(key), digest) < 0)
                return -ENOMEM;
        (void)buffer_printf(&name, "%s.%.30s.%s.", app, service->name, APP_INSTANCE);
        for (size_t i = 0; last[i] && i < SLUG_MAX / 2; i++)
                (void)buffer_append_byte(&name,
                                         strchr("abcdefghijklmnopqrstuvwxyz0123456789_", last[i]) ? last[i] : '-');
        (void)buffer_printf(&name, "-%.6s", digest);
        *ret_name = buffer_steal_string(&name, NULL);
        if (!*ret_name)
                return -ENOMEM;
        r = append(json_object_get(work, "container"), "volumes",
                   json_pack("{s:s, s:{s:s}}", "Name", *ret_name, "Labels", APPLICATION_LABEL, app));
        if (r < 0)
                return r;
        service->writes_data = true;
        if (!service->is_global && list_add_once(&service->volumes, *ret_name) < 0)
                return -ENOMEM;
        return pairs_set(&service->data, target, *ret_name);
}

static int add_volume(Drafting *service, const json_t *mount, json_t *own, Error *error) {
        const char *key = json_text(mount, "source"), *target = json_text(mount, "target"), *name, *device;
        const json_t *declared = json_object_get(json_object_get(service->project->model, "volumes"), key);
        const json_t *options = json_object_get(declared, "driver_opts");
        _cleanup_free_ char *unnamed = NULL, *own_name = str_printf("%s_%s", service->app, key);
        const bool is_external = json_flag(declared, "external");
        const Pairs *renamed = service->input->known.renamed;
        json_auto_t *body = NULL;
        int r;

        if (!*key) {
                r = app_add_unnamed_volume(service->app, service->record, target, service->work, &unnamed);
                return r < 0 ? r : set_source(own, "", unnamed);
        }
        r = own_name ? compose_volume(service->project, key, &body, error) : -ENOMEM;
        if (r < 0)
                return r;
        name = json_text(declared, "name");
        /* A deploy key must not put a volume of its own in the place of an external one. */
        if (renamed && pairs_has(renamed, name) && !(is_external && strstr(pairs_get(renamed, name), APP_ADDED_VOLUME)))
                name = pairs_get(renamed, name);
        if (json_object_set_new(body, "Name", json_string(name)) < 0 ||
            (is_external ? app_list_add(json_object_get(service->work, "external"), name)
                         : append(service->container, "volumes", json_incref(body))) < 0 ||
            (!is_external && str_equals(json_text(declared, "name"), own_name) &&
             list_add_once(&service->record->own_volumes, name) < 0) ||
            set_source(own, "", name) < 0)
                return -ENOMEM;
        service->record->writes_data |= !is_read_only(mount);
        if (is_on_all_machines(service, key))
                return 0;
        if (service->record->is_global) /* each machine has its own */
                return note_data(service, mount, name);
        if (str_equals(json_text(options, "type"), "tmpfs"))
                return note_local(service, name);
        device = json_text(options, "device");
        if (device[0] == '/' && strstr(json_text(options, "o"), "bind")) /* the data lies there, not in the volume */
                name = device;
        return note_data(service, mount, name) < 0 ? -ENOMEM : tie(service, mount, name, error);
}

/* ---- secrets and configs ---- */

/* The model has modes as octal text, and owners as decimal text. */
static int copy_number(Drafting *service, const json_t *use, const char *key, int base, json_t *file, Error *error) {
        const json_t *value = json_object_get(use, key);
        const char *text = json_as_text(value);
        char *end = NULL;
        const long long number = json_is_integer(value) ? json_integer_value(value) : strtoll(text, &end, base);

        if (!value)
                return 0;
        if ((end && (*end || end == text)) || number < 0 || number > (base == 8 ? 07777 : INT32_MAX))
                return compose_refuse(service->project, use, key, error, "%s must be a number", key);
        return json_object_set_new(file, key, json_integer(number)) < 0 ? -ENOMEM : 0;
}

static int add_secret(Drafting *service, const char *kind, const json_t *use, json_t *mounts, Error *error) {
        const char *key = json_text(use, "source"), *given = *json_text(use, "target") ? json_text(use, "target") : key;
        const json_t *declared = json_object_get(json_object_get(service->project->model, kind), key);
        const char *variable = json_text(declared, "environment");
        json_t *text = *variable ? json_object_get(service->project->variables, variable)
                                 : json_object_get(declared, "content");
        _cleanup_free_ char *target = str_printf("%s%s",
                                                 given[0] == '/'               ? ""
                                                 : str_equals(kind, "secrets") ? "/run/secrets/"
                                                                               : "/",
                                                 given);
        _cleanup_free_ char *bundled = target ? place_in_bundle(service, target) : NULL;
        json_auto_t *file = bundled ? json_pack("{s:s}", "path", bundled) : NULL;
        json_t *mount;
        int r;

        if (!file)
                return -ENOMEM;
        if (json_flag(declared, "external"))
                return compose_refuse(service->project, declared, "external", error,
                                      "external %s belong to Docker Swarm. Give \"file\" or \"environment\"", kind);
        if (*variable && !text)
                return compose_refuse(service->project, declared, "environment", error,
                                      "the variable %s is not set. Store it with \"faering app env set\", or set it in "
                                      ".env or in the shell",
                                      variable);
        if (text ? json_object_set(file, "text", text) || json_object_set_new(file, "mode", json_integer(SECRET_MODE))
                 : json_object_set_new(file, "source", json_string(json_text(declared, "file"))))
                return -ENOMEM;
        if (!text) {
                AppSource source = {0};
                Error why = ERROR_NONE;

                if (service->input->look(service->input->disk->userdata, json_text(declared, "file"), &source, &why) <
                    0)
                        return compose_refuse(service->project, declared, "file", error, "%s", why.text);
                if (source.kind == APP_SOURCE_MISSING &&
                    compose_warn(service->project, declared, "file", "%s does not exist", json_text(declared, "file")) <
                            0)
                        return -ENOMEM;
        }
        r = copy_number(service, use, "mode", 8, file, error) ?: copy_number(service, use, "uid", 10, file, error);
        if (r < 0)
                return r;
        r = copy_number(service, use, "gid", 10, file, error);
        if (r < 0)
                return r;
        r = append(service->work, "files", json_incref(file));
        if (r < 0)
                return r;
        mount = json_pack("{s:s, s:s+, s:s, s:b}", "type", "bind", "source", APP_IN_BUNDLE, bundled, "target", target,
                          "read_only", true);
        return json_array_append_new(mounts, mount) < 0 ? -ENOMEM : 0;
}

/* 1: this entry of "shared" covers one of the service's named volumes or absolute paths. */
static int covers_a_mount(const Drafting *service, const char *entry) {
        const json_t *mount;
        size_t i;

        json_array_foreach (json_object_get(service->model, "volumes"), i, mount) {
                _cleanup_free_ char *source = strdup(json_text(mount, "source"));

                if (!source)
                        return -ENOMEM;
                volume_name_normalize(source);
                if (!is_relative_bind(service->project, mount) && volume_contains(entry, source))
                        return 1;
        }
        return 0;
}

/* With a misspelt entry, the service stays pinned to a machine although its owner expects it to fail over. */
static int check_shared(Drafting *service) {
        const json_t *shared = json_object_get(service->unit, "shared");

        for (size_t i = 0; i < json_array_size(shared); i++) {
                int r = covers_a_mount(service, json_item(shared, i));

                if (r == 0)
                        r = compose_warn(
                                service->project, json_object_get(service->model, "x-faering"), "shared",
                                "\"%s\" under shared has no effect, because %s has no such mount. Give a volume's name "
                                "as the service has it, or an absolute path of the machine without a slash at the end",
                                json_item(shared, i), service->name);
                if (r < 0)
                        return r;
        }
        return 0;
}

int app_draft_mounts(Drafting *service, const json_t *sources, json_t *mounts, Error *error) {
        static const char *const kinds[] = {"configs", "secrets"};
        json_t *mount;
        size_t i;

        json_array_foreach (json_object_get(service->model, "volumes"), i, mount) {
                json_t *own = json_copy(mount);
                int r = json_array_append_new(mounts, own) < 0      ? -ENOMEM
                        : is_type(mount, "volume")                  ? add_volume(service, mount, own, error)
                        : !is_type(mount, "bind")                   ? 0
                        : is_relative_bind(service->project, mount) ? add_relative(service, mount, own, sources, error)
                                                                    : add_absolute(service, mount, own, error);

                if (r < 0)
                        return r;
        }
        for (size_t k = 0; k < ARRAY_SIZE(kinds); k++)
                json_array_foreach (json_object_get(service->model, kinds[k]), i, mount) {
                        int r = add_secret(service, kinds[k], mount, mounts, error);

                        if (r < 0)
                                return r;
                }
        return check_shared(service);
}
