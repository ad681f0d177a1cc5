#pragma once
/*
 * Our snapshots in a restic repository: their tags, the choice of one, and which are kept. Pure.
 *
 * A snapshot is an object with "id", "cluster", "kind" ("backup", "images" or "copy") and "at", in seconds since 1970. A
 * copy also has "copy", its ID, and "volumes", an object whose keys are their names. The other kinds may have "images",
 * the digest of a set of images. An archive may have "pinned", whose keys are the tags of its images from registries.
 * Each may have "writer" (see writers.h) and "machine", the name of the machine that has saved it.
 *
 * An append-only repository keeps even a snapshot that lacks files. One of the kind "mark" then names it in "of", and
 * snapshots_parse() gives it the kind "incomplete", and no "copy".
 */
#include <jansson.h>

#include "base/error.h"
#include "base/str.h"

#define SNAPSHOT_TAG "faering"
#define SNAPSHOT_ASIDE_SUFFIX "-offsite" /* of the ID of a restored copy that is no part of its volume's history */

/* Appends the arguments of "restic backup" that give a new snapshot these members, but for "id". -ENOMEM. */
int snapshot_describe(const json_t *snapshot, StringList *arguments);

/* Reads what "restic snapshots --json" prints into an array, the newest first. Other snapshots are left out. -EBADMSG. */
int snapshots_parse(Slice text, json_t **ret, Error *error);

/* Leaves only the snapshots of that cluster in the array. */
void snapshots_of_cluster(json_t *snapshots, const char *cluster);

/* `name` may be NULL; it is a volume of a copy, or the digest of images. */
bool snapshot_matches(const json_t *snapshot, const char *kind, const char *name);

/*
 * Of volumes that hold the same data, only one is copied, and its instance may be gone by now. This makes its snapshots match the names of all of them, by giving
 * them "sameData". `volumes` is fleet's list. -ENOMEM.
 */
int snapshots_add_same_data(json_t *snapshots, const json_t *volumes);

/* The newest snapshot that matches, at or before the time `at`, or NULL. Borrowed. */
json_t *snapshots_find(const json_t *snapshots, const char *kind, const char *name, int64_t at);

/* The newest archive that has the image of a registry with that tag, or NULL. Borrowed. */
json_t *snapshots_find_pinned(const json_t *snapshots, const char *tag);

/*
 * Appends the IDs of the snapshots that are no longer kept. Of the backup and of each volume, these stay: the newest three,
 * the last of each hour for a day, and the last of each day for `keep` seconds. Images stay with their backups. -ENOMEM.
 * Each writer has its own hours and days, so that a second cluster under the same name does not push out the first's.
 *
 * `now` may be wrong, so ages go by the snapshots, of which one is expected `every` seconds.
 */
int snapshots_expired(const json_t *snapshots, int64_t now, int64_t keep, int64_t every, StringList *ids);

/* Takes the snapshots of the last `keep` seconds out of `ids`. It measures that time in the same way. */
void snapshots_spare(const json_t *snapshots, int64_t now, int64_t keep, StringList *ids);

/* Whether the ID of a copy is fit to be the name of a directory. */
bool snapshot_copy_is_valid(const char *id);
