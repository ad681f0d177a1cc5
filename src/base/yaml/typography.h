#pragma once
/*
 * What editors, web pages and other systems leave in a YAML text: characters that look right and are not. People see a line
 * that is fine, so a message has to name the character.
 */
#include "base/str.h"

/* The first byte that cannot be UTF-8, or -1. */
ssize_t typography_find_invalid(Slice text);

/* What is odd about one line that YAML would not read, or NULL: a tab as indentation, a no-break space, a typographic quote
 * or dash where YAML has signs of its own. Static. */
const char *typography_explain_line(Slice line);

/* The same of a value or key that was read as plain text: its beginning looked like a sign of YAML. */
const char *typography_explain_plain(Slice text);
