/*
 * Finds out which variables each setting depends on, and where their values are from. A scalar's place names the
 * variables that went into it, and all that is made from the scalar inherits that. So once the files are merged, a walk
 * over the model meets just those that count.
 */
#include "app/compose/loader.h"
#include "base/array.h"
#include "containers/dockerfile/path.h"

/* The same name in every checkout. */
const char *inputs_name_file(Loader *l, const char *path) {
        _cleanup_free_ char *whole = path_resolve(l->request->directory, path);
        const char *rest = whole ? text_after(whole, l->project_directory) : NULL;
        const char *shipped = shipped_name_file(l->project, path);

        if (shipped)
                return json_as_text(model_text(l, NULL, slice_from(shipped)));
        if (rest && *rest == '/')
                return json_as_text(model_new(l, NULL, json_string(rest + 1) ?: json_string("?")));
        return json_as_text(model_new(l, NULL, json_string(whole) ?: json_string("?")));
}

static ComposeOrigin find_origin(Loader *l, Slice name, const json_t *value) {
        if (!value)
                return COMPOSE_FROM_NOWHERE;
        if (value == json_object_getn(l->request->stored, name.data, name.length))
                return COMPOSE_FROM_CLUSTER;
        return model_place(l, value)->file ? COMPOSE_FROM_FILE : COMPOSE_FROM_CALLER;
}

/* The reader of files drops the CR of a line end, so one that it leaves was written as "\r". A shell keeps it. */
static void check_line_end(Loader *l, const json_t *node, VariableUse use) {
        if (!str_ends_with(json_as_text(use.value), "\r") || find_origin(l, use.name, use.value) == COMPOSE_FROM_FILE)
                return;
        loader_warn(l, node,
                    "the value of %.*s ends with a carriage return (CR): unless that is meant, set it again from a "
                    "file with LF line ends",
                    (int)use.name.length, use.name.data);
}

void inputs_note(Loader *l, const json_t *node, VariableUse use) {
        const Place source = *model_place(l, use.value);
        Place *place = model_place(l, node);
        json_t *all = place->variables, *earlier = json_object_getn(all, use.name.data, use.name.length), *note;

        if (l->r < 0 || (earlier && !json_flag(earlier, "default")))
                return;
        if (place->variables_owner != node)
                all = model_new(l, NULL, all ? json_copy(all) : json_object());
        place->variables = all;
        place->variables_owner = node;
        note = json_pack("{s:i, s:o, s:b, s:b}", "origin", (int)find_origin(l, use.name, use.value), "file",
                         json_string_nocheck(source.file ?: ""), "default", use.is_default, "named", use.may_be_named);
        l->values += json_object_size(source.variables);
        if (json_object_setn_new_nocheck(all, use.name.data, use.name.length, note) < 0 ||
            (source.variables && json_object_update_missing(all, source.variables) < 0))
                loader_check(l, -ENOMEM);
        check_line_end(l, node, use);
}

void inputs_note_inherited(Loader *l, const json_t *node, const char *name) {
        const json_t *value = json_object_get(l->variables, name);

        inputs_note(l, node, (VariableUse){slice_from(name), value, !*json_as_text(value), true});
}

static const char *keep(Loader *l, const char *text) {
        StringList *texts = &l->project->places->texts;

        if (!text || !*text)
                return "";
        l->bytes += strlen(text);
        loader_check(l, string_list_add(texts, text));
        return l->r < 0 ? "" : texts->items[texts->length - 1];
}

void inputs_add(Loader *l, ComposeInput input) {
        const char **const texts[] = {&input.service, &input.key, &input.entry, &input.variable};
        ComposeProject *project = l->project;

        /* Every deploy has the files of a shipped project, so their values are as good as defaults. */
        input.is_default |= input.file && shipped_name_file(l->project, input.file);
        /* Each input makes a node, and so counts towards the project's limits. */
        input.file = input.file && *input.file ? inputs_name_file(l, input.file) : json_as_text(model_null(l, NULL));
        for (size_t i = 0; l->r == 0 && i < ARRAY_SIZE(texts); i++)
                *texts[i] = keep(l, *texts[i]);
        loader_check(l, array_reserve(&project->inputs, &project->inputs_capacity, project->n_inputs + 1));
        if (l->r == 0)
                project->inputs[project->n_inputs++] = input;
}

/* The keys of a mapping can be made of variables, too, so this also looks at containers. */
// NOLINTNEXTLINE(misc-no-recursion): the reader of YAML limits the depth
void inputs_collect(Loader *l, ComposeInput where, json_t *node) {
        json_t *variables = model_place(l, node)->variables, *item;
        const char *key;
        size_t i;

        if (l->r < 0)
                return;
        json_object_foreach (variables, key, item) {
                where.variable = key;
                where.origin = (ComposeOrigin)json_int(item, "origin");
                where.file = json_text(item, "file");
                where.is_default = json_flag(item, "default");
                where.may_be_named = json_flag(item, "named");
                if (!is_one_of(key, "PWD COMPOSE_PROJECT_NAME"))
                        inputs_add(l, where);
        }
        json_array_foreach (node, i, item)
                inputs_collect(l, where, item);
        json_object_foreach (node, key, item) {
                ComposeInput below = where;

                below.entry = where.entry ?: key;
                inputs_collect(l, below, item);
        }
}

static void collect_inherited(Loader *l, ComposeInput where, const char *name) {
        json_t *node = model_null(l, NULL);

        inputs_note_inherited(l, node, name);
        inputs_collect(l, where, node);
}

static bool has_effect(const char *key) {
        return !str_starts_with(key, "x-") || str_equals(key, "x-faering");
}

static void collect_service(Loader *l, const char *name, json_t *service) {
        const char *key;
        json_t *value;

        json_object_foreach (service, key, value)
                if (has_effect(key))
                        inputs_collect(l, (ComposeInput){.service = name, .key = key}, value);
        json_object_foreach (json_object_get(service, "environment"), key, value)
                if (model_is_null(l, value))
                        collect_inherited(l, (ComposeInput){.service = name, .key = "environment", .entry = key}, key);
        json_object_foreach (model_at(service, "build.args"), key, value)
                if (model_is_null(l, value))
                        collect_inherited(l, (ComposeInput){.service = name, .key = "build"}, key);
}

void inputs_collect_model(Loader *l, json_t *model) {
        const char *key, *name;
        json_t *section, *item;

        json_object_foreach (json_object_get(model, "services"), name, item)
                collect_service(l, name, item);
        json_object_foreach (model, key, section) {
                if (str_equals(key, "services") || !has_effect(key))
                        continue;
                inputs_collect(l, (ComposeInput){.key = key}, section);
                json_object_foreach (section, name, item)
                        if (*json_text(item, "environment"))
                                collect_inherited(l, (ComposeInput){.key = key, .entry = name},
                                                  json_text(item, "environment"));
        }
}
