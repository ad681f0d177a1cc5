/* Leaves out or replaces what belongs to production. What no service could do without, such as a privilege, stays and is refused. */
#include "app/deploy-key/preview.h"

#include <errno.h>
#include <inttypes.h>

#include "app/deploy-key/harmless.h"
#include "app/deploy-key/internal.h"
#include "base/json.h"
#include "base/text.h"
#include "fleet/unit/run-mounts.h"
#include "fleet/unit/volume-name.h"

#define COPY_WORDS "before_copy copy_every copy_keep copy_pause copy_to mirror recover_after"

enum { MILLI = 1000, MIB = 1 << 20 };

typedef struct Adapting {
        ComposeProject *project;
        const DeployBounds *bounds;
        const char *name; /* of the service, volume or network at hand, or "the project" */
        json_t *written;  /* the machine's paths that a service writes to, as keys */
        bool lacks_memory;
} Adapting;

/* The format continues "in a preview, ". */
_printf_(4, 5) static void report(Adapting *work, const json_t *node, const char *key, const char *format, ...) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        va_list arguments;

        va_start(arguments, format);
        (void)buffer_vprintf(&text, format, arguments);
        va_end(arguments);
        work->lacks_memory |=
                buffer_failed(&text) || compose_warn(work->project, node, key, "in a preview, %s", text_of(&text)) < 0;
}

/* Takes the value. */
static void put(Adapting *work, json_t *object, const char *key, json_t *value) {
        work->lacks_memory |= json_object_set_new(object, key, value) < 0;
}

static bool says_nothing(const json_t *value) {
        return json_is_null(value) || json_is_false(value) || (json_is_object(value) && json_object_size(value) == 0);
}

static void leave_out(Adapting *work, json_t *object, const char *key) {
        if (!json_object_get(object, key))
                return;
        if (!says_nothing(json_object_get(object, key)))
                report(work, object, key, "%s of %s is left out", key, work->name);
        (void)json_object_del(object, key);
}

static void leave_out_all(Adapting *work, json_t *object, const char *words) {
        const char *key;
        json_t *value;
        void *next;

        json_object_foreach_safe(object, next, key, value) {
                if (is_listed(words, slice_from(key)))
                        leave_out(work, object, key);
        }
}

/* ---- volumes and networks ---- */

/* `foreign` are the keys that lead outside of the application. */
static void adapt_declared(Adapting *work, const char *kind, const char *foreign) {
        json_t *declared;

        json_object_foreach (json_object_get(work->project->model, kind), work->name, declared) {
                json_auto_t *own = json_sprintf("%s_%s", work->project->name, work->name);

                if (json_flag(declared, "external") || !json_equal(own, json_object_get(declared, "name")))
                        report(work, declared, NULL, "%s is replaced by a new %.*s of its own",
                               json_text(declared, "name"), (int)strlen(kind) - 1, kind);
                (void)json_object_del(declared, "external");
                put(work, declared, "name", json_incref(own));
                leave_out_all(work, declared, foreign);
        }
}

/* The machine's path that the mount has, which the caller frees. NULL: it has none. */
static char *path_of(Adapting *work, const json_t *mount) {
        char *path;

        if (!str_equals(json_text(mount, "type"), "bind") || compose_bind_is_relative(work->project, mount))
                return NULL;
        path = strdup(json_text(mount, "source"));
        work->lacks_memory |= !path;
        if (path)
                volume_name_normalize(path);
        return path;
}

static void note_written(Adapting *work, const json_t *service) {
        const json_t *mount;
        size_t i;

        json_array_foreach (json_object_get(service, "volumes"), i, mount) {
                _cleanup_free_ char *path = path_of(work, mount);

                if (path && !json_flag(mount, "read_only") && !volume_is_system_path(path))
                        put(work, work->written, path, json_true());
        }
}

/* All services that have the path get the same volume. */
static void replace_path(Adapting *work, json_t *mount, const char *path) {
        json_t *model = work->project->model;
        _cleanup_free_ char *key = NULL;
        char digest[APP_DIGEST_TEXT];

        key = app_digest(slice_from(path), digest) == 0 ? str_printf("path-%.8s", digest) : NULL;
        work->lacks_memory |= !key;
        if (!key)
                return;
        report(work, mount, NULL, "the machine's path %s of %s is replaced by a new volume", path, work->name);
        if (!json_object_get(model, "volumes"))
                put(work, model, "volumes", json_object());
        put(work, json_object_get(model, "volumes"), key, json_pack("{s:s++}", "name", work->project->name, "_", key));
        put(work, mount, "type", json_string("volume"));
        put(work, mount, "source", json_string(key));
        (void)json_object_del(mount, "bind");
}

/* Returns whether the mount stays in the list. */
static bool adapt_mount(Adapting *work, json_t *mount) {
        _cleanup_free_ char *path = path_of(work, mount);

        if (!path || str_ends_with(path, ".sock"))
                return true;
        if (json_object_get(work->written, path)) {
                replace_path(work, mount, path);
                return true;
        }
        if (!json_flag(mount, "read_only") || harmless_path(path))
                return true;
        report(work, mount, NULL, "the machine's path %s of %s is left out", path, work->name);
        return false;
}

/* Other services may call the container by that name, so it stays one within the preview's own networks. */
static void adapt_container_name(Adapting *work, json_t *service) {
        json_auto_t *alias = json_pack("{s:{s:b}}", work->name, json_text(service, "container_name"), true);

        if (!json_object_get(service, "container_name"))
                return;
        report(work, service, "container_name", "container_name of %s is only a name in its networks", work->name);
        work->lacks_memory |= json_object_update_recursive(work->project->link_aliases, alias) < 0;
        (void)json_object_del(service, "container_name");
}

/* ---- instances and limits ---- */

static void adapt_count(Adapting *work, json_t *object, const char *key) {
        if (json_int(object, key) <= 1)
                return;
        report(work, object, key, "%s has one instance", work->name);
        put(work, object, key, json_integer(1));
}

static void adapt_memory(Adapting *work, json_t *service, json_t *limits) {
        json_t *holder = json_object_get(limits, "memory") ? limits : service;
        const char *key = holder == limits ? "memory" : "mem_limit";
        const long long bytes = strtoll(json_text(holder, key), NULL, 10);

        if (bytes > 0 && (uint64_t)bytes <= work->bounds->memory)
                return;
        if (json_object_get(holder, key))
                report(work, holder, key, "the memory limit of %s is %gm", work->name,
                       (double)work->bounds->memory / MIB);
        put(work, holder, key, json_sprintf("%" PRIu64, work->bounds->memory));
}

static void adapt_cpus(Adapting *work, json_t *service, json_t *limits) {
        json_t *holder = json_object_get(limits, "cpus") ? limits : service;
        const double cpus = json_number_value(json_object_get(holder, "cpus"));
        const double most = (double)work->bounds->millicpus / MILLI;

        leave_out_all(work, service, "cpu_period cpu_quota");
        if (cpus * MILLI >= 1 && cpus <= most)
                return;
        if (json_object_get(holder, "cpus"))
                report(work, holder, "cpus", "the limit of processors of %s is %g", work->name, most);
        put(work, holder, "cpus", json_real(most));
}

static void adapt_stop(Adapting *work, json_t *service) {
        Usec time;

        if (str_parse_duration(slice_from(json_text(service, "stop_grace_period")), &time) < 0 ||
            time <= KEY_STOP_SEC * USEC_PER_SEC)
                return;
        report(work, service, "stop_grace_period", "stop_grace_period of %s is %ds", work->name, KEY_STOP_SEC);
        put(work, service, "stop_grace_period", json_sprintf("%ds", KEY_STOP_SEC));
}

/* Reservations would keep production's services off a machine. */
static void adapt_size(Adapting *work, json_t *service) {
        json_t *deploy = json_object_get(service, "deploy"), *resources = json_object_get(deploy, "resources");

        adapt_count(work, service, "scale");
        adapt_count(work, deploy, "replicas");
        if (str_equals(json_text(deploy, "mode"), "global"))
                leave_out(work, deploy, "mode");
        adapt_memory(work, service, json_object_get(resources, "limits"));
        adapt_cpus(work, service, json_object_get(resources, "limits"));
        leave_out(work, resources, "reservations");
        leave_out_all(work, service, "blkio_config cpu_shares mem_reservation memswap_limit oom_kill_disable");
        adapt_stop(work, service);
}

/* ---- other settings that would need a grant ---- */

static bool is_harmless_limit(const char *name, const json_t *limit) {
        return harmless_ulimit(name, json_integer_value(json_object_get(limit, "soft") ?: limit),
                               json_integer_value(json_object_get(limit, "hard") ?: limit));
}

static bool is_harmless_sysctl(const char *name, const json_t *value) {
        return harmless_sysctl(name, json_as_text(value));
}

static bool is_harmless_label(const char *name, _unused_ const json_t *value) {
        return !uses_is_reserved_label(name);
}

static void keep_only(Adapting *work, json_t *object, bool (*stays)(const char *name, const json_t *value)) {
        const char *name;
        json_t *value;
        void *next;

        json_object_foreach_safe(object, next, name, value) {
                if (!stays(name, value))
                        leave_out(work, object, name);
        }
}

static void adapt_settings(Adapting *work, json_t *service) {
        const json_t *logging = json_object_get(service, "logging"), *options = json_object_get(logging, "options");

        if (!harmless_logging(json_text(logging, "driver"), options) ||
            harmless_log_bytes(options) > HARMLESS_LOG_BYTES)
                leave_out(work, service, "logging");
        if (json_int(service, "oom_score_adj") < 0)
                leave_out(work, service, "oom_score_adj");
        keep_only(work, json_object_get(service, "ulimits"), is_harmless_limit);
        keep_only(work, json_object_get(service, "sysctls"), is_harmless_sysctl);
        keep_only(work, json_object_get(service, "labels"), is_harmless_label);
}

/* The cluster does not know a volume under "shared", and so could not delete it. */
static void adapt_service(Adapting *work, json_t *service) {
        json_t *mounts = json_object_get(service, "volumes"), *endpoint;
        const char *network;

        leave_out_all(work, service, "dns external_links mac_address ports");
        leave_out_all(work, json_object_get(service, "x-faering"), COPY_WORDS " data publish redirect shared");
        json_object_foreach (json_object_get(service, "networks"), network, endpoint)
                leave_out_all(work, endpoint, "driver_opts ipv4_address ipv6_address link_local_ips mac_address");
        for (size_t i = json_array_size(mounts); i-- > 0;)
                if (!adapt_mount(work, json_array_get(mounts, i)))
                        (void)json_array_remove(mounts, i);
        adapt_container_name(work, service);
        adapt_size(work, service);
        adapt_settings(work, service);
}

int preview_adapt(ComposeProject *project, const DeployBounds *bounds) {
        json_auto_t *written = json_object();
        json_t *services = json_object_get(project->model, "services"), *service;
        Adapting work = {project, bounds, "the project", .written = written};

        leave_out_all(&work, json_object_get(project->model, "x-faering"), COPY_WORDS " dns publish redirect");
        adapt_declared(&work, "volumes", "driver_opts");
        adapt_declared(&work, "networks", "driver_opts enable_ipv6 ipam");
        json_object_foreach (services, work.name, service)
                note_written(&work, service);
        json_object_foreach (services, work.name, service)
                adapt_service(&work, service);
        return work.lacks_memory ? -ENOMEM : 0;
}
