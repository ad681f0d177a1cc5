/* "faering app remove": takes away the units, versions and images of an application, and names the data that stays. */
#include "app/deploy/event.h"
#include "base/json.h"
#include "cli/app/rollout.h"
#include "cli/app/verbs.h"
#include "cli/confirm.h"
#include "cli/fleet/volumes.h"
#include "fleetclient/names.h"

static bool is_used(const json_t *version, const char *volume) {
        const json_t *record;
        const char *service;

        json_object_foreach (json_object_get(version, "services"), service, record)
                if (json_has_text(json_object_get(record, "volumes"), volume))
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

                if ((str_starts_with(name, app->name) && name[strlen(app->name)] == '.') ||
                    json_has_text(json_object_get(app->head, "volumes"), name) || is_used(app->current, name) ||
                    is_used(app->pending, name))
                        (void)buffer_printf(to, "  %s%s%s\n", name, *json_text(volume, "machine") ? " on " : "",
                                            *json_text(volume, "machine")
                                                    ? fleet_machine_label(json_text(volume, "machine")).text
                                                    : "");
        }
        return code;
}

/* The head stays, because it has the names of the volumes. */
static int forget_versions(App *app) {
        json_t *abandoned = json_object_get(app->head, "abandoned"), *versions = json_object_get(app->head, "versions");
        json_auto_t *reset = json_pack("{s:b, s:i, s:i, s:{}, s:{}}", "removed", true, "current", 0, "pending", 0,
                                       "scale", "networks");

        if (json_array_extend(abandoned, versions) < 0 ||
            (app->pending && json_array_append(abandoned, json_object_get(app->pending, "number")) < 0) ||
            json_array_clear(versions) < 0 || json_object_update(app->head, reset) < 0)
                return app_out_of_memory(app);
        (void)json_object_del(app->head, "copies");
        (void)json_object_del(app->head, "publish");
        json_decref(take_ptr(app->current));
        json_decref(take_ptr(app->pending));
        return app_write_head(app) ?: app_prune(app);
}

int app_verb_remove(void *group, VerbCall *call) {
        bool yes = false;
        const Option options[] = {{"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &yes, NULL}, {0}};
        _cleanup_string_list_ StringList units = {0};
        _cleanup_buffer_ Buffer volumes = BUFFER_INIT;
        _cleanup_app_ App app = {0};
        Error error = ERROR_NONE;
        const json_t *entry;
        const char *unit;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = app_open_in(&app, group, call->arguments.items[0], true);
        if (code != 0)
                return code;
        code = describe_volumes(&app, &volumes);
        if (code != 0)
                return code;
        if (!yes)
                printf("This stops all services of %s, and forgets its versions and secrets. Its volumes stay.\n",
                       app.name);
        if (cli_ask("Remove it?", yes, &error) < 0)
                return fleet_fail(group, "%s", error.text);
        json_object_foreach (app.units, unit, entry)
                if (string_list_add(&units, unit) < 0)
                        return app_out_of_memory(&app);
        app_warn_if_away(&app);
        code = app_stop_units(&app, &units, true) ?: forget_versions(&app);
        if (code != 0)
                return code;
        app_record_event(&app, "removed", NULL, "was removed");
        printf("%s is removed. %s\n%s", app.name,
               buffer_length(&volumes) > 0 ? "These volumes are kept; \"faering volume remove\" deletes one:"
                                           : "It had no volumes.",
               buffer_string(&volumes) ?: "");
        return CLI_OK;
}
