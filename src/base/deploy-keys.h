#pragma once
/* What fleet and the commands agree on about deploy keys (docs/formats/deploy-keys.md). */
#include "base/str.h"

/* The directory of the store that has a record for each key. */
#define DEPLOY_KEY_RECORDS "/_faering/deploy-keys"

/* The keys for previews have their own, because release 0.4.0 could list no key beside a record that it cannot read. */
#define PREVIEW_KEY_RECORDS "/_faering/preview-keys"

/* The user as whom a key logs in, and as whom its commands run. */
#define DEPLOY_KEY_USER "faering-deploy"

/* In a request of that user to fleet, this field has the name of the key. */
#define DEPLOY_KEY_HEADER "X-Faering-Deploy-Key"

/* In versions, locks and events, this and the key's name stand in place of a user. No user's name has a colon. */
#define DEPLOY_KEY_BY "key:"

/* Where a key's deploy finds the unpacked archive. */
#define DEPLOY_KEY_ARCHIVE "/project"

/* Where it finds the archive's commit, in the form of commit_write_listing(). */
#define DEPLOY_KEY_COMMIT "/tmp/commit"

/* This file exists if the script has sent files that differ from that commit. */
#define DEPLOY_KEY_DIRTY "/tmp/dirty"

enum { DEPLOY_KEY_NAME_MAX = 48 };

static inline bool deploy_key_is_name(Slice name) {
        for (size_t i = 0; i < name.length; i++)
                if (!name.data[i] ||
                    !strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-", name.data[i]))
                        return false;
        return name.length > 0 && name.length <= DEPLOY_KEY_NAME_MAX;
}
