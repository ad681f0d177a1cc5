#pragma once
/*
 * Streams an archive from or to a machine, through fleet's route copy-archive (docs/formats/copies.md). `machine` is an
 * ID, and `request` the body. `name` is what people call the file. All return 0, or the exit code after saying why.
 */
#include "cli/fleet-group.h"

/* For a request that has only an answer, which is the caller's. */
int archive_ask(FleetGroup *group, const char *machine, const json_t *request, json_t **ret_result);

/* In place of a descriptor: the target that caller_output_begin() has named. */
enum { ARCHIVE_TO_CALLER = -2 };

/* Fails unless the machine has said that the archive is complete. */
int archive_download(FleetGroup *group, const char *machine, const json_t *request, int fd, const char *name);

/* Sends `fd` to its end. The machine's answer in `ret_result` is the caller's. */
int archive_upload(FleetGroup *group, const char *machine, const json_t *request, int fd, const char *name,
                   json_t **ret_result);
