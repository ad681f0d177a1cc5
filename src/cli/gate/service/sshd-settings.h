#pragma once
/* Our settings for sshd, and whether they hold. Pure. */
#include "base/error.h"
#include "base/str.h"

/* The text of the drop-in, which the caller frees. `program` is the path of faering-gate. NULL without memory. */
char *sshd_settings_write(const char *program);

/* Compares that text with what "sshd -T" prints for the user of deploy keys. -EPERM with `error`. */
int sshd_settings_check(const char *drop_in, Slice effective, Error *error);

/* Whether the output of "sshd -T" has that line, in any case of letters. */
bool sshd_settings_have(Slice effective, Slice line);
