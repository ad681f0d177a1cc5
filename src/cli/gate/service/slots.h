#pragma once
/*
 * Gives each key a capacity of its own, so that none can crowd the others out. A slot is a lock on one byte of a file. The
 * lock belongs to the open file, so it travels with the descriptor, and the kernel releases it after any end.
 */
#include "app/model/deploy-key.h"
#include "base/clock.h"

#define SLOTS_FILE "/run/faering/gate.slots"

enum {
        SLOTS_OF_COMMANDS = 8,            /* they are numbered from 0 */
        SLOT_ARCHIVE = SLOTS_OF_COMMANDS, /* a key has one archive on the disk at a time */
};

/* Returns whether the slot was free. */
bool slot_try(int file, const char id[static DEPLOY_KEY_ID_TEXT], unsigned slot);

/* A place among the key's commands that wait for a slot, in the order of their arrival. */
typedef struct SlotLine {
        off_t first, own; /* offsets in the file */
} SlotLine;

SlotLine slot_line_join(int file, const char id[static DEPLOY_KEY_ID_TEXT], Usec now);
bool slot_line_is_first(int file, SlotLine line);
void slot_line_leave(int file, SlotLine line);

void slot_release(int file, const char id[static DEPLOY_KEY_ID_TEXT], unsigned slot);
