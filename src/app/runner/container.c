/* Carries out container.json (docs/formats/applications.md) on this machine. It never removes what is not the application's. */
#include "app/runner/container.h"

#include <errno.h>
#include <unistd.h>

#include "app/model/names.h"
#include "app/runner/seed.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "base/unit-clients.h"
#include "fleet/unit/host-name.h"
#include "os/file.h"

typedef struct Making {
        DockerClient *engine;
        const char *name, *app;
        unsigned number;
        json_t *plan, *body; /* container.json, and the body in it */
        char *bundle;        /* its directory */
        char *folder;        /* of the folder volume; NULL: the service has none */
        json_t *networks;    /* their IDs */
        SeedReport report;
        InstanceHost host; /* of the container that is replaced */
} Making;

static void making_deinit(Making *making) {
        json_decref(making->plan);
        json_decref(making->networks);
        free(making->bundle);
        free(making->folder);
        string_list_deinit(&making->report.conflicts);
        string_list_deinit(&making->report.withheld);
}

static int out_of_memory(const Making *making) {
        return ui_fail(making->engine->ui, "out of memory");
}

int runner_provide_image(DockerClient *engine, const json_t *plan) {
        const DockerKeptImage image = {.use = json_text(json_object_get(plan, "create"), "Image"),
                                       .tag = json_text(json_object_get(plan, "image"), "tag"),
                                       .platform = json_text(json_object_get(plan, "image"), "platform")};
        bool is_there = false;
        const int code = docker_find_kept(engine, &image, &is_there);

        if (code != 0 || is_there)
                return code;
        ui_remark(engine->ui, "Unable to find image '%s' locally\n", image.use);
        return docker_pull_kept(engine, &image, false, stderr);
}

/* ---- volumes and files ---- */

/* Replaces the placeholders in a text of the plan. Only the names of volumes and the sources of binds have any. */
static int fill_in(const Making *making, json_t *value) {
        const char *text = json_string_value(value);
        _cleanup_buffer_ Buffer filled = BUFFER_INIT;
        size_t length;

        if (!text)
                return 0;
        length = strcspn(text, ":");
        if (str_starts_with(text, APP_IN_BUNDLE)) {
                (void)buffer_printf(&filled, "%s/%s", making->bundle, text + strlen(APP_IN_BUNDLE));
        } else if (str_starts_with(text, APP_IN_FOLDER) && making->folder) {
                (void)buffer_printf(&filled, "%s/%s", making->folder, text + strlen(APP_IN_FOLDER));
        } else if (text[0] != '/' && memchr(text, '%', length)) {
                _cleanup_free_ char *volume = slice_dup((Slice){text, length});

                app_put_instance(volume ?: "", making->number, &filled);
                (void)buffer_append_string(&filled, text + length);
        } else {
                return 0;
        }
        return buffer_failed(&filled) || json_string_set(value, buffer_string(&filled)) < 0 ? -ENOMEM : 0;
}

static bool has_options(const json_t *volume, const json_t *wanted) {
        const json_t *options = json_object_get(volume, "Options");

        return json_object_size(options) + json_object_size(wanted) == 0 || json_equal(options, wanted);
}

static int provide_volumes(Making *making) {
        const char *folder = json_text(making->plan, "folder");
        json_auto_t *own = json_pack("{s:s, s:{s:s}}", "Name", folder, "Labels", APPLICATION_LABEL, making->app);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_t *volume;
        size_t i;
        int code;

        json_array_foreach (json_object_get(making->plan, "volumes"), i, volume) {
                code = fill_in(making, json_object_get(volume, "Name")) < 0
                               ? out_of_memory(making)
                               : docker_ask_about(making->engine, "POST", "volumes", "create", "", volume, &answer);
                if (code != 0)
                        return code;
                if (answer.status < 400 && !has_options(answer.json, json_object_get(volume, "DriverOpts")))
                        return ui_fail(making->engine->ui,
                                       "the volume %s exists with other driver_opts, which cannot be changed. Give it "
                                       "another name in the Compose file",
                                       json_text(volume, "Name"));
        }
        if (!*folder)
                return 0;
        code = docker_ask_about(making->engine, "POST", "volumes", "create", "", own, &answer);
        if (code != 0)
                return code;
        making->folder = strdup(json_text(answer.json, "Mountpoint"));
        return making->folder && making->folder[0] == '/' ? 0 : docker_complain(making->engine, &answer);
}

/* An upload lies in a volume of its own, which ends with the file "complete". */
static int merge_seed(Making *making, const json_t *entry) {
        const char *incoming = json_text(entry, "incoming");
        Seed seed = {.volume = making->folder, .to = json_text(entry, "to"), .mirror = json_flag(entry, "mirror")};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_free_ char *from = NULL, *mark = NULL, *key = NULL, *version = NULL;
        Error error = {.text = "out of memory"};
        int r = *incoming ? docker_ask_about(making->engine, "GET", "volumes", incoming, "", NULL, &answer) : 0;

        if (r != 0)
                return r;
        from = *incoming ? str_printf("%s/files", json_text(answer.json, "Mountpoint"))
                         : str_printf("%s/%s", making->bundle, json_text(entry, "from"));
        mark = str_printf("%s/complete", json_text(answer.json, "Mountpoint"));
        /* Each service merges a bundle once. Otherwise a restart of one with older files would bring those back. */
        seed.key = key = str_printf("%s:%s", *incoming ? "" : json_text(making->plan, "service"), seed.to);
        seed.cleans = json_flag(entry, "clean");
        seed.version = version = str_printf("%s%s", *incoming ? incoming : json_text(making->plan, "files"),
                                            seed.cleans ? " clean" : "");
        seed.is_upload = *incoming;
        seed.owners = json_text(making->plan, "owners");
        seed.modes = json_text(making->plan, "modes");
        seed.folders = json_object_get(making->plan, "folders");
        seed.from = !*incoming || (answer.status == 200 && mark && access(mark, F_OK) == 0) ? from : NULL;
        r = from && key && version && making->folder ? seed_merge(&seed, &making->report, &error) : -ENOMEM;
        if (r < 0)
                return ui_fail(making->engine->ui, "%s", error.text);
        if (r == SEED_NOT_AT_HAND)
                ui_complain(making->engine->ui,
                            "%s keeps the files of a later version, as it is too large for a rollback", seed.to);
        /* Files that nobody writes to stay for a rollback. The folder has links to them, so they take no more room. */
        return *incoming && seed.from && !seed.mirror
                       ? docker_ask_about(making->engine, "DELETE", "volumes", incoming, "", NULL, &answer)
                       : 0;
}

static int provide_files(Making *making) {
        json_t *folders = json_object_get(making->plan, "folders"), *seed;
        Error error = ERROR_NONE;
        size_t i;

        json_array_foreach (json_object_get(making->plan, "seeds"), i, seed) {
                const int code = merge_seed(making, seed);

                if (code != 0)
                        return code;
        }
        if (folders && making->folder && seed_make_folders(making->folder, folders, &error) < 0)
                return ui_fail(making->engine->ui, "%s", error.text);
        for (i = 0; i < making->report.conflicts.length; i++)
                ui_complain(making->engine->ui,
                            "%s has changed both at the source and in the volume, and stays as it is",
                            making->report.conflicts.items[i]);
        for (i = 0; i < making->report.withheld.length; i++)
                ui_complain(making->engine->ui,
                            "%s keeps its owner and mode, since the earlier deploy came from another folder or "
                            "release. Use "
                            "\"faering app run\" to change them here",
                            making->report.withheld.items[i]);
        return 0;
}

/* ---- networks ---- */

/* A network that somebody else has made is used as it is. So is an external one, whatever its settings are. */
static int provide_network(Making *making, const json_t *entry) {
        json_t *body = json_object_get(entry, "create");
        const char *name = json_text(body, "Name"), *settings;
        _cleanup_json_answer_ JsonAnswer found = {0}, answer = {0};
        int code = docker_ask_about(making->engine, "GET", "networks", name, "", NULL, &found);
        bool is_there = found.status == 200 && str_equals(json_text(found.json, "Name"), name);

        settings = docker_label(found.json, APP_SETTINGS_LABEL);
        if (code == 0 && is_there && *settings && !json_flag(entry, "external") &&
            !str_equals(settings, docker_label(body, APP_SETTINGS_LABEL))) {
                if (json_object_size(json_object_get(found.json, "Containers")) > 0)
                        return ui_fail(
                                making->engine->ui,
                                "the network %s has other settings, and cannot be changed while containers use it. "
                                "Stop the applications that are in it, and deploy again",
                                name);
                code = docker_ask_about(making->engine, "DELETE", "networks", json_text(found.json, "Id"), "", NULL,
                                        &answer);
                is_there = false;
        }
        if (code == 0 && !is_there) /* another service may be faster, which gives 409 */
                code = docker_ask_about(making->engine, "POST", "networks", "create", "", body, &answer)
                               ?: docker_ask_about(making->engine, "GET", "networks", name, "", NULL, &found);
        if (code == 0 && found.status != 200)
                return docker_complain(making->engine, answer.status >= 400 ? &answer : &found);
        if (code != 0)
                return code;
        return app_list_add(making->networks, json_text(found.json, "Id")) < 0 ? out_of_memory(making) : 0;
}

/* ---- the container ---- */

/* The name of the cluster network has the instance's number in it. */
static int take_place(const Making *making, json_t *host, json_t *endpoints) {
        const AppName unit = app_unit_pattern(making->app, json_text(making->plan, "service"));
        _cleanup_free_ char *pattern = str_printf(APP_CLUSTER_NETWORK "%s", unit.text);
        _cleanup_buffer_ Buffer name = BUFFER_INIT;

        if (!pattern)
                return -ENOMEM;
        if (json_object_del(endpoints, pattern) < 0)
                return 0;
        app_put_instance(pattern, making->number, &name);
        if (json_object_set_new(endpoints, buffer_string(&name), json_object()) < 0)
                return -ENOMEM;
        if (str_equals(json_text(host, "NetworkMode"), pattern))
                return json_object_set_new(host, "NetworkMode", json_string(buffer_string(&name))) < 0 ? -ENOMEM : 0;
        return 0;
}

/*
 * A machine without these files has UTC, and so has a container without their mounts. The engine would make a directory of
 * that name in the machine's /etc, which breaks other programs.
 */
static void drop_missing_time_zone(const Making *making, json_t *binds) {
        static const char *const paths[] = {"/etc/localtime", "/etc/timezone"};

        for (size_t i = json_array_size(binds); i-- > 0;) {
                const Slice source = {json_item(binds, i), strcspn(json_item(binds, i), ":")};

                for (size_t k = 0; k < ARRAY_SIZE(paths); k++) {
                        if (!slice_equals(source, slice_from(paths[k])) || access(paths[k], F_OK) == 0)
                                continue;
                        ui_complain(making->engine->ui, "this machine has no %s, so that is not mounted", paths[k]);
                        (void)json_array_remove(binds, i);
                        break;
                }
        }
}

/* Other containers may use the name that Compose would have given to this one. */
static int complete_body(Making *making) {
        json_t *host = json_object_get(making->body, "HostConfig"), *value;
        json_t *endpoints = json_object_get(json_object_get(making->body, "NetworkingConfig"), "EndpointsConfig");
        json_auto_t *alias = json_sprintf("%s-%s-%u", making->app, json_text(making->plan, "service"), making->number);
        const char *key;
        size_t i;

        drop_missing_time_zone(making, json_object_get(host, "Binds"));
        json_array_foreach (json_object_get(host, "Binds"), i, value)
                if (fill_in(making, value) < 0)
                        return -ENOMEM;
        json_array_foreach (json_object_get(host, "Mounts"), i, value)
                if (fill_in(making, json_object_get(value, "Source")) < 0)
                        return -ENOMEM;
        if (take_place(making, host, endpoints) < 0)
                return -ENOMEM;
        json_object_foreach (endpoints, key, value)
                if (json_is_array(json_object_get(value, "Aliases")) &&
                    json_array_insert(json_object_get(value, "Aliases"), 0, alias) < 0)
                        return -ENOMEM;
        return json_object_set_new(json_object_get(making->body, "Labels"), "com.docker.compose.container-number",
                                   json_sprintf("%u", making->number));
}

/* A container that joins another would stay with that one's predecessor. */
static bool joins_another(const json_t *body) {
        static const char *const keys[] = {"NetworkMode", "IpcMode", "PidMode"};
        const json_t *host = json_object_get(body, "HostConfig");

        for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                if (str_starts_with(json_text(host, keys[i]), "container:"))
                        return true;
        return json_array_size(json_object_get(host, "VolumesFrom")) > 0;
}

static void pass_on_warnings(const Making *making, const JsonAnswer *answer) {
        const json_t *warnings = json_object_get(answer->json, "Warnings");

        for (size_t i = 0; i < json_array_size(warnings); i++)
                ui_remark(making->engine->ui, "WARNING: %s\n", json_item(warnings, i));
}

/* An engine drops memory limits that its kernel cannot apply. After a reboot it may take them; otherwise it warns again. */
static int restore_memory_limits(Making *making, const json_t *container) {
        const json_t *wanted = json_object_get(making->body, "HostConfig"),
                     *kept = json_object_get(container, "HostConfig");
        const json_int_t limit = json_int(wanted, "Memory"), reservation = json_int(wanted, "MemoryReservation");
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_auto_t *body = NULL;
        int code;

        if ((limit <= 0 && reservation <= 0) || json_int(kept, "Memory") > 0 || json_int(kept, "MemoryReservation") > 0)
                return 0;
        body = json_pack("{s:I, s:I, s:I}", "Memory", limit, "MemoryReservation", reservation, "MemorySwap",
                         json_int(wanted, "MemorySwap"));
        if (!body)
                return out_of_memory(making);
        code = docker_ask_about(making->engine, "POST", "containers", json_text(container, "Id"), "/update", body,
                                &answer);
        if (code == 0 && answer.status >= 400) /* Docker's engine wants a swap limit with it */
                ui_remark(making->engine->ui, "WARNING: the container has no memory limit: %s\n",
                          json_text(answer.json, "message"));
        pass_on_warnings(making, &answer);
        return code;
}

/* *ret_id stays NULL unless the container of an earlier start can run again. */
static int look_at_earlier(Making *making, const char *digest, char **ret_id) {
        _cleanup_json_answer_ JsonAnswer found = {0}, answer = {0};
        int code = docker_ask_about(making->engine, "GET", "containers", making->name, "/json", NULL, &found);
        const char *id = json_text(found.json, "Id"),
                   *failure = json_text(json_object_get(found.json, "State"), "Error");

        if (code != 0 || found.status != 200 || !str_equals(json_text(found.json, "Name") + 1, making->name))
                return code;
        if (!str_equals(docker_label(found.json, APPLICATION_LABEL), making->app))
                return ui_fail(making->engine->ui, "the container %s on this machine does not belong to %s. Rename it",
                               making->name, making->app);
        making->host = instance_host_of_container(docker_label(found.json, APPLICATION_HOST_LABEL), id);
        if (json_flag(json_object_get(found.json, "State"), "Running"))
                code = docker_ask_about(making->engine, "POST", "containers", id, "/stop?" UNIT_CLIENT_OWN_STOP "=1",
                                        NULL, &answer);
        if (code != 0 || !str_equals(docker_label(found.json, APP_SETTINGS_LABEL), digest) ||
            joins_another(making->body))
                return code
                               ?: docker_ask_about(making->engine, "DELETE", "containers", id, "?force=1&v=1", NULL,
                                                   &answer);
        if (*failure) /* the warnings of its creation are far back in the log by now */
                ui_remark(making->engine->ui, "WARNING: its last run failed: %s\n", failure);
        code = restore_memory_limits(making, found.json);
        if (code != 0)
                return code;
        *ret_id = strdup(id);
        return *ret_id ? 0 : out_of_memory(making);
}

/* The name is no part of the digest, so that a container of 0.3.0 is not replaced for the lack of it. */
static int give_host_name(Making *making) {
        const json_t *settings = json_object_get(making->body, "HostConfig");
        const char *network = json_text(settings, "NetworkMode");
        _cleanup_free_ char *path = str_printf("%s/" UNIT_CLIENT_HOST_FILE, making->bundle);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error error = {.text = "out of memory"};
        const int r = path ? file_read(path, FILE_SMALL_MAX, &text, &error) : -ENOMEM;
        InstanceHost host = *making->host.text ? making->host : instance_host_read(buffer_string(&text));

        if (r < 0 && r != -ENOENT)
                return ui_fail(making->engine->ui, "%s", error.text);
        if (!*host.text)
                host = instance_host_of_unit(
                        app_unit_name(making->app, json_text(making->plan, "service"), making->number, "service").text);
        if (json_object_set_new(json_object_get(making->body, "Labels"), APPLICATION_HOST_LABEL,
                                json_string(host.text)) < 0)
                return out_of_memory(making);
        if (*json_text(making->body, "Hostname") || str_equals(json_text(settings, "UTSMode"), "host") ||
            str_equals(network, "host") || str_starts_with(network, "container:"))
                return 0;
        return json_object_set_new(making->body, "Hostname", json_string(host.text)) < 0 ? out_of_memory(making) : 0;
}

/* The engine then finds the container by its service's container_name, too, unless another one has that as its own. */
static int give_second_name(Making *making) {
        json_t *labels = json_object_get(making->body, "Labels");
        const char *name = getenv(UNIT_CLIENT_NAME_VARIABLE);
        _cleanup_json_answer_ JsonAnswer found = {0};
        int code;

        if (!name)
                return 0;
        if (json_object_set_new(labels, UNIT_CLIENT_NAME_LABEL, json_string(name)) < 0)
                return out_of_memory(making);
        if (getenv(UNIT_CLIENT_NAME_FIRST_VARIABLE) &&
            json_object_set_new(labels, UNIT_CLIENT_NAME_FIRST_LABEL, json_string("true")) < 0)
                return out_of_memory(making);
        code = docker_ask_about(making->engine, "GET", "containers", name, "/json", NULL, &found);
        if (found.status == 200 && !str_equals(docker_label(found.json, APPLICATION_LABEL), making->app))
                ui_remark(making->engine->ui,
                          "WARNING: the container %.12s on this machine has the name %s, too. Remove or rename it, or "
                          "call this one %s\n",
                          json_text(found.json, "Id"), name, making->name);
        return code;
}

static int label_paths(json_t *labels, const char *label, const StringList *paths) {
        _cleanup_buffer_ Buffer lines = BUFFER_INIT;

        if (paths->length == 0)
                return 0;
        for (size_t i = 0; i < min_of(paths->length, (size_t)APP_CONFLICTS_MAX); i++)
                (void)buffer_printf(&lines, "%s\n", paths->items[i]);
        return json_object_set_new(labels, label, json_string(buffer_string(&lines))) < 0 ? -ENOMEM : 0;
}

static int provide_container(Making *making, char **ret_id) {
        json_t *labels = json_object_get(making->body, "Labels");
        json_auto_t *all = complete_body(making) < 0 ? NULL : json_pack("[O, O]", making->plan, making->networks);
        _cleanup_buffer_ Buffer action = BUFFER_INIT;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        char digest[APP_DIGEST_TEXT];
        int code = all && app_digest_json(all, digest) == 0 ? look_at_earlier(making, digest, ret_id)
                                                            : out_of_memory(making);

        if (code != 0 || *ret_id)
                return code;
        code = give_host_name(making);
        if (code != 0)
                return code;
        (void)buffer_append_byte(&action, '?');
        docker_add_query(&action, "name", making->name);
        if (!buffer_string(&action) || json_object_set_new(labels, APP_SETTINGS_LABEL, json_string(digest)) < 0 ||
            label_paths(labels, APP_CONFLICTS_LABEL, &making->report.conflicts) < 0 ||
            label_paths(labels, APP_WITHHELD_LABEL, &making->report.withheld) < 0)
                return out_of_memory(making);
        code = docker_ask_about(making->engine, "POST", "containers", "create", buffer_string(&action), making->body,
                                &answer);
        if (code != 0 || answer.status >= 400)
                return code ?: docker_complain(making->engine, &answer);
        pass_on_warnings(making, &answer);
        *ret_id = strdup(json_text(answer.json, "Id"));
        return *ret_id ? 0 : out_of_memory(making);
}

static int read_plan(Making *making, const char *path) {
        const char *number = strrchr(making->name, '.');
        uint64_t value = 0;

        making->bundle = realpath(path, NULL);
        making->plan = making->bundle ? json_load_file(making->bundle, 0, NULL) : NULL;
        making->body = json_object_get(making->plan, "create");
        making->app = json_text(making->plan, "application");
        if (json_int(making->plan, "format") > APP_FORMAT)
                ui_complain(making->engine->ui, "%s has format %lld, and this release knows formats up to %d", path,
                            (long long)json_int(making->plan, "format"), APP_FORMAT);
        else if (!making->bundle)
                ui_complain(making->engine->ui, "cannot read %s: %s", path, strerror(errno));
        else if (!*making->app || !json_is_object(json_object_get(making->body, "Labels")))
                ui_complain(making->engine->ui, "%s is not a container.json of \"faering deploy\"", path);
        else if (!number || str_parse_u64(slice_from(number + 1), UINT32_MAX, &value) < 0)
                ui_complain(making->engine->ui, "with --from, the name must end with a dot and the instance's number");
        else {
                *strrchr(making->bundle, '/') = '\0';
                making->number = (unsigned)value;
                return 0;
        }
        return UI_FAILED;
}

int runner_prepare_container(DockerClient *engine, const char *name, const char *path, char **ret_id) {
        _cleanup_(making_deinit) Making making = {.engine = engine, .name = name, .networks = json_array()};
        int code = read_plan(&making, path) ?: runner_provide_image(engine, making.plan) ?: provide_volumes(&making) ?: provide_files(&making);
        const json_t *networks = json_object_get(making.plan, "networks");

        for (size_t i = 0; code == 0 && i < json_array_size(networks); i++)
                code = provide_network(&making, json_array_get(networks, i));
        return code ?: give_second_name(&making) ?: provide_container(&making, ret_id);
}
