#pragma once
/* What a command needs of the script, and what it cannot do through it. Pure. */
#include "os/caller.h"

/* Which session the command gets. ssh reads ahead, so input that a command would leave alone must not be passed. */
CallerSession script_choose_session(const Caller *caller);

/* Whether the command removes that machine, which cannot do this itself. */
bool script_removes_machine(const Caller *caller, const char *name, const char *address);

/* -EINVAL with `error`: an option or a variable would mean the server, and not the user's computer. */
int script_check_command(const Caller *caller, Error *error);

/* Writes the value of TZ that gives the caller's time. `knows_zone`: this machine has a file for its zone. */
void script_write_zone(const Caller *caller, bool knows_zone, Buffer *to);

/* A restored copy has the name of its cluster, but none of its voters' IDs. Both lists are parted by blanks. */
bool script_are_other_members(Slice known, Slice members);
