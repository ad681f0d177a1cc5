/* move: gives a group of volumes another home. cancel: stops that, or any other transfer. */
#include "base/json.h"
#include "cli/volume/volume.h"

/* No files are sent: the new home is the mirror's partner, or becomes that first. */
static void describe_handover(const VolumeCommand *command, const json_t *plan, VolumePlan *shown) {
        const json_t *mirror = json_object_get(command->volume, "mirror");
        const MachineLabel to = fleet_machine_label(json_text(plan, "to"));

        volume_name_units(command->all, json_object_get(plan, "volumes"),
                          "go along, and stop while the mirror changes its home", volume_plan_downtime(shown));
        if (!str_equals(json_text(mirror, "partner"), json_text(plan, "to")))
                (void)buffer_printf(volume_plan_loss(shown),
                                    "\n%s first replaces %s as the mirror's partner, and receives %s. Until then, the "
                                    "mirror is alone.",
                                    to.text, fleet_machine_label(json_text(mirror, "partner")).text,
                                    copies_size(json_amount(mirror, "reservedBytes")).text);
}

static void describe_move(const VolumeCommand *command, const json_t *plan, VolumePlan *shown) {
        Buffer *facts = &shown->facts;
        const MachineLabel from = fleet_machine_label(json_text(plan, "from")),
                           to = fleet_machine_label(json_text(plan, "to"));
        const json_t *names = json_object_get(plan, "volumes"), *name;
        bool has_paths = false, has_others = false;
        size_t i;

        (void)buffer_append_string(facts, "This moves ");
        volume_name_several(names, facts);
        (void)buffer_printf(facts, " from %s to %s.", from.text, to.text);
        if (fleet_volume_is_mirrored(command->volume)) {
                describe_handover(command, plan, shown);
                return;
        }
        volume_name_units(command->all, names, "go along, and stop while the last changes are sent",
                          volume_plan_downtime(shown));
        json_array_foreach (names, i, name) {
                const char *text = json_as_text(name);

                has_paths |= volume_is_path(text);
                has_others |= !volume_is_path(text);
                if (json_find(json_object_get(fleet_find_volume(command->all, text), "dataOn"), "machine",
                              json_text(plan, "to")))
                        (void)buffer_printf(facts, "\n%s already has files of %s. They are kept as a copy.", to.text,
                                            text);
        }
        if (has_others)
                (void)buffer_printf(facts, "\nThe old data stays on %s until units have run on %s and are healthy.",
                                    from.text, to.text);
        if (has_paths)
                (void)buffer_printf(facts, "\nThe files of paths stay on %s, unused.", from.text);
        if (copies_go_only_to(command->volume, json_text(plan, "to")))
                (void)buffer_append_string(facts, "\nNew copies will stay beside the data. " COPIES_NAME_ANOTHER);
}

static int begin_move(FleetGroup *group, const VolumeCommand *command, const json_t *order, json_t **ret_transfer) {
        _cleanup_volume_plan_ VolumePlan shown = {0};
        json_auto_t *plan = NULL;
        int code = volume_order_check(group, order, &plan);

        if (code != 0)
                return code;
        describe_move(command, plan, &shown);
        return volume_plan_ask(group, &shown, "Go on?", command->yes)
                       ?: fleet_transfer_order(group, order, ret_transfer);
}

int volume_verb_move(void *group, VerbCall *call) {
        _cleanup_volume_command_ VolumeCommand command = {.arguments = &call->arguments};
        const Option options[] = {VOLUME_YES_OPTION(command), {0}};
        json_auto_t *order = NULL, *transfer = NULL;
        json_t *earlier;
        const char *name, *target;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = volume_command_find_copies(group, &command);
        if (code != 0)
                return code;
        name = json_text(command.volume, "name");
        order = json_pack("{s:s, s:s}", "kind", "move", "name", name);
        code = volume_order_machine(group, call->arguments.items[1], order);
        if (code != 0)
                return code;
        target = json_text(order, "machine");
        earlier = fleet_transfer_of(command.volume, "move");
        if (!earlier && str_equals(json_text(command.volume, "machine"), target)) {
                printf("Volume %s is already on %s\n", name, fleet_machine_label(target).text);
                return CLI_OK;
        }
        if (str_equals(json_text(earlier, "to"), target))
                transfer = fleet_transfer_rejoin(earlier);
        else
                code = begin_move(group, &command, order, &transfer);
        return code ?: fleet_transfer_follow_move(group, transfer);
}

/* ---- cancel ---- */

static int cancel_one(FleetGroup *group, const json_t *transfer) {
        _cleanup_buffer_ Buffer name = BUFFER_INIT;
        json_auto_t *end = NULL;
        int code = fleet_transfer_cancel(group, transfer, &end);

        if (code != 0)
                return code;
        fleet_transfer_name(transfer, &name);
        if (str_equals(json_text(transfer, "step"), "proving") || str_equals(json_text(end, "step"), "done"))
                printf("It is too late to undo %s, which has ended. %s\n", buffer_string(&name) ?: "",
                       str_equals(json_text(transfer, "kind"), "move") ? "The old data is kept"
                                                                       : "Nothing was cancelled");
        else
                printf("Cancelled %s\n", buffer_string(&name) ?: "");
        return 0;
}

int volume_verb_cancel(void *group, VerbCall *call) {
        _cleanup_volume_command_ VolumeCommand command = {.arguments = &call->arguments};
        const json_t *transfers;
        int code;

        if (!verb_read(call, NULL))
                return call->exit_code;
        code = volume_command_find_data(group, &command);
        if (code != 0)
                return code;
        if (!fleet_transfer_of(command.volume, NULL) &&
            str_equals(json_text(json_object_get(command.volume, "mirror"), "state"), "preparing"))
                return ui_fail(fleet_ui(group),
                               "volume %s is getting a mirror. To end that, deploy with \"--mirror never\"",
                               json_text(command.volume, "name"));
        if (!fleet_transfer_of(command.volume, NULL))
                printf("Nothing is under way for volume %s\n", json_text(command.volume, "name"));
        /* The last first, or else it would begin when the one before it ends. */
        transfers = json_object_get(command.volume, "transfers");
        for (size_t i = json_array_size(transfers); i-- > 0;)
                if (!fleet_transfer_is_finished(json_array_get(transfers, i)))
                        code = cancel_one(group, json_array_get(transfers, i)) ?: code;
        return code;
}
