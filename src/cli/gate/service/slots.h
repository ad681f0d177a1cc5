#pragma once
/*
 * Gives each key a capacity of its own, so that none can crowd the others out. A slot is a lock on one byte of a file. The
 * lock belongs to the open file, so it travels with the descriptor, and the kernel releases it after any end.
 */
#include "app/model/deploy-key.h"

#define SLOTS_FILE "/run/faering/gate.slots"

enum {
        SLOTS_OF_COMMANDS = 8,            /* they are numbered from 0 */
        SLOT_ARCHIVE = SLOTS_OF_COMMANDS, /* a key has one archive on the disk at a time */
};

/* Returns whether the slot was free. */
bool slot_try(int file, const char id[static DEPLOY_KEY_ID_TEXT], unsigned slot);

void slot_release(int file, const char id[static DEPLOY_KEY_ID_TEXT], unsigned slot);
