/* "faering app update": pulls the tags of the current version again, and switches to a copy of it with the new images. */
#include "app/deploy/images.h"
#include "app/draft/revise.h"
#include "base/json.h"
#include "cli/app/naming.h"
#include "cli/app/outdated.h"
#include "cli/app/revision.h"
#include "cli/app/verbs.h"
#include "cli/confirm.h"

typedef struct Update {
        App app;
        StringList named; /* borrowed */
        bool no_copy;
        StringList newer; /* the services whose tag has moved */
        StringList taken; /* those of them that are updated */
        Revision revision;
        json_t *images; /* the "use" of an old image → the new one */
        StringList concerned;
        Pairs copies;
        AppPlan plan;
        AppChange change;
} Update;

static void update_deinit(Update *update) {
        app_deinit(&update->app);
        string_list_deinit(&update->newer);
        string_list_deinit(&update->taken);
        revision_deinit(&update->revision);
        json_decref(update->images);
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
        if (service->volumes.length > 0 || service->writes_data)
                return "has data";
        return app_is_stopped(app, service) ? "is stopped" : NULL;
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

static int revise_service(Update *update, Service *service) {
        _cleanup_(open_bundle_deinit) OpenBundle bundle = {0};
        json_auto_t *image = NULL;
        Error error = {.text = "out of memory"};
        App *app = &update->app;

        if (revision_open_bundle(app, service, &bundle) != 0)
                return CLI_FAILED;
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
        if (json_object_set(update->images, service->image.use, image) < 0)
                return app_out_of_memory(app);
        if (app_revise_image(service, bundle.container, image, &error) < 0)
                return ui_fail(app->ui, "%s. Nothing was changed: deploy with --only %s --pull in the project's folder",
                               error.text, service->name);
        return revision_set_bundle(app, &update->revision, service, &bundle);
}

static int make_version(Update *update) {
        Revision *revision = &update->revision;
        App *app = &update->app;

        if (revision_begin(app, app->state.current, revision) != 0)
                return CLI_FAILED;
        for (size_t i = 0; i < update->taken.length; i++)
                if (revise_service(update, version_service(revision->version, update->taken.items[i])) != 0)
                        return CLI_FAILED;
        if (revision_write_units(app, revision) != 0)
                return CLI_FAILED;
        return revision_list_concerned(app, revision, &update->concerned);
}

/* ---- the verb ---- */

static int show_plan(Update *update) {
        App *app = &update->app;

        update->plan.version = update->revision.version;
        update->plan.bundles = update->revision.bundles;
        if (app_show_plan(app, &update->plan) != 0)
                return CLI_FAILED;
        version_foreach (update->revision.version, service)
                if (json_object_get(update->images, service->image.use))
                        app_warn(app,
                                 "%s has shared its image with a service that is updated, and keeps "
                                 "the old one",
                                 service->name);
        return update->no_copy ? 0 : app_preview_copy(app, update->revision.version, APP_COPY_ALL);
}

static int carry_out(Update *update) {
        RolloutRequest *request = &update->change.request;
        Error error = ERROR_NONE;
        App *app = &update->app;

        app_end_plan(app);
        if (cli_ask("Update?", update->change.yes, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if ((!update->no_copy && app_copy_before(app, update->revision.version, APP_COPY_ALL, &update->copies) != 0) ||
            revision_seal(app, &update->revision, &request->version) != 0)
                return CLI_FAILED;
        request->verb = CHANGE_DEPLOY;
        request->services = &update->concerned;
        request->unselected = &update->plan.left_out;
        request->copies = &update->copies;
        return app_switch(app, &update->change);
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
        _cleanup_(update_deinit) Update update = {.images = json_object()};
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
