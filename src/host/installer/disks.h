#pragma once
/* The machine's disks as lsblk lists them, and which of them may be erased. Pure. All texts are safe to print. */
#include <jansson.h>

#include "base/error.h"
#include "base/table.h"

/* For lsblk --json --bytes --paths. The kernel gives a new DISK-SEQ to each disk or card that is plugged in. */
#define DISKS_COLUMNS "NAME,TYPE,SIZE,RO,MODEL,SERIAL,TRAN,DISK-SEQ,PTTYPE,PARTUUID,FSTYPE,LABEL,UUID,MOUNTPOINT"
#define DISK_SIZE_MIN ((uint64_t)2 << 30)

enum { DISK_NAME_MAX = 64, DISK_TEXT_MAX = 256 };

typedef struct Disk {
        const json_t *node; /* borrowed from Disks.listing */
        char path[DISK_NAME_MAX], model[DISK_NAME_MAX], serial[DISK_NAME_MAX], size[DISK_NAME_MAX];
        char content[DISK_TEXT_MAX]; /* "": udev has recognized nothing */
        char refusal[DISK_TEXT_MAX]; /* what follows its path in a sentence, such as "is read-only"; "": none */
        bool is_hidden;              /* nobody would miss it in a list of disks */
        StringList partitions;       /* their paths */
} Disk;

typedef struct Disks {
        json_t *listing;
        Disk *items;
        size_t count;
        size_t offered; /* those without a refusal */
        bool has_cloud_drive;
} Disks;

void disks_deinit(Disks *disks);
#define _cleanup_disks_ _cleanup_(disks_deinit)

/* Fills a zeroed `disks`. `booted` is the UUID of the partition that the firmware started, or "". */
int disks_parse(Slice listing, const char *booted, Disks *disks, Error *error);

/* The disk at `path`, which has no symbolic links. NULL with `error`: there is none, or it must not be erased. */
const Disk *disks_choose(const Disks *disks, const char *path, Error *error);

/* Whether two listings show the same disk with the same content. */
bool disk_is_same(const Disk *a, const Disk *b);

/* Makes `table` of the offered disks, for 80 columns. -ENOMEM. */
int disks_tabulate(const Disks *disks, Table *table);
