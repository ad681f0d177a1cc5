#pragma once
/*
 * A command that the script runs over ssh has a caller: the user's computer. Paths, variables and git then mean that computer.
 * user-file.h reads its files, and caller-output.h writes them. This file has all else that a command knows of it.
 */
#include "base/buffer.h"
#include "base/error.h"

/* sshd may not notice for hours that a computer has vanished. Meanwhile its command would keep its files and its lock. */
enum { CALLER_SILENCE_MSEC = 5 * 60 * 1000 };

/* What the command's own ssh session carries. */
typedef enum CallerSession {
        CALLER_OUTPUT,   /* no input */
        CALLER_INPUT,    /* also standard input */
        CALLER_TERMINAL, /* all three streams as one terminal */
} CallerSession;

/* Zeroed is empty. The texts are borrowed from the greeting, and are "" if it lacks them. */
typedef struct Caller {
        const char *folder, *home, *user, *host;
        const char *context;       /* the name that the user has given this cluster */
        const char *cluster;       /* that its context is for; "": it does not know yet */
        const char *members;       /* the IDs of that cluster's voters at the last command, parted by blanks */
        const char *zone, *offset; /* of its clock, such as "Europe/Oslo" and "+0100" */
        bool is_terminal[3];       /* standard input, output and errors */
        bool has_one_output;       /* the last two are the same file */
        bool has_no_other_voter;
        unsigned short rows, columns;
        StringList words;       /* the command line */
        StringList settings;    /* NAME=VALUE of the variables that steer the command itself, such as TERM */
        StringList withheld;    /* the names of such variables that the script does not send */
        StringList offered;     /* the names of the variables that it would send */
        StringList environment; /* NAME=VALUE for a Compose project: HOME, COMPOSE_*, and those that were asked for */
        Error lost_variable;    /* why one that was needed has not arrived; an empty text: all have */
        CallerSession session;
        char *refused;                          /* the last path that the script has refused to send, or NULL */
        void (*tell_of_wait)(const char *path); /* hears of files that take long to arrive; may be NULL */
} Caller;

/* Fills the zeroed `caller` from the answer to "hello". Pure. -EBADMSG, -ENOMEM. */
int caller_parse(Slice greeting, Caller *caller);
void caller_deinit(Caller *caller);

/* Greets the script on these borrowed descriptors. From then on this process has a caller. */
int caller_open(int input, int output, Error *error);

/* NULL: the command runs where it was typed. */
Caller *caller_get(void);

/* The script may now be asked for the variables that this remark names. */
void caller_note_offers(Slice names);

/* The user's value of a variable, or NULL. Without a caller, this is getenv(). */
const char *caller_variable(const char *name);

/* Notes that the variable could not be asked for. */
void caller_lose_variable(const char *name);

/* -EIO with `error`: caller_variable() has returned NULL for one that may be set. A service would silently get another value. */
int caller_check_variables(Error *error);

/* Where ssh gives the command no terminal of its own, the user's terminal must stop its echo itself. */
void caller_set_echo(bool echoes);

/* Makes this port of 127.0.0.1 reachable at the same port of the caller. */
int caller_forward(uint16_t port, Error *error);

/* If the script has refused a path, says in `error` how the user allows it, and returns true. */
bool caller_explain_refusal(Error *error);
