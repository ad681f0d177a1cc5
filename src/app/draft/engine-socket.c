/*
 * Gives a service that mounts docker.sock the socket of the engine that runs it. On a machine that also has Docker, the path
 * itself is Docker's, in which a proxy would find none of the application's containers.
 */
#include <errno.h>
#include <limits.h>

#include "app/draft/engine-socket.h"
#include "app/draft/internal.h"
#include "base/json.h"
#include "fleet/unit/volume-name.h"

#define KEY "docker_socket"

typedef enum SocketPath {
        SOCKET_PATH_NONE,
        SOCKET_PATH_ITSELF,
        SOCKET_PATH_FOLDER, /* the one that has docker.sock */
} SocketPath;

static SocketPath judge_path(Slice source) {
        char path[PATH_MAX];

        (void)snprintf(path, sizeof(path), "%.*s", (int)min_of(source.length, sizeof(path)), source.data);
        if (path[0] != '/')
                return SOCKET_PATH_NONE;
        volume_name_normalize(path);
        if (str_equals(path, "/run/docker.sock") || str_equals(path, APP_DOCKER_SOCKET))
                return SOCKET_PATH_ITSELF;
        return str_equals(path, "/run") || str_equals(path, "/var/run") ? SOCKET_PATH_FOLDER : SOCKET_PATH_NONE;
}

static SocketPath judge_mount(const json_t *mount) {
        if (!str_equals(json_text(mount, "type"), "bind"))
                return SOCKET_PATH_NONE;
        return judge_path(slice_from(json_text(mount, "source")));
}

/* The first of that kind among the mounts of a service in Compose's model, or NULL. */
static const json_t *find_mount(const json_t *model, SocketPath kind) {
        const json_t *mount;
        size_t i;

        json_array_foreach (json_object_get(model, "volumes"), i, mount)
                if (judge_mount(mount) == kind)
                        return mount;
        return NULL;
}

const char *app_unify_socket(const char *source) {
        if (str_equals(source, APP_ENGINE_SOCKET) || judge_path(slice_from(source)) == SOCKET_PATH_ITSELF)
                return APP_DOCKER_SOCKET;
        return source;
}

bool app_model_has_docker_socket(const json_t *model) {
        return find_mount(model, SOCKET_PATH_ITSELF);
}

bool app_container_has_host_socket(const json_t *container) {
        const json_t *host = json_object_get(json_object_get(container, "create"), "HostConfig"), *item;
        size_t i;

        json_array_foreach (json_object_get(host, "Binds"), i, item)
                if (judge_path((Slice){json_as_text(item), strcspn(json_as_text(item), ":")}) == SOCKET_PATH_ITSELF)
                        return true;
        json_array_foreach (json_object_get(host, "Mounts"), i, item)
                if (judge_path(slice_from(json_text(item, "Source"))) == SOCKET_PATH_ITSELF)
                        return true;
        return false;
}

/* The engine must not make a directory of that name if it listens elsewhere. */
static int replace_source(json_t *mount) {
        json_auto_t *options = json_pack("{s:b}", "create_host_path", false);

        (void)json_object_update_missing(options, json_object_get(mount, "bind"));
        if (json_object_set(mount, "bind", options) < 0 ||
            json_object_set_new(mount, "source", json_string(APP_ENGINE_SOCKET)) < 0)
                return -ENOMEM;
        return 0;
}

/* A mount over the socket in that folder would fail while Docker has none, and vanish when Docker makes a new one. */
static int warn_of_folder(Drafting *service, const json_t *mount) {
        const char *target = json_text(mount, "target");

        return compose_warn(service->project, mount, NULL,
                            "on a machine that also has Docker, docker.sock in this folder is Docker's. %s finds the "
                            "engine that runs it at %s%sfaering/containers.sock. \"x-faering: {" KEY ": host}\" ends "
                            "this warning",
                            service->name, target, str_ends_with(target, "/") ? "" : "/");
}

int app_draft_engine_socket(Drafting *service, json_t *mounts, Error *error) {
        const json_t *own = json_object_get(service->model, "x-faering"), *setting = json_object_get(own, KEY);
        const json_t *socket = find_mount(service->model, SOCKET_PATH_ITSELF),
                     *folder = find_mount(service->model, SOCKET_PATH_FOLDER);
        const StringList *keepers = service->input->known.host_sockets;
        json_t *mount;
        size_t i;

        if (setting && !str_equals(json_as_text(setting), "faering") && !str_equals(json_as_text(setting), "host"))
                return compose_refuse(service->project, own, KEY, error, KEY " must be faering or host");
        if (setting && !socket && !folder)
                return compose_warn(service->project, own, KEY,
                                    KEY " has no effect, because %s does not mount " APP_DOCKER_SOCKET, service->name);
        if (str_equals(json_as_text(setting), "host"))
                return 0;
        if (!socket)
                return folder ? warn_of_folder(service, folder) : 0;
        if (!setting && keepers && string_list_contains(keepers, service->name))
                return compose_warn(service->project, socket, NULL,
                                    "%s keeps the machine's own docker.sock, which is Docker's if the machine also has "
                                    "that. \"x-faering: {" KEY ": faering}\" gives it the engine that runs it, and "
                                    "\"host\" ends this warning",
                                    service->name);
        json_array_foreach (mounts, i, mount)
                if (judge_mount(mount) == SOCKET_PATH_ITSELF && replace_source(mount) < 0)
                        return -ENOMEM;
        return 0;
}
