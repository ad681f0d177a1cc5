#pragma once
/*
 * DRBD's fence handler. The kernel calls it when a home has lost its partner, and keeps all writes frozen until it agrees.
 * It also calls it before a promotion without a connection. It talks to the store itself, and needs neither fleet nor the
 * mounted volumes. Pure but for the StoreClient.
 */
#include "fleet/pair/rules.h"
#include "store/client/storeclient.h"

#define PAIR_HANDLER_PAUSE (250 * USEC_PER_MSEC)

typedef enum PairHandlerStep {
        PAIR_HANDLER_ASKS,    /* call pair_handler_next() again when `call` is over, as `answered` tells */
        PAIR_HANDLER_PAUSES,  /* likewise after PAIR_HANDLER_PAUSE */
        PAIR_HANDLER_AGREES,  /* exit with 4 at once */
        PAIR_HANDLER_REFUSES, /* exit with 1 */
        PAIR_HANDLER_ABORTS,  /* run PAIR_JOB_ABORT, and then exit with 1 */
} PairHandlerStep;

typedef enum PairAnswer {
        PAIR_ANSWER_NONE, /* the store is to be asked */
        PAIR_ANSWER_OPEN, /* it was asked, and that has decided nothing */
        PAIR_ANSWER_YES,
        PAIR_ANSWER_NO,
} PairAnswer;

/* Zeroed but for the first six fields, which are borrowed. */
typedef struct PairHandler PairHandler;
struct PairHandler {
        StoreClient *client;
        const char *prefix; /* fleet's, with a slash at both ends */
        const char *name, *machine;
        void (*look)(PairHandler *handler, PairDevice *ret);
        void (*answered)(PairHandler *handler); /* may be NULL */

        PairAnswer answer;
        const char *why; /* it has not agreed yet, for the log */
        StoreCall *call;
        char epoch[PAIR_TEXT_SIZE];
};

/* `elapsed` counts from the handler's start. */
PairHandlerStep pair_handler_next(PairHandler *handler, Usec elapsed);

void pair_handler_deinit(PairHandler *handler);
