#pragma once
/* A public SSH key in the form of RFC 4716, in which PuTTYgen and "ssh-keygen -e" save it. Pure. */
#include "base/buffer.h"
#include "base/error.h"

#define KEY_BLOCK_BEGIN "---- BEGIN SSH2 PUBLIC KEY ----"
#define KEY_BLOCK_END "---- END SSH2 PUBLIC KEY ----"

/*
 * `lines` are those between the two markers. Appends the key as a line of authorized_keys, without a line end.
 * -EINVAL with `error`.
 */
int key_block_convert(Slice lines, Buffer *to, Error *error);
