#pragma once
/* What each machine writes about pairs into the store, as JSON (docs/formats/mirrors.md). */
#include "base/buffer.h"
#include "fleet/pair/device.h"

/* Below machines/ID. */
#define PAIR_REPORTS_KEY "pairs"
#define PAIR_OFFER_KEY "pair-offer"

enum { PAIR_PROBLEM_SIZE = 400 };

/* What the other machine goes by. */
typedef struct PairStanding {
        char attachment[PAIR_TEXT_SIZE]; /* "": the machine has no working disk for the pair */
        uint64_t since;                  /* the membership that its files are of; 0: it has none, or cannot tell */
        bool is_in_step;                 /* with that attachment, it has found itself connected and up to date */
        bool is_ahead;                   /* DRBD knows that the other machine lacks writes, and will send them */
} PairStanding;

typedef struct PairReport {
        PairStanding standing;
        uint64_t file_size; /* of its data file */
        /* The engine and people go by the rest. */
        bool has_files;
        bool is_whole;   /* its disk is attached, and is not in the middle of catching up */
        bool is_refused; /* DRBD has ended each of its last connections */
        bool is_connected;
        unsigned percent;    /* of a resynchronisation that is under way */
        uint64_t size, used; /* of the file system, while it is mounted there */
        uint64_t swept;      /* as in the record, once it has deleted that old data */
        char problem[PAIR_PROBLEM_SIZE];
} PairReport;

/* Whether a machine could take part in another pair. */
typedef struct PairOffer {
        char problem[PAIR_PROBLEM_SIZE]; /* completes "m1 cannot have a mirror: …"; "": it can */
        uint64_t room;                   /* the largest size that would fit */
} PairOffer;

bool pair_standing_equals(const PairStanding *a, const PairStanding *b);
bool pair_report_equals(const PairReport *a, const PairReport *b);

/* How far a partner has caught up. DRBD names no percentage once that is done. */
static inline unsigned pair_report_progress(const PairReport *report) {
        return report->standing.is_in_step ? 100 : report->percent;
}

/* These append, and return 0 or -ENOMEM. */
int pair_report_write(const PairReport *report, Buffer *to);
int pair_offer_write(const PairOffer *offer, Buffer *to);

/* -EBADMSG, also for another format. */
int pair_report_read(const char *text, PairReport *ret);
int pair_offer_read(const char *text, PairOffer *ret);
