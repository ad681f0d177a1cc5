#pragma once
/*
 * The registry's part for ill machines (docs/formats/illness.md). Neither key exists before a machine has a symptom.
 *
 *     machines/ID/illness          its verdict on itself                          by that machine, also a worker
 *     relief/UNIT                  that the unit has left an ill one, or rests    by the engine, with a TTL
 */
#include "fleet/registry/volumes.h"
#include "fleet/schedule/copy-group.h"

typedef struct RegistryRelief {
        char *unit, *machine;
        IllnessSet ill;  /* what has harmed the unit there */
        bool is_resting; /* it is stopped there, so that another instance takes its role */
        Usec seen;       /* the engine's: when it first saw this version of the record; 0: it has not */
        Usec cleared;    /* likewise: since when the machine is ill without the unit's work; 0: it is not */
} RegistryRelief;

/* ---- the mirror, borrowed until the next event ---- */

/* A blank one if the machine is well, is away or is NULL. */
const Illness *registry_illness(const RegistryMachine *machine);

bool registry_has_ill_machine(const Registry *registry);

/* Whether the illness harms the duty, the machine may give it up, and another machine is better off and could have it. */
bool registry_gives_up(const Registry *registry, const RegistryMachine *machine, Duty duty);

/* Whether `to` is such another machine. */
bool registry_is_refuge(const Registry *registry, const RegistryMachine *to, const RegistryMachine *from, Duty duty);

/* Whether the machine runs, and the disk with its copies works. `machine` may be NULL. */
bool registry_can_use_copies(const RegistryMachine *machine);

/* What the volume's home has reported since it last registered. `volume` may be NULL. */
VolumeHarm registry_volume_harm(const Registry *registry, const RegistryVolume *volume);

/* The worst of that among the group's volumes. */
VolumeHarm registry_group_harm(const Registry *registry, const CopyGroup *group);

const Map *registry_reliefs(const Registry *registry); /* a unit's name → RegistryRelief */
RegistryRelief *registry_relief(const Registry *registry, const char *unit);

/* ---- writes, as in registry.h ---- */

/* A blank verdict removes the key. */
int registry_put_illness(Registry *registry, const char *machine, const Illness *illness, RegistryDone done,
                         void *userdata);

int registry_put_relief(Registry *registry, const RegistryRelief *relief, Usec ttl, RegistryDone done, void *userdata);
int registry_drop_relief(Registry *registry, const char *unit, RegistryDone done, void *userdata);
