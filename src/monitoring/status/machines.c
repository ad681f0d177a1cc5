/*
 * Joins three views of a machine: the cluster's list, which also has machines that are off; fleet's registration, which outlives
 * a machine by some seconds, and without a majority for ever; and the machine's own answer, which alone proves that it runs.
 */
#include <errno.h>

#include "base/json.h"
#include "base/machine-names.h"
#include "monitoring/status/ill-machine.h"
#include "monitoring/status/report.h"

bool report_has_majority(const json_t *facts) {
        const json_t *cluster = json_object_get(facts, "cluster");

        return cluster ? json_flag(cluster, "majority") : json_flag(json_object_get(facts, "fleet"), "current");
}

/* An older cluster has not recorded the IDs of its machines. Of several registrations at one address, the present one counts. */
static const json_t *find_registration(const json_t *registrations, const json_t *member) {
        const json_t *registration, *found = NULL;
        const bool has_id = *json_text(member, "id");
        size_t i;

        json_array_foreach (registrations, i, registration)
                if (str_equals(json_text(registration, has_id ? "id" : "ip"),
                               json_text(member, has_id ? "id" : "address")) &&
                    (!found || json_flag(registration, "present")))
                        found = registration;
        return found;
}

static const char *find_state(const json_t *facts, const json_t *member, const json_t *registration,
                              const json_t *usage) {
        const json_t *fleet = json_object_get(facts, "fleet");
        const bool is_current = json_flag(fleet, "current") && report_has_majority(facts);
        const bool is_registered = is_current && json_flag(registration, "present");
        const bool has_store = member && !str_equals(json_text(member, "role"), "worker");
        const bool is_ill = ill_machine_read(fleet, json_object_get(registration, "illness")).illnesses != 0;

        /* A machine that stalls may miss both questions, but it keeps its registration. */
        if (has_store && !json_flag(member, "answers"))
                return usage || json_flag(member, "fleetListens") || (is_registered && is_ill) ? "no-store" : "down";
        /* A worker behind NAT answers nobody, and neither does a machine without --serve-logs. */
        if (!is_registered && !usage && !json_flag(member, "answers"))
                return member || is_current ? "down" : "unknown";
        if (is_current && !is_registered)
                return "no-fleet";
        if (json_flag(registration, "rebooting"))
                return "rebooting";
        if (registration && !str_equals(json_text(registration, "state"), "active"))
                return json_text(registration, "state");
        return is_ill ? "ill" : "up";
}

/* A nearly full one, or else the one with the least room. */
static const json_t *find_fullest_disk(const json_t *usage) {
        const json_t *disk, *found = NULL;
        size_t i;

        json_array_foreach (json_object_get(usage, "disks"), i, disk)
                if (!found || json_flag(disk, "nearlyFull") > json_flag(found, "nearlyFull") ||
                    (json_flag(disk, "nearlyFull") == json_flag(found, "nearlyFull") &&
                     json_int(disk, "free") < json_int(found, "free")))
                        found = disk;
        return found;
}

/* Either of `member` and `registration` may be NULL. */
static json_t *make_row(const json_t *facts, const MachineNames *names, const json_t *member,
                        const json_t *registration) {
        const char *id = json_text(registration ?: member, "id");
        const char *address = member ? json_text(member, "address") : json_text(registration, "ip");
        const json_t *usage = json_object_get(json_object_get(facts, "usage"), id);
        const char *state = find_state(facts, member, registration, usage);
        const bool runs = !str_equals(state, "down") && !str_equals(state, "unknown") && !str_equals(state, "no-fleet");
        const MachineLabel label = machine_names_label(names, id);
        const char *name = machine_names_find(names, id)
                                   ?: *json_text(member, "name") ? json_text(member, "name")
                              : *id                              ? label.text
                                                                 : address;
        const char *role = member ? json_text(member, "role") : json_object_get(facts, "cluster") ? "worker" : "";
        const bool is_there = str_equals(state, "up") || str_equals(state, "ill");
        const json_t *absent = !json_flag(member, "answers") && !is_there ? member : NULL;

        if (str_equals(state, "down") && str_equals(role, "leader")) /* the others have not noticed it yet */
                role = "voter";
        return json_pack(
                "{s:s, s:s, s:s, s:s, s:s, s:s?, s:O?, s:O?, s:O?, s:O?, s:s, s:s, s:b, s:O?, s:O?, s:O*, s:O*}",
                "name", name, "id", id, "address", address, "role", role, "state", state, "version",
                runs && *json_text(registration, "version") ? json_text(registration, "version") : NULL, "units",
                runs ? json_object_get(registration, "units") : NULL, "load", json_object_get(usage, "load"), "cpus",
                json_object_get(usage, "cpus"), "disk", find_fullest_disk(usage), "why", json_text(absent, "state"),
                "absence", json_text(absent, "absence"), "listed", member != NULL, "metadata",
                json_object_get(registration, "metadata"), "diskFull",
                runs ? json_object_get(registration, "diskFull") : NULL, "voteOnly",
                json_object_get(registration, "voteOnly"), "illness",
                runs ? json_object_get(registration, "illness") : NULL);
}

static int collect_names(const json_t *facts, MachineNames *names) {
        const json_t *cluster = json_object_get(facts, "cluster"), *machine;
        size_t i;

        /* the members of a store that was set up by hand are often named after their IDs or addresses */
        if (json_flag(cluster, "certificates"))
                json_array_foreach (json_object_get(cluster, "machines"), i, machine)
                        if (machine_names_add(names, json_text(machine, "id"), json_text(machine, "name")) < 0)
                                return -ENOMEM;
        json_array_foreach (json_object_get(json_object_get(facts, "fleet"), "machines"), i, machine)
                if (machine_names_add(names, json_text(machine, "id"), json_text(machine, "hostname")) < 0)
                        return -ENOMEM;
        return 0;
}

/* Takes `row`. m2 comes before m10. */
static int insert_row(json_t *rows, json_t *row) {
        size_t at = json_array_size(rows);

        while (at > 0 && strverscmp(json_text(json_array_get(rows, at - 1), "name"), json_text(row, "name")) > 0)
                at--;
        return json_array_insert_new(rows, at, row);
}

json_t *report_list_machines(const json_t *facts) {
        const json_t *registrations = json_object_get(json_object_get(facts, "fleet"), "machines"), *machine;
        _cleanup_machine_names_ MachineNames names = {0};
        json_auto_t *rows = json_array();
        size_t i;

        if (collect_names(facts, &names) < 0)
                return NULL;
        json_array_foreach (json_object_get(json_object_get(facts, "cluster"), "machines"), i, machine)
                if (insert_row(rows, make_row(facts, &names, machine, find_registration(registrations, machine))) < 0)
                        return NULL;
        json_array_foreach (registrations, i, machine)
                if (!json_find(rows, "id", json_text(machine, "id")) &&
                    insert_row(rows, make_row(facts, &names, NULL, machine)) < 0)
                        return NULL;
        return take_ptr(rows);
}

int report_add_names(const json_t *facts, const json_t *machines, MachineNames *names) {
        const json_t *item;
        const char *id;
        size_t i;

        json_array_foreach (machines, i, item)
                if (machine_names_add(names, json_text(item, "id"), json_text(item, "name")) < 0)
                        return -ENOMEM;
        json_object_foreach (json_object_get(json_object_get(facts, "names"), "names"), id, item)
                if (!json_find(machines, "id", id) && !string_list_contains(&names->names, json_as_text(item)) &&
                    machine_names_add(names, id, json_as_text(item)) < 0)
                        return -ENOMEM;
        return 0;
}
