#pragma once
/*
 * This machine's part of the cluster network. It gives addresses to its units, keeps the container engine's document
 * current, tells the others its key, and derives the entrance's routes. It acts only on events of the mirror, so
 * nothing but the holders of roles changes while the store is away.
 */
#include "fleet/network/host.h"
#include "fleet/network/role-checks.h"

typedef struct Networking Networking;

typedef struct NetworkingEvents {
        void (*note)(void *userdata, const char *text);
        void (*wake)(void *userdata);           /* call networking_run() soon */
        void (*routes_changed)(void *userdata); /* may be NULL */
} NetworkingEvents;

/* Borrows all. `grace` is the engine's. NULL without memory. Free it after the registry, and when `host` can no longer call back. */
Networking *networking_new(const MachineRecord *self, Registry *registry, NetworkHost *host, Usec grace,
                           const NetworkingEvents *events, void *userdata);
Networking *networking_free(Networking *networking);

void networking_registry_changed(Networking *networking, RegistryChange change, const char *subject);

/* Only with a loaded mirror, and once all units that run here have joined. */
void networking_run(Networking *networking, Usec now);
Usec networking_next(const Networking *networking);

/* As in docs/formats/network.md. NULL before the first run. Borrowed until the next. */
const json_t *networking_routes(const Networking *networking);
const Directory *networking_directory(const Networking *networking);

/* role_report() by this machine's own checks. */
json_t *networking_report_roles(const Networking *networking);

/* How many other machines the container engine's tunnel has been given. It is 0 while a document is on its way. */
size_t networking_count_peers(const Networking *networking);

/* ---- for the entrance ---- */

/* An array of the questions (see questions.h) that this machine has yet to answer, or NULL. The routes lack their instances.
 * A new one counts as a change of the routes. */
json_t *networking_list_questions(const Networking *networking);

/* The entrance here sends that instance no new requests, and has no open ones. */
void networking_note_finished(Networking *networking, const char *question);

/* ---- for the agent ---- */

/* The agent sets their checker and notes their results. It calls networking_touch() after a new result. */
RoleChecks *networking_role_checks(Networking *networking);
void networking_touch(Networking *networking);

/* Makes the unit a member, or keeps it one, and returns its address. 0: there is none for it now. */
uint32_t networking_join(Networking *networking, const char *unit, const UnitNetworking *keys);

/* The same for a unit whose container already runs. 0: the address that it has is not known. */
uint32_t networking_rejoin(Networking *networking, const char *unit, const UnitNetworking *keys);
void networking_part(Networking *networking, const char *unit);

/* Asks that the engine gets the document as it is now. The result is never 0. */
uint64_t networking_ask(Networking *networking);

/* Whether that has happened, with addresses for all names, and the other machines can know this one. */
bool networking_has_served(const Networking *networking, uint64_t ticket);

/* Why the network does not work here; NULL: nothing is known. */
const char *networking_problem(const Networking *networking);

/* Whether one of the last five may answer differently than when this was last asked. */
bool networking_has_advanced(Networking *networking);
