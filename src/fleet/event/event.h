#pragma once
/* One thing that has happened in the cluster, and its two forms: a row in the store, and an object of the API. Pure. */
#include <jansson.h>

#include "base/json-write.h"
#include "base/machine-names.h"

#define EVENT_BY_FLEET "fleet"
#define EVENT_ON_REQUEST "on request" /* the reason of what a person has ordered; a fixed word of the stored format */

/* Each class has its own limit, so that frequent events push out only their own kind. */
typedef enum EventClass {
        EVENT_CLASS_UNITS,
        EVENT_CLASS_CHANGES, /* of applications, machines and volumes */
        EVENT_CLASS_FAILURES,
        EVENT_CLASS_COPIES, /* those of a schedule */
        EVENT_CLASS_PRESENCE,
        EVENT_CLASSES,
} EventClass;

/* All is borrowed. A writer may leave texts NULL, and names machines by their IDs. */
typedef struct Event {
        WallUsec time;
        const char *type, *subject, *action;
        const char *phrase;  /* what follows the subject in the sentence: "was moved from m1 to m2" */
        const char *reason;  /* NULL: EVENT_ON_REQUEST */
        const char *by;      /* NULL: EVENT_BY_FLEET */
        const char *machine; /* where it happened */
        const char *other;   /* a second machine that it concerns */
        const char *application;
} Event;

/* With `names`, these replace the IDs of machines. The caller releases the row. NULL without memory. */
json_t *event_to_row(const Event *event, const MachineNames *names);

/* The event borrows from the row, and none of its texts is NULL. -EBADMSG. */
int event_from_row(const json_t *row, Event *ret);

/* Whether `name` is the subject, its template or application, or one of the machines. ".service" may be left out. */
bool event_concerns(const Event *event, const char *name);

/* Writes an event of event_from_row() as the API has it. */
void event_write(JsonWriter *json, const Event *event, const char *id);
