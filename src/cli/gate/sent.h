#pragma once
/*
 * A deploy that comes from the script has no archive. The child without fleet first collects the project's files from the
 * caller, and the command then finds them below GATE_PROJECT, under the paths that they have there.
 */
#include <jansson.h>

#include "cli/gate/command.h"

/* The variables that the cluster stores for the command's application. It talks to fleet, and leaves no connection open. */
int gate_sent_load_stored(const DeployKey *key, const GateCommand *command, json_t **ret, Error *error);

/* Needs a caller, whose stage is a mirror at GATE_PROJECT. Returns the exit code. */
int gate_sent_collect(const DeployKey *key, const GateCommand *command, json_t *stored);

/* In the command's process: enters the user's folder, and gives the words with the user's paths and variables. */
int gate_sent_enter(const GateCommand *command, StringList *words, Error *error);
