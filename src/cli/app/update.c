/* "faering app update": pulls the tags of the current version again, and switches to a copy of it with the new images. */
#include <errno.h>

#include "app/deploy/images.h"
#include "app/draft/diff.h"
#include "app/draft/revise.h"
#include "base/json.h"
#include "cli/app/naming.h"
#include "cli/app/outdated.h"
#include "cli/app/verbs.h"
#include "cli/confirm.h"
#include "client/fleet/gather.h"

typedef struct Update {
        App app;
        StringList named; /* borrowed */
        bool no_copy;
        StringList newer; /* the services whose tag has moved */
        StringList taken; /* those of them that are updated */
        Version *version;
        json_t *images;  /* the "use" of an old image → the new one */
        json_t *bundles; /* service → the entries of its new bundle */
        StringList concerned;
        Pairs copies;
        AppPlan plan;
        AppChange change;
} Update;

static void update_deinit(Update *update) {
        app_deinit(&update->app);
        string_list_deinit(&update->newer);
        string_list_deinit(&update->taken);
        (void)version_unref(update->version);
        json_decref(update->images);
        json_decref(update->bundles);
        string_list_deinit(&update->concerned);
        pairs_deinit(&update->copies);
        app_plan_deinit(&update->plan);
}

/* ---- which services ---- */

static int find_newer(Update *update) {
        _cleanup_(tag_lookups_deinit) TagLookups lookups = {0};
        const App *app = &update->app;

        version_foreach (app->state.current, service) {
                const bool is_named = string_list_contains(&update->named, service->name);
                const char *why;
                ImageAge age;

                if (update->named.length > 0 && !is_named)
                        continue;
                age = app_judge_image(app, &lookups, &service->image, &why);
                if (age == IMAGE_UNKNOWN)
                        return ui_fail(app->ui,
                                       "it is not known whether %s has a newer image: %s. Nothing was changed: try "
                                       "again, or name only other services",
                                       service->name, why);
                if (age > IMAGE_UNKNOWN && is_named)
                        return ui_fail(app->ui,
                                       "%s cannot be updated: %s. Nothing was changed: deploy with --only %s --pull",
                                       service->name, why, service->name);
                if (age > IMAGE_UNKNOWN)
                        printf("%s is left out: %s.\n", service->name, why);
                if (age == IMAGE_NEWER && string_list_add(&update->newer, service->name) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

/* Why the service is updated only if it is named, or NULL. */
static const char *why_held(const App *app, const Service *service) {
        const Instance *first =
                app_unit(app, app_unit_name(app->name, service->name, 1, *service->timer ? "timer" : "service").text);

        if (service->volumes.length > 0 || service->writes_data)
                return "has data";
        return first->exists && first->desired != UNIT_LAUNCHED ? "is stopped" : NULL;
}

/* A migration or a worker must not get ahead of the service whose image it shares. */
static const Service *find_holder(const App *app, const Service *service) {
        if (why_held(app, service))
                return service;
        version_foreach (app->state.current, other)
                if (str_equals(other->image.use, service->image.use) && why_held(app, other))
                        return other;
        return NULL;
}

static int choose_services(Update *update) {
        const App *app = &update->app;

        for (size_t i = 0; i < update->newer.length; i++) {
                const Service *service = version_service(app->state.current, update->newer.items[i]);
                const Service *holder = update->named.length > 0 ? NULL : find_holder(app, service);

                if (holder && holder == service)
                        printf("%s has a newer image, but it %s. It is updated only if you name it.\n", service->name,
                               why_held(app, service));
                else if (holder)
                        printf("%s has a newer image, but shares it with %s. It is updated only if you name it.\n",
                               service->name, holder->name);
                else if (string_list_add(&update->taken, service->name) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

/* ---- the version ---- */

/* Takes the place of the entry container.json. */
static int replace_container(json_t *files, const json_t *container, Error *error) {
        _cleanup_free_ char *text = json_dumps(container, JSON_COMPACT | JSON_SORT_KEYS);

        for (size_t i = json_array_size(files); i-- > 0;)
                if (str_equals(json_text(json_array_get(files, i), "path"), "container.json"))
                        (void)json_array_remove(files, i);
        if (!text)
                return -ENOMEM;
        return files_gather_text(&(FilesGathered){.files = files}, slice_from(text), "container.json", 0600, 0, 0,
                                 error);
}

static int set_bundle(const App *app, Service *service, const char *version) {
        _cleanup_free_ char *bundle =
                str_printf("%s@%s", app_container_name(app->name, service->name, 0).text, version);

        return bundle && keep_text(&service->room, bundle, &service->bundle) == 0 ? 0 : app_out_of_memory(app);
}

/* The bundle is not stored before the user has agreed, so its version is a placeholder. */
static int revise_service(Update *update, Service *service) {
        json_auto_t *files = NULL, *container = NULL, *image = NULL;
        Error error = {.text = "out of memory"};
        App *app = &update->app;

        if (app_read_bundle(app, service->bundle, &files) != 0)
                return CLI_FAILED;
        container = app_container_of(files);
        if (!container)
                return ui_fail(app->ui, "the sealed files of %s cannot be read. That needs full access on a voter",
                               service->name);
        image = json_incref(json_object_get(update->images, service->image.use));
        if (!str_equals(json_text(image, "name"), service->image.name) ||
            !str_equals(json_text(image, "platform"), service->image.platform)) {
                json_decref(take_ptr(image));
                if (app_pull_again(app, &service->image, &image) != 0)
                        return CLI_FAILED;
        }
        if (str_equals(json_text(image, "use"), service->image.use))
                return ui_fail(app->ui,
                               "the registry names a newer image for %s, but the pull has brought the old one. Nothing "
                               "was changed: try again later",
                               service->name);
        if (json_object_set(update->images, service->image.use, image) < 0 ||
            json_object_set(update->bundles, service->name, files) < 0)
                return app_out_of_memory(app);
        if (app_revise_image(service, container, image, &error) < 0)
                return ui_fail(app->ui, "%s. Nothing was changed: deploy with --only %s --pull in the project's folder",
                               error.text, service->name);
        if (replace_container(files, container, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        return set_bundle(app, service, "new");
}

static int write_units(Update *update) {
        const Application *state = &update->app.state;

        return app_revise_units(update->version, state->current, state->head.last + 1) < 0
                       ? app_out_of_memory(&update->app)
                       : 0;
}

static int make_version(Update *update) {
        App *app = &update->app;

        update->version = app_revision_new(app->state.current);
        if (!update->version)
                return app_out_of_memory(app);
        for (size_t i = 0; i < update->taken.length; i++)
                if (revise_service(update, version_service(update->version, update->taken.items[i])) != 0)
                        return CLI_FAILED;
        if (write_units(update) != 0)
                return CLI_FAILED;
        version_foreach (update->version, service)
                if (!service_equals(service, version_service(app->state.current, service->name)) &&
                    string_list_add(&update->concerned, service->name) < 0)
                        return app_out_of_memory(app);
        return app_add_dependencies(app, update->version, &update->concerned);
}

static int seal_all(Update *update) {
        App *app = &update->app;
        const char *name;
        json_t *files;

        json_object_foreach (update->bundles, name, files) {
                json_auto_t *body = json_pack("{s:i, s:O}", "format", 1, "files", files);
                _cleanup_json_answer_ JsonAnswer answer = {0};

                if (!body)
                        return app_out_of_memory(app);
                if (app_check_lock(app) != 0 || app_request(app, "POST", body, &answer, "/faering/v1/files/%s",
                                                            app_container_name(app->name, name, 0).text) != 0)
                        return CLI_FAILED;
                if (answer.status == 404)
                        return app_fail_refused(app, &answer);
                if (set_bundle(app, version_service(update->version, name), json_text(answer.json, "version")) != 0)
                        return CLI_FAILED;
        }
        return write_units(update);
}

/* ---- the verb ---- */

static int show_plan(Update *update) {
        App *app = &update->app;

        update->plan.version = update->version;
        update->plan.bundles = update->bundles;
        if (app_show_plan(app, &update->plan) != 0)
                return CLI_FAILED;
        version_foreach (update->version, service)
                if (json_object_get(update->images, service->image.use))
                        app_warn(app,
                                 "%s has shared its image with a service that is updated, and keeps "
                                 "the old one",
                                 service->name);
        return update->no_copy ? 0 : app_preview_copy(app, update->version, APP_COPY_ALL);
}

static int carry_out(Update *update) {
        RolloutRequest *request = &update->change.request;
        Error error = ERROR_NONE;
        App *app = &update->app;

        app_end_plan(app);
        if (cli_ask("Update?", update->change.yes, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if ((!update->no_copy && app_copy_before(app, update->version, APP_COPY_ALL, &update->copies) != 0) ||
            seal_all(update) != 0)
                return CLI_FAILED;
        request->verb = CHANGE_DEPLOY;
        request->version =
                app_choose_version(app, update->version, app->state.current->folder, &app->state.current->commit);
        request->services = &update->concerned;
        request->unselected = &update->plan.left_out;
        request->copies = &update->copies;
        return request->version ? app_switch(app, &update->change) : app_out_of_memory(app);
}

static int run(Update *update) {
        App *app = &update->app;

        if (app->state.pending || !app->state.current || head_unfinished(&app->state.head) != CHANGE_NONE)
                return ui_fail(app->ui,
                               "the last change of %s has not ended well. Finish it first, with \"faering app resume "
                               "%s\" or a deploy",
                               app->name, app->name);
        for (size_t i = 0; i < update->named.length; i++)
                if (app_check_service(app, app->state.current, update->named.items[i]) != 0)
                        return CLI_FAILED;
        if (find_newer(update) != 0 || choose_services(update) != 0)
                return CLI_FAILED;
        if (update->taken.length == 0) {
                printf("%s\n", update->newer.length > 0 ? "Nothing was updated." : "No tag has a newer image.");
                return CLI_OK;
        }
        return make_version(update) != 0 || show_plan(update) != 0 ? CLI_FAILED : carry_out(update);
}

int app_verb_update(void *group, VerbCall *call) {
        _cleanup_(update_deinit) Update update = {.images = json_object(), .bundles = json_object()};
        bool checks = false, as_json = false;
        const Option options[] = {
                {"check", 0, OPTION_SWITCH, NULL, NULL, "only list the newer images; without APP, of all applications",
                 &checks, NULL},
                VERB_FORM_OPTION(as_json),
                APP_NO_COPY_OPTION(update.no_copy),
                APP_WAIT_OPTION(update.change),
                APP_NO_ROLLBACK_OPTION(update.change),
                {"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &update.change.yes, NULL},
                {0},
        };
        const StringList *words = &call->arguments;

        if (!verb_read_options(call, options))
                return call->exit_code;
        if (as_json && !checks)
                return fleet_refuse(group, "only --check prints JSON");
        if ((!checks || words->length > 0) &&
            !app_complete_arguments(group, call, (AppUse){.then = APP_THEN_SERVICES, .changes = !checks}))
                return call->exit_code;
        if (checks)
                return app_list_outdated(group, words, as_json);
        update.named = (StringList){.items = words->items + 1, .length = words->length - 1};
        return app_open_in(&update.app, group, words->items[0], true) != 0 ? CLI_FAILED : run(&update);
}
