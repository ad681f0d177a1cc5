#pragma once
/* Finds the data that a service can write to, and which of it holds the files of a database. Pure; all return -ENOMEM. */
#include "app/model/version.h"

/* Appends a copy of `write`. */
int service_add_write(Service *service, const ServiceWrite *write);

/* Sets the writes and `may_overlap` by the service's container.json. The services that it has under volumes_from must have theirs. */
int service_find_writes(const Version *version, Service *service, const json_t *container);

/* Sets only the digest of its command. */
void service_note_command(Service *service, const json_t *container);

/* Whether it, or its image, is named like a tool that works on the files of a running database. */
bool service_is_database_helper(const Service *service);

/* For a version from before 0.5.0: takes all data of the service for writable, and for its own. */
int service_guess_writes(Service *service);

/* Whether these are the same files, or the one contains the other. */
bool writes_overlap(const char *a, const char *b);

/* Whether the service writes to files, and only to such that the other one writes to. */
bool service_writes_within(const Service *service, const Service *other);

/* Whether both services keep a database in the same files. */
bool services_share_database(const Service *a, const Service *b);

/* Whether all its containers see the files of one known database. Each has unnamed volumes of its own. */
bool service_has_common_database(const Service *service);
