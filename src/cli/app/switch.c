/* Moves an application from its current version to another, and says how that has ended. */
#include "app/deploy/confine.h"
#include "app/deploy/event.h"
#include "app/deploy/supply.h"
#include "app/deploy/writers-files.h"
#include "app/deploy/writers.h"
#include "app/draft/publish.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/app/attempt.h"
#include "cli/app/change.h"
#include "cli/app/conflicts.h"
#include "cli/app/tcp-ports.h"
#include "client/fleet/names.h"

enum { LINKS_MAX = 3, RECENT_KILL_SEC = 600 };

/* What was true before the switch. */
typedef struct Before {
        Version *version;
        AppOptions options;
        bool has_options;  /* the switch brings others */
        bool is_undo;      /* it takes back a change that had not ended well */
        bool copies_begin; /* it is the first to ask for copies */
        bool has_mirrors;  /* before or after */
        unsigned restores; /* of AppChange */
} Before;

static void before_deinit(Before *before) {
        (void)version_unref(before->version);
        app_options_deinit(&before->options);
}

static void print_running(const App *app, const StringList *unserved) {
        const Version *version = app->state.current;
        _cleanup_string_list_ StringList machines = {0};
        _cleanup_buffer_ Buffer places = BUFFER_INIT;
        _cleanup_pairs_ Pairs names = {0};
        size_t count = 0, instances = 0;

        version_foreach (version, service)
                instances += app_replicas(app, service);
        if (instances == 0) {
                printf("%s has no instances\n", app->name);
                return;
        }
        printf("%s is running", app->name);
        (void)app_publish_list(version, &names);
        for (size_t i = 0; i < names.keys.length; i++)
                if (!string_list_contains(unserved, names.keys.items[i]))
                        printf("%s%s%s", count++ > 0 ? ", " : ": ", app_publish_prefix(names.keys.items[i]),
                               app_publish_shown(names.keys.items[i]));
        for (size_t i = version->n_services; i-- > 0 && count < LINKS_MAX;) {
                const Service *service = version->services[i];
                const char *address = application_instance(&app->state, service->name, 1)->address;
                const bool is_ipv6 = strchr(address, ':');

                if (service->link_port > 0 && *address)
                        printf("%s%s://%s%s%s:%u", count++ > 0 ? ", " : ": ", service->link_is_https ? "https" : "http",
                               is_ipv6 ? "[" : "", address, is_ipv6 ? "]" : "", service->link_port);
        }
        (void)app_machines(app, &machines);
        app_name_machines(&machines, &places);
        if (count == 0 && buffer_length(&places) > 0)
                printf(" on %s", text_of(&places));
        printf("\n");
}

static void list_scaled(const App *app, const Before *before, Buffer *to) {
        version_foreach (app->state.current, service) {
                const ScaleOption *was = app_options_scale(&before->options, service->name);
                const ScaleOption *is = app_options_scale(&app->state.head.options, service->name);

                if (was != is && (!was || !is || was->replicas != is->replicas || was->instead != is->instead))
                        (void)buffer_printf(to, " %s=%u", service->name, app_replicas(app, service));
        }
}

static void record_success(App *app, const Before *before, size_t touched) {
        const unsigned number = app->state.current->number, earlier = version_number(before->version);
        _cleanup_buffer_ Buffer scaled = BUFFER_INIT, described = BUFFER_INIT;
        const char *commit = version_mention_commit(app->state.current, &described);

        list_scaled(app, before, &scaled);
        if (earlier == 0)
                app_record_event(app, "started", NULL, "was deployed as version %u%s", number, commit);
        else if (before->restores > 0 && number > earlier)
                app_record_event(app, "rolled-back", NULL,
                                 "was rolled back to version %u%s with today's variables, as version %u",
                                 before->restores, commit, number);
        else if (number < earlier || before->is_undo)
                app_record_event(app, "rolled-back", NULL, "was rolled back to version %u%s", number, commit);
        else if (number > earlier)
                app_record_event(app, "updated", NULL, "was updated from version %u to %u%s", earlier, number, commit);
        else if (buffer_length(&scaled) > 0)
                app_record_event(app, "scaled", NULL, "was scaled to%s", text_of(&scaled));
        else if (before->has_options)
                app_record_event(app, "updated", NULL, "got new options for version %u", number);
        else if (touched > 0)
                app_record_event(app, "started", NULL, "was deployed again as version %u", number);
}

static int report_failure(const App *app) {
        const Head *head = &app->state.head;
        const char *name = app->name;

        if (head->current == 0)
                return ui_fail(app->ui,
                               "%s is not complete. What has started stays for you to look at: correct the cause and "
                               "deploy again, or run \"faering app remove %s\"",
                               name, name);
        if (head->change.goes_back)
                return ui_fail(app->ui,
                               "version %u of %s has not come back. \"faering app ps %s\" shows its state, and "
                               "\"faering app rollback %s\" tries again",
                               head->current, name, name, name);
        if (head->pending > 0)
                return ui_fail(
                        app->ui,
                        "the change has failed, and is left as it is. \"faering app resume %s\" goes on with it, "
                        "and \"faering app rollback %s %u\" goes back",
                        name, name, head->current);
        return CLI_FAILED;
}

static int report_undoing(App *app, bool is_well) {
        const unsigned number = app->state.head.current;

        app_record_event(app, "rolled-back", "the change has failed", "was rolled back to version %u", number);
        if (app_prune(app) == 0)
                ui_complain(app->ui, "the change has failed, and %s %s version %u again", app->name,
                            is_well ? "runs" : "has", number);
        return CLI_FAILED;
}

/* A service can pass its health check although one of its workers has not survived the start. */
static void warn_of_memory_kills(const App *app) {
        const uint64_t now = (uint64_t)clock_wall() / USEC_PER_SEC;

        instances_foreach (&app->state.instances, instance)
                if (instance->state.memory_kills > 0 && instance->state.memory_killed + RECENT_KILL_SEC > now)
                        ui_complain(app->ui,
                                    "warning: the kernel has just killed a process of %s on %s for lack of memory. "
                                    "\"faering status\" says what to do",
                                    instance->service.text, fleet_machine_label(instance->machine).text);
}

static int report_success(App *app, const Before *before, const RolloutStep *result) {
        _cleanup_string_list_ StringList unserved = {0};
        int code;

        record_success(app, before, result->touched);
        version_foreach (app->state.current, service)
                app_name_conflicts(app, before->version, service, application_instance(&app->state, service->name, 1));
        if ((before->version ? result->touched > 0 || before->is_undo : app->state.head.current > 1) &&
            app_prune(app) != 0)
                return CLI_FAILED;
        if (!result->is_well && result->touched > 0)
                ui_complain(app->ui,
                            "the change is complete, and what has changed works. But not all services of %s do",
                            app->name);
        if (!result->is_well || result->has_lost_jobs)
                return CLI_FAILED;
        code = app_await_ports(app, before->version, &unserved);
        if (app_warn_of_obstacles(app, &unserved) != 0)
                return CLI_FAILED;
        warn_of_memory_kills(app);
        print_running(app, &unserved);
        if ((before->has_mirrors || app_mirrors_are_changing(app)) && app_await_mirrors(app) != 0)
                return CLI_FAILED;
        if (before->copies_begin)
                app_report_first_copy(app);
        return code;
}

Version *app_choose_version(App *app, Version *drafted, const char *folder, const Commit *commit) {
        _cleanup_free_ char *user = app_user(app);

        if (version_has_same_services(drafted, app->state.current))
                return app->state.current;
        if (version_has_same_services(drafted, app->state.pending))
                return app->state.pending;
        drafted->number = app->state.head.last + 1;
        drafted->previous = app->state.head.current;
        drafted->commit = *commit;
        drafted->time = clock_wall() / (WallUsec)USEC_PER_SEC;
        if (!user || keep_text(&drafted->room, user, &drafted->by) < 0 ||
            keep_text(&drafted->room, folder, &drafted->folder) < 0)
                return NULL;
        return drafted;
}

static int run_switch(App *app, AppChange *change) {
        const Head *head = &app->state.head;
        const Version *version = change->request.version;
        _cleanup_(before_deinit) Before before = {
                .version = version_ref(app->state.current),
                .has_options = !app_options_equal(&head->options, &head->before, true),
                .is_undo = version->number == head->current && head->pending > 0 && head->pending != head->current,
                .restores = change->restores,
                .copies_begin = app_copies_begin(app, version),
                .has_mirrors = app_has_mirrors(app, version)};

        if (app_options_copy(&before.options, &head->before) < 0)
                return app_out_of_memory(app);
        change->request.crowded = &app->crowded;
        change->request.image_holders = &app->image_holders;
        if (!change->request.homes)
                change->request.homes = &app->pins;
        if (app_supply_version(app, version, change->request.verb == CHANGE_ROLLBACK) != 0)
                return CLI_FAILED;
        app_keep_databases_alone(app, version, OVERLAP_QUIET); /* the plan may be old, or another command's */
        /* Another application may have been deployed while the plan waited for an answer. */
        if (!change->is_resumed && app_claim_writers(app, version) != 0)
                return CLI_FAILED;
        if (app_drive(app, change) != 0)
                return CLI_FAILED;
        if (change->result.outcome != ROLLOUT_APPLIED || !change->result.is_well)
                app_warn_of_tunnel(app, version);
        if (change->result.outcome == ROLLOUT_FAILED)
                return report_failure(app);
        if (change->result.outcome == ROLLOUT_UNDONE)
                return report_undoing(app, change->result.is_well);
        if (!app->key && !change->keeps_grant && change->request.verb != CHANGE_SCALE &&
            app_grant_current(app, change->is_resumed) != 0)
                return CLI_FAILED;
        return report_success(app, &before, &change->result);
}

/* "faering deploy" keeps its own record, which has more of its output. */
int app_switch(App *app, AppChange *change) {
        _cleanup_version_ Version *version = version_ref(change->request.version); /* an undoing may release it */
        const ChangeVerb verb = change->request.verb;
        const bool records = verb != CHANGE_SCALE && attempt_begin();
        const int code = run_switch(app, change);

        if (records && code != 0)
                attempt_record(app, verb, version, &version->commit);
        else if (records)
                attempt_forget();
        return code;
}
