/* What Compose adds to the merged files, and what it checks across services: profiles, names, references and cycles. */
#include "app/compose/loader.h"
#include "base/json.h"

static const char *const resource_kinds[] = {"networks", "volumes", "secrets", "configs", "models"};

json_t *model_at(const json_t *object, const char *path) {
        Slice rest = slice_from(path), key;
        json_t *value = NULL;

        while (slice_split(&rest, '.', &key))
                object = value = json_object_getn(object, key.data, key.length);
        return value;
}

/* ---- each project, before the scalars have types ---- */

static void settle_service(Loader *l, json_t *service) {
        json_t *build = json_object_get(service, "build"), *environment = json_object_get(service, "environment"),
               *item;
        json_t *requests[] = {json_object_get(service, "gpus"),
                              model_at(service, "deploy.resources.reservations.devices")};
        const char *key;
        size_t i;

        if (json_is_object(build) && !json_object_get(build, "context"))
                model_put(l, build, "context", form_path(l, model_printf(l, build, ".")));
        if (model_place(l, environment)->listed)
                json_object_foreach (environment, key, item) {
                        if (!model_is_null(l, item) || !variables_use(l, key))
                                continue;
                        item = model_text(l, item, slice_from(json_text(l->variables, key)));
                        inputs_note_inherited(l, item, key);
                        model_put(l, environment, key, item);
                }
        json_array_foreach (json_object_get(service, "secrets"), i, item)
                if (!json_object_get(item, "target"))
                        model_put(l, item, "target",
                                  model_printf(l, item, "/run/secrets/%s", json_text(item, "source")));
        for (size_t k = 0; k < ARRAY_SIZE(requests); k++)
                json_array_foreach (requests[k], i, item) {
                        if (json_object_get(item, "count") && json_object_get(item, "device_ids"))
                                loader_fail(l, item, "count and device_ids exclude each other");
                        if (!json_object_get(item, "count") && !json_object_get(item, "device_ids"))
                                model_put(l, item, "count", model_printf(l, item, "-1"));
                }
}

static void settle_volume(Loader *l, json_t *volume) {
        json_t *options = json_object_get(volume, "driver_opts"), *value;
        const char *key;

        if (str_equals(json_text(volume, "driver"), "local") && str_equals(json_text(options, "o"), "bind") &&
            json_object_get(options, "device"))
                model_put(l, options, "device", form_path(l, json_object_get(options, "device")));
        if (value_is_true(json_object_get(volume, "external")))
                json_object_foreach (volume, key, value)
                        if (!is_one_of(key, "name external") && !str_starts_with(key, "x-"))
                                loader_fail(l, value, "an external volume cannot have %s", key);
}

static void settle_file(Loader *l, const char *name, const json_t *file, const char *sources) {
        const char *variable = json_text(file, "environment");
        const int n = !!json_object_get(file, "file") + !!json_object_get(file, "environment") +
                      !!json_object_get(file, "content");

        if (n > 1 || (n == 0 && !json_object_get(file, "external") && !json_object_get(file, "driver")))
                loader_fail(l, file, "%s needs exactly one of %s", name, sources);
        if (variables_use(l, variable))
                model_put(l, l->borrowed, variable, json_object_get(l->variables, variable));
}

void project_settle(Loader *l, json_t *model) {
        const char *name;
        json_t *item;

        if (l->r < 0)
                return;
        json_object_foreach (json_object_get(model, "services"), name, item)
                settle_service(l, item);
        json_object_foreach (json_object_get(model, "volumes"), name, item)
                settle_volume(l, item);
        json_object_foreach (json_object_get(model, "secrets"), name, item)
                settle_file(l, name, item, "file and environment");
        json_object_foreach (json_object_get(model, "configs"), name, item)
                settle_file(l, name, item, "file, environment and content");
}

/* ---- what is implied ---- */

static bool has_profile(Loader *l, const char *profile) {
        const StringList *given = &l->request->profiles;
        Slice rest = slice_from(json_text(l->variables, "COMPOSE_PROFILES")), part;

        while (given->length == 0 && slice_split(&rest, ',', &part))
                if (slice_equals(slice_trim(part), slice_from(profile)))
                        return true;
        return string_list_contains(given, profile);
}

static bool is_enabled(Loader *l, const json_t *service) {
        const json_t *profiles = json_object_get(service, "profiles"), *profile;
        size_t i;

        json_array_foreach (profiles, i, profile)
                if (has_profile(l, json_as_text(profile)))
                        return true;
        return !profiles || has_profile(l, "*");
}

/* The name of the other service ends at a colon. */
static void imply_dependency(Loader *l, json_t *service, const json_t *from, const char *reference, bool restart) {
        const char *name = json_as_text(model_text(l, from, (Slice){reference, strcspn(reference, ":")}));
        json_t *needs = model_member(l, service, "depends_on"), *need;

        if (json_object_get(needs, name))
                return;
        need = model_new(l, from, json_pack("{sssb}", "condition", "service_started", "required", true));
        if (restart)
                model_put(l, need, "restart", json_true());
        model_put(l, needs, name, need);
}

static void imply_dependencies(Loader *l, const char *name, json_t *service) {
        static const char *const namespaces[] = {"network_mode", "ipc", "pid", "uts"};
        ComposeProject *project = l->project;
        json_t *item;
        size_t i;

        json_array_foreach (json_object_get(service, "links"), i, item) {
                const char *link = json_as_text(item), *colon = strchr(link, ':');

                imply_dependency(l, service, item, link, true);
                if (colon)
                        model_put(
                                l,
                                model_member(l, project->link_aliases,
                                             json_as_text(model_text(l, item, (Slice){link, (size_t)(colon - link)}))),
                                colon + 1, item);
        }
        for (i = 0; i < ARRAY_SIZE(namespaces); i++) {
                item = json_object_get(service, namespaces[i]);
                if (text_after(json_as_text(item), "service:"))
                        imply_dependency(l, service, item, text_after(json_as_text(item), "service:"), true);
        }
        json_array_foreach (json_object_get(service, "volumes_from"), i, item)
                if (!text_after(json_as_text(item), "container:"))
                        imply_dependency(l, service, item, json_as_text(item), false);

        item = json_object_get(service, "container_name");
        if (item && json_object_get(project->container_names, json_as_text(item)))
                loader_fail(l, item, "the service %s has the same container_name",
                            json_text(project->container_names, json_as_text(item)));
        if (item)
                model_put(l, project->container_names, json_as_text(item), model_text(l, item, slice_from(name)));
}

/* Gives the variables without a value that of the shell or of .env. */
static void inherit(Loader *l, json_t *pairs, bool drop_unset) {
        const char *key;
        json_t *value;
        void *next;

        json_object_foreach_safe(pairs, next, key, value) {
                if (!json_is_null(value))
                        continue;
                if (variables_use(l, key))
                        model_put(l, pairs, key,
                                  model_text(l, model_of_key(l->project, pairs, key),
                                             slice_from(json_text(l->variables, key))));
                else if (drop_unset)
                        (void)json_object_del(pairs, key);
        }
}

/* Adds the pairs that were `found` in files to those under `key`, which count more. */
static void add_pairs(Loader *l, json_t *service, const char *key, json_t *found) {
        if (json_object_size(found) > 0 && json_object_update_missing(model_member(l, service, key), found) < 0)
                loader_check(l, -ENOMEM);
}

static void read_files(Loader *l, const char *name, json_t *service) {
        json_t *variables = env_files_read(l, name, service), *labels = model_new(l, service, json_object()), *file;
        size_t i;

        (void)json_object_del(service, "env_file");
        add_pairs(l, service, "environment", variables);
        json_array_foreach (json_object_get(service, "label_file"), i, file) {
                json_t *more = model_new(l, file, json_object());

                variables_read(l, file, false, false, labels, NULL, more);
                if (json_object_update(labels, more) < 0)
                        loader_check(l, -ENOMEM);
        }
        add_pairs(l, service, "labels", labels);
}

/* Compose prints the entries of blkio_config with capitals. */
static void capitalize(Loader *l, json_t *block_io) {
        static const char *const names[][2] = {{"path", "Path"}, {"rate", "Rate"}, {"weight", "Weight"}};
        json_t *list, *entry;
        const char *key;
        size_t i;

        json_object_foreach (block_io, key, list)
                json_array_foreach (list, i, entry)
                        for (size_t k = 0; k < ARRAY_SIZE(names); k++)
                                if (json_object_get(entry, names[k][0])) {
                                        model_put(l, entry, names[k][1], json_object_get(entry, names[k][0]));
                                        (void)json_object_del(entry, names[k][0]);
                                }
}

static void complete_service(Loader *l, json_t *model, const char *name, json_t *service) {
        json_t *build = json_object_get(service, "build"), *policy = json_object_get(service, "pull_policy"), *hook;
        size_t i;

        if (!json_object_get(service, "networks") && !json_object_get(service, "network_mode") &&
            !json_object_get(service, "provider"))
                model_put(l, model_member(l, service, "networks"), "default", json_null());
        if (model_at(service, "networks.default"))
                (void)model_member(l, model_member(l, model_member(l, model, "networks"), "default"), "ipam");
        if (!json_text(service, "network_mode")[0])
                (void)json_object_del(service, "network_mode");
        if (str_equals(json_as_text(policy), "if_not_present"))
                model_put(l, service, "pull_policy", model_printf(l, policy, "missing"));
        if (json_object_get(service, "pull_refresh_after"))
                loader_warn(l, json_object_get(service, "pull_refresh_after"), "pull_refresh_after has no effect");
        (void)json_object_del(service, "pull_refresh_after");
        if (build && !json_object_get(build, "dockerfile") && !json_object_get(build, "dockerfile_inline"))
                model_put(l, build, "dockerfile", model_printf(l, build, "Dockerfile"));
        inherit(l, json_object_get(build, "args"), true);
        if (json_object_size(json_object_get(build, "args")) == 0)
                (void)json_object_del(build, "args");
        if (json_object_get(service, "scale") && json_object_get(service, "deploy") &&
            !model_at(service, "deploy.replicas"))
                model_put(l, json_object_get(service, "deploy"), "replicas", json_object_get(service, "scale"));
        json_array_foreach (json_object_get(service, "pre_start"), i, hook)
                if (!json_object_get(hook, "image") && json_object_get(service, "image"))
                        model_put(l, hook, "image", json_object_get(service, "image"));
        capitalize(l, json_object_get(service, "blkio_config"));
        imply_dependencies(l, name, service);
        inherit(l, json_object_get(service, "environment"), false);
        read_files(l, name, service);
}

/* ---- checks ---- */

/* Copies the resource that a service names from `model` to `used`. */
static void use(Loader *l, const json_t *model, json_t *used, const char *kind, const char *name, const json_t *where) {
        json_t *resource = json_object_get(json_object_get(model, kind), name);

        if (resource)
                model_put(l, model_member(l, used, kind), name, resource);
        else
                loader_fail(l, where, "\"%s\" is not declared in the top-level key \"%s\"",
                            model_place(l, where)->substituted ? "${...}" : name, kind);
}

static void check_references(Loader *l, const json_t *model, json_t *used, const json_t *service) {
        static const char *const lists[][2] = {
                {"volumes", "volumes"}, {"secrets", "secrets"}, {"build.secrets", "secrets"}, {"configs", "configs"}};
        static const char *const mappings[] = {"networks", "models"};
        const char *key;
        json_t *item;
        size_t i;

        for (size_t k = 0; k < ARRAY_SIZE(lists); k++) {
                const json_t *list = model_at(service, lists[k][0]);

                json_array_foreach (list, i, item)
                        if (k > 0 || (str_equals(json_text(item, "type"), "volume") && json_object_get(item, "source")))
                                use(l, model, used, lists[k][1], json_text(item, "source"),
                                    model_of_key(l->project, item, "source"));
        }
        for (size_t k = 0; k < ARRAY_SIZE(mappings); k++) {
                json_t *mapping = json_object_get(service, mappings[k]);

                json_object_foreach (mapping, key, item)
                        use(l, model, used, mappings[k], key, model_of_key(l->project, mapping, key));
        }
        json_object_foreach (model_at(service, "build.additional_contexts"), key, item) {
                const char *other = text_after(json_as_text(item), "service:");

                if (other && !json_object_get(json_object_get(json_object_get(model, "services"), other), "build"))
                        loader_fail(l, item, "this context must name a service that has the key \"build\"");
        }
}

static void check_mounts(Loader *l, const json_t *service) {
        static const char *const lists[] = {"tmpfs", "volumes"};
        json_t *targets = model_new(l, service, json_object()), *item;
        size_t i;

        for (size_t k = 0; k < ARRAY_SIZE(lists); k++)
                json_array_foreach (json_object_get(service, lists[k]), i, item) {
                        const char *target =
                                k > 0 ? json_text(item, "target")
                                      : json_as_text(model_text(
                                                l, item,
                                                (Slice){json_as_text(item), strcspn(json_as_text(item), ":")}));

                        if (json_object_get(targets, target))
                                loader_fail(l, item, "line %u mounts something at the same target",
                                            model_place(l, json_object_get(targets, target))->line);
                        model_put(l, targets, target, item);
                }
}

static bool contains(const json_t *list, const json_t *value) {
        const json_t *item;
        size_t i;

        json_array_foreach (list, i, item)
                if (json_equal(item, value))
                        return true;
        return false;
}

static void check_service(Loader *l, const char *name, const json_t *service) {
        /* The last one must equal the first, if the first two are there. */
        static const char *const twins[][3] = {
                {"scale", "deploy", "deploy.replicas"},
                {"cpus", "deploy.resources.limits", "deploy.resources.limits.cpus"},
                {"mem_limit", "deploy.resources.limits", "deploy.resources.limits.memory"},
                {"mem_reservation", "deploy.resources.reservations", "deploy.resources.reservations.memory"},
                {"pids_limit", "deploy.resources.limits", "deploy.resources.limits.pids"},
        };
        const json_t *test = json_array_get(model_at(service, "healthcheck.test"), 0), *item;
        const json_t *platform = model_at(service, "platform"), *platforms = model_at(service, "build.platforms");
        const json_t *policy = model_at(service, "pull_policy"), *score = model_at(service, "oom_score_adj");
        const json_t *container = model_at(service, "container_name");
        size_t i;

        if (!model_at(service, "image") && !model_at(service, "build") && !model_at(service, "provider"))
                loader_fail(l, service, "the service %s needs the key \"image\" or \"build\"", name);
        if (model_at(service, "build.dockerfile") && model_at(service, "build.dockerfile_inline"))
                loader_fail(l, model_at(service, "build.dockerfile"),
                            "dockerfile and dockerfile_inline exclude each other");
        if (platform && platforms && !contains(platforms, platform))
                loader_fail(l, platforms, "platforms must include the platform of the service");
        if (model_at(service, "network_mode") && model_at(service, "networks"))
                loader_fail(l, model_at(service, "network_mode"), "network_mode and networks exclude each other");
        if (test && !is_one_of(json_as_text(test), "CMD CMD-SHELL NONE"))
                loader_fail(l, test, "a test that is a list must begin with CMD, CMD-SHELL or NONE");
        if (policy && !is_one_of(json_as_text(policy), "always never build missing refresh daily weekly") &&
            value_parse_duration(text_after(json_as_text(policy), "every_") ?: "", &(int64_t){0}) < 0)
                loader_fail(l, policy,
                            "pull_policy must be always, never, build, missing, daily, weekly, or like every_12h");
        if (json_integer_value(score) < -1000 || json_integer_value(score) > 1000)
                loader_fail(l, score, "oom_score_adj must be between -1000 and 1000");
        if (container && json_integer_value(model_at(service, "scale") ?: model_at(service, "deploy.replicas")) > 1)
                loader_fail(l, container, "a service with a container_name can have only one instance");
        for (i = 0; i < ARRAY_SIZE(twins); i++) {
                item = model_at(service, twins[i][0]);
                if (item && model_at(service, twins[i][1]) && !json_equal(item, model_at(service, twins[i][2])))
                        loader_fail(l, item, "%s and %s must be equal: write only one of them", twins[i][0],
                                    twins[i][2]);
        }
        json_array_foreach (json_object_get(service, "ports"), i, item)
                if (json_object_get(item, "host_ip") && !value_is_address(json_text(item, "host_ip")))
                        loader_fail(l, item, "the address of this port is not an IP address");
        json_array_foreach (model_at(service, "develop.watch"), i, item)
                if (!json_object_get(item, "target") && !is_one_of(json_text(item, "action"), "rebuild restart"))
                        loader_fail(l, item, "this action needs the key \"target\"");
        check_mounts(l, service);
}

typedef struct Visit {
        const char *name;
        json_t *needs;
        void *next;
} Visit;

/* A search in depth with a stack of its own, since a chain may be as long as the project. */
static void check_dependencies(Loader *l, json_t *services, const json_t *disabled) {
        _cleanup_free_ Visit *stack = calloc(json_object_size(services) + 1, sizeof(*stack));
        json_t *finished = model_new(l, services, json_object()); /* false while the service is on the stack */
        size_t depth = 1;

        if (!stack) {
                loader_check(l, -ENOMEM);
                return;
        }
        stack[0] = (Visit){"", services, json_object_iter(services)};
        while (depth > 0 && l->r == 0) {
                Visit *top = &stack[depth - 1];
                const char *name = json_object_iter_key(top->next);
                const json_t *need = json_object_iter_value(top->next);
                json_t *needs;

                if (!name) {
                        model_put(l, finished, stack[--depth].name, json_true());
                        continue;
                }
                top->next = json_object_iter_next(top->needs, top->next);
                if (!json_object_get(services, name)) {
                        if (!json_object_get(disabled, name))
                                loader_fail(l, need, "%s depends on \"%s\", which is not a service", top->name,
                                            model_place(l, need)->substituted ? "${...}" : name);
                        else if (json_flag(need, "required"))
                                loader_fail(l, need, "%s depends on %s, whose profile is not active: add --profile",
                                            top->name, name);
                } else if (json_is_false(json_object_get(finished, name))) {
                        loader_fail(l, need, "the dependencies form a cycle: %s depends on %s, which leads back to it",
                                    top->name, name);
                } else if (!json_object_get(finished, name)) {
                        needs = json_object_get(json_object_get(services, name), "depends_on");
                        model_put(l, finished, name, json_false());
                        stack[depth++] = (Visit){name, needs, json_object_iter(needs)};
                }
        }
}

/* Leaves the resources that are used, and gives each its name in the engine. Compose does not print the models. */
static void keep_used(Loader *l, json_t *model, const json_t *used) {
        for (size_t i = 0; i < ARRAY_SIZE(resource_kinds); i++) {
                json_t *resources = json_object_get(model, resource_kinds[i]), *resource;
                const char *key;
                void *next;

                json_object_foreach_safe(resources, next, key, resource) {
                        if (!json_object_get(json_object_get(used, resource_kinds[i]), key))
                                (void)json_object_del(resources, key);
                        else if (!json_object_get(resource, "name") && json_object_get(resource, "external"))
                                model_put(l, resource, "name", model_text(l, resource, slice_from(key)));
                        else if (!json_object_get(resource, "name"))
                                model_put(l, resource, "name",
                                          model_printf(l, resource, "%s_%s", l->project->name, key));
                }
                if (json_object_size(resources) == 0)
                        (void)json_object_del(model, resource_kinds[i]);
        }
        (void)json_object_del(model, "models");
}

void project_complete(Loader *l, json_t *model) {
        json_t *services = json_object_get(model, "services"), *service;
        json_t *used = model_new(l, model, json_object()), *disabled = model_new(l, model, json_object());
        const char *name;
        void *next;

        l->project->container_names = model_new(l, model, json_object());
        l->project->covered = model_new(l, model, json_object());
        l->project->link_aliases = model_new(l, model, json_object());
        model_put(l, model, "name",
                  model_text(l, model_of_key(l->project, model, "name"), slice_from(l->project->name)));
        json_object_foreach_safe(services, next, name, service) {
                if (is_enabled(l, service))
                        continue;
                loader_check(l, string_list_add(&l->project->disabled, name));
                model_put(l, disabled, name, service);
                (void)json_object_del(services, name);
        }
        json_object_foreach (services, name, service) {
                complete_service(l, model, name, service);
                check_service(l, name, service);
                check_references(l, model, used, service);
        }
        check_dependencies(l, services, disabled);
        keep_used(l, model, used);
}
