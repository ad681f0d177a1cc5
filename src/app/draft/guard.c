/* Judges container.json instead of the Compose file, because a rollback has only that. */
#include "app/draft/guard.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "app/draft/engine-socket.h"
#include "base/app-keys.h"
#include "base/guarded.h"
#include "base/json.h"
#include "fleet/unit/application-keys.h"
#include "fleet/unit/run-mounts.h"

typedef struct Guarded {
        const GuardCheck *check;
        const Service *service;
        const json_t *container, *host;
        bool is_drill;
        Error *error;
} Guarded;

/* `key` is that of the service in the Compose file. */
_printf_(3, 4) static int refuse(const Guarded *guarded, const char *key, const char *format, ...) {
        const ComposeProject *project = guarded->check->project;
        const char *name = guarded->service->name;
        Error why, whole;
        va_list arguments;

        va_start(arguments, format);
        (void)vsnprintf(why.text, sizeof(why.text), format, arguments);
        va_end(arguments);
        if (guarded->is_drill)
                return error_set(guarded->error, -EINVAL, "%s cannot be drilled, because no fence would cut it off: %s",
                                 name, why.text);
        (void)error_set(&whole, 0, "%s cannot recover by itself: %s, or deploy with \"--recover-after never\"", name,
                        why.text);
        if (!project)
                return error_set(guarded->error, -EINVAL, "%s", whole.text);
        return compose_refuse(project, json_object_get(json_object_get(project->model, "services"), name), key,
                              guarded->error, "%s", whole.text);
}

static int check_rights(const Guarded *guarded) {
        const json_t *value;
        size_t i;

        if (json_flag(guarded->host, "Privileged"))
                return refuse(guarded, "privileged", "it is privileged, so it could lift the fence. Remove that key");
        /* A drill takes the label away. An instance with same_data is expected to start from its files alone. */
        if (!guarded->service->has_same_data &&
            json_object_get(json_object_get(json_object_get(guarded->container, "create"), "Labels"), APP_KEYS_LABEL))
                return refuse(guarded, "x-faering",
                              "neither the fence nor a copy covers its keys in the store. Remove \"store: true\"");
        json_array_foreach (json_object_get(guarded->host, "CapAdd"), i, value) {
                const char *name = json_as_text(value);

                if (capability_evades_fence(name))
                        return refuse(guarded, "cap_add", "with %s it could lift the fence. Remove that", name);
        }
        json_array_foreach (json_object_get(guarded->host, "Devices"), i, value)
                if (!volume_contains("/dev/dri", json_text(value, "PathOnHost")))
                        return refuse(guarded, "devices", "the fence does not cover the device %s. Remove that",
                                      json_text(value, "PathOnHost"));
        if (json_array_size(json_object_get(guarded->host, "DeviceCgroupRules")) > 0)
                return refuse(guarded, "device_cgroup_rules", "the fence does not cover devices. Remove these rules");
        return 0;
}

/* A service whose container is joined is in the same group, and so behind the same fence. */
static int check_joined(const Guarded *guarded, const char *key, const char *container) {
        const Version *version = guarded->check->version;
        const Slice name = {container, strcspn(container, ":")};

        version_foreach (version, other)
                if (slice_equals(name, slice_from(app_container_name(version->name, other->name, 1).text)))
                        return 0;
        return refuse(guarded, key, "the fence does not cover the container %s. Remove %s", container, key);
}

static int check_namespaces(const Guarded *guarded) {
        static const char *const modes[][2] = {{"NetworkMode", "network_mode"}, {"PidMode", "pid"}, {"IpcMode", "ipc"}};
        const json_t *from = json_object_get(guarded->host, "VolumesFrom");

        for (size_t i = 0; i < ARRAY_SIZE(modes); i++) {
                const char *mode = json_text(guarded->host, modes[i][0]), *key = modes[i][1];

                if (str_equals(mode, "host"))
                        return refuse(guarded, key, "\"%s: host\" leads around the fence. Remove that", key);
                if (str_starts_with(mode, "container:") && check_joined(guarded, key, strchr(mode, ':') + 1) < 0)
                        return -EINVAL;
        }
        for (size_t i = 0; i < json_array_size(from); i++)
                if (check_joined(guarded, "volumes_from", json_item(from, i)) < 0)
                        return -EINVAL;
        return 0;
}

/* A read-only mount does not keep anybody from connecting to a socket. */
static bool leads_to_sockets(const char *path) {
        return str_ends_with(path, ".sock") || str_ends_with(path, ".socket") || str_equals(path, "/") ||
               str_equals(path, "/var") || volume_contains("/run", path) || volume_contains("/var/run", path) ||
               volume_contains("/proc", path) || strstr(path, "/../") || str_ends_with(path, "/..");
}

static int check_source(const Guarded *guarded, Slice written, bool is_read_only) {
        _cleanup_free_ char *name = slice_dup(written);
        const char *source = name;
        const json_t *options;

        if (!name)
                return -ENOMEM;
        volume_name_normalize(name);
        options =
                json_object_get(json_find(json_object_get(guarded->container, "volumes"), "Name", name), "DriverOpts");
        if (!*name || str_starts_with(name, APP_IN_BUNDLE) || str_starts_with(name, APP_IN_FOLDER) ||
            str_equals(json_text(options, "type"), "tmpfs"))
                return 0;
        if (volume_is_path(json_text(options, "device")) && strstr(json_text(options, "o"), "bind"))
                source = json_text(options, "device");
        else if (json_object_size(options) > 0)
                return refuse(guarded, "volumes", "copies leave out %s, which has driver_opts. Use a plain volume",
                              name);
        if (volume_is_path(source) && leads_to_sockets(source))
                return refuse(guarded, "volumes",
                              "through %s it can reach programs outside of the fence. Remove that mount",
                              app_unify_socket(source));
        for (size_t i = 0; i < guarded->service->volumes.length; i++)
                if (volume_contains(guarded->service->volumes.items[i], source))
                        return 0;
        if (!volume_is_system_path(source) && !(guarded->is_drill && volume_is_path(source)))
                return refuse(guarded, "volumes",
                              "%s is shared or belongs to the machine, so it is not copied. Use a volume", source);
        return is_read_only
                       ? 0
                       : refuse(guarded, "volumes", "it can write to %s, which is not copied. Add \":ro\"", source);
}

static int check_mounts(const Guarded *guarded) {
        const json_t *value;
        size_t i;

        json_array_foreach (json_object_get(guarded->host, "Binds"), i, value) {
                const char *bind = json_as_text(value), *mode = strrchr(bind, ':');
                const int r =
                        check_source(guarded, (Slice){bind, strcspn(bind, ":")}, mode && str_starts_with(mode, ":ro"));

                if (r < 0)
                        return r;
        }
        json_array_foreach (json_object_get(guarded->host, "Mounts"), i, value) {
                const int r =
                        check_source(guarded, slice_from(json_text(value, "Source")), json_flag(value, "ReadOnly"));

                if (r < 0)
                        return r;
        }
        return 0;
}

static int check_networks(const Guarded *guarded) {
        const json_t *networking = json_object_get(json_object_get(guarded->container, "create"), "NetworkingConfig");
        const char *mode = json_text(guarded->host, "NetworkMode"), *name;
        const json_t *value;

        if (!guarded->service->is_spread)
                return refuse(guarded, NULL, "the fence does not cover bridges, which it needs because %s. Change that",
                              guarded->check->version->bound[0] ? guarded->check->version->bound
                                                                : "this version was deployed so");
        json_object_foreach (json_object_get(networking, "EndpointsConfig"), name, value)
                if (!str_starts_with(name, APP_CLUSTER_NETWORK) && !str_equals(name, "none"))
                        return refuse(guarded, "networks", "the fence does not cover the bridge %s. Leave that network",
                                      name);
        if (!str_starts_with(mode, APP_CLUSTER_NETWORK) && !str_starts_with(mode, "container:") &&
            !str_equals(mode, "none"))
                return refuse(guarded, "network_mode", "the fence does not cover bridges. Remove network_mode");
        return 0;
}

static int check_copied(const Guarded *guarded) {
        if (*copies_of_group(guarded->check->options, guarded->check->version, guarded->service->name, COPY_KEY_EVERY))
                return 0;
        return refuse(guarded, "x-faering", "its data has no copies to recover from. Add \"--copy-every 1min\"");
}

typedef int Rule(const Guarded *guarded);

static int apply_rules(const GuardCheck *check, Rule *const *rules, bool is_drill, Error *error) {
        for (; *rules; rules++)
                version_foreach (check->version, service) {
                        const json_t *container =
                                json_object_get(json_object_get(check->work, service->name), "container");
                        const json_t *host = json_object_get(json_object_get(container, "create"), "HostConfig");
                        int r;

                        if (!container ||
                            (!is_drill && !*copies_value(check->options, check->version, service, COPY_KEY_RECOVER)))
                                continue;
                        r = (*rules)(&(Guarded){check, service, container, host, is_drill, error});
                        if (r < 0)
                                return r;
                }
        return 0;
}

/* Whether all services of the group allow a machine of that name. -ENOMEM. */
static int is_allowed_by_all(const Version *version, const StringList *group, const char *machine) {
        for (size_t i = 0; i < group->length; i++) {
                _cleanup_unit_requirements_ UnitRequirements asks = {0};

                if (unit_text_requirements(slice_from(version_service(version, group->items[i])->unit), &asks) < 0)
                        return -ENOMEM;
                if (asks.machine_names.length > 0 && !string_list_contains(&asks.machine_names, machine))
                        return 0;
        }
        return 1;
}

/* A draft has no units yet, so this waits for its plan. Only fleet can judge a choice by metadata. */
static int check_two_machines(const Version *version, const Service *service, Error *error) {
        _cleanup_unit_requirements_ UnitRequirements asks = {0};
        _cleanup_string_list_ StringList group = {0};
        int allowed = 0;

        if (unit_text_requirements(slice_from(service->unit), &asks) < 0 ||
            version_group_of(version, service->name, &group) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        for (size_t i = 0; i < asks.machine_names.length; i++) {
                const int r = is_allowed_by_all(version, &group, asks.machine_names.items[i]);

                if (r < 0)
                        return error_set(error, r, "out of memory");
                allowed += r;
        }
        if (asks.machine_names.length == 0 || allowed >= 2)
                return 0;
        return error_set(error, -EINVAL,
                         "%s cannot have a mirror: \"machines\" leaves its group no second machine to go on with. Name "
                         "another one there, or deploy with \"--mirror never\"",
                         service->name);
}

static int check_mirrored(const GuardCheck *check, const Service *service, Error *error) {
        const bool has_copies = *copies_of_group(check->options, check->version, service->name, COPY_KEY_EVERY);

        if (!check->project && *copies_of_group(check->options, check->version, service->name, COPY_KEY_MIRROR) &&
            check_two_machines(check->version, service, error) < 0)
                return -EINVAL;
        if (!*copies_value(check->options, check->version, service, COPY_KEY_MIRROR))
                return 0;
        for (size_t i = 0; i < service->volumes.length; i++)
                if (volume_is_path(service->volumes.items[i]))
                        return error_set(error, -EINVAL,
                                         "%s cannot have a mirror: %.200s is an absolute path. Use a named volume or a "
                                         "folder beside the Compose file, or deploy with \"--mirror never\"",
                                         service->name, service->volumes.items[i]);
        if (!*copies_value(check->options, check->version, service, COPY_KEY_RECOVER))
                return error_set(error, -EINVAL,
                                 "%s cannot have a mirror without a time after which the other machine takes over. Add "
                                 "\"--recover-after 20s%s\", or deploy with \"--mirror never\"",
                                 service->name, has_copies ? "" : " --copy-every 1h");
        if (!has_copies)
                return error_set(error, -EINVAL,
                                 "%s cannot have a mirror without copies, since a mirror also repeats each mistake. "
                                 "Add \"--copy-every 1h\", or deploy with \"--mirror never\"",
                                 service->name);
        return 0;
}

/* One service can put all on bridges. Networks come last, so that the refusal names that one. */
int app_check_guarded(const GuardCheck *check, Error *error) {
        static Rule *const rules[] = {check_copied, check_rights, check_namespaces, check_mounts, check_networks, NULL};

        version_foreach (check->version, service)
                if (check_mirrored(check, service, error) < 0)
                        return -EINVAL;
        return apply_rules(check, rules, false, error);
}

int app_check_drilled(const Version *version, const json_t *work, Error *error) {
        static Rule *const rules[] = {check_rights, check_namespaces, check_mounts, NULL};

        return apply_rules(&(GuardCheck){.version = version, .work = work}, rules, true, error);
}
