#pragma once
/* Docker's daemon.json, as far as its keys have a meaning here. Flags and variables count more. Keys for registries are
 * read at each transfer (image/registry-config.h). */
#include "containers/settings.h"

/* Fills in what `settings` do not say yet. Keys without effect are logged. An absent or damaged file is an error only
 * when --config-file names it: the default one may be dockerd's. */
int daemon_file_read(ContainersSettings *settings, Error *error);

/* Makes the flags and the file count for all transfers, and logs an entry that is not valid. Borrows `settings` for good. */
void daemon_file_use_registries(const ContainersSettings *settings);
