#pragma once
/*
 * A deploy that comes from the script has no archive. The child without fleet first collects the project's files from the
 * caller, and the command then finds them below GATE_PROJECT, under the paths that they have there.
 */
#include <jansson.h>

#include "app/deploy/editions.h"
#include "cli/gate/command.h"

/* What the cluster has for the command's application, and what decides which files and variables its project uses. Zeroed is empty. */
typedef struct GateStored {
        json_t *variables;
        Editions editions;
} GateStored;

void gate_stored_deinit(GateStored *stored);

/* It talks to fleet, and leaves no connection open. */
int gate_sent_load_stored(const DeployKey *key, const GateCommand *command, GateStored *stored, Error *error);

/* Needs a caller, whose stage is a mirror at GATE_PROJECT. Returns the exit code. */
int gate_sent_collect(const DeployKey *key, const GateCommand *command, GateStored *stored);

/* In the command's process: enters the user's folder, and gives the words with the user's paths and variables. */
int gate_sent_enter(const GateCommand *command, StringList *words, Error *error);
