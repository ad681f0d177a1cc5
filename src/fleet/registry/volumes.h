#pragma once
/*
 * The registry's part for volumes. None of these keys exists before a unit with Volume= is wanted, but for the last.
 *
 *     volume/KEY                   a volume's record                    by the engine, and by the API for people
 *     machines/ID/volumes/KEY      what the machine has of it           by the machine's agent, also a worker's
 *     census                       machines that may have data          by the engine, and by the API for people
 *     rewound                      the epoch                            by restore and cluster recover
 */
#include "fleet/registry/registry.h"
#include "fleet/volume/judge.h"

typedef struct RegistryVolume {
        char *name;
        VolumeRecord record;
        uint64_t index; /* of its last write */
} RegistryVolume;

typedef struct RegistryReport {
        char *name;
        VolumeReport report;
        uint64_t index; /* of its last write */
} RegistryReport;

/* ---- the mirror, borrowed until the next event ---- */

const Map *registry_volumes(const Registry *registry); /* name → RegistryVolume */
const RegistryVolume *registry_volume(const Registry *registry, const char *name);
const char *registry_epoch(const Registry *registry);
/* Also of a machine that is away; "" if it is not known. */
const char *registry_hostname(const Registry *registry, const RegistryMachine *machine);

/* Counts the changes that can alter a verdict. */
uint64_t registry_volume_changes(const Registry *registry);

/* The machine's report, if it was written about this version of the record, and since the machine last registered: a
 * reboot may have changed what is mounted. Otherwise NULL. */
const VolumeReport *registry_answer(const Registry *registry, const RegistryMachine *machine,
                                    const RegistryVolume *volume);

/* What the volume's home last declared for this generation, also if it is away. NULL: nothing. `volume` may be NULL. */
const VolumeFence *registry_fence(const Registry *registry, const RegistryVolume *volume);

/* Everything that the judge needs. -ENOMEM. */
int registry_volume_case(const Registry *registry, const RegistryVolume *volume, VolumeCase *ret);

/* The census as it should be now, which is the caller's. 1: the store has another one. -ENOMEM. */
int registry_take_census(const Registry *registry, Census *ret);

/* Whether the store has the unit's text with the lines of text-guard.h. */
bool registry_text_is_guarded(const RegistryUnit *unit);

/* ---- writes, as in registry.h. Records and the census are written only if they still are as the mirror has them ---- */

int registry_put_volume(Registry *registry, const char *name, const VolumeRecord *record, RegistryDone done,
                        void *userdata);
int registry_drop_volume(Registry *registry, const RegistryVolume *volume, RegistryDone done, void *userdata);
int registry_put_census(Registry *registry, const Census *census, RegistryDone done, void *userdata);

/* `report` NULL removes it. */
int registry_put_report(Registry *registry, const char *machine, const char *name, const VolumeReport *report,
                        RegistryDone done, void *userdata);

/* Removes machines/ID with all below it, as "faering machine remove" does. */
int registry_forget_machine(Registry *registry, const char *id, RegistryDone done, void *userdata);
