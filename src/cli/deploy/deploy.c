/* "faering deploy": reads the project, makes a version of it, shows the plan, asks, and switches to that version. */
#include <errno.h>

#include "app/copying.h"
#include "app/deploy/claims.h"
#include "app/deploy/engine.h"
#include "app/deploy/fitness.h"
#include "app/deploy/images.h"
#include "app/deploy/project.h"
#include "app/deploy/takeover.h"
#include "app/publish.h"
#include "base/json.h"
#include "cli/app/rollout.h"
#include "cli/confirm.h"
#include "cli/containers/containers.h"
#include "cli/deploy/deploy.h"

enum { VOTERS_SEC = 5 }; /* for them to learn of a new key */

typedef struct Deploy {
        ComposeRequest request;
        char *name;
        StringList scale, publish, unpublish;
        json_t *names;                     /* what the last two say, checked */
        char *copy_options[APP_COPY_KEYS]; /* as they were given, or NULL */
        json_t *copies;                    /* the same, checked */
        bool yes, print, pull, no_copy;
        Project project;
        json_t *bundles; /* service → the entries of a bundle that is not stored yet */
        App app;
        Takeover takeover;
} Deploy;

static void deploy_deinit(Deploy *deploy) {
        takeover_deinit(&deploy->takeover);
        app_deinit(&deploy->app);
        project_deinit(&deploy->project);
        json_decref(deploy->bundles);
        string_list_deinit(&deploy->request.files);
        string_list_deinit(&deploy->request.env_files);
        string_list_deinit(&deploy->request.profiles);
        string_list_deinit(&deploy->scale);
        string_list_deinit(&deploy->publish);
        string_list_deinit(&deploy->unpublish);
        json_decref(deploy->names);
        free(deploy->name);
        for (size_t i = 0; i < APP_COPY_KEYS; i++)
                free(deploy->copy_options[i]);
        json_decref(deploy->copies);
}

/* A job that the interrupted deploy has run already must not run again, so its unit counts as an earlier one, too. */
static int finish_service(Deploy *deploy, const char *service, const char *version) {
        App *app = &deploy->app;
        AppDraft *draft = &deploy->project.draft;
        const json_t *current = app_service(app->current, service), *pending = app_service(app->pending, service);
        const unsigned number = (unsigned)json_int(app->head, "last") + 1;
        _cleanup_free_ char *bundle = str_printf("%s@%s", app_container_name(app->name, service, 0).text, version);
        int r = bundle ? app_draft_finish(draft, service, bundle, current, number) : -ENOMEM;

        if (r == 0 && pending &&
            !str_equals(json_text(current, "unit"), json_text(app_service(draft->version, service), "unit")))
                r = app_draft_finish(draft, service, bundle, pending, number);
        return r < 0 ? app_out_of_memory(app) : 0;
}

/* Counts the machines of the list that may have secrets; with `ids` NULL, all that may. */
static int count_trusted(App *app, const StringList *ids, size_t *ret) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *machine;
        size_t i;
        const int code = app_send(
                app, &(FleetRequest){.method = "GET", .target = "/faering/v1/machines", .key = "machines"}, &answer);

        *ret = 0;
        json_array_foreach (json_object_get(answer.json, "machines"), i, machine)
                *ret += json_flag(machine, "secrets") && (!ids || string_list_contains(ids, json_text(machine, "id")));
        return code;
}

/* The first bundle makes the cluster's key. Only then do the voters take units with files, and the plan needs to know those. */
static int begin_sealing(App *app) {
        const Usec end = clock_monotonic() + VOTERS_SEC * USEC_PER_SEC;
        json_auto_t *body = json_pack("{s:i, s:[]}", "format", 1, "files");
        _cleanup_json_answer_ JsonAnswer made = {0}, answer = {0};
        _cleanup_string_list_ StringList voters = {0};
        size_t count;
        int code = count_trusted(app, NULL, &count);

        if (code != 0 || count > 0)
                return code;
        code = app_request(app, "POST", body, &made, "/faering/v1/files/%s.", app->name)
                       ?: app_request(app, "DELETE", NULL, &answer, "/faering/v1/files/%s.@%s", app->name, json_text(made.json, "version"))
                       ?: app_list_image_servers(app, &voters);
        while (code == 0 && (code = app_look(app) ?: count_trusted(app, &voters, &count)) == 0 &&
               count < voters.length && clock_monotonic() < end)
                code = app_wait(app, end);
        return code;
}

/* With `look`, nothing is written: a bundle that the cluster lacks is kept for later, and its version is a placeholder. */
static int seal(Deploy *deploy, const char *service, json_t *files, bool look) {
        App *app = &deploy->app;
        json_auto_t *body = json_pack("{s:i, s:O}", "format", 1, "files", files);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = body ? app_request(app, "POST", body, &answer, "/faering/v1/files/%s%s",
                                      app_container_name(app->name, service, 0).text, look ? "?look=true" : "")
                        : app_out_of_memory(app);

        if (code != 0)
                return code;
        if (answer.status != 404)
                return finish_service(deploy, service, json_text(answer.json, "version"));
        if (!look)
                return app_fail_refused(app, &answer);
        return json_object_set(deploy->bundles, service, files) < 0 ? app_out_of_memory(app)
                                                                    : finish_service(deploy, service, "new");
}

static int gather_all(Deploy *deploy) {
        AppDraft *draft = &deploy->project.draft;
        const json_t *order = json_object_get(draft->version, "order");
        json_auto_t *uploads = json_array();

        for (size_t i = 0; i < json_array_size(order); i++) {
                const json_t *own = json_object_get(json_object_get(draft->work, json_item(order, i)), "uploads");
                json_auto_t *files = NULL;
                int code = project_gather(deploy->app.ui, &deploy->project, json_item(order, i), &files);

                if (code != 0)
                        return code;
                code = seal(deploy, json_item(order, i), files, true);
                if (code != 0)
                        return code;
                for (size_t k = 0; k < json_array_size(own); k++)
                        if (app_list_add(uploads, json_text(json_array_get(own, k), "incoming")) < 0)
                                return app_out_of_memory(&deploy->app);
        }
        return json_object_set(draft->version, "uploads", uploads) < 0 ? app_out_of_memory(&deploy->app) : 0;
}

/* All are finished again, since a unit can depend on the text of another. */
static int seal_all(Deploy *deploy) {
        const AppDraft *draft = &deploy->project.draft;
        const json_t *order = json_object_get(draft->version, "order");
        int code = app_check_lock(&deploy->app);

        for (size_t i = 0; code == 0 && i < json_array_size(order); i++) {
                const char *service = json_item(order, i),
                           *at = strchr(json_text(app_service(draft->version, service), "bundle"), '@');
                json_t *files = json_object_get(deploy->bundles, service);

                if (files)
                        code = seal(deploy, service, files, false);
                else if (at && json_object_get(draft->work, service))
                        code = finish_service(deploy, service, at + 1);
        }
        return code;
}

/* As in Compose, a service whose profile is not selected is left as it is. */
static int keep_other_profiles(Deploy *deploy) {
        const json_t *current = deploy->app.current, *order = json_object_get(current, "order");
        json_t *version = deploy->project.draft.version;

        for (size_t i = 0; i < json_array_size(order); i++) {
                const char *service = json_item(order, i), *other;
                json_t *record = app_service(current, service), *value;
                bool is_whole = string_list_contains(&deploy->project.compose.disabled, service);

                json_object_foreach (json_object_get(record, "needs"), other, value)
                        is_whole &= app_service(version, other) != NULL;
                if (is_whole && (json_object_set(json_object_get(version, "services"), service, record) < 0 ||
                                 json_array_append(json_object_get(version, "order"), json_array_get(order, i)) < 0))
                        return app_out_of_memory(&deploy->app);
        }
        return 0;
}

static bool is_same_version(const json_t *a, const json_t *b) {
        return b && json_equal(json_object_get(a, "services"), json_object_get(b, "services"));
}

static json_t *choose_version(App *app, json_t *drafted) {
        _cleanup_free_ char *user = app_user();

        if (is_same_version(drafted, app->current))
                return app->current;
        if (is_same_version(drafted, app->pending))
                return app->pending;
        return json_object_update_new(drafted,
                                      json_pack("{s:I, s:I, s:I, s:s}", "number", json_int(app->head, "last") + 1,
                                                "previous", json_int(app->head, "current"), "time",
                                                (json_int_t)(clock_wall() / USEC_PER_SEC), "by", user)) < 0
                       ? NULL
                       : drafted;
}

static int build(const Ui *ui, DockerClient *engine, const StringList *words) {
        return containers_run_verb(ui->program, engine, words);
}

static int prepare(Deploy *deploy) {
        App *app = &deploy->app;
        int code = app_lock(app) ?: app_read(app, false) ?: begin_sealing(app);

        code = code ?: project_remember_published(app->ui, &deploy->project, deploy->names, app->head);
        code = code ?: takeover_rename(&deploy->takeover) ?: app_settle_claims(app, &deploy->project);
        project_print_warnings(app->ui, &deploy->project);
        for (size_t i = 0; code == 0 && i < deploy->scale.length; i++)
                code = app_set_scale(app, deploy->project.draft.version, deploy->scale.items[i]);
        if (code != 0)
                return code;
        code = app_check_published(app, deploy->project.draft.version)
                       ?: app_resolve_images(app, &deploy->project.draft, deploy->pull, build);
        if (code != 0)
                return code;
        code = project_settle_copies(app->ui, &deploy->project, deploy->copies, app->head);
        if (code != 0)
                return code;
        code = takeover_plan(&deploy->takeover);
        if (code != 0)
                return code;
        return gather_all(deploy) ?: keep_other_profiles(deploy);
}

static int run(Deploy *deploy) {
        App *app = &deploy->app;
        AppChange change = {.yes = deploy->yes};
        json_auto_t *version = NULL;
        bool changes = false;
        int code = prepare(deploy) ?: app_show_plan(app, deploy->project.draft.version, deploy->bundles, &changes);

        if (code != 0)
                return code;
        app_warn_of_unfit_machines(app, &deploy->project.draft);
        if (!changes && !deploy->pull)
                printf("Each tag keeps the image that it had; --pull looks for newer ones.\n");
        if (changes)
                app_suggest_published(&deploy->project.draft);
        code = takeover_confirm(&deploy->takeover, changes, deploy->yes)
                       ?: app_ask_terms(app, deploy->project.draft.version, deploy->yes);
        if (code != 0)
                return code;
        code = deploy->no_copy ? 0 : app_copy_before(app, deploy->project.draft.version);
        if (code != 0)
                return code;
        code = takeover_copy(&deploy->takeover) ?: seal_all(deploy);
        if (code != 0)
                return code;
        version = json_incref(choose_version(app, deploy->project.draft.version));
        change.work = deploy->project.draft.work;
        return version ? app_switch(app, version, &change) : app_out_of_memory(app);
}

static int read_copy_options(FleetGroup *group, Deploy *deploy) {
        for (AppCopyKey key = 0; key < APP_COPY_KEYS; key++) {
                Error error = {.text = "out of memory"};

                if (deploy->copy_options[key] &&
                    app_copying_read_option(key, deploy->copy_options[key], deploy->copies, &error) < 0)
                        return fleet_refuse(group, "%s", error.text);
        }
        return 0;
}

static int read_names(FleetGroup *group, const StringList *list, bool takes_back, json_t *names) {
        for (size_t i = 0; i < list->length; i++) {
                Error error = {.text = "out of memory"};

                if (app_publish_read_option(list->items[i], takes_back, names, &error) < 0)
                        return fleet_refuse(group, "%s", error.text);
        }
        return 0;
}

static int run_deploy(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_(deploy_deinit)
                Deploy deploy = {.bundles = json_object(), .copies = json_object(), .names = json_object()};
        const Option options[] = {
                {"file", 'f', OPTION_LIST, "FILE", NULL, "a Compose file; later ones override earlier ones",
                 &deploy.request.files, NULL},
                {"name", 0, OPTION_STRING, "NAME", NULL, "name of the application (default: as in Compose)",
                 &deploy.name, NULL},
                {"project-name", 'p', OPTION_STRING, "NAME", NULL, NULL, &deploy.name, NULL},
                {"profile", 0, OPTION_LIST, "NAME", NULL, "also deploy the services of this profile",
                 &deploy.request.profiles, NULL},
                {"env-file", 0, OPTION_LIST, "FILE", NULL, "read variables from this file instead of .env",
                 &deploy.request.env_files, NULL},
                {"scale", 0, OPTION_LIST, "SERVICE=N", NULL, "run so many instances; the cluster remembers this",
                 &deploy.scale, NULL},
                {"publish", 0, OPTION_LIST, "SERVICE:PORT=HOST[/PATH]", NULL,
                 "serve that port by HTTPS; the cluster remembers this", &deploy.publish, NULL},
                {"unpublish", 0, OPTION_LIST, "HOST[/PATH]", NULL, "stop serving that name", &deploy.unpublish, NULL},
                {"copy-every", 0, OPTION_STRING, "TIME", NULL,
                 "copy the data to another machine this often, such as 1h, or never; the cluster remembers this",
                 &deploy.copy_options[APP_COPY_EVERY], NULL},
                {"copy-keep", 0, OPTION_STRING, "TIME", NULL, "keep a copy of each day for this long (default: 7d)",
                 &deploy.copy_options[APP_COPY_KEEP], NULL},
                {"copy-pause", 0, OPTION_STRING, "TIME", NULL,
                 "pause the services for a copy at most this long (default: 10s)", &deploy.copy_options[APP_COPY_PAUSE],
                 NULL},
                {"copy-to", 0, OPTION_STRING, "MACHINE,…", NULL,
                 "keep the copies only on these machines; \"\": on any voter", &deploy.copy_options[APP_COPY_TO], NULL},
                APP_NO_COPY_OPTION(deploy.no_copy),
                {"pull", 0, OPTION_SWITCH, NULL, NULL, "upgrade the images to what their tags mean now", &deploy.pull,
                 NULL},
                {"takeover", 0, OPTION_STRING, "FROM", NULL,
                 "where to copy the data of docker compose from: a machine, docker, or none", &deploy.takeover.from,
                 NULL},
                {"print", 0, OPTION_SWITCH, NULL, NULL, "only print the units; needs no cluster", &deploy.print, NULL},
                {"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &deploy.yes, NULL},
                {0},
        };
        int code;

        call->hint = "Give each of several files with -f.";
        if (!verb_read(call, options))
                return call->exit_code;
        if (call->arguments.length > 0 && deploy.request.files.length > 0)
                return fleet_refuse(group, "give one FILE, or each of several with -f");
        if (call->arguments.length > 0)
                string_list_swap(&call->arguments, &deploy.request.files);
        deploy.request.name = deploy.name;
        code = read_names(group, &deploy.publish, false, deploy.names)
                       ?: read_names(group, &deploy.unpublish, true, deploy.names);
        if (code != 0)
                return code;
        code = read_copy_options(group, &deploy) ?: project_read(&group->ui, &deploy.request, &deploy.project);
        if (code != 0)
                return code;
        if (project_is_empty(&group->ui, &deploy.project) && !deploy.print)
                return CLI_FAILED;
        if (deploy.print)
                return project_print(&group->ui, &deploy.project, &deploy.scale, deploy.copies, deploy.names);
        deploy.app = app_of_group(group, deploy.project.compose.name);
        deploy.takeover.app = &deploy.app;
        deploy.takeover.project = &deploy.project;
        return run(&deploy);
}

static const Verb deploy_verbs[] = {
        {"deploy", "[FILE]", "run a Compose file on the cluster", run_deploy, "deploy --scale web=3", 0},
        {0},
};

/* "deploy" is a verb of its own group. --print needs no cluster, so it must not follow a context, either. */
int deploy_main(const char *program, int argc, char **argv) {
        _cleanup_(fleet_group_deinit) FleetGroup group = {0};

        for (int i = 1; i < argc; i++)
                if (str_equals(argv[i], "--print"))
                        return fleet_group_init(&group, program)
                                       ?: verb_run(verb_call(deploy_verbs, "faering", argc, argv), &group);
        return fleet_command_main(deploy_verbs, program, argc, argv);
}
