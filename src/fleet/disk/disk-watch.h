#pragma once
/* Finds out which file systems some places lie on, and probes each of them again and again. No call waits for a disk. */
#include "fleet/disk/disk-probe.h"

/* A directory that Faering writes to, or a volume. */
typedef struct DiskPlace {
        char *name; /* of a volume, or a word of the caller's; each place has another */
        char *path;
        unsigned uses; /* DiskUse */
        bool has_shelf;
        bool is_vital; /* its disk gets real writes even while it is idle */

        char *folder; /* the path without links, or the directory of a file; NULL: there is nothing to probe */
        uint64_t device, block;
        bool has_failed; /* it could not be looked at, so `device` stands only for this place */
        bool is_archive; /* it is not vital, and somebody has mounted it read-only; it is not probed */
} DiskPlace;

typedef struct DiskPlaces {
        DiskPlace *items;
        size_t length, capacity;
} DiskPlaces;

/* Copies the first five members. -ENOMEM. */
int disk_places_add(DiskPlaces *places, const DiskPlace *place);
void disk_places_deinit(DiskPlaces *places);

typedef struct WatchedDisk {
        DiskSample sample;
        char *folder;
        uint64_t block;
        bool is_vital;
        DiskProbe *probe;    /* under way, or NULL */
        Usec begun, written; /* of the last probe, and of the last one with a real write */
        uint64_t writes;     /* that the device had finished after that one */
} WatchedDisk;

typedef struct DiskSurvey DiskSurvey;

/* Zeroed, it watches nothing. */
typedef struct DiskWatch {
        DiskPlaces places;
        DiskSurvey *survey; /* under way, or NULL */
        bool is_outdated;   /* a path has come to lie on another file system */
        WatchedDisk disks[PROBE_DISKS_MAX];
        size_t n_disks;
} DiskWatch;

void disk_watch_deinit(DiskWatch *watch);

/* Takes the places, which count after a later disk_watch_run(). Not while a survey is under way. */
void disk_watch_survey(DiskWatch *watch, DiskPlaces *places);

/* Collects what has ended, and starts what is due. */
void disk_watch_run(DiskWatch *watch, Usec now, DiskSamples *ret);

/* 0: there is no such place, or nothing lies there. */
uint64_t disk_watch_find(const DiskWatch *watch, const char *name);
