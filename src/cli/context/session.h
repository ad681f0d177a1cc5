#pragma once
/*
 * The script opens two ssh sessions for a command. The first is the link, and runs as root. The second has the user's input
 * and output, and only hands its descriptors to the first. So sudo is needed once.
 */
#include "os/caller.h"

enum { SESSION_STREAMS = 3 };

typedef struct ScriptSession {
        int socket;                   /* to the second session's process, which waits for the exit code */
        int streams[SESSION_STREAMS]; /* of that session */
} ScriptSession;

#define SCRIPT_SESSION_INIT ((ScriptSession){-1, {-1, -1, -1}})

void script_session_deinit(ScriptSession *session);

/* Has the script open the second session, and waits for it. */
int script_session_open(ScriptSession *session, CallerSession kind, Error *error);

/* Lets the second session end with this exit code. */
void script_session_end(const ScriptSession *session, int code);

/* The second session's side. Returns the command's exit code, or a negative errno with `error`. */
int script_session_attach(const char *name, Error *error);
