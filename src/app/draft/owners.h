#pragma once
/*
 * Decides the owners and modes of the entries of a bundle. Pure.
 *
 * User numbers and umasks differ from one computer to the next, and some sources have no owners at all: the archive of a
 * deploy key, and the copy that the script makes on a voter. Such a source leaves the owners as the running version has
 * them. A checkout does the same after such a source, unless somebody has run chown in it.
 */
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

typedef struct Owner {
        int64_t uid, gid;
} Owner;

#define OWNER_UNKNOWN ((Owner){-1, -1})

/* From [UID, GID]. Anything else is unknown. */
Owner owner_read(const json_t *pair);

/* NULL without memory. */
json_t *owner_write(Owner owner);

typedef enum OwnersSource {
        OWNERS_NONE,     /* files keep the owners that they have in the running version */
        OWNERS_OWN,      /* a checkout brings its own */
        OWNERS_YIELDING, /* a checkout brings only those that differ from the owner of its project's folder */
} OwnersSource;

typedef struct OwnersCase {
        const json_t *files;   /* "files" of the service's work; see draft.h */
        const json_t *seeds;   /* of its container.json */
        const json_t *entries; /* of those files, in their order, and as the source has them */
        const json_t *running; /* the entries of the running bundle; may be NULL */
        OwnersSource source;
        Owner checkout; /* of the project's folder */
        Owner given;    /* the service's user, when a source without owners last gave it files */
        Owner user;     /* with OWNERS_NONE, it gets what would otherwise be root's. Unknown: nobody does */
} OwnersCase;

typedef struct OwnersOutcome {
        json_t *entries;  /* the caller releases them */
        bool has_owners;  /* the owner of some entry depends on the source */
        bool has_yielded; /* the checkout has an owner or a group's right to write that an entry has not got */
} OwnersOutcome;

/* -ENOMEM. */
int owners_settle(const OwnersCase *found, OwnersOutcome *ret);

/*
 * The name that a large upload has in `running`, a container.json, if the source has brought the same files. Otherwise NULL.
 * `upload` has the names of app_name_upload(). Borrowed.
 */
const char *owners_find_upload(const json_t *running, const json_t *upload, OwnersSource source);
