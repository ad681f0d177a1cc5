/*
 * After each restore the repository has snapshots of another writer, and the lost machine's clock may have been wrong. So
 * the alarm does not go by their dates. A writer is a rival only if a new backup of it appears between two of our own runs.
 */
#include "data/offsite/writers.h"

#include <errno.h>
#include <stdio.h>

#include "base/json.h"
#include "data/offsite/snapshots.h"

enum { NUMBER_TEXT = 24 };

int64_t writers_own(const json_t *request) {
        return json_int(request, "writer") ?: json_int(request, "since");
}

static bool is_backup(const json_t *snapshot) {
        return str_equals(json_text(snapshot, "kind"), "backup");
}

int writers_watch(const json_t *snapshots, int64_t own, int64_t now, json_t *note) {
        const json_t *before = json_int(note, "writer") == own ? json_object_get(note, "others") : NULL;
        const json_t *snapshot, *rival = NULL;
        json_auto_t *others = json_object();
        size_t i;

        json_array_foreach (snapshots, i, snapshot) {
                const int64_t writer = json_int(snapshot, "writer");
                char key[NUMBER_TEXT];

                (void)snprintf(key, sizeof(key), "%lld", (long long)writer);
                if (!is_backup(snapshot) || writer == 0 || writer == own || json_object_get(others, key))
                        continue;
                if (json_object_set(others, key, json_object_get(snapshot, "at")) < 0)
                        return -ENOMEM;
                if (before && !rival && json_int(snapshot, "at") > json_int(before, key))
                        rival = snapshot;
        }
        if (json_object_update_new(note, json_pack("{s:I, s:O}", "writer", (json_int_t)own, "others", others)) < 0)
                return -ENOMEM;
        if (!rival)
                return 0;
        if (json_object_set_new(note, "rival",
                                json_pack("{s:I, s:s, s:I}", "writer", json_int(rival, "writer"), "machine",
                                          json_text(rival, "machine"), "seen", (json_int_t)now)) < 0)
                return -ENOMEM;
        return 0;
}

json_t *writers_find(const json_t *snapshots, int64_t writer, const char *kind, const char *name, int64_t at) {
        json_t *snapshot;
        size_t i;

        json_array_foreach (snapshots, i, snapshot)
                if (json_int(snapshot, "writer") == writer && json_int(snapshot, "at") <= at &&
                    snapshot_matches(snapshot, kind, name))
                        return snapshot;
        return NULL;
}

json_t *writers_find_successor(const json_t *snapshots, const json_t *snapshot) {
        const int64_t writer = json_int(snapshot, "writer");
        json_t *other;
        size_t i;

        if (writer == 0)
                return NULL;
        json_array_foreach (snapshots, i, other)
                if (is_backup(other) && json_int(other, "writer") > writer &&
                    json_int(other, "writer") < json_int(snapshot, "at"))
                        return other;
        return NULL;
}
