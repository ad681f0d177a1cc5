/* The table that owns the nodes of a project and knows where each was written, and the messages that name these places. */
#include "app/compose/loader.h"
#include "base/encode.h"
#include "base/json.h"

static Place *find_place(const ComposeProject *project, const json_t *node) {
        return project->places ? map_get(&project->places->by_node, (Slice){(const char *)&node, sizeof(json_t *)})
                               : NULL;
}

void compose_project_deinit(ComposeProject *project) {
        if (project->places) {
                map_foreach (&project->places->by_node, entry) {
                        Place *place = entry->value;

                        json_decref(place->node);
                        json_decref(place->keys);
                        free(place);
                }
                map_deinit(&project->places->by_node);
                string_list_deinit(&project->places->files);
                string_list_deinit(&project->places->texts);
                json_decref(project->places->warned);
                free(project->places);
        }
        free(project->inputs);
        string_list_deinit(&project->overrides);
        string_list_deinit(&project->files);
        free(project->name);
        free(project->directory);
        string_list_deinit(&project->disabled);
        string_list_deinit(&project->warnings);
        string_list_deinit(&project->exposures);
        *project = (ComposeProject){0};
}

const json_t *model_of_key(const ComposeProject *project, const json_t *object, const char *key) {
        const json_t *value = key ? json_object_get(object, key) : NULL;
        const Place *place = find_place(project, object);

        if (value && find_place(project, value))
                return value;
        return (value && place ? json_object_get(place->keys, key) : NULL) ?: object;
}

_printf_(5, 0) static void describe(const ComposeProject *project, const json_t *node, const char *key, Error *error,
                                    const char *format, va_list arguments) {
        const Place *place =
                find_place(project, model_of_key(project, node, key)) ?: find_place(project, project->model);
        char text[ERROR_TEXT_MAX];

        (void)vsnprintf(text, sizeof(text), format, arguments);
        for (char *at = text; *at; at++)
                if ((unsigned char)*at < ' ')
                        *at = '?';
        if (place && place->file)
                (void)error_set(error, 0, "%s:%u:%u: %s", place->file, place->line, place->column, text);
        else
                (void)error_set(error, 0, "%s", text);
}

int compose_refuse(const ComposeProject *project, const json_t *node, const char *key, Error *error, const char *format,
                   ...) {
        va_list arguments;

        va_start(arguments, format);
        describe(project, node, key, error, format, arguments);
        va_end(arguments);
        return -EINVAL;
}

int compose_warn(ComposeProject *project, const json_t *node, const char *key, const char *format, ...) {
        Error line;
        va_list arguments;

        va_start(arguments, format);
        describe(project, node, key, &line, format, arguments);
        va_end(arguments);
        if (project->warnings.length >= COMPOSE_WARNINGS_MAX)
                (void)error_set(&line, 0, "further warnings are not shown");
        if (json_object_get(project->places->warned, line.text))
                return 0;
        if (json_object_set_nocheck(project->places->warned, line.text, json_true()) < 0)
                return -ENOMEM;
        return string_list_add(&project->warnings, line.text);
}

bool compose_bind_is_relative(const ComposeProject *project, const json_t *volume) {
        const Place *place = find_place(project, json_object_get(volume, "source"));

        return place && place->relative;
}

bool compose_bind_is_in_home(const ComposeProject *project, const json_t *volume) {
        const Place *place = find_place(project, json_object_get(volume, "source"));

        return place && place->in_home;
}

const char *model_shown(const ComposeProject *project, const json_t *node) {
        const Place *place = find_place(project, node);

        return place && place->substituted ? "${...}" : json_as_text(node);
}

void loader_check(Loader *l, int r) {
        if (r < 0 && l->r == 0)
                l->r = error_set_errno(l->error, r, "cannot read the Compose file");
}

json_t *loader_fail(Loader *l, const json_t *node, const char *format, ...) {
        va_list arguments;

        if (l->r < 0)
                return NULL;
        va_start(arguments, format);
        describe(l->project, node, NULL, l->error, format, arguments);
        va_end(arguments);
        l->r = -EINVAL;
        return NULL;
}

json_t *loader_advise(Loader *l, Missing missing) {
        const Error failure = l->error ? *l->error : ERROR_NONE;
        const char *advice;

        if (!l->request)
                return NULL;
        advice = l->request->if_missing;
        if (!advice && missing == MISSING_VARIABLE)
                advice = l->request->if_unset;
        if (advice)
                (void)error_set(l->error, 0, "%s. %s", failure.text, advice);
        return NULL;
}

Place *model_place(Loader *l, const json_t *node) {
        Place *place = find_place(l->project, node);

        if (place)
                return place;
        l->nowhere = (Place){0};
        return &l->nowhere;
}

json_t *model_adopt(Loader *l, json_t *value, const Place *place) {
        Place *own = value && l->r == 0 ? malloc(sizeof(*own)) : NULL;

        if (own) {
                *own = *place;
                own->node = value;
                own->keys = NULL;
        }
        if (!own ||
            map_put(&l->project->places->by_node, (Slice){(const char *)&own->node, sizeof(json_t *)}, own, NULL) < 0) {
                free(own);
                json_decref(value);
                loader_check(l, -ENOMEM);
                return NULL;
        }
        l->bytes += json_string_length(value);
        if (++l->values > COMPOSE_VALUES_MAX || l->bytes > COMPOSE_BYTES_MAX)
                return loader_fail(l, value,
                                   "the project grows to more than %d values or %d MiB here: look at its aliases, "
                                   "variables, port ranges, extends and include",
                                   COMPOSE_VALUES_MAX, COMPOSE_BYTES_MAX >> 20);
        return value;
}

json_t *model_new(Loader *l, const json_t *from, json_t *value) {
        Place place = *model_place(l, from);

        place.type = SCALAR_STRING;
        return model_adopt(l, value, &place);
}

json_t *model_text(Loader *l, const json_t *from, Slice text) {
        if (text.length > 0 && (memchr(text.data, '\0', text.length) || !utf8_is_valid(text)))
                return loader_fail(l, from,
                                   "this value has a NUL, or bytes that are not UTF-8: save the file as UTF-8");
        return model_new(l, from, json_stringn_nocheck(text.data ?: "", text.length));
}

json_t *model_printf(Loader *l, const json_t *from, const char *format, ...) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        va_list arguments;

        va_start(arguments, format);
        loader_check(l, buffer_vprintf(&text, format, arguments));
        va_end(arguments);
        return model_text(l, from, buffer_text(&text));
}

json_t *model_null(Loader *l, const json_t *from) {
        json_t *node = model_new(l, from, json_string(""));

        model_place(l, node)->type = SCALAR_NULL;
        return node;
}

bool model_is_null(Loader *l, const json_t *node) {
        return !node || (json_is_string(node) && !json_as_text(node)[0] && model_place(l, node)->type == SCALAR_NULL);
}

json_t *model_put(Loader *l, json_t *object, const char *key, json_t *value) {
        if (l->r == 0 && json_object_set_nocheck(object, key, value) < 0)
                loader_check(l, -ENOMEM);
        return object;
}

json_t *model_append(Loader *l, json_t *array, json_t *value) {
        if (l->r == 0 && json_array_append(array, value) < 0)
                loader_check(l, -ENOMEM);
        return array;
}

json_t *model_member(Loader *l, json_t *object, const char *key) {
        if (!json_is_object(json_object_get(object, key)))
                model_put(l, object, key, model_new(l, object, json_object()));
        return l->r < 0 ? NULL : json_object_get(object, key);
}
