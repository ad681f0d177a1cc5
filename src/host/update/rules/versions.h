#pragma once
/*
 * Which versions a machine may install and boot. Three things must agree: the boot loader's entries, the machine's
 * history, and the cluster's list of failed versions. The power may fail between any two writes, so versions_settle()
 * derives what is left to do from these three alone. Callers keep other processes of the machine out meanwhile.
 */
#include "host/update/rules/system.h"

#define VERSIONS_FAILED_FOLDER "/coreos.com/updateengine/failed"

typedef struct Versions {
        Entries entries;
        UpdateHistory history;
} Versions;

enum { VERSIONS_NO_STORE = 1, VERSIONS_INSTALLED };

/* Records a fall-back, tells the cluster of it, and holds back or releases an installed version. An untried version is
 * released after `retry_time`. VERSIONS_NO_STORE with `error`: only what needs no cluster was done. */
int versions_settle(System *system, WallUsec now, Usec retry_time, Versions *ret, Error *error);

/* Whether a newer version may be installed now: 0, VERSIONS_INSTALLED, or < 0 with the reason. -EPERM: that version is
 * barred. `allowed`: a person has asked for it, so the cluster is not asked. */
int versions_admit(System *system, Versions *versions, uint64_t version, bool allowed, Error *error);

/* Records the verdict on the running version. Unless that is good, the next boot starts the earlier one. */
int versions_conclude(System *system, Verdict verdict, const char *reason, WallUsec now, Error *error);

/* Makes the next boot start the earlier version. */
int versions_roll_back(System *system, WallUsec now, uint64_t *ret_version, Error *error);

/* Lifts the cluster's bar on a version, and this machine's unless the version failed here. VERSIONS_NO_STORE. */
int versions_allow(System *system, uint64_t version, Error *error);
