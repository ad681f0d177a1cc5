/* fleet sees only a unit's file. Here the container is known as it really starts. */
#include "containers/engine/guarded.h"

#include <errno.h>

#include "base/app-keys.h"
#include "base/guarded.h"

/* A read-only mount does not keep a program from connecting to a socket. */
static bool shows_a_socket(const SpecMount *mount) {
        static const char *const sockets[] = {"/run/docker.sock", "/run/faering/containers.sock",
                                              "/run/faering/fleet.sock"};
        _cleanup_free_ char *source = mount->source && *mount->source == '/' ? realpath(mount->source, NULL) : NULL;
        const size_t length = source && source[1] ? strlen(source) : 0;

        for (size_t i = 0; source && i < ARRAY_SIZE(sockets); i++)
                if (strncmp(sockets[i], source, length) == 0 && (!sockets[i][length] || sockets[i][length] == '/'))
                        return true;
        return false;
}

static int find_gap(const Container *container, Error *error) {
        const ContainerSpec *spec = &container->spec;

        if (container->n_endpoints > 1)
                return error_set(error, -EPERM, "it is also in a bridge network");
        if (spec->privileged)
                return error_set(error, -EPERM, "it is privileged");
        if (json_object_get(json_object_get(container->config, "Labels"), APP_KEYS_LABEL))
                return error_set(error, -EPERM, "it can write to the store");
        if (spec->pid_host)
                return error_set(error, -EPERM, "it sees the host's processes");
        for (size_t i = 0; i < spec->cap_add.length; i++)
                if (capability_evades_fence(spec->cap_add.items[i]))
                        return error_set(error, -EPERM, "it has the capability %s", spec->cap_add.items[i]);
        for (size_t i = 0; i < spec->n_mounts; i++)
                if (shows_a_socket(&spec->mounts[i]))
                        return error_set(error, -EPERM, "it can start other containers through the mount of %s",
                                         spec->mounts[i].source);
        return 0;
}

int container_check_guarded(const Container *container, const char *unit, Error *error) {
        if (find_gap(container, error) < 0)
                return error_prefix(error, -EPERM, "%s has RecoverAfter=, and the container %s cannot be fenced", unit,
                                    container->name);
        return 0;
}
