#pragma once
/* Text from disks and servers, made safe for a terminal. Pure. */
#include "base/str.h"

/* Overwrites control characters, marks of writing direction and invalid UTF-8 with '?'. Returns `text`. */
char *printable(char *text);

/* Shortens valid UTF-8 to `width` characters, at least 3, of which the last are then "...". Returns `text`. */
char *printable_cut(char *text, size_t width);
