#pragma once
/* How large a bundle may be. With these numbers its sealed form fits into one value of the store. */
#include <stddef.h>

#define BUNDLE_BYTES_MAX ((size_t)4 << 20)      /* of all files' contents */
#define BUNDLE_NAME_BYTES_MAX ((size_t)2 << 20) /* of all paths and links' targets */
enum { BUNDLE_ENTRIES_MAX = 10000, BUNDLE_PATH_MAX = 2048, BUNDLE_NAME_MAX = 200 };

#define BUNDLE_LIMITS_TEXT "a bundle holds at most 4 MiB in 10,000 files and directories"
