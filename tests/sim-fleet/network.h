#pragma once
/* The cluster network in the simulation. It shares some of the seeds of applications.c, and does nothing in others. */

#include "world.h"

/* Before any daemon starts, and after the last has ended. */
void network_begin(World *world);
void network_end(World *world);

/* network_begin() without the tenants' units. */
void network_make_sites(World *world);

/* That of the machine's daemon; NULL while it has none. */
Networking *network_of(const Machine *machine);

/* The unit that has the address in the machine's document, or "". */
const char *network_unit_at(const Machine *machine, const char *address);

/* The address that the machine's document has for that unit as a guarded one, or 0. */
uint32_t network_guarded_address(const Machine *machine, const char *unit);

/* Whether the machine's document drops all packets from the address. */
bool network_drops(const Machine *machine, uint32_t address);

/* While this is set, the machine's engine refuses all documents, so that no unit with Network= starts there. */
void network_set_broken(Machine *machine, bool is_broken);

/* The machine's daemon is put together, or taken apart after its agent. */
void network_daemon_starts(Machine *machine, Usec grace, const NetworkingEvents *events);
void network_daemon_ends(Machine *machine);

/* An agent starts a unit; a unit's state has changed; all units of the machine are gone. */
void network_watch_start(Machine *machine, const char *name);
void network_watch_unit(Machine *machine, const char *name, const SupervisorState *state);
void network_watch_power_off(Machine *machine);

/* As end_is_reached(). */
bool network_is_settled(World *world, char *ret, size_t size);
