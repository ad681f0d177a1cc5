#pragma once
/*
 * Finds the files that a copy may lack. rsync's own test, by size and mtime, misses writes through a mapping, two writes
 * within one tick, and programs that set times. So each file gets a digest of its path, inode, size and ctime, and
 * counts as unchanged only if an earlier scan has found the same digest while the file was settled (busy.h).
 */
#include "data/copier/busy.h"
#include "data/copier/job.h"
#include "data/copier/pause.h"

typedef struct Scan {
        Index settled;  /* sorted */
        Buffer changed; /* paths of regular files below the scanned directory, each with a NUL */
        uint64_t entries, files, bytes, changed_bytes;
        bool has_links;       /* some file has several names */
        json_t *sizes;        /* of each root, by its name */
        json_t *counts;       /* the number of regular files in each root, by its name */
        uint64_t fingerprint; /* of all entries, also directories and links */
        char *latest;         /* the entry that was changed last, as its volume and a path in that */
        WallUsec latest_at;
} Scan;

typedef struct ScanEntry {
        const Root *root;
        const char *path, *name; /* the name is the end of the path, from the root's key on */
        const struct stat *status;
        bool is_top;      /* of a root, or of a file system in it */
        bool is_left;     /* this is the second visit of a directory, after its entries */
        bool has_changed; /* it is in the list of changed files */
} ScanEntry;

/* A result below zero ends the scan. */
typedef int ScanVisitor(void *userdata, const ScanEntry *entry, Error *error);

typedef struct ScanSpec {
        const char *folder; /* has each root under its key */
        const Roots *roots;
        const Index *known; /* NULL: nothing is listed as changed */
        const Busy *busy;   /* NULL: no file counts as settled */
        bool shared;        /* files have links in other copies, which say nothing of their size */
        bool still; /* nobody may write now, so a file that is mapped by a process outside of `pause` is an error */
        const Pause *pause; /* may be NULL */
        ScanVisitor *visit; /* may be NULL */
        void *userdata;
} ScanSpec;

/* Fills a zeroed scan. */
int scan_run(const ScanSpec *spec, Scan *scan, Error *error);
void scan_deinit(Scan *scan);
#define _cleanup_scan_ _cleanup_(scan_deinit)
