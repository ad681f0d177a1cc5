#pragma once
/* The contents and paths of write_files. */
#include "base/buffer.h"
#include "base/error.h"
#include "base/str.h"

#define CONTENT_MAX ((size_t)16 * 1024 * 1024) /* of one file, decoded */

/* Appends the content: encoding "" as it is; b64, base64; gz, gzip; gz+b64 and so on. -EINVAL: unknown encoding or no
 * base64; -EBADMSG: no gzip; -EMSGSIZE. */
int content_decode(Slice content, Slice encoding, Buffer *to, Error *error);

/* The same with the encoding in any case, as cloud-init takes it. */
int content_decode_loosely(Slice content, Slice encoding, Buffer *to, Error *error);

/* Appends the text, decoded if it is base64: some clouds and people encode what others send as it is. What begins as a user-data
 * does is taken as it stands. */
int content_decode_maybe(Slice text, Buffer *to);

/* An absolute path without "//", "." and "..", as from "/"; the caller frees it. NULL: no memory. */
char *path_clean(Slice path);

/* "0644", "644": base 8, at most 07777. Empty: 0644. -EINVAL. */
int permissions_parse(Slice text, mode_t *ret);
