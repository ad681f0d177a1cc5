/*
 * Reads "faering:NAME" under `include` and `extends`, and finds out which services come from such a project. A service
 * carries that as a key while the files are merged, so it passes through any chain of `extends` like its other settings.
 */
#include "app/compose/loader.h"

#define MARK "x-faering shipped"

/* The name of the opened project in "faering:NAME/…", or an empty slice. */
static Slice find_project(const ComposeProject *project, const char *file) {
        const char *rest = text_after(file, COMPOSE_SHIPPED);
        const Slice name = {rest, rest ? strcspn(rest, "/") : 0};

        return rest && json_object_getn(project->shipped, name.data, name.length) ? name : (Slice){"", 0};
}

bool compose_is_shipped(const ComposeProject *project, const char *path) {
        return path[0] == '/' && find_project(project, path + 1).length > 0;
}

const char *shipped_name_file(const ComposeProject *project, const char *path) {
        const char *file = path + (path[0] == '/');

        return find_project(project, file).length > 0 ? file : NULL;
}

static bool is_own_file(Loader *l, const json_t *path) {
        _cleanup_buffer_ Buffer content = BUFFER_INIT_LIMIT(COMPOSE_FILE_MAX);
        const int r = l->disk->read(l->disk->userdata, json_as_text(path), &content);

        return r != -ENOENT && r != -ENOTDIR && r != -EISDIR;
}

/* `path` is what `written` means as the name of a file. Such a file counts first, as it does in Compose. */
static json_t *open_shipped(Loader *l, const json_t *written, json_t *path) {
        const char *name = text_after(json_as_text(written), COMPOSE_SHIPPED);
        Error why = {.text = "Faering ships no project of that name"};
        int r = -ENOENT;

        if (!name || l->r < 0 || json_as_text(path)[0] != '/' || is_own_file(l, path))
                return path;
        if (l->request->open_shipped)
                r = l->request->open_shipped(l->request->editions, name, &why);
        else if (*name && !strchr(name, '/'))
                r = 0;
        if (r < 0)
                return loader_fail(l, written, "cannot use %s: %s", model_shown(l->project, written), why.text);
        if (!l->project->shipped)
                l->project->shipped = model_new(l, NULL, json_object());
        model_put(l, l->project->shipped, name, json_true());
        return model_printf(l, written, "/" COMPOSE_SHIPPED "%s/" COMPOSE_SHIPPED_FILE, name);
}

json_t *form_included(Loader *l, json_t *value) {
        return open_shipped(l, value, form_context(l, value));
}

json_t *form_extended(Loader *l, json_t *value) {
        return open_shipped(l, value, form_path(l, value));
}

void shipped_mark(Loader *l, json_t *service, const char *path) {
        json_t *name;

        if (!compose_is_shipped(l->project, path) || !json_is_object(service))
                return;
        name = model_text(l, NULL, find_project(l->project, path + 1));
        model_put(l, model_member(l, service, MARK), json_as_text(name), name);
}

void shipped_collect(Loader *l, json_t *model) {
        ComposeProject *project = l->project;
        json_t *service, *value;
        const char *own, *name;

        project->shipped_for = model_new(l, NULL, json_object());
        json_object_foreach (json_object_get(model, "services"), own, service) {
                json_object_foreach (json_object_get(service, MARK), name, value)
                        if (json_object_get(project->shipped, name))
                                model_put(l, model_member(l, project->shipped_for, own), name, json_true());
                (void)json_object_del(service, MARK);
        }
}
