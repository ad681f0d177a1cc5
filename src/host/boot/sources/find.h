#pragma once
/* Finds the datasource of this machine by itself: what identify_cloud() needs, and what follows from it. */
#include "host/boot/config/identify.h"
#include "host/boot/sources/datasource.h"

/* The UUID of this machine's firmware, or "" in a container and where there is none; `facts` as below. The caller frees it. */
char *find_machine_uuid(const char *facts);

enum { FIND_DRIVE = 1 }; /* a drive has the user-data, and the unit for that drive applies it */

/*
 * Adds the datasource that this machine has, if any, and appends to `why` what was looked at. Only local files are read.
 *
 * `facts` (NULL: this machine) is a folder with the files of /sys/class/dmi/id, "cmdline", a folder "labels" and, in a
 * container, a file "container"; `url` (NULL: the cloud's own) is where the metadata service is. Tests give both, so that they never
 * ask a real cloud. What the command line says of the machine goes to `known`. FIND_DRIVE; -EINVAL with `error`.
 */
int find_datasource(const char *facts, const char *url, DatasourceList *list, Metadata *known, Buffer *why,
                    Error *error);
