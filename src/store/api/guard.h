#pragma once
/*
 * The keys through which programs are run as root on every machine: fleet's, and what Faering's daemons tell each other. Not everybody who
 * reaches the store may use them. How strict a cluster is stands in its tree, so that all members judge alike. Pure.
 */
#include "base/fleet-keys.h"
#include "net/worker.h"
#include "store/tree/tree.h"

/* Where the cluster's mode stands: "machines", "closed" or "tls". A cluster that 0.1.0 founded has no such key. */
#define GUARD_MODE_PATH TREE_SYSTEM "/guard"

#define GUARD_PREFIXES_MAX ((size_t)32)

typedef enum GuardMode {
        GUARD_OPEN,     /* of earlier clusters: all may, and those who could not elsewhere are noted */
        GUARD_MACHINES, /* founded without TLS: other machines may, containers and users of this one may not */
        GUARD_CLOSED,
        GUARD_TLS, /* closed, and other machines are answered over TLS only, whatever they ask for */
} GuardMode;

/* Who sends a request. */
typedef enum GuardOrigin {
        GUARD_TRUSTED, /* the unix socket, a certificate of the cluster's authority, root of this machine outside of containers */
        GUARD_MACHINE,  /* another machine, which proves nothing */
        GUARD_STRANGER, /* a container or a user of this machine */
        GUARD_UNKNOWN,  /* the kernel cannot tell: refused wherever a machine or a stranger is */
} GuardOrigin;

/* A proxy says with each request what its client is, if that is less than trusted. Such a field can only take trust away. */
#define GUARD_ORIGIN_FIELD "X-Faering-Origin"

/* `own`: what the connection is. `field`: of the request; data NULL: none. */
GuardOrigin guard_weaker(GuardOrigin own, Slice field);
const char *guard_origin_name(GuardOrigin origin); /* for the field; NULL: none is needed */

typedef enum GuardVerdict {
        GUARD_PASS,
        GUARD_OMIT, /* it may read, and must not see guarded keys */
        GUARD_REFUSE,
} GuardVerdict;

/* What a request has to do with guarded keys. */
typedef enum GuardReach {
        GUARD_OUTSIDE,
        GUARD_ABOVE, /* a directory that holds some: listing, watching, deleting it or giving it a TTL reaches them */
        GUARD_INSIDE,
} GuardReach;

typedef struct GuardVisitor {
        char who[80];
        char key[80]; /* the beginning of what was asked for last */
        WallUsec last;
        uint64_t count;
} GuardVisitor;

#define GUARD_VISITORS_MAX 64

typedef struct Guard {
        GuardMode mode;
        GuardMode fallback; /* while the tree names no mode */
        StringList keys;    /* internal paths of directories */
        StringList secrets; /* those among them that read-only clients do not see */
        uint64_t index;     /* of the tree when it was read last */
        bool was_read;
        GuardVisitor visitors[GUARD_VISITORS_MAX]; /* let through, and refused once the cluster is closed */
        size_t n_visitors;
} Guard;

int guard_init(Guard *guard); /* -ENOMEM */
void guard_deinit(Guard *guard);

void guard_set_fallback(Guard *guard, GuardMode mode);

/* Takes up what the tree says now. Without memory what was known before holds on. */
void guard_refresh(Guard *guard, const Tree *tree);

/* `path`: full internal path. */
GuardReach guard_reach(const Guard *guard, Slice path);

static inline bool guard_allows(const Guard *guard, GuardOrigin origin) {
        return origin == GUARD_TRUSTED || guard->mode == GUARD_OPEN ||
               (guard->mode == GUARD_MACHINES && origin == GUARD_MACHINE);
}

/* For a request that reaches guarded keys. `changes`: it writes. */
GuardVerdict guard_judge(const Guard *guard, GuardReach reach, bool changes, GuardOrigin origin);

/* Workers (net/worker.h) read what is guarded, and write only what is about themselves, and the keys of applications. */
#define GUARD_FOLLOWERS_KEY "/_faering/renewal/machines" /* each writes its own key there, see src/cluster/renewal.h */
#define GUARD_WORKER_NAME_MAX ((size_t)63)

/* Whether it has a record with its key. */
bool guard_knows_worker(const Tree *tree, Worker worker);

/* What guard_judge() is for others. `removes`: the request deletes. */
GuardVerdict guard_judge_worker(const Guard *guard, const Tree *tree, Slice worker, Slice path, bool changes,
                                bool removes);

/* Whether the client with that tls_key_digest() was revoked. */
bool guard_is_revoked(const Tree *tree, const char *key);

/* For a read by a read-only client, which sees all keys but guard->secrets. */
GuardVerdict guard_judge_reader(const Guard *guard, Slice path);

/* Notes someone who was let through without being trusted. True at the first time: worth a line in the log. */
bool guard_note(Guard *guard, const char *who, Slice key, WallUsec now);

const char *guard_mode_name(GuardMode mode); /* "open", "machines", "closed", "tls" */
