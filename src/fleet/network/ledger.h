#pragma once
/*
 * Which unit of this machine has which address, or had it last. A unit gets its address again for as long as no other
 * has needed it, and others get the address that has been free for longest. Pure.
 */
#include "base/buffer.h"
#include "base/error.h"

typedef struct LedgerEntry {
        uint32_t address;
        char *unit;
} LedgerEntry;

/* Zeroed is empty. The entry that was given up first comes first. */
typedef struct Ledger {
        LedgerEntry *entries;
        size_t length, capacity;
} Ledger;

void ledger_deinit(Ledger *ledger);

/* Fills the empty ledger. -EBADMSG and -ENOTSUP come with `error`, and leave it empty. -ENOMEM. */
int ledger_read(Ledger *ledger, Slice text, Error *error);
int ledger_write(const Ledger *ledger, Buffer *to);

/* 0: the unit has none. */
uint32_t ledger_find(const Ledger *ledger, const char *unit);

typedef struct LedgerChoice {
        const uint32_t *blocks; /* their first addresses */
        size_t n_blocks;
        /* Whether somebody may still take the address for that of `unit`, which is NULL if the ledger knows none. */
        bool (*is_in_use)(void *userdata, uint32_t address, const char *unit);
        void *userdata;
} LedgerChoice;

/* Gives the unit an address of the blocks. 1: the ledger has changed; 0: it had one there. -ENOSPC, -ENOMEM. */
int ledger_take(Ledger *ledger, const char *unit, const LedgerChoice *choice, uint32_t *ret_address);

/* The unit has stopped using its address. */
void ledger_give_up(Ledger *ledger, const char *unit);
