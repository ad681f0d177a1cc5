/* "faering app remove": takes away the units, versions and images of an application, and names or deletes its data. */
#include "app/deploy/event.h"
#include "base/app-keys.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/app/change.h"
#include "cli/app/naming.h"
#include "cli/app/own-volumes.h"
#include "cli/app/previews.h"
#include "cli/app/verbs.h"
#include "cli/confirm.h"
#include "cli/fleet/volumes.h"
#include "client/fleet/names.h"

static bool is_used(const Version *version, const char *volume) {
        version_foreach (version, service)
                if (string_list_contains(&service->volumes, volume))
                        return true;
        return false;
}

/* Also those of services and instances that earlier versions had. */
static int describe_volumes(App *app, Buffer *to) {
        json_auto_t *all = NULL;
        const json_t *volume;
        size_t i;
        int code = fleet_get_volumes(app_group(app), &all);

        json_array_foreach (json_object_get(all, "volumes"), i, volume) {
                const char *name = json_text(volume, "name");

                if (application_names_volume(&app->state, name) || is_used(app->state.current, name) ||
                    is_used(app->state.pending, name))
                        (void)buffer_printf(to, "  %s%s%s\n", name, *json_text(volume, "machine") ? " on " : "",
                                            *json_text(volume, "machine")
                                                    ? fleet_machine_label(json_text(volume, "machine")).text
                                                    : "");
        }
        return code;
}

static int find_keys(const App *app, bool *ret) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int code = app_request(app, "GET", NULL, &answer, APP_KEYS_ROUTE);

        *ret = json_find(json_object_get(answer.json, "records"), "name", app->name);
        return code;
}

/* The head stays, because it has the names of the volumes, and says which project they belong to. */
static int forget_versions(App *app) {
        Head *head = &app->state.head;
        const Origin origin = head->options.origin;

        for (size_t i = 0; i < head->versions.length; i++)
                if (numbers_add(&head->abandoned, head->versions.items[i]) < 0)
                        return app_out_of_memory(app);
        if (head->pending > 0 && numbers_add(&head->abandoned, head->pending) < 0)
                return app_out_of_memory(app);
        head->options.origin = (Origin){0};
        app_options_deinit(&head->options);
        head->options.origin = origin;
        change_deinit(&head->change);
        json_decref(take_ptr(head->networks));
        head->versions.length = head->current = head->pending = head->granted = 0;
        head->is_removed = true;
        app->state.current = version_unref(app->state.current);
        app->state.pending = version_unref(app->state.pending);
        return app_write_head(app) != 0 ? CLI_FAILED : app_prune(app);
}

/* The cluster does not know the volumes of a global service. */
static bool has_data_on_each_machine(const Service *service) {
        return service->is_global && service->data.keys.length > 0;
}

static void begin_plan(App *app, const char *more, bool yes) {
        app_begin_plan(app);
        if (!yes)
                app_note(app, NOTE(.kind = NOTE_LOSS),
                         "This stops all services of %s, and forgets its versions, images and secrets.%s", app->name,
                         more);
}

int app_take_down(App *app, bool yes) {
        AppChange change = {.request = {.verb = CHANGE_REMOVE, .version = application_latest(&app->state)}, .yes = yes};

        app_warn_if_away(app);
        if (app_disallow_all(app) != 0 || (change.request.version && app_drive(app, &change) != 0))
                return CLI_FAILED;
        return forget_versions(app);
}

static int ask_and_remove(App *app, const char *question, bool yes) {
        Error error = ERROR_NONE;

        version_foreach (application_latest(&app->state), service)
                if (has_data_on_each_machine(service))
                        app_advise(app,
                                   "The data of %s stays on each machine, where \"docker volume rm\" deletes a volume.",
                                   service->name);
        app_end_plan(app);
        if (cli_ask(question, yes, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if (app_take_down(app, yes) != 0)
                return CLI_FAILED;
        app_record_event(app, "removed", NULL, "was removed");
        return 0;
}

static int keep_keys_and_variables(App *app, bool has_keys) {
        if (has_keys)
                printf("Its keys in the store are kept; \"faering store rm --recursive " APP_KEYS_DIRECTORY
                       "/%s\" deletes them.\n",
                       app->name);
        return app_leave_variables(app, false);
}

int app_remove(App *app, bool yes) {
        _cleanup_buffer_ Buffer volumes = BUFFER_INIT;
        const char *none = "It had no volumes.";
        bool has_keys;

        version_foreach (application_latest(&app->state), service)
                if (has_data_on_each_machine(service))
                        none = "It had no other volumes.";
        if (describe_volumes(app, &volumes) != 0 || find_keys(app, &has_keys) != 0)
                return CLI_FAILED;
        begin_plan(app, " Its volumes stay.", yes);
        if (ask_and_remove(app, "Remove it?", yes) != 0)
                return CLI_FAILED;
        printf("%s is removed. %s\n%s", app->name,
               buffer_length(&volumes) > 0 ? "These volumes are kept; \"faering volume remove\" deletes one:" : none,
               buffer_string(&volumes) ?: "");
        if (head_is_preview(&app->state.head))
                printf("It is a preview, so all that is kept will be deleted when it expires.\n");
        return keep_keys_and_variables(app, has_keys);
}

static int remove_with_volumes(App *app, OwnFate fate, bool yes) {
        _cleanup_(own_volumes_deinit) OwnVolumes own = {.fate = fate, .facts = BUFFER_INIT};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        bool has_keys;

        if (own_volumes_find(app, &own) != 0 || find_keys(app, &has_keys) != 0)
                return CLI_FAILED;
        begin_plan(app, "", yes);
        app_note(app, NOTE(.kind = own.names.length > 0 && fate == OWN_DELETED ? NOTE_LOSS : NOTE_ADVICE), "%s",
                 text_of(&own.facts));
        for (size_t i = 0; i < own.staying.length; i++)
                app_advise(app, "%s", own.staying.items[i]);
        if (has_keys && fate == OWN_DELETED)
                app_note(app, NOTE(.kind = NOTE_LOSS),
                         "Its keys in the store, below " APP_KEYS_DIRECTORY "/%s, are deleted.", app->name);
        if (ask_and_remove(app, "Remove it with that data?", yes) != 0)
                return CLI_FAILED;
        printf("%s is removed.\n", app->name);
        if (own_volumes_remove(app, &own) != 0)
                return CLI_FAILED;
        if (fate == OWN_SET_ASIDE)
                return keep_keys_and_variables(app, has_keys);
        if (has_keys && app_request(app, "DELETE", NULL, &answer, APP_KEYS_ROUTE "/%s", app->name) != 0)
                return CLI_FAILED;
        return app_leave_variables(app, true);
}

static int remove_preview(App *app, bool yes) {
        Error error = ERROR_NONE;

        begin_plan(app, " It is a preview, and all of its data and variables are deleted.", yes);
        app_end_plan(app);
        if (cli_ask("Remove it with its data?", yes, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        return app_end_preview(app, NULL);
}

/* A preview can be removed also while it has no version. */
static int open_for_removal(App *app, FleetGroup *group, const char *name) {
        _cleanup_app_ App look = app_of_group(group, name);

        if (app_read(&look, false) != 0)
                return CLI_FAILED;
        if (!head_is_preview(&look.state.head))
                return app_open_in(app, group, name, true);
        *app = app_of_group(group, name);
        if (app_lock(app) != 0 || app_read(app, false) != 0)
                return CLI_FAILED;
        return head_is_preview(&app->state.head)
                       ? 0
                       : ui_fail(app->ui, "%s is no longer a preview. Nothing was changed", name);
}

int app_verb_remove(void *group, VerbCall *call) {
        bool yes = false, with_volumes = false;
        const Option options[] = {
                {"volumes", 'v', OPTION_SWITCH, NULL, NULL,
                 "also delete its own volumes, with their copies, and its keys in the store", &with_volumes, NULL},
                {"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &yes, NULL},
                {0},
        };
        _cleanup_app_ App app = {0};
        OwnFate fate;

        if (!verb_read_options(call, options))
                return call->exit_code;
        /* The name may be a variable of the shell that was not set, and with --yes nobody notices. */
        fate = yes && call->arguments.length == 0 ? OWN_SET_ASIDE : OWN_DELETED;
        if (!app_complete_arguments(group, call, (AppUse){.changes = true}))
                return call->exit_code;
        if (deploy_key_is_for_previews(((FleetGroup *)group)->key))
                return app_remove_own_preview(group, call->arguments.items[0]);
        if (open_for_removal(&app, group, call->arguments.items[0]) != 0)
                return CLI_FAILED;
        if (with_volumes && fate == OWN_DELETED && head_is_preview(&app.state.head))
                return remove_preview(&app, yes);
        return with_volumes ? remove_with_volumes(&app, fate, yes) : app_remove(&app, yes);
}
