#pragma once
/*
 * A machine's part of copies. It makes the scheduled copies of the volumes that are at home here, does its jobs in
 * transfers, thins out the copies that it holds, and tells the store of all that. A Copier does the work on files.
 */
#include "fleet/copy/copier.h"
#include "fleet/registry/cluster.h"

typedef struct Copying Copying;

typedef struct CopyingEvents {
        void (*note)(void *userdata, const char *text);
        /* Something has changed: call copying_run() soon. */
        void (*wake)(void *userdata);
        /* A copy pauses the unit from now on, or no longer. */
        void (*pauses)(void *userdata, const char *unit, bool paused);
        /* Whether units on this machine may still write to the volume. */
        bool (*is_in_use)(void *userdata, const char *volume);
        /* May be NULL. The files of a volume on this machine could not be read. */
        void (*unreadable)(void *userdata, const char *volume);
} CopyingEvents;

/* All is borrowed. `instance` is that of this machine's record. NULL without memory. */
Copying *copying_new(const char *machine, const char *instance, Cluster *cluster, Copier *copier,
                     const CopyingEvents *events, void *userdata);

/* Ends all jobs, unheard. Free it only after the registry, whose writes still answer to it. Both take NULL. */
void copying_close(Copying *copying);
Copying *copying_free(Copying *copying);

void copying_registry_changed(Copying *copying, RegistryChange change);

/* The copies on the disk may have changed. */
void copying_touch(Copying *copying);

void copying_run(Copying *copying, Usec now);

/* When copying_run() is to be called at the latest. */
Usec copying_next(const Copying *copying);
