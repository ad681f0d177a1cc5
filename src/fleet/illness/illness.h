#pragma once
/*
 * A machine's verdict on itself, what each illness harms, and which of two machines is better off. judge.h makes the
 * verdict, and docs/formats/illness.md has its stored form. Pure.
 */
#include <jansson.h>

#include "base/json-write.h"

/* The worst comes first. */
typedef enum IllnessKind {
        ILLNESS_DISK_FAILED,
        ILLNESS_DISK_READ_ONLY,
        ILLNESS_DISK_HANGS,
        ILLNESS_DISK_FULL,
        ILLNESS_ENGINE_SILENT,
        ILLNESS_ENGINE_FAILING,
        ILLNESS_TUNNEL,
        ILLNESS_PACKET_LOSS,
        ILLNESS_STALLING,
        ILLNESS_FLAPPING,
        ILLNESS_KINDS,
} IllnessKind;

typedef unsigned IllnessSet;

#define ILLNESS_BIT(kind) (1U << (kind))

#define ILLNESSES_OF_BROKEN_DISK                                                                                       \
        (ILLNESS_BIT(ILLNESS_DISK_FAILED) | ILLNESS_BIT(ILLNESS_DISK_READ_ONLY) | ILLNESS_BIT(ILLNESS_DISK_HANGS))
#define ILLNESSES_OF_DISK (ILLNESSES_OF_BROKEN_DISK | ILLNESS_BIT(ILLNESS_DISK_FULL))
#define ILLNESSES_OF_ENGINE (ILLNESS_BIT(ILLNESS_ENGINE_SILENT) | ILLNESS_BIT(ILLNESS_ENGINE_FAILING))
#define ILLNESSES_OF_NETWORK (ILLNESS_BIT(ILLNESS_TUNNEL) | ILLNESS_BIT(ILLNESS_PACKET_LOSS))

/* A service that takes all the memory, processor time or bandwidth of its machine can cause these. */
#define ILLNESSES_OF_OVERLOAD                                                                                          \
        (ILLNESS_BIT(ILLNESS_ENGINE_SILENT) | ILLNESS_BIT(ILLNESS_PACKET_LOSS) | ILLNESS_BIT(ILLNESS_STALLING) |       \
         ILLNESS_BIT(ILLNESS_FLAPPING))

/* What lies on a disk. These are bits. */
typedef enum DiskUse {
        DISK_STORE = 1,
        DISK_SYSTEM = 2, /* containers, images or copies */
        DISK_VOLUMES = 4,
} DiskUse;

enum { ILLNESS_TEXT_SIZE = 256 };

typedef struct Illness {
        IllnessSet ill, suspected;
        unsigned disks;               /* DiskUse: what lies on the ill ones */
        char path[ILLNESS_TEXT_SIZE]; /* these two are about the first of `ill` */
        char detail[ILLNESS_TEXT_SIZE];
        bool is_recovering; /* it is not ill, but has been a short while ago */
        bool is_storeless;  /* its store has failed with its disk, so an earlier release would count as gone */
        bool only_reports;  /* the administrator has turned the moving off */
} Illness;

/* Whether the store needs no record of it. */
static inline bool illness_is_blank(const Illness *illness) {
        return !illness->ill && !illness->suspected && !illness->is_recovering;
}

/* Whether work may leave the machine because of it. */
static inline bool illness_moves_work(const Illness *illness) {
        return illness->ill && (!illness->only_reports || illness->is_storeless);
}

bool illness_equals(const Illness *a, const Illness *b);

/* -EBADMSG, also for another format. Words of a later release are left out. */
int illness_read(const char *text, Illness *ret);
int illness_write(const Illness *illness, Buffer *to);

/* Writes the members that the record and fleet's API have in common. */
void illness_write_members(const Illness *illness, JsonWriter *json);

void illness_set_write(IllnessSet set, const char *key, JsonWriter *json);
IllnessSet illness_set_read(const json_t *words);

/* Completes "machine m3 …" for the worst of the set, which is not empty. */
const char *illness_phrase(IllnessSet set);

/* What a machine can give up. */
typedef enum Duty {
        DUTY_SERVICE,   /* a container that runs, and does not use the cluster network */
        DUTY_NETWORKED, /* one that uses it */
        DUTY_START,     /* a container that has yet to start */
        DUTY_DATA,      /* running containers that must stop before their data or their role can leave */
        DUTY_ADDRESS,   /* an address of the entrance */
        DUTY_LEAD,      /* of the store, and of fleet */
} Duty;

/* Those of the machine's illnesses that harm the duty. It leaves out harm to single volumes, which their reports have. */
IllnessSet illness_harms(const Illness *illness, Duty duty);

/* Whether a disk with one of these uses takes no writes, and making room would not help. */
bool illness_has_broken(const Illness *illness, unsigned disks);

/* Whether its containers may be impossible to stop, so that nobody should wait for that. */
bool illness_may_keep_containers(const Illness *illness);

/* Whether work that suffers from `harms` on the machine `from` would be better off on `to`. */
bool illness_is_better(const Illness *to, const Illness *from, IllnessSet harms);

/* The illnesses that one service may be the cause of, if it is the cause of these. Empty if it cannot cause them all. */
IllnessSet illness_blame(IllnessSet harms);
