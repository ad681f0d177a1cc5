#pragma once
/*
 * The boot loader's entries: files faering_VERSION[+LEFT[-DONE]].efi. systemd-boot starts the newest one that has tries
 * left and counts the try in its name; systemd-bless-boot removes the counters after a good boot.
 */
#include "base/str.h"

#define UPDATE_VERSION_MAX ((uint64_t)999999999999999) /* exact in every reader of JSON */

enum { ENTRIES_MAX = 16, ENTRY_NAME_MAX = 64, ENTRY_TRIES = 2 };

typedef struct Entry {
        char name[ENTRY_NAME_MAX];
        uint64_t version;
        bool counted; /* false: it has booted well */
        uint64_t left, done;
} Entry;

typedef struct Entries {
        Entry items[ENTRIES_MAX];
        size_t length;
} Entries;

/* A positive decimal number without leading zeros. -EINVAL. */
int update_version_parse(Slice text, uint64_t *ret);

/* -EINVAL: the name of some other file. */
int entry_parse(Slice name, Entry *ret);
Entry entry_good(uint64_t version);
Entry entry_counted(uint64_t version, uint64_t left, uint64_t done);

static inline bool entry_is_bootable(const Entry *entry) {
        return !entry->counted || entry->left > 0;
}

/* NULL: none. */
Entry *entries_find(Entries *entries, uint64_t version);

/* The newest bootable version other than `without`; 0: none. */
uint64_t entries_next(const Entries *entries, uint64_t without);

/* Whether the running version's boot was counted and has not been declared good. */
bool entries_on_trial(Entries *entries, uint64_t running);

/* The version that waits for a reboot; 0: none. Somebody who chose an older version in the boot menu keeps it. */
uint64_t entries_pending(Entries *entries, uint64_t running);
