#pragma once
/*
 * One receiver as the service on a voter has it. Three kinds of messages go there, independently of each other: those about
 * the cluster and the tests while this voter is the sender, and at any time those about its own majority. A heartbeat has
 * its calls in place of the first kind, and none of the last.
 */
#include "monitoring/notify/service/notify.h"
#include "monitoring/notify/service/post.h"

typedef struct Receiver {
        struct Receiver *next;
        const Ui *ui;
        char name[NOTIFY_NAME_MAX + 1];
        json_t *record;
        char *url; /* kept, since the store may be gone when it is needed; NULL: `url_error` says why */
        Error url_error;
        json_t *own_ledger; /* of this voter's majority; NULL: its file has a later format */
        Post *cluster_post, *own_post, *test_post;
        Key test_key;
        NotifyOutcome tested; /* of the last test, until the ledger has it */
        bool has_tested;
        int64_t beat_began;
        unsigned unreached; /* attempts in a row in which this machine got no answer */
} Receiver;

/* Makes the list have the usable receivers of the records. Returns whether it has a new or changed one, or -ENOMEM. */
int receivers_update(Receiver **list, const Ui *ui, const json_t *records);

/* Removes the files of receivers that the records do not have. */
void receivers_sweep_files(const json_t *records);

Receiver *receiver_free(Receiver *receiver); /* returns the next one */

/* These fill in `after`, `only` and `random` of the look, and lower *next to the time at which they want another. */
int receiver_serve_own(Receiver *receiver, NotifyLook look, int64_t *next);
int receiver_serve_cluster(Receiver *receiver, NotifyStore *store, NotifyLook look, int64_t *next, Error *error);

/* Without `may_call` it only notes how the last call has ended. */
int receiver_serve_heartbeat(Receiver *receiver, NotifyStore *store, NotifyLook look, bool may_call, int64_t *next,
                             Error *error);

int receiver_serve_tests(Receiver *receiver, NotifyStore *store, NotifyLook look, Error *error);
