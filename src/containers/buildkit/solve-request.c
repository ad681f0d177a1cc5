#include "containers/buildkit/solve-request.h"

#include <errno.h>

#include "base/encode.h"
#include "containers/build/rules.h"

enum { ATTRIBUTES_MAX = 65536 };

void solve_request_deinit(SolveRequest *request) {
        free(request->reference);
        free(request->session);
        free(request->frontend);
        string_list_deinit(&request->attributes);
        string_list_deinit(&request->exporters);
        string_list_deinit(&request->exporter_attributes);
}

/* ---- the message ---- */

/* The numbers of its fields, in the two messages. */
typedef struct Numbers {
        unsigned reference, definition, session, frontend, attributes, exporter, cache;
} Numbers;

static int take_text(Slice bytes, char **ret) {
        free(*ret);
        *ret = slice_dup(bytes);
        return *ret ? 0 : -ENOMEM;
}

static int add_pair(StringList *list, Slice entry) {
        Slice key, value;
        int r = proto_read_pair(entry, &key, &value);

        if (r >= 0 && list->length >= ATTRIBUTES_MAX)
                r = -EBADMSG;
        if (r >= 0)
                r = string_list_take(list, slice_dup(key));
        return r < 0 ? r : string_list_take(list, slice_dup(value));
}

static int read_exporter(Slice message, SolveRequest *request) {
        ProtoField field;
        int r;

        while ((r = proto_next(&message, &field)) > 0) {
                if (field.number == 1 && field.is_bytes)
                        r = string_list_take(&request->exporters, slice_dup(field.bytes));
                else if (field.number == 2 && field.is_bytes)
                        r = add_pair(&request->exporter_attributes, field.bytes);
                if (r < 0)
                        return r;
        }
        return r;
}

/* A definition with steps in it. */
static bool has_steps(Slice message) {
        ProtoField field;

        while (proto_next(&message, &field) > 0)
                if (field.number == 1 && field.is_bytes)
                        return true;
        return false;
}

static void read_cache(Slice message, SolveRequest *request) {
        ProtoField field;

        while (proto_next(&message, &field) > 0) {
                request->exports_cache |= field.number == 4;
                request->imports_cache |= field.number == 5;
        }
}

static int take_field(const ProtoField *field, const Numbers *numbers, SolveRequest *request) {
        if (!field->is_bytes)
                return 0;
        if (field->number == numbers->reference)
                return take_text(field->bytes, &request->reference);
        if (field->number == numbers->session)
                return take_text(field->bytes, &request->session);
        if (field->number == numbers->frontend)
                return take_text(field->bytes, &request->frontend);
        if (field->number == numbers->attributes)
                return add_pair(&request->attributes, field->bytes);
        if (field->number == numbers->exporter)
                return read_exporter(field->bytes, request);
        if (field->number == numbers->cache)
                read_cache(field->bytes, request);
        if (field->number == numbers->definition)
                request->has_definition = has_steps(field->bytes);
        return 0;
}

/* Clients from before several exporters name theirs in fields 3 and 4; others do so, too. */
static int take_old_exporter(const ProtoField *field, SolveRequest *old) {
        if (field->number == 3 && field->is_bytes && field->bytes.length > 0)
                return string_list_take(&old->exporters, slice_dup(field->bytes));
        return field->number == 4 && field->is_bytes ? add_pair(&old->exporter_attributes, field->bytes) : 0;
}

int solve_request_read(Slice message, bool from_gateway, SolveRequest *ret) {
        static const Numbers control = {.reference = 1,
                                        .definition = 2,
                                        .session = 5,
                                        .frontend = 6,
                                        .attributes = 7,
                                        .exporter = 13,
                                        .cache = 8},
                             gateway = {.definition = 1, .frontend = 2, .attributes = 3};
        _cleanup_solve_request_ SolveRequest request = {0}, old = {0};
        ProtoField field;
        int r;

        while ((r = proto_next(&message, &field)) > 0) {
                r = take_field(&field, from_gateway ? &gateway : &control, &request);
                if (r >= 0 && !from_gateway)
                        r = take_old_exporter(&field, &old);
                if (r < 0)
                        return r;
        }
        if (r < 0)
                return r;
        if (request.exporters.length == 0) {
                string_list_deinit(&request.exporter_attributes); /* of one without a name */
                request.exporters = old.exporters;
                request.exporter_attributes = old.exporter_attributes;
                old.exporters = old.exporter_attributes = (StringList){0};
        }
        *ret = request;
        request = (SolveRequest){0};
        return 0;
}

/* ---- what it means ---- */

const char *attribute_find(const StringList *list, const char *name) {
        for (size_t i = 0; i + 1 < list->length; i += 2)
                if (str_equals(list->items[i], name))
                        return list->items[i + 1];
        return NULL;
}

void solve_options_deinit(SolveOptions *options) {
        string_list_deinit(&options->arguments);
        string_list_deinit(&options->labels);
        string_list_deinit(&options->contexts);
        string_list_deinit(&options->fresh_stages);
        string_list_deinit(&options->warnings);
        json_decref(options->host_config);
}

/* What the client's own builder would do, and this one does not: a name, or the beginning of one that ends with ':'. */
static int refuse(const char *name, const char *value, Error *error) {
        static const struct {
                const char *name, *option;
        } refused[] = {
                {"attest:", "attestations (--attest, --provenance, --sbom)"},
                {"contextsubdir", "a subfolder of a remote context"},
                {"requestid", "--call, --check and --print"},
        };

        for (size_t i = 0; i < ARRAY_SIZE(refused); i++)
                if (str_starts_with(name, refused[i].name) && value[0])
                        return build_refuse(error, "%s", refused[i].option);
        if (str_equals(name, "platform") && strchr(value, ','))
                return build_refuse(error, "several platforms at once");
        return 0;
}

/* "name=1.2.3.4,other=…": ["name:1.2.3.4", …] */
static json_t *read_hosts(const char *text) {
        json_t *list = json_array();
        Slice rest = slice_from(text), one;

        while (rest.length > 0 && slice_split(&rest, ',', &one)) {
                Slice address = one, name;

                (void)slice_split(&address, '=', &name);
                if (address.data)
                        (void)json_array_append_new(list, json_sprintf("%.*s:%.*s", (int)name.length, name.data,
                                                                       (int)address.length, address.data));
        }
        return list;
}

/* "nofile=1024:2048,…" */
static json_t *read_limits(const char *text) {
        json_t *list = json_array();
        Slice rest = slice_from(text), one;

        while (rest.length > 0 && slice_split(&rest, ',', &one)) {
                Slice high = one, name = {"", 0}, low = {"", 0};
                uint64_t soft = 0, hard;

                (void)slice_split(&high, '=', &name);
                if (high.data)
                        (void)slice_split(&high, ':', &low);
                if (str_parse_u64(low, INT64_MAX, &soft) < 0 || !high.data || str_parse_u64(high, INT64_MAX, &hard) < 0)
                        hard = soft;
                (void)json_array_append_new(list, json_pack("{s:s%, s:I, s:I}", "Name", name.data, name.length, "Soft",
                                                            (json_int_t)soft, "Hard", (json_int_t)hard));
        }
        return list;
}

/* Without names, it is for all stages. */
static int read_fresh_stages(const char *text, SolveOptions *options) {
        Slice rest = slice_from(text), one;

        options->no_cache = !text[0];
        while (rest.length > 0 && slice_split(&rest, ',', &one))
                if (string_list_add_slice(&options->fresh_stages, one) < 0)
                        return -ENOMEM;
        return 0;
}

static int take_attribute(const char *name, const char *value, SolveOptions *options) {
        json_t *host = options->host_config;
        uint64_t size;

        if (str_equals(name, "hostname") || str_equals(name, "build-arg:BUILDKIT_SANDBOX_HOSTNAME"))
                options->host_name = value;
        if (str_equals(name, "build-arg:BUILDKIT_CACHE_MOUNT_NS") &&
            string_list_add(&options->warnings, "BUILDKIT_CACHE_MOUNT_NS has no effect: give the caches an id=") < 0)
                return -ENOMEM;
        if (str_starts_with(name, "build-arg:"))
                return string_list_take(&options->arguments, str_printf("%s=%s", name + strlen("build-arg:"), value));
        if (str_starts_with(name, "label:"))
                return string_list_take(&options->labels, str_printf("%s=%s", name + strlen("label:"), value));
        if (str_starts_with(name, "context:")) {
                int r = string_list_add(&options->contexts, name + strlen("context:"));

                return r < 0 ? r : string_list_add(&options->contexts, value);
        }
        if (str_equals(name, "filename"))
                options->filename = value;
        else if (str_equals(name, "target"))
                options->target = value;
        else if (str_equals(name, "platform"))
                options->platform = value;
        else if (str_equals(name, "context"))
                options->url = value;
        else if (str_equals(name, "dockerfilekey"))
                options->own_dockerfile = true;
        else if (str_equals(name, "no-cache"))
                return read_fresh_stages(value, options);
        else if (str_equals(name, "image-resolve-mode"))
                options->pull = str_equals(value, "pull");
        else if (str_equals(name, "force-network-mode") && !str_equals(value, "sandbox"))
                return json_object_set_new(host, "NetworkMode", json_string(value));
        else if (str_equals(name, "cgroup-parent"))
                return json_object_set_new(host, "CgroupParent", json_string(value));
        else if (str_equals(name, "shm-size") && str_parse_u64(slice_from(value), INT64_MAX, &size) >= 0)
                return json_object_set_new(host, "ShmSize", json_integer((json_int_t)size));
        else if (str_equals(name, "add-hosts"))
                return json_object_set_new(host, "ExtraHosts", read_hosts(value));
        else if (str_equals(name, "ulimit"))
                return json_object_set_new(host, "Ulimits", read_limits(value));
        return 0;
}

int solve_options_read(const SolveRequest *request, SolveOptions *ret, Error *error) {
        const StringList *list = &request->attributes;
        int r = 0;

        *ret = (SolveOptions){.filename = "Dockerfile", .host_config = json_object()};
        if (!ret->host_config)
                return -ENOMEM;
        if (request->has_definition)
                return build_refuse(error, "a definition in LLB");
        if (!str_equals(request->frontend ?: "", "dockerfile.v0"))
                return build_refuse(error, "the frontend %.200s", attribute_find(list, "source") ?: request->frontend ?: "");
        for (size_t i = 0; r >= 0 && i + 1 < list->length; i += 2) {
                r = refuse(list->items[i], list->items[i + 1], error);
                if (r >= 0)
                        r = take_attribute(list->items[i], list->items[i + 1], ret);
        }
        return r;
}

int solve_outputs_check(const SolveRequest *wanted, StringList *warnings, Error *error) {
        static const char *const idle[] = {"annotation", "compression", "force-compression", "oci-mediatypes",
                                           "rewrite-timestamp"};
        const char *type = wanted->exporters.length > 0 ? wanted->exporters.items[0] : "moby";

        if (wanted->exporters.length > 1)
                return build_refuse(error, "more than one --output");
        if (slice_find_word(slice_from("moby image local tar"), ' ', slice_from(type)) < 0)
                return build_refuse(error,
                                    "--output type=%.64s (it has image, local and tar, and docker save writes an "
                                    "image to a file)",
                                    type);
        for (size_t i = 0; i < wanted->exporter_attributes.length; i += 2)
                for (size_t k = 0; k < ARRAY_SIZE(idle); k++)
                        if (str_starts_with(wanted->exporter_attributes.items[i], idle[k]) &&
                            string_list_take(warnings, str_printf("the output's option %s has no effect on this engine",
                                                                  wanted->exporter_attributes.items[i])) < 0)
                                return -ENOMEM;
        if (wanted->imports_cache || wanted->exports_cache)
                return string_list_add(warnings, "--cache-from, --cache-to and BUILDKIT_INLINE_CACHE have no effect: "
                                                 "this engine uses only its own build cache");
        return 0;
}

/* ---- the answer of one that failed ---- */

int solve_failure_write(Buffer *to, unsigned code, const char *text, const char *filename, Slice dockerfile,
                        unsigned line) {
        _cleanup_buffer_ Buffer detail = BUFFER_INIT, json = BUFFER_INIT, data = BUFFER_INIT;

        proto_add_number(to, 1, code);
        proto_add_text(to, 2, text);
        if (line > 0) {
                _cleanup_free_ char *name = NULL;
                json_t *quoted = json_string(filename);

                name = quoted ? json_dumps(quoted, JSON_ENCODE_ANY) : NULL;
                json_decref(quoted);
                (void)encode_base64(&data, BASE64_STANDARD, dockerfile.data, dockerfile.length);
                (void)buffer_printf(&json,
                                    "{\"info\":{\"filename\":%s,\"data\":\"%s\"},\"ranges\":[{\"start\":{\"line\":%u},"
                                    "\"end\":{\"line\":%u}}]}",
                                    name ?: "\"\"", buffer_string(&data) ?: "", line, line);
                proto_add_text(&detail, 1, "github.com/moby/buildkit/errdefs.Source+json");
                proto_add_bytes(&detail, 2, buffer_slice(&json));
                proto_add_bytes(to, 3, buffer_slice(&detail));
        }
        return buffer_failed(to);
}
