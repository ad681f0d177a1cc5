/* abandon, adopt, confirm and forget. Each says what it would do, and asks. None of them deletes a file. */
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "cli/volume/volume.h"

/* Finds the volume that the first argument names. False after the help or a failure was printed. */
static bool order_begin(FleetGroup *group, VerbCall *call, VolumeCommand *order) {
        const Option options[] = {VOLUME_YES_OPTION(*order), {0}};

        if (!verb_read(call, options))
                return false;
        call->exit_code = volume_command_find(group, order);
        return call->exit_code == 0;
}

static void name_home(const json_t *volume, Buffer *to) {
        fleet_volume_machine(json_text(volume, "machine"), json_text(volume, "hostname"), to);
}

/* What becomes of the present home when another one is chosen. */
static void warn_of_home(const json_t *volume, Buffer *facts) {
        if (!*json_text(volume, "machine") || json_flag(volume, "present"))
                return;
        (void)buffer_append_string(facts, "\nMachine ");
        name_home(volume, facts);
        (void)buffer_append_string(facts,
                                   " is away. Make sure that it is off: if it is only cut off, it still runs the "
                                   "units, and they would run on two machines until it returns.");
}

static void name_users(const json_t *volume, const char *what, Buffer *facts) {
        if (json_array_size(json_object_get(volume, "users")) == 0)
                return;
        (void)buffer_printf(facts, " These units %s: ", what);
        fleet_volume_users(volume, ", ", facts);
        (void)buffer_append_byte(facts, '.');
}

int volume_verb_abandon(void *group, VerbCall *call) {
        _cleanup_volume_command_ VolumeCommand order = {.arguments = &call->arguments};
        _cleanup_volume_plan_ VolumePlan shown = {0};
        Buffer *loss = volume_plan_loss(&shown);
        int code;

        if (!order_begin(group, call, &order))
                return call->exit_code;
        (void)buffer_printf(loss, "This gives up the data of volume %s", json_text(order.volume, "name"));
        if (*json_text(order.volume, "machine")) {
                (void)buffer_append_string(loss, " on ");
                name_home(order.volume, loss);
        }
        (void)buffer_append_byte(loss, '.');
        name_users(order.volume, "will start with an empty volume", loss);
        if (fleet_volume_needs_offsite(group, order.volume))
                (void)buffer_printf(&shown.facts, "\n" FLEET_OFFSITE_FIRST, json_text(order.volume, "name"));
        (void)buffer_append_string(&shown.facts,
                                   "\nNo file is deleted. The new home will be a machine that has no old files "
                                   "of the volume.");
        if (volume_is_spare(order.volume, NULL))
                (void)buffer_append_string(&shown.facts, "\nAnother instance works, and holds the same data.");
        if (json_is_object(json_object_get(order.volume, "copy")) && !json_flag(order.volume, "readyElsewhere") &&
            !str_equals(json_text(order.volume, "state"), "ready")) {
                (void)buffer_printf(&shown.facts,
                                    "\nTo keep the data, use \"faering volume recover %s\" instead. It starts from ",
                                    shell_word(json_text(order.volume, "name")).text);
                volume_name_copy(json_object_get(order.volume, "copy"), &shown.facts);
                (void)buffer_append_byte(&shown.facts, '.');
        }
        warn_of_home(order.volume, &shown.facts);
        code = volume_plan_ask(group, &shown, "Go on?", order.yes)
                       ?: fleet_order_volume(group, "abandon", order.volume, "");
        if (code == 0)
                printf("Volume %s is abandoned\n", json_text(order.volume, "name"));
        return code;
}

int volume_verb_adopt(void *group, VerbCall *call) {
        _cleanup_volume_command_ VolumeCommand order = {.arguments = &call->arguments};
        _cleanup_string_list_ StringList ids = {0};
        _cleanup_buffer_ Buffer facts = BUFFER_INIT;
        const char *name;
        bool is_empty;
        int code;

        if (!order_begin(group, call, &order))
                return call->exit_code;
        name = json_text(order.volume, "name");
        code = fleet_find_machines(group, &(StringList){.items = &call->arguments.items[1], .length = 1}, &ids);
        if (code != 0)
                return code;
        if (str_equals(json_text(order.volume, "machine"), ids.items[0]) &&
            str_equals(json_text(order.volume, "state"), "ready")) {
                printf("Volume %s is already on %s\n", name, call->arguments.items[1]);
                return CLI_OK;
        }
        if (str_equals(json_text(json_object_get(order.volume, "mirror"), "partner"), ids.items[0]) &&
            fleet_volume_is_mirrored(order.volume) && str_equals(json_text(order.volume, "state"), "ready"))
                return ui_fail(fleet_ui(group),
                               "volume %s is mirrored, and works. \"faering volume move\" changes its home", name);
        is_empty = json_has_text(json_object_get(order.volume, "emptyOn"), ids.items[0]);
        (void)buffer_printf(&facts,
                            is_empty ? "%s has none of the files of volume %s, so the volume will be empty."
                                     : "What %s has now of volume %s becomes the volume's data.",
                            call->arguments.items[1], name);
        name_users(order.volume, is_empty ? "will run there without their data" : "will run there", &facts);
        if (is_empty && str_equals(json_text(order.volume, "state"), "ready"))
                (void)buffer_printf(&facts, "\nTo take the files along, use \"faering volume move %s %s\" instead.",
                                    shell_word(name).text, shell_word(call->arguments.items[1]).text);
        else if (is_empty && json_is_object(json_object_get(order.volume, "copy")) &&
                 !json_flag(order.volume, "readyElsewhere"))
                (void)buffer_printf(&facts, "\nTo start from its copy, use \"faering volume recover %s\" instead.",
                                    shell_word(name).text);
        else if (is_empty && fleet_volume_needs_offsite(group, order.volume))
                (void)buffer_printf(&facts, "\n" FLEET_OFFSITE_FIRST, name);
        if (fleet_volume_is_mirrored(order.volume))
                (void)buffer_append_string(&facts, "\nThat holds for all volumes of its mirror. Writes that only the "
                                                   "mirror's other machine has are lost. \"faering events\" may "
                                                   "show since when the mirror was alone. A machine that fails can "
                                                   "lose that event, so its absence proves nothing.");
        (void)buffer_append_string(&facts, "\nData on other machines is given up. No file is deleted or copied.");
        if (!str_equals(json_text(order.volume, "machine"), ids.items[0]))
                warn_of_home(order.volume, &facts);
        code = fleet_ask_user(group, &facts, order.yes)
                       ?: fleet_order_volume(group, "adopt", order.volume, ids.items[0]);
        if (code == 0)
                printf("Volume %s is on %s%s\n", name, call->arguments.items[1],
                       is_empty ? ", and is empty: that machine has none of its files" : "");
        return code;
}

int volume_verb_confirm(void *group, VerbCall *call) {
        _cleanup_volume_command_ VolumeCommand order = {.arguments = &call->arguments};
        _cleanup_volume_plan_ VolumePlan shown = {0};
        int code;

        if (!order_begin(group, call, &order))
                return call->exit_code;
        if (str_equals(json_text(order.volume, "state"), "ready")) {
                printf("Nothing to confirm: %s\n", json_text(order.volume, "why"));
                return CLI_OK;
        }
        code = fleet_describe_confirmation(group, order.volume, &shown.facts, volume_plan_loss(&shown));
        if (code != 0)
                return code;
        code = volume_plan_ask(group, &shown, "Go on?", order.yes);
        if (code != 0)
                return code;
        return fleet_confirm_volume(group, order.volume);
}

/* ---- forget ---- */

static int choose_away(FleetGroup *group, const VolumeCommand *order, json_t *chosen) {
        json_t *away = json_object_get(order->all, "away"), *machine;
        size_t k;

        if (order->arguments->length == 0)
                return json_array_extend(chosen, away) < 0 ? CLI_FAILED : 0;
        for (size_t i = 0; i < order->arguments->length; i++) {
                size_t before = json_array_size(chosen);

                json_array_foreach (away, k, machine)
                        if (fleet_machine_is(machine, order->arguments->items[i]) &&
                            json_array_append(chosen, machine) < 0)
                                return CLI_FAILED;
                if (json_array_size(chosen) == before + 1)
                        continue;
                return fleet_fail(
                        group,
                        json_array_size(chosen) == before
                                ? "no machine that is away has the name or ID \"%s\""
                                : "\"%s\" matches several machines that are away: give more characters of the ID",
                        order->arguments->items[i]);
        }
        return 0;
}

static void describe_forgotten(const VolumeCommand *order, const json_t *machine, Buffer *facts) {
        const json_t *volume;
        size_t i;

        (void)buffer_append_string(facts, "\n  ");
        fleet_volume_machine(json_text(machine, "id"), json_text(machine, "hostname"), facts);
        json_array_foreach (json_object_get(order->all, "volumes"), i, volume)
                if (str_equals(json_text(volume, "machine"), json_text(machine, "id")))
                        (void)buffer_printf(facts, "\n    has volume %s, which waits until you recover or abandon it",
                                            json_text(volume, "name"));
}

/* A volume that has had a home goes on waiting for its data. One that has had none gets an empty one. */
static void describe_volumes_without_data(FleetGroup *group, const VolumeCommand *order, const json_t *chosen,
                                          VolumePlan *shown) {
        const bool forgets_all = json_array_size(chosen) >= json_array_size(json_object_get(order->all, "away")) &&
                                 (order->arguments->length == 0 || !json_flag(order->all, "othersUnknown"));
        _cleanup_buffer_ Buffer offsite = BUFFER_INIT;
        const json_t *volume;
        size_t i;

        json_array_foreach (json_object_get(order->all, "volumes"), i, volume) {
                const char *name = json_text(volume, "name");

                if (fleet_volume_needs_offsite(group, volume))
                        text_list(&offsite, name);
                if (forgets_all && str_equals(json_text(volume, "state"), "unconfirmed") &&
                    json_int(volume, "generation") == 0 && json_array_size(json_object_get(volume, "dataOn")) == 0)
                        (void)buffer_printf(
                                volume_plan_loss(shown),
                                "\nVolume %s will start empty. If these machines have data of it, that is not used.",
                                name);
        }
        if (buffer_length(&offsite) > 0)
                (void)buffer_printf(&shown->facts, "\n" FLEET_OFFSITE_FIRST, text_of(&offsite));
}

int volume_verb_forget(void *group, VerbCall *call) {
        _cleanup_volume_command_ VolumeCommand order = {.arguments = &call->arguments};
        _cleanup_volume_plan_ VolumePlan shown = {0};
        json_auto_t *chosen = json_array();
        const Option options[] = {VOLUME_YES_OPTION(order), {0}};
        const json_t *machine;
        bool unknown;
        size_t i;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = fleet_get_volumes(group, &order.all) ?: choose_away(group, &order, chosen);
        if (code != 0)
                return code;
        unknown = call->arguments.length == 0 && json_flag(order.all, "othersUnknown");
        if (json_array_size(chosen) == 0 && !unknown) {
                printf("No machine is away\n");
                return CLI_OK;
        }
        (void)buffer_append_string(&shown.facts,
                                   "The cluster stops waiting for these machines, and treats them as gone for good:");
        json_array_foreach (chosen, i, machine)
                describe_forgotten(&order, machine, &shown.facts);
        if (unknown)
                (void)buffer_append_string(&shown.facts,
                                           "\n  all machines from before the restore that have not joined again");
        describe_volumes_without_data(group, &order, chosen, &shown);
        (void)buffer_append_string(&shown.facts,
                                   "\nNo file is deleted. If one of these machines returns, the cluster looks at its "
                                   "data again. It then lacks any labels that a program gave it through fleet's API.");
        code = volume_plan_ask(group, &shown, "Go on?", order.yes);
        if (code != 0)
                return code;
        json_array_foreach (chosen, i, machine) {
                code = fleet_order_volume(group, "forget", NULL, json_text(machine, "id"));
                if (code != 0)
                        return code;
                printf("Machine %s is forgotten\n", fleet_machine_label(json_text(machine, "id")).text);
        }
        return unknown ? fleet_order_volume(group, "forget", NULL, "") : CLI_OK;
}
