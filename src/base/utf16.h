#pragma once
/* Text files that PowerShell or Notepad have saved as UTF-16. */
#include "base/buffer.h"
#include "base/error.h"

/* Appends the file as UTF-8 if it is UTF-16, which begins with its mark or with a character of ASCII, and otherwise as it
 * is. A byte order mark stays. Half a surrogate pair becomes invalid UTF-8. -EINVAL with `error`. */
int utf16_decode_file(Slice bytes, Buffer *to, Error *error);
