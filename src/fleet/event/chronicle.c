/* Keeps the batches of events, decides which must go, and answers questions about them. */
#include "fleet/event/chronicle.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "base/array.h"
#include "base/json.h"
#include "fleet/event/text.h"

#define KIB ((size_t)1024)
#define UNESCAPED "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-"

const EventClassRule chronicle_classes[EVENT_CLASSES] = {
        [EVENT_CLASS_UNITS] = {"units", 512 * KIB},       [EVENT_CLASS_CHANGES] = {"changes", 128 * KIB},
        [EVENT_CLASS_FAILURES] = {"failures", 128 * KIB}, [EVENT_CLASS_COPIES] = {"copies", 128 * KIB},
        [EVENT_CLASS_PRESENCE] = {"presence", 128 * KIB},
};

static ChronicleBatch *batch_of(ListNode *node) {
        return container_of(node, ChronicleBatch, link);
}

static size_t batch_size(const ChronicleBatch *batch) {
        return strlen(batch->name) + strlen(batch->value);
}

static void batch_free(ChronicleBatch *batch) {
        free(batch->name);
        free(batch->value);
        free(batch->hostname);
        free(batch);
}

void chronicle_init(Chronicle *chronicle) {
        *chronicle = (Chronicle){0};
        list_init(&chronicle->batches);
}

void chronicle_clear(Chronicle *chronicle) {
        map_foreach (&chronicle->by_name, entry)
                batch_free(entry->value);
        map_deinit(&chronicle->by_name);
        map_deinit(&chronicle->latest);
        chronicle_init(chronicle);
}

static bool is_latest(const Chronicle *chronicle, const ChronicleBatch *batch) {
        return batch->machine && map_get(&chronicle->latest, slice_from(batch->machine)) == batch;
}

void chronicle_remove(Chronicle *chronicle, const char *name) {
        ChronicleBatch *batch = map_remove(&chronicle->by_name, slice_from(name)), *heir = NULL;

        if (!batch)
                return;
        assert(chronicle->bytes[batch->class] >= batch_size(batch));
        chronicle->bytes[batch->class] -= batch_size(batch);
        list_unlink(&batch->link);
        if (is_latest(chronicle, batch)) {
                (void)map_remove(&chronicle->latest, slice_from(batch->machine));
                map_foreach (&chronicle->by_name, entry) {
                        ChronicleBatch *other = entry->value;

                        if (other->machine && str_equals(other->machine, batch->machine) &&
                            (!heir || other->number > heir->number))
                                heir = other;
                }
        }
        if (heir) /* there is room, as an entry has just gone */
                (void)map_put(&chronicle->latest, slice_from(heir->machine), heir, NULL);
        batch_free(batch);
}

/* `rest` is "NUMBER-ID". */
static void read_presence(ChronicleBatch *batch, Slice rest) {
        json_auto_t *json = batch->class == EVENT_CLASS_PRESENCE ? json_loads(batch->value, 0, NULL) : NULL;
        Slice number;
        Event event;

        if (!slice_split(&rest, '-', &number) || !rest.data || str_parse_u64(number, INT64_MAX, &batch->number) < 0)
                return;
        batch->machine = rest.data;
        if (event_from_row(json_array_get(json_object_get(json, "events"), 0), &event) < 0)
                return;
        batch->time = event.time;
        batch->was_lost = str_equals(event.action, "lost");
        batch->hostname = strdup(json_text(json, "hostname"));
        batch->registered = (uint64_t)json_int(json, "registered");
        batch->whereabouts = batch->registered                     ? WHEREABOUTS_HERE
                             : str_equals(event.action, "removed") ? WHEREABOUTS_REMOVED
                                                                   : WHEREABOUTS_AWAY;
}

static void classify(ChronicleBatch *batch) {
        Slice rest = slice_from(batch->name), word;
        EventClass class = 0;

        (void)slice_split(&rest, '-', &word);
        while (class < EVENT_CLASSES && !slice_equals(word, slice_from(chronicle_classes[class].name)))
                class ++;
        batch->class = str_starts_with(batch->value, CHRONICLE_BATCH_START) ? class : EVENT_CLASSES;
        if (class == EVENT_CLASS_PRESENCE)
                read_presence(batch, rest);
}

int chronicle_put(Chronicle *chronicle, const char *name, const char *value, uint64_t index) {
        ChronicleBatch *batch = calloc(1, sizeof(*batch));
        ListNode *later = &chronicle->batches;
        const ChronicleBatch *latest;

        if (!batch)
                return -ENOMEM;
        chronicle_remove(chronicle, name);
        *batch = (ChronicleBatch){.name = strdup(name), .value = strdup(value), .index = index};
        if (!batch->name || !batch->value || map_put(&chronicle->by_name, slice_from(batch->name), batch, NULL) < 0) {
                batch_free(batch);
                return -ENOMEM;
        }
        classify(batch);
        chronicle->bytes[batch->class] += batch_size(batch);
        while (later->previous != &chronicle->batches && batch_of(later->previous)->index > index)
                later = later->previous;
        list_init(&batch->link);
        list_append(later, &batch->link);
        latest = batch->machine ? map_get(&chronicle->latest, slice_from(batch->machine)) : NULL;
        if (!batch->machine || (latest && latest->number > batch->number))
                return 0;
        return map_put(&chronicle->latest, slice_from(batch->machine), batch, NULL);
}

/* Other batches have a TTL. Those of presence have none, because the latest of each machine must stay. */
const ChronicleBatch *chronicle_surplus(const Chronicle *chronicle, WallUsec now) {
        for (ListNode *node = chronicle->batches.next; node != &chronicle->batches; node = node->next) {
                const ChronicleBatch *batch = batch_of(node);

                if (batch->class == EVENT_CLASSES ||
                    (batch->whereabouts != WHEREABOUTS_REMOVED && is_latest(chronicle, batch)))
                        continue;
                if (chronicle->bytes[batch->class] > chronicle_classes[batch->class].bytes ||
                    (batch->machine && batch->time < now - CHRONICLE_AGE_SEC * (WallUsec)USEC_PER_SEC))
                        return batch;
        }
        return NULL;
}

char *chronicle_format_batch(json_t *rows, json_t *more) {
        json_auto_t *batch = json_pack("{si,sO}", "format", 1, "events", rows);

        return !batch || (more && json_object_update(batch, more) < 0) ? NULL : json_dumps(batch, JSON_COMPACT);
}

/* ---- questions ---- */

typedef struct Match {
        Event event;
        json_t *row; /* which owns the event's texts */
        const ChronicleBatch *batch;
        size_t position;
} Match;

typedef struct Matches {
        Match *items;
        size_t length, capacity;
        bool damaged;
} Matches;

static void matches_deinit(Matches *matches) {
        for (size_t i = 0; i < matches->length; i++)
                json_decref(matches->items[i].row);
        free(matches->items);
}

static int compare_matches(const void *left, const void *right) {
        const Match *a = left, *b = right;

        if (a->event.time != b->event.time)
                return a->event.time < b->event.time ? -1 : 1;
        if (a->batch->index != b->batch->index)
                return a->batch->index < b->batch->index ? -1 : 1;
        return (a->position > b->position) - (a->position < b->position);
}

static int search_batch(const ChronicleBatch *batch, const ChronicleQuery *query, Matches *matches) {
        json_auto_t *json = json_loads(batch->value, 0, NULL);
        const json_t *rows = json_object_get(json, "events");

        matches->damaged |= !json_is_array(rows);
        if (json_flag(json, "quiet"))
                return 0;
        for (size_t i = json_array_size(rows); i-- > 0 && matches->length < query->limit;) {
                json_t *row = json_array_get(rows, i);
                Event event;

                if (event_from_row(row, &event) < 0) {
                        matches->damaged = true;
                        continue;
                }
                if (event.time < query->since || (query->name && !event_concerns(&event, query->name)))
                        continue;
                if (array_reserve(&matches->items, &matches->capacity, matches->length + 1) < 0)
                        return -ENOMEM;
                matches->items[matches->length++] = (Match){event, json_incref(row), batch, i};
        }
        return 0;
}

/* Spares the parsing of most batches. An instance's name has a number after the "@" of its template. */
static bool may_mention(const ChronicleBatch *batch, const char *name) {
        size_t length = strspn(name, UNESCAPED);

        if (name[length] == '@')
                length += 1 + strspn(name + length + 1, "0123456789");
        return memmem(batch->value, strlen(batch->value), name, length);
}

int chronicle_answer(const Chronicle *chronicle, const ChronicleQuery *query, JsonWriter *json) {
        _cleanup_(matches_deinit) Matches matches = {0};
        uint64_t cursor = query->after;

        for (ListNode *node = chronicle->batches.previous; node != &chronicle->batches; node = node->previous) {
                const ChronicleBatch *batch = batch_of(node);

                cursor = max_of(cursor, batch->index);
                if (batch->index <= query->after || matches.length == query->limit)
                        break;
                if (batch->class == EVENT_CLASSES || (query->without_routine && batch->class == EVENT_CLASS_COPIES) ||
                    (query->name && !may_mention(batch, query->name)))
                        continue;
                if (search_batch(batch, query, &matches) < 0)
                        return -ENOMEM;
        }
        if (matches.length > 1)
                qsort(matches.items, matches.length, sizeof(*matches.items), compare_matches);
        json_field_array(json, "events");
        for (size_t i = 0; i < matches.length; i++) {
                const Match *match = &matches.items[i];
                char id[EVENT_TEXT_MAX];

                /* The time keeps it unique if a recovered store uses an index again. */
                (void)snprintf(id, sizeof(id), "%llu-%zu-%llx", (unsigned long long)match->batch->index,
                               match->position, (unsigned long long)match->event.time);
                event_write(json, &match->event, id);
        }
        json_end_array(json);
        json_field_u64(json, "cursor", cursor);
        json_field_bool(json, "unreadable", matches.damaged || chronicle->bytes[EVENT_CLASSES] > 0);
        return 0;
}
