/* The sentences below a plan's table: what visitors will notice, and what becomes of data and files. */
#include "app/deploy/engine.h"
#include "app/deploy/paths.h"
#include "base/human.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/app/change.h"
#include "client/fleet/names.h"

enum { NAMED_MAX = 5 };

void app_list_some(const StringList *names, Buffer *to) {
        for (size_t i = 0; i < min_of(names->length, (size_t)NAMED_MAX); i++)
                (void)buffer_printf(to, "%s%s", i > 0 ? ", " : "", names->items[i]);
        if (names->length > NAMED_MAX)
                (void)buffer_printf(to, " and %zu more", names->length - NAMED_MAX);
}

/* ---- gaps ---- */

#define START_FIRST "\"deploy: {update_config: {order: start-first}}\""
#define TO_AVOID "To avoid the gap, "

static const char *const gap_reasons[] = {
        [ORDER_STARTS_FIRST] = "no machine has room for an additional instance. " TO_AVOID
                               "free some memory, or add a machine where its ports are free",
        [ORDER_WRITES_DATA] = "two containers must not write to the same data. Only a service without such data can "
                              "start first",
        [ORDER_GLOBAL] = "each machine has one instance, and is without it for a moment. The machines take turns",
        [ORDER_APART] = "an additional instance would have to be both apart and on the machine of its group",
        [ORDER_IN_THE_WAY] = "a network, a port or the machine changes. That happens only this once",
        [ORDER_ON_BRIDGES] =
                "the application runs on the bridges of one machine. In the cluster network, a service can "
                "start first",
        [ORDER_SHARES_NAMESPACE] = "only a service with a network and processes of its own can start first",
        [ORDER_FIXED_PORT] =
                "two containers cannot have the same port of a machine. " TO_AVOID "use --publish instead of the port",
        [ORDER_FILE_SAYS_SO] = "the file says \"order: stop-first\". " TO_AVOID "write \"start-first\"",
        [ORDER_SEVERAL] = "only one instance runs. " TO_AVOID "write " START_FIRST,
        [ORDER_UNPUBLISHED] = "only a published service starts first by default. " TO_AVOID "write " START_FIRST,
        [ORDER_UNCHECKED] = "there is no health check. " TO_AVOID "add one, or write " START_FIRST,
        [ORDER_FROM_BEFORE] = "the application keeps the order that it had. " TO_AVOID "write " START_FIRST,
};

/* Several instances are replaced one by one, so the others serve meanwhile. */
static bool has_gap(const App *app, const Version *version, const Service *service, Order order) {
        unsigned running = 0;
        bool is_same = true;

        for (unsigned number = 1; number <= app_replicas(app, service); number++) {
                const Instance *instance = application_instance(&app->state, service->name, number);

                if (instance_verdict(instance, SERVICE_LASTING).kind != VERDICT_WORKS)
                        continue;
                running++;
                (void)app_has_text(app, version, service, instance, &is_same);
        }
        if (is_same || service->kind != SERVICE_LASTING)
                return false;
        if (application_is_in_the_way(&app->state, version, service->name))
                return true;
        if (running > 1 ||
            (app_replicas(app, service) > 1 && service->publish.keys.length > 0 && !service_writes_alone(service)))
                return false;
        return order != ORDER_STARTS_FIRST || string_list_contains(&app->crowded, service->name) ||
               service->ports.length > 0;
}

/* Whether the kept versions show that the service was replaced in that order before. That plan has advised on its gap. */
static bool has_had_gap(const App *app, const char *service, Order order) {
        const Head *head = &app->state.head;
        const Service *current = version_service(app->state.current, service);

        if (!app->notes || !current || string_list_contains(&app->crowded, service) ||
            application_order(&app->state, app->state.current, current) != order)
                return false;
        for (size_t i = head->versions.length; i-- > 0;) {
                _cleanup_version_ Version *version = NULL;
                Error ignored = ERROR_NONE; /* the advice is then given once more */
                const Service *other;

                if (head->versions.items[i] == head->current)
                        continue;
                if (app_load_version(app->fleet, app->name, head->versions.items[i], &version, &ignored) < 0)
                        return false;
                other = version_service(version, service);
                if (other && !str_equals(other->unit, current->unit))
                        return true;
        }
        return false;
}

/* A database must never get this advice. */
static void advise_on_uploads(const App *app, const Service *service) {
        if (service->publish.keys.length == 0 || service->has_several_writers || service->several_writers_at.length > 0)
                return;
        for (size_t i = 0; i < service->n_writes; i++)
                if (*service->writes[i].database || service->writes[i].scope == WRITE_INSTANCE)
                        return;
        app_note(app, NOTE(.kind = NOTE_ADVICE, .is_known = has_had_gap(app, service->name, ORDER_WRITES_DATA)),
                 "If %s writes only files such as uploads, and no database, it can start first with \"x-faering: "
                 "{several_writers: [VOLUME]}\".",
                 service->name);
}

static void describe_gaps(const App *app, const Version *version) {
        Buffer names[ARRAY_SIZE(gap_reasons)] = {0};
        bool is_new[ARRAY_SIZE(gap_reasons)] = {0};

        version_foreach (version, service) {
                const Order order = application_order(&app->state, version, service);
                const bool is_only_port =
                        order == ORDER_STARTS_FIRST && !string_list_contains(&app->crowded, service->name);

                if (!has_gap(app, version, service, order))
                        continue;
                if (is_only_port) {
                        app_note(app,
                                 NOTE(.kind = NOTE_INTERRUPTION, .is_known = has_had_gap(app, service->name, order)),
                                 "%s starts first, but its port %s will have a gap, since that belongs to one "
                                 "machine. " TO_AVOID "use --publish instead of the port.",
                                 service->name, service->ports.items[0]);
                        continue;
                }
                if (order == ORDER_WRITES_DATA)
                        advise_on_uploads(app, service);
                text_list(&names[order], service->name);
                if (!has_had_gap(app, service->name, order))
                        is_new[order] = true;
        }
        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
                if (buffer_length(&names[i]) > 0)
                        app_note(app, NOTE(.kind = NOTE_INTERRUPTION, .is_known = !is_new[i]),
                                 "%s will have a gap: %s.", text_of(&names[i]), gap_reasons[i]);
                buffer_deinit(&names[i]);
        }
}

/* ---- data and files ---- */

/*
 * "app remove" keeps the folder volume, but no version that says which folders were in use. So this asks the volume's home,
 * whose engine has its files in `root`. A deploy key must not ask, because the machine follows the links in the volume.
 */
static void warn_of_new_folders(const App *app, const AppPlan *plan, const char *root) {
        const AppName volume = app_folder_volume(app->name);
        const char *home = json_text(fleet_find_volume(plan->volumes, volume.text), "machine");
        _cleanup_string_list_ StringList folders = {0};
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        if (!app->state.head.is_removed || app->key || !*home || !*root)
                return;
        version_foreach (plan->version, service)
                for (size_t i = 0; service->writes_data && i < service->data.values.length; i++) {
                        const char *source = service->data.values.items[i];
                        _cleanup_buffer_ Buffer name = BUFFER_INIT, path = BUFFER_INIT;

                        if (!app_describe_place(app->name, source, &name))
                                continue;
                        (void)buffer_printf(&path, "%s/volumes/%s/_data%s", root, volume.text,
                                            source + strlen(volume.text));
                        if (app_machine_lacks_path(app, home, text_of(&path)))
                                (void)list_add_once(&folders, text_of(&name));
                }
        app_list_some(&folders, &names);
        if (folders.length > 0)
                app_note(app, NOTE(.kind = NOTE_LOSS, .script = SCRIPT_WARNING),
                         "the volume %s has data of an earlier deploy, but none for %s. If a relative path "
                         "has changed, its service does not get the old data. That data is kept",
                         volume.text, text_of(&names));
}

static bool has_source(const Version *version, const char *source) {
        version_foreach (version, service)
                if (service->writes_data && string_list_contains(&service->data.values, source))
                        return true;
        return false;
}

static void describe_folder(const App *app, const AppPlan *plan) {
        const AppName volume = app_folder_volume(app->name);
        _cleanup_string_list_ StringList folders = {0};
        _cleanup_docker_ DockerClient *engine = NULL;
        _cleanup_json_answer_ JsonAnswer info = {0};
        _cleanup_buffer_ Buffer names = BUFFER_INIT, where = BUFFER_INIT;
        Note note = {.kind = NOTE_ADVICE, .is_known = true};
        const char *machine;

        version_foreach (plan->version, service)
                for (size_t i = 0; service->writes_data && i < service->data.values.length; i++) {
                        _cleanup_buffer_ Buffer name = BUFFER_INIT;

                        if (!string_list_contains(&plan->changed, service->name) ||
                            !app_describe_place(app->name, service->data.values.items[i], &name))
                                continue;
                        (void)list_add_once(&folders, text_of(&name));
                        note.is_known &= has_source(app->state.current, service->data.values.items[i]);
                }
        if (folders.length == 0)
                return;
        machine = app_planned_home(app, plan->version, volume.text);
        engine = machine ? app_engine_try(app, machine) : NULL;
        app_list_some(&folders, &names);
        if (engine && docker_request(engine, "GET", "/info", NULL, &info) == 0)
                (void)buffer_printf(&where, " on %s, below %s/volumes/%s/_data", fleet_machine_label(machine).text,
                                    json_text(info.json, "DockerRootDir"), volume.text);
        app_note(app, note,
                 "The services use a copy of %s, and what they write does not appear here. It lies in the volume %s%s.",
                 text_of(&names), volume.text, text_of(&where));
        warn_of_new_folders(app, plan, json_text(info.json, "DockerRootDir"));
}

static void describe_deleted(const App *app, const AppPlan *plan) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        app_list_some(&plan->staying, &names);
        if (plan->staying.length > 0)
                app_advise(app,
                           "What was deleted here stays in the services' copy: %s. A deploy with --delete-files "
                           "removes such files, unless a service has changed them.",
                           text_of(&names));
}

/* An instance that a smaller scale has taken away has left its volumes, and gets them again. */
static void describe_empty(const App *app, const Service *service, json_t *volumes) {
        _cleanup_string_list_ StringList numbers = {0}, paths = {0};
        _cleanup_buffer_ Buffer who = BUFFER_INIT, where = BUFFER_INIT;

        for (unsigned number = 2; number <= app_replicas(app, service); number++)
                for (size_t i = 0; i < service->data.keys.length; i++) {
                        _cleanup_free_ char *label = str_printf("%s %u", service->name, number);
                        _cleanup_buffer_ Buffer name = BUFFER_INIT;

                        app_put_instance(service->data.values.items[i], number, &name);
                        if (!label || !strstr(service->data.values.items[i], APP_INSTANCE) ||
                            application_instance(&app->state, service->name, number)->exists ||
                            fleet_find_volume(volumes, text_of(&name)))
                                continue;
                        (void)list_add_once(&numbers, label);
                        (void)list_add_once(&paths, service->data.keys.items[i]);
                }
        app_list_some(&numbers, &who);
        app_list_some(&paths, &where);
        if (numbers.length > 0)
                app_note(app, NOTE(.kind = NOTE_RISK),
                         "%s will begin with empty data in %s: each instance has its own, and nothing is copied.",
                         text_of(&who), text_of(&where));
}

void app_describe_new_instances(const App *app, const AppPlan *plan) {
        version_foreach (plan->version, service)
                if (!service->has_same_data)
                        describe_empty(app, service, plan->volumes);
}

void app_print_remarks(App *app, const AppPlan *plan) {
        describe_gaps(app, plan->version);
        describe_folder(app, plan);
        describe_deleted(app, plan);
        app_describe_new_instances(app, plan);
}
