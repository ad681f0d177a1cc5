/* Takes a user-data apart, and finds out what each part is. */
#include "host/boot/config/parts.h"

#include <errno.h>

#include "base/array.h"
#include "host/boot/config/foreign.h"
#include "host/boot/config/keys.h"
#include "host/boot/config/multipart.h"
#include "host/boot/config/unused.h"
#include "host/boot/config/values.h"

typedef struct PartType {
        const char *name;
        UserDataKind kind;
        ScriptType script;
} PartType;

/* With other types, such as text/plain, the first line decides. */
static const PartType types[] = {
        {"text/cloud-config", USER_DATA_CLOUD_CONFIG, SCRIPT_ORDINARY},
        {"text/cloud-config-archive", USER_DATA_ARCHIVE, SCRIPT_ORDINARY},
        {"text/cloud-boothook", USER_DATA_BOOTHOOK, SCRIPT_ORDINARY},
        {"text/x-include-url", USER_DATA_INCLUDE, SCRIPT_ORDINARY},
        {"text/x-include-once-url", USER_DATA_INCLUDE, SCRIPT_ORDINARY},
        {"text/x-shellscript-per-once", USER_DATA_SCRIPT, SCRIPT_PER_ONCE},
        {"text/x-shellscript-per-boot", USER_DATA_SCRIPT, SCRIPT_PER_BOOT},
        {"text/x-shellscript-per-instance", USER_DATA_SCRIPT, SCRIPT_PER_INSTANCE},
        {"text/part-handler", USER_DATA_UNKNOWN, SCRIPT_ORDINARY},
        {"text/cloud-config-jsonp", USER_DATA_UNKNOWN, SCRIPT_ORDINARY},
};

static void part_deinit(Part *part) {
        free(part->type);
        free(part->filename);
        free(part->merge);
        buffer_deinit(&part->text);
}

void parts_deinit(Parts *parts) {
        for (size_t i = 0; i < parts->length; i++)
                part_deinit(&parts->items[i]);
        free(parts->items);
        string_list_deinit(&parts->warnings);
        *parts = (Parts){0};
}

Slice part_text(const Part *part) {
        return buffer_text(&part->text);
}

static const PartType *find_type(const char *name) {
        for (size_t i = 0; i < ARRAY_SIZE(types); i++)
                if (str_equals(types[i].name, name))
                        return &types[i];
        return NULL;
}

int part_explain(const Part *part, Error *error) {
        const PartType *type = find_type(part->type);

        if (!type || type->kind != USER_DATA_UNKNOWN)
                return foreign_explain(part_text(part), error);
        return error_set(error, -EINVAL, "the type %s is not supported: write a cloud-config or a script", part->type);
}

/* A script's type is often put on other texts, so there the first line decides. */
static UserDataKind kind_of(const Part *part, Slice text) {
        const PartType *type = find_type(part->type);
        UserDataKind found = user_data_kind(text);
        Slice rest;

        if (found == USER_DATA_EMPTY || foreign_is_template(user_data_body(text), &rest))
                return found;
        if (type)
                return type->kind;
        if (found == USER_DATA_UNKNOWN && str_equals(part->type, "text/x-shellscript"))
                return USER_DATA_SCRIPT;
        return found;
}

static int add_text(Parts *parts, const PartHeaders *headers, Slice text, unsigned line, int depth, Error *error);

static int add_message(Parts *parts, Slice text, unsigned line, int depth, Error *error) {
        _cleanup_multipart_ Multipart message = {0};
        int r = multipart_split(text, &message, error);

        parts->several = true;
        for (size_t i = 0; i < message.length && r >= 0; i++) {
                const MultipartPart *one = &message.parts[i];

                r = add_text(parts, &one->headers, buffer_text(&one->text),
                             line && one->line ? line + one->line - 1 : 0, depth + 1, error);
        }
        return r;
}

/* An entry is a text, or a mapping with content and the headers of a MIME part. */
static int add_entry(Parts *parts, const ConfigNode *entry, int depth, Error *error) {
        PartHeaders headers = PART_HEADERS_NONE;
        Slice text = entry->kind == CONFIG_SCALAR ? entry->text : config_string(entry, "content");

        if (entry->kind == CONFIG_SEQUENCE)
                return error_set(error, -EINVAL,
                                 "line %u: an entry of the archive must be a text, or have content:", entry->line);
        if (value_text(entry, "type", &headers.type, error) < 0 ||
            value_text(entry, "filename", &headers.filename, error) < 0 ||
            value_text(entry, "X_Merge_Type", &headers.merge, error) < 0 ||
            value_text(entry, "Merge_Type", &headers.merge, error) < 0)
                return -EINVAL;
        if (headers.type.length == 0 && user_data_kind(text) == USER_DATA_UNKNOWN && !gzip_is(text))
                headers.type = slice_from("text/cloud-config");
        return add_text(parts, &headers, text, 0, depth + 1, error);
}

static int add_archive(Parts *parts, Slice text, int depth, Error *error) {
        _cleanup_config_tree_ ConfigTree tree = {0};
        _cleanup_unused_keys_ UnusedKeys unused = {0};
        int r = config_tree_parse(text, &tree, NULL, error);

        parts->several = true;
        if (r < 0)
                return r == -ENOMEM ? r : error_prefix(error, r, "the #cloud-config-archive is not YAML");
        if (config_is_null(tree.root))
                return 0;
        if (tree.root->kind != CONFIG_SEQUENCE)
                return error_set(error, -EINVAL, "a #cloud-config-archive must be a list: begin each part with \"- \"");
        for (size_t i = 0; i < tree.root->length; i++) {
                r = add_entry(parts, tree.root->entries[i].value, depth, error);
                if (r < 0)
                        return r;
        }
        r = config_find_unused(tree.root, &unused);
        for (size_t i = 0; i < unused.length && r >= 0; i++)
                r = string_list_take(&parts->warnings,
                                     str_printf("line %u of the archive: \"%s\" is not carried out",
                                                unused.items[i].entry->line, unused.items[i].entry->written));
        return r;
}

static int add_unpacked(Parts *parts, PartHeaders headers, Slice packed, int depth, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = gzip_decode(packed, CONFIG_TEXT_MAX, &text, error);

        if (r < 0)
                return r == -EBADMSG ? -EINVAL : r;
        parts->size += buffer_length(&text);
        return add_text(parts, &headers, buffer_text(&text), 0, depth + 1, error);
}

static int keep(Parts *parts, Part *part, const PartHeaders *headers, Slice text, Error *error) {
        const PartType *type = find_type(part->type);

        if (parts->length == PARTS_MAX)
                return error_set(error, -EMSGSIZE, "the user-data has more than %zu parts", PARTS_MAX);
        if (headers->launch_index.length > 0 &&
            string_list_take(&parts->warnings,
                             str_printf("Launch-Index of part %zu is not carried out: every machine applies the part",
                                        parts->length + 1)) < 0)
                return -ENOMEM;
        part->script = type ? type->script : SCRIPT_ORDINARY;
        part->filename = slice_dup(headers->filename);
        part->merge = slice_dup(headers->merge);
        if (!part->filename || !part->merge || buffer_append(&part->text, text.data, text.length) < 0 ||
            array_reserve(&parts->items, &parts->capacity, parts->length + 1) < 0)
                return -ENOMEM;
        parts->size += text.length;
        parts->items[parts->length++] = *part;
        *part = (Part){0};
        return 0;
}

static int add_text(Parts *parts, const PartHeaders *headers, Slice text, unsigned line, int depth, Error *error) {
        _cleanup_(part_deinit) Part part = {.line = line, .type = slice_dup(headers->type)};

        if (!part.type)
                return -ENOMEM;
        if (depth > PARTS_DEPTH_MAX)
                return error_set(error, -EMSGSIZE, "the parts of the user-data are nested more than %d deep",
                                 PARTS_DEPTH_MAX);
        if (parts->size > PARTS_TEXT_MAX)
                return error_set(error, -EMSGSIZE, "the parts of the user-data have more than %zu bytes in total",
                                 PARTS_TEXT_MAX);
        if (gzip_is(text))
                return add_unpacked(parts, *headers, text, depth, error);
        if (multipart_is(text))
                return add_message(parts, text, line, depth, error);
        (void)str_lower(part.type);
        part.kind = kind_of(&part, text);
        if (part.kind == USER_DATA_ARCHIVE)
                return add_archive(parts, user_data_body(text), depth, error);
        return keep(parts, &part, headers, text, error);
}

int parts_split(Slice text, Parts *parts, Error *error) {
        return add_text(parts, &PART_HEADERS_NONE, text.length > 0 ? text : (Slice){"", 0}, 1, 0, error);
}

bool parts_use_network_early(Slice text) {
        static const char *const words[] = {"bootcmd", "ssh_import", "ssh-import"};
        _cleanup_parts_ Parts parts = {0};

        (void)parts_split(text, &parts, NULL); /* its errors are reported when it is planned */
        for (size_t i = 0; i < parts.length; i++) {
                const Part *part = &parts.items[i];
                Slice keys = part->kind == USER_DATA_CLOUD_CONFIG ? part_text(part) : (Slice){"", 0};

                if (part->kind == USER_DATA_INCLUDE || part->kind == USER_DATA_BOOTHOOK)
                        return true;
                for (size_t k = 0; k < ARRAY_SIZE(words); k++)
                        if (memmem(keys.data, keys.length, words[k], strlen(words[k])))
                                return true;
        }
        return false;
}
