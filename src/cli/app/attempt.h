#pragma once
/* Keeps the end of a deploy's output, so that colleagues can read why it has failed: "faering app versions --failed". */
#include "app/deploy/app.h"

/* From now on, all that the process prints is remembered. Returns false if that has begun already. */
bool attempt_begin(void);

/* Ends it for a command that has succeeded, or that is not worth a record. */
void attempt_forget(void);

/* Ends it, and stores the failure if the application exists. `version` is the one that was tried, or NULL. */
void attempt_record(const App *app, ChangeVerb verb, const Version *version, const Commit *commit);

/* Prints the application's failures. Returns the exit code. */
int attempts_print(const App *app, bool as_json);
