#pragma once
/*
 * What a plan does once for each instance: it names each such step, and decides by the record of earlier boots
 * (record.h) whether the step is due. plan->record becomes the record that this run starts with.
 */
#include "host/boot/config/planner.h"

/* Whether earlier boots have left anything of the section to do. */
bool once_is_open(const Planner *planner, const char *section);

/*
 * Names a step of planner->section by what it changes, and enters it into plan->record. *ret, which the caller frees, is the
 * name if the step is due, and NULL if it is not. `harmless`: doing it twice loses nothing. -ENOMEM.
 */
int once_claim(Planner *planner, const char *subject, bool harmless, char **ret);

/* The same for commands, which are named by a digest of their text, since that may be long and secret. */
int once_claim_text(Planner *planner, Slice text, char **ret);

/* Names the steps from `first` on that are done once: all of them if `all`, and else those that append to a file. */
int once_claim_steps(Planner *planner, size_t first, bool all);

/* Records it if the step gives a user only some of the SSH keys. The step is then due once more when all can be read. */
int once_track_keys(Planner *planner, Step *step);

/* Whether an earlier boot has done the step, which stays in the plan until once_finish(). */
bool once_is_done(const Step *step);

/* Keeps planner->section open, since something of it could not be planned. */
int once_keep_open(Planner *planner);

/* At the end: removes the steps that earlier boots have done, and takes over what they have recorded. */
int once_finish(Planner *planner);
