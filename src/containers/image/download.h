#pragma once
/* Files that ADD and import fetch. */
#include "base/error.h"
#include "base/str.h"

/* Fetches a URL into a new file in `folder`, with its time. `progress` is called now and then; below zero ends it. *ret_name: what the
 * URL calls it, "" when it does not say; the caller's. *ret_path: where it is; the caller's. Blocks. `blocklist`: see
 * ExchangeClient. */
int download_file(const char *url, const char *folder, const StringList *blocklist,
                  int (*progress)(void *userdata, uint64_t current, uint64_t total), void *userdata, char **ret_name,
                  char **ret_path, Error *error);
