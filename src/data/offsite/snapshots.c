/*
 * restic's own rules for keeping snapshots work on groups with equal paths or tags. The volumes of a copy change with its
 * application, and images must stay as long as a backup needs them, so the choice is made here and restic gets IDs.
 */
#include "data/offsite/snapshots.h"

#include <errno.h>
#include <stdio.h>

#include "base/encode.h"
#include "base/json.h"
#include "fleet/unit/same-data.h"
#include "net/url.h"

#define HEX_DIGITS "0123456789abcdef"
#define ID_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-"

enum { HOUR = 3600, DAY = 24 * HOUR, NEWEST_KEPT = 3, ID_MAX = 64, NUMBER_TEXT = 24 };

static int64_t time_of(const json_t *snapshot) {
        return json_int(snapshot, "at");
}

bool snapshot_copy_is_valid(const char *id) {
        return *id && *id != '-' && strlen(id) <= ID_MAX && !id[strspn(id, ID_CHARACTERS)];
}

/* ---- tags ---- */

/* restic splits tags at commas, and trims blanks. */
static int add_tag(StringList *arguments, const char *key, const char *value) {
        _cleanup_buffer_ Buffer tag = BUFFER_INIT;

        (void)buffer_printf(&tag, "--tag=%s=", key);
        for (const char *at = value; *at; at++)
                if (strchr(ID_CHARACTERS "_./", *at))
                        (void)buffer_append_byte(&tag, *at);
                else
                        (void)buffer_printf(&tag, "%%%02X", (unsigned char)*at);
        return string_list_take(arguments, buffer_steal_string(&tag, NULL));
}

int snapshot_describe(const json_t *snapshot, StringList *arguments) {
        static const char *const keys[] = {"kind", "copy", "images", "of", "machine"};
        const long long writer = json_int(snapshot, "writer");
        const json_t *value;
        const char *name;

        if (string_list_take(arguments, str_printf("--host=%s", json_text(snapshot, "cluster"))) < 0 ||
            string_list_add(arguments, "--tag=" SNAPSHOT_TAG) < 0 ||
            string_list_take(arguments, str_printf("--tag=at=%lld", (long long)time_of(snapshot))) < 0)
                return -ENOMEM;
        if (writer > 0 && string_list_take(arguments, str_printf("--tag=writer=%lld", writer)) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
                if (*json_text(snapshot, keys[i]) && add_tag(arguments, keys[i], json_text(snapshot, keys[i])) < 0)
                        return -ENOMEM;
        json_object_foreach (json_object_get(snapshot, "volumes"), name, value)
                if (add_tag(arguments, "volume", name) < 0)
                        return -ENOMEM;
        json_object_foreach (json_object_get(snapshot, "pinned"), name, value)
                if (add_tag(arguments, "pinned", name) < 0)
                        return -ENOMEM;
        return 0;
}

/* Such a text may be printed. */
static bool is_plain(Slice text) {
        for (size_t i = 0; i < text.length; i++)
                if ((unsigned char)text.data[i] < ' ' || text.data[i] == '\x7f')
                        return false;
        return text.length > 0 && utf8_is_valid(text);
}

static int add_pinned(json_t *snapshot, const char *tag) {
        json_auto_t *more = json_pack("{s:{s:b}}", "pinned", tag, true);

        return json_object_update_recursive(snapshot, more);
}

/* A tag that is not ours, or is damaged, is passed over. */
static int read_tag(const char *tag, json_t *snapshot) {
        const Slice key = {tag, strcspn(tag, "=")};
        _cleanup_buffer_ Buffer value = BUFFER_INIT;
        uint64_t number;
        int r = tag[key.length] ? url_decode(&value, slice_from(tag + key.length + 1), false, NULL) : -EINVAL;

        if (r == -EINVAL || !is_plain(buffer_text(&value)))
                return r == -ENOMEM ? r : 0;
        if (r < 0 || !buffer_string(&value))
                return -ENOMEM;
        if (slice_equals(key, slice_from("volume")))
                r = json_object_set_new(json_object_get(snapshot, "volumes"), buffer_string(&value), json_true());
        else if (slice_equals(key, slice_from("pinned")))
                r = add_pinned(snapshot, buffer_string(&value));
        else if (slice_find_word(slice_from("at writer"), ' ', key) >= 0 &&
                 str_parse_u64(buffer_text(&value), UINT32_MAX, &number) == 0)
                r = json_object_setn_new(snapshot, key.data, key.length, json_integer((json_int_t)number));
        else if (slice_find_word(slice_from("kind copy images of machine"), ' ', key) >= 0)
                r = json_object_setn_new(snapshot, key.data, key.length, json_string(buffer_string(&value)));
        return r < 0 ? -ENOMEM : 0;
}

static bool is_complete(const json_t *snapshot) {
        const char *id = json_text(snapshot, "id"), *kind = json_text(snapshot, "kind");

        if (strlen(id) != ID_MAX || id[strspn(id, HEX_DIGITS)] || time_of(snapshot) == 0 ||
            !is_plain(slice_from(json_text(snapshot, "cluster"))))
                return false;
        if (str_equals(kind, "copy"))
                return snapshot_copy_is_valid(json_text(snapshot, "copy")) &&
                       json_object_size(json_object_get(snapshot, "volumes")) > 0;
        return str_equals(kind, "backup") || (str_equals(kind, "images") && *json_text(snapshot, "images")) ||
               (str_equals(kind, "mark") && *json_text(snapshot, "of"));
}

/* The copy that a mark names, or NULL. */
static json_t *find_marked(const json_t *snapshots, const json_t *mark) {
        json_t *snapshot =
                str_equals(json_text(mark, "kind"), "mark") ? json_find(snapshots, "id", json_text(mark, "of")) : NULL;

        return json_object_size(json_object_get(snapshot, "volumes")) > 0 ? snapshot : NULL;
}

int snapshots_parse(Slice text, json_t **ret, Error *error) {
        json_auto_t *listed = json_loadb(text.data, text.length, JSON_DECODE_ANY, NULL), *snapshots = json_array();
        const json_t *entry, *tag;
        size_t i, k;

        if (!json_is_array(listed) && !json_is_null(listed))
                return error_set(error, -EBADMSG, "restic's list of snapshots cannot be read");
        json_array_foreach (listed, i, entry) {
                json_auto_t *snapshot = json_pack("{s:s, s:s, s:{}}", "id", json_text(entry, "id"), "cluster",
                                                  json_text(entry, "hostname"), "volumes");
                size_t place = 0;

                if (!snapshot || !snapshots)
                        return -ENOMEM;
                json_array_foreach (json_object_get(entry, "tags"), k, tag)
                        if (read_tag(json_as_text(tag), snapshot) < 0)
                                return -ENOMEM;
                if (!is_complete(snapshot))
                        continue;
                /* restic lists the oldest first, so this finds its place at once. */
                while (time_of(json_array_get(snapshots, place)) > time_of(snapshot))
                        place++;
                if (json_array_insert(snapshots, place, snapshot) < 0)
                        return -ENOMEM;
        }
        json_array_foreach (snapshots, i, entry) {
                json_t *marked = find_marked(snapshots, entry);

                (void)json_object_del(marked, "copy");
                if (marked && json_object_set_new(marked, "kind", json_string("incomplete")) < 0)
                        return -ENOMEM;
        }
        *ret = take_ptr(snapshots);
        return *ret ? 0 : -ENOMEM;
}

/* ---- choosing ---- */

void snapshots_of_cluster(json_t *snapshots, const char *cluster) {
        for (size_t i = json_array_size(snapshots); i-- > 0;)
                if (!str_equals(json_text(json_array_get(snapshots, i), "cluster"), cluster))
                        (void)json_array_remove(snapshots, i);
}

bool snapshot_matches(const json_t *snapshot, const char *kind, const char *name) {
        if (!str_equals(json_text(snapshot, "kind"), kind))
                return false;
        if (!name)
                return true;
        if (!str_equals(kind, "copy"))
                return str_equals(json_text(snapshot, "images"), name);
        return json_object_get(json_object_get(snapshot, "volumes"), name) ||
               json_has_text(json_object_get(snapshot, "sameData"), name);
}

static bool has_pattern(const json_t *snapshot, const char *pattern) {
        const json_t *value;
        const char *name;

        json_object_foreach (json_object_get(snapshot, "volumes"), name, value)
                if (same_data_fits(pattern, name))
                        return true;
        return false;
}

int snapshots_add_same_data(json_t *snapshots, const json_t *volumes) {
        const json_t *volume;
        json_t *snapshot;
        size_t i, k;

        json_array_foreach (volumes, i, volume) {
                const char *pattern = json_text(volume, "sameDataPattern");

                json_array_foreach (*pattern ? snapshots : NULL, k, snapshot) {
                        if (!has_pattern(snapshot, pattern))
                                continue;
                        if (!json_object_get(snapshot, "sameData") &&
                            json_object_set_new(snapshot, "sameData", json_array()) < 0)
                                return -ENOMEM;
                        if (json_array_append(json_object_get(snapshot, "sameData"), json_object_get(volume, "name")) <
                            0)
                                return -ENOMEM;
                }
        }
        return 0;
}

json_t *snapshots_find(const json_t *snapshots, const char *kind, const char *name, int64_t at) {
        json_t *snapshot;
        size_t i;

        json_array_foreach (snapshots, i, snapshot)
                if (time_of(snapshot) <= at && snapshot_matches(snapshot, kind, name))
                        return snapshot;
        return NULL;
}

json_t *snapshots_find_pinned(const json_t *snapshots, const char *tag) {
        json_t *snapshot;
        size_t i;

        json_array_foreach (snapshots, i, snapshot)
                if (snapshot_matches(snapshot, "images", NULL) &&
                    json_object_get(json_object_get(snapshot, "pinned"), tag))
                        return snapshot;
        return NULL;
}

/* ---- keeping ---- */

/*
 * Returns the time that lies `span` before `now`, as far as the snapshots bear that out. A gap between two of them counts as
 * one `step` at most, since a clock that has jumped leaves the same gap as a cluster that was off. The span gets one step
 * more, so that a jump takes nothing from it.
 */
static int64_t reach_back(const json_t *snapshots, int64_t now, int64_t span, int64_t step) {
        int64_t left = span + step, later = now;
        const json_t *snapshot;
        size_t i;

        json_array_foreach (snapshots, i, snapshot) {
                const int64_t gap = min_of(later - time_of(snapshot), step);

                if (gap < 0) /* it is dated in the future */
                        continue;
                if (gap > left)
                        return later - left;
                left -= gap;
                later = time_of(snapshot);
        }
        return 0;
}

typedef struct Keeping {
        const json_t *snapshots;
        int64_t now;
        int64_t hourly, daily; /* since when the last snapshot of each hour stays, and that of each day */
        json_t *kept;          /* ID → true */
} Keeping;

static int keep_one(Keeping *keeping, const json_t *snapshot) {
        return snapshot && json_object_set_new(keeping->kept, json_text(snapshot, "id"), json_true()) < 0 ? -ENOMEM : 0;
}

static int keep_series(Keeping *keeping, const char *kind, const char *name) {
        json_auto_t *last = json_object(); /* writer → the time of its snapshot that the loop has passed last */
        const json_t *snapshot;
        size_t count = 0, i;

        json_array_foreach (keeping->snapshots, i, snapshot) {
                const int64_t at = time_of(snapshot);
                char writer[NUMBER_TEXT];
                int64_t later;

                if (!snapshot_matches(snapshot, kind, name))
                        continue;
                (void)snprintf(writer, sizeof(writer), "%lld", (long long)json_int(snapshot, "writer"));
                later = json_int(last, writer) ?: -DAY;
                /* One from the future stays, as this clock may be the wrong one, but it takes no other's place. */
                if ((at > keeping->now || count++ < NEWEST_KEPT ||
                     (at >= keeping->hourly && at / HOUR != later / HOUR) ||
                     (at >= keeping->daily && at / DAY != later / DAY)) &&
                    keep_one(keeping, snapshot) < 0)
                        return -ENOMEM;
                if (at <= keeping->now && json_object_set_new(last, writer, json_integer(at)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int snapshots_expired(const json_t *snapshots, int64_t now, int64_t keep, int64_t every, StringList *ids) {
        json_auto_t *kept = json_object(), *volumes = json_object();
        Keeping keeping = {snapshots, now, reach_back(snapshots, now, DAY, max_of(every, (int64_t)HOUR)),
                           reach_back(snapshots, now, keep, max_of(every, (int64_t)DAY)), kept};
        const json_t *snapshot;
        const char *name;
        size_t i;

        json_array_foreach (snapshots, i, snapshot)
                if (json_object_update(volumes, json_object_get(snapshot, "volumes")) < 0)
                        return -ENOMEM;
        json_object_foreach (volumes, name, snapshot)
                if (keep_series(&keeping, "copy", name) < 0)
                        return -ENOMEM;
        if (keep_series(&keeping, "backup", NULL) < 0 ||
            keep_one(&keeping, snapshots_find(snapshots, "images", NULL, now)) < 0 ||
            keep_one(&keeping, snapshots_find(snapshots, "images", NULL, INT64_MAX)) < 0)
                return -ENOMEM;
        json_array_foreach (snapshots, i, snapshot)
                if (snapshot_matches(snapshot, "backup", NULL) && json_object_get(kept, json_text(snapshot, "id")) &&
                    keep_one(&keeping, snapshots_find(snapshots, "images", json_text(snapshot, "images"), INT64_MAX)) <
                            0)
                        return -ENOMEM;
        /* A mark outlasts its snapshot, since a removal can end halfway. */
        json_array_foreach (snapshots, i, snapshot)
                if (!json_object_get(kept, json_text(snapshot, "id")) && !find_marked(snapshots, snapshot) &&
                    string_list_add(ids, json_text(snapshot, "id")) < 0)
                        return -ENOMEM;
        return 0;
}

void snapshots_spare(const json_t *snapshots, int64_t now, int64_t keep, StringList *ids) {
        const int64_t since = reach_back(snapshots, now, keep, DAY);
        size_t length = 0;

        for (size_t i = 0; i < ids->length; i++) {
                char *id = take_ptr(ids->items[i]);

                if (time_of(json_find(snapshots, "id", id)) >= since)
                        free(id);
                else
                        ids->items[length++] = id;
        }
        ids->length = length;
}
