/* list: the volumes from this machine's daemon, and their sizes from the machines that have them. */
#include "app/deploy/forgotten.h"
#include "base/json.h"
#include "cli/listing.h"
#include "cli/volume/volume.h"

/* The machine's answer, which is asked for once and kept in `known`. A machine that cannot tell is reported. */
static json_t *sizes_on(FleetGroup *group, const char *id, json_t *known) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = ERROR_NONE;

        if (json_object_get(known, id))
                return json_object_get(known, id);
        if (fleet_client_get(&group->client, "/faering/v1/volume-sizes?machine=", id, group->client.request_timeout,
                             &answer, &error) < 0 ||
            answer.status != 200)
                fleet_complain(group, "sizes on machine %.8s are not known: %s%s", id, error.text,
                               fleet_answer_message(&answer));
        (void)json_object_set(known, id, json_object_get(answer.json, "sizes") ?: json_null());
        return json_object_get(known, id);
}

void volume_add_sizes(FleetGroup *group, json_t *volume, json_t *known) {
        json_t *copy;
        size_t i;

        json_array_foreach (json_object_get(volume, "dataOn"), i, copy) {
                json_t *size =
                        json_object_get(sizes_on(group, json_text(copy, "machine"), known), json_text(volume, "name"));

                if (!size)
                        continue;
                (void)json_object_set(copy, "size", size);
                if (str_equals(json_text(copy, "machine"), json_text(volume, "machine")))
                        (void)json_object_set(volume, "size", size);
        }
}

void volume_format_size(const json_t *size, Buffer *to) {
        if (size)
                (void)buffer_printf(to, "%s%s", json_flag(size, "whole") ? "" : ">",
                                    copies_size((uint64_t)json_int(size, "bytes")).text);
}

static void write_copy(const Cell *cell) {
        const json_t *volume = cell->row;
        const json_t *copy = json_object_get(volume, "copy"), *mirror = json_object_get(volume, "mirror");
        const char *state = json_text(volume, "copyState");

        if (!json_is_object(copy))
                cell_put(cell, str_equals(state, "pending") ? "no copy yet" : "no copy");
        else
                (void)buffer_printf(cell->text, "copy %son %s%s, %s old",
                                    copies_is_beside_data(volume, copy) ? "only " : "", fleet_place_label(copy).text,
                                    json_flag(copy, "present") ? "" : " (away)", copies_age(copy).text);
        if (str_equals(state, "overdue"))
                cell_put(cell, ", overdue");
        if (json_flag(mirror, "partnerHasAll"))
                (void)buffer_printf(cell->text, "; mirror on %s",
                                    fleet_machine_label(json_text(mirror, "partner")).text);
        else if (mirror)
                (void)buffer_printf(cell->text, "; mirror %s", json_text(mirror, "state"));
        if (json_amount(mirror, "usedBytes") > 0)
                (void)buffer_printf(cell->text, ", %s of %s used", copies_size(json_amount(mirror, "usedBytes")).text,
                                    copies_size(json_amount(mirror, "bytes")).text);
}

static void write_home(const Cell *cell) {
        if (*json_as_text(cell->value))
                cell_put(cell, fleet_machine_label(json_as_text(cell->value)).text);
}

static void write_size(const Cell *cell) {
        volume_format_size(cell->value, cell->text);
}

static void write_users(const Cell *cell) {
        fleet_volume_users(cell->row, ",", cell->text);
}

/* Data that is being sent or received, or is kept until the units have tried the new. */
static bool is_in_transfer(const json_t *volume, const char *machine) {
        const json_t *transfer;
        size_t i;

        json_array_foreach (json_object_get(volume, "transfers"), i, transfer)
                if (!fleet_transfer_is_finished(transfer) && *json_text(transfer, "to") &&
                    !str_equals(json_text(transfer, "kind"), "copy") &&
                    (str_equals(json_text(transfer, "to"), machine) ||
                     str_equals(json_text(transfer, "from"), machine)))
                        return true;
        return false;
}

/* On standard error, so that the table stays one row a volume. */
static void tell_troubles(const json_t *volume) {
        bool ready = str_equals(json_text(volume, "state"), "ready");
        const json_t *copy;
        size_t i;

        if (!ready)
                (void)fprintf(stderr, "%s.\n", json_text(volume, "why"));
        json_array_foreach (json_object_get(volume, "dataOn"), i, copy) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;

                if ((ready && str_equals(json_text(copy, "machine"), json_text(volume, "machine"))) ||
                    is_in_transfer(volume, json_text(copy, "machine")))
                        continue;
                fleet_volume_machine(json_text(copy, "machine"), json_text(copy, "hostname"), &text);
                (void)buffer_append_string(&text, json_object_get(copy, "size") ? " has " : " has some");
                volume_format_size(json_object_get(copy, "size"), &text);
                (void)fprintf(stderr, "volume %s: %s data that is not in use\n", json_text(volume, "name"),
                              buffer_string(&text) ?: "");
        }
}

/* The volumes of a group have these in common. `told` keeps them from being repeated. */
static void tell_of_copying(const json_t *volume, json_t *told) {
        const char *first =
                volume_has_same_data(volume) ? volume_title(volume) : json_item(json_object_get(volume, "group"), 0);
        const json_t *transfer;
        size_t i;

        if (*json_text(volume, "copyProblem") && !json_object_get(told, first)) {
                (void)json_object_set(told, first, json_true());
                (void)fprintf(stderr, "volume %s: the last copy had a problem: %s\n", volume_title(volume),
                              json_text(volume, "copyProblem"));
        }
        json_array_foreach (json_object_get(volume, "transfers"), i, transfer) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;

                if (json_object_get(told, json_text(transfer, "id")))
                        continue;
                (void)json_object_set(told, json_text(transfer, "id"), json_true());
                fleet_transfer_name(transfer, &text);
                (void)buffer_append_string(&text, ": ");
                fleet_transfer_progress(transfer, &text);
                (void)fprintf(stderr, "%s\n", buffer_string(&text) ?: "");
        }
}

/* The engines are asked only if the store can have forgotten something. The list is right without their answers. */
static void tell_of_forgotten(FleetGroup *group, json_t *all) {
        const App everyone = {.fleet = &group->client, .ui = &group->ui};
        json_auto_t *found = NULL;
        const json_t *volume;
        size_t i;

        if (!*json_text(all, "epoch") || forgotten_find(&everyone, all, &found) != 0)
                return;
        json_array_foreach (found, i, volume)
                (void)fprintf(stderr,
                              "volume %s: %s has it, but the cluster has forgotten its application. \"%s remove %s\" "
                              "deletes it\n",
                              json_text(volume, "name"), fleet_machine_label(json_text(volume, "machine")).text,
                              group->program, json_text(volume, "name"));
}

int volume_verb_list(void *userdata, VerbCall *call) {
        static const Column columns[] = {
                {"VOLUME", .key = "name"},
                {"MACHINE", .key = "machine", .write = write_home},
                {"SIZE", .key = "size", .write = write_size},
                {"STATE", .key = "state"},
                {"USERS", .write = write_users},
                {"COPY", .write = write_copy},
                {0},
        };
        FleetGroup *group = userdata;
        json_auto_t *all = NULL, *sizes = json_object(), *told = json_object();
        bool as_json = false, no_legend = false;
        const Option options[] = {VERB_LEGEND_OPTION(no_legend), VERB_FORM_OPTION(as_json), {0}};
        json_t *volumes, *volume;
        size_t i;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = fleet_get_volumes(group, &all);
        if (code != 0)
                return code;
        volumes = json_object_get(all, "volumes");
        json_array_foreach (volumes, i, volume)
                volume_add_sizes(group, volume, sizes);
        if (as_json) {
                (void)cli_print_json(volumes, JSON_INDENT(2) | JSON_SORT_KEYS);
                return CLI_OK;
        }
        (void)listing_print(&(Listing){.columns = columns, .no_legend = no_legend, .empty = "-"}, volumes);
        cli_flush();
        json_array_foreach (volumes, i, volume) {
                tell_troubles(volume);
                tell_of_copying(volume, told);
        }
        tell_of_forgotten(group, all);
        return CLI_OK;
}
