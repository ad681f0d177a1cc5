#pragma once
/*
 * Lays out the screens of --help. The width is fixed, so a screen is the same on a terminal and in a pipe, from which
 * tools/manual.py reads it. A lack of memory shows in buffer_failed(). Pure.
 */
#include "base/buffer.h"

enum { HELP_COLUMNS = 80 };

/* Appends the text as whole lines, each with `indent` blanks in front. */
void help_wrap(Buffer *to, size_t indent, const char *text);

/* Finds the column for the descriptions of a list: call it for each term, and begin with a `column` of 0. */
size_t help_widen(size_t column, const char *term);

/* Appends a term of a list, and its description from `column` on. A term that is too wide gets a line of its own. */
void help_row(Buffer *to, size_t column, const char *term, const char *description);

/* Appends the beginning of a screen: the line "Usage: …", an empty line, and the paragraph `about`. */
void help_begin(Buffer *to, const char *about, const char *usage, ...) _printf_(3, 4);
