/* Finds the containers and units that can write to some volumes, and the control groups that freeze them. */
#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "base/path.h"
#include "data/copier/pause-internal.h"
#include "os/file.h"
#include "os/folder.h"
#include "os/freezer.h"

static int read_groups(pid_t pid, Buffer *text) {
        char path[64];

        (void)snprintf(path, sizeof(path), "/proc/%d/cgroup", (int)pid);
        return file_read(path, FILE_SMALL_MAX, text, NULL);
}

char *pause_group_of(const PauseSet *set, pid_t pid, bool unified) {
        _cleanup_buffer_ Buffer groups = BUFFER_INIT;
        _cleanup_cgroup_place_ CgroupPlace place = {0};

        if (read_groups(pid, &groups) < 0 ||
            cgroup_place_read(buffer_text(&set->mounts), buffer_text(&groups), unified ? NULL : "freezer", &place) < 0)
                return NULL;
        return take_ptr(place.own);
}

int pause_list_pids(const char *folder, PidList *list) {
        const Cgroup group = {.parts[CGROUP_TRACKING].path = (char *)(uintptr_t)folder};

        return cgroup_list_pids(&group, list);
}

/* Whether the group has a process that the pause depends on: this one, fleet, or the engine. */
static bool is_needed(const char *folder) {
        _cleanup_pid_list_ PidList pids = {0};
        pid_t engine = 0;

        (void)pause_engine_find(&engine);
        (void)pause_list_pids(folder, &pids);
        return pid_list_contains(&pids, getpid()) || pid_list_contains(&pids, getppid()) ||
               pid_list_contains(&pids, engine);
}

/* ---- units ---- */

/* Version 1 has no freezer in the hierarchy that tracks units. The processes get a new group below their present one. */
static int add_moved(PauseSet *set, const char *unit, const char *folder, const PidList *pids, const char *token,
                     Error *error) {
        _cleanup_free_ char *own = pause_group_of(set, getpid(), false);

        if (!own)
                return error_set(error, -EOPNOTSUPP,
                                 "cannot pause the unit %s: the control groups of this machine have no freezer", unit);
        for (size_t i = 0; i < pids->length; i++) {
                _cleanup_free_ char *group = pause_group_of(set, pids->items[i], false), *freezer = NULL;
                bool frozen;

                if (!group) /* it has ended */
                        continue;
                frozen = freezer_state(group) > FREEZER_THAWED;
                freezer = frozen ? strdup(group) : str_printf("%s/" PAUSE_GROUP_PREFIX "%s-%.200s", group, token, unit);
                if (!freezer || pause_set_add(set, PAUSE_MOVED, unit, folder, freezer, !frozen) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int add_unit(PauseSet *set, const char *unit, const char *folder, const char *token, Error *error) {
        _cleanup_pid_list_ PidList pids = {0};
        int r = pause_list_pids(folder, &pids);

        if (r < 0)
                return error_set_errno(error, r, "cannot list the processes of %s", unit);
        if (pids.length == 0 || is_needed(folder))
                return 0;
        r = freezer_state(folder);
        if (r < 0)
                return add_moved(set, unit, folder, &pids, token, error);
        return pause_set_add(set, PAUSE_UNIT, unit, folder, folder, r == FREEZER_THAWED);
}

/* Looks in `folder` and the slices in it. systemd puts "_" before a name that could be one of the kernel's files. */
static int add_units_in(PauseSet *set, const PauseSpec *spec, const char *folder, const char *token, Error *error) {
        _cleanup_(closedirp) DIR *directory = opendir(folder);
        const struct dirent *entry;

        if (!directory)
                return errno == ENOENT ? 0 : error_set_errno(error, -errno, "cannot read %s", folder);
        while ((entry = readdir(directory))) {
                const char *name = entry->d_name;
                _cleanup_free_ char *path = NULL;
                int r = 0;

                if (entry->d_type != DT_DIR)
                        continue;
                path = str_printf("%s/%s", folder, name);
                if (!path)
                        return -ENOMEM;
                if (name[0] == '_' && !string_list_contains(spec->units, name))
                        name++;
                if (string_list_contains(spec->units, name))
                        r = add_unit(set, name, path, token, error);
                else if (str_ends_with(name, ".slice"))
                        r = add_units_in(set, spec, path, token, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* The supervisor's folder in the best hierarchy that has one: `name` in the group of `pid`, or in the group above if
 * that one is called `leaf`. */
static char *find_root(const PauseSet *set, pid_t pid, const char *leaf, const char *name, const char *proof) {
        _cleanup_cgroup_places_ CgroupPlaces places = {0};
        _cleanup_buffer_ Buffer groups = BUFFER_INIT;

        if (read_groups(pid, &groups) < 0 ||
            cgroup_places_read(buffer_text(&set->mounts), buffer_text(&groups), &places) < 0)
                return NULL;
        for (int part = -1; part < CGROUP_PARTS; part++) {
                char *own = part < 0 ? places.unified.own : places.legacy[part].own;
                _cleanup_free_ char *path = NULL;

                if (!own)
                        continue;
                if (str_ends_with(own, leaf))
                        own[strlen(own) - strlen(leaf)] = '\0';
                path = str_printf("%s%s%s", own, name, proof);
                if (path && access(path, F_OK) == 0)
                        return str_printf("%s%s", own, name);
        }
        return NULL;
}

int pause_find_units(const PauseSpec *spec, const char *token, PauseSet *set, Error *error) {
        _cleanup_free_ char *embedded = str_printf("/faering-%.32s", spec->machine), *root = NULL;
        int r = embedded ? file_read("/proc/self/mountinfo", 64 * FILE_SMALL_MAX, &set->mounts, error) : -ENOMEM;

        if (r < 0 || spec->units->length == 0)
                return r;
        root = find_root(set, getpid(), "/faering-daemon", embedded, "");
        if (!root) /* the embedded supervisor in a service of systemd; see cgroup_root_open() */
                root = find_root(set, 1, "/init.scope", embedded, "");
        if (!root && access("/run/systemd/system", F_OK) == 0)
                root = find_root(set, 1, "/init.scope", "", "/system.slice");
        return root ? add_units_in(set, spec, root, token, error) : 0;
}

/* ---- containers ---- */

static bool paths_overlap(const char *a, const char *b) {
        _cleanup_free_ char *real_a = realpath(a, NULL), *real_b = realpath(b, NULL);

        a = real_a ?: a;
        b = real_b ?: b;
        return path_is_within(a, b) || path_is_within(b, a);
}

/* A name counts only where the engine gives no path: another engine may have a volume of the same name. */
static bool can_write(const PauseSpec *spec, const json_t *container) {
        const json_t *mount;
        size_t i;

        json_array_foreach (json_object_get(container, "Mounts"), i, mount) {
                const char *source = json_text(mount, "Source");

                if (!json_flag(mount, "RW"))
                        continue;
                if (!*source && string_list_contains(spec->volumes, json_text(mount, "Name")))
                        return true;
                for (size_t k = 0; *source == '/' && k < spec->paths->length; k++)
                        if (paths_overlap(source, spec->paths->items[k]))
                                return true;
        }
        return false;
}

/* The group that has the ID in its name. The first process may have moved to one below. */
static char *container_freezer(const PauseSet *set, pid_t pid, const char *id) {
        for (int unified = 0; unified <= 1; unified++) {
                _cleanup_free_ char *group = pause_group_of(set, pid, unified);
                char *found = group ? strstr(group, id) : NULL;

                if (found) {
                        *strchrnul(found, '/') = '\0';
                        return take_ptr(group);
                }
        }
        return NULL;
}

static int add_container(PauseSet *set, const char *id, Usec deadline, Error *error) {
        _cleanup_free_ char *target = str_printf("/containers/%s/json", id), *freezer = NULL;
        _cleanup_engine_answer_ EngineAnswer answer = {0};
        int r = target ? pause_engine_get(set->engine, target, deadline, &answer) : -ENOMEM;
        const json_t *state = json_object_get(answer.body, "State");
        pid_t pid = (pid_t)json_int(state, "Pid");
        const char *name = json_text(answer.body, "Name");

        if (r < 0)
                return error_set_errno(error, r, "the container engine at %s does not answer", set->engine);
        if (answer.status != 200 && answer.status != 404)
                return error_set(error, -EIO, "cannot inspect the container %.12s: %s", id,
                                 engine_answer_message(&answer));
        if (pid <= 0) /* it has ended */
                return 0;
        name += name[0] == '/';
        freezer = container_freezer(set, pid, id);
        if (!freezer && getpgid(pid) < 0)
                return 0;
        if (!freezer)
                return error_set(error, -EOPNOTSUPP, "cannot pause the container %s: its control group was not found",
                                 name);
        if (is_needed(freezer))
                return 0;
        return pause_set_add(set, PAUSE_CONTAINER, name, id, freezer, !json_flag(state, "Paused"));
}

int pause_find_containers(const PauseSpec *spec, Usec deadline, PauseSet *set, Error *error) {
        _cleanup_engine_answer_ EngineAnswer answer = {0};
        const char *socket = pause_engine_find(&(pid_t){0});
        const json_t *container;
        size_t i;
        int r;

        if (!socket)
                return 0;
        set->engine = strdup(socket);
        r = set->engine ? pause_engine_list(socket, deadline, &answer, error) : -ENOMEM;
        if (r < 0)
                return r;
        json_array_foreach (answer.body, i, container) {
                r = can_write(spec, container) ? add_container(set, json_text(container, "Id"), deadline, error) : 0;
                if (r < 0)
                        return r;
        }
        return 0;
}
