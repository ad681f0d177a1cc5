/* "faering deploy": reads the project, makes a version of it, shows the plan, asks, and switches to that version. */
#include <errno.h>

#include "app/deploy-key/preview.h"
#include "app/deploy/claims.h"
#include "app/deploy/confine.h"
#include "app/deploy/engine.h"
#include "app/deploy/fitness.h"
#include "app/deploy/images.h"
#include "app/deploy/paths.h"
#include "app/deploy/previews.h"
#include "app/deploy/project.h"
#include "app/deploy/sources.h"
#include "app/deploy/takeover.h"
#include "app/draft/copying.h"
#include "app/draft/partial.h"
#include "app/draft/publish.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/app/attempt.h"
#include "cli/app/change.h"
#include "cli/app/tcp-ports.h"
#include "cli/confirm.h"
#include "cli/containers/containers.h"
#include "cli/deploy/deploy.h"
#include "cli/deploy/dns.h"
#include "cli/deploy/only.h"
#include "cli/deploy/proxies.h"
#include "cli/deploy/push.h"
#include "cli/deploy/shipped.h"
#include "cli/deploy/variables.h"
#include "cli/fleet/dry-run.h"
#include "os/user-file.h"

enum { VOTERS_SEC = 5 }; /* for them to learn of a new key */

typedef struct Deploy {
        ComposeRequest request;
        DeployProxies proxies;
        char *name, *subject;
        char *application; /* the name that counts */
        StringList scale;
        DeployVariables variables;
        StringList wishes[PUBLISH_WISHES]; /* as they were given */
        json_t *names;                     /* the same, checked */
        char *copy_options[COPY_KEYS];     /* as they were given, or NULL */
        CopySettings copies;               /* the same, checked */
        bool print, no_copy, dry, recreate;
        bool is_declined; /* it has ended at a question */
        ImageWishes images;
        DeployOnly only;
        StringList concerned; /* with --only: its services, and those that they depend on */
        Editions editions;
        Project project;
        json_t *domains; /* of "x-faering: dns:" */
        Checkout checkout;
        json_t *bundles; /* service → the entries of a bundle that is not stored yet */
        App app;
        Confinement confinement; /* with a deploy key */
        bool ends_preview;       /* an administrator deploys over one */
        Takeover takeover;
        AppPlan plan;
        AppChange change;
        Version *tried;     /* NULL: it has not come so far */
        StringList lacking; /* the draft's volumes that the cluster does not have */
        StringList uploads; /* the services that have any */
        Pairs copied;       /* volume → the copy that was made before the change */
} Deploy;

static void deploy_deinit(Deploy *deploy) {
        (void)version_unref(deploy->tried);
        takeover_deinit(&deploy->takeover);
        confinement_deinit(&deploy->confinement);
        app_deinit(&deploy->app);
        checkout_deinit(&deploy->checkout);
        project_deinit(&deploy->project);
        editions_deinit(&deploy->editions);
        json_decref(deploy->bundles);
        json_decref(deploy->domains);
        string_list_deinit(&deploy->request.files);
        string_list_deinit(&deploy->request.env_files);
        string_list_deinit(&deploy->request.profiles);
        string_list_deinit(&deploy->scale);
        deploy_variables_deinit(&deploy->variables);
        for (size_t i = 0; i < PUBLISH_WISHES; i++)
                string_list_deinit(&deploy->wishes[i]);
        json_decref(deploy->names);
        free(deploy->name);
        free(deploy->subject);
        free(deploy->application);
        for (size_t i = 0; i < COPY_KEYS; i++)
                free(deploy->copy_options[i]);
        copy_settings_deinit(&deploy->copies);
        app_plan_deinit(&deploy->plan);
        string_list_deinit(&deploy->lacking);
        string_list_deinit(&deploy->uploads);
        pairs_deinit(&deploy->copied);
        deploy_only_deinit(&deploy->only);
        string_list_deinit(&deploy->concerned);
}

/* A job that the interrupted deploy has run already must not run again, so its unit counts as an earlier one, too. */
static int finish_service(Deploy *deploy, Service *service, const char *version) {
        const Application *state = &deploy->app.state;
        const Service *current = version_service(state->current, service->name);
        AppEarlier earlier = {state->current, &deploy->lacking, state->head.last + 1};
        _cleanup_free_ char *bundle =
                str_printf("%s@%s", app_container_name(state->name, service->name, 0).text, version);
        int r = bundle ? app_draft_finish(&deploy->project.draft, service, bundle, &earlier) : -ENOMEM;

        earlier.version = state->pending;
        if (r == 0 && version_service(state->pending, service->name) &&
            (!current || !str_equals(current->unit, service->unit)))
                r = app_draft_finish(&deploy->project.draft, service, bundle, &earlier);
        return r < 0 ? app_out_of_memory(&deploy->app) : 0;
}

/* A volume that was removed comes back under its name, and empty. Only a job cares. */
static int find_lacking(Deploy *deploy) {
        const Version *version = deploy->project.draft.version;
        json_auto_t *all = NULL;
        bool has_job = false;

        version_foreach (version, service)
                has_job |= service->kind == SERVICE_JOB;
        if (!has_job || !version_is_tied(version))
                return 0;
        if (app_get_volumes(&deploy->app, &all) != 0)
                return CLI_FAILED;
        version_foreach (version, service)
                for (size_t i = 0; app_replicas(&deploy->app, service) > 0 && i < service->volumes.length; i++) {
                        _cleanup_buffer_ Buffer name = BUFFER_INIT;

                        app_put_instance(service->volumes.items[i], 1, &name);
                        if (json_has_text(json_object_get(all, "removed"), text_of(&name)) &&
                            list_add_once(&deploy->lacking, service->volumes.items[i]) < 0)
                                return app_out_of_memory(&deploy->app);
                }
        return 0;
}

/* Counts the machines of the list that may have secrets. */
static int count_trusted(App *app, const StringList *ids, size_t *ret) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *machine;
        size_t i;
        const int code = app_send(
                app, &(FleetRequest){.method = "GET", .target = "/faering/v1/machines", .key = "machines"}, &answer);

        *ret = 0;
        json_array_foreach (json_object_get(answer.json, "machines"), i, machine)
                *ret += json_flag(machine, "secrets") && string_list_contains(ids, json_text(machine, "id"));
        return code;
}

/* The first bundle makes the cluster's key. Only then do the voters take units with files, and the plan needs to know those. */
static int begin_sealing(App *app, bool dry) {
        const Usec end = clock_monotonic() + VOTERS_SEC * USEC_PER_SEC;
        json_auto_t *body = json_pack("{s:i, s:[]}", "format", 1, "files");
        _cleanup_json_answer_ JsonAnswer made = {0}, answer = {0};
        _cleanup_string_list_ StringList voters = {0};
        size_t count;
        int code = app_list_image_servers(app, &voters);

        if (code != 0)
                return code;
        /* A worker can be allowed secrets before there is a key. */
        code = count_trusted(app, &voters, &count);
        app->lacks_key = dry && count == 0;
        if (code != 0 || count > 0 || dry)
                return code;
        code = app_request(app, "POST", body, &made, "/faering/v1/files/%s.", app->name)
                       ?: app_request(app, "DELETE", NULL, &answer, "/faering/v1/files/%s.@%s", app->name,
                                      json_text(made.json, "version"));
        while (code == 0 && (code = app_look(app) ?: count_trusted(app, &voters, &count)) == 0 &&
               count < voters.length && clock_monotonic() < end)
                code = app_wait(app, end);
        return code;
}

/* With `look`, nothing is written: a bundle that the cluster lacks is kept for later, and its version is a placeholder. */
static int seal(Deploy *deploy, Service *service, json_t *files, bool look) {
        App *app = &deploy->app;
        json_auto_t *body = json_pack("{s:i, s:O}", "format", 1, "files", files);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = body ? app_request(app, "POST", body, &answer, "/faering/v1/files/%s%s",
                                      app_container_name(app->name, service->name, 0).text, look ? "?look=true" : "")
                        : app_out_of_memory(app);

        if (code != 0)
                return code;
        if (answer.status != 404)
                return finish_service(deploy, service, json_text(answer.json, "version"));
        if (!look)
                return app_fail_refused(app, &answer);
        return json_object_set(deploy->bundles, service->name, files) < 0 ? app_out_of_memory(app)
                                                                          : finish_service(deploy, service, "new");
}

static int gather_all(Deploy *deploy) {
        const Application *state = &deploy->app.state;

        version_foreach (deploy->project.draft.version, service) {
                json_auto_t *files = NULL;

                if (deploy->recreate && deploy_only_takes(&deploy->only, service->name))
                        service->recreated = state->head.last + 1;
                if (project_gather(deploy->app.ui, &deploy->project, service, application_service(state, service->name),
                                   &files) != 0 ||
                    seal(deploy, service, files, true) != 0)
                        return CLI_FAILED;
        }
        return 0;
}

static int list_uploads(Deploy *deploy) {
        AppDraft *draft = &deploy->project.draft;

        version_foreach (draft->version, service) {
                const json_t *own = json_object_get(json_object_get(draft->work, service->name), "uploads");

                for (size_t i = 0; i < json_array_size(own); i++)
                        if (list_add_once(&draft->version->uploads, json_text(json_array_get(own, i), "incoming")) <
                                    0 ||
                            list_add_once(&deploy->uploads, service->name) < 0)
                                return app_out_of_memory(&deploy->app);
        }
        return 0;
}

/* All are finished again, since a unit can depend on the text of another. */
static int seal_all(Deploy *deploy) {
        const AppDraft *draft = &deploy->project.draft;

        if (app_check_lock(&deploy->app) != 0)
                return CLI_FAILED;
        version_foreach (draft->version, service) {
                json_t *files = json_object_get(deploy->bundles, service->name);
                const char *at = strchr(service->bundle, '@');

                if (files && seal(deploy, service, files, false) != 0)
                        return CLI_FAILED;
                if (!files && at && json_object_get(draft->work, service->name) &&
                    finish_service(deploy, service, at + 1) != 0)
                        return CLI_FAILED;
        }
        return 0;
}

/* As in Compose, a service whose profile is not selected is left as it is. */
static int keep_other_profiles(Deploy *deploy) {
        AppDraft *draft = &deploy->project.draft;

        version_foreach (deploy->app.state.current, service) {
                bool is_whole = string_list_contains(&deploy->project.compose.disabled, service->name);

                for (size_t i = 0; i < service->n_needs; i++)
                        is_whole &= version_service(draft->version, service->needs[i].service) != NULL;
                if (is_whole && (version_copy_service(draft->version, service) < 0 ||
                                 string_list_add(&deploy->plan.left_out, service->name) < 0))
                        return app_out_of_memory(&deploy->app);
        }
        return 0;
}

/* The named services are finished again, since their units can depend on those of the others. */
static int keep_unnamed(Deploy *deploy) {
        const AppDraft *draft = &deploy->project.draft;
        Error error = {.text = "out of memory"};
        App *app = &deploy->app;

        if (deploy->takeover.site)
                return ui_fail(app->ui, "docker compose has data for this project, which only a deploy of all services "
                                        "copies. Nothing was changed: leave out --only, or add --takeover none");
        if (deploy_only_narrow(&deploy->only, app, &deploy->project) != 0)
                return CLI_FAILED;
        version_foreach (draft->version, service) {
                if (!deploy_only_takes(&deploy->only, service->name))
                        (void)json_object_del(deploy->bundles, service->name);
                else if (finish_service(deploy, service, strchr(service->bundle, '@') + 1) != 0)
                        return CLI_FAILED;
        }
        if (app_check_others_stay(&app->state, draft->version, &deploy->only.named, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if (string_list_add_all(&deploy->concerned, &deploy->only.named) < 0)
                return app_out_of_memory(app);
        deploy->change.request.services = &deploy->concerned;
        return app_add_dependencies(app, draft->version, &deploy->concerned);
}

/* A service that is left as it is has no work, and keeps its order. */
static int settle_orders(Deploy *deploy) {
        AppDraft *draft = &deploy->project.draft;
        Pairs *orders = &deploy->app.state.head.options.orders;

        version_foreach (draft->version, service)
                if (!json_object_get(draft->work, service->name) && pairs_has(orders, service->name) &&
                    pairs_set(&draft->orders, service->name, pairs_get(orders, service->name)) < 0)
                        return app_out_of_memory(&deploy->app);
        pairs_deinit(orders);
        *orders = draft->orders;
        draft->orders = (Pairs){0};
        return 0;
}

static int build(const Ui *ui, DockerClient *engine, const StringList *words) {
        return containers_run_verb(ui->program, engine, words);
}

static void complete_image_wishes(Deploy *deploy) {
        deploy->images.only = deploy->only.named.length > 0 ? &deploy->only.named : NULL;
        deploy->images.confined = deploy->app.key ? &deploy->confinement.images : NULL;
        deploy->images.project = &deploy->project.compose;
        deploy->images.editions = &deploy->editions;
        deploy->images.builder = deploy->dry ? NULL : build;
        deploy->images.refusals = &deploy->confinement.refusals;
}

static int resolve_images(Deploy *deploy) {
        const AppDraft *draft = &deploy->project.draft;
        const json_t *work;
        bool builds = false;
        const char *name;

        if (deploy_keep_shipped_builds(&deploy->app, &deploy->project, &deploy->images) != 0)
                return CLI_FAILED;
        json_object_foreach (draft->work, name, work) {
                const json_t *wanted = json_object_get(work, "image");

                builds |= deploy_only_takes(&deploy->only, name) && json_object_get(wanted, "arguments") &&
                          !json_flag(wanted, "isKept");
        }
        if (deploy->images.no_cache && !builds)
                ui_complain(deploy->app.ui, "warning: this deploy builds no image, so --no-cache has no effect");
        deploy->plan.lacks_builds = builds && deploy->dry;
        return app_resolve_images(&deploy->app, &deploy->project.draft, &deploy->images);
}

static int draft_version(Deploy *deploy) {
        App *app = &deploy->app;
        int code;

        (void)json_object_clear(deploy->bundles);
        code = project_remember_published(app->ui, &deploy->project, deploy->names, &app->state.head.options);
        if (code == 0 && !app->key) /* no data of Compose is a key's own */
                code = takeover_rename(&deploy->takeover);
        code = code ?: app_settle_claims(app, &deploy->project);
        project_print_warnings(app, &deploy->project);
        for (size_t i = 0; code == 0 && i < deploy->scale.length; i++)
                code = app_set_scale(app, deploy->project.draft.version, deploy->scale.items[i]);
        if (code != 0)
                return code;
        /* With --only, the draft still has services that will be left out. The plan checks the names of the others. */
        if (app_check_published(app, deploy->only.named.length > 0 ? app->state.current
                                                                   : deploy->project.draft.version) != 0)
                return CLI_FAILED;
        if (resolve_images(deploy) != 0)
                return CLI_FAILED;
        code = project_settle_copies(app, &deploy->project, &deploy->copies);
        if (code != 0)
                return code;
        code = app->key ? 0 : takeover_plan(&deploy->takeover);
        if (code != 0)
                return code;
        return find_lacking(deploy) != 0 || gather_all(deploy) != 0 ? CLI_FAILED : 0;
}

static Push push_of(Deploy *deploy) {
        return (Push){&deploy->app, &deploy->project, &deploy->confinement, &deploy->images};
}

/* A service keeps the rules of an earlier release unless it changes anyway, which only its finished draft shows. */
static int draft_until_settled(Deploy *deploy) {
        App *app = &deploy->app;

        if (deploy_variables_hold(&deploy->variables, app, &deploy->project) != 0)
                return CLI_FAILED;
        for (bool redrafts = true; redrafts;) {
                const int code = draft_version(deploy);

                if (code != 0)
                        return code;
                redrafts = project_renew_placement(&deploy->project, app->state.current, &deploy->only.named);
                if (deploy_variables_release(&deploy->variables, app, &deploy->project, &deploy->only.named,
                                             &redrafts) != 0)
                        return CLI_FAILED;
        }
        return 0;
}

/* The providers of DNS serve the whole cluster, so a deploy key cannot set them. */
static int read_domains(FleetGroup *group, Deploy *deploy) {
        ComposeProject *project = &deploy->project.compose;
        const json_t *own = json_object_get(project->model, "x-faering");

        if (deploy->only.named.length > 0)
                return 0;
        if (!group->key)
                return deploy_dns_read(&group->ui, project, &deploy->variables, &deploy->domains);
        if (json_object_get(own, "dns") &&
            compose_warn(project, own, "dns",
                         "dns stays as an administrator has deployed it, since a deploy key cannot change it") < 0)
                return fleet_fail(group, "out of memory");
        return 0;
}

static int read_project(FleetGroup *group, Deploy *deploy) {
        const int code =
                deploy_read_project(group, !deploy->print, &deploy->variables, &deploy->request, &deploy->project);

        if (code != 0)
                return code;
        if (deploy->proxies.code != 0)
                return deploy->proxies.code;
        if (deploy_proxies_note(&deploy->proxies, deploy->project.recording) < 0)
                return fleet_fail(group, "out of memory");
        if (project_is_empty(&group->ui, &deploy->project) && !deploy->print)
                return CLI_FAILED;
        return read_domains(group, deploy);
}

/* A command that was ahead in the queue may have stored other variables or editions, and this one must not bring the old ones back. */
static int take_turn(Deploy *deploy) {
        const Project unread = {.deletes_files = deploy->project.deletes_files};
        _cleanup_(project_deinit) Project earlier = {0};
        App *app = &deploy->app;
        bool has_other_variables = false, has_other_editions = false;

        if (deploy->dry)
                return 0;
        if (app_lock(app) != 0 || deploy_variables_look_again(&deploy->variables, app, &has_other_variables) != 0 ||
            editions_look_again(&deploy->editions, app, &has_other_editions) != 0)
                return CLI_FAILED;
        if (!has_other_variables && !has_other_editions)
                return 0;
        deploy_variables_forget(&deploy->variables);
        earlier = deploy->project;
        deploy->project = unread;
        json_decref(take_ptr(deploy->domains));
        if (read_project(app_group(app), deploy) != 0)
                return CLI_FAILED;
        if (!str_equals(app->name, deploy->project.compose.name))
                return ui_fail(app->ui, "the project has got another name while this command waited. Run it again");
        return deploy_only_check(&deploy->only, app->ui, &deploy->project, &deploy->scale);
}

static void take_subject(Deploy *deploy) {
        if (deploy->subject)
                commit_set_subject(&deploy->checkout.commit, slice_from(deploy->subject));
}

/* An archive comes from no folder, and leaves the application's origin as it is. */
static int open_for_key(Deploy *deploy) {
        App *app = &deploy->app;

        if (app_read(app, false) != 0 || project_keep_placement(app->ui, &deploy->project, app->state.current) != 0 ||
            confinement_read(app, &deploy->confinement) != 0)
                return CLI_FAILED;
        deploy->confinement.only = &deploy->only.named;
        if (deploy_key_is_for_previews(app->key))
                return push_open_preview(push_of(deploy), &deploy->variables.stored);
        return push_check_draft(push_of(deploy));
}

static int open_for_person(Deploy *deploy) {
        App *app = &deploy->app;

        if (checkout_read(app, &deploy->project, &deploy->checkout) != 0)
                return CLI_FAILED;
        take_subject(deploy);
        if (app_read(app, false) != 0 || checkout_claim(app, &deploy->project, &deploy->checkout) != 0)
                return CLI_FAILED;
        deploy->plan.has_changes = deploy->ends_preview = preview_take_over(app);
        return project_keep_placement(app->ui, &deploy->project, app->state.current);
}

static int prepare(Deploy *deploy) {
        App *app = &deploy->app;
        int code;

        if (take_turn(deploy) != 0)
                return CLI_FAILED;
        complete_image_wishes(deploy);
        deploy->plan.wait = deploy->change.request.wait;
        if ((app->key ? open_for_key(deploy) : open_for_person(deploy)) != 0 || begin_sealing(app, deploy->dry) != 0)
                return CLI_FAILED;
        app_warn_of_missing_ipv4(app);
        code = draft_until_settled(deploy);
        if (code != 0)
                return push_explain(push_of(deploy), code);
        if (push_note_inputs(push_of(deploy)) != 0)
                return CLI_FAILED;
        if ((deploy->only.named.length > 0 ? keep_unnamed(deploy) : keep_other_profiles(deploy)) != 0 ||
            list_uploads(deploy) != 0)
                return CLI_FAILED;
        if (app->key && push_check_version(push_of(deploy), deploy->bundles) != 0)
                return CLI_FAILED;
        if (app_check_new_ports(app, deploy->project.draft.version) != 0)
                return CLI_FAILED;
        return settle_orders(deploy);
}

static int carry_out(Deploy *deploy) {
        App *app = &deploy->app;
        Version *drafted = deploy->project.draft.version;
        RolloutRequest *request = &deploy->change.request;
        int code;

        if (takeover_confirm(&deploy->takeover, deploy->plan.has_changes, deploy->change.yes) != 0 ||
            deploy_dns_apply(app_group(app), deploy->domains, deploy->change.yes) != 0 ||
            (!deploy_key_is_for_previews(app->key) && app_ask_terms(app, drafted, deploy->change.yes) != 0)) {
                deploy->is_declined = true;
                return CLI_FAILED;
        }
        if ((!deploy->no_copy && app_copy_before(app, drafted, APP_COPY_SCHEDULED, &deploy->copied) != 0) ||
            takeover_copy(&deploy->takeover) != 0 || seal_all(deploy) != 0)
                return CLI_FAILED;
        if (sources_seal(app, &deploy->project, &deploy->only.named) != 0 ||
            editions_pin_all(&deploy->editions, app, &deploy->project.compose, &deploy->project.draft) != 0)
                return CLI_FAILED;
        request->verb = CHANGE_DEPLOY;
        request->version = app_choose_version(app, drafted, deploy->checkout.origin.folder, &deploy->checkout.commit);
        if (!request->version)
                return app_out_of_memory(app);
        if (request->version != drafted && sources_renew(app, request->version, drafted, &deploy->checkout.commit) != 0)
                return CLI_FAILED;
        deploy->tried = version_ref(request->version);
        request->unselected = &deploy->plan.left_out;
        request->uploads = &deploy->uploads;
        request->copies = &deploy->copied;
        deploy->change.work = deploy->project.draft.work;
        code = app_switch(app, &deploy->change);
        return code == 0 && deploy->ends_preview ? app_write_head(app) : code; /* a switch to the same writes nothing */
}

static int end_dry_run(Deploy *deploy) {
        App *app = &deploy->app;

        if (app->lacks_key)
                printf("The first deploy makes the cluster's key, and uses only the machines that may have secrets.\n");
        if (deploy->takeover.site && app->planned.keys.length > 0 && takeover_print_offer(&deploy->takeover) != 0)
                return CLI_FAILED;
        if (!deploy->no_copy && app_preview_copy(app, deploy->plan.version, APP_COPY_SCHEDULED) != 0)
                return CLI_FAILED;
        app_end_plan(app);
        printf("This was a dry run, and nothing was changed.\n");
        return CLI_OK;
}

static bool uses_registry(const Version *version) {
        version_foreach (version, service)
                if (service_image_is_pinned(&service->image))
                        return true;
        return false;
}

static int run(Deploy *deploy) {
        App *app = &deploy->app;
        const int code = prepare(deploy);

        if (code != 0)
                return code;
        deploy->plan.version = deploy->project.draft.version;
        deploy->plan.bundles = deploy->bundles;
        deploy->plan.work = deploy->project.draft.work;
        deploy->plan.checkout = &deploy->checkout;
        if (deploy_variables_describe(&deploy->variables, app, &deploy->project) != 0 ||
            app_show_plan(app, &deploy->plan) != 0)
                return CLI_FAILED;
        if (!app->key &&
            push_warn_of_refusals(push_of(deploy), &deploy->checkout, deploy->variables.stored.values) != 0)
                return CLI_FAILED;
        deploy_only_describe(&deploy->only);
        deploy_describe_editions(app, &deploy->project);
        if (deploy->plan.has_changes)
                deploy_suggest_shipped(app, &deploy->project);
        app_describe_waiting_keys(app, &deploy->project.draft);
        app_describe_paths(app, &deploy->project.compose, &deploy->project.draft, &deploy->plan.changed);
        app_warn_of_unfit_machines(app, &deploy->project.draft);
        if (deploy->plan.has_changes)
                app_suggest_published(app, &deploy->project.draft);
        else if (!deploy->images.pull)
                app_note(app, NOTE(.kind = NOTE_ADVICE, .is_known = !uses_registry(deploy->plan.version)),
                         "Each tag keeps the image that it had; --pull looks for newer ones.");
        if (deploy_dns_plan(app_group(app), deploy->domains, &deploy->plan.has_changes) != 0)
                return CLI_FAILED;
        notes_show_minor(app->notes, app->ui);
        return deploy->dry ? end_dry_run(deploy) : carry_out(deploy);
}

static int read_and_run(FleetGroup *group, Deploy *deploy) {
        const int code = read_project(group, deploy);

        if (code != 0)
                return code;
        if (deploy->print)
                return project_print(&group->ui, &deploy->project, &deploy->scale, &deploy->copies, deploy->names);
        if (deploy_only_check(&deploy->only, &group->ui, &deploy->project, &deploy->scale) != 0)
                return CLI_FAILED;
        deploy->application = strdup(deploy->project.compose.name);
        if (!deploy->application)
                return fleet_fail(group, "out of memory");
        deploy->app = app_of_group(group, deploy->application);
        deploy->app.is_named = deploy->name;
        deploy->takeover.app = &deploy->app;
        deploy->takeover.project = &deploy->project;
        app_begin_plan(&deploy->app);
        return run(deploy);
}

/* A person has seen a mistake in the file at once, but few people read the output of a push. */
static int run_and_record(FleetGroup *group, Deploy *deploy) {
        int code;

        (void)attempt_begin();
        code = read_and_run(group, deploy);
        if (code == 0 || deploy->is_declined || (!group->key && !deploy->app.lock.holder)) {
                attempt_forget();
                return code;
        }
        if (!deploy->app.name)
                deploy->app = app_of_group(group, deploy->name);
        attempt_record(&deploy->app, CHANGE_DEPLOY, deploy->tried, &deploy->checkout.commit);
        return code;
}

static int read_copy_options(FleetGroup *group, Deploy *deploy) {
        for (CopyKey key = 0; key < COPY_KEYS; key++) {
                Error error = {.text = "out of memory"};

                if (deploy->copy_options[key] &&
                    app_copying_read_option(key, deploy->copy_options[key], &deploy->copies, &error) < 0)
                        return fleet_refuse(group, "%s", error.text);
        }
        return 0;
}

static int read_names(FleetGroup *group, Deploy *deploy) {
        Error error = {.text = "out of memory"};

        for (PublishWish wish = 0; wish < PUBLISH_WISHES; wish++)
                for (size_t i = 0; i < deploy->wishes[wish].length; i++)
                        if (app_publish_read_option(wish, deploy->wishes[wish].items[i], deploy->names, &error) < 0)
                                return fleet_refuse(group, "%s", error.text);
        return 0;
}

/* The name of a given option that concerns all services, or NULL. */
static const char *find_general_option(const Deploy *deploy) {
        for (CopyKey key = 0; key < COPY_KEYS; key++)
                if (deploy->copy_options[key])
                        return key == COPY_KEY_MIRROR    ? "--mirror"
                               : key == COPY_KEY_RECOVER ? "--recover-after"
                                                         : "the options for copies";
        if (deploy->wishes[WISH_REDIRECT].length > 0)
                return "--redirect";
        if (deploy->wishes[WISH_PUBLISH].length + deploy->wishes[WISH_UNPUBLISH].length > 0)
                return "--publish or --unpublish";
        return deploy->print ? "--print" : NULL;
}

static int adapt_to_preview(ComposeProject *project, const void *bounds) {
        return preview_adapt(project, bounds);
}

/* The argument of a key's deploy is its application, which the gate has checked. Nobody is there to ask. */
static int take_key(FleetGroup *group, VerbCall *call, Deploy *deploy) {
        const DeployKey *key = group->key;

        if (option_default(&deploy->name, call->arguments.items[0]) < 0)
                return fleet_fail(group, "out of memory");
        string_list_deinit(&call->arguments);
        deploy->change.yes = true;
        if (checkout_read_archive(&(App){.ui = &group->ui}, &deploy->checkout) != 0)
                return CLI_FAILED;
        take_subject(deploy);
        if (!deploy_key_is_for_previews(key))
                return 0;
        deploy->request.adapt = adapt_to_preview;
        deploy->request.adaptation = &key->bounds;
        return deploy_key_preview_names(key, deploy->name, deploy->names) < 0 ? fleet_fail(group, "out of memory") : 0;
}

/* Compose's "up" takes services where this command takes a file, and a service often has a folder of its name. */
static void advise_on_argument(FleetGroup *group, const char *argument) {
        const bool is_word = !strpbrk(argument, "./") && !str_equals(argument, "-");
        UserFile file;
        const bool exists = user_file_look(argument, &file) == 0;
        const bool is_folder = exists && file.kind == USER_FILE_FOLDER;

        if (is_folder)
                fleet_complain(group, "the argument must be a Compose file. To deploy a folder's project, run the "
                                      "command in that folder, or name its compose.yaml");
        else if (is_word && !exists)
                fleet_complain(group, "the argument must be a Compose file");
        if (is_word && (is_folder || !exists))
                fleet_complain(group, "to deploy one service, give --only %s", argument);
}

static int run_deploy(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_(deploy_deinit) Deploy deploy = {.bundles = json_object(), .names = json_object()};
        const Option options[] = {
                OPTIONS_HEADING("Options for the project"),
                {"file", 'f', OPTION_LIST, "FILE", NULL, "a Compose file; later ones override earlier ones",
                 &deploy.request.files, NULL},
                {"name", 0, OPTION_STRING, "NAME", NULL, "name of the application (default: as in Compose)",
                 &deploy.name, NULL},
                {"project-name", 'p', OPTION_STRING, "NAME", NULL, NULL, &deploy.name, NULL},
                {"profile", 0, OPTION_LIST, "NAME", NULL, "also deploy the services of this profile",
                 &deploy.request.profiles, NULL},
                {"env-file", 0, OPTION_LIST, "FILE", NULL, "read variables from this file instead of .env",
                 &deploy.request.env_files, NULL},
                {"env", 'e', OPTION_LIST, "NAME=VALUE", NULL, "set a variable for this deploy", &deploy.variables.given,
                 NULL},
                {"only", 0, OPTION_LIST, "SERVICE", NULL, "deploy this service, and leave the others as they are",
                 &deploy.only.named, NULL},
                {"scale", 0, OPTION_LIST, "SERVICE=N", NULL, "run N instances; the cluster remembers this",
                 &deploy.scale, NULL},

                OPTIONS_HEADING("Options for images"),
                {"pull", 0, OPTION_SWITCH, NULL, NULL, "take the newest image of each tag, and newer editions",
                 &deploy.images.pull, NULL},
                {"no-cache", 0, OPTION_SWITCH, NULL, NULL, "build the images without the cache",
                 &deploy.images.no_cache, NULL},

                OPTIONS_HEADING("Options for publishing"),
                {"publish", 0, OPTION_LIST, "SERVICE:PORT=HOST[/PATH]", NULL,
                 "serve that port by HTTPS, or with =:PORT by TCP; the cluster remembers this. Options may follow "
                 "after a blank: https, "
                 "h2c, strip-prefix, hsts, proxy-protocol, passthrough",
                 &deploy.wishes[WISH_PUBLISH], NULL},
                {"redirect", 0, OPTION_LIST, "HOST=TARGET", NULL, "redirect a host name to a published one",
                 &deploy.wishes[WISH_REDIRECT], NULL},
                {"unpublish", 0, OPTION_LIST, "HOST[/PATH]", NULL, "stop serving that name, TCP port or redirect",
                 &deploy.wishes[WISH_UNPUBLISH], NULL},

                OPTIONS_HEADING("Options for data"),
                {"copy-every", 0, OPTION_STRING, "TIME", NULL,
                 "copy the data to another machine this often, such as 1h, or never; the cluster remembers this",
                 &deploy.copy_options[COPY_KEY_EVERY], NULL},
                {"copy-keep", 0, OPTION_STRING, "TIME", NULL, "keep a copy of each day for this long (default: 7d)",
                 &deploy.copy_options[COPY_KEY_KEEP], NULL},
                {"copy-pause", 0, OPTION_STRING, "TIME", NULL,
                 "pause the services for a copy at most this long (default: 10s)", &deploy.copy_options[COPY_KEY_PAUSE],
                 NULL},
                {"copy-to", 0, OPTION_STRING, "MACHINE,…", NULL,
                 "keep the copies only on these machines; \"\": on any voter", &deploy.copy_options[COPY_KEY_TO], NULL},
                {"recover-after", 0, OPTION_STRING, "TIME", NULL,
                 "start from the copy when the data's machine is away this long, such as 5min, or never; experimental",
                 &deploy.copy_options[COPY_KEY_RECOVER], NULL},
                {"mirror", 0, OPTION_STRING, "SIZE", NULL,
                 "keep each synced write on two machines, in this much room, such as 20G, or never; experimental",
                 &deploy.copy_options[COPY_KEY_MIRROR], NULL},
                APP_NO_COPY_OPTION(deploy.no_copy),
                {"delete-files", 0, OPTION_SWITCH, NULL, NULL,
                 "remove from writable folders the files that you have deleted here", &deploy.project.deletes_files,
                 NULL},
                {"takeover", 0, OPTION_STRING, "FROM", NULL,
                 "where the project's data from docker compose is: a machine's name, docker, or none",
                 &deploy.takeover.from, NULL},

                OPTIONS_HEADING("Options for the rollout"),
                APP_WAIT_OPTION(deploy.change),
                APP_NO_ROLLBACK_OPTION(deploy.change),
                {"recreate", 0, OPTION_SWITCH, NULL, NULL, "make new containers even if nothing has changed",
                 &deploy.recreate, NULL},
                {"force-recreate", 0, OPTION_SWITCH, NULL, NULL, NULL, &deploy.recreate, NULL},

                OPTIONS_HEADING("General options"),
                {"subject", 0, OPTION_STRING, "TEXT", NULL,
                 "what the list of versions shows (default: the commit's subject)", &deploy.subject, NULL},
                DRY_RUN_OPTION(true, deploy.dry),
                {"print", 0, OPTION_SWITCH, NULL, NULL, "only print the units; needs no cluster", &deploy.print, NULL},
                {"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &deploy.change.yes, NULL},
                {0},
        };
        int code;

        call->hint = "Give each of several files with -f.";
        if (!verb_read(call, options))
                return call->exit_code;
        if (group->key && take_key(group, call, &deploy) != 0)
                return CLI_FAILED;
        if (call->arguments.length > 0 && deploy.request.files.length > 0)
                return fleet_refuse(group, "give one FILE, or each of several with -f");
        if (call->arguments.length > 0) {
                advise_on_argument(group, call->arguments.items[0]);
                string_list_swap(&call->arguments, &deploy.request.files);
        }
        if (deploy.only.named.length > 0 && find_general_option(&deploy))
                return fleet_refuse(group, "--only cannot be combined with %s: that concerns the whole application",
                                    find_general_option(&deploy));
        deploy.request.name = deploy.name;
        deploy.request.supply = deploy_proxies_supply;
        deploy.request.userdata = &deploy.proxies;
        deploy.request.open_shipped = editions_open;
        deploy.request.editions = &deploy.editions;
        deploy.editions.upgrades = deploy.images.pull;
        deploy.editions.only = &deploy.only.named;
        deploy.proxies.group = deploy.print ? NULL : group;
        code = read_names(group, &deploy);
        if (code != 0)
                return code;
        code = read_copy_options(group, &deploy);
        if (code != 0)
                return code;
        if (deploy.print || deploy.dry)
                return read_and_run(group, &deploy);
        return run_and_record(group, &deploy);
}

const Verb deploy_verbs[] = {
        {"deploy", "[FILE]", "run a Compose file on the cluster", run_deploy, "deploy --scale web=3", 0},
        {0},
};

static bool only_prints(int argc, char **argv) {
        bool prints = false;

        for (int i = 1; i < argc; i++) {
                if (str_equals(argv[i], "--print"))
                        prints = true;
                else if (prints && str_starts_with(argv[i], "--print="))
                        (void)str_parse_bool(slice_from(argv[i] + strlen("--print=")), &prints);
        }
        return prints;
}

/* "deploy" is a verb of its own group. --print needs no cluster, so it must not follow a context, either. */
int deploy_main(const char *program, int argc, char **argv) {
        _cleanup_(fleet_group_deinit) FleetGroup group = {0};

        if (only_prints(argc, argv))
                return fleet_group_init(&group, program)
                               ?: verb_run(verb_call(deploy_verbs, "faering", argc, argv), &group);
        return fleet_command_main(deploy_verbs, program, argc, argv);
}
