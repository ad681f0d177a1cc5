#pragma once
/*
 * The receiving side of a copy or a transfer. A request has "volumes", which fleet has checked, and for a transfer also
 * "transfer", "generation" and "asked". Its "step" is one of these:
 *
 *   open     begins or resumes. The answer has a "token" for the other steps; "base", the ID under which the sender may have
 *            an index of what is here; "empty"; "hasBasis"; and "room". Or it has "complete": this attempt has ended before.
 *   rsync    the connection becomes rsync's
 *   problem  answers with what has ended rsync on this side, if anything has
 *   sync     writes what has come to the disk
 *   commit   the same, and makes it a copy or whole volumes. The answer has the ID of the "copy"
 */
#include "data/copier/job.h"

/* All steps but rsync. `from` is the sender's name. The answer is the caller's. */
int intake_answer(Job *job, const char *from, json_t *request, json_t **ret, Error *error);

/* The step rsync, on standard input and output. After it, the process can no longer write to this machine's files. */
int intake_receive(Job *job, json_t *request, Error *error);

/* For a transfer of the job's stored "copy" to this very machine, with a request "open". 1: the ready trees have become
 * whole volumes, and no step is left. 0: the files must be sent. */
int intake_take_ready(Job *job, json_t *request, Error *error);
