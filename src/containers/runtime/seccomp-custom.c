/* Seccomp profiles of one's own, in the form of moby's profiles/seccomp/default.json. */
#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "base/str.h"
#include "containers/runtime/capability.h"
#include "containers/runtime/seccomp.h"

#if defined(__x86_64__)
#define ARCHITECTURE "amd64"
#define NATIVE "SCMP_ARCH_X86_64"
#elif defined(__aarch64__)
#define ARCHITECTURE "arm64"
#define NATIVE "SCMP_ARCH_AARCH64"
#else
#define ARCHITECTURE ""
#define NATIVE ""
#endif

int seccomp_check(const char *text, Error *error) {
        json_error_t problem;
        json_t *profile = json_loads(text, 0, &problem), *rules, *rule;
        const char *wrong = !profile                                  ? problem.text
                            : !json_text(profile, "defaultAction")[0] ? "defaultAction is missing"
                                                                      : NULL;
        size_t i;

        rules = json_object_get(profile, "syscalls");
        json_array_foreach (rules, i, rule)
                if (!json_text(rule, "action")[0] ||
                    (json_array_size(json_object_get(rule, "names")) == 0 && !json_text(rule, "name")[0]))
                        wrong = "a rule has no names or no action";
        if (wrong)
                (void)error_set(error, -EINVAL, "Decoding seccomp profile failed: %.160s", wrong);
        json_decref(profile);
        return wrong ? -EINVAL : 0;
}

/* ---- which rules hold here ---- */

static bool has_capability(const char *name, uint64_t capabilities) {
        for (unsigned i = 0; i < CAPABILITY_COUNT; i++)
                if (str_equals(capability_name(i), name))
                        return capabilities >> i & 1;
        return false;
}

static size_t count_capabilities(const json_t *list, uint64_t capabilities) {
        size_t count = 0, i;
        json_t *name;

        json_array_foreach ((json_t *)(uintptr_t)list, i, name)
                count += has_capability(json_as_text(name), capabilities);
        return count;
}

/* "4.8"; without one every kernel is young enough. */
static bool is_kernel(const json_t *condition, unsigned kernel) {
        unsigned major = 0, minor = 0;

        return sscanf(json_text(condition, "minKernel"), "%5u.%5u", &major, &minor) < 1 ||
               kernel >= (major << 16 | minor);
}

static bool holds(const json_t *rule, uint64_t capabilities, unsigned kernel) {
        const json_t *with = json_object_get(rule, "includes"), *without = json_object_get(rule, "excludes"),
                     *caps = json_object_get(with, "caps"), *architectures = json_object_get(with, "arches");

        if (json_has_text(json_object_get(without, "arches"), ARCHITECTURE) ||
            count_capabilities(json_object_get(without, "caps"), capabilities) > 0 ||
            (json_text(without, "minKernel")[0] && is_kernel(without, kernel)))
                return false;
        return (json_array_size(architectures) == 0 || json_has_text(architectures, ARCHITECTURE)) &&
               count_capabilities(caps, capabilities) == json_array_size(caps) && is_kernel(with, kernel);
}

/* ---- the profile ---- */

static json_t *convert_rule(const json_t *rule) {
        static const char *const kept[] = {"names", "action", "errnoRet", "args"};
        json_t *result = json_object();

        for (size_t i = 0; i < ARRAY_SIZE(kept); i++) {
                json_t *value = json_object_get(rule, kept[i]);

                if (value && !json_is_null(value))
                        (void)json_object_set(result, kept[i], value);
        }
        if (!json_object_get(result, "names"))
                (void)json_object_set_new(result, "names", json_pack("[s]", json_text(rule, "name")));
        return result;
}

/* A profile names architectures, or for each of them those that its kernel can run as well. */
static json_t *choose_architectures(const json_t *profile) {
        json_t *given = json_object_get(profile, "architectures"), *map = json_object_get(profile, "archMap"), *entry,
               *more, *chosen = json_array();
        size_t i, k;

        if (json_array_size(given) > 0) {
                json_decref(chosen);
                return json_incref(given);
        }
        json_array_foreach (map, i, entry) {
                if (!str_equals(json_text(entry, "architecture"), NATIVE))
                        continue;
                (void)json_array_append_new(chosen, json_string(NATIVE));
                json_array_foreach (json_object_get(entry, "subArchitectures"), k, more)
                        (void)json_array_append(chosen, more);
        }
        return chosen;
}

json_t *seccomp_custom(const char *text, uint64_t capabilities, unsigned kernel) {
        static const char *const kept[] = {"defaultAction", "defaultErrnoRet", "flags"};
        json_t *profile = json_loads(text, 0, NULL), *result = json_object(), *rules = json_array(), *architectures,
               *rule;
        size_t i;

        for (i = 0; i < ARRAY_SIZE(kept); i++) {
                json_t *value = json_object_get(profile, kept[i]);

                if (value && !json_is_null(value))
                        (void)json_object_set(result, kept[i], value);
        }
        json_array_foreach (json_object_get(profile, "syscalls"), i, rule)
                if (holds(rule, capabilities, kernel))
                        (void)json_array_append_new(rules, convert_rule(rule));
        architectures = choose_architectures(profile);
        if (json_array_size(architectures) > 0)
                (void)json_object_set(result, "architectures", architectures);
        json_decref(architectures);
        (void)json_object_set_new(result, "syscalls", rules);
        json_decref(profile);
        return result;
}
