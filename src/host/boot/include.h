#pragma once
/* #include: user-data that only says where more of it is. */
#include "host/boot/sources/fetch.h"

#define INCLUDE_DEPTH_MAX 8

/*
 * Fetches what the lines below #include name, also in parts of a message, and appends all of it as one message of several
 * parts, in order; nothing when there is no #include. One URL that does not answer is told in `problems`, and the rest counts.
 * `warnings` gets what is not carried out.
 */
int include_expand(Slice user_data, Fetch *fetch, Buffer *to, StringList *problems, StringList *warnings, Error *error);
