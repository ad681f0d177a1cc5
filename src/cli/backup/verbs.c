#include "cli/backup/backup.h"

#include <errno.h>

#include "cli/context/verbs.h"

#define PROGRAM "faering"

const Verb backup_verbs[] = {
        {"backup", "FILE",
         "save the cluster's state (keys and units, but no volumes) in an encrypted file; -: standard output",
         backup_verb_backup, "backup /srv/monday.backup", 0},
        {"restore", "FILE", "start a cluster on this machine with everything that a backup contains; -: standard input",
         backup_verb_restore, "restore /srv/monday.backup", 0},
        {0},
};

int backup_verb_main(const Verb *verb, int argc, char **argv) {
        int code = verb->run == backup_verb_restore ? context_refuse(PROGRAM " restore", argc, argv) : CLI_OK;

        return code ?: verb_run(verb_call(verb, PROGRAM, argc, argv), NULL);
}
