#pragma once
/* What Faering calls the commands that people know from Compose, Swarm, kubectl, Kamal and Heroku. Pure. */
#include "base/buffer.h"

enum { HINTS_MAX = 3 };

/*
 * Appends the commands for a word that was typed after `program`, such as "faering app". Each is in quotes, with "or"
 * between them. Returns false if the table does not have the word for that program.
 */
bool hints_find(const char *program, const char *word, Buffer *commands);
