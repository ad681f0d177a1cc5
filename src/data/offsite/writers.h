#pragma once
/*
 * Tells apart the clusters that save under one name, as the original and a restored one do. Pure.
 *
 * A "writer" is one cluster from its first `set`, or from the `run` that has ended the pause after its restore. Its number
 * is that moment, in seconds since 1970. Snapshots of release 0.4.0 and earlier have the writer 0, which is nobody's rival.
 */
#include <jansson.h>
#include <stdint.h>

/* This cluster's number, from the key "request". 0 if that is NULL, as during the pause. */
int64_t writers_own(const json_t *request);

/*
 * Compares the backups of other writers with those that the voter's last run has seen. Sets "writer" and "others" in the
 * note, and "rival" if one of them has saved since. -ENOMEM.
 */
int writers_watch(const json_t *snapshots, int64_t own, int64_t now, json_t *note);

/* As snapshots_find(), but among the snapshots of one writer. */
json_t *writers_find(const json_t *snapshots, int64_t writer, const char *kind, const char *name, int64_t at);

/* The newest backup of a cluster that had already taken the place of this snapshot's writer, or NULL. Borrowed. */
json_t *writers_find_successor(const json_t *snapshots, const json_t *snapshot);
