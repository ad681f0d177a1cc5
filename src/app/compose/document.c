/* Reads files, and turns a YAML document into JSON in which variables are replaced and tags are noted. */
#include <ctype.h>

#include "app/compose/loader.h"
#include "base/encode.h"
#include "base/json.h"
#include "base/utf16.h"

json_t *file_load(Loader *l, const json_t *path, bool optional, Buffer *content) {
        _cleanup_buffer_ Buffer file = BUFFER_INIT_LIMIT(COMPOSE_FILE_MAX);
        const char *name = text_after(json_as_text(path), l->request ? l->request->directory : l->directory);
        StringList *files = &l->project->places->files;
        Error why = ERROR_NONE;
        int r;

        if (l->r < 0)
                return NULL;
        name = name && name[0] == '/' ? name + 1 : json_as_text(path);
        if (compose_is_shipped(l->project, json_as_text(path)))
                name = shipped_name_file(l->project, json_as_text(path));
        r = l->disk->read(l->disk->userdata, json_as_text(path), &file);
        if (optional && (r == -ENOENT || r == -EISDIR || r == -ENOTDIR))
                return NULL;
        if (r == -EMSGSIZE || buffer_failed(&file) == -EMSGSIZE)
                return loader_fail(l, path, "%s is larger than %d MiB", name, COMPOSE_FILE_MAX >> 20);
        if (r < 0) {
                loader_fail(l, path, "cannot read %s: %s", name, strerror(-r));
                return r == -ENOENT && !str_ends_with(name, ".yaml") && !str_ends_with(name, ".yml")
                               ? loader_advise(l, MISSING_FILE)
                               : NULL;
        }
        r = utf16_decode_file(buffer_text(&file), content, &why);
        if (r == -EINVAL)
                return loader_fail(l, path, "cannot read %s: %s", name, why.text);
        buffer_consume(content, buffer_length(content) - text_skip_mark(buffer_text(content)).length);
        l->bytes += buffer_length(content);
        loader_check(l, r ?: string_list_add(files, name));
        if (l->r < 0)
                return NULL;
        return model_adopt(l, json_object(), &(Place){.file = files->items[files->length - 1], .line = 1, .column = 1});
}

static json_t *mark(Loader *l, const char *file, unsigned line, unsigned column) {
        return model_adopt(l, json_string(""), &(Place){.file = file, .line = line, .column = column});
}

json_t *file_parse(Loader *l, const json_t *path, ConfigTree *tree) {
        static const YamlRules rules = {.text_max = SIZE_MAX,
                                        .nodes_max = COMPOSE_YAML_VALUES_MAX,
                                        .anchors_max = COMPOSE_YAML_VALUES_MAX,
                                        .keys_max = COMPOSE_YAML_VALUES_MAX,
                                        .all_documents = true,
                                        .type_of = scalar_type_of_v4};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_t *start = file_load(l, path, false, &text);
        const char *file = model_place(l, start)->file;
        YamlProblem problem = {0};
        Error why = ERROR_NONE;
        int r;

        if (!start)
                return NULL;
        r = config_tree_read(buffer_text(&text), &rules, tree, &problem, &why);
        if (r == -EINVAL && strstr(why.text, "expected alphabetic")) /* libyaml's words; it has no codes */
                return loader_fail(
                        l, mark(l, file, problem.at_line, problem.at_column),
                        "invalid YAML: the name of an anchor may only have letters, digits, \"-\" and \"_\", "
                        "and text that begins with \"*\" or \"&\" needs quotes");
        if (r < 0 && r != -ENOMEM)
                return loader_fail(l, mark(l, file, problem.at_line, problem.at_column), "%s%s",
                                   r == -EINVAL ? "invalid YAML: " : "", strchr(why.text, ':') + 2);
        loader_check(l, r);
        return l->r < 0 ? NULL : start;
}

static bool begins_with_pwd(const char *text) {
        const char *rest = text_after(text, "$PWD") ?: text_after(text, "${PWD");

        return rest && !isalnum((unsigned char)*rest) && *rest != '_';
}

static json_t *convert_scalar(Loader *l, const ConfigNode *node, Place *place) {
        _cleanup_buffer_ Buffer spelled = BUFFER_INIT;
        json_t *value;

        place->type = node->type;
        place->plain = node->plain;
        place->relative = begins_with_pwd(node->text.data);
        if (node->type != SCALAR_STRING) {
                value_spell(node, &spelled);
                loader_check(l, buffer_failed(&spelled));
                return model_adopt(l, json_stringn(buffer_text(&spelled).data, buffer_length(&spelled)), place);
        }
        if (strlen(node->text.data) != node->text.length || !(value = json_stringn(node->text.data, node->text.length)))
                return model_text(l, mark(l, place->file, place->line, place->column), node->text);
        return variables_substitute(l, model_adopt(l, value, place), &(Lookup){.layers = {l->variables}});
}

static bool has_tag(const ConfigNode *node, const char *tag) {
        return node->tag && str_equals(node->tag, tag);
}

static json_t *convert(Loader *l, const char *file, const ConfigEntry *entry, json_t **ret_resets);

static json_t *uncover(Loader *l, const char *file, const ConfigEntry *item) {
        const ConfigEntry merged = {.value = item->covers, .line = item->covers->line, .column = item->covers->column};
        json_t *resets = NULL;

        loader_warn(l, mark(l, file, item->line, item->column),
                    "as in Compose, !reset does not remove the %s that \"<<\" brings: use !override", item->name);
        return convert(l, file, &merged, &resets);
}

/* Sets *ret_resets if there are tags below the entry. */
static json_t *convert(Loader *l, const char *file, const ConfigEntry *entry, json_t **ret_resets) {
        const ConfigNode *node = entry->value;
        Place place = {.file = file, .line = entry->line, .column = entry->column};
        json_t *result;

        if (node->tag && !is_one_of(node->tag, "! !reset !override"))
                loader_warn(l, mark(l, file, node->line, node->column),
                            "the YAML tag here has no effect: if the value begins with \"!\", put it in quotes");
        if (node->kind == CONFIG_SCALAR)
                return convert_scalar(l, node, &place);
        result = model_adopt(l, node->kind == CONFIG_MAP ? json_object() : json_array(), &place);
        for (size_t i = 0; i < node->length && l->r == 0; i++) {
                const ConfigEntry *item = &node->entries[i];
                json_t *resets = NULL, *value = NULL;

                if (item->hidden && !item->merged)
                        return loader_fail(l, mark(l, file, item->line, item->column),
                                           "the key \"%s\" is written again further down in this mapping", item->name);
                if (item->hidden)
                        continue;
                l->bytes += item->name ? strlen(item->name) : 0;
                if (!has_tag(item->value, "!reset"))
                        value = convert(l, file, item, &resets);
                else if (item->covers && !has_tag(item->covers, "!reset"))
                        value = uncover(l, file, item);
                if (value)
                        (void)(item->name ? model_put(l, result, item->name, value) : model_append(l, result, value));
                if (has_tag(item->value, "!reset") || has_tag(item->value, "!override"))
                        resets = mark(l, file, item->line, item->column);
                if (resets && item->name)
                        *ret_resets =
                                model_put(l, *ret_resets ?: model_new(l, result, json_object()), item->name, resets);
        }
        return result;
}

json_t *document_convert(Loader *l, const json_t *start, const ConfigEntry *document, json_t **ret_resets) {
        *ret_resets = NULL;
        return convert(l, model_place(l, start)->file, document, ret_resets);
}

void document_reset(Loader *l, json_t *model, json_t *resets) {
        const char *key;
        json_t *below;

        json_object_foreach (resets, key, below)
                if (json_is_object(below))
                        document_reset(l, json_object_get(model, key), below);
                else if (!model_place(l, model)->listed)
                        (void)json_object_del(model, key);
                else if (json_object_get(model, key))
                        loader_warn(l, below,
                                    "as in Compose, the tag does not remove %s, because the earlier entries "
                                    "were written as a list or come from several files",
                                    key);
}
