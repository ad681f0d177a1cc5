/*
 * Asks each container engine of this machine. Containers outlive their engine, so one that does not answer never means
 * "unused". Only an engine that cannot have any containers is passed over.
 */
#include "copier/writers.h"

#include <errno.h>
#include <glob.h>

#include "base/json.h"
#include "base/path.h"
#include "base/volume-files.h"
#include "copier/pause-internal.h"
#include "fleet/agent/local-containers.h"
#include "os/unix-socket.h"

enum { LIST_SEC = 30 };

typedef struct MachineEngine {
        const char *socket, *unit;
        const char *trace; /* a pattern that matches a file while the engine may have containers */
} MachineEngine;

/* dockerd ends its containers when it stops, unless it has crashed or has live-restore. Many machines keep a stopped one. */
static const MachineEngine engines[] = {
        {OWN_SOCKET, "faering-containers.service", ENGINE_RUN_DIR},
        {DOCKER_SOCKET, "docker.service", "/run/docker/runtime-runc/moby/*"},
};

static bool may_have_containers(const MachineEngine *engine) {
        glob_t found = {0};
        const int r = glob(engine->trace, GLOB_NOSORT, NULL, &found);

        globfree(&found);
        return r != GLOB_NOMATCH;
}

/* Leaves `ret` empty for an engine that the machine does not use. */
static int list_containers(const MachineEngine *engine, EngineAnswer *ret, Error *error) {
        if (unix_socket_listens(engine->socket)) {
                const Usec deadline = clock_monotonic() + LIST_SEC * USEC_PER_SEC;

                return pause_engine_list(engine->socket, deadline, ret, error) < 0 ? -EAGAIN : 0;
        }
        if (!may_have_containers(engine))
                return 0;
        return error_set(error, -EAGAIN,
                         "the container engine is not running, so its containers may still use the data. Start %s on "
                         "that machine",
                         engine->unit);
}

int writers_check_engines(Error *error) {
        for (size_t i = 0; i < ARRAY_SIZE(engines); i++) {
                _cleanup_engine_answer_ EngineAnswer answer = {0};
                const int r = list_containers(&engines[i], &answer, error);

                if (r < 0)
                        return r;
        }
        return 0;
}

/* One that has a directory above the volume, as tools for backups and monitoring do, does not count. */
static bool works_in(const json_t *container, const char *volume, const char *real) {
        const json_t *mount;
        size_t i;

        json_array_foreach (json_object_get(container, "Mounts"), i, mount) {
                const char *source = json_text(mount, "Source");
                _cleanup_free_ char *real_source = realpath(source, NULL);

                if (json_flag(mount, "RW") && (*source ? path_is_within(real_source ?: source, real)
                                                       : str_equals(json_text(mount, "Name"), volume)))
                        return true;
        }
        return false;
}

static int check_engine(const MachineEngine *engine, const char *volume, const char *real, Error *error) {
        _cleanup_engine_answer_ EngineAnswer answer = {0};
        const int r = list_containers(engine, &answer, error);
        const json_t *container;
        size_t i;

        if (r < 0)
                return r;
        json_array_foreach (answer.body, i, container) {
                const char *name = json_item(json_object_get(container, "Names"), 0);

                if (works_in(container, volume, real))
                        return error_set(
                                error, -EBUSY,
                                "the container %s still runs with volume %s, and no unit stops it. Stop it, or "
                                "give its unit an ExecStop=",
                                name + (*name == '/'), volume);
        }
        return 0;
}

int writers_check_none(const char *volume, const char *path, Error *error) {
        _cleanup_free_ char *real = realpath(path, NULL);

        if (!real)
                return errno == ENOENT ? 0 : error_set_errno(error, -errno, "cannot look at %s", path);
        for (size_t i = 0; i < ARRAY_SIZE(engines); i++) {
                const int r = check_engine(&engines[i], volume, real, error);

                if (r < 0)
                        return r;
        }
        return 0;
}
