/* Reads a service's env_file. The cluster's stored variables lie over the project's .env there, as they do everywhere else. */
#include "app/compose/loader.h"

/* What the files of one service have given so far. Each object has the variables' names as keys. */
typedef struct EnvFiles {
        const char *service;
        const json_t *own; /* its `environment`, which counts more */
        json_t *values;
        json_t *stored; /* those that count instead */
} EnvFiles;

static bool is_absent(Loader *l, const json_t *path) {
        _cleanup_buffer_ Buffer content = BUFFER_INIT_LIMIT(COMPOSE_FILE_MAX);
        const int r = l->disk->read(l->disk->userdata, json_as_text(path), &content);

        return r == -ENOENT || r == -ENOTDIR;
}

/* A .env in the working directory that names the Compose files is the project's, too. */
static bool is_dot_env(Loader *l, const json_t *path) {
        const char *name = inputs_name_file(l, json_as_text(path));

        return str_equals(name, ".env") ||
               (*json_text(l->variables, "COMPOSE_FILE") && str_equals(name, inputs_name_file(l, ".env")));
}

static void read_one(Loader *l, EnvFiles *files, const json_t *entry) {
        const json_t *path = json_object_get(entry, "path") ?: entry, *value;
        json_t *stored = json_object_size(l->request->stored) > 0 && is_dot_env(l, path) ? l->request->stored : NULL;
        const bool is_optional = stored || json_is_false(json_object_get(entry, "required"));
        json_auto_t *before = json_object();
        const char *name;

        if (is_optional && is_absent(l, path))
                inputs_add(l, (ComposeInput){COMPOSE_ABSENT_FILE, files->service, .file = json_as_text(path)});
        json_object_foreach (files->stored, name, value)
                model_put(l, before, name, json_object_get(files->values, name) ?: json_null());
        variables_read(l, path, is_optional, json_object_get(entry, "format") != NULL, l->variables, files->own,
                       files->values);
        json_object_foreach (before, name, value)
                if (json_object_get(files->values, name) && json_object_get(files->values, name) != value)
                        (void)json_object_del(files->stored, name); /* a later file counts more than .env */
        json_object_foreach (stored, name, value) {
                json_t *text = model_text(l, path, json_as_slice(value));

                model_place(l, text)->substituted = true;
                model_put(l, files->stored, name, text);
        }
}

static void list_inputs(Loader *l, const EnvFiles *files) {
        const char *name;
        json_t *value;

        json_object_foreach (files->values, name, value) {
                const bool is_stored = json_object_get(files->stored, name);

                if (json_object_get(files->own, name))
                        continue;
                inputs_add(l, (ComposeInput){COMPOSE_LINE, files->service, "environment", name, name,
                                             is_stored ? COMPOSE_FROM_CLUSTER : COMPOSE_FROM_FILE,
                                             .file = is_stored ? "" : model_place(l, value)->file});
                if (!is_stored)
                        inputs_collect(l,
                                       (ComposeInput){.service = files->service, .key = "environment", .entry = name},
                                       value);
        }
}

json_t *env_files_read(Loader *l, const char *name, json_t *service) {
        EnvFiles files = {name, json_object_get(service, "environment"), model_new(l, service, json_object()), NULL};
        const char *key;
        json_t *value;
        size_t i;

        if (!json_object_get(service, "env_file"))
                return files.values;
        files.stored = model_new(l, service, json_object());
        json_array_foreach (json_object_get(service, "env_file"), i, value)
                read_one(l, &files, value);
        json_object_foreach (files.stored, key, value) {
                json_t *covered = json_object_get(files.values, key);

                if (!json_object_get(files.own, key) && !json_equal(covered, value))
                        model_put(l, model_member(l, l->project->covered, name), key, covered ?: json_null());
                model_put(l, files.values, key, value);
        }
        list_inputs(l, &files);
        return files.values;
}

int compose_swap_covered(ComposeProject *project, const char *service) {
        json_t *environment =
                json_object_get(json_object_get(json_object_get(project->model, "services"), service), "environment");
        json_t *covered = json_object_get(project->covered, service), *value;
        const char *name;

        json_object_foreach (covered, name, value) {
                json_t *present = json_object_get(environment, name) ?: json_null();

                if (json_is_null(value))
                        (void)json_object_del(environment, name);
                else if (json_object_set(environment, name, value) < 0)
                        return -ENOMEM;
                if (json_object_set(covered, name, present) < 0)
                        return -ENOMEM;
        }
        return 0;
}
