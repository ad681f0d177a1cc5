/*
 * "faering app update": pulls the tags of the current version again, and switches to a copy of it with the new images. It
 * also takes newer editions of shipped projects, which renewal.c works in.
 */
#include "app/deploy/images.h"
#include "app/deploy/sources.h"
#include "app/draft/revise.h"
#include "base/json.h"
#include "cli/app/naming.h"
#include "cli/app/outdated.h"
#include "cli/app/renewal.h"
#include "cli/app/revision.h"
#include "cli/app/verbs.h"
#include "cli/confirm.h"

typedef struct Update {
        App app;
        StringList named; /* borrowed */
        bool no_copy;
        StringList newer;    /* the services for which there is anything newer */
        StringList moved;    /* those of them whose tag has moved */
        StringList outdated; /* those with a newer edition */
        StringList taken;    /* those that are updated */
        json_t *recordings;  /* service → its recording with the newer editions */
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
        string_list_deinit(&update->moved);
        string_list_deinit(&update->outdated);
        string_list_deinit(&update->taken);
        json_decref(update->recordings);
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
                ServiceAge age;

                if (update->named.length > 0 && !is_named)
                        continue;
                age = app_judge_service(app, &lookups, service);
                if (age.whole == IMAGE_UNKNOWN)
                        return ui_fail(app->ui,
                                       "it is not known whether %s has a newer image: %s. Nothing was changed: try "
                                       "again, or name only other services",
                                       service->name, age.why.text);
                if (age.whole > IMAGE_UNKNOWN && is_named)
                        return ui_fail(app->ui,
                                       "%s cannot be updated: %s. Nothing was changed: deploy with --only %s --pull",
                                       service->name, age.why.text, service->name);
                if (age.whole > IMAGE_UNKNOWN)
                        printf("%s is left out: %s.\n", service->name, age.why.text);
                if ((age.whole == IMAGE_NEWER && string_list_add(&update->newer, service->name) < 0) ||
                    (age.image == IMAGE_NEWER && string_list_add(&update->moved, service->name) < 0) ||
                    (age.newer && string_list_add(&update->outdated, service->name) < 0))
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

static bool share_project(const Service *service, const Service *other) {
        service_editions_foreach (service, pinned)
                if (service_edition(other, pinned->project))
                        return true;
        return false;
}

/* A migration or a worker must not get ahead of the service whose image it shares. */
static const Service *find_holder(const App *app, const Service *service) {
        if (why_held(app, service))
                return service;
        version_foreach (app->state.current, other)
                if ((str_equals(other->image.use, service->image.use) || share_project(service, other)) &&
                    why_held(app, other))
                        return other;
        return NULL;
}

static int choose_services(Update *update) {
        const App *app = &update->app;

        for (size_t i = 0; i < update->newer.length; i++) {
                const Service *service = version_service(app->state.current, update->newer.items[i]);
                const Service *holder = update->named.length > 0 ? NULL : find_holder(app, service);
                const char *what = string_list_contains(&update->outdated, service->name) ? "edition" : "image";

                if (holder && holder == service)
                        printf("%s has a newer %s, but it %s. It is updated only if you name it.\n", service->name,
                               what, why_held(app, service));
                else if (holder)
                        printf("%s has a newer %s, but shares it with %s. It is updated only if you name it.\n",
                               service->name, what, holder->name);
                else if (string_list_add(&update->taken, service->name) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

/* A deploy reads one edition of each project, so it would change the service that was left behind. */
static int check_editions_are_shared(const Update *update, const Service *service) {
        const App *app = &update->app;

        service_editions_foreach (service, pinned) {
                const Edition *newer = NULL;
                const Service *other;

                (void)app_find_newer_edition(pinned, &newer, &(Error){0}); /* find_newer() has reported a failure */
                if (!newer)
                        continue;
                other = version_find_left_behind(app->state.current, newer->name, newer->number, &update->taken);
                if (other)
                        return ui_fail(app->ui,
                                       "%s and %s both come from " COMPOSE_SHIPPED "%s, and get its new edition "
                                       "together. Nothing was changed: name both",
                                       service->name, other->name, newer->name);
        }
        return 0;
}

/* ---- the version ---- */

static int pull_image(Update *update, Service *service, OpenBundle *bundle) {
        json_auto_t *image = NULL;
        Error error = {.text = "out of memory"};
        App *app = &update->app;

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
        if (app_revise_image(service, bundle->container, image, &error) < 0)
                return ui_fail(app->ui, "%s. Nothing was changed: deploy with --only %s --pull in the project's folder",
                               error.text, service->name);
        return 0;
}

static int revise_service(Update *update, Service *service) {
        _cleanup_(open_bundle_deinit) OpenBundle bundle = {0};
        App *app = &update->app;
        json_t *recording = NULL;

        if (revision_open_bundle(app, service, &bundle) != 0)
                return CLI_FAILED;
        if (string_list_contains(&update->outdated, service->name) &&
            (check_editions_are_shared(update, service) != 0 ||
             app_renew_service(app, &update->revision, service, &bundle, &recording) != 0))
                return CLI_FAILED;
        if (recording && json_object_set_new(update->recordings, service->name, recording) < 0)
                return app_out_of_memory(app);
        if (string_list_contains(&update->moved, service->name) && pull_image(update, service, &bundle) != 0)
                return CLI_FAILED;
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
        if (revision_list_concerned(app, revision, &update->concerned) != 0)
                return CLI_FAILED;
        /* A new edition may change no service. An empty list would mean all, and start those that are stopped. */
        if (update->concerned.length == 0 && string_list_add_all(&update->concerned, &update->taken) < 0)
                return app_out_of_memory(app);
        return app_add_dependencies(app, revision->version, &update->concerned);
}

/* ---- the verb ---- */

static void describe_editions(const App *app, const Service *service) {
        service_editions_foreach (service, pinned) {
                const Edition *newer = NULL;

                if (app_find_newer_edition(pinned, &newer, &(Error){0}) == 0 && newer)
                        app_advise(app, "%s goes from edition %u of " COMPOSE_SHIPPED "%s to %u.", service->name,
                                   pinned->number, newer->name, newer->number);
        }
}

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
        version_foreach (update->revision.version, service)
                if (json_object_get(update->recordings, service->name))
                        describe_editions(app, service);
        return update->no_copy ? 0 : app_preview_copy(app, update->revision.version, APP_COPY_ALL);
}

/* An edition that changes no service makes no version, so the current one gets its notes. */
static int seal(Update *update, Version **ret) {
        Version *revised = update->revision.version;
        App *app = &update->app;
        json_t *recording;
        const char *name;

        json_object_foreach (update->recordings, name, recording)
                if (app_seal_renewal(app, version_service(revised, name), recording) != 0)
                        return CLI_FAILED;
        if (revision_seal(app, &update->revision, ret) != 0)
                return CLI_FAILED;
        return *ret == revised ? 0 : sources_renew(app, *ret, revised, &(*ret)->commit);
}

static int carry_out(Update *update) {
        RolloutRequest *request = &update->change.request;
        Error error = ERROR_NONE;
        App *app = &update->app;

        app_end_plan(app);
        if (cli_ask("Update?", update->change.yes, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if ((!update->no_copy && app_copy_before(app, update->revision.version, APP_COPY_ALL, &update->copies) != 0) ||
            seal(update, &request->version) != 0)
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
        _cleanup_(update_deinit) Update update = {.recordings = json_object(), .images = json_object()};
        bool checks = false, as_json = false;
        const Option options[] = {
                {"check", 0, OPTION_SWITCH, NULL, NULL, "only list what is newer; without APP, of all applications",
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
