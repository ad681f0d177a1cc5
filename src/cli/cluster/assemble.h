#pragma once
/* What "faering cluster assemble" tells the console. */

#define ASSEMBLE_SETTINGS "/run/faering/assemble.env" /* exists if the cloud-config describes a cluster */
#define ASSEMBLE_NOTE                                                                                                  \
        "/run/faering/assemble.note" /* what it waits for, or why it has failed; empty once that is over */

/* Replaces the note with the two texts, joined. A failure is ignored, since the journal has the same. */
void assemble_write_note(const char *state, const char *reason);
