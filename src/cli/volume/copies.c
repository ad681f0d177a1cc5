/* copies, copy and discard: list the kept copies, make one, and delete one. */
#include "base/json.h"
#include "cli/listing.h"
#include "cli/volume/volume.h"
#include "fleet/copy/manifest.h"

/* Inserts those that are not `seen` yet, by their time. */
static void merge(const json_t *more, json_t *seen, json_t *copies) {
        json_t *copy;
        size_t i;

        json_array_foreach (more, i, copy) {
                size_t at = json_array_size(copies);

                if (json_object_get(seen, json_text(copy, "id")))
                        continue;
                while (at > 0 && json_int(json_array_get(copies, at - 1), "at") < json_int(copy, "at"))
                        at--;
                (void)json_object_set(seen, json_text(copy, "id"), json_true());
                (void)json_array_insert(copies, at, copy);
        }
}

/* The copies of `only`, or all if it is NULL: each once, the newest first. */
static json_t *collect(const json_t *all, const json_t *only) {
        json_t *copies = json_array(), *volume;
        json_auto_t *seen = json_object();
        size_t i;

        merge(only ? json_object_get(only, "copies") : json_object_get(all, "loneCopies"), seen, copies);
        json_array_foreach (only ? NULL : json_object_get(all, "volumes"), i, volume)
                merge(json_object_get(volume, "copies"), seen, copies);
        return copies;
}

static void write_time(const Cell *cell) {
        cell_put(cell, copies_time(cell->row).text);
}

static void write_age(const Cell *cell) {
        cell_put(cell, copies_age(cell->row).text);
}

static void write_place(const Cell *cell) {
        cell_put(cell, fleet_place_label(cell->row).text);
}

static void write_size(const Cell *cell) {
        cell_put(cell, copies_size((uint64_t)json_integer_value(cell->value)).text);
}

static void write_pause(const Cell *cell) {
        if (json_integer_value(cell->value) > 0)
                (void)buffer_printf(cell->text, "%.2f s", (double)json_integer_value(cell->value) / 1000);
}

static void write_volumes(const Cell *cell) {
        copies_join(cell->value, cell->text);
}

static void print_copies(const json_t *copies, bool legend) {
        static const Column columns[] = {
                {"ID", .key = "id"},
                {"TIME", .write = write_time},
                {"AGE", .write = write_age},
                {"MACHINE", .write = write_place},
                {"SIZE", .key = "bytes", .write = write_size},
                {"REASON", .key = "reason"},
                {"PAUSE", .key = "pauseMsec", .write = write_pause, .empty = "-"},
                {"VOLUMES", .key = "volumes", .write = write_volumes},
                {0},
        };
        _cleanup_string_list_ StringList away = {0};
        const json_t *copy;
        size_t i;

        (void)listing_print(&(Listing){.columns = columns, .no_legend = !legend}, copies);
        cli_flush();
        json_array_foreach (copies, i, copy) {
                if (*json_text(copy, "warning"))
                        (void)fprintf(stderr, "copy %s: %s\n", json_text(copy, "id"), json_text(copy, "warning"));
                if (copies_is_of_lost_home(copy))
                        (void)fprintf(stderr,
                                      "copy %s: %s came back with this data, which is older than TIME and AGE say. It "
                                      "lacks all that was written since the recovery of %s\n",
                                      json_text(copy, "id"), fleet_place_label(copy).text,
                                      copies_recovery_time(copy).text);
                if (json_flag(copy, "present") || string_list_contains(&away, json_text(copy, "machine")))
                        continue;
                (void)string_list_add(&away, json_text(copy, "machine"));
                (void)fprintf(stderr, "%s is away, so its copies cannot be used now\n", fleet_place_label(copy).text);
        }
}

int volume_verb_copies(void *group, VerbCall *call) {
        _cleanup_volume_command_ VolumeCommand command = {.arguments = &call->arguments};
        bool as_json = false, no_legend = false;
        const Option options[] = {VERB_LEGEND_OPTION(no_legend), VERB_FORM_OPTION(as_json), {0}};
        json_auto_t *copies = NULL;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = call->arguments.length > 0 ? volume_command_find_lone(group, &command)
                                          : fleet_get_volumes(group, &command.all);
        if (code != 0)
                return code;
        copies = collect(command.all, command.volume);
        if (as_json)
                return cli_print_json(copies, JSON_INDENT(2) | JSON_SORT_KEYS);
        print_copies(copies, !no_legend);
        return CLI_OK;
}

/* ---- copy ---- */

int volume_verb_copy(void *group, VerbCall *call) {
        _cleanup_volume_command_ VolumeCommand command = {.arguments = &call->arguments};
        _cleanup_free_ char *machine = NULL;
        const Option options[] = {{"to", 0, OPTION_STRING, "MACHINE", NULL,
                                   "the machine that gets the copy (default: as for scheduled copies)", &machine, NULL},
                                  {0}};
        json_auto_t *order = NULL;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = volume_command_find_data(group, &command);
        if (code != 0)
                return code;
        order = json_pack("{s:s, s:s, s:s}", "kind", "copy", "name", json_text(command.volume, "name"), "reason",
                          "request");
        return volume_order_machine(group, machine, order) ?: fleet_transfer_run_copy(group, order);
}

/* ---- discard ---- */

static bool has_other_copy(const json_t *volume, const json_t *doomed) {
        const json_t *copy;
        size_t i;

        json_array_foreach (json_object_get(volume, "copies"), i, copy)
                if (!str_equals(json_text(copy, "id"), json_text(doomed, "id")) && copies_is_regular(copy))
                        return true;
        return false;
}

static void describe_discard(json_t *all, const json_t *copy, Buffer *facts) {
        const char *name;
        json_t *generation;

        (void)buffer_append_string(facts, "This deletes ");
        volume_name_copy(copy, facts);
        (void)buffer_printf(facts, ". It has %s of ", copies_size((uint64_t)json_int(copy, "bytes")).text);
        copies_join(json_object_get(copy, "volumes"), facts);
        (void)buffer_append_byte(facts, '.');
        if (copies_is_of_lost_home(copy))
                (void)buffer_append_string(facts, "\nThat data lacks all that was written since the recovery, but may "
                                                  "have changes that exist nowhere else.");
        else if (copies_is_leftover(copy))
                (void)buffer_printf(facts, "\nThat data was %s, and may have changes that exist nowhere else.",
                                    str_equals(json_text(copy, "reason"), "replaced") ? "replaced" : "set aside");
        json_object_foreach (json_object_get(copy, "volumes"), name, generation) {
                json_auto_t *volume = json_incref(fleet_find_volume(all, name)) ?: volume_of_lone_copies(all, name);
                const json_t *copies = json_object_get(volume, "copies");

                if (!copies_find(copies, json_text(copy, "id")) || has_other_copy(volume, copy) ||
                    (copies_is_leftover(copy) && json_array_size(copies) > 1))
                        continue;
                (void)buffer_printf(facts, "\nWarning: it is the last copy of volume %s%s.", name,
                                    json_flag(volume, "present") ? "" : ", and may be all that is left of that data");
        }
}

/* The copy, and what the other parts of the same transfer have replaced. NULL without memory. */
static json_t *list_with_siblings(const json_t *copies, json_t *copy) {
        json_auto_t *found = json_pack("[O]", copy);
        json_t *other;
        size_t i;

        json_array_foreach (str_equals(json_text(copy, "reason"), "replaced") ? copies : NULL, i, other)
                if (other != copy && copy_ids_are_siblings(json_text(copy, "id"), json_text(other, "id")) &&
                    json_array_append(found, other) < 0)
                        return NULL;
        return take_ptr(found);
}

static json_t *order_discard(const json_t *copy) {
        return json_pack("{s:s, s:s}", "kind", "discard", "copy", json_text(copy, "id"));
}

static int discard_all(FleetGroup *group, const VolumeCommand *command, const json_t *doomed) {
        _cleanup_volume_plan_ VolumePlan shown = {0};
        const json_t *copy;
        size_t i;

        json_array_foreach (doomed, i, copy) {
                json_auto_t *order = order_discard(copy), *plan = NULL;

                if (volume_order_check(group, order, &plan) != 0)
                        return CLI_FAILED;
                (void)buffer_append_string(volume_plan_loss(&shown), i > 0 ? "\n" : "");
                describe_discard(command->all, copy, volume_plan_loss(&shown));
        }
        if (volume_plan_ask(group, &shown, "Go on?", command->yes) != 0)
                return CLI_FAILED;
        /* The named one goes last, so that an interrupted command can be repeated. */
        for (i = json_array_size(doomed); i-- > 0;) {
                json_auto_t *order = order_discard(json_array_get(doomed, i));

                if (fleet_transfer_run(group, order, NULL) != 0)
                        return CLI_FAILED;
                printf("Copy %s is deleted\n", json_text(order, "copy"));
        }
        return CLI_OK;
}

int volume_verb_discard(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_volume_command_ VolumeCommand command = {.arguments = &call->arguments};
        const Option options[] = {VOLUME_YES_OPTION(command), {0}};
        json_auto_t *copies = NULL, *doomed = NULL;
        json_t *copy;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = fleet_get_volumes(group, &command.all);
        if (code != 0)
                return code;
        copies = collect(command.all, NULL);
        copy = copies_find(copies, call->arguments.items[0]);
        if (!copy)
                return fleet_fail(group, "there is no copy with the ID %s; see \"%s copies\"", call->arguments.items[0],
                                  group->program);
        doomed = list_with_siblings(copies, copy);
        return doomed ? discard_all(group, &command, doomed) : fleet_fail(group, "out of memory");
}
