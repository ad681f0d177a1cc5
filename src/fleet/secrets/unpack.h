#pragma once
/* Writes bundles into a unit's directory. No link is followed, so nothing is written outside of it. */
#include <sys/types.h>

#include "base/error.h"
#include "base/str.h"

typedef struct UnpackOwner {
        uid_t uid;
        gid_t gid;
} UnpackOwner;

/* Makes the directory that holds all units' directories. Where its file system forbids programs, as /run often does, it gets a
 * tmpfs of its own: bundles contain scripts. */
int unpack_prepare(const char *top, Error *error);

/* Replaces `directory` with the files of all the packed bundles; only its owner can enter it. An `owner` gets all of it.
 * With NULL the directory is this process's, and the entries have their own owners. After an error it is gone. */
int unpack(const char *directory, const Slice *bundles, size_t count, const UnpackOwner *owner, Error *error);
