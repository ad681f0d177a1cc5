#pragma once
/*
 * Records what happens in the cluster (docs/formats/events.md). No decision waits for it, and none fails because of it.
 *
 *     events/SHELF-…               a batch of events                                by any daemon but a worker's
 *     machines/ID/events/SHELF-…   a worker's batch, until another daemon moves it  by that worker
 */
#include "fleet/event/chronicle.h"
#include "fleet/registry/registry.h"

#define REGISTRY_EVENTS_KEY "events"

/* All is borrowed. */
typedef struct RecorderConfig {
        const char *machine; /* this one's ID */
        bool is_worker;
        WallUsec (*wall)(void *userdata);
        Usec (*now)(void *userdata);
        void (*wake)(void *userdata);     /* call recorder_run() soon */
        void (*readable)(void *userdata); /* the chronicle has a new batch; may be NULL */
        void (*note)(void *userdata, const char *text);
        void *userdata;
} RecorderConfig;

/* Without this, the registry only mirrors the chronicle, and the other calls do nothing. */
void recorder_enable(Registry *registry, const RecorderConfig *config);

const Chronicle *recorder_chronicle(const Registry *registry);
bool recorder_is_of_worker(const Registry *registry);

/* Reads the batches from the nearest member of the store, which needs no majority. For a mirror that is not readable. */
int recorder_read(Registry *registry, RegistryDone done, void *userdata);

WallUsec recorder_time(const Registry *registry);

/*
 * Prepares an event, with the present time unless it has one, the formatted phrase, and the application of a unit. The caller releases the
 * draft. It is NULL without memory, which recorder_commit() takes.
 */
json_t *recorder_draft(Registry *registry, EventClass class, const Event *event, const char *phrase, ...)
        _printf_(4, 5);

/* The event has happened. Takes the draft. */
void recorder_commit(Registry *registry, json_t *draft);

/* Records a failure on this machine, unless its subject has failed often in that way. The action NULL is "failed". */
void recorder_add_failure(Registry *registry, const Event *event);

enum { APPLICATION_NAME_MAX = 129 };

/* For use within one expression. "": there is none. */
typedef struct ApplicationName {
        char text[APPLICATION_NAME_MAX];
} ApplicationName;

/* `unit_text` and `picture` may be NULL. */
ApplicationName recorder_application_of(const char *unit_text);
ApplicationName recorder_application_of_volume(const Registry *registry, const Picture *picture, const char *volume);

/* Whether the chronicle shows the outcome of the last recorder_add_presence(). The recorder wakes when that changes. */
bool recorder_takes_presence(Registry *registry);

/* Records what has become of the machine `event->subject` since its latest batch. If that fails, the caller decides again. */
void recorder_add_presence(Registry *registry, const Event *event);

/* Writes what is due. The engine's leader also tidies up at once, and others if that has not happened for a while. */
void recorder_run(Registry *registry, bool leads);
Usec recorder_next(const Registry *registry);

/* Before the daemon ends: stops waiting for more events. Returns whether all are in the store. */
bool recorder_flush(Registry *registry);
