#pragma once
/*
 * How all daemons recognise a worker: a machine of the cluster that is not a member of the store. The CN of its certificate is its name and
 * WORKER_MARK. It belongs to the cluster while the store has a record under its name that lists its key: "MACHINE-ID KEY ADDRESS".
 */
#include "base/str.h"

/* Only the certificate of a voter has this name in subjectAltName; no machine can be called so. */
#define VOTER_HOST "voter.faering"

#define WORKERS_KEY "/_faering/workers"
#define WORKER_MARK ".worker" /* no name of a machine has a dot */

typedef struct Worker {
        Slice name;      /* data NULL: the certificate is not a worker's */
        const char *key; /* tls_key_digest() */
} Worker;

/* From a verified certificate. Both are borrowed, and may be NULL. */
static inline Worker worker_from_certificate(const char *common_name, const char *key) {
        if (!common_name || !str_ends_with(common_name, WORKER_MARK))
                return (Worker){0};
        return (Worker){{common_name, strlen(common_name) - strlen(WORKER_MARK)}, key};
}

static inline bool worker_is_listed(Worker worker, Slice record) {
        Slice machine, key;

        return worker.key && slice_split(&record, ' ', &machine) && slice_split(&record, ' ', &key) &&
               slice_equals(key, slice_from(worker.key));
}
