#pragma once
/*
 * The batches of events that the store has. They are kept as text, and parsed only as far as a question needs. Pure.
 *
 * A machine's comings and goings are numbered, and each is a batch of its own that can be created only once. The one with
 * the highest number says what was last recorded of the machine. So two leaders cannot record one loss twice.
 */
#include "base/list.h"
#include "base/map.h"
#include "fleet/event/event.h"

#define CHRONICLE_BATCH_START "{\"format\":1," /* of every batch that this release reads */

enum { CHRONICLE_AGE_SEC = 30 * 24 * 3600 };

typedef struct EventClassRule {
        const char *name;
        size_t bytes;
} EventClassRule;

extern const EventClassRule chronicle_classes[EVENT_CLASSES];

typedef enum Whereabouts {
        WHEREABOUTS_UNKNOWN, /* the batch cannot be read */
        WHEREABOUTS_HERE,
        WHEREABOUTS_AWAY,
        WHEREABOUTS_REMOVED,
} Whereabouts;

typedef struct ChronicleBatch {
        ListNode link;
        char *name, *value;
        uint64_t index;   /* of the store, at which it was created */
        EventClass class; /* EVENT_CLASSES: a later release wrote it, and it is left alone */
        /* Only of a machine's presence: */
        const char *machine; /* its ID, within `name` */
        char *hostname;
        uint64_t number, registered;
        Whereabouts whereabouts;
        bool was_lost; /* it is away, and has not signed off */
        WallUsec time;
} ChronicleBatch;

typedef struct Chronicle {
        List batches; /* by index */
        Map by_name;
        Map latest; /* a machine's ID → its ChronicleBatch with the highest number */
        size_t bytes[EVENT_CLASSES + 1];
} Chronicle;

void chronicle_init(Chronicle *chronicle);
/* Leaves it empty and usable. */
void chronicle_clear(Chronicle *chronicle);

/* Adds or replaces a batch. -ENOMEM. */
int chronicle_put(Chronicle *chronicle, const char *name, const char *value, uint64_t index);
void chronicle_remove(Chronicle *chronicle, const char *name);

/* The next batch to delete, or NULL if the chronicle is within its limits. */
const ChronicleBatch *chronicle_surplus(const Chronicle *chronicle, WallUsec now);

/* The value of a batch with these rows, and with the members of `more`, which may be NULL. The caller frees it. */
char *chronicle_format_batch(json_t *rows, json_t *more);

typedef struct ChronicleQuery {
        const char *name; /* NULL: all */
        WallUsec since;
        uint64_t after; /* only batches with a higher index */
        size_t limit;   /* of those that were recorded last */
        bool without_routine;
} ChronicleQuery;

/* Writes the members "events", "cursor" and "unreadable" of the API's answer. -ENOMEM. */
int chronicle_answer(const Chronicle *chronicle, const ChronicleQuery *query, JsonWriter *json);
