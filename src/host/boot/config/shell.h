#pragma once
/* Text for /bin/sh, made of what a cloud-config says. */
#include "base/encode.h"
#include "host/boot/config/node.h"

/* Appends a line that calls `command` with each of the words as one argument. */
int shell_add_call(const char *command, const Slice *words, size_t length, Buffer *to);

/*
 * Appends the commands of a list, one a line, as cloud-init has them: a text is a line for the shell, a list is one command
 * with its arguments. *ret_length counts them. -EINVAL with `error`, which names the line: something else stands there.
 */
int shell_add_commands(const ConfigNode *list, const char *key, Buffer *to, size_t *ret_length, Error *error);
