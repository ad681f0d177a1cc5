/* Compose joins the names of a project and its volume with an underscore, so "a_b" with "c" meets "a" with "b_c". */
#include "app/deploy/claims.h"

#include <errno.h>

#include "app/deploy/engine.h"
#include "app/deploy/neighbours.h"
#include "app/deploy/paths.h"
#include "app/draft/diff.h"
#include "app/draft/engine-socket.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "client/fleet/names.h"

static bool is_named_after(const char *name, const char *app) {
        return str_starts_with(name, app) && name[strlen(app)] == '_';
}

int app_rename_volume(App *app, const char *name) {
        const char *key = is_named_after(name, app->name) ? name + strlen(app->name) + 1 : name;
        _cleanup_free_ char *own = str_printf("%s.volume.%s", app->name, key);

        return own ? pairs_set(&app->state.head.renamed, name, own) : -ENOMEM;
}

static int yield_volumes(App *app, const Version *version, const Head *other) {
        version_foreach (version, service)
                for (size_t i = 0; i < service->own_volumes.length; i++) {
                        const char *name = service->own_volumes.items[i];

                        if (string_list_contains(&other->volumes, name) && app_rename_volume(app, name) < 0)
                                return app_out_of_memory(app);
                }
        return 0;
}

static int check_networks(App *app, const Version *version, const char *other_name, const Head *other) {
        const json_t *body;
        const char *name;

        json_object_foreach (version->networks, name, body) {
                const bool is_accident = is_named_after(name, app->name) && is_named_after(name, other_name);

                if (!json_object_get(other->networks, name) ||
                    (!is_accident && !bridge_changes(version->networks, other->networks, name)))
                        continue;
                return ui_fail(
                        app->ui,
                        "the application %s has a network %s, too%s. Give yours another name, or join that one with "
                        "\"external: true\"",
                        other_name, name, is_accident ? "" : ", with other settings");
        }
        return 0;
}

static const char *range_of(const json_t *network) {
        return docker_label(network, APPLICATION_RANGE_LABEL);
}

/* A network keeps the number of its range, and a new one gets the lowest that is free. The containers' plans share the bodies. */
static int number_networks(App *app, const Version *version, const json_t *others) {
        const json_t *own = app->state.head.networks, *all[] = {own, others};
        json_auto_t *taken = json_object();
        unsigned next = 0;
        const char *name;
        json_t *body;

        for (size_t i = 0; i < ARRAY_SIZE(all); i++)
                json_object_foreach ((json_t *)all[i], name, body)
                        if (json_object_set_new(taken, range_of(body), json_true()) < 0)
                                return app_out_of_memory(app);
        json_object_foreach (version->networks, name, body) {
                char text[U64_DIGITS + 1];

                (void)snprintf(text, sizeof(text), "%s",
                               range_of(json_object_get(own, name) ?: json_object_get(others, name)));
                for (bool is_taken = !*text; is_taken; is_taken = json_object_get(taken, text))
                        (void)snprintf(text, sizeof(text), "%u", ++next);
                if (json_object_set_new(json_object_get(body, "Labels"), APPLICATION_RANGE_LABEL, json_string(text)) <
                    0)
                        return app_out_of_memory(app);
        }
        return 0;
}

/* Without this check, fleet would make an empty one. */
static int check_external(App *app, const char *name) {
        _cleanup_string_list_ StringList machines = {0};
        json_auto_t *all = NULL;
        const char *silent = NULL;
        int code = app_get_volumes(app, &all);

        if (code != 0 || fleet_find_volume(all, name))
                return code;
        code = app_list_machines(app, &machines);
        for (size_t i = 0; code == 0 && i < machines.length; i++) {
                _cleanup_docker_ DockerClient *engine = app_engine_try(app, machines.items[i]);
                _cleanup_json_answer_ JsonAnswer answer = {0};

                if (engine && docker_ask_about(engine, "GET", "volumes", name, "", NULL, &answer) == 0 &&
                    answer.status == 200)
                        return 0;
                if (answer.status != 404)
                        silent = machines.items[i];
        }
        if (silent)
                return ui_fail(app->ui,
                               "the container engine of %s cannot be asked for the external volume %s, and no other "
                               "machine has it. Nothing was changed: try again when that engine runs",
                               fleet_machine_label(silent).text, name);
        if (code == 0)
                ui_complain(
                        app->ui,
                        "no machine that is on has the external volume %s. Run \"docker volume create %s\" on the one "
                        "that is to hold it",
                        name, shell_word(name).text);
        return UI_FAILED;
}

/*
 * A service may have been meant to watch Docker, so it keeps that socket also when it changes. Only its sealed settings say
 * what it has: a command of 0.4.0 would drop a mark in the version. Those that cannot be read count as old.
 */
static int list_host_sockets(App *app, const ComposeProject *project, StringList *names) {
        const json_t *model;
        const char *name;

        json_object_foreach (json_object_get(project->model, "services"), name, model) {
                const Service *old = application_service(&app->state, name);
                json_auto_t *files = NULL, *container = NULL;

                if (!old || !app_model_has_docker_socket(model))
                        continue;
                if (app_read_bundle(app, old->bundle, &files) != 0)
                        return UI_FAILED;
                container = app_container_of(files);
                if ((!container || app_container_has_host_socket(container)) && string_list_add(names, name) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

/* For project_gather(). */
static int read_earlier(App *app, Project *project) {
        const json_t *work;
        const char *name;

        json_decref(project->earlier);
        project->earlier = json_object();
        project->app = app;
        json_object_foreach (project->draft.work, name, work) {
                const Service *old = application_service(&app->state, name);
                json_auto_t *files = NULL;

                if (!old || (!json_object_get(json_object_get(work, "container"), "folder") &&
                             json_array_size(json_object_get(work, "files")) == 0))
                        continue;
                if (app_read_bundle(app, old->bundle, &files) != 0)
                        return UI_FAILED;
                if (files && json_object_set(project->earlier, name, files) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

int app_settle_claims(App *app, Project *project) {
        json_auto_t *shared = json_object();
        _cleanup_string_list_ StringList host_sockets = {0};
        _cleanup_heads_ Heads heads = {0};
        const char *name;
        json_t *value;
        int code = app_read_heads(app, &heads);

        for (size_t i = 0; code == 0 && i < heads.names.length; i++) {
                if (str_equals(heads.names.items[i], app->name))
                        continue;
                if (yield_volumes(app, project->draft.version, &heads.items[i]) != 0)
                        return UI_FAILED;
                code = check_networks(app, project->draft.version, heads.names.items[i], &heads.items[i]);
                (void)json_object_update(shared, heads.items[i].networks);
        }
        if (code != 0)
                return code;
        code = neighbours_read(app, &heads) ?: neighbours_add_project(app, &project->compose);
        if (code != 0)
                return code;
        if (app_ask_paths(app, &project->draft) != 0 || list_host_sockets(app, &project->compose, &host_sockets) != 0)
                return UI_FAILED;
        code = project_redraft(app->ui, project,
                               &(AppKnown){.renamed = &app->state.head.renamed,
                                           .shared = shared,
                                           .on_bridge = app->on_bridge,
                                           .off_bridge = app->off_bridge,
                                           .publish = &app->state.head.options.publish,
                                           .current = app->state.current,
                                           .host_sockets = &host_sockets,
                                           .data = &app->paths.data,
                                           .shares = &app->paths.shares,
                                           .empty = &app->paths.empty,
                                           .missing = &app->paths.missing,
                                           .has_old_machine = app->paths.has_old_machine});
        if (code != 0)
                return code;
        if (read_earlier(app, project) != 0)
                return UI_FAILED;
        app->draft = &project->draft;
        neighbours_warn_of_new(app, &project->compose, project->draft.version);
        code = number_networks(app, project->draft.version, shared);
        json_object_foreach (project->draft.work, name, value)
                for (size_t i = 0; code == 0 && i < json_array_size(json_object_get(value, "external")); i++)
                        code = check_external(app, json_item(json_object_get(value, "external"), i));
        return code;
}
