#pragma once
/*
 * Copies and transfers in the simulation. Two units write to two volumes. The data of a volume is one number, the stamp
 * of the last write, and each write gives both volumes the same. Half of some data has the stamp 0.
 */
#include "fleet/registry/copies.h"
#include "world.h"

enum { GROUP_VOLUMES = 2, GROUP_UNITS = 2 };

extern const char *const group_volumes[GROUP_VOLUMES];
extern const char *const group_units[GROUP_UNITS];

static inline WallUsec world_wall(const World *world) {
        return (WallUsec)(1800000000 * USEC_PER_SEC + world->now);
}

/* ---- transfers.c ---- */
void transfers_run(World *world, uint64_t seed, bool verbose);
void transfers_start_unit(World *world, const char *name, const char *text);

/* ---- replicas.c. The last two do nothing in other seeds. ---- */
void replicas_run(World *world, uint64_t seed, bool verbose);
void replicas_watch_unit(Machine *machine, const char *name, const SupervisorState *state);
void replicas_watch_power_off(Machine *machine);

/* ---- copier.c: a machine's stored copies, which outlive its power, and its jobs, which end with its daemon ---- */
Shelf *shelf_new(Machine *machine);
Shelf *shelf_free(Shelf *shelf);
Copier *shelf_copier(Shelf *shelf);

/* The stamp that a copy has of a volume; 0: there is no such copy. */
uint64_t shelf_stamp(const Shelf *shelf, const char *id, const char *volume);

/* Whether a copy has the volume with that stamp. With the stamp 0: whether there is any copy to recover from. */
bool shelf_has(const Shelf *shelf, const char *volume, uint64_t stamp);

bool shelf_pauses(const Shelf *shelf);

/* ---- transfers-watch.c. All do nothing in other seeds. ---- */
void transfers_watch_begin(World *world);
void transfers_watch_end(World *world);
void transfers_watch_store(World *world);
void transfers_watch_unit(Machine *machine, const char *name, const SupervisorState *state);
void transfers_watch_power_off(Machine *machine);
void transfers_watch_disks(World *world);

/* A machine deletes its data, since the volumes have that generation elsewhere. */
void transfers_watch_drop(Machine *machine, uint64_t generation);

/* A person has wrongly confirmed that the machine is off. It may run units until it has heard of the recovery. */
void transfers_watch_excuse(Machine *machine, bool excused);

/* As end_is_reached(). */
bool transfers_are_settled(World *world, char *ret, size_t size);
