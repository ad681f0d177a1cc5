/* load, start, stop, unload, restart, destroy: what is wanted changes, and is waited for. */

#include "base/json.h"
#include "base/own-units.h"
#include "cli/confirm.h"
#include "cli/fleet/dry-run.h"
#include "cli/fleet/programs.h"
#include "cli/fleet/started.h"
#include "cli/fleet/volumes.h"
#include "client/fleet/batch.h"

typedef struct ChangeVerb {
        const char *name;
        const char *desired;
        bool submits;
        const char *what; /* in front of a refusal */
        const char *done; /* printed on stderr at the end, or NULL */
} ChangeVerb;

static const ChangeVerb change_load = {"load", "loaded", true, "Error loading units", NULL};
static const ChangeVerb change_start = {"start", "launched", true, "Error starting units", NULL};
static const ChangeVerb change_stop = {"stop", "loaded", false, "Error stopping units", "Successfully stopped units"};
static const ChangeVerb change_unload = {"unload", "inactive", false, "Error unloading units",
                                         "Successfully unloaded units"};

/* The units that are to be changed, by names that need not be files: of each its state as it is, in `units`. With one that is not
 * known, *ret_missing is the exit code for the end; it is that of this as well if none is known. */
static int known_units(FleetLook *look, const StringList *arguments, StringList *names, json_t *units, int *ret_missing) {
        _cleanup_buffer_ Buffer unknown = BUFFER_INIT;

        for (size_t i = 0; i < arguments->length; i++) {
                _cleanup_free_ char *name = NULL;
                Error error = ERROR_NONE;
                json_t *unit = NULL;
                int code;

                if (unit_name_mangle(arguments->items[i], &name, &error) < 0)
                        return fleet_refuse(look->group, "%s", error.text);
                if (string_list_contains(names, name)) /* named twice */
                        continue;
                code = fleet_look_unit(look, name, &unit);
                if (code != 0)
                        return code;
                if (!unit)
                        (void)buffer_printf(&unknown, " %s", name);
                else if (string_list_add(names, name) < 0 || json_array_append_new(units, unit) < 0)
                        return CLI_FAILED;
        }
        if (buffer_length(&unknown) == 0)
                return 0;
        fleet_complain_either(look->group, "Units not found in registry:%s", "the cluster does not have these units:%s",
                              buffer_string(&unknown) ?: "");
        *ret_missing = CLI_FAILED;
        return names->length > 0 ? 0 : CLI_FAILED;
}

static bool is_wanted(json_t *unit, const char *desired) {
        return str_equals(json_text(unit, "desiredState"), desired);
}

/* What need be neither asked nor waited for. Global units have no state of their own; of these start and load are said once. */
static bool has_reached(const ChangeVerb *change, json_t *unit, const FleetWaiting *waiting) {
        const char *current = json_string_value(json_object_get(unit, "currentState"));

        if (!is_wanted(unit, change->desired))
                return false;
        return current && !(change->submits && waiting->no_block) ? str_equals(current, change->desired) : change->submits;
}

/* Asks for `desired` of each unit that has not reached it, then waits for these; their names remain in `names`. */
static int change_units(FleetLook *look, const ChangeVerb *change, StringList *names, const FleetWaiting *waiting) {
        _cleanup_string_list_ StringList changed = {0}, global = {0}, with_volumes = {0};
        _cleanup_fleet_batch_ FleetBatch *batch = fleet_batch_new(&look->group->client, change->what, "PUT");
        _cleanup_free_ char *body = fleet_desired_body(change->desired);
        int code = batch && body ? 0 : CLI_FAILED;

        for (size_t i = 0; code == 0 && i < names->length; i++) {
                json_t *unit = NULL;

                code = fleet_look_unit(look, names->items[i], &unit);
                if (code == 0 && !(unit && has_reached(change, unit, waiting))) {
                        if (string_list_add(&changed, names->items[i]) < 0 ||
                            (unit && fleet_unit_is_global(unit) && string_list_add(&global, names->items[i]) < 0) ||
                            (change->submits && fleet_unit_has_volumes(unit) && string_list_add(&with_volumes, names->items[i]) < 0))
                                code = CLI_FAILED;
                        else
                                code = fleet_check(look->group, fleet_batch_add(batch, names->items[i], body));
                }
                json_decref(unit);
        }
        if (code == 0)
                code = fleet_check(look->group, fleet_batch_run(batch, &look->group->error));
        for (size_t i = 0; code == 0 && !waiting->no_block && i < with_volumes.length; i++)
                code = fleet_wait_volumes(look->group, with_volumes.items[i], waiting);
        fleet_look_again(look);
        for (size_t i = 0; code == 0 && waiting->no_block && i < changed.length; i++)
                printf("Triggered %sunit %s %s\n", string_list_contains(&global, changed.items[i]) ? "global " : "", changed.items[i],
                       change->name);
        for (size_t i = 0; code == 0 && !waiting->no_block && i < changed.length; i++)
                code = fleet_wait_state(look, changed.items[i], change->desired, change->name, waiting);
        string_list_deinit(names);
        *names = changed;
        changed = (StringList){0};
        return code;
}

/* The units that were asked; of `units` (called `names`) it is known which are global. */
static void print_done(const char *done, const StringList *names, json_t *units, const StringList *asked) {
        bool first = true;
        size_t next = 0;

        (void)fflush(stdout);
        (void)fprintf(stderr, "%s [", done);
        for (size_t i = 0; i < names->length && next < asked->length; i++) {
                if (!str_equals(names->items[i], asked->items[next])) /* they are in one order */
                        continue;
                next++;
                if (!fleet_unit_is_global(json_array_get(units, i))) {
                        (void)fprintf(stderr, "%s%s", first ? "" : " ", names->items[i]);
                        first = false;
                }
        }
        (void)fprintf(stderr, "].\n");
}

static int wait_active(FleetLook *look, const StringList *names) {
        int code = 0;

        for (size_t i = 0; code == 0 && i < names->length; i++)
                code = fleet_wait_active(look, names->items[i]);
        return code == 0 && names->length > 0 ? fleet_check_settled(look, names) : code;
}

/* Of the texts that the cluster has, so also of units without a local file. */
static int warn_of_units(FleetLook *look, const StringList *names, bool of_programs) {
        _cleanup_string_list_ StringList told = {0}, programs = {0};

        for (size_t i = 0; i < names->length; i++) {
                json_auto_t *unit = NULL;
                int code = fleet_look_unit(look, names->items[i], &unit);

                if (code != 0)
                        return code;
                if (unit)
                        fleet_warn_of_data(look->group, unit, &told);
                if (unit && of_programs)
                        fleet_warn_of_programs(look, unit, &programs);
        }
        return 0;
}

/* load and start. */
static int run_submitting(FleetGroup *group, const ChangeVerb *change, VerbCall *call) {
        _cleanup_string_list_ StringList names = {0}, changed = {0};
        _cleanup_fleet_look_ FleetLook look = {0};
        FleetWaiting waiting = {0};
        bool replace = false, no_lint = false, unused = false, stuck = false, dry = false;
        const Option options[] = {FLEET_WAITING_OPTIONS(waiting),
                                  {"replace", 0, OPTION_SWITCH, NULL, NULL,
                                   "replace units that the cluster already has with these files", &replace, NULL},
                                  FLEET_LINT_OPTION(no_lint),
                                  {"yes", 0, OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &waiting.yes, NULL},
                                  {"sign", 0, OPTION_SWITCH, NULL, NULL, NULL, &unused, NULL},
                                  DRY_RUN_OPTION(!group->old && change == &change_start, dry),
                                  {0}};
        int code = 0;

        if (!verb_read(call, options))
                return call->exit_code;
        if (waiting.yes && waiting.no_block)
                return fleet_refuse(group, "--yes cannot be combined with --no-block: a question about a volume comes up only while waiting");
        if (dry && replace)
                return dry_run_refuse(group, "--replace", "\"faering fleet plan --replace\" shows where the new files would run");
        look = fleet_look(group, call->arguments.length);
        if (!no_lint)
                code = fleet_lint_before(&look, &call->arguments, replace, true);
        if (code == 0 && dry)
                return dry_run_start(&look, &call->arguments);
        if (code == 0)
                code = fleet_submit_units(&look, change->name, replace, &call->arguments, &names);
        if (code == 0)
                code = warn_of_units(&look, &names, !group->old && !no_lint);
        if (code == 0 && change == &change_start)
                code = fleet_revive_units(&look, &names, &waiting, NULL, &stuck);
        for (size_t i = 0; code == 0 && i < names.length; i++)
                if (string_list_add(&changed, names.items[i]) < 0)
                        code = CLI_FAILED;
        if (code == 0)
                code = change_units(&look, change, &changed, &waiting);
        if (code == 0 && !waiting.no_block && change == &change_start)
                code = group->old ? wait_active(&look, &changed) : fleet_wait_started(&look, stuck ? &changed : &names, &changed, &waiting);
        return code ?: stuck ? CLI_FAILED : CLI_OK;
}

/* As fleetctl: a unit that is on no machine and wanted on none cannot be stopped. */
static int check_stoppable(FleetGroup *group, const char *verb, json_t *units) {
        json_t *unit;
        size_t i;

        json_array_foreach (units, i, unit)
                if (str_equals(json_text(unit, "desiredState"), "inactive")) {
                        fleet_complain_either(group, "Unable to %s unit %s in state inactive", "cannot %s %s: it is on no machine", verb,
                                              json_text(unit, "name"));
                        return CLI_FAILED;
                }
        return 0;
}

/* stop and unload. */
static int run_known(FleetGroup *group, const ChangeVerb *change, VerbCall *call) {
        _cleanup_string_list_ StringList names = {0}, asked = {0};
        _cleanup_fleet_look_ FleetLook look = {0};
        FleetWaiting waiting = {0};
        bool dry = false;
        const Option options[] = {FLEET_WAITING_OPTIONS(waiting), DRY_RUN_OPTION(!group->old && change == &change_stop, dry), {0}};
        json_auto_t *units = json_array();
        int code, missing = 0;

        if (!verb_read(call, options))
                return call->exit_code;
        look = fleet_look(group, call->arguments.length);
        code = known_units(&look, &call->arguments, &names, units, &missing);
        if (code == 0 && change == &change_stop)
                code = check_stoppable(group, change->name, units);
        for (size_t i = 0; code == 0 && i < names.length; i++)
                if (string_list_add(&asked, names.items[i]) < 0)
                        code = CLI_FAILED;
        if (code == 0)
                code = dry ? dry_run_stop(group, &names, false) : change_units(&look, change, &asked, &waiting);
        if (code == 0 && group->old)
                print_done(change->done, &names, units, &asked);
        return code ?: missing;
}

int fleet_verb_load(void *group, VerbCall *call) {
        return run_submitting(group, &change_load, call);
}

int fleet_verb_start(void *group, VerbCall *call) {
        return run_submitting(group, &change_start, call);
}

int fleet_verb_stop(void *group, VerbCall *call) {
        return run_known(group, &change_stop, call);
}

int fleet_verb_unload(void *group, VerbCall *call) {
        return run_known(group, &change_unload, call);
}

/* ---- restart ---- */

bool fleet_is_instance_of(const char *name, const char *template) {
        const char *at = strchr(template, '@'), *dot = strrchr(name, '.');
        size_t prefix = (size_t)(at + 1 - template);

        return strncmp(name, template, prefix) == 0 && dot && dot > name + prefix &&
               str_equals(dot, strrchr(template, '.'));
}

/* A template stands for its instances that are launched; without any it stays, and is complained of. */
static int expand_templates(FleetGroup *group, const StringList *arguments, StringList *ret_names) {
        json_t *units = NULL, *unit;
        int code = 0;
        size_t k;

        for (size_t i = 0; code == 0 && i < arguments->length; i++) {
                _cleanup_free_ char *name = NULL;
                size_t before = ret_names->length;
                bool template = unit_name_mangle(arguments->items[i], &name, NULL) >= 0 &&
                                unit_name_split(slice_from(name)).kind == UNIT_NAME_TEMPLATE;

                if (template && !units)
                        code = fleet_list(group, "units", "units", &units);
                json_array_foreach(units, k, unit)
                        if (template && is_wanted(unit, "launched") && fleet_is_instance_of(json_text(unit, "name"), name) &&
                            string_list_add(ret_names, json_text(unit, "name")) < 0)
                                code = CLI_FAILED;
                if (ret_names->length == before && string_list_add(ret_names, arguments->items[i]) < 0)
                        code = CLI_FAILED;
        }
        json_decref(units);
        return code;
}

/* Old fleet waited for "launched", which still held, and so restarted nothing: here the unit must have stopped first. */
int fleet_stop_for_restart(FleetGroup *group, json_t *unit, const FleetWaiting *waiting) {
        _cleanup_fleet_look_ FleetLook look = fleet_look(group, 1);
        const char *name = json_text(unit, "name");
        int code = fleet_set_desired(group, "Error restarting units", name, "loaded");

        if (code != 0)
                return code;
        return fleet_unit_is_global(unit) ? fleet_wait_stopped(group, name, waiting) : fleet_wait_state(&look, name, "loaded", "stop", waiting);
}

/* Or Once= would keep the unit from running. A 404 says that the value is false. */
static int forget_run(FleetGroup *group, const char *name) {
        _cleanup_free_ char *target = fleet_unit_target("/faering/v1/done", name);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = target ? fleet_request(group, "DELETE", target, NULL, &answer) : CLI_FAILED;

        if (code != 0 || answer.status == 204 || answer.status == 404)
                return code;
        return fleet_fail(group, "cannot run %s again: %s", name, fleet_answer_message(&answer));
}

static int restart_one(FleetGroup *group, json_t *unit, const FleetWaiting *waiting) {
        _cleanup_fleet_look_ FleetLook look = fleet_look(group, 1);
        _cleanup_string_list_ StringList names = {0};
        const char *name = json_text(unit, "name");
        int code = string_list_add(&names, name) < 0 ? CLI_FAILED : fleet_stop_for_restart(group, unit, waiting);

        if (code == 0 && fleet_unit_has_key(unit, "Once"))
                code = forget_run(group, name);
        if (code == 0)
                code = fleet_set_desired(group, "Error restarting units", name, "launched");
        if (code == 0 && fleet_unit_has_volumes(unit))
                code = fleet_wait_volumes(group, name, waiting);
        fleet_look_again(&look);
        if (code == 0)
                code = fleet_wait_state(&look, name, "launched", "start", waiting);
        if (code == 0 && !group->old)
                return fleet_wait_started(&look, &names, &names, waiting);
        return code != 0 || fleet_unit_is_global(unit) ? code : fleet_wait_active(&look, name);
}

int fleet_verb_restart(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_string_list_ StringList wanted = {0}, names = {0};
        _cleanup_fleet_look_ FleetLook look = {0};
        FleetWaiting waiting = {0};
        bool dry = false;
        const Option options[] = {{"block-attempts", 0, OPTION_U64, "N", NULL,
                                   "wait at most N times two seconds (0: no limit)", &waiting.attempts, NULL},
                                  DRY_RUN_OPTION(!group->old, dry),
                                  {0}};
        json_auto_t *units = json_array();
        json_t *unit;
        size_t i;
        int code, missing = 0;

        if (!verb_read(call, options))
                return call->exit_code;
        code = expand_templates(group, &call->arguments, &wanted);
        look = fleet_look(group, wanted.length);
        if (code == 0)
                code = known_units(&look, &wanted, &names, units, &missing);
        if (code == 0)
                code = check_stoppable(group, "restart", units);
        if (code == 0 && dry)
                code = dry_run_stop(group, &names, true);
        json_array_foreach (units, i, unit)
                if (code == 0 && !dry)
                        code = restart_one(group, unit, &waiting);
        if (code == 0 && names.length > 0 && group->old)
                code = fleet_check_settled(&look, &names);
        return code ?: missing;
}

/* ---- destroy ---- */

static int destroy_units(FleetGroup *group, const StringList *names) {
        _cleanup_fleet_batch_ FleetBatch *batch = fleet_batch_new(&group->client, "Error destroying units", "DELETE");
        int code = batch ? 0 : CLI_FAILED;

        for (size_t i = 0; code == 0 && i < names->length; i++)
                code = fleet_check(group, fleet_batch_add(batch, names->items[i], NULL));
        return code == 0 ? fleet_check(group, fleet_batch_run(batch, &group->error)) : code;
}

/* Each once it is gone, unless nobody is to wait. */
static int tell_destroyed(FleetLook *look, const StringList *names, const FleetWaiting *waiting) {
        int code = 0;

        fleet_look_again(look);
        for (size_t i = 0; code == 0 && i < names->length; i++) {
                const OwnUnitInfo *own = own_unit_find(names->items[i]);
                /* The leader makes that unit again at once, so it would never be seen gone. */
                const bool comes_back = own && own->comes_back;

                if (!waiting->no_block && !comes_back)
                        code = fleet_wait_destroyed(look, names->items[i], waiting);
                if (code == 0)
                        printf("Destroyed %s\n", names->items[i]);
                if (comes_back)
                        printf("The cluster makes it again while a name is published. \"faering fleet stop %s\" keeps it "
                               "from running.\n", names->items[i]);
        }
        return code;
}

int fleet_verb_destroy(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_string_list_ StringList names = {0};
        _cleanup_fleet_look_ FleetLook look = {0};
        FleetWaiting waiting = {0};
        const Option options[] = {FLEET_WAITING_OPTIONS(waiting), {0}};
        json_auto_t *units = json_array();
        int code, missing = 0;

        if (!verb_read(call, options))
                return call->exit_code;
        look = fleet_look(group, call->arguments.length);
        code = known_units(&look, &call->arguments, &names, units, &missing);
        if (code == 0)
                code = destroy_units(group, &names);
        if (code == 0)
                code = tell_destroyed(&look, &names, &waiting);
        return code ?: missing;
}
