#pragma once
/* Commands for nftables, run by libnftables in the calling thread's network namespace. They block for milliseconds. */
#include <jansson.h>

#include "base/error.h"
#include "base/str.h"

/* All of `commands` in one transaction. -EIO with what nft says. */
int nft_apply(const char *commands, Error *error);

/* The objects that a "list" command shows, with handles, and without the elements of sets. The caller owns the array.
 * NULL: nft refuses, for example because there is no such table. */
json_t *nft_list(const char *command);

/* Adds the tables that have a chain at the input or forward hook of IPv4 or IPv6, each as "ip filter". -EINTR: the
 * rules have changed meanwhile. */
int nft_list_filtering_tables(StringList *tables);
