#pragma once
/* The verbs of "faering context" for the script, which runs commands here from a computer without the program. */
#include "cli/verb.h"

/* Runs a whole command line. Only main() knows all commands. */
typedef int ScriptRunner(int argc, char **argv);
void script_set_runner(ScriptRunner *runner);

/* Prints a shell script that installs the script. Returns the exit code. */
int script_print_installer(const char *program);

/* Writes the request that names the other voters, without its plus. It stays empty on a machine without a cluster. */
void script_name_voters(Buffer *request);

int script_verb_print(void *group, VerbCall *call);
int script_verb_serve(void *group, VerbCall *call);
int script_verb_attach(void *group, VerbCall *call);
