/* cordon, uncordon, drain, rebalance: what people order of machines. */
#include <unistd.h>

#include "app/deploy/supply.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "cli/fleet/drain-data.h"
#include "cli/fleet/drain-order.h"
#include "cli/fleet/drain-outage.h"
#include "cli/fleet/dry-run.h"
#include "cli/fleet/volumes.h"
#include "client/fleet/names.h"

enum { LOOK_MSEC = 100, TELL_LOOKS = 30 };

/* ---- machines ---- */

bool fleet_machine_is(const json_t *machine, const char *wanted) {
        const char *name = json_text(machine, "hostname");
        size_t length = strlen(wanted);
        const char *named = machine_names_find_id(fleet_names(), wanted);

        if (length == 0)
                return false;
        if (named) /* a name such as "db" may also be the beginning of another machine's ID */
                return str_equals(json_text(machine, "id"), named);
        if (length > strlen("...") && str_ends_with(wanted, "...")) /* as messages print a machine without a name */
                return strncmp(json_text(machine, "id"), wanted, length - strlen("...")) == 0;
        return str_starts_with(json_text(machine, "id"), wanted) ||
               (strncmp(name, wanted, length) == 0 && (name[length] == '\0' || name[length] == '.'));
}

int fleet_find_machines(FleetGroup *group, const StringList *arguments, StringList *ids) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = fleet_request_own(group, "GET", "/faering/v1/machines", NULL, "machines", &answer);

        for (size_t i = 0; code == 0 && i < arguments->length; i++) {
                const char *wanted = arguments->items[i], *found = NULL;
                json_t *machine;
                size_t j, matches = 0;

                json_array_foreach(json_object_get(answer.json, "machines"), j, machine)
                        if (fleet_machine_is(machine, wanted) || str_equals(json_text(machine, "ip"), wanted)) {
                                found = json_text(machine, "id");
                                matches++;
                        }
                if (matches == 0 && machine_names_find_id(fleet_names(), wanted))
                        return fleet_fail(group, "%s is off or was removed, or fleet does not run there; see \"faering status\"", wanted);
                if (matches != 1)
                        return fleet_fail(group, matches ? "\"%s\" matches several machines: give more characters of the "
                                                           "ID"
                                                         : "no machine with ID, name or address \"%s\"; see "
                                                           "\"%s\"",
                                          wanted, group->old ? "list-machines" : "faering machine list");
                if (string_list_add(ids, found) < 0)
                        return CLI_FAILED;
        }
        return code;
}

static int put_machine(FleetGroup *group, const char *id, const char *body) {
        _cleanup_free_ char *target = fleet_unit_target("/faering/v1/machines", id);
        _cleanup_json_answer_ JsonAnswer answer = {0};

        return target && body ? fleet_request(group, "PUT", target, body, &answer) : CLI_FAILED;
}

static int set_state(FleetGroup *group, const char *id, const char *state) {
        _cleanup_free_ char *body = str_printf("{\"state\":\"%s\"}", state);

        return put_machine(group, id, body);
}

static bool only_votes(FleetGroup *group, const char *id) {
        _cleanup_free_ char *target = fleet_unit_target("/faering/v1/machines", id);
        _cleanup_json_answer_ JsonAnswer answer = {0};

        return target && fleet_request(group, "GET", target, NULL, &answer) == 0 && json_flag(answer.json, "voteOnly");
}

static const char machine_hint[] = "MACHINE is a name, an address or the start of an ID.";

static int mark_machines(FleetGroup *group, const char *state, const char *done, VerbCall *call) {
        _cleanup_string_list_ StringList ids = {0};
        bool dry = false;
        const Option options[] = {DRY_RUN_OPTION(!group->old, dry), {0}};
        int code;

        call->hint = machine_hint;
        if (!verb_read(call, options))
                return call->exit_code;
        code = fleet_find_machines(group, &call->arguments, &ids);
        if (code == 0 && dry)
                return dry_run_machines(group, call->verb->name, state, &ids);
        for (size_t i = 0; code == 0 && i < ids.length; i++) {
                code = set_state(group, ids.items[i], state);
                if (code == 0)
                        printf("Machine %s %s\n", fleet_machine_label(ids.items[i]).text,
                               str_equals(state, "active") && only_votes(group, ids.items[i]) ? "is uncordoned, and still only votes" : done);
        }
        return code;
}

int fleet_verb_cordon(void *group, VerbCall *call) {
        return mark_machines(group, "cordoned", "is cordoned: no new units are placed there", call);
}

int fleet_verb_uncordon(void *group, VerbCall *call) {
        return mark_machines(group, "active", "accepts units", call);
}

/* ---- drain ---- */

static void print_progress(const char *id, json_t *before, json_t *now) {
        json_t *unit;
        size_t i;

        json_array_foreach(before, i, unit)
                if (json_find(now, "unit", json_text(unit, "unit")))
                        continue;
                else if (json_is_true(json_object_get(unit, "tied")))
                        printf("Unit %s is stopped: its data stays on %s, and uncordon starts it again\n", json_text(unit, "unit"),
                               fleet_machine_label(id).text);
                else
                        printf("Unit %s moved away from %s, %zu to go\n", json_text(unit, "unit"), fleet_machine_label(id).text,
                               json_array_size(now));
        (void)fflush(stdout);
}

/* Units that will move, or be stopped where they are. */
static size_t count_homes(json_t *left, bool for_reboot) {
        json_t *unit;
        size_t i, count = 0;

        json_array_foreach(left, i, unit)
                count += json_is_true(json_object_get(unit, "home")) || (!for_reboot && json_is_true(json_object_get(unit, "tied")));
        return count;
}

static int complain_homeless(FleetGroup *group, const char *id, json_t *left) {
        json_t *unit;
        size_t i;

        json_array_foreach(left, i, unit)
                fleet_complain(group, "Unit %s stays on %.8s...: %s; \"%s explain %s\" shows what to "
                                      "change", json_text(unit, "unit"), id,
                               json_text(unit, "why"), group->old ? group->program : "faering fleet", shell_word(json_text(unit, "unit")).text);
        return CLI_FAILED;
}

static void print_staying(const char *id, json_t *left) {
        json_t *unit;
        size_t i;

        json_array_foreach(left, i, unit)
                printf("Unit %s runs on %s until the reboot: %s\n", json_text(unit, "unit"), fleet_machine_label(id).text,
                       json_flag(unit, "tied") ? "its data is there" : json_text(unit, "why"));
}

static int get_machine(FleetGroup *group, const char *id, JsonAnswer *ret) {
        _cleanup_free_ char *target = fleet_unit_target("/faering/v1/machines", id);
        int code = target ? fleet_request(group, "GET", target, NULL, ret) : CLI_FAILED;

        if (code == 0 && ret->status == 404) {
                fleet_complain(group, "machine %s is away", id);
                code = CLI_FAILED;
        }
        return code;
}

/* Until nothing is left, or nothing that has another home, and what has moved has ended here. `units`: what it had at first. */
static int wait_drained(FleetGroup *group, const char *id, json_t *units, bool for_reboot) {
        json_t *before = json_incref(units);
        unsigned endings = 0; /* looks in a row that have found a unit which is still stopping */
        bool has_told = false;
        int code = 0;

        for (bool again = true; again && code == 0;) {
                _cleanup_json_answer_ JsonAnswer answer = {0};
                json_t *left, *ending;

                code = get_machine(group, id, &answer);
                if (code != 0)
                        break;
                left = json_object_get(answer.json, "left");
                ending = json_object_get(answer.json, "ending");
                print_progress(id, before, left);
                json_decref(before);
                before = json_incref(left);
                endings = json_array_size(ending) > 0 ? endings + 1 : 0;
                if (!has_told && endings % TELL_LOOKS == TELL_LOOKS - 1)
                        has_told = fleet_tell_if_engine_is_awaited(group, json_item(ending, 0));
                again = count_homes(left, for_reboot) > 0 || json_array_size(ending) > 0;
                if (again && !str_equals(json_text(answer.json, "state"), "draining")) {
                        fleet_complain(group, "draining %s was cancelled: the machine was uncordoned", id);
                        code = CLI_FAILED;
                } else if (again) {
                        (void)usleep(LOOK_MSEC * 1000);
                } else if (for_reboot) {
                        print_staying(id, left);
                } else if (json_array_size(left) > 0) {
                        code = complain_homeless(group, id, left);
                }
        }
        json_decref(before);
        if (code == 0 && !for_reboot) /* a move goes on after a reboot */
                code = drain_check_moves(group, id);
        if (code == 0)
                printf(for_reboot ? "Machine %s is ready for its reboot\n" : "Machine %s is drained\n", fleet_machine_label(id).text);
        return code;
}

/* Notes its units first, under its ID: they may move before the next look. */
static int begin_drain(FleetGroup *group, const char *id, json_t *units, StringList *told, bool for_reboot) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = get_machine(group, id, &answer);

        (void)json_object_set(units, id, json_object_get(answer.json, "left"));
        code = code ?: fleet_warn_of_listed(group, json_object_get(units, id), told);
        if (code != 0)
                return code;
        return for_reboot ? put_machine(group, id, "{\"rebooting\":true,\"byHand\":true}") : set_state(group, id, "draining");
}

static int drain_units(FleetGroup *group, const StringList *ids, bool no_block, bool for_reboot) {
        _cleanup_string_list_ StringList told = {0};
        json_auto_t *units = json_object();
        int code = drain_prepare(group, ids, for_reboot), result = CLI_OK;

        for (size_t i = 0; code == 0 && i < ids->length; i++)
                code = begin_drain(group, ids->items[i], units, &told, for_reboot);
        if (code != 0 || no_block)
                return code;
        for (size_t i = 0; i < ids->length; i++)
                result = wait_drained(group, ids->items[i], json_object_get(units, ids->items[i]), for_reboot) == CLI_OK ? result : CLI_FAILED;
        return result;
}

/* A machine that is already draining stays so: as a cordoned one it would start its stopped units again. */
static int cordon_if_active(FleetGroup *group, const char *id) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = get_machine(group, id, &answer);

        if (code != 0 || !str_equals(json_text(answer.json, "state"), "active"))
                return code;
        return set_state(group, id, "cordoned");
}

/* The volumes go first, while their units run. If one cannot, the drain is left out, as it would stop those units. */
static int drain_with_data(FleetGroup *group, const StringList *ids, char *target) {
        _cleanup_string_list_ StringList targets = {0};
        int code = target ? fleet_find_machines(group, &(StringList){.items = &target, .length = 1}, &targets) : 0;

        if (code == 0 && target && string_list_contains(ids, targets.items[0]))
                return fleet_refuse(group, "--to %s names a machine that is to be drained", target);
        for (size_t i = 0; code == 0 && i < ids->length; i++)
                code = cordon_if_active(group, ids->items[i]);
        if (code != 0)
                return code;
        if (drain_move_volumes(group, ids, target ? targets.items[0] : NULL) != 0) {
                (void)drain_print_left(group, ids);
                return fleet_fail(group, "not all volumes have moved, so the units were not drained. Repeat the command to go on, or "
                                         "end the cordon with \"faering machine uncordon %s\"", fleet_machine_label(ids->items[0]).text);
        }
        code = drain_copy_volumes(group, ids);
        code = drain_units(group, ids, false, false) ?: code;
        return drain_print_left(group, ids) ?: code;
}

int fleet_verb_drain(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_string_list_ StringList ids = {0};
        _cleanup_free_ char *target = NULL;
        bool no_block = false, with_data = false, for_reboot = false, dry = false;
        const Option options[] = {
                {"no-block", 0, OPTION_SWITCH, NULL, NULL, "do not wait for the units to move", &no_block, NULL},
                {"for-reboot", 0, OPTION_SWITCH, NULL, NULL, "leave the units that cannot move running until the machine reboots", &for_reboot, NULL},
                {"with-data", 0, OPTION_SWITCH, NULL, NULL, "move the volumes too, so that the machine can be retired", &with_data, NULL},
                {"to", 0, OPTION_STRING, "MACHINE", NULL, "where --with-data moves them (default: the voter with the most free space)",
                 &target, NULL},
                DRY_RUN_OPTION(!group->old, dry),
                {0}};
        int code;

        call->hint = machine_hint;
        if (!verb_read(call, options))
                return call->exit_code;
        code = fleet_find_machines(group, &call->arguments, &ids);
        if (code != 0)
                return code;
        if (with_data ? no_block : target != NULL)
                return fleet_refuse(group, with_data ? "--with-data moves one volume after the other, and so cannot be used with --no-block"
                                                     : "--to names the machine for the volumes, and needs --with-data");
        if (for_reboot && with_data)
                return fleet_refuse(group, "--for-reboot leaves the data where it is, and so cannot be used with --with-data");
        if (dry && for_reboot)
                return dry_run_refuse(group, "--for-reboot", "the same units move as without it, so leave it out");
        if (dry && with_data)
                return dry_run_refuse(group, "--with-data", "each volume's machine is chosen only when the one before it has moved");
        if (dry)
                return dry_run_machines(group, "drain", "draining", &ids);
        if (drain_sort_machines(group, &ids) != 0)
                return CLI_FAILED;
        if (with_data)
                return drain_with_data(group, &ids, target);
        for (size_t i = 1; code == 0 && i < ids.length; i++) /* or the first machine's units could move to these */
                code = cordon_if_active(group, ids.items[i]);
        return code ?: drain_units(group, &ids, no_block, for_reboot);
}

/* ---- rebalance ---- */

static void print_moves(json_t *moves) {
        json_t *move;
        size_t i;

        json_array_foreach(moves, i, move)
                printf("Moving unit %s from %s to %s\n", json_text(move, "unit"), fleet_machine_label(json_text(move, "from")).text,
                       fleet_machine_label(json_text(move, "to")).text);
        if (json_array_size(moves) == 0)
                printf("Units are already balanced\n");
        (void)fflush(stdout);
}

static int wait_moved(FleetGroup *group) {
        for (;;) {
                _cleanup_json_answer_ JsonAnswer answer = {0};
                int code = fleet_request(group, "GET", "/faering/v1/moves", NULL, &answer);

                if (code != 0 || json_array_size(json_object_get(answer.json, "moves")) == 0)
                        return code;
                (void)usleep(LOOK_MSEC * 1000);
        }
}

/* Those that are not where they were to go. */
static int check_moved(FleetGroup *group, json_t *moves) {
        json_t *move;
        size_t i;
        int result = CLI_OK;

        json_array_foreach(moves, i, move) {
                json_t *unit = NULL;
                int code = fleet_get_unit(group, json_text(move, "unit"), &unit);

                if (code != 0)
                        return code;
                if (unit && !str_equals(json_text(unit, "machineID"), json_text(move, "to"))) {
                        fleet_complain(group, "Unit %s did not move; \"%s explain %s\" may show "
                                              "why", json_text(move, "unit"), group->program,
                                       shell_word(json_text(move, "unit")).text);
                        result = CLI_FAILED;
                }
                json_decref(unit);
        }
        return result;
}

static int supply_rebalance(FleetGroup *group) {
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (fleet_request_own(group, "GET", "/faering/v1/rebalance", NULL, "moves", &answer) != 0)
                return CLI_FAILED;
        return app_supply_moves(&group->client, fleet_ui(group), json_object_get(answer.json, "moves"));
}

int fleet_verb_rebalance(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_string_list_ StringList told = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        bool dry = false, no_block = false, as_json = false;
        json_t *moves;
        int code;
        const Option options[] = {{"dry-run", 0, OPTION_SWITCH, NULL, NULL, "only print the moves", &dry, NULL},
                                  {"no-block", 0, OPTION_SWITCH, NULL, NULL, "do not wait for the units to "
                                                                             "move", &no_block, NULL},
                                  VERB_FORM_OPTION(as_json),
                                  {0}};

        if (!verb_read(call, options))
                return call->exit_code;
        if (!dry && supply_rebalance(group) != 0)
                return CLI_FAILED;
        code = fleet_request_own(group, dry ? "GET" : "POST", "/faering/v1/rebalance", NULL, "moves", &answer);
        if (code != 0)
                return code;
        moves = json_object_get(answer.json, "moves");
        if (as_json)
                fleet_print_answer(&answer);
        else
                print_moves(moves);
        code = fleet_warn_of_listed(group, moves, &told);
        if (code != 0)
                return code;
        if (dry || no_block)
                return CLI_OK;
        code = wait_moved(group);
        return code != 0 ? code : check_moved(group, moves);
}
