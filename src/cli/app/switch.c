/* Moves an application from its current version to another. The head says at each moment which two versions may have units. */
#include "app/deploy/engine.h"
#include "app/deploy/event.h"
#include "app/publish.h"
#include "base/json.h"
#include "cli/app/rollout.h"

enum { LINKS_MAX = 3 };

static bool has_number(const json_t *numbers, json_int_t number) {
        for (size_t i = 0; i < json_array_size(numbers); i++)
                if (json_integer_value(json_array_get(numbers, i)) == number)
                        return true;
        return false;
}

bool app_keeps_version(const App *app, json_int_t number) {
        return has_number(json_object_get(app->head, "versions"), number);
}

/* A pending version that never became current is abandoned, and app_prune() removes it. */
static int set_pending(App *app, json_t *version) {
        const json_int_t old = json_int(app->head, "pending"), new = json_int(version, "number");

        if (old > 0 && old != new && !app_keeps_version(app, old) &&
            json_array_append_new(json_object_get(app->head, "abandoned"), json_integer(old)) < 0)
                return app_out_of_memory(app);
        json_incref(version);
        json_decref(app->pending);
        app->pending = version;
        return json_object_set_new(app->head, "pending", json_integer(new)) < 0 ? app_out_of_memory(app) : 0;
}

/* Other applications look into the head for the names that are taken, and for the networks that they join. */
static int claim_names(App *app, const json_t *version) {
        const json_t *record;
        const char *name;

        json_object_foreach (json_object_get(version, "services"), name, record)
                for (size_t i = 0; i < json_array_size(json_object_get(record, "ownVolumes")); i++)
                        if (app_list_add(json_object_get(app->head, "volumes"),
                                         json_item(json_object_get(record, "ownVolumes"), i)) < 0)
                                return app_out_of_memory(app);
        (void)json_object_del(app->head, "removed");
        return json_object_set(app->head, "networks", json_object_get(version, "networks")) < 0 ? app_out_of_memory(app)
                                                                                                : 0;
}

static int begin(App *app, json_t *version) {
        const json_int_t number = json_int(version, "number");
        int code = number > json_int(app->head, "last") ? app_write_version(app, version) : 0;

        if (code == 0 &&
            json_object_set_new(app->head, "last", json_integer(max_of(number, json_int(app->head, "last")))) < 0)
                return app_out_of_memory(app);
        if (code != 0)
                return code;
        code = set_pending(app, version);
        if (code != 0)
                return code;
        code = claim_names(app, version);
        if (code != 0)
                return code;
        return app_write_head(app);
}

static int make_current(App *app, json_t *version) {
        const json_int_t number = json_int(version, "number");
        int code;

        if ((!app_keeps_version(app, number) &&
             json_array_append_new(json_object_get(app->head, "versions"), json_integer(number)) < 0) ||
            json_object_set_new(app->head, "current", json_integer(number)) < 0)
                return app_out_of_memory(app);
        json_incref(version);
        json_decref(app->current);
        app->current = version;
        code = set_pending(app, NULL);
        if (code != 0)
                return code;
        code = claim_names(app, version);
        if (code != 0)
                return code;
        return app_write_head(app);
}

/* The container of a service that has merged files says which of them had changed on both sides. */
static void name_conflicts(App *app, const json_t *version, const json_t *before) {
        _cleanup_docker_ DockerClient *engine = NULL; /* all users of that volume are on one machine */
        const json_t *record;
        const char *service;

        json_object_foreach (json_object_get(version, "services"), service, record) {
                _cleanup_json_answer_ JsonAnswer answer = {0};
                const char *machine = app_machine_of(app, service, 1);
                Slice rest, path;

                if (!*machine ||
                    !json_has_text(json_object_get(record, "volumes"), app_folder_volume(app->name).text) ||
                    str_equals(json_text(record, "bundle"), json_text(app_service(before, service), "bundle")))
                        continue;
                engine = engine ?: app_engine_try(app, machine);
                if (!engine ||
                    docker_ask_about(engine, "GET", "containers", app_container_name(app->name, service, 1).text,
                                     "/json", NULL, &answer) != 0)
                        return;
                rest = slice_from(docker_label(answer.json, APP_CONFLICTS_LABEL));
                while (slice_split(&rest, '\n', &path) && path.length > 0) {
                        const size_t skip = strncmp(path.data, "project/", 8) == 0 ? 8 : 0;

                        ui_complain(app->ui, "warning: %.*s has changed both here and on %s, where it stays as it is",
                                    (int)(path.length - skip), path.data + skip, machine);
                }
        }
}

static void print_running(const App *app, const json_t *version) {
        const json_t *order = json_object_get(version, "order");
        json_auto_t *names = json_object(), *machines = json_array();
        _cleanup_buffer_ Buffer places = BUFFER_INIT;
        const json_t *service;
        const char *name;
        size_t count = 0;

        printf("%s is running", app->name);
        (void)app_publish_list(version, names);
        json_object_foreach (names, name, service)
                printf("%shttps://%s", count++ > 0 ? ", " : ": ", name);
        for (size_t i = json_array_size(order); i-- > 0 && count < LINKS_MAX;) {
                const json_t *link =
                        json_array_get(json_object_get(app_service(version, json_item(order, i)), "links"), 0);
                const char *address = json_text(
                        json_object_get(app->units, app_unit_name(app->name, json_item(order, i), 1, "service").text),
                        "address");
                const bool is_ipv6 = strchr(address, ':');

                if (link && *address)
                        printf("%s%s://%s%s%s:%lld", count++ > 0 ? ", " : ": ", json_text(link, "scheme"),
                               is_ipv6 ? "[" : "", address, is_ipv6 ? "]" : "", (long long)json_int(link, "port"));
        }
        (void)app_machines(app, machines);
        app_name_machines(machines, &places);
        if (count == 0 && buffer_length(&places) > 0)
                printf(" on %s", buffer_string(&places) ?: "");
        printf("\n");
}

static int go_back(App *app, json_t *scale) {
        AppChange undo = {.version = app->current, .earlier = app->pending, .is_undo = true};
        const long long number = json_int(app->current, "number");
        int code;

        printf("Going back to version %lld\n", number);
        (void)json_object_del(app->head, "copies");
        (void)json_object_del(app->head, "publish");
        if (json_object_set(app->head, "scale", scale) < 0 ||
            (app->publish_before && json_object_set(app->head, "publish", app->publish_before) < 0) ||
            (app->copies_before && json_object_set(app->head, "copies", app->copies_before) < 0))
                return app_out_of_memory(app);
        code = app_apply(app, &undo);
        if (!undo.is_applied)
                return ui_fail(app->ui,
                               "version %lld of %s has not come back. \"faering app ps %s\" shows its state, and "
                               "\"faering app rollback %s\" tries again",
                               number, app->name, app->name, app->name);
        app_record_event(app, "rolled-back", "the change has failed", "was rolled back to version %lld", number);
        if (make_current(app, app->current) == 0 && app_prune(app) == 0)
                ui_complain(app->ui, "the change has failed, and %s %s version %lld again", app->name,
                            code == 0 ? "runs" : "has", number);
        return CLI_FAILED;
}

static void record_success(App *app, const AppChange *change, const json_t *before, bool has_options) {
        const long long number = json_int(change->version, "number"), earlier = json_int(before, "number");
        _cleanup_buffer_ Buffer scaled = BUFFER_INIT;
        const json_t *record;
        const char *service;

        json_object_foreach (json_object_get(change->version, "services"), service, record) {
                const json_t *was = json_object_get(app->scale_before, service);
                const json_t *is = json_object_get(json_object_get(app->head, "scale"), service);

                if (was != is && !json_equal(was, is))
                        (void)buffer_printf(&scaled, " %s=%u", service, app_replicas(app, change->version, service));
        }
        if (!before)
                app_record_event(app, "started", NULL, "was deployed as version %lld", number);
        else if (number < earlier || change->is_undo)
                app_record_event(app, "rolled-back", NULL, "was rolled back to version %lld", number);
        else if (number > earlier)
                app_record_event(app, "updated", NULL, "was updated from version %lld to %lld", earlier, number);
        else if (buffer_length(&scaled) > 0)
                app_record_event(app, "scaled", NULL, "was scaled to%s", buffer_string(&scaled) ?: "");
        else if (has_options)
                app_record_event(app, "updated", NULL, "got new options for version %lld", number);
        else if (change->touched > 0)
                app_record_event(app, "started", NULL, "was deployed again as version %lld", number);
}

int app_switch(App *app, json_t *version, AppChange *change) {
        json_auto_t *before = json_incref(app->current), *scale = json_incref(app->scale_before);
        const bool is_new = version != app->current || app->pending;
        const json_t *copies = json_object_get(app->head, "copies");
        const json_t *publish = json_object_get(app->head, "publish");
        const bool has_options = !json_equal(scale, json_object_get(app->head, "scale")) ||
                                 ((publish || app->publish_before) && !json_equal(publish, app->publish_before)) ||
                                 (copies && !json_equal(copies, app->copies_before));
        const bool copies_begin = app_copies_begin(app, version);
        json_auto_t *interrupted = json_incref(app->pending);
        int code;

        change->version = version;
        change->earlier = interrupted ?: before;
        change->is_undo =
                version == before && interrupted && json_int(interrupted, "number") != json_int(version, "number");
        code = (is_new || has_options ? begin(app, version) : 0) ?: app_apply(app, change);
        if (change->has_failed)
                app_record_event(app, "failed", app_explain_failure(app, version).text, "failed with version %lld",
                                 (long long)json_int(version, "number"));
        if (change->has_failed && before && (version != before || has_options))
                return go_back(app, scale);
        if (change->has_failed && !before)
                ui_complain(
                        app->ui,
                        "%s is not complete. What has started stays for you to look at: correct the cause and deploy "
                        "again, or run \"faering app remove %s\"",
                        app->name, app->name);
        if (!change->is_applied && !change->has_failed && change->touched > 0)
                ui_complain(app->ui,
                            "the change of %s is not complete. The cluster finishes or undoes the step under way; "
                            "run the same command again to continue",
                            app->name);
        if (!change->is_applied)
                return CLI_FAILED;
        if (app->pending && make_current(app, version) != 0)
                return CLI_FAILED;
        record_success(app, change, before, has_options);
        name_conflicts(app, version, before);
        if ((before ? change->touched > 0 : json_int(version, "number") > 1) && app_prune(app) != 0)
                return CLI_FAILED;
        if (code == 0)
                print_running(app, version);
        if (code == 0 && copies_begin)
                app_report_first_copy(app);
        return code;
}
