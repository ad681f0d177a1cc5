#pragma once
/*
 * What the store says about notifications (docs/formats/notifications.md). Pure. The records are one object:
 *
 *     receivers   name → its settings
 *     ledgers     a receiver's ID → its ledger
 *     tests       a test's ID → its request, or its result
 *     sender      the machine that sends; it may be missing
 */
#include <jansson.h>

#include "base/error.h"
#include "base/own-units.h"
#include "base/str.h"
#include "monitoring/status/model/problem.h"

#define NOTIFY_KEYS "/_faering/notify"
#define NOTIFY_RECEIVERS NOTIFY_KEYS "/receivers"
#define NOTIFY_STATE NOTIFY_KEYS "/state"
#define NOTIFY_LEDGERS NOTIFY_STATE "/ledgers"
#define NOTIFY_TESTS NOTIFY_STATE "/tests"
#define NOTIFY_SENDER NOTIFY_STATE "/sender"

enum {
        NOTIFY_FORMAT = 3,      /* the latest; a receiver has the earliest that its form and its options allow */
        NOTIFY_FORMAT_ONLY = 3, /* a sender that does not know "only" must leave such a receiver alone */
        NOTIFY_LEDGER_FORMAT = 1,
        NOTIFY_NAME_MAX = 40,
        NOTIFY_FAILURES_MANY = 3, /* so many attempts in a row make a failure worth reporting */
};

/* Makes the records of the keys below NOTIFY_KEYS. NULL without memory. */
json_t *notify_records_parse(const StringList *paths, const StringList *values);

/* Names and IDs become parts of keys and of file names. */
bool notify_name_is_valid(const char *name);

/* Borrowed. NULL: the receiver has none yet. */
json_t *notify_records_ledger(const json_t *records, const json_t *receiver);

/* Whether this release can send to the receiver. -ENOTSUP for a later format, or -EBADMSG. */
int notify_records_check(const json_t *records, const json_t *receiver, Error *error);

bool notify_is_heartbeat(const json_t *receiver);

/* Reads a value of --only, or of the receiver's member "only". "all" is IMPACT_NONE. -EINVAL. */
int notify_only_parse(const char *text, Impact *ret);
const char *notify_only_name(Impact only);

/* The receiver wants only problems with one of these. IMPACT_NONE: it wants all. */
Impact notify_receiver_only(const json_t *receiver);

/* Whether a receiver needs a later release than the sender runs. */
bool notify_records_outdate_sender(const json_t *records);

/* Why messages to the receiver have failed last, or "". Borrowed. */
const char *notify_records_failure(const json_t *records, const json_t *receiver);

/* Whether no receiver of messages is known to fail. Heartbeats wait otherwise. */
bool notify_records_can_deliver(const json_t *records);

/* Appends the sentences of "faering status" that need no attention. `records` may be NULL. -ENOMEM. */
int notify_records_note(const json_t *records, int64_t now, json_t *notes);

/* Appends what needs attention to `problems`, as docs/status.md has them. `records` may be NULL. -ENOMEM. */
int notify_records_judge(const json_t *records, json_t *problems);

/* Whether `id` is surely that of a receiver which was removed. */
bool notify_records_is_orphan(const json_t *records, const char *id);
