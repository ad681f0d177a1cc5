#pragma once
/* What the holder of a deploy key may type after "ssh faering-deploy@MACHINE". */
#include "app/model/deploy-key.h"
#include "base/deploy-keys.h"

/* Where a command finds the unpacked archive. It is its working directory, and nothing but the archive is there. */
#define GATE_PROJECT DEPLOY_KEY_ARCHIVE

/* The login shell puts these before what it has got from the script: its cluster, its voters' IDs, and the words. */
#define GATE_SCRIPT_WORDS "script run"

enum { GATE_COMMAND_MAX = 32768 }; /* bytes */

/* Zeroed is empty. */
typedef struct GateCommand {
        StringList words;  /* the verb, options of the list in their long form, "--", the application, and arguments */
        char *application; /* NULL with `help` */
        char *help;        /* NULL, or what to print in place of running a verb */
        char *cluster, *members; /* as the script's context knows them; NULL without the script */
        bool changes;            /* it must go on to its end, also if the connection is lost */
        bool takes_archive;
        bool is_from_script; /* its words were typed as in the manual, and the sender speaks the script's link */
        bool is_named;       /* such a deploy has named its application */
} GateCommand;

void gate_command_deinit(GateCommand *command);
#define _cleanup_gate_command_ _cleanup_(gate_command_deinit)

/* Fills the zeroed `command`. Pure. With `error`: -EINVAL for a mistake, and -EPERM for what the key may not do. -ENOMEM. */
int gate_command_parse(const char *text, const DeployKey *key, GateCommand *command, Error *error);

/* ---- command-run.c. Each function talks to this machine's fleet, and leaves no connection open ---- */

struct Ticket;

/* -ENOKEY with `error` if the key is for previews, and the command names an application that is not one of its own. */
int gate_command_confirm(const DeployKey *key, const GateCommand *command, Error *error);

/* A deploy takes its place in the application's queue before its archive arrives. Other commands leave `ticket` zeroed. */
int gate_command_enqueue(const DeployKey *key, const GateCommand *command, struct Ticket *ticket, Error *error);

/* Waits until no earlier command is in the queue. Returns the exit code. */
int gate_command_await(const DeployKey *key, const GateCommand *command, struct Ticket *ticket);

/* Runs it in this process, within the key's reach. Returns the exit code. */
int gate_command_run(const DeployKey *key, const GateCommand *command, struct Ticket *ticket);

/* Removes the previews that have expired, with full access. Returns the exit code. */
int gate_expire(void);
