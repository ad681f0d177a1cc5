#include "containers/image/manifest.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <sys/utsname.h>

#include "base/json-count.h"
#include "base/json-write.h"

enum { VARIANT_MAX = 99 };

static int read_part(json_t *object, const char *what, uint64_t size_max, ManifestPart *ret, Error *error) {
        const char *digest = json_string_value(json_object_get(object, "digest"));
        json_int_t size = json_integer_value(json_object_get(object, "size"));

        if (!digest || !digest_is_valid(slice_from(digest)))
                return error_set(error, -EBADMSG, "the manifest is damaged: %s has no sha256 digest", what);
        if (size < 0 || (uint64_t)size > size_max)
                return error_set(error, -EBADMSG, "the manifest is damaged or exceeds a limit: %s has %lld bytes", what,
                                 (long long)size);
        memcpy(ret->digest, digest, DIGEST_TEXT_MAX);
        ret->size = (uint64_t)size;
        return 0;
}

/* "v7": 7. What is not said is the least that the architecture has, but with arm the usual one. */
static unsigned variant_number(const char *architecture, const char *variant) {
        uint64_t number;

        if (variant && variant[0] == 'v' && str_parse_u64(slice_from(variant + 1), VARIANT_MAX, &number) >= 0)
                return (unsigned)number;
        return str_equals(architecture, "arm") ? 7 : str_equals(architecture, "arm64") ? 8 : 1;
}

static bool has_architecture(const char *platform, const char *architecture) {
        return slice_equals((Slice){platform, strcspn(platform, "/")}, slice_from(architecture));
}

/* The 32-bit platform that a 64-bit one also runs, as containerd's platforms.Only() has it; otherwise `platform` itself. */
static const char *narrower(const char *platform) {
        return has_architecture(platform, "arm64") ? "arm/v8" : has_architecture(platform, "amd64") ? "386" : platform;
}

static bool can_run(const char *platform, const char *architecture) {
        return has_architecture(platform, architecture) || has_architecture(narrower(platform), architecture);
}

/* 0: it cannot run here; else the higher the better. `wanted`: "arm/v7". */
static unsigned platform_fits(json_t *entry, const char *wanted, const char *os) {
        json_t *platform = json_object_get(entry, "platform");
        const char *arch = json_string_value(json_object_get(platform, "architecture"));
        const char *system = json_string_value(json_object_get(platform, "os")), *slash;
        unsigned variant;
        bool is_own;

        if (!arch || !system || !can_run(wanted, arch) || !str_equals(system, os))
                return 0;
        is_own = has_architecture(wanted, arch);
        slash = strchr(is_own ? wanted : narrower(wanted), '/');
        variant = variant_number(arch, json_string_value(json_object_get(platform, "variant")));
        if (variant > variant_number(arch, slash ? slash + 1 : NULL))
                return 0;
        return variant + 1 + (is_own ? VARIANT_MAX : 0);
}

/* A list with one entry that names no platform is what tools write for a single image. */
static int read_list(json_t *entries, const char *architecture, const char *os, Manifest *ret, Error *error) {
        json_t *entry, *fits = NULL;
        unsigned best = 0;
        size_t i;

        json_array_foreach (entries, i, entry) {
                unsigned how = platform_fits(entry, architecture, os);

                if (how > best) {
                        best = how;
                        fits = entry;
                }
        }
        if (!fits && json_array_size(entries) == 1 && !json_object_get(json_array_get(entries, 0), "platform"))
                fits = json_array_get(entries, 0);
        if (!fits)
                return error_set(error, -ENOENT, "there is no such image for this platform (%s/%s)", os, architecture);
        ret->is_list = true;
        return read_part(fits, "an image in the list", MANIFEST_SIZE_MAX, &ret->chosen, error);
}

static int read_image(json_t *root, Manifest *ret, Error *error) {
        json_t *layers = json_object_get(root, "layers"), *layer;
        size_t i;
        int r;

        if (!json_is_array(layers))
                return error_set(
                        error, -EBADMSG,
                        "this is not a readable image manifest: it has neither layers nor a list "
                        "of manifests (Docker's schema 1 is not supported)");
        if (json_array_size(layers) > IMAGE_LAYERS_MAX)
                return error_set(error, -EBADMSG, "the image has %zu layers: at most %d can be used",
                                 json_array_size(layers), IMAGE_LAYERS_MAX);
        r = read_part(json_object_get(root, "config"), "the configuration", MANIFEST_SIZE_MAX, &ret->config, error);
        if (r < 0)
                return r;
        json_array_foreach(layers, i, layer) {
                r = read_part(layer, "a layer", MANIFEST_LAYER_SIZE_MAX, &ret->layers[i], error);
                if (r < 0)
                        return r;
        }
        ret->layer_count = json_array_size(layers);
        return 0;
}

int manifest_parse(Slice json, const char *architecture, const char *os, Manifest *ret, Error *error) {
        Manifest result = {0};
        json_error_t where;
        json_t *root, *list;
        int r;

        r = digest_of(json, result.digest);
        if (r < 0)
                return error_set_errno(error, r, "cannot read the manifest");
        if (json_count_values(json) > MANIFEST_VALUES_MAX)
                return error_set(error, -EBADMSG, "the manifest has more than %zu JSON values", MANIFEST_VALUES_MAX);
        root = json_loadb(json.data, json.length, 0, &where);
        if (!root)
                return error_set(error, -EBADMSG, "the manifest is not JSON: line %d: %s", where.line, where.text);
        list = json_object_get(root, "manifests");
        r = json_is_array(list) ? read_list(list, architecture, os, &result, error) : read_image(root, &result, error);
        json_decref(root);
        if (r >= 0)
                *ret = result;
        return r;
}

const char *manifest_platform(void) {
        /* amd64/v2 and above are for processors that have more than every x86_64 */
        static const struct {
                const char *machine, *name;
        } rows[] = {{"x86_64", "amd64/v1"}, {"aarch64", "arm64/v8"}, {"armv5tel", "arm/v5"}, {"armv6l", "arm/v6"},
                    {"armv7l", "arm/v7"},   {"armv8l", "arm/v7"},    {"i686", "386"},        {"loongarch64", "loong64"}};
        static _Thread_local struct utsname names;

        if (uname(&names) < 0)
                return "unknown";
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                if (str_equals(names.machine, rows[i].machine))
                        return rows[i].name;
        return names.machine;
}

const char *manifest_architecture(void) {
        static _Thread_local char name[65];
        const char *platform = manifest_platform();

        (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(platform, "/"), platform);
        return name;
}

int platform_parse(const char *text, char ret[static PLATFORM_TEXT_MAX], Error *error) {
        static const struct {
                const char *name, *meant;
        } rows[] = {{"amd64", NULL},   {"arm64", NULL},     {"arm", NULL},        {"386", NULL},
                    {"riscv64", NULL}, {"ppc64le", NULL},   {"s390x", NULL},      {"mips64le", NULL},
                    {"loong64", NULL}, {"x86_64", "amd64"}, {"aarch64", "arm64"}, {"i386", "386"},
                    {"loongarch64", "loong64"}};
        const char *rest;
        size_t length;

        ret[0] = '\0';
        if (!text || !text[0] || str_equals(text, "linux"))
                return 0;
        rest = str_starts_with(text, "linux/") ? text + strlen("linux/") : text;
        length = strcspn(rest, "/");
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                if (slice_equals((Slice){rest, length}, slice_from(rows[i].name))) {
                        (void)snprintf(ret, PLATFORM_TEXT_MAX, "%s%.8s", rows[i].meant ?: rows[i].name, rest + length);
                        return 0;
                }
        return error_set(error, -EINVAL,
                         "\"%.64s\": unknown operating system or architecture: write a platform as linux/arm64", text);
}

int platform_check(const char *platform, const ImageConfig *image, const char *name, Error *error) {
        if (!platform[0] || (str_equals(image->os ?: "", "linux") && can_run(platform, image->architecture ?: "")))
                return 0;
        return error_set(error, -ENOENT,
                         "image with reference %.256s was found but does not match the specified platform: wanted "
                         "linux/%s, actual: %s/%s",
                         name, platform, image->os ?: "", image->architecture ?: "");
}

bool platform_is_foreign(const ImageConfig *image) {
        char meant[PLATFORM_TEXT_MAX]; /* some tools write x86_64 */

        return platform_parse(image->architecture, meant, NULL) < 0 ? !str_equals(image->architecture, "unknown")
                                                                    : meant[0] && !can_run(manifest_platform(), meant);
}

const char *platform_name_of(const ImageConfig *image) {
        const char *name = image->architecture ?: "";
        const size_t length = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_");

        return name[length] || length >= PLATFORM_TEXT_MAX ? "unknown" : name;
}

/* ---- writing ---- */

static void write_part(JsonWriter *writer, const char *type, const ManifestPart *part) {
        json_begin_object(writer);
        json_field_string(writer, "mediaType", type);
        json_field_string(writer, "digest", part->digest);
        json_field_u64(writer, "size", part->size);
        json_end_object(writer);
}

int manifest_write(const Manifest *manifest, Buffer *to) {
        JsonWriter writer = json_writer(to);

        json_begin_object(&writer);
        json_key(&writer, "schemaVersion");
        json_write_u64(&writer, 2);
        json_field_string(&writer, "mediaType", MANIFEST_TYPE_OCI);
        json_key(&writer, "config");
        write_part(&writer, MANIFEST_TYPE_OCI_CONFIG, &manifest->config);
        json_field_array(&writer, "layers");
        for (size_t i = 0; i < manifest->layer_count; i++)
                write_part(&writer, MANIFEST_TYPE_OCI_LAYER, &manifest->layers[i]);
        json_end_array(&writer);
        json_end_object(&writer);
        return buffer_failed(to);
}

const char *manifest_media_type(Slice json) {
        static const char *const known[] = {MANIFEST_TYPE_DOCKER, MANIFEST_TYPE_DOCKER_LIST, MANIFEST_TYPE_OCI,
                                            MANIFEST_TYPE_OCI_INDEX};
        json_t *root = json_loadb(json.data, json.length, 0, NULL);
        const char *says = json_string_value(json_object_get(root, "mediaType"));
        const char *found = json_object_get(root, "manifests") ? MANIFEST_TYPE_OCI_INDEX : MANIFEST_TYPE_OCI;

        for (size_t i = 0; says && i < ARRAY_SIZE(known); i++)
                if (str_equals(says, known[i]))
                        found = known[i];
        json_decref(root);
        return found;
}
