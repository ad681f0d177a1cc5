#pragma once
/* The value of --chmod: an octal number, or clauses as chmod(1) takes them, such as "u+x,go=rX". Pure. */
#include <sys/types.h>

/* `mode`: a file's, with its type. *ret: the rights that it gets. -EINVAL: `text` is no mode. */
int mode_apply(const char *text, mode_t mode, mode_t *ret);
