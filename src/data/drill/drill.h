#pragma once
/*
 * A drill runs a group on a duplicate of its copy, cut off from everything (docs/data.md). The command only writes a
 * request. A global unit carries it out on the copy's holder, so neither a lost connection nor a power cut leaves anything
 * behind. Unless a comment says otherwise, functions return 0, or UI_FAILED after they have told the Ui why.
 */
#include "app/deploy/app.h"
#include "cluster/rules/paths.h"
#include "data/drill/record.h"

/* The name of the network, and the beginning of those of containers and volumes. All have the label. */
#define DRILL_NAME "faering-drill"
#define DRILL_LABEL "faering.drill"

#define DRILL_COPIES MACHINE_FLEET_DATA "/copies"
#define DRILL_DATA DRILL_COPIES "/.drill"
#define DRILL_FILES "/run/faering/drill"

#define DRILL_OUTAGE (60 * USEC_PER_SEC) /* of fleet or the store, that a drill waits out */

enum { DRILL_STEADY_SEC = 10 }; /* for which a service without a health check must run */

typedef enum DrillState { DRILL_WAITS, DRILL_STARTING, DRILL_WELL, DRILL_FAILED } DrillState;

/* An instance that a recovery would start, or a job whose volumes such an instance takes. */
typedef struct DrillMember {
        const Service *service;
        unsigned number;
        DrillState state;
        Usec started;
        size_t company; /* how many members were well at that time */
} DrillMember;

/* Zeroed but for the fleet and the Ui of `app`, it is ready. */
typedef struct DrillGroup {
        App app;
        char *name;
        const Version *version; /* borrowed from `app` */
        json_t *work;           /* service → its "container" and the "files" of its bundle */
        DrillMember *members;   /* each comes after those that it depends on */
        size_t n_members, capacity;
} DrillGroup;

/* ---- group.c. `all` is fleet's answer about volumes, and `volume` one of its entries ---- */

void drill_group_deinit(DrillGroup *group);

/* Refuses a group that cannot be drilled. */
int drill_group_read(DrillGroup *group, json_t *all, const json_t *volume);

/* ---- body.c, which is pure ---- */

/* The body that creates the member's container, which the caller releases. `copied` is a manifest's "volumes". Errors with `error`. */
int drill_make_body(const DrillMember *member, const json_t *container, const char *host_name, json_t *copied,
                    json_t **ret, Error *error);

/* ---- steps.c, which is pure ---- */

/* Judges the "State" that the engine gives for a member that was started. */
DrillState drill_judge(const DrillMember *member, const json_t *state, Usec now);

typedef enum DrillStep { DRILL_STEP_WAIT, DRILL_STEP_START, DRILL_STEP_PASS, DRILL_STEP_FAIL } DrillStep;

/* *ret_member is the one that is awaited, is to be started, or has failed. It counts as started afterwards. */
DrillStep drill_next_step(DrillGroup *group, Usec now, DrillMember **ret_member);

/* Whether real data is on its way to the machine, which then needs its disk and its memory. */
bool drill_must_yield(const json_t *all, const char *machine);

/* ---- site.c ---- */

/* Duplicates the copy, unpacks the bundles, and makes the network. `must_stop` is as in os/run-program.h. */
int drill_site_make(DockerClient *engine, const DrillGroup *group, const json_t *copy, bool (*must_stop)(void));

/* Fails unless the disk has room for `bytes` beside its reserve. */
int drill_site_check_room(const Ui *ui, uint64_t bytes);

/* Removes all that a drill has made on this machine. */
int drill_site_clear(const Ui *ui);

/* ---- run.c ---- */

/* Fills the zeroed result, except for the reason of a failure, which the Ui gets. The caller clears the site. */
int drill_run(DrillGroup *group, const json_t *copy, bool (*must_stop)(void), DrillResult *result);

/* ---- serve.c ---- */

/* What the unit runs. It destroys the unit when no drill is asked for or scheduled. */
_Noreturn void drill_serve(FleetClient *fleet, const Ui *ui);
