/*
 * Asks each container engine of this machine. Containers outlive their engine, so one that does not answer never means
 * "unused". Only an engine that cannot have any containers is passed over.
 */
#include "data/copier/writers.h"

#include <errno.h>
#include <glob.h>

#include "app/model/names.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "base/path.h"
#include "base/unit-clients.h"
#include "base/volume-files.h"
#include "data/copier/pause-internal.h"
#include "fleet/agent/local/local-containers.h"
#include "os/unix-socket.h"

enum { LIST_SEC = 30, QUICK_LIST_SEC = 1 }; /* the second is for a person who waits for the status */

/* A listed container's own name, with its slash. A container_name may stand before it. */
static const char *name_of(const json_t *container) {
        const json_t *names = json_object_get(container, "Names"), *labels = json_object_get(container, "Labels");
        const char *first = json_item(names, 0);
        const bool is_second = *first && json_array_size(names) > 1 &&
                               str_equals(first + 1, json_text(labels, UNIT_CLIENT_NAME_LABEL));

        return is_second ? json_item(names, 1) : first;
}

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
static int list_containers(const MachineEngine *engine, unsigned seconds, EngineAnswer *ret, Error *error) {
        if (unix_socket_listens(engine->socket)) {
                const Usec deadline = clock_monotonic() + seconds * USEC_PER_SEC;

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
                const int r = list_containers(&engines[i], LIST_SEC, &answer, error);

                if (r < 0)
                        return r;
        }
        return 0;
}

typedef enum Reach {
        REACH_NONE,
        REACH_ABOVE, /* it has a directory above the volume, as tools for backups and monitoring do */
        REACH_WITHIN,
} Reach;

/* How the container can write to the volume. */
static Reach find_reach(const json_t *container, const char *volume, const char *real) {
        Reach reach = REACH_NONE;
        const json_t *mount;
        size_t i;

        json_array_foreach (json_object_get(container, "Mounts"), i, mount) {
                const char *source = json_text(mount, "Source");
                _cleanup_free_ char *real_source = json_flag(mount, "RW") ? realpath(source, NULL) : NULL;

                if (!json_flag(mount, "RW"))
                        continue;
                if (*source ? path_is_within(real_source ?: source, real)
                            : str_equals(json_text(mount, "Name"), volume))
                        return REACH_WITHIN;
                if (real_source && path_is_within(real, real_source))
                        reach = REACH_ABOVE;
        }
        return reach;
}

static int check_engine(const MachineEngine *engine, const char *volume, const char *real, Error *error) {
        _cleanup_engine_answer_ EngineAnswer answer = {0};
        const int r = list_containers(engine, LIST_SEC, &answer, error);
        const json_t *container;
        size_t i;

        if (r < 0)
                return r;
        json_array_foreach (answer.body, i, container) {
                const char *name = name_of(container);

                if (find_reach(container, volume, real) == REACH_WITHIN)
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

/* ---- for the status ---- */

/* Whether "faering app run" has a database's server in it, and the service's first instance runs, too. */
static bool is_second_server(const json_t *all, const json_t *container) {
        const char *name = name_of(container), *dot = strrchr(name, '.');
        const json_t *other;
        size_t i;

        if (!dot || !*json_text(json_object_get(container, "Labels"), APPLICATION_SERVER_LABEL))
                return false;
        json_array_foreach (all, i, other) {
                const char *its = name_of(other);

                if (strncmp(its, name, (size_t)(dot - name)) == 0 && str_equals(its + (dot - name), ".1"))
                        return true;
        }
        return false;
}

/* A container that has a directory above the volumes is listed once. */
static int list_for_container(Job *job, const json_t *all, const json_t *container, bool is_dockers, json_t *writers) {
        const char *name = name_of(container), *volume;
        bool is_above = false;
        AppName unit;
        json_t *value;

        name += *name == '/';
        if (app_unit_of_container(json_text(json_object_get(container, "Labels"), APPLICATION_LABEL), name, &unit) &&
            !is_second_server(all, container))
                return 0;
        json_object_foreach (json_object_get(job->json, "volumes"), volume, value) {
                _cleanup_free_ char *files = local_volumes_files(&job->volumes, volume);
                _cleanup_free_ char *real = files ? realpath(files, NULL) : NULL;
                const Reach reach = real ? find_reach(container, volume, real) : REACH_NONE;

                if (reach == REACH_NONE || (reach == REACH_ABOVE && is_above))
                        continue;
                is_above |= reach == REACH_ABOVE;
                if (json_array_append_new(writers,
                                          json_pack("{s:s, s:s, s:b, s:b}", "volume", volume, "container", name,
                                                    "dockerd", is_dockers, "above", reach == REACH_ABOVE)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Docker's socket may lead to our engine, too. What one engine says is told also if the other is silent. */
int writers_list(Job *job, Error *error) {
        json_auto_t *writers = json_array(), *seen = json_object();
        int result = 0;

        for (size_t i = 0; i < ARRAY_SIZE(engines); i++) {
                _cleanup_engine_answer_ EngineAnswer answer = {0};
                const int r = list_containers(&engines[i], QUICK_LIST_SEC, &answer, error);
                const json_t *container;
                size_t k;

                result = min_of(result, r);
                json_array_foreach (answer.body, k, container) {
                        const char *id = json_text(container, "Id");

                        if (!json_object_get(seen, id) &&
                            (json_object_set(seen, id, json_true()) < 0 ||
                             list_for_container(job, answer.body, container, i > 0, writers) < 0))
                                return job_out_of_memory(error);
                }
        }
        job_tell(json_pack("{s:O}", "writers", writers));
        return result;
}
