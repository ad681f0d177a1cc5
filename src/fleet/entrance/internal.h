#pragma once
/* What entrance.c, lead.c and lead-unit.c share. */
#include "fleet/entrance/address.h"
#include "fleet/entrance/entrance.h"
#include "fleet/entrance/request-log.h"
#include "fleet/entrance/rules/plan.h"
#include "fleet/entrance/task.h"
#include "fleet/unit/unit.h"

/* Something that is tried again, with growing pauses while it fails. */
typedef struct Attempt {
        Usec not_before;
        unsigned failures;
} Attempt;

struct Entrance {
        EntranceConfig config;
        const SecretServiceConfig *machine; /* its ID, its role and fleet's prefix */
        uv_timer_t timer;
        Usec now, next; /* of the run that is under way, and of the one that is needed after it */
        bool closed;

        /* following the records */
        json_t *state; /* NULL: not read yet */
        bool is_stale; /* they may have changed since the last reading began */
        StoreCall *watch;
        SecretJob *reading;
        Attempt watching, fetch;
        EntrancePlan plan;
        bool needs_plan;
        int64_t planned; /* when the plan was made, by the wall clock */

        /* this machine's HAProxy */
        bool needs_load, load_has_waited, needs_steering, has_files;
        bool is_load_outdated; /* the one under way may give a new worker an instance that has been withdrawn since */
        Attempt count;         /* its pause lies between two counts of the requests of withdrawn instances */
        unsigned counts;       /* since the routes last changed */
        pid_t pid, listening_pid; /* of its master; of the last one whose socket was seen */
        json_t *ports;            /* the published TCP ports that it has; may be NULL */
        json_t *sshd_ports;       /* as the last task has found them; may be NULL */
        EntranceTask *loading, *steering, *asking_sshd;
        Attempt restart; /* its pause runs while the master's socket is missing */
        Attempt load, steer, reporting, ask_sshd;
        Error steering_problem; /* empty unless it lasts */
        json_t *report;         /* what the store should have, together with `holding`; NULL: nothing */
        bool needs_report;
        StoreCall *report_call;
        RequestLog *request_log;
        Attempt logging;
        json_t *errors; /* the reason for each name whose visitors keep getting them; NULL: there is none */

        AddressService *address_service;
        json_t *holding; /* the holder's last report; may be NULL */

        /* leading */
        const OwnUnitInfo *written; /* the unit that is being written, while `writes_unit` is set */
        bool writes_unit;
        char unit_hash[UNIT_HASH_HEX_SIZE], version[SEAL_ID_SIZE]; /* of the text and the bundle being written */
        Attempt unit, lead;
        SecretJob *tending;
        EntranceTask *ordering;
        json_t *order;  /* "host" and "acme" of the one under way, and its result until that is stored */
        unsigned waits; /* for machines that have not loaded a configuration yet */
};

/* Whether its pause is over. If not, the entrance runs again when it is. */
bool entrance_may(Entrance *entrance, const Attempt *attempt);

/* Notes how an attempt has ended, and wakes the daemon. It logs a failure that lasts. */
void entrance_note(Entrance *entrance, Attempt *attempt, const char *what, const char *failure);

/* A job whose `userdata` is the entrance. It takes `json`, which may be NULL. NULL without memory. */
SecretJob *entrance_submit(Entrance *entrance, int (*run)(SecretStore *secrets, SecretJob *job),
                           void (*done)(SecretJob *job), json_t *json);

/* Both are called on the leader while `state` is current. */
void entrance_lead_certificates(Entrance *entrance);
void entrance_lead_unit(Entrance *entrance, bool is_needed);
