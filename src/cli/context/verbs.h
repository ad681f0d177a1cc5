#pragma once
/* "faering context": the clusters that this computer can manage. */
#include "cli/verb.h"
#include "client/context/context.h"

extern const Verb context_verbs[];

int context_group_main(const char *program, int argc, char **argv);
