/* Finds the files of a project, its variables and its name, and merges the files with what they include and extend. */
#include <assert.h>
#include <ctype.h>

#include "app/compose/loader.h"
#include "base/json.h"
#include "containers/dockerfile/path.h"

typedef struct Source {
        ConfigTree tree;
        const json_t *start;
} Source;

/* The files that lead to the one being read, for finding a cycle. */
typedef struct Chain {
        const char *path;
        const struct Chain *outer;
} Chain;

static json_t *load_model(Loader *l, const json_t *paths, const Chain *outer);

/* `name` seen from `directory`, at the place of `from`. */
static json_t *path_in(Loader *l, const json_t *from, const char *directory, const char *name) {
        _cleanup_free_ char *path = path_resolve(directory, name);

        return model_new(l, from, path ? json_string_nocheck(path) : NULL);
}

static const char *directory_of(Loader *l, const json_t *path) {
        return json_as_text(path_in(l, path, json_as_text(path), ".."));
}

/* Copies the containers. Scalars never change, and are shared. */
static json_t *copy(Loader *l, json_t *value) {
        json_t *result, *item;
        const char *key;
        size_t i;

        l->values++;
        l->bytes += json_string_length(value);
        if (json_is_string(value) || l->r < 0)
                return value;
        result = model_new(l, value, json_is_array(value) ? json_array() : json_object());
        json_array_foreach (value, i, item)
                model_append(l, result, copy(l, item));
        json_object_foreach (value, key, item) {
                l->bytes += strlen(key);
                model_put(l, result, key, copy(l, item));
        }
        return result;
}

static bool descend(Loader *l, const json_t *where) {
        if (++l->nesting > COMPOSE_NESTING_MAX)
                loader_fail(l, where, "include and extends are nested deeper than %d levels", COMPOSE_NESTING_MAX);
        return l->r == 0;
}

static json_t *convert_document(Loader *l, const Source *source, size_t number, json_t **ret_resets) {
        json_t *document = document_convert(l, source->start, &source->tree.root->entries[number], ret_resets);

        return json_is_object(document)
                       ? document
                       : loader_fail(l, document, "a Compose file must be a mapping, with a key \"services\"");
}

/* ---- extends ---- */

/* A file that services extend: {"services": …, "resets": …}. `files` keeps it for the next service. */
static json_t *load_extended(Loader *l, const json_t *path, json_t *files) {
        json_t *file = json_object_get(files, json_as_text(path)), *resets = NULL, *services = NULL;
        Source source = {0};

        if (file)
                return file;
        source.start = file_parse(l, path, &source.tree);
        for (size_t i = 0; l->r == 0 && i < source.tree.root->length; i++) {
                json_t *more = json_object_get(convert_document(l, &source, i, &resets), "services"), *service;
                const char *name;

                /* Compose checks only the services that are used, so they are expanded late, unless they must be merged. */
                document_reset(l, services, json_object_get(resets, "services"));
                services = services ?: model_new(l, path, json_object());
                json_object_foreach (more, name, service) {
                        json_t *before = shape_expand(l, &schema_service, name, json_object_get(services, name));

                        model_put(l, services, name,
                                  before ? shape_merge(l, &schema_service, before,
                                                       shape_expand(l, &schema_service, name, service))
                                         : service);
                }
        }
        config_tree_deinit(&source.tree);
        file = model_new(l, path, json_object());
        if (services)
                model_put(l, file, "services", services);
        if (resets)
                model_put(l, file, "resets", resets);
        model_put(l, files, json_as_text(path), file);
        return file;
}

/* Replaces the service `name` by its merger with the one that it extends, and returns that. */
static json_t *extend(Loader *l, json_t *services, const json_t *resets, const char *name, json_t *files) {
        json_t *service = json_object_get(services, name), *link = json_object_get(service, "extends"), *base;
        json_t *target = json_object_get(link, "service"), *path = json_object_get(link, "file"), *others = services;
        const json_t *other_resets = resets;
        const char *directory = l->directory;

        if (!link || l->r < 0)
                return service;
        if (!target)
                return loader_fail(l, link, "extends needs the key \"service\"");
        if (json_object_get(link, "busy"))
                return loader_fail(l, link, "the service %s extends itself, directly or through others", name);
        if (!descend(l, link))
                return NULL;
        inputs_collect(l, (ComposeInput){.service = name, .key = "extends"}, link);
        model_put(l, link, "busy", target);
        if (!model_is_null(l, path)) {
                const json_t *file;

                l->directory = directory_of(l, path);
                file = load_extended(l, path, files);
                others = json_object_get(file, "services");
                other_resets = json_object_get(file, "resets");
        }
        base = json_object_get(others, json_as_text(target));
        if (!base)
                return loader_fail(l, target, "there is no service \"%s\" to extend in %s",
                                   model_shown(l->project, target), path ? "that file" : "this file");
        if (!json_object_get(json_object_get(base, "extends"), "busy"))
                (void)shape_expand(l, &schema_service, json_as_text(target), base);
        base = copy(l, extend(l, others, other_resets, json_as_text(target), files));
        l->directory = directory;
        l->nesting--;

        (void)json_object_del(service, "extends");
        if (!json_is_object(base))
                return service;
        if (json_is_string(json_object_get(json_object_get(resets, "services"), name)))
                return service;
        document_reset(l, base, json_object_get(json_object_get(resets, "services"), name));
        /* The result stands at the place of the service that extends. */
        base = shape_merge(l, &schema_service, base, service);
        if (l->r == 0 && json_object_update(service, base) < 0)
                loader_check(l, -ENOMEM);
        shipped_mark(l, service, json_as_text(path));
        return service;
}

/* ---- include ---- */

static bool has_other_value(const json_t *variables, json_t *stored) {
        const json_t *value;
        const char *name;

        json_object_foreach (stored, name, value)
                if (json_object_get(variables, name) && !json_equal(json_object_get(variables, name), value))
                        return true;
        return false;
}

/* Adds the variables of these files to l->variables, where those that are set already stay. */
static void add_variables(Loader *l, const json_t *paths, const json_t *from) {
        json_t *found = model_new(l, from, json_object()), *path;
        size_t i;

        json_array_foreach (paths, i, path)
                variables_read(l, path, false, false, l->variables, NULL, found);
        if (json_array_size(paths) == 0)
                variables_read(l, path_in(l, from, l->directory, ".env"), true, false, l->variables, NULL, found);
        l->project->overrules_file |= has_other_value(found, l->request->stored);
        if (l->r == 0 && json_object_update_missing(l->variables, found) < 0)
                loader_check(l, -ENOMEM);
}

/* The user's own files must not have their relative paths in a shipped project. */
static const json_t *find_first_own(Loader *l, const json_t *paths) {
        for (size_t i = 0; i < json_array_size(paths); i++)
                if (!compose_is_shipped(l->project, json_item(paths, i)))
                        return json_array_get(paths, i);
        return json_array_get(paths, 0);
}

static json_t *load_included(Loader *l, const json_t *include, const Chain *chain) {
        const json_t *paths = json_object_get(include, "path"), *first = json_array_get(paths, 0);
        const char *directory = l->directory, *own = json_text(include, "project_directory");
        json_t *variables = l->variables, *model;

        if (json_as_text(first)[0] != '/')
                return loader_fail(l, first ?: include, "include needs the path of a local file");
        for (const Chain *link = chain; link; link = link->outer)
                if (str_equals(link->path, json_as_text(first)))
                        return loader_fail(l, first, "this file includes itself, directly or through others");
        if (!descend(l, first))
                return NULL;
        l->directory = own[0] ? own : directory_of(l, find_first_own(l, paths));
        l->values += json_object_size(variables);
        l->variables = model_new(l, include, json_copy(variables));
        add_variables(l, json_object_get(include, "env_file"), include);
        model = load_model(l, paths, chain);
        l->directory = directory;
        l->variables = variables;
        l->nesting--;
        return model;
}

/* What the including file says about an included service or resource overrides it. */
static void apply_includes(Loader *l, json_t *document, const json_t *resets, const Chain *chain) {
        const json_t *includes = json_object_get(document, "include");
        json_t *include, *item;
        const char *name;
        size_t i;

        inputs_collect(l, (ComposeInput){.key = "include"}, json_object_get(document, "include"));
        (void)json_object_del(document, "include");
        json_array_foreach (includes, i, include) {
                const json_t *model = load_included(l, include, chain);

                if (json_object_get(model, "x-faering"))
                        loader_check(l, compose_warn(l->project, model, "x-faering",
                                                     "x-faering has no effect at the top of an included file: move it "
                                                     "into the services, or into the main file"));
                for (const Field *section = schema_project.below; section->name; section++)
                        json_object_foreach (json_object_get(model, section->name), name, item) {
                                json_t *to = model_member(l, document, section->name), *own = json_object_get(to, name);
                                json_t *reset = json_object_get(json_object_get(resets, section->name), name);

                                if (own && json_is_string(reset))
                                        continue;
                                if (own)
                                        document_reset(l, item, reset);
                                model_put(l, to, name, own ? shape_merge(l, section->below, item, own) : item);
                        }
        }
}

/* ---- the files of one project ---- */

static json_t *merge_document(Loader *l, json_t *model, const Source *source, size_t number, const Chain *chain) {
        json_t *resets, *document = convert_document(l, source, number, &resets), *services, *service, *files;
        const char *name;

        document = shape_expand(l, &schema_project, "the file", document);
        if (json_object_get(document, "version"))
                loader_warn(l, json_object_get(document, "version"), "version is obsolete, and has no effect");
        (void)json_object_del(document, "version");
        apply_includes(l, document, resets, chain);
        document_reset(l, model, resets);
        services = json_object_get(document, "services");
        files = model_new(l, document, json_object());
        json_object_foreach (services, name, service)
                shipped_mark(l, extend(l, services, resets, name, files), chain->path);
        return shape_merge(l, &schema_project, model, document);
}

static void set_name(Loader *l, const Source *sources, size_t n) {
        const char *given = l->request->name && l->request->name[0] ? l->request->name
                                                                    : json_text(l->variables, "COMPOSE_PROJECT_NAME");
        const char *text = given[0] ? given : strrchr(l->directory, '/') + 1;
        const json_t *where = NULL;
        char *name;
        size_t length = 0;

        for (size_t i = 0; i < n && !given[0]; i++)
                for (size_t k = 0; k < sources[i].tree.root->length; k++) {
                        const ConfigEntry *entry = config_peek(sources[i].tree.root->entries[k].value, "name");
                        json_t *resets;

                        if (entry && entry->value->text.length > 0)
                                text = json_as_text(where = document_convert(l, sources[i].start, entry, &resets));
                }
        l->project->is_named = given[0] || where;
        name = l->project->name = calloc(strlen(text) + 1, 1);
        if (!name) {
                loader_check(l, -ENOMEM);
                return;
        }
        for (const char *at = text; *at; at++)
                if (isalnum((unsigned char)*at) || (length > 0 && strchr("_-", *at)))
                        name[length++] = (char)tolower((unsigned char)*at);
        if (length == 0 || (given[0] && !str_equals(name, given)))
                loader_fail(l, where,
                            "%s does not give a valid name for the application: choose one with --name, of lower-case "
                            "letters, digits, \"-\" and \"_\", that begins with a letter or a digit",
                            given == l->request->name ? "--name"
                            : given[0]                ? "COMPOSE_PROJECT_NAME"
                            : where                   ? "this key"
                                                      : "the folder");
        model_put(l, l->variables, "COMPOSE_PROJECT_NAME", model_text(l, where, slice_from(name)));
}

static json_t *load_model(Loader *l, const json_t *paths, const Chain *outer) {
        const size_t n = json_array_size(paths);
        _cleanup_free_ Source *sources = calloc(n + 1, sizeof(*sources));
        json_t *model = NULL;

        if (!sources) {
                loader_check(l, -ENOMEM);
                return NULL;
        }
        for (size_t i = 0; i < n; i++)
                sources[i].start = file_parse(l, json_array_get(paths, i), &sources[i].tree);
        if (!outer && l->r == 0)
                set_name(l, sources, n);
        for (size_t i = 0; i < n; i++) {
                const Chain chain = {json_as_text(json_array_get(paths, i)), outer};
                const char *directory = l->directory;

                if (compose_is_shipped(l->project, chain.path))
                        l->directory = directory_of(l, json_array_get(paths, i));
                for (size_t k = 0; l->r == 0 && k < sources[i].tree.root->length; k++)
                        model = merge_document(l, model, &sources[i], k, &chain);
                l->directory = directory;
                config_tree_deinit(&sources[i].tree);
        }
        if (!outer && json_object_size(model) == 0)
                return loader_fail(l, sources[0].start, "the Compose file is empty");
        project_settle(l, model);
        return model;
}

/* ---- finding the files ---- */

static json_t *add_path(Loader *l, json_t *paths, Slice name) {
        const char *text = json_as_text(model_new(l, NULL, json_stringn_nocheck(name.data, name.length)));

        return model_append(l, paths,
                            path_in(l, NULL, l->request->directory, str_equals(text, "-") ? "/dev/stdin" : text));
}

/* The paths of a flag, or else those of a variable, which are parted by `separator`. */
static json_t *list_paths(Loader *l, const StringList *given, const char *variable, const char *separator) {
        json_t *paths = model_new(l, NULL, json_array());

        for (size_t i = 0; i < given->length; i++)
                add_path(l, paths, slice_from(given->items[i]));
        for (const char *at = json_text(l->variables, variable); given->length == 0 && *at;) {
                const char *end = strstr(at, separator) ?: at + strlen(at);

                if (end > at)
                        add_path(l, paths, (Slice){at, (size_t)(end - at)});
                at = *end ? end + strlen(separator) : end;
        }
        return paths;
}

/* Adds the first of these files that exists in `directory`. */
static bool add_first(Loader *l, json_t *paths, const char *directory, const char *const names[static 4]) {
        const char *found = NULL;

        for (size_t i = 0; i < 4; i++) {
                _cleanup_buffer_ Buffer content = BUFFER_INIT_LIMIT(COMPOSE_FILE_MAX);
                json_t *path = path_in(l, NULL, directory, names[i]);

                if (!path || l->disk->read(l->disk->userdata, json_as_text(path), &content) == -ENOENT)
                        continue;
                if (found)
                        loader_warn(l,
                                    model_adopt(l, json_object(), &(Place){.file = names[i], .line = 1, .column = 1}),
                                    "this file is not read, because %s is there as well", found);
                else
                        model_append(l, paths, path);
                found = found ?: names[i];
        }
        return found != NULL;
}

static void search_files(Loader *l, json_t *paths) {
        static const char *const names[] = {"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"};
        static const char *const overrides[] = {"compose.override.yml", "compose.override.yaml",
                                                "docker-compose.override.yml", "docker-compose.override.yaml"};
        const char *directory = l->request->directory;

        while (l->r == 0 && !add_first(l, paths, directory, names)) {
                l->has_no_file = str_equals(directory, "/");
                if (l->has_no_file)
                        loader_fail(l, NULL,
                                    "there is no compose.yaml or docker-compose.yml in %s or above it: name the file "
                                    "with -f",
                                    l->request->directory);
                directory = json_as_text(path_in(l, NULL, directory, ".."));
        }
        (void)add_first(l, paths, directory, overrides);
}

/* Makes the folder of the first real file the project's, and reads the variables that belong to it. */
static void enter_directory(Loader *l, const json_t *paths, const json_t *env_files, bool with_default) {
        const char *before = l->directory;

        l->directory = l->request->directory;
        for (size_t i = json_array_size(paths); i-- > 0;)
                if (!str_equals(json_as_text(json_array_get(paths, i)), "/dev/stdin"))
                        l->directory = directory_of(l, json_array_get(paths, i));
        if (json_array_size(env_files) > 0 ? !before : with_default && !(before && str_equals(before, l->directory)))
                add_variables(l, env_files, NULL);
}

/* A .env in the working directory can name the files, and then the one beside them is read as well. */
static json_t *find_files(Loader *l) {
        const json_t *env_files;
        json_t *paths;
        bool disabled = false;

        l->project->variables = l->variables = model_new(l, NULL, json_object());
        model_put(l, l->variables, "PWD", path_in(l, NULL, l->request->directory, "."));
        if (l->request->stored && json_object_update(l->variables, l->request->stored) < 0)
                loader_check(l, -ENOMEM);
        for (char *const *entry = l->request->environment; entry && *entry; entry++) {
                const char *equals = strchr(*entry, '=');

                if (equals && json_object_setn_new_nocheck(l->variables, *entry, (size_t)(equals - *entry),
                                                           json_string_nocheck(equals + 1)) < 0)
                        loader_check(l, -ENOMEM);
        }
        (void)str_parse_bool(slice_from(json_text(l->variables, "COMPOSE_DISABLE_ENV_FILE")), &disabled);
        env_files = list_paths(l, &l->request->env_files, "COMPOSE_ENV_FILES", ",");
        enter_directory(l, list_paths(l, &l->request->files, "", ""), env_files, !disabled);

        paths = list_paths(l, &l->request->files, "COMPOSE_FILE",
                           json_text(l->variables, "COMPOSE_PATH_SEPARATOR")[0]
                                   ? json_text(l->variables, "COMPOSE_PATH_SEPARATOR")
                                   : ":");
        if (json_array_size(paths) == 0)
                search_files(l, paths);
        enter_directory(l, paths, env_files, !disabled);
        return paths;
}

static void list_files(Loader *l, const json_t *paths) {
        ComposeProject *project = l->project;

        for (size_t i = 1; i < json_array_size(paths); i++)
                loader_check(l, string_list_add(&project->overrides, inputs_name_file(l, json_item(paths, i))));
        for (size_t i = 0; i < project->places->files.length; i++)
                loader_check(l, string_list_add(&project->files, inputs_name_file(l, project->places->files.items[i])));
}

int compose_load(const ComposeRequest *request, const ComposeDisk *disk, ComposeProject *ret, Error *error) {
        _cleanup_compose_project_ ComposeProject project = {.places = calloc(1, sizeof(ComposePlaces))};
        Loader loader = {.project = &project, .request = request, .disk = disk, .error = error}, *l = &loader;
        json_t *model, *paths;

        assert(request->directory[0] == '/');
        if (!project.places || !(project.places->warned = json_object()))
                return -ENOMEM;
        l->borrowed = model_new(l, NULL, json_object());
        paths = find_files(l);
        l->project_directory = str_equals(l->directory, "/") ? "" : l->directory;
        model = load_model(l, paths, NULL);
        shipped_collect(l, model);
        inputs_collect_model(l, model);
        project.model = shape_finish(l, &schema_project, "the file", model);
        if (l->r < 0)
                return l->r;
        project_complete(l, project.model);
        list_files(l, paths);
        if (l->r < 0)
                return l->r;
        project.directory = strdup(l->directory);
        if (!project.directory || json_object_update_missing(project.variables, l->borrowed) < 0)
                return -ENOMEM;
        if (request->adapt && request->adapt(&project, request->adaptation) < 0)
                return -ENOMEM;
        *ret = project;
        project = (ComposeProject){0};
        return 0;
}

int compose_find_name(const ComposeRequest *request, const ComposeDisk *disk, ComposeProject *ret, Error *error) {
        _cleanup_compose_project_ ComposeProject project = {.places = calloc(1, sizeof(ComposePlaces))};
        Loader loader = {.project = &project, .request = request, .disk = disk, .error = error}, *l = &loader;
        _cleanup_free_ Source *sources = NULL;
        const json_t *paths;

        if (!project.places)
                return -ENOMEM;
        project.places->warned = json_object();
        paths = find_files(l);
        sources = calloc(json_array_size(paths) + 1, sizeof(*sources));
        if (!project.places->warned || !sources)
                return -ENOMEM;
        for (size_t i = 0; i < json_array_size(paths); i++)
                sources[i].start = file_parse(l, json_array_get(paths, i), &sources[i].tree);
        if (l->r == 0)
                set_name(l, sources, json_array_size(paths));
        for (size_t i = 0; i < json_array_size(paths); i++)
                config_tree_deinit(&sources[i].tree);
        if (l->r < 0 && (!project.name || project.is_named))
                return l->has_no_file ? -ENOENT : l->r;
        project.directory = strdup(l->directory);
        if (!project.directory)
                return -ENOMEM;
        *ret = project;
        project = (ComposeProject){0};
        return 0;
}

static void read_beside_stored(Loader *l, IfStored if_stored) {
        const json_t *paths = list_paths(l, &l->request->env_files, "", ""), *item;
        json_t *stored = l->request->stored;
        const char *name;
        size_t i;

        json_object_foreach (stored, name, item)
                model_put(l, l->variables, name, (json_t *)item);
        json_array_foreach (paths, i, item)
                variables_read(l, item, false, false, if_stored == STORED_IS_KEPT ? stored : NULL, NULL, l->variables);
        json_object_foreach (stored, name, item)
                if (json_object_get(l->variables, name) == item) /* no file has set it */
                        (void)json_object_del(l->variables, name);
}

int compose_read_variables(const ComposeRequest *request, IfStored if_stored, const ComposeDisk *disk,
                           ComposeProject *ret, Error *error) {
        _cleanup_compose_project_ ComposeProject project = {.places = calloc(1, sizeof(ComposePlaces))};
        Loader loader = {.project = &project, .request = request, .disk = disk, .error = error}, *l = &loader;

        if (!project.places)
                return -ENOMEM;
        project.places->warned = json_object();
        if (!project.places->warned)
                return -ENOMEM;
        l->directory = request->directory;
        project.variables = l->variables = model_new(l, NULL, json_object());
        read_beside_stored(l, if_stored);
        if (l->r < 0)
                return l->r;
        *ret = project;
        project = (ComposeProject){0};
        return 0;
}
