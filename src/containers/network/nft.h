#pragma once
/* Commands for nftables, run by libnftables in the calling thread's network namespace. They block for milliseconds. */
#include <jansson.h>

#include "base/error.h"
#include "base/str.h"

/* All of `commands` in one transaction. -EIO with what nft says. */
int nft_apply(const char *commands, Error *error);

/* The same for commands that make a table or rewrite it in place. They fail if a chain or set of that table has another type
 * than they expect. Only then is the table deleted and made again, which can cost a connection: see
 * docs/decisions/network-rules.md. With `ipv6` there is a table of that name in both families. */
int nft_rewrite_table(const char *table, bool ipv6, const char *commands, Error *error);

/* The objects that a "list" command shows, with handles, and without the elements of sets. The caller owns the array.
 * NULL: nft refuses, for example because there is no such table. */
json_t *nft_list(const char *command);

/* The number of rules in that table of the family "ip". It asks the kernel directly, and is quick. */
int nft_count_rules(const char *table);

/* Adds the tables that have a chain at the input or forward hook of IPv4 or IPv6, each as "ip filter". -EINTR: the
 * rules have changed meanwhile. */
int nft_list_filtering_tables(StringList *tables);
