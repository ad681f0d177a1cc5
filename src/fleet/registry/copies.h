#pragma once
/*
 * The registry's part for copies and transfers. None of these keys exists before somebody asks for one.
 *
 *     transfer/ID                  an order and its present step        by the API, then by the engine
 *     machines/ID/copies/COPY      a copy that the machine holds        by that machine, also a worker
 *     machines/ID/jobs/KEY         how its work on a step goes          likewise
 */
#include "fleet/copy/obstacle.h"
#include "fleet/copy/steps.h"
#include "fleet/registry/volumes.h"
#include "fleet/schedule/copy-group.h"

#define REGISTRY_COPIES "copies"
#define REGISTRY_JOBS "jobs"

/* The jobs that a group has without a transfer: its home's scheduled copies, and its holder's images and ready trees. */
#define REGISTRY_JOB_SCHEDULE "schedule"
#define REGISTRY_JOB_IMAGES "images"
#define REGISTRY_JOB_READY "ready"
/* The leader's note among the jobs of a lost home, which removes it when it returns. */
#define REGISTRY_JOB_RECOVERY "recovery"

typedef struct RegistryTransfer {
        char *id;
        Transfer record; /* zeroed if it cannot be read */
        uint64_t created, index;
        Usec well_since;   /* the engine's: since when the units are healthy; 0: they are not */
        Usec failed_since; /* likewise: when it first saw that a recovery by itself has failed */
} RegistryTransfer;

/* A key of either directory of a machine. */
typedef struct RegistryNote {
        char *key; /* "MACHINE/NAME" */
        char *machine;
        const char *name;
        json_t *json;          /* NULL: it is no JSON */
        CopyManifest manifest; /* of a copy; zeroed if it cannot be read */
} RegistryNote;

/* ---- the mirror, borrowed until the next event ---- */

const Map *registry_transfers(const Registry *registry); /* ID → RegistryTransfer */
const Map *registry_copies(const Registry *registry);    /* → RegistryNote */
const Map *registry_jobs(const Registry *registry);      /* → RegistryNote */
const RegistryNote *registry_note(const Map *notes, const char *machine, const char *name);

/* NULL: there is none that can be read. */
const RegistryTransfer *registry_transfer(const Registry *registry, const char *id);

/* The key of the group's job of that kind. A heap string; NULL without memory. */
char *registry_group_key(const char *kind, const CopyGroup *group);

/* Everything that the steps of a transfer depend on. `known` need not be in the mirror. -ENOMEM. */
int registry_transfer_case(const Registry *registry, const RegistryTransfer *known, TransferCase *ret);

/*
 * The copy that a recovery would take: of the latest generation, the newest; one on a machine that runs before others.
 * Those on the volume's home count only if there is no other, or with `anywhere`. NULL: there is none.
 */
const RegistryNote *registry_best_copy(const Registry *registry, const char *volume, bool anywhere);

typedef enum ProofDemand {
        DEMAND_HEALTH, /* a unit runs, and passes its health check */
        DEMAND_PORTS,  /* it also accepts connections at the ports that it publishes */
} ProofDemand;

/* Whether the group's units meet the demand on that machine. */
Proof registry_prove(const Registry *registry, const CopyGroup *group, const char *machine, ProofDemand demand);

/* Asks the store for the records of all applications' versions, which the mirror lacks. */
int registry_read_versions(Registry *registry, RegistryDone done, void *userdata, StoreCall **ret_call);

/* ---- holders.c ---- */

/* What copy_find_obstacle() must know of a machine, for a group whose data is on `home`. */
CopyCandidate registry_copy_candidate(const Registry *registry, const CopyGroup *group, const char *home,
                                      const RegistryMachine *machine);

/* A number that changes with the names and the texts of the group's units. */
uint64_t registry_digest_units(const Registry *registry, const CopyGroup *group);

/* 0 if the machine has reported that it has the images of the guarded group's present units. Otherwise -EAGAIN,
 * and `why` is a sentence that names the machine. Only the holder of registry_best_copy() reports, or a partner. */
int registry_check_images(const Registry *registry, const CopyGroup *group, const char *machine, Error *why);

/* Why that machine cannot keep the copy ready, so that a recovery would have to copy files first. The text is borrowed,
 * and does not name the machine. NULL: nothing is wrong, although an update may be under way. */
const char *registry_holder_slowness(const Registry *registry, const CopyGroup *group, const RegistryNote *copy);

/* ---- writes, as in registry.h ---- */

/* Only if the record still is as the mirror has it. One that has ended expires by itself. */
int registry_put_transfer(Registry *registry, const Transfer *transfer, RegistryDone done, void *userdata);

/* `folder` is REGISTRY_COPIES or REGISTRY_JOBS. `json` NULL removes the key. */
int registry_put_note(Registry *registry, const char *machine, const char *folder, const char *name, const json_t *json,
                      RegistryDone done, void *userdata);

/* ---- copy-intake.c ---- */

/*
 * Whether `machine` takes a request of src/data/copier/intake.h from `sender`. For a transfer, `asked` gets the volumes and
 * the generation of its record. -EINVAL with the reason.
 */
int registry_admit_intake(const Registry *registry, const char *machine, const char *sender, json_t *asked,
                          Error *error);

/* ---- transfer-order.c ---- */

/* What a person asks for. Texts are "" if they were not given. */
typedef struct TransferOrder {
        TransferKind kind;
        const char *name, *machine, *copy;
        CopyReason reason;
        bool only;
        json_t *homes;  /* for instances with the same data: volume → machine; may be NULL */
        const char *by; /* who asks; may be NULL */
        WallUsec now;
        uint64_t random;
        const char *pair; /* these two are for TRANSFER_MIRROR and TRANSFER_UNMIRROR */
        const StringList *volumes;
} TransferOrder;

/* A restored copy may lie on several machines, and one that runs is taken. NULL: there is none. */
const RegistryNote *registry_find_copy(const Registry *registry, const char *id);

/* -EINVAL with `error` for a machine that only votes. Any other ID passes, also "". */
int registry_check_takes_data(const Registry *registry, const char *id, Error *error);

/*
 * The transfer that the order leads to, which is the caller's. 1: it is one that is under way already. Refusals come with
 * `error`: -ENOENT for what does not exist, -EAGAIN while machines have yet to answer, and -EINVAL.
 */
int registry_plan_transfer(const Registry *registry, const Picture *picture, const TransferOrder *order, Transfer *ret,
                           Error *error);

/* ---- transfer-parts.c ---- */

/*
 * For a rewind or a recovery of volumes that hold the same data. `lead` has all that does not depend on them, and becomes the
 * part of the volume that the order names. Its `volumes`, `sources` and `parts` are empty, and are filled. Refusals as above.
 */
int registry_plan_parts(const Registry *registry, const Picture *picture, const TransferOrder *order, Transfer *lead,
                        Error *error);
