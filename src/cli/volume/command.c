/* What the verbs about one volume share: their start, the sentences that they have in common, and their end. */
#include <errno.h>
#include <unistd.h>

#include "app/model/lost-jobs.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "cli/volume/volume.h"

enum { LOOK_MSEC = 100, TELL_SEC = 5, DECISION_SEC = 10 };

void volume_command_deinit(VolumeCommand *command) {
        json_decref(command->all);
        json_decref(command->lone);
}

json_t *volume_of_lone_copies(const json_t *all, const char *name) {
        json_auto_t *copies = json_array();
        json_t *copy;
        size_t i;

        json_array_foreach (json_object_get(all, "loneCopies"), i, copy)
                if (json_object_get(json_object_get(copy, "volumes"), name) && json_array_append(copies, copy) < 0)
                        return NULL;
        return json_array_size(copies) > 0 ? json_pack("{s:s, s:O}", "name", name, "copies", copies) : NULL;
}

/* The name may be an application's, whose volumes begin with it. */
static void complain_of_unknown(FleetGroup *group, const json_t *all, const char *name) {
        _cleanup_buffer_ Buffer similar = BUFFER_INIT, meant = BUFFER_INIT;
        json_auto_t *names = json_array();
        const json_t *volume;
        size_t i;

        json_array_foreach (json_object_get(all, "volumes"), i, volume) {
                const char *other = json_text(volume, "name");

                if (str_starts_with(other, name) && strspn(other + strlen(name), "_.") > 0)
                        (void)json_array_append_new(names, json_string(other));
                if (strchr(other, '_') && str_equals(strrchr(other, '_') + 1, name))
                        text_list(&meant, other);
        }
        copies_join(names, &similar);
        if (buffer_length(&similar) > 0 && buffer_string(&similar))
                fleet_complain(group, "there is no volume %s. These begin with that name: %s", name,
                               buffer_string(&similar));
        else if (buffer_length(&meant) > 0)
                fleet_complain(group, "there is no volume %s. Its application is a part of its name: %s", name,
                               text_of(&meant));
        else
                fleet_complain(group,
                               "there is no volume %s; see \"%s list\". A volume appears when a unit with its Volume= "
                               "is started",
                               name, group->program);
}

int volume_check_namesake(FleetGroup *group, json_t *all, const char *name) {
        const json_t *namesake = fleet_find_volume(all, name), *volume;
        size_t i;

        if (!namesake || json_array_size(json_object_get(namesake, "users")) > 0)
                return 0;
        json_array_foreach (json_object_get(all, "volumes"), i, volume) {
                const char *pattern = json_text(volume, "sameDataPattern");

                if (str_starts_with(pattern, name) && str_starts_with(pattern + strlen(name), ".*"))
                        return fleet_fail(group,
                                          "%s is a volume that no service uses. For the data of the service, give "
                                          "the name %s",
                                          name, json_text(volume, "name"));
        }
        return 0;
}

/* Each includes the ones before it. */
typedef enum Search { FIND_VOLUME, FIND_TITLE, FIND_LONE } Search;

static int find(FleetGroup *group, Search search, VolumeCommand *command) {
        char *name = command->arguments->items[0];
        int code = fleet_get_volumes(group, &command->all);

        if (code != 0)
                return code;
        volume_name_normalize(name);
        if (search >= FIND_TITLE && volume_check_namesake(group, command->all, name) != 0)
                return CLI_FAILED;
        command->volume = fleet_find_volume(command->all, name);
        if (!command->volume && search >= FIND_TITLE)
                command->volume = volume_find_by_title(command->all, name);
        if (command->volume)
                return 0;
        command->lone = volume_of_lone_copies(command->all, name);
        if (command->lone && search == FIND_LONE) {
                command->volume = command->lone;
                return 0;
        }
        if (command->lone)
                fleet_complain(group,
                               "there is no volume %s, only copies of it. \"%s copies %s\" lists them, and \"%s "
                               "rewind\" makes the volume from one",
                               name, group->program, shell_word(name).text, group->program);
        else
                complain_of_unknown(group, command->all, name);
        return CLI_FAILED;
}

static int check_release(FleetGroup *group, const VolumeCommand *command) {
        if (json_object_get(command->volume, "copies"))
                return 0;
        return fleet_fail(group, COPIES_UNKNOWN);
}

int volume_command_find(FleetGroup *group, VolumeCommand *command) {
        return find(group, FIND_VOLUME, command);
}

int volume_command_find_copies(FleetGroup *group, VolumeCommand *command) {
        return find(group, FIND_VOLUME, command) ?: check_release(group, command);
}

int volume_command_find_data(FleetGroup *group, VolumeCommand *command) {
        return find(group, FIND_TITLE, command) ?: check_release(group, command);
}

int volume_command_find_lone(FleetGroup *group, VolumeCommand *command) {
        return find(group, FIND_LONE, command) ?: check_release(group, command);
}

int volume_order_machine(FleetGroup *group, char *machine, json_t *order) {
        _cleanup_string_list_ StringList ids = {0};
        int code = machine ? fleet_find_machines(group, &(StringList){.items = &machine, .length = 1}, &ids) : 0;

        if (code != 0 || !machine)
                return code;
        return json_object_set_new(order, "machine", json_string(ids.items[0])) < 0 ? CLI_FAILED : 0;
}

int volume_order_check(FleetGroup *group, const json_t *order, json_t **ret_transfer) {
        Error refusal = ERROR_NONE;
        int code = fleet_transfer_check(group, order, ret_transfer, &refusal);

        if (code != 0 || *ret_transfer)
                return code;
        return fleet_fail(group, "%s", refusal.text);
}

int volume_choose_copy(FleetGroup *group, const json_t *volume, const char *when, json_t **ret_copy) {
        Error error = ERROR_NONE;
        int r = copies_choose(volume, when, clock_wall(), ret_copy, &error);

        if (r >= 0)
                return 0;
        fleet_complain(group, "%s", error.text);
        return r == -EINVAL ? CLI_USAGE : CLI_FAILED;
}

/* ---- sentences ---- */

void volume_name_several(const json_t *names, Buffer *to) {
        (void)buffer_printf(to, "volume%s ", json_array_size(names) == 1 ? "" : "s");
        copies_join(names, to);
}

void volume_name_targets(const json_t *transfer, Buffer *to) {
        _cleanup_string_list_ StringList names = {0};
        const json_t *part;
        size_t i;

        json_array_foreach (json_object_get(transfer, "parts"), i, part)
                (void)string_list_add(&names, fleet_machine_label(json_text(part, "to")).text);
        if (names.length == 0)
                (void)string_list_add(&names, fleet_machine_label(json_text(transfer, "to")).text);
        string_list_sort(&names);
        for (i = 0; i < names.length; i++)
                (void)buffer_printf(to, "%s%s", i > 0 ? ", " : "", names.items[i]);
}

void volume_name_subject(const json_t *volume, const json_t *transfer, Buffer *to) {
        const size_t count = json_array_size(json_object_get(transfer, "parts"));

        if (count > 1)
                (void)buffer_printf(to, "all %zu instances of %s", count, volume_title(volume));
        else
                volume_name_several(json_object_get(transfer, "volumes"), to);
}

void volume_name_units(json_t *all, const json_t *names, const char *what, Buffer *to) {
        json_auto_t *units = json_object();
        const json_t *name, *unit;
        size_t i, k;

        json_array_foreach (names, i, name)
                json_array_foreach (json_object_get(fleet_find_volume(all, json_as_text(name)), "users"), k, unit)
                        (void)json_object_set(units, json_string_value(unit), json_true());
        if (json_object_size(units) == 0)
                return;
        (void)buffer_printf(to, "\nThese units %s: ", what);
        copies_join(units, to);
        (void)buffer_append_byte(to, '.');
}

void volume_name_copy(const json_t *copy, Buffer *to) {
        if (copies_is_of_lost_home(copy)) {
                (void)buffer_printf(to, "the data that %s came back with after the recovery of %s",
                                    fleet_place_label(copy).text, copies_recovery_time(copy).text);
                return;
        }
        (void)buffer_printf(to, "the copy of %s on %s, which is %s old", copies_time(copy).text,
                            fleet_place_label(copy).text, copies_age(copy).text);
}

void volume_warn_of_copy(const json_t *copy, Buffer *to) {
        if (copies_is_of_lost_home(copy))
                (void)buffer_printf(to, "\nThe data from %s lacks all that was written since that recovery.",
                                    fleet_place_label(copy).text);
        if (*json_text(copy, "warning"))
                (void)buffer_printf(to, "\nThat copy was made with a warning: %s.", json_text(copy, "warning"));
}

void volume_name_lost_jobs(const json_t *plan, const json_t *copy, Buffer *to) {
        _cleanup_lost_jobs_ LostJobs lost = {0};

        lost_jobs_find(json_object_get(plan, "jobs"), json_amount(copy, "at"), UINT64_MAX, &lost);
        if (lost.count > 0)
                (void)buffer_printf(to,
                                    "\nThat copy is older than the last run of %s. If the application needs a "
                                    "migration from that run, repeat it afterwards with \"%s\".",
                                    text_of(&lost.names), text_of(&lost.command));
}

void volume_name_lacking(const json_t *volume, const json_t *copy, const char *what, Buffer *to) {
        json_auto_t *lacking = json_array();
        json_t *name;
        size_t i;

        if (volume_has_same_data(volume) &&
            json_object_size(json_object_get(copy, "volumes")) >= json_array_size(json_object_get(volume, "group")))
                return; /* it may have them under the names of another instance */
        json_array_foreach (json_object_get(volume, "group"), i, name)
                if (!json_object_get(json_object_get(copy, "volumes"), json_string_value(name)))
                        (void)json_array_append(lacking, name);
        if (json_array_size(lacking) == 0)
                return;
        (void)buffer_append_string(to, "\nThe copy lacks ");
        volume_name_several(lacking, to);
        (void)buffer_printf(to, " of the same group. %s", what);
}

/* ---- the end ---- */

static const json_t *find_unready(json_t *all, const json_t *names) {
        const json_t *name;
        size_t i;

        json_array_foreach (names, i, name) {
                const json_t *volume = fleet_find_volume(all, json_as_text(name));

                if (volume && !str_equals(json_text(volume, "state"), "ready"))
                        return volume;
        }
        return NULL;
}

int volume_wait_ready(FleetGroup *group, const json_t *names) {
        const Usec start = clock_monotonic();

        for (bool told = false;; (void)usleep(LOOK_MSEC * 1000)) {
                const Usec waited = (clock_monotonic() - start) / USEC_PER_SEC;
                json_auto_t *all = NULL;
                int code = fleet_get_volumes(group, &all);
                const json_t *volume = find_unready(all, names);
                const char *state = json_text(volume, "state");

                if (code != 0 || !volume)
                        return code;
                if (waited >= DECISION_SEC && !str_equals(state, "pending") && !str_equals(state, "held"))
                        return fleet_fail(group, "the data has arrived, but %s", json_text(volume, "why"));
                if (waited >= TELL_SEC && !told) {
                        told = true;
                        (void)fprintf(stderr, "  %s\n", json_text(volume, "why"));
                }
        }
}
