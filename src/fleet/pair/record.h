#pragma once
/*
 * What the store holds about a pair, as JSON (docs/formats/mirrors.md): its record, and each machine's report.
 *
 * A pair is the two machines that mirror the volumes of one group. The manual calls that a mirror; in fleet's code that
 * word means a daemon's view of the store.
 */
#include "base/buffer.h"
#include "fleet/pair/device.h"

#define PAIR_KEY "pair"          /* below fleet's prefix */
#define PAIR_REPORTS_KEY "pairs" /* below machines/ID */

enum { PAIR_NAME_MAX = 100 };

typedef enum PairState {
        PAIR_FILLING,    /* the home makes the files. No unit uses them yet */
        PAIR_ALONE,      /* the partner may lack writes */
        PAIR_PAIRED,     /* each machine has all confirmed writes for as long as it has its attachment */
        PAIR_UNREADABLE, /* never written: the record is damaged */
        PAIR_NEWER,      /* never written: the record has a later format */
} PairState;

typedef struct PairMember {
        char machine[PAIR_TEXT_SIZE];
        char attachment[PAIR_TEXT_SIZE]; /* with which it is known to have all confirmed writes; "": none */
} PairMember;

/* A record that was read owns its volumes. A copy borrows them. */
typedef struct PairRecord {
        PairState state;
        char epoch[PAIR_TEXT_SIZE];
        uint64_t generation; /* of its volumes. It rises with each change of the home */
        uint64_t size;       /* bytes */
        unsigned minor;      /* of the DRBD device on both machines. The port follows from it */
        char secret[PAIR_TEXT_SIZE];
        PairMember home, partner;
        StringList volumes;
} PairRecord;

typedef struct PairReport {
        char attachment[PAIR_TEXT_SIZE]; /* "": the machine has no working disk for the pair */
        bool is_in_step;                 /* with that attachment, it has found itself connected and up to date */
        bool is_ahead;                   /* DRBD knows that the other machine lacks writes, and will send them */
} PairReport;

void pair_record_deinit(PairRecord *record);
#define _cleanup_pair_record_ _cleanup_(pair_record_deinit)

/* The name is part of paths, and of the name of DRBD's resource. */
bool pair_name_is_valid(const char *name);

/* These append, and return 0 or -ENOMEM. */
int pair_record_write(const PairRecord *record, Buffer *to);
int pair_report_write(const PairReport *report, Buffer *to);

/* What cannot be understood is PAIR_UNREADABLE or PAIR_NEWER, and has nothing else but its volumes. -ENOMEM. */
int pair_record_read(const char *text, PairRecord *ret);

bool pair_report_equals(const PairReport *a, const PairReport *b);

/* -EBADMSG. */
int pair_report_read(const char *text, PairReport *ret);

/* The other machine of the pair. NULL: `machine` does not belong to it. */
const PairMember *pair_record_peer(const PairRecord *record, const char *machine);
