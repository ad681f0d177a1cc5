#pragma once
/*
 * The command of a deploy key runs in a tree of its own (cli/gate/service/jail.h). It has no /proc there, it cannot start a program,
 * and libarchive is loaded already. Its files have no owners of their own, so they are sent as root's.
 */
#include <stdbool.h>

/* Whether this process is such a command. */
extern bool process_is_confined;
