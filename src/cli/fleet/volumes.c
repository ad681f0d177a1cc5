/* Requests about volumes, the questions that go with them, and warnings about data without a Volume=. */
#include "cli/fleet/volumes.h"

#include <unistd.h>

#include "base/json.h"
#include "base/shell-word.h"
#include "cli/confirm.h"
#include "cli/fleet/look.h"
#include "client/fleet/names.h"
#include "client/fleet/service.h"
#include "fleet/unit/application-keys.h"
#include "fleet/unit/run-mounts.h"

enum {
        LOOK_MSEC = 100,
        TELL_SEC = 2,
        ATTEMPT_SEC = 2,
        ANSWERS_SEC = 4, /* machines look at their disks more often than this */
};

/* ---- requests ---- */

int fleet_get_volumes(FleetGroup *group, json_t **ret) {
        return fleet_check(group, fleet_client_get_volumes(&group->client, ret, &group->error));
}

int fleet_get_waiting(FleetGroup *group, json_t **ret) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = fleet_request(group, "GET", "/faering/v1/waiting", NULL, &answer);

        if (code == 0)
                *ret = json_incref(json_object_get(answer.json, "waiting")) ?: json_array();
        return code;
}

static int check_knows_keys(FleetGroup *group, const UnitFile *file) {
        _cleanup_unit_requirements_ UnitRequirements requirements = {0};
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code;

        if (group->knows_keys || unit_requirements_read(file, NULL, &requirements) < 0 ||
            !unit_application_key(&requirements))
                return 0;
        code = fleet_request(group, "GET", "/faering/v1/instances?prefix=%20", NULL, &answer);
        group->knows_keys = code == 0 && answer.status != 404;
        if (code != 0 || group->knows_keys)
                return code;
        return fleet_fail(group, "this faering-fleet is of a release that does not know %s; upgrade it first",
                          unit_application_key(&requirements));
}

int fleet_check_knows_volumes(FleetGroup *group, const UnitFile *file) {
        json_auto_t *all = NULL;
        int code = check_knows_keys(group, file);

        if (code != 0)
                return code;

        if (group->knows_volumes || !unitfile_next(file, "X-Fleet", "Volume", NULL))
                return 0;
        code = fleet_get_volumes(group, &all);
        group->knows_volumes = code == 0;
        return code;
}

/* ---- orders ---- */

void fleet_volume_machine(const char *id, const char *hostname, Buffer *to) {
        if (machine_names_find(fleet_names(), id))
                (void)buffer_append_string(to, fleet_machine_label(id).text);
        else if (*hostname)
                (void)buffer_printf(to, "%s (%.8s)", hostname, id);
        else
                (void)buffer_printf(to, "%.8s", id);
}

void fleet_volume_users(const json_t *volume, const char *separator, Buffer *to) {
        const json_t *user;
        size_t i;

        json_array_foreach (json_object_get(volume, "users"), i, user)
                (void)buffer_printf(to, "%s%s", i > 0 ? separator : "", json_as_text(user));
}

int fleet_ask_user(FleetGroup *group, Buffer *facts, bool yes) {
        Error error = {"out of memory"};

        if (buffer_failed(facts) == 0 && buffer_string(facts) && cli_confirm(buffer_string(facts), yes, &error) >= 0)
                return 0;
        return fleet_fail(group, "%s", error.text);
}

int fleet_order_volume(FleetGroup *group, const char *order, const json_t *volume, const char *machine) {
        return fleet_check(group, fleet_client_order_volume(&group->client, order, volume, machine, &group->error));
}

/* The unit exists from "faering offsite set" to "off", and outlasts a restore. Unlike the store, any endpoint has it. */
bool fleet_volume_needs_offsite(FleetGroup *group, const json_t *volume) {
        ServiceState state = SERVICE_DESTROYED;

        if (!fleet_volume_lacks_data(volume))
                return false;
        (void)service_read_state(&group->client, OWN_UNIT_OFFSITE, ANSWERS_SEC * USEC_PER_SEC, &state, NULL);
        return state != SERVICE_DESTROYED;
}

int fleet_describe_confirmation(FleetGroup *group, const json_t *volume, Buffer *facts, Buffer *loss) {
        const bool has_data = json_array_size(json_object_get(volume, "dataOn")) > 0;
        const char *name = json_text(volume, "name");

        if (!str_equals(json_text(volume, "state"), "unconfirmed"))
                return fleet_fail(group, "volume %s does not wait for a confirmation: %s", name,
                                  json_text(volume, "why"));
        (void)buffer_printf(facts, "Not every machine can be asked for data of volume %s: %s.", name,
                            json_text(volume, "unasked"));
        if (fleet_volume_needs_offsite(group, volume))
                (void)buffer_printf(facts, "\n" FLEET_OFFSITE_FIRST, name);
        else if (!has_data && !fleet_volume_lacks_data(volume) && !json_flag(volume, "readyElsewhere"))
                (void)buffer_printf(facts, "\nTo start from its copy, use \"faering volume recover %s\" instead.",
                                    shell_word(name).text);
        if (has_data)
                (void)buffer_append_string(facts, "\nThe volume will use the latest data on the machines that run.");
        else
                (void)buffer_append_string(
                        loss, "\nNo machine that runs has any data of it, so the volume will start empty.");
        (void)buffer_append_string(facts,
                                   "\nData on the machines that cannot be asked will not be used. Make sure that "
                                   "they do not still run the volume's units.");
        return 0;
}

int fleet_confirm_volume(FleetGroup *group, const json_t *volume) {
        const int code = fleet_order_volume(group, "confirm", volume, "");

        if (code == 0)
                printf("Volume %s is confirmed\n", json_text(volume, "name"));
        return code;
}

/* ---- start ---- */

static int confirm_for_start(FleetGroup *group, const json_t *volume, bool yes) {
        _cleanup_buffer_ Buffer facts = BUFFER_INIT;
        int code = fleet_describe_confirmation(group, volume, &facts, &facts);

        if (code != 0)
                return code;
        code = fleet_ask_user(group, &facts, yes);
        if (code != 0)
                return code;
        return fleet_confirm_volume(group, volume);
}

static int decide_for_start(FleetGroup *group, const char *name, const json_t *wait, bool yes) {
        bool unconfirmed = str_equals(json_text(wait, "state"), "unconfirmed");
        json_auto_t *all = NULL;

        if (unconfirmed && (yes || isatty(STDIN_FILENO))) {
                int code = fleet_get_volumes(group, &all);

                if (code != 0 || confirm_for_start(group, fleet_find_volume(all, json_text(wait, "volume")), yes) == 0)
                        return code;
        }
        return fleet_fail(group, "%s is waiting: %s. The unit starts as soon as that is settled", name,
                          json_text(wait, "why"));
}

int fleet_wait_volumes(FleetGroup *group, const char *name, const FleetWaiting *waiting) {
        const Usec end =
                clock_monotonic() + min_of(waiting->attempts, (uint64_t)UINT32_MAX) * ATTEMPT_SEC * USEC_PER_SEC;
        const Usec tell = clock_monotonic() + TELL_SEC * USEC_PER_SEC;
        const Usec fresh = clock_monotonic() + ANSWERS_SEC * USEC_PER_SEC; /* somebody may just have mounted the disk */
        _cleanup_free_ char *told = NULL;

        while (waiting->attempts == 0 || clock_monotonic() < end) {
                json_auto_t *waits = NULL;
                int code = fleet_get_waiting(group, &waits);
                const json_t *wait = json_find(waits, "unit", name);

                if (code != 0 || !wait)
                        return code;
                if (json_flag(wait, "needsDecision")) {
                        bool sure = clock_monotonic() >= fresh || str_equals(json_text(wait, "state"), "unconfirmed");

                        code = sure ? decide_for_start(group, name, wait, waiting->yes) : 0;
                        if (code != 0)
                                return code;
                } else if (clock_monotonic() >= tell && !str_equals(told ?: "", json_text(wait, "why"))) {
                        free(told);
                        told = strdup(json_text(wait, "why"));
                        if (waiting->application)
                                fleet_complain(group, "%s is waiting: %s; \"faering app ps %s\" shows more", name,
                                               json_text(wait, "why"), waiting->application);
                        else
                                fleet_complain(group, "%s is waiting: %s; \"%s explain %s\" shows more", name,
                                               json_text(wait, "why"), group->program, shell_word(name).text);
                }
                (void)usleep((told ? 10 : 1) * LOOK_MSEC * 1000);
        }
        fleet_complain_after(group, "Error waiting for units: ", "timed out waiting for the volumes of unit %s", name);
        return CLI_FAILED;
}

/* ---- data without Volume= ---- */

void fleet_warn_of_data(const FleetGroup *group, json_t *unit, StringList *told) {
        _cleanup_unit_requirements_ UnitRequirements requirements = {0};
        _cleanup_run_mounts_ RunMounts mounts = {0};
        _cleanup_unitfile_ UnitFile file = {0};
        const char *name = json_text(unit, "name");

        if (fleet_read_options(unit, &file) < 0 || unit_requirements_read(&file, name, &requirements) < 0 ||
            !unit_may_move(&requirements) || run_mounts_find(&file, &mounts) < 0)
                return;
        for (size_t i = 0; i < mounts.sources.length; i++) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                /* instances of one template have one file to change */
                _cleanup_free_ char *key =
                        str_printf("%.*s %s", (int)strcspn(name, "@"), name, mounts.sources.items[i]);

                if (!key || string_list_contains(told, key))
                        continue;
                (void)string_list_add(told, key);
                run_mounts_describe(mounts.sources.items[i], &text);
                fleet_complain(group, "warning: %s: %s", name, buffer_string(&text) ?: "");
        }
}

int fleet_warn_of_listed(FleetGroup *group, json_t *list, StringList *told) {
        _cleanup_fleet_look_ FleetLook look = fleet_look(group, json_array_size(list));
        json_t *entry;
        size_t i;

        json_array_foreach (list, i, entry) {
                json_auto_t *unit = NULL;
                int code = fleet_look_unit(&look, json_text(entry, "unit"), &unit);

                if (code != 0)
                        return code;
                if (unit)
                        fleet_warn_of_data(group, unit, told);
        }
        return 0;
}
