/* Each step begins with a new look at the volumes and keeps nothing of its own, so a repeated command simply continues. */
#include "cli/fleet/drain-data.h"

#include "app/deploy/app.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "cli/fleet/drain-order.h"
#include "cli/fleet/transfers.h"
#include "cli/fleet/volumes.h"
#include "client/context/context.h"
#include "client/fleet/copies.h"
#include "client/fleet/names.h"
#include "client/fleet/same-data.h"
#include "cluster/rules/roster.h"

#define USAGE_TIMEOUT (3 * USEC_PER_SEC)

/* ---- the choice of a machine ---- */

/* On its fullest disk; 0 if it cannot be asked. */
static json_int_t ask_free_space(FleetGroup *group, const char *id) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        json_int_t least = 0;
        const json_t *disk;
        size_t i;

        if (fleet_client_get(&group->client, "/faering/v1/usage?machine=", id, USAGE_TIMEOUT, &answer, NULL) < 0)
                return 0;
        json_array_foreach (json_object_get(answer.json, "disks"), i, disk) {
                json_int_t room = json_int(disk, "free");

                least = i == 0 ? room : min_of(least, room);
        }
        return least;
}

/* fleet knows only what machines say of themselves, and a worker is not trusted with that. */
static int read_roster(FleetGroup *group, Roster *ret) {
        _cleanup_(system_freep) System *system = NULL;
        Error error = ERROR_NONE;

        if (context_selected_system(&system, &error) >= 0 &&
            roster_read(system, STORE_HERE, READ_QUORUM, ret, &error) >= 0)
                return 0;
        return fleet_fail(group, "cannot tell which machines are workers: %s. Name the machine with --to", error.text);
}

static bool is_worker(const Roster *roster, const char *id) {
        roster_foreach (machine, roster)
                if (!machine->member && str_equals(machine->id, id))
                        return true;
        return false;
}

int drain_list_targets(FleetGroup *group, json_t *targets) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_roster_ Roster roster = {0};
        int code = read_roster(group, &roster)
                           ?: fleet_request_own(group, "GET", "/faering/v1/machines", NULL, "machines", &answer);
        json_t *machine;
        size_t i;

        json_array_foreach (json_object_get(answer.json, "machines"), i, machine) {
                size_t at = json_array_size(targets);
                json_int_t room;

                if (!str_equals(json_text(machine, "state"), "active") || json_flag(machine, "rebooting") ||
                    json_flag(machine, "voteOnly") || is_worker(&roster, json_text(machine, "id")))
                        continue;
                room = ask_free_space(group, json_text(machine, "id"));
                while (at > 0 && json_int(json_array_get(targets, at - 1), "free") < room)
                        at--;
                if (json_array_insert_new(targets, at,
                                          json_pack("{s:s, s:I}", "id", json_text(machine, "id"), "free", room)) < 0)
                        return CLI_FAILED;
        }
        return code;
}

static int put_only_holder_last(const json_t *volume, json_t *targets) {
        json_t *target;
        size_t i;

        json_array_foreach (targets, i, target) {
                if (!copies_go_only_to(volume, json_text(target, "id")))
                        continue;
                if (json_array_append(targets, target) < 0)
                        return -ENOMEM;
                return json_array_remove(targets, i);
        }
        return 0;
}

/* A mirror's partner has the data already. */
static int put_partner_first(const json_t *volume, json_t *targets) {
        const char *partner = json_text(json_object_get(volume, "mirror"), "partner");
        json_t *target;
        size_t i;

        json_array_foreach (targets, i, target) {
                if (!str_equals(json_text(target, "id"), partner))
                        continue;
                if (json_array_insert(targets, 0, target) < 0)
                        return -ENOMEM;
                return json_array_remove(targets, i + 1);
        }
        return 0;
}

/* Leaves `ret_transfer` alone if the volume cannot move, but other instances outside of `machines` have its data. */
static int order_move(FleetGroup *group, const json_t *volume, const StringList *machines, const char *named,
                      json_t **ret_transfer) {
        json_auto_t *targets = named ? json_pack("[{s:s}]", "id", named) : json_array();
        _cleanup_buffer_ Buffer reasons = BUFFER_INIT;
        int code = named ? 0 : drain_list_targets(group, targets);
        const json_t *target;
        size_t i;

        if (code != 0)
                return code;
        if (put_only_holder_last(volume, targets) < 0 || put_partner_first(volume, targets) < 0)
                return fleet_fail(group, "out of memory");
        json_array_foreach (targets, i, target) {
                json_auto_t *plan = NULL,
                            *order = json_pack("{s:s, s:s, s:s}", "kind", "move", "name", json_text(volume, "name"),
                                               "machine", json_text(target, "id"));
                Error refusal = ERROR_NONE;

                code = fleet_transfer_check(group, order, &plan, &refusal);
                if (code != 0)
                        return code;
                if (plan)
                        return fleet_transfer_order(group, order, ret_transfer);
                (void)buffer_printf(&reasons, "\n  to %s: %s", fleet_machine_label(json_text(target, "id")).text,
                                    refusal.text);
        }
        if (volume_is_spare(volume, machines))
                return 0;
        return fleet_fail(
                group, "volume %s cannot move:%s", json_text(volume, "name"),
                json_array_size(targets) > 0
                        ? buffer_string(&reasons) ?: ""
                        : " all other machines are cordoned, off, or workers. A worker must be named with --to");
}

/* ---- one group after the other ---- */

/* Adds the volume's whole group to `tried`. False if it was there already. */
static bool try_once(const json_t *volume, json_t *tried) {
        const json_t *name;
        size_t i;

        if (json_object_get(tried, json_text(volume, "name")))
                return false;
        json_array_foreach (json_object_get(volume, "group"), i, name)
                (void)json_object_set(tried, json_string_value(name), json_true());
        return json_object_set(tried, json_text(volume, "name"), json_true()) == 0;
}

/* Returns 0 or the exit code, or -1 if there is nothing to do for this volume. */
typedef int VolumeStep(FleetGroup *group, const json_t *volume, const StringList *machines, const char *target,
                       json_t *tried);

typedef enum GroupOrder { ANY_ORDER, HOLDERS_LAST } GroupOrder;

static int for_each_group(FleetGroup *group, GroupOrder order, VolumeStep *step, const StringList *machines,
                          const char *target) {
        json_auto_t *tried = json_object();
        int result = 0, code = 0;

        while (code >= 0) {
                json_auto_t *all = NULL;
                const json_t *volumes;

                if (fleet_get_volumes(group, &all) != 0)
                        return CLI_FAILED;
                if (order == HOLDERS_LAST && drain_sort_volumes(group, json_object_get(all, "volumes")) != 0)
                        return CLI_FAILED;
                volumes = json_object_get(all, "volumes");
                code = -1;
                for (size_t i = 0; code < 0 && i < json_array_size(volumes); i++)
                        code = step(group, json_array_get(volumes, i), machines, target, tried);
                result = max_of(result, code);
        }
        return result;
}

static int move_group(FleetGroup *group, const json_t *volume, const StringList *machines, const char *target,
                      json_t *tried) {
        json_t *earlier = fleet_transfer_of(volume, "move");
        _cleanup_buffer_ Buffer name = BUFFER_INIT;
        json_auto_t *transfer = NULL;
        int code;

        if (!string_list_contains(machines, json_text(volume, "machine")) &&
            !string_list_contains(machines, json_text(earlier, "from")) &&
            !string_list_contains(machines, json_text(earlier, "to")))
                return -1;
        if (json_object_get(tried, json_text(volume, "name")))
                return -1;
        if (earlier) {
                transfer = fleet_transfer_rejoin(earlier);
                code = fleet_transfer_follow_move(group, transfer);
                if (code != 0)
                        (void)try_once(volume, tried);
                return code; /* if it has led to one of these machines, the next round moves it on */
        }
        if (!try_once(volume, tried))
                return -1;
        if (!json_object_get(volume, "copies"))
                return fleet_fail(group, "volume %s cannot move: " COPIES_UNKNOWN, json_text(volume, "name"));
        code = order_move(group, volume, machines, target, &transfer);
        if (code != 0)
                return code;
        if (!transfer) {
                printf("%s stays, as no other machine can take its instance. The other instances have the same data, "
                       "and this one starts empty on a new machine once %s has left the cluster.\n",
                       json_text(volume, "name"), fleet_place_label(volume).text);
                return 0;
        }
        copies_join(json_object_get(transfer, "volumes"), &name);
        printf("Moving %s to %s\n", buffer_string(&name) ?: "", fleet_machine_label(json_text(transfer, "to")).text);
        if (copies_go_only_to(volume, json_text(transfer, "to")))
                fleet_complain(group, "warning: new copies will stay beside the data. " COPIES_NAME_ANOTHER);
        return fleet_transfer_follow_move(group, transfer);
}

int drain_move_volumes(FleetGroup *group, const StringList *machines, const char *target) {
        return for_each_group(group, HOLDERS_LAST, move_group, machines, target);
}

static int copy_group(FleetGroup *group, const json_t *volume, const StringList *machines, const char *target,
                      json_t *tried) {
        /* The second case is a volume that has just moved to the machine with its copies. */
        const bool needs_one = copies_depend_on(volume, machines) ||
                               (str_equals(json_text(volume, "copyState"), "local") && !copies_spare(volume, machines));
        json_auto_t *order = NULL, *targets = json_array();
        int code;

        (void)target;
        if (!needs_one || !str_equals(json_text(volume, "state"), "ready") || !try_once(volume, tried))
                return -1;
        code = drain_list_targets(group, targets);
        if (code != 0)
                return code;
        /* With one machine left there is nowhere to put it, which drain_print_left() says. */
        if (json_array_size(targets) == 1 &&
            str_equals(json_text(json_array_get(targets, 0), "id"), json_text(volume, "machine")))
                return 0;
        order = json_pack("{s:s, s:s, s:s}", "kind", "copy", "name", json_text(volume, "name"), "reason", "request");
        return fleet_transfer_run_copy(group, order);
}

int drain_copy_volumes(FleetGroup *group, const StringList *machines) {
        return for_each_group(group, ANY_ORDER, copy_group, machines, NULL);
}

/* ---- what is left ---- */

int drain_check_moves(FleetGroup *group, const char *machine) {
        json_auto_t *all = NULL;
        const int r = fleet_client_get_volumes(&group->client, &all, &group->error);
        const json_t *volume;
        size_t i;

        if (r == FLEET_TOO_OLD)
                return 0;
        if (r < 0)
                return fleet_check(group, r);
        json_array_foreach (json_object_get(all, "volumes"), i, volume) {
                const json_t *transfer = fleet_transfer_of(volume, "move") ?: fleet_transfer_of(volume, "recover");
                const char *name = json_text(volume, "name"), *target = json_text(transfer, "to");

                if (!transfer || str_equals(json_text(volume, "machine"), target))
                        continue;
                if (str_equals(target, machine) || str_equals(json_text(transfer, "from"), machine))
                        return fleet_fail(group,
                                          "%s is still needed, because volume %s is on its way to %s. Wait for that, "
                                          "or run \"faering volume cancel %s\". Then drain again",
                                          fleet_machine_label(machine).text, name, fleet_machine_label(target).text,
                                          shell_word(name).text);
        }
        return 0;
}

static void print_list(const char *what, const json_t *names) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        copies_join(names, &text);
        if (json_object_size(names) > 0)
                printf("  %s: %s\n", what, buffer_string(&text) ?: "");
}

static bool writes_on_each_machine(const Service *service) {
        return service && service->is_global && service->writes_data && service->data.keys.length > 0;
}

static void add_global_data(FleetGroup *group, const char *name, json_t *by_machine) {
        _cleanup_app_ App app = {.fleet = &group->client, .ui = &group->ui, .name = name};

        if (app_read(&app, false) != 0)
                return;
        instances_foreach (&app.state.instances, instance) {
                _cleanup_free_ char *label = str_printf("%s of %s", instance->service.text, name);
                json_auto_t *entry = NULL;

                if (!writes_on_each_machine(version_service(app.state.current, instance->service.text)))
                        continue;
                entry = json_pack("{s:{s:b}}", instance->machine, label, true);
                if (json_object_update_recursive(by_machine, entry) < 0)
                        (void)app_out_of_memory(&app);
        }
}

/* fleet has no record of a global service's volumes. `by_machine` gets an object of such services for each machine's ID.
 * An application that cannot be read is reported, but does not make the drain fail. */
static void find_global_data(FleetGroup *group, json_t *by_machine) {
        const App reader = {.fleet = &group->client, .ui = &group->ui};
        _cleanup_heads_ Heads heads = {0};

        if (app_read_heads(&reader, &heads) != 0)
                return;
        for (size_t i = 0; i < heads.names.length; i++)
                add_global_data(group, heads.names.items[i], by_machine);
}

static void print_left_on(const json_t *volumes, const json_t *global, const StringList *machines, const char *id) {
        json_auto_t *homes = json_object(), *unused = json_object(), *only = json_object(), *older = json_object(),
                    *leftovers = json_object(), *spare = json_object();
        const json_t *volume, *item;
        size_t i, k;

        json_array_foreach (volumes, i, volume) {
                const char *name = json_text(volume, "name");
                const bool is_home = str_equals(json_text(volume, "machine"), id);

                if (is_home)
                        (void)json_object_set(volume_is_spare(volume, machines) ? spare : homes, name, json_true());
                json_array_foreach (json_object_get(volume, "dataOn"), k, item)
                        if (!is_home && str_equals(json_text(item, "machine"), id))
                                (void)json_object_set(unused, name, json_true());
                json_array_foreach (json_object_get(volume, "copies"), k, item)
                        if (str_equals(json_text(item, "machine"), id) && copies_is_leftover(item))
                                (void)json_object_set(leftovers, json_text(item, "id"), json_true());
                        else if (str_equals(json_text(item, "machine"), id))
                                (void)json_object_set(copies_spare(volume, machines) ? older : only,
                                                      volume_title(volume), json_true());
        }
        printf(json_object_size(homes) + json_object_size(spare) + json_object_size(unused) + json_object_size(only) +
                                       json_object_size(older) + json_object_size(leftovers) +
                                       json_object_size(global) ==
                               0
                       ? "No volume and no copy is left on %s\n"
                       : "Left on %s:\n",
               fleet_machine_label(id).text);
        print_list("the volumes", homes);
        print_list("volumes whose data other instances have, too", spare);
        print_list("the data that these global services have there, which never moves", global);
        print_list("the only copies, apart from their home, of", only);
        print_list("copies, of which another machine has one too, of", older);
        print_list("old files that are not in use, of", unused);
        print_list("data that was replaced or set aside, in the copies", leftovers);
}

int drain_print_left(FleetGroup *group, const StringList *machines) {
        json_auto_t *all = NULL, *global = json_object();
        const int code = fleet_get_volumes(group, &all);

        if (code != 0)
                return code;
        find_global_data(group, global);
        for (size_t i = 0; i < machines->length; i++)
                print_left_on(json_object_get(all, "volumes"), json_object_get(global, machines->items[i]), machines,
                              machines->items[i]);
        return 0;
}
