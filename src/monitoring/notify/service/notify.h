#pragma once
/* The service that sends a message when the cluster needs somebody (docs/monitoring.md), and its records in the store. */
#include "base/ui.h"
#include "client/fleet/service.h"
#include "cluster/rules/keys.h"
#include "monitoring/notify/fields.h"
#include "monitoring/notify/records.h"

#define NOTIFY_DIRECTORY "/var/lib/faering/notify"

/* A connection to the store, and what was last read from it. */
typedef struct NotifyStore {
        System *system;
        Keys keys;
        json_t *records; /* see monitoring/notify/records.h */
} NotifyStore;

void notify_store_deinit(NotifyStore *store);
#define _cleanup_notify_store_ _cleanup_(notify_store_deinit)

/* Replaces the keys and the records. After an error the earlier ones stay. */
int notify_store_read(NotifyStore *store, Freshness freshness, Error *error);

/* For a verb: connects and reads. */
int notify_store_open(NotifyStore *store, const FleetClient *fleet, Freshness freshness, Error *error);

/* Writes a key unless it has changed since it was read, which gives -EEXIST. */
int notify_store_swap(NotifyStore *store, const char *key, const json_t *value, unsigned ttl, Error *error);

static inline json_t *notify_store_receivers(const NotifyStore *store) {
        return json_object_get(store->records, "receivers");
}

/* With NULL any receiver will do. -ENOENT with `error`, which does not repeat the name: somebody may have given the URL instead. */
int notify_store_check_name(const NotifyStore *store, const char *name, Error *error);

/* A random name for a receiver's ledger or for a test. */
Key notify_make_id(void);

static inline int64_t notify_now(void) {
        return clock_wall() / (WallUsec)USEC_PER_SEC;
}

/* serve.c: what the unit runs on each voter. With `until_majority` it only reports a missing majority, and ends when there is one. */
int notify_serve(const Ui *ui, bool until_majority, Error *error);
