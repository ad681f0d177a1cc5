/* Turns --ulimit into OCI's rlimits, within what the engine may give. */
#include "containers/runtime/ulimits.h"

#include <errno.h>
#include <inttypes.h>

#include "base/buffer.h"

#define NO_LIMIT_IN_JANSSON "9223372036854775807" /* INT64_MAX */
#define NO_LIMIT_IN_OCI "18446744073709551615"    /* RLIM_INFINITY */

typedef struct Resource {
        const char *name;
        int number;
} Resource;

static const Resource resources[] = {
        {"AS", RLIMIT_AS},           {"CORE", RLIMIT_CORE},         {"CPU", RLIMIT_CPU},
        {"DATA", RLIMIT_DATA},       {"FSIZE", RLIMIT_FSIZE},       {"LOCKS", RLIMIT_LOCKS},
        {"MEMLOCK", RLIMIT_MEMLOCK}, {"MSGQUEUE", RLIMIT_MSGQUEUE}, {"NICE", RLIMIT_NICE},
        {"NOFILE", RLIMIT_NOFILE},   {"NPROC", RLIMIT_NPROC},       {"RSS", RLIMIT_RSS},
        {"RTPRIO", RLIMIT_RTPRIO},   {"RTTIME", RLIMIT_RTTIME},     {"SIGPENDING", RLIMIT_SIGPENDING},
        {"STACK", RLIMIT_STACK},
};

static const Resource *find_resource(const char *name) {
        for (size_t i = 0; i < ARRAY_SIZE(resources); i++)
                if (strcasecmp(resources[i].name, name) == 0)
                        return &resources[i];
        return NULL;
}

static uint64_t wanted(int64_t value) {
        return value < 0 ? RLIM_INFINITY : (uint64_t)value;
}

int ulimits_to_oci(const ContainerSpec *spec, const UlimitCeilings *ceilings, json_t **ret, Error *error) {
        json_auto_t *array = json_array();

        for (size_t i = 0; i < spec->n_limits; i++) {
                const SpecLimit *limit = &spec->limits[i];
                const Resource *resource = find_resource(limit->name);
                uint64_t hard, soft;

                if (!resource)
                        return error_set(error, -EINVAL, "invalid ulimit type: %.32s", limit->name);
                hard = min_of(wanted(limit->hard), ceilings->hard[resource->number]);
                hard = min_of(hard, (uint64_t)INT64_MAX);
                soft = min_of(wanted(limit->soft), hard);
                if (json_array_append_new(array, json_pack("{s:s+, s:I, s:I}", "type", "RLIMIT_", resource->name,
                                                           "hard", (json_int_t)hard, "soft", (json_int_t)soft)) < 0)
                        return -ENOMEM;
        }
        *ret = take_ptr(array);
        return 0;
}

void ulimits_warn(const ContainerSpec *spec, const UlimitCeilings *ceilings, StringList *warnings) {
        for (size_t i = 0; i < spec->n_limits; i++) {
                const SpecLimit *limit = &spec->limits[i];
                const Resource *resource = find_resource(limit->name);

                if (!resource || wanted(limit->hard) <= ceilings->hard[resource->number])
                        continue;
                (void)string_list_take(
                        warnings,
                        str_printf("The ulimit %s is lowered to %" PRIu64 ", because the engine may not "
                                   "raise it further. More needs the capability CAP_SYS_RESOURCE%s.",
                                   limit->name, ceilings->hard[resource->number],
                                   resource->number == RLIMIT_NOFILE ? " and a sysctl fs.nr_open that allows it" : ""));
        }
}

char *ulimits_dump_oci(const json_t *object) {
        static const char hard[] = "\"hard\":" NO_LIMIT_IN_JANSSON, soft[] = "\"soft\":" NO_LIMIT_IN_JANSSON;
        _cleanup_free_ char *text = json_dumps(object, JSON_COMPACT);
        _cleanup_buffer_ Buffer result = BUFFER_INIT;
        const char *rest = text, *found;

        if (!text)
                return NULL;
        /* Within a string each quote has a backslash before it, so only members match. */
        while ((found = strstr(rest, NO_LIMIT_IN_JANSSON))) {
                const size_t key = strlen("\"hard\":");
                const bool is_limit = (size_t)(found - text) >= key &&
                                      (str_starts_with(found - key, hard) || str_starts_with(found - key, soft));

                (void)buffer_append(&result, rest, (size_t)(found - rest));
                (void)buffer_append_string(&result, is_limit ? NO_LIMIT_IN_OCI : NO_LIMIT_IN_JANSSON);
                rest = found + strlen(NO_LIMIT_IN_JANSSON);
        }
        (void)buffer_append_string(&result, rest);
        return buffer_failed(&result) ? NULL : buffer_steal_string(&result, NULL);
}
