#pragma once
/* The job "send" of fleet/copy/copier.h, and what its files share. */
#include "base/json.h"
#include "data/copier/snapshot.h"

int send_run(Job *job, Error *error);

typedef struct Sender {
        Job *job;
        json_t *volumes;  /* that are sent */
        json_t *left_out; /* name → why */
        json_t *files;    /* the roots that are single files */
        Roots roots;
        char *spare;       /* in memory; it stands in for a shelf that cannot be written */
        char *view;        /* the directory that shows them */
        int lock;          /* of the stored copy that is sent, or -1 */
        json_t *holder;    /* borrowed from the job */
        json_t *opened;    /* its answer to "open" */
        Index known;       /* what it has for certain, or will get in the next pass over the whole tree */
        uint64_t cost[2];  /* nanoseconds for a kilobyte, by differences and with whole files; 0: not measured */
        uint64_t measured; /* bytes of the pass that was timed last */
        Snapshot snapshot;
        bool has_missed_files; /* a pass could not send some */
} Sender;

static inline bool sender_makes_copy(const Sender *sender) {
        return !*json_text(sender->job->json, "transfer");
}

/* send-source.c: checks the volumes or the stored copy, and mounts them in `view`. */
int sender_open_source(Sender *sender, Error *error);

/* Explains the job's failure `r`, if the reason is that the source cannot be read. Returns the job's result. */
int sender_blame_source(Sender *sender, int r, Error *error);

/* Fails unless each volume still has the mark of its generation. */
int sender_check_marks(Sender *sender, Error *error);

/* Fails if the stored copy that is sent has fewer files than its manifest says. `scan` is of that copy. */
int sender_check_counts(const Sender *sender, const Scan *scan, Error *error);

/* Runs each CopyBefore=. What fails is appended to `warning`. */
void sender_run_hooks(const Job *job, Buffer *warning);

/* Scans the view, and compares it with `known`. `spec` gives only `still`, `pause` and the visitor. */
int sender_scan(const Sender *sender, ScanSpec spec, Scan *scan, Error *error);

/* send-holder.c: chooses the holder, and opens a session there. */
int sender_choose_holder(Sender *sender, Error *error);

/* A request for that step, which is the caller's. NULL without memory. */
json_t *sender_request(const Sender *sender, const char *step);

/* Takes `request`. `ret` may be NULL. The error names the holder. */
int sender_ask(Sender *sender, json_t *request, json_t **ret, Error *error);

/* Puts the holder's name before the error, and returns `r`. */
int sender_blame_holder(const Sender *sender, int r, Error *error);
