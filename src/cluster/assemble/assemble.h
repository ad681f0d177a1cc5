#pragma once
/* Makes a machine that boots a member of the cluster that its cloud-config describes, and tells the console how that goes. */
#include "base/ui.h"
#include "cluster/rules/commands.h"

#define ASSEMBLE_SETTINGS "/run/faering/assemble.env" /* exists if the cloud-config describes a cluster */
#define ASSEMBLE_NOTE                                                                                                  \
        "/run/faering/assemble.note" /* what it waits for, or why it has failed; empty once that is over */

/* Replaces the note with the two texts, joined. A failure is ignored, since the journal has the same. */
void assemble_write_note(const char *state, const char *reason);

/* Founds or joins the cluster, and waits for the other machines as long as it takes. The texts are those of the options. */
int assemble_machine(System *system, const Ui *ui, const char *machines, const char *token, Error *error);

/* One attempt to join. `voter` is an address or a name, perhaps with a port. It returns as command_join() does, and reports a success. */
int join_voter(System *system, const Ui *ui, const char *voter, const Token *token, const Newcomer *newcomer,
               JoinRetry *ret_retry, Error *error);
