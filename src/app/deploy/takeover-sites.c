/* Asks each machine's engine, and Docker on this computer. If Docker does not answer, its files say what it had. */
#include "app/deploy/takeover-sites.h"

#include <errno.h>
#include <glob.h>
#include <unistd.h>

#include "app/deploy/engine.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "client/fleet/names.h"

#define DOCKER_FILES "/var/lib/docker"

/* The containers of applications have some of Compose's labels, too. */
static const char *project_of(const json_t *container) {
        return *docker_label(container, APPLICATION_LABEL) ? "" : docker_label(container, FORMER_LABEL "project");
}

bool former_owns(const json_t *site, const json_t *container) {
        return str_equals(project_of(container), json_text(site, "project"));
}

const json_t *former_volume(const json_t *site, const char *name) {
        return json_find(json_object_get(site, "volumes"), "Name", name);
}

/* The project that was started from this folder counts. Of several, it is the one with the application's name. */
static int add_site(App *app, const char *directory, json_t *site, json_t *sites) {
        const char *project = NULL;
        const json_t *container;
        size_t i;

        json_array_foreach (json_object_get(site, "containers"), i, container)
                if (str_equals(project_of(container), app->name) ||
                    (!project && *project_of(container) &&
                     str_equals(docker_label(container, FORMER_LABEL "project.working_dir"), directory)))
                        project = project_of(container);
        return json_object_set_new(site, "project", json_string(project ?: app->name)) < 0 ||
                               json_array_append(sites, site) < 0
                       ? app_out_of_memory(app)
                       : 0;
}

static int read_lists(App *app, DockerClient *engine, json_t *site) {
        _cleanup_json_answer_ JsonAnswer containers = {0}, volumes = {0};
        const int code = docker_request(engine, "GET", "/containers/json?all=1", NULL, &containers)
                                 ?: docker_request(engine, "GET", "/volumes", NULL, &volumes);

        if (code == 0 &&
            json_object_update_new(site, json_pack("{s:O?, s:O?}", "containers", containers.json, "volumes",
                                                   json_object_get(volumes.json, "Volumes"))) < 0)
                return app_out_of_memory(app);
        return code;
}

int former_open(App *app, const json_t *site, DockerClient **ret) {
        Error error = {.text = "out of memory"};

        if (!*json_text(site, "machine") && !*json_text(site, "host"))
                return ui_fail(app->ui,
                               "Docker has data of the Compose project %s in " DOCKER_FILES
                               ", but does not run. Nothing "
                               "was changed: start Docker, or add --takeover none to start without that data",
                               json_text(site, "project"));
        if (!*json_text(site, "host"))
                return app_engine_open(app, json_text(site, "machine"), ret);
        *ret = docker_open_host(app->ui, json_text(site, "host"), &error);
        if (!*ret)
                ui_complain(app->ui, "%s", error.text);
        return *ret ? 0 : UI_FAILED;
}

/* ---- Docker's files ---- */

static json_t *read_container(const char *path) {
        json_auto_t *config = json_load_file(path, 0, NULL), *mounts = json_array();
        const char *target;
        json_t *mount;

        json_object_foreach (json_object_get(config, "MountPoints"), target, mount)
                if (json_array_append(mounts, mount) < 0)
                        return NULL;
        return json_pack("{s:[s], s:s, s:O?, s:O}", "Names", json_text(config, "Name"), "State",
                         json_flag(json_object_get(config, "State"), "Running") ? "running" : "exited", "Labels",
                         json_object_get(json_object_get(config, "Config"), "Labels"), "Mounts", mounts);
}

static json_t *read_volume(const char *path) {
        const char *name = path + strlen(DOCKER_FILES "/volumes/");

        return json_pack("{s:s%, s:s}", "Name", name, strcspn(name, "/"), "Mountpoint", path);
}

static int read_each(const char *pattern, json_t *(*read_one)(const char *path), json_t *site, const char *key) {
        glob_t found = {0};
        int r = json_object_set_new(site, key, json_array());

        if (glob(pattern, 0, NULL, &found) == GLOB_NOSPACE)
                r = -ENOMEM;
        for (size_t i = 0; r == 0 && i < found.gl_pathc; i++)
                r = json_array_append_new(json_object_get(site, key), read_one(found.gl_pathv[i]));
        globfree(&found);
        return r;
}

static int read_files(App *app, json_t *site) {
        return read_each(DOCKER_FILES "/containers/*/config.v2.json", read_container, site, "containers") < 0 ||
                               read_each(DOCKER_FILES "/volumes/*/_data", read_volume, site, "volumes") < 0
                       ? app_out_of_memory(app)
                       : 0;
}

int former_look_again(App *app, json_t *site) {
        _cleanup_docker_ DockerClient *engine = NULL;

        if (json_flag(site, "isGone"))
                return read_files(app, site);
        return former_open(app, site, &engine) ?: read_lists(app, engine, site);
}

/* `here` is the ID of this computer as a machine, or "". */
static int find_docker_files(App *app, const char *directory, const char *here, json_t *sites) {
        json_auto_t *site = json_pack("{s:s, s:s, s:b, s:b}", "name", FORMER_DOCKER, "machine", here, "isHere", true,
                                      "isGone", true);

        if (access(DOCKER_FILES "/volumes", R_OK | X_OK) == 0)
                return read_files(app, site) ?: add_site(app, directory, site, sites);
        if (errno == EACCES)
                ui_complain(app->ui, "warning: Docker does not answer, and only root may read " DOCKER_FILES
                                     ". Volumes that docker compose has left there are not taken over");
        return 0;
}

/* ---- engines ---- */

/* The sockets of rootless Docker, of Docker Desktop and of dockerd. NULL: there is none. */
static char *docker_host(void) {
        const char *const places[][2] = {{getenv("XDG_RUNTIME_DIR"), "/docker.sock"},
                                         {getenv("HOME"), "/.docker/desktop/docker.sock"},
                                         {"/var/run", "/docker.sock"}};
        const char *given = getenv("DOCKER_HOST");

        if (given && *given)
                return strdup(given);
        for (size_t i = 0; i < ARRAY_SIZE(places); i++) {
                _cleanup_free_ char *host = places[i][0] ? str_printf("unix://%s%s", places[i][0], places[i][1]) : NULL;

                if (host && access(host + strlen("unix://"), F_OK) == 0)
                        return take_ptr(host);
        }
        return NULL;
}

/* Docker's socket often leads to Faering's engine, which is among the `known` IDs then. */
static int find_docker(App *app, const char *directory, const char *here, const json_t *known, json_t *sites) {
        _cleanup_free_ char *host = docker_host();
        Error error = {.text = "out of memory"};
        _cleanup_docker_ DockerClient *engine = host ? docker_open_host(app->ui, host, &error) : NULL;
        _cleanup_json_answer_ JsonAnswer info = {0};
        const bool is_here = engine && engine->endpoint.scheme == URL_UNIX;
        json_auto_t *site = NULL;
        int code = engine ? docker_request(engine, "GET", "/info", NULL, &info) : 0;

        if (host && !engine)
                ui_complain(app->ui, "warning: Docker at %s cannot be asked for volumes of docker compose: %s", host,
                            error.text);
        if (code != 0 || !engine || json_has_text(known, json_text(info.json, "ID")))
                return code ?: find_docker_files(app, directory, here, sites);
        site = json_pack("{s:s, s:s, s:s, s:b}", "name", FORMER_DOCKER, "machine", is_here ? here : "", "host", host,
                         "isHere", is_here);
        return read_lists(app, engine, site) ?: add_site(app, directory, site, sites);
}

static int find_on(App *app, const char *directory, const char *machine, bool is_here, json_t *known, json_t *sites) {
        _cleanup_docker_ DockerClient *engine = app_engine_try(app, machine);
        json_auto_t *site = json_pack("{s:s, s:s, s:b}", "name", fleet_machine_label(machine).text, "machine", machine,
                                      "isHere", is_here);
        _cleanup_json_answer_ JsonAnswer info = {0};
        int code;

        if (!engine) {
                ui_complain(app->ui,
                            "warning: the container engine of %s cannot be asked for volumes of docker compose",
                            json_text(site, "name"));
                return 0;
        }
        code = docker_request(engine, "GET", "/info", NULL, &info) ?: read_lists(app, engine, site);
        if (code == 0 && app_list_add(known, json_text(info.json, "ID")) < 0)
                return app_out_of_memory(app);
        return code ?: add_site(app, directory, site, sites);
}

int former_find(App *app, const char *directory, json_t *sites) {
        _cleanup_string_list_ StringList machines = {0}, servers = {0};
        json_auto_t *known = json_array();
        int code = app_list_machines(app, &machines) ?: app_list_image_servers(app, &servers);
        const char *here = code == 0 && app->fleet->endpoint.scheme == URL_UNIX && !app->fleet->is_tunnelled
                                   ? servers.items[0]
                                   : "";

        for (size_t i = 0; code == 0 && i < machines.length; i++)
                code = find_on(app, directory, machines.items[i], str_equals(machines.items[i], here), known, sites);
        return code ?: find_docker(app, directory, here, known, sites);
}
