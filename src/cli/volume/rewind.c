/* rewind: goes back to an earlier copy. What it replaces becomes a copy itself, so the same verb undoes it. */
#include "base/json.h"
#include "base/shell-word.h"
#include "cli/volume/volume.h"

static int begin(FleetGroup *group, const VolumeCommand *command, const json_t *copy, const json_t *order,
                 json_t **ret_transfer) {
        _cleanup_volume_plan_ VolumePlan shown = {0};
        json_auto_t *plan = NULL;
        int code = volume_order_check(group, order, &plan);
        const json_t *names = json_object_get(plan, "volumes");

        if (code != 0)
                return code;
        (void)buffer_append_string(&shown.facts, "This takes ");
        volume_name_subject(command->volume, plan, &shown.facts);
        (void)buffer_append_string(&shown.facts, " back to ");
        volume_name_copy(copy, &shown.facts);
        if (command->lone)
                (void)buffer_printf(&shown.facts, ".\nThe cluster has no volume %s at present. Its home will be %s.",
                                    json_text(command->volume, "name"),
                                    fleet_machine_label(json_text(plan, "to")).text);
        else
                (void)buffer_append_string(&shown.facts, ".\nThe present data is kept as another copy.");
        if (json_array_size(names) > 1 && !json_object_get(plan, "parts"))
                (void)buffer_printf(&shown.facts, " With --only, just %s goes back.",
                                    json_text(command->volume, "name"));
        volume_warn_of_copy(copy, &shown.facts);
        if (!json_flag(order, "only"))
                volume_name_lacking(command->volume, copy, "That stays as it is.", &shown.facts);
        volume_name_units(command->all, names, "stop meanwhile", volume_plan_downtime(&shown));
        if (!command->lone && copies_is_of_lost_home(copy))
                (void)buffer_printf(volume_plan_loss(&shown),
                                    "\nAll that was written since the recovery of %s is undone.",
                                    copies_recovery_time(copy).text);
        else if (!command->lone)
                (void)buffer_append_string(volume_plan_loss(&shown),
                                           "\nAll that was written after that copy is undone.");
        volume_name_lost_jobs(plan, copy, volume_plan_loss(&shown));
        return volume_plan_ask(group, &shown, "Go on?", command->yes)
                       ?: fleet_transfer_order(group, order, ret_transfer);
}

/* A volume that had no files leaves no copy. */
static int conclude(FleetGroup *group, const json_t *volume, const json_t *copy, const json_t *transfer) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_auto_t *all = NULL;
        int code = fleet_get_volumes(group, &all);
        const json_t *replaced = copies_find_replaced(fleet_find_volume(all, json_text(volume, "name")), transfer);

        volume_name_subject(volume, transfer, &text);
        (void)buffer_append_string(&text, " to ");
        if (copies_is_of_lost_home(copy))
                volume_name_copy(copy, &text);
        else
                (void)buffer_append_string(&text, copies_time(copy).text);
        printf("Rewound %s\n", buffer_string(&text) ?: "");
        if (replaced)
                printf("To undo this: %s rewind %s --to %s\n", group->program, shell_word(volume_title(volume)).text,
                       json_text(replaced, "id"));
        return code;
}

int volume_verb_rewind(void *group, VerbCall *call) {
        _cleanup_volume_command_ VolumeCommand command = {.arguments = &call->arguments};
        _cleanup_free_ char *when = NULL;
        bool only = false;
        const Option options[] = {
                {"to", 0, OPTION_STRING, "TIME", NULL,
                 "the ID of a copy, or a time such as \"2026-12-26 14:00\", 14:00, yesterday or 2h", &when, NULL},
                {"only", 0, OPTION_SWITCH, NULL, NULL, "leave the other volumes of the copy as they are", &only, NULL},
                VOLUME_YES_OPTION(command),
                {0}};
        json_auto_t *order = NULL, *transfer = NULL;
        json_t *copy = NULL, *earlier;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        if (!when)
                return fleet_refuse(group, "rewind needs --to TIME; \"faering volume copies %s\" lists the times",
                                    shell_word(call->arguments.items[0]).text);
        code = volume_command_find_lone(group, &command) ?: volume_choose_copy(group, command.volume, when, &copy);
        if (code != 0)
                return code;
        order = json_pack("{s:s, s:s, s:s, s:b}", "kind", "rewind", "name", json_text(command.volume, "name"), "copy",
                          json_text(copy, "id"), "only", only);
        earlier = fleet_transfer_of(command.volume, "rewind");
        if (str_equals(json_text(earlier, "copy"), json_text(copy, "id")))
                transfer = fleet_transfer_rejoin(earlier);
        else
                code = begin(group, &command, copy, order, &transfer);
        code = code ?: fleet_transfer_follow(group, transfer, NULL)
                       ?: volume_wait_ready(group, json_object_get(transfer, "volumes"))
                       ?: conclude(group, command.volume, copy, transfer);
        /* Without a home before, the services may still wait for other volumes. */
        if (code != 0 || !*json_text(command.volume, "machine"))
                return code;
        return volume_wait_started(group, json_object_get(transfer, "volumes"));
}
