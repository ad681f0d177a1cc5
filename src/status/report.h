#pragma once
/*
 * Turns what "faering status" has found out into its report. Pure. Both are JSON objects: docs/status.md describes the report, and
 * the facts have these members, of which each may be missing:
 *
 *     now         seconds since 1970
 *     cluster     name, majority, certificates, notes, and machines with name, id, address, role, state, absence, answers and votes
 *     host        the daemons of this machine, as daemons_look() gives them; missing with a context
 *     fleet       the answer of /faering/v1/overview; fleetTrouble says why there is none
 *     volumes     the answer of /faering/v1/volumes
 *     names       the answer of /faering/v1/names, which also has machines that were removed
 *     events      the answer of /faering/v1/events, with the last few
 *     entrance    the answer of /faering/v1/entrance; entranceTrouble says why there is none
 *     entranceSealed  true if there is none because this machine gets no secrets
 *     changes     application, verb, failed and canGoBack, for each change that is unfinished and has no command
 *     usage       the answers of /faering/v1/usage, by the machine's ID
 *     unreached   why a registered machine has given no such answer, by its ID
 *     writers     the answers of /faering/v1/writers, by the ID of each machine of report_list_homes()
 *     image-holders  the answer of /faering/v1/image-holders
 *     applicationsUnknown  true if that or the changes could not be read
 *     network     the answer of /faering/v1/network
 *     tunnels     the answers of /faering/v1/tunnel, by the machine's ID
 *     links       the answers of /faering/v1/links, by the machine's ID
 *     losses      the answer of /faering/v1/whatif/any-1
 *     drills      a row for each drill; drillsUnknown is true if they could not be read
 *     quota       the store's quota in "bytes", and how much is "used"
 *     gates       each voter's report on deploy keys, by its name
 *     backup      the value of BACKUP_RECORD_KEY; backupTrouble says why it cannot be read
 *     backupDamaged  true if that is because the value is damaged
 *     offsite     the notes of offsite/notes.h
 *     notify      the records of notify/records.h
 */
#include <jansson.h>
#include <stdbool.h>

#include "base/machine-names.h"

/* Where the store is on other machines, or is etcd, only fleet can tell whether it works. */
bool report_has_majority(const json_t *facts);

/* The machines of the cluster and of fleet as one list, in the order of their names. NULL without memory. */
json_t *report_list_machines(const json_t *facts);

/* Adds the names of that list, and then those of removed machines that no other has taken. -ENOMEM. */
int report_add_names(const json_t *facts, const json_t *machines, MachineNames *names);

/* Lists one machine of each pair whose tunnel would be reported as blocked. NULL without memory. */
json_t *report_list_cut_off(const json_t *facts);

/* Lists the machines whose checks find no holder of a role, although those of another machine do. NULL without memory. */
json_t *report_list_missing_a_holder(const json_t *facts);

/* The machines whose container engine has not answered. NULL without memory. */
json_t *report_list_silent_engines(const json_t *facts);

/* Lists the machines that are on and have volumes, each with "id" and "present". NULL without memory. */
json_t *report_list_homes(const json_t *facts);

/* NULL without memory. */
json_t *report_make(const json_t *facts);
