#pragma once
/* The verbs of "faering context" for the script, which runs commands here from a computer without the program. */
#include "cli/verb.h"

/* Runs a whole command line. Only main() knows all commands. */
typedef int ScriptRunner(int argc, char **argv);
void script_set_runner(ScriptRunner *runner);

/* Prints a shell script that installs the script. Returns the exit code. */
int script_print_installer(const char *program);

/* -EXDEV with `error` if a context that knows this cluster's name and these voters' IDs is not for this machine. */
int script_check_cluster(const char *cluster, const char *members, Error *error);

/* Adds the requests that tell a context about the cluster, without their plus. A machine without a cluster has none. */
void script_describe_cluster(StringList *requests);

int script_verb_print(void *group, VerbCall *call);
int script_verb_serve(void *group, VerbCall *call);
int script_verb_attach(void *group, VerbCall *call);
