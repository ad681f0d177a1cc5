#pragma once
/* The keys of the store by which the machines of a cluster work together (docs/formats/cluster-machines.md). */
#include "cluster/rules/system.h"

enum { KEY_TEXT_MAX = 512 };

typedef struct Key {
        char text[KEY_TEXT_MAX];
} Key;

/* "FOLDER/NAME", for use within one expression: key_in(WORKERS_KEY, name).text. */
Key key_in(const char *folder, const char *name);

void keys_deinit(Keys *keys);
#define _cleanup_keys_ _cleanup_(keys_deinit)

/* The value of FOLDER/NAME; "" when it is not there. Borrowed. */
const char *keys_value(const Keys *keys, const char *folder, const char *name);

/* The last part of a key's path. */
const char *keys_name(const Keys *keys, size_t at);

/* Every prefix below which a fleet keeps its keys, with a slash at its start and none at its end. */
int keys_fleet_prefixes(System *system, const char *at, Freshness freshness, StringList *ret, Error *error);

/* ---- boards: directories in which one machine leads some work, and all others follow ---- */

#define BOARD_PAUSE (200 * USEC_PER_MSEC) /* between two looks */
enum { BOARD_SECONDS = 600 };             /* values live no longer */

/* Writes FOLDER/NAME. Waits for a store that restarts or elects a leader. */
int board_put(System *system, const char *folder, const char *name, const char *value, Error *error);

/* Whether a look or a write failed because the store is away for a moment. */
bool board_is_away(int r);

/* ---- commands that have begun to change the cluster ---- */

/* Each key below it has the words of a "faering cluster" command that must be run again. */
#define UNFINISHED_KEY "/_faering/unfinished"

/* -EBUSY with `error`, which names that command: there is one. */
int unfinished_check(System *system, Error *error);

/* Whether a voter may have been removed, and still has the key of the current CA. It needs no majority. */
bool unfinished_removes_voter(System *system);

/* ---- one command at a time in the whole cluster ---- */

/* Waits until no other machine has the turn, and takes it. It expires unless this is called again within some seconds. */
int turn_take(System *system, const char *name, Error *error);
void turn_release(System *system, const char *at);
