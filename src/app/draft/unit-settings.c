/*
 * Reads the keys of a service that concern its unit: x-faering, restarts, ports and reservations. Only names and numbers
 * that were checked go into a unit file. All other text stays in the sealed bundle, where systemd never sees it.
 */
#include <errno.h>
#include <inttypes.h>

#include "app/draft/engine-socket.h"
#include "app/draft/internal.h"
#include "app/draft/several-writers.h"
#include "base/json.h"
#include "base/suggest.h"
#include "base/unit-clients.h"
#include "fleet/unit/port.h"
#include "fleet/unit/run-mounts.h"

enum { STOP_SEC_DEFAULT = 10, STOP_SEC_MARGIN = 10 };

static int add_line(json_t *unit, const char *section, const char *format, ...) _printf_(3, 4);

static int add_line(json_t *unit, const char *section, const char *format, ...) {
        va_list args;
        json_t *line;

        va_start(args, format);
        line = json_vsprintf(format, args);
        va_end(args);
        return json_array_append_new(json_object_get(unit, section), line) < 0 ? -ENOMEM : 0;
}

/* ---- x-faering ---- */

/* A text stands for a list of one. */
static int read_list(Drafting *service, const json_t *own, const char *key, Error *error) {
        json_t *value = json_object_get(own, key), *item;
        json_t *list = !value ? json_array() : json_is_array(value) ? json_incref(value) : json_pack("[O]", value);
        size_t i;

        if (json_object_set_new(service->unit, key, list) < 0)
                return -ENOMEM;
        json_array_foreach (list, i, item)
                if (json_string_length(item) == 0)
                        return compose_refuse(service->project, own, key, error, "%s must be a text or a list of texts",
                                              key);
        return 0;
}

static int read_machines(Drafting *service, const json_t *own, Error *error) {
        const json_t *machines = json_object_get(service->unit, "machines");

        for (size_t i = 0; i < json_array_size(machines); i++) {
                const char *text = json_item(machines, i), *equals = strchr(text, '=');

                if (text[strspn(text, APP_PLAIN_CHARACTERS "=/:")] || equals == text ||
                    (equals && (!equals[1] || strchr(equals + 1, '='))))
                        return compose_refuse(
                                service->project, own, "machines", error,
                                "each entry must be a machine's name such as m1, or metadata such as disk=ssd");
                if (add_line(service->unit, "X-Fleet", "%s=%s", equals ? "MachineMetadata" : "MachineName", text) < 0)
                        return -ENOMEM;
        }
        return 0;
}

const char *app_nearest_own_key(const char *key) {
        static const char *const keys[] = {"copy_every", "copy_keep", "copy_pause",      "copy_to",
                                           "machines",   "publish",   "redirect",        "recover_after",
                                           "mirror",     "apart",     "before_copy",     "data",
                                           "once",       "schedule",  "shared",          "dns",
                                           "roles",      "store",     "several_writers", "docker_socket",
                                           "same_data"};

        return suggest_nearest(key, keys, ARRAY_SIZE(keys));
}

/* `node` is a service, or the whole model. */
static int check_keys(const ComposeProject *project, const json_t *node, Error *error) {
        json_t *own = json_object_get(node, "x-faering"), *value;
        const char *key;

        if (own && !json_is_object(own) && !json_is_null(own))
                return compose_refuse(project, node, "x-faering", error, "x-faering must be a mapping");
        json_object_foreach (own, key, value) {
                const char *near = app_nearest_own_key(key);

                if (!near || !str_equals(near, key))
                        return compose_refuse(
                                project, own, key, error, "x-faering has no key \"%s\"; %s%s", key,
                                near ? "did you mean "
                                     : "it has apart, before_copy, copy_every, copy_keep, copy_pause, copy_to, "
                                       "data, dns, docker_socket, machines, mirror, once, publish, recover_after, "
                                       "redirect, roles, same_data, schedule, several_writers, shared and store",
                                near ?: "");
                if (str_equals(key, "dns") && node == project->model)
                        continue;
                if (str_equals(key, "dns"))
                        return compose_refuse(project, own, key, error,
                                              "dns belongs into the x-faering at the top of the file");
                if (node == project->model && !str_starts_with(key, "copy_") && !str_equals(key, "machines") &&
                    !str_equals(key, "publish") && !str_equals(key, "redirect") && !str_equals(key, "recover_after") &&
                    !str_equals(key, "mirror"))
                        return compose_refuse(project, own, key, error,
                                              "%s belongs into the x-faering of a service. Give a template for several "
                                              "services another name",
                                              key);
        }
        return 0;
}

int app_check_top_keys(const ComposeProject *project, Error *error) {
        _cleanup_copy_settings_ CopySettings settings = {0};

        return check_keys(project, project->model, error)
                       ?: app_read_copy_keys(project, json_object_get(project->model, "x-faering"), &settings, error);
}

static int read_kind(Drafting *service, const json_t *own, Error *error) {
        const json_t *once = json_object_get(own, "once");
        Error why = ERROR_NONE;
        int r;

        if (once && !json_is_boolean(once))
                return compose_refuse(service->project, own, "once", error, "once must be true or false");
        if (json_is_true(once))
                service->record->kind = SERVICE_JOB;
        if (!json_object_get(own, "schedule"))
                return 0;
        if (service->record->kind == SERVICE_JOB)
                return compose_refuse(service->project, own, "schedule", error,
                                      "a service with a schedule cannot also be a job that runs once");
        r = app_schedule_read(json_text(own, "schedule"), json_object_get(service->unit, "calendars"), &why);
        if (r == -EINVAL)
                return compose_refuse(
                        service->project, own, "schedule", error,
                        "the schedule cannot be read: %s. Write it as \"daily\", \"Mon 03:00\" or \"0 3 * * 1\"",
                        why.text);
        if (r == 0 && !app_schedule_comes(json_object_get(service->unit, "calendars"), service->input->now))
                r = compose_warn(service->project, own, "schedule",
                                 "this schedule never starts %s, because its date does not exist or has passed. Check "
                                 "the day, the month and the year",
                                 service->name);
        service->record->kind = SERVICE_SCHEDULED;
        return r < 0 ? r : keep_text(&service->record->room, json_text(own, "schedule"), &service->record->schedule);
}

/* A path that covers no bind would be a wish for copies that nothing fulfils. */
static int read_data(Drafting *service, const json_t *own, Error *error) {
        const int r = read_list(service, own, "data", error);
        const json_t *paths = json_object_get(service->unit, "data"), *mount;
        size_t k;

        if (r < 0)
                return r;
        for (size_t i = 0; i < json_array_size(paths); i++) {
                bool covers = false;

                json_array_foreach (json_object_get(service->model, "volumes"), k, mount)
                        covers |= volume_is_path(json_item(paths, i)) &&
                                  !volume_is_system_path(json_text(mount, "source")) &&
                                  volume_contains(json_item(paths, i), json_text(mount, "source"));
                if (!covers)
                        return compose_refuse(service->project, own, "data", error,
                                              "%s mounts nothing from %s that could be data. Give the absolute path of "
                                              "one of its binds, "
                                              "as the machine has it and without a slash at the end",
                                              service->name, json_item(paths, i));
        }
        return 0;
}

int app_draft_own_keys(Drafting *service, Error *error) {
        const json_t *own = json_object_get(service->model, "x-faering");
        const json_t *with_machines =
                json_object_get(own, "machines") ? own : json_object_get(service->project->model, "x-faering");
        _cleanup_copy_settings_ CopySettings copies = {0};
        int r = check_keys(service->project, service->model, error);

        if (r < 0)
                return r;
        r = read_list(service, with_machines, "machines", error) ?: read_list(service, own, "shared", error);
        if (r < 0)
                return r;
        r = app_read_several_writers(service, own, error);
        if (r < 0)
                return r;
        r = read_data(service, own, error);
        if (r < 0)
                return r;
        r = read_machines(service, with_machines, error) ?: read_kind(service, own, error);
        if (r < 0)
                return r;
        r = app_read_copy_keys(service->project, own, &copies, error) ?: app_read_before_copy(service, own, error);
        if (r < 0)
                return r;
        return app_keep_copy_keys(service->record, &copies);
}

/* ---- restarts ---- */

/* deploy.restart_policy overrides restart, as in Compose. */
static int read_restart(Drafting *service, Error *error) {
        const json_t *policy = json_object_get(json_object_get(service->model, "deploy"), "restart_policy");
        const char *text = policy ? json_text(policy, "condition") : json_text(service->model, "restart");
        const bool is_service = service->record->kind == SERVICE_LASTING;
        const char *restart = "no", *colon = strchr(text, ':');
        uint64_t attempts = (uint64_t)json_int(policy, "max_attempts");
        Usec delay = USEC_PER_SEC;
        int r;

        if (slice_find_word(slice_from("always unless-stopped any"), ' ', slice_from(text)) >= 0)
                restart = is_service ? "always" : "on-failure";
        else if (str_equals(text, "on-failure") || (str_starts_with(text, "on-failure:") &&
                                                    str_parse_u64(slice_from(colon + 1), INT32_MAX, &attempts) == 0))
                restart = "on-failure";
        else if (*text && slice_find_word(slice_from("no none false"), ' ', slice_from(text)) < 0)
                return compose_refuse(service->project, policy ?: service->model, policy ? "condition" : "restart",
                                      error, "expected no, always, unless-stopped or on-failure[:N]");
        if (!is_service && !str_equals(restart, "no") && !str_starts_with(text, "on-failure") &&
            compose_warn(service->project, service->model, "restart",
                         "%s is restarted only if it fails, since it is meant to end", service->name) < 0)
                return -ENOMEM;
        if (json_object_get(policy, "window") &&
            compose_warn(service->project, policy, "window", "window has no effect, as in Compose") < 0)
                return -ENOMEM;
        if (*json_text(policy, "delay") && str_parse_duration(slice_from(json_text(policy, "delay")), &delay) < 0)
                return compose_refuse(service->project, policy, "delay", error, "expected a time such as 5s");
        if (str_equals(restart, "no"))
                return add_line(service->unit, "Unit", "StartLimitIntervalSec=0");
        r = add_line(service->unit, "Unit", "StartLimitIntervalSec=%s", attempts > 0 ? "infinity" : "0");
        if (r < 0)
                return r;
        r = attempts > 0 ? add_line(service->unit, "Unit", "StartLimitBurst=%" PRIu64, attempts + 1) : 0;
        if (r < 0)
                return r;
        r = add_line(service->unit, "Service", "Restart=%s", restart);
        if (r < 0)
                return r;
        return add_line(service->unit, "Service", "RestartSec=%" PRIu64 "ms", (uint64_t)(delay / USEC_PER_MSEC));
}

/* ---- container_name ---- */

/*
 * Programs that read docker.sock look for container_name at the top of a container's names. Scripts may rely on the names that an
 * application's containers have been listed by so far, so the first version with a container_name decides.
 */
static bool lists_name_first(const Drafting *service) {
        const json_t *model;
        const char *name;

        version_foreach (service->input->known.current, old)
                if (old->has_old_unit || strstr(old->unit, "\nEnvironment=" UNIT_CLIENT_NAME_VARIABLE "="))
                        return strstr(old->unit, "\nEnvironment=" UNIT_CLIENT_NAME_FIRST_VARIABLE "=");
        json_object_foreach (json_object_get(service->project->model, "services"), name, model)
                if (app_model_has_docker_socket(model))
                        return true;
        return false;
}

/* Docker's rule for names leaves nothing that a unit file would take for its own syntax. */
static int read_container_name(Drafting *service) {
        const char *name = json_text(service->model, "container_name");

        if (!*name)
                return 0;
        if (name[strspn(name, APP_PLAIN_CHARACTERS)] || strchr("_.-", name[0]))
                return compose_warn(service->project, service->model, "container_name",
                                    "no container can have this name: use letters, digits and \"_.-\"");
        if (lists_name_first(service) && json_object_set_new(service->unit, "listsNameFirst", json_true()) < 0)
                return -ENOMEM;
        return json_object_set_new(service->unit, "containerName", json_string(name)) < 0 ? -ENOMEM : 0;
}

/* ---- ports ---- */

static int flush_port(Drafting *service, const UnitPort *port) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r;

        if (port->first == 0)
                return 0;
        unit_port_format(port, &text);
        r = buffer_failed(&text);
        if (r < 0)
                return r;
        return list_add_once(&service->record->ports, buffer_string(&text) ?: "");
}

/* Notes the ports that a browser may be sent to, by the port that the container listens at. */
static void note_link(Drafting *service, const json_t *entry, const UnitPort *port) {
        static const int others[] = {21,  22,   25,   53,   110,  143,  389,  465,   587,  993,
                                     995, 1433, 1883, 3306, 5432, 5672, 6379, 11211, 27017};
        const json_int_t target = json_int(entry, "target");

        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                if (others[i] == target)
                        return;
        if (port->protocol != PORT_TCP || service->record->link_port > 0 ||
            memcmp(port->address, (uint8_t[16]){0}, sizeof(port->address)) != 0)
                return;
        service->record->link_port = port->first;
        service->record->link_is_https = target == 443 || target == 8443;
}

/* Ports that the engine chooses, alone or from a range, are not reserved. Neighbours are merged into ranges. */
static int read_ports(Drafting *service, Error *error) {
        UnitPort open = {0};
        json_t *entry;
        size_t i;

        json_array_foreach (json_object_get(service->model, "ports"), i, entry) {
                const char *address = json_text(entry, "host_ip"), *published = json_text(entry, "published");
                const bool is_ipv6 = strchr(address, ':') && address[0] != '[';
                _cleanup_free_ char *text = NULL;
                Error why = ERROR_NONE;
                UnitPort port;

                if (!*published || str_equals(published, "0") || strchr(published, '-') ||
                    app_is_port_replaced(service->record, published, json_text(entry, "protocol")))
                        continue;
                text = str_printf("%s%s%s%s%s/%s", is_ipv6 ? "[" : "", address, is_ipv6 ? "]" : "", *address ? ":" : "",
                                  published, *json_text(entry, "protocol") ? json_text(entry, "protocol") : "tcp");
                if (!text)
                        return -ENOMEM;
                if (unit_port_parse(text, &port, &why) < 0)
                        return compose_refuse(service->project, entry, NULL, error, "%s", why.text);
                note_link(service, entry, &port);
                if (open.first > 0 && open.last + 1 == port.first && open.protocol == port.protocol &&
                    memcmp(open.address, port.address, sizeof(port.address)) == 0) {
                        open.last = port.last;
                        continue;
                }
                if (flush_port(service, &open) < 0)
                        return -ENOMEM;
                open = port;
        }
        return flush_port(service, &open);
}

static int read_reservations(Drafting *service, const json_t *body) {
        const json_t *resources = json_object_get(json_object_get(service->model, "deploy"), "resources");
        const json_t *cpus = json_object_get(json_object_get(resources, "reservations"), "cpus");
        const double cpu = json_is_string(cpus) ? strtod(json_string_value(cpus), NULL) : json_number_value(cpus);
        const json_int_t memory = json_int(json_object_get(body, "HostConfig"), "MemoryReservation");
        int r;

        r = memory > 0 ? add_line(service->unit, "X-Fleet", "Memory=%" JSON_INTEGER_FORMAT, memory) : 0;
        if (r < 0)
                return r;
        return cpu >= 0.001 && cpu < 1e6 ? add_line(service->unit, "X-Fleet", "CPU=%.3f", cpu) : 0;
}

int app_draft_unit(Drafting *service, const json_t *body, Error *error) {
        const json_t *timeout = json_object_get(body, "StopTimeout");
        const json_t *devices = json_object_get(json_object_get(body, "HostConfig"), "Devices");
        int r;

        service->record->writes_data |= json_array_size(devices) > 0;
        for (size_t i = 0; i < json_array_size(devices); i++) {
                const char *path = json_text(json_array_get(devices, i), "PathOnHost");

                if (json_array_size(json_object_get(service->unit, "machines")) == 0 &&
                    slice_find_word(slice_from("/dev/net/tun /dev/fuse /dev/kmsg"), ' ', slice_from(path)) < 0 &&
                    compose_warn(
                            service->project, service->model, "devices",
                            "%s may run on a machine that lacks %s. Name the machines under \"x-faering: machines:\"",
                            service->name, path) < 0)
                        return -ENOMEM;
        }
        r = add_line(service->unit, "Service", "TimeoutStopSec=%" JSON_INTEGER_FORMAT,
                     (timeout ? max_of(json_integer_value(timeout), 0) : STOP_SEC_DEFAULT) + STOP_SEC_MARGIN);
        if (r < 0)
                return r;
        r = read_restart(service, error);
        if (r < 0)
                return r;
        r = read_container_name(service);
        if (r < 0)
                return r;
        r = read_ports(service, error);
        if (r < 0)
                return r;
        return read_reservations(service, body);
}
