/* Looks through the "docker run" of a guarded unit for ways around the link that the fence silences. */
#include "fleet/unit/guarded.h"

#include <errno.h>

#include "base/guarded.h"
#include "fleet/unit/docker-call.h"
#include "fleet/unit/run-mounts.h"

typedef struct Search {
        const char *unit;
        bool is_container; /* ExecStart= runs or starts one */
        bool has_place;    /* in the cluster network */
        Error *error;
} Search;

static bool is_option(const DockerOption *option, const char *names) {
        return slice_find_word(slice_from(names), ' ', option->name) >= 0;
}

static bool is_own_place(const Search *search, const char *network) {
        return str_equals(network, "cluster:%n") ||
               (str_starts_with(network, "cluster:") && str_equals(network + strlen("cluster:"), search->unit));
}

/* What the option lets the container do; NULL: nothing that matters here. */
static const char *find_gap(const Search *search, const DockerOption *option) {
        const char *value = option->value ?: "";

        if (is_option(option, "--network --net") && !is_own_place(search, value) && !str_equals(value, "none"))
                return "only its own place in the cluster network is fenced";
        if ((is_option(option, "--privileged") && !str_equals(value, "false")) ||
            (is_option(option, "--cap-add") && capability_evades_fence(value)) ||
            (is_option(option, "--pid --ipc") && str_equals(value, "host")))
                return "the container could get around the fence";
        if (is_option(option, "v --volume --mount") && strstr(value, ".sock"))
                return "a socket leads to programs outside of the fence";
        if (is_option(option, "--device --device-cgroup-rule --volumes-from") && !str_starts_with(value, "/dev/dri"))
                return "the fence does not cover that";
        return NULL;
}

static int check_call(void *userdata, const UnitOption *line, const StringList *words, const DockerCall *call) {
        const bool creates = str_equals(call->verb, "run") || str_equals(call->verb, "create");
        Search *search = userdata;
        size_t at = call->arguments;
        bool has_network = false;
        DockerOption option;

        if (!docker_call_is_executed(words, call))
                return 0;
        search->is_container |= str_equals(line->name, "ExecStart") && (creates || str_equals(call->verb, "start"));
        if (!creates)
                return 0;
        while (docker_call_next_option(words, call, &at, &option)) {
                const char *gap = find_gap(search, &option);

                if (gap)
                        return error_set(search->error, -EINVAL, "RecoverAfter= cannot be used with %s%.*s%s%.100s: %s",
                                         option.name.length == 1 ? "-" : "", (int)option.name.length, option.name.data,
                                         option.value ? " " : "", option.value ?: "", gap);
                has_network |= is_option(&option, "--network --net --from"); /* a deploy has checked that file */
        }
        if (!has_network)
                return error_set(search->error, -EINVAL,
                                 "RecoverAfter= cannot fence a container on a bridge: add --network cluster:%%n to %s=",
                                 line->name);
        search->has_place = true;
        return 0;
}

/* Whether Volume= covers the source of a mount. Specifiers are not replaced in that, so it is also compared as written. */
static bool is_copied(const UnitFile *file, const UnitRequirements *requirements, const char *source) {
        const UnitOption *line = NULL;

        for (size_t i = 0; i < requirements->volumes.length; i++)
                if (volume_contains(requirements->volumes.items[i], source))
                        return true;
        while (strchr(source, '%') && (line = unitfile_next(file, "X-Fleet", "Volume", line)))
                if (strstr(line->value, source))
                        return true;
        return false;
}

static int check_mounts(const UnitFile *file, const UnitRequirements *requirements, Error *error) {
        _cleanup_run_mounts_ RunMounts mounts = {0};

        if (run_mounts_find(file, &mounts) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < mounts.sources.length; i++)
                if (!is_copied(file, requirements, mounts.sources.items[i]))
                        return error_set(error, -EINVAL,
                                         "RecoverAfter= needs Volume=%.200s: otherwise that data is either shared, "
                                         "which no fence covers, or missing after a recovery",
                                         mounts.sources.items[i]);
        return 0;
}

int unit_check_guarded(const UnitFile *file, const char *name, const UnitRequirements *requirements, Error *error) {
        Search search = {.unit = name, .error = error};
        int r;

        if (!unit_needs_fence(name))
                return 0;
        if (requirements->volumes.length + requirements->together.length + requirements->peers.length == 0)
                return error_set(error, -EINVAL,
                                 "RecoverAfter= needs Volume=, or Together= with a unit that has one: a unit without "
                                 "data moves by itself anyway");
        if (requirements->paths.length > 0)
                return error_set(error, -EINVAL,
                                 "RecoverAfter= cannot be used with NeedsPath=: no fence keeps the old machine from "
                                 "writing to a shared path");
        r = docker_calls_find(file, check_call, &search);
        if (r < 0)
                return r;
        if (!search.is_container || !search.has_place)
                return error_set(error, -EINVAL,
                                 "RecoverAfter= cannot fence a program in the host's network: ExecStart= must run a "
                                 "container with --network cluster:%%n");
        return check_mounts(file, requirements, error);
}

int unit_check_mirrored(const UnitRequirements *requirements, Error *error) {
        if (requirements->copying.recover_after == 0)
                return error_set(error, -EINVAL, "Mirror= needs RecoverAfter=, which says when the partner takes over");
        for (size_t i = 0; i < requirements->volumes.length; i++)
                if (volume_is_path(requirements->volumes.items[i]))
                        return error_set(error, -EINVAL, "Mirror= covers only named volumes, and not the path %.200s",
                                         requirements->volumes.items[i]);
        return 0;
}
