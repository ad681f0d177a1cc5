#pragma once
/*
 * The decoder for files with passwords and variables, as editors and shells save them. Marks, UTF-16 and line ends have
 * only one meaning, so they are undone. An invisible character could be meant, so it is reported and never dropped.
 * No message repeats any of the text. Pure.
 */
#include "base/buffer.h"
#include "base/error.h"
#include "base/str.h"

/* Appends the file as UTF-8, with LF for each line end, and without byte order marks at the beginning of lines. Other
 * encodings pass unchanged. -EINVAL with `error`: it has a NUL, or is cut off in the middle of UTF-16. */
int text_file_decode(Slice bytes, Buffer *to, Error *error);

typedef enum TextKind {
        TEXT_PASSWORD,      /* all of each line counts */
        TEXT_VARIABLES,     /* lines NAME=VALUE and comments; the syntax drops spaces and tabs around a value */
        TEXT_RAW_VARIABLES, /* the same, but values are taken as they stand */
} TextKind;

typedef enum Invisible {
        INVISIBLE_NONE,
        INVISIBLE_SPACE, /* a space or tab at an end of a value */
        INVISIBLE_OTHER, /* a character without width, or a special blank that is not between two words of a value */
} Invisible;

/* Finds the worst in a decoded text. `doubt` gets a sentence such as "line 2 has the invisible character U+00A0". */
Invisible text_file_find_invisible(Slice text, TextKind kind, Error *doubt);

/* Decodes a whole file as one password, without empty lines around it. The caller wipes and frees *ret. -EINVAL with
 * `error`, also for INVISIBLE_OTHER and for what is not UTF-8. With INVISIBLE_SPACE it succeeds, and sets `doubt`. */
int text_file_read_password(Slice bytes, char **ret, Error *doubt, Error *error);
