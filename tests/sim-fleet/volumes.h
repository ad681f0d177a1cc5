#pragma once
/* Volumes in the simulation: volumes-faults.c has what happens to them, volumes-watch.c what must hold. */
#include "fleet/registry/volumes.h"
#include "world.h"

extern const char *const volume_names[VOLUMES];

/* ---- volumes-faults.c ---- */
void volumes_init(World *world); /* before any daemon starts */
void volumes_heal(World *world);
void volumes_deinit(World *world);

/* ---- old-release.c ---- */
/* Changes a reply so that this release makes of it what one without volumes would. */
void old_release_disguise(StoreReply *reply);
/* Undoes that for a unit file, in place. */
void old_release_reveal(char *text);

/* ---- volumes-watch.c ---- */
void volumes_watch_start(Machine *machine, size_t unit);    /* the agent starts it */
void volumes_watch_running(Machine *machine, size_t unit);  /* its process has begun */
void volumes_watch_unplaced(Machine *machine, size_t unit); /* the store has taken it off that machine */
void volumes_watch_record(World *world, const char *name);  /* NULL: any */

/* Whether by this mirror and the machine's disk, the machine may run a unit with that text. */
bool volumes_allow(const Registry *registry, Machine *machine, const Spec *spec);

/* Whether the volumes give a reason to take the unit from a machine. */
bool volumes_explain_leaving(const World *world, const Machine *machine, const Spec *spec, Usec age);

/* As end_is_reached(). */
bool volumes_are_settled(World *world, char *ret, size_t size);
