/* recover: starts from a copy when a volume's home is lost. It names all that this costs before it asks. */
#include "base/json.h"
#include "base/shell-word.h"
#include "cli/volume/volume.h"

static bool is_home_away(const json_t *volume) {
        return *json_text(volume, "machine") && !json_flag(volume, "present");
}

static void name_other_data(const FleetGroup *group, const json_t *volume, const json_t *plan, Buffer *facts) {
        const char *name = json_text(volume, "name");
        const json_t *place;
        size_t i;

        json_array_foreach (json_object_get(volume, "dataOn"), i, place) {
                const MachineLabel machine = fleet_place_label(place);

                if (is_home_away(volume) && str_equals(json_text(place, "machine"), json_text(volume, "machine")))
                        continue;
                (void)buffer_printf(facts,
                                    "\n%s still has files of %s. If they are newer than the copy, use them instead: "
                                    "\"%s adopt %s %s\".%s",
                                    machine.text, name, group->program, shell_word(name).text, machine.text,
                                    str_equals(json_text(place, "machine"), json_text(plan, "to"))
                                            ? " Otherwise they are kept as another copy."
                                            : "");
        }
}

static void name_absent_copy(const json_t *volume, const json_t *chosen, Buffer *facts) {
        const json_t *copy;
        size_t i;

        json_array_foreach (json_object_get(volume, "copies"), i, copy) {
                if (copy == chosen)
                        return;
                if (!copies_is_regular(copy) || json_flag(copy, "present") ||
                    str_equals(json_text(copy, "machine"), json_text(volume, "machine")))
                        continue;
                (void)buffer_printf(facts, "\n%s has a newer copy, %s old, but is away.", fleet_place_label(copy).text,
                                    copies_age(copy).text);
                return;
        }
}

/* The volumes of a group mostly have their copies in common, and each copy is named once. */
static void name_newer_copies(const FleetGroup *group, json_t *all, const json_t *names, const json_t *chosen,
                              Buffer *to) {
        _cleanup_string_list_ StringList named = {0};

        for (size_t i = 0; i < json_array_size(names); i++) {
                const char *name = json_item(names, i);
                const json_t *newer = copies_find_newer(fleet_find_volume(all, name), json_text(chosen, "id"),
                                                        json_int(chosen, "at"));

                if (!newer || string_list_contains(&named, json_text(newer, "id")))
                        continue;
                (void)string_list_add(&named, json_text(newer, "id"));
                (void)buffer_printf(to,
                                    "\nWarning: %s has a newer copy of %s, from %s, which is %s old. \"%s recover %s "
                                    "--from %s\" starts from that one instead.",
                                    fleet_place_label(newer).text, name, copies_time(newer).text,
                                    copies_age(newer).text, group->program, shell_word(name).text,
                                    json_text(newer, "id"));
        }
}

static void describe(const FleetGroup *group, const VolumeCommand *command, const json_t *plan, VolumePlan *shown) {
        Buffer *facts = &shown->facts;
        const json_t *volume = command->volume, *names = json_object_get(plan, "volumes"), *name;
        const json_t *copy = copies_find(json_object_get(volume, "copies"), json_text(plan, "copy"));
        const MachineLabel home = fleet_place_label(volume);
        size_t i;

        (void)buffer_append_string(facts, "This recovers ");
        volume_name_subject(volume, plan, facts);
        (void)buffer_append_string(facts, " on ");
        volume_name_targets(plan, facts);
        (void)buffer_append_string(facts, " from ");
        volume_name_copy(copy, facts);
        (void)buffer_append_byte(facts, '.');
        (void)buffer_printf(volume_plan_loss(shown), "\nAll that was written after that %s is lost.",
                            copies_is_of_lost_home(copy) ? "recovery" : "time");
        name_newer_copies(group, command->all, names, copy, volume_plan_loss(shown));
        volume_name_lost_jobs(plan, copy, volume_plan_loss(shown));
        volume_warn_of_copy(copy, facts);
        name_absent_copy(volume, copy, facts);
        volume_name_lacking(volume, copy, "Units that need it go on waiting, until you recover or abandon that, too.",
                            facts);
        json_array_foreach (names, i, name)
                name_other_data(group, fleet_find_volume(command->all, json_as_text(name)), plan, facts);
        if (*json_text(plan, "cannotRun"))
                (void)buffer_printf(facts, "\nWarning: %s. --to chooses another machine.",
                                    json_text(plan, "cannotRun"));
        else
                volume_name_units(command->all, names, "will run there", facts);
        if (fleet_volume_is_mirrored(volume))
                (void)buffer_printf(
                        facts,
                        "\nThe mirror may have later writes: %s. Its machines set its files aside, and delete nothing.",
                        json_text(json_object_get(volume, "mirror"), "why"));
        else if (json_object_get(plan, "parts"))
                (void)buffer_append_string(facts, "\nMake sure that the machines which had this data are off. If one "
                                                  "returns, its data is set aside: neither used nor deleted.");
        else if (is_home_away(volume))
                (void)buffer_printf(
                        facts,
                        "\n%s is away. If it is only cut off, it still runs the units, and they would run "
                        "on two machines. When it returns, its data is set aside: neither used nor deleted.",
                        home.text);
}

static int ask(FleetGroup *group, const VolumeCommand *command, const json_t *plan) {
        _cleanup_free_ char *question = str_printf("Is %s really off?", fleet_place_label(command->volume).text);
        _cleanup_volume_plan_ VolumePlan shown = {0};

        if (!question)
                return fleet_fail(group, "out of memory");
        describe(group, command, plan, &shown);
        if (json_object_get(plan, "parts"))
                return volume_plan_ask(group, &shown, "Go on?", command->yes);
        return volume_plan_ask(group, &shown, is_home_away(command->volume) ? question : "Go on?", command->yes);
}

static void advise_on_offsite(FleetGroup *group, const json_t *volume) {
        if (fleet_volume_needs_offsite(group, volume))
                (void)fprintf(stderr, FLEET_OFFSITE_FIRST "\n", json_text(volume, "name"));
}

static int begin(FleetGroup *group, const VolumeCommand *command, json_t *order, json_t **ret_transfer) {
        json_auto_t *plan = NULL;
        int code = volume_order_check(group, order, &plan);

        if (code != 0) {
                advise_on_offsite(group, command->volume);
                return code;
        }
        code = ask(group, command, plan);
        if (code != 0)
                return code;
        /* The order is for exactly what the user has agreed to. */
        if (json_object_set(order, "copy", json_object_get(plan, "copy")) < 0 ||
            json_object_set(order, "machine", json_object_get(plan, "to")) < 0)
                return CLI_FAILED;
        return fleet_transfer_order(group, order, ret_transfer);
}

/* An earlier run of the same command: it is under way, or has made the volume ready and waits for the old home. */
static json_t *find_earlier(const json_t *volume, const json_t *order) {
        json_t *transfer;
        size_t i;

        json_array_foreach (json_object_get(volume, "transfers"), i, transfer)
                if (str_equals(json_text(transfer, "kind"), "recover") &&
                    (!fleet_transfer_is_finished(transfer) ||
                     (str_equals(json_text(transfer, "step"), "setting-aside") && json_flag(volume, "present") &&
                      str_equals(json_text(transfer, "to"), json_text(volume, "machine")))) &&
                    (!*json_text(order, "machine") ||
                     str_equals(json_text(order, "machine"), json_text(transfer, "to"))) &&
                    (!*json_text(order, "copy") || str_equals(json_text(order, "copy"), json_text(transfer, "copy"))))
                        return transfer;
        return NULL;
}

int volume_verb_recover(void *group, VerbCall *call) {
        _cleanup_volume_command_ VolumeCommand command = {.arguments = &call->arguments};
        _cleanup_free_ char *machine = NULL, *when = NULL;
        const Option options[] = {{"to", 0, OPTION_STRING, "MACHINE", NULL,
                                   "the new home (default: the machine that has the copy)", &machine, NULL},
                                  {"from", 0, OPTION_STRING, "TIME", NULL,
                                   "take the newest copy at or before this time, or the copy with this ID", &when,
                                   NULL},
                                  VOLUME_YES_OPTION(command),
                                  {0}};
        json_auto_t *order = NULL, *transfer = NULL;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        json_t *copy = NULL, *earlier, *names;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = volume_command_find_lone(group, &command);
        if (code != 0)
                return code;
        code = when ? volume_choose_copy(group, command.volume, when, &copy) : 0;
        if (code == CLI_FAILED)
                advise_on_offsite(group, command.volume);
        if (code != 0)
                return code;
        order = json_pack("{s:s, s:s, s:O*}", "kind", "recover", "name", json_text(command.volume, "name"), "copy",
                          json_object_get(copy, "id"));
        code = volume_order_machine(group, machine, order);
        if (code != 0)
                return code;
        earlier = find_earlier(command.volume, order);
        if (earlier)
                transfer = fleet_transfer_rejoin(earlier);
        else
                code = begin(group, &command, order, &transfer);
        names = json_object_get(transfer, "volumes");
        code = code ?: fleet_transfer_follow(group, transfer, NULL) ?: volume_wait_ready(group, names);
        if (code != 0)
                return code;
        volume_name_subject(command.volume, transfer, &text);
        (void)buffer_append_string(&text, " on ");
        volume_name_targets(transfer, &text);
        printf("Recovered %s\n", buffer_string(&text) ?: "");
        return volume_wait_started(group, names);
}
