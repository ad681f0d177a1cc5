#pragma once
/*
 * Decides which instances hold a role, as this machine sees it. A machine checks all instances that its own containers
 * can reach, so its verdict needs neither the store nor the daemons of the instance's machine. Until it has a verdict,
 * the instance's state counts. Pure: a RoleChecker sends the checks.
 */
#include "fleet/network/directory.h"

/* `key` identifies a check in all calls. */
typedef struct RoleChecker {
        /* Begins to send the role's check to that address again and again. -errno. */
        int (*begin)(void *userdata, const char *key, uint32_t address, const UnitRole *role);
        void (*end)(void *userdata, const char *key);
        void *userdata;
} RoleChecker;

/* Zeroed, it checks nothing. */
typedef struct RoleChecks {
        RoleChecker checker;
        Map by_key;
} RoleChecks;

/* Ends no check. */
void role_checks_deinit(RoleChecks *checks);

/* Begins and ends checks, so that they fit the directory. `own` maps this machine's units to OwnMember. -errno. */
int role_checks_follow(RoleChecks *checks, const Directory *directory, const Map *own);

/* Takes a check's result, and returns the unit that it is about. */
const char *role_checks_note(RoleChecks *checks, const char *key, bool passes);

/* `state` is what the mirror has of the instance, and may be NULL. */
bool role_is_held(const RoleChecks *checks, const char *unit, uint32_t address, const UnitRole *role,
                  const RegistryState *state);
