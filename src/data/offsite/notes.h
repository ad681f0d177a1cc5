#pragma once
/*
 * What the store says about off-site saving (docs/formats/offsite.md), and what follows from that. The notes are one
 * object, in which each member may be missing:
 *
 *     settings, request, cluster   the values of those keys
 *     verified, restored, origin   likewise
 *     turn, pruning                true while that key exists
 *     stopped                      "stopped" or "destroyed" if the unit is that; see offsite_notes_add_unit()
 *     unread                       why fleet has not said that
 *     damaged                      a key whose value is not a JSON object
 *     machines                     machine's ID → its note
 *     busy                         machine's ID → true
 *     errands, answers             machine's ID → its last errand, and its answer; see errand.h
 */
#include <jansson.h>

#include "base/own-units.h"
#include "client/fleet/client.h"
#include "client/fleet/copies.h"
#include "cluster/rules/system.h"

#define OFFSITE_KEYS "/_faering/offsite"
#define OFFSITE_SETTINGS_KEY OFFSITE_KEYS "/settings"
#define OFFSITE_REQUEST_KEY OFFSITE_KEYS "/state/request"
#define OFFSITE_CLUSTER_KEY OFFSITE_KEYS "/state/cluster"
#define OFFSITE_VERIFIED_KEY OFFSITE_KEYS "/state/verified"
#define OFFSITE_RESTORED_KEY OFFSITE_KEYS "/state/restored"
#define OFFSITE_ORIGIN_KEY OFFSITE_KEYS "/state/origin"
#define OFFSITE_ERRAND_KEYS OFFSITE_KEYS "/state/errands"
#define OFFSITE_TURN_KEY OFFSITE_KEYS "/state/turn"
#define OFFSITE_PRUNING_KEY OFFSITE_KEYS "/state/pruning"

/* A worker may write only below its own ID in this directory. */
#define OFFSITE_MACHINE_KEYS "/_faering/states"
#define OFFSITE_NOTE_NAME "offsite"
#define OFFSITE_BUSY_NAME "offsite-busy"
#define OFFSITE_ANSWER_NAME "offsite-answer"

/* The caller releases the notes. Without "settings", off-site saving is off. */
int offsite_notes_read(System *system, Freshness freshness, json_t **ret, Error *error);

/* Asks fleet whether the unit is meant to run, and sets "stopped", or "unread" if fleet does not say. */
void offsite_notes_add_unit(json_t *notes, FleetClient *fleet);

/* ---- pure ---- */

/* Adds one key of the store. -ENOMEM. */
int offsite_notes_add(json_t *notes, const char *path, const char *value);

/* A setting as the options take it, without rounding: "150min", "30d". */
CopiesText offsite_interval(int64_t seconds);

/* A number of a record, cut to a range in which sums do not overflow. */
int64_t offsite_number(const json_t *object, const char *key);

/* Whether the note is of a run with the present settings. `note` may be NULL. */
bool offsite_is_current(const json_t *request, const json_t *note);

/* Whether the note is of a run with the present settings that began after the latest request. */
bool offsite_has_answered(const json_t *request, const json_t *note);

/* When the next run is due, in seconds since 1970. `note` may be NULL. */
int64_t offsite_due(const json_t *request, const json_t *note, int64_t every, int64_t now);

/* When the repository of the present settings has last passed a proof, in seconds since 1970. 0: never. */
int64_t offsite_proof_time(const json_t *notes, int64_t now);

/* The same for trial restores alone. */
int64_t offsite_verified_time(const json_t *notes, int64_t now);

/* Whether saving is paused because the cluster was restored. Its volumes and images may then still be off-site only. */
bool offsite_is_paused(const json_t *notes);

/* Whether the repository may have a copy of that entry of fleet's volumes. It may, unless the notes say otherwise. */
bool offsite_may_have_saved(const json_t *notes, const json_t *volume);
