#pragma once
/*
 * The logs of applications' containers that were removed (docs/formats/containers.md). Each is a directory that
 * log-read.h can read. The engine adds and prunes them, and fleet reads them. All functions block.
 */
#include "base/clock.h"
#include "base/error.h"

#define KEPT_LOGS_FOLDER "kept-logs" /* in the engine's state directory */

enum {
        KEPT_LOGS_EACH_COUNT = 10, /* for each name of a container */
        KEPT_LOGS_EACH_BYTES = 24 << 20,
        KEPT_LOGS_ALL_BYTES = 256 << 20,
        KEPT_LOGS_DAYS = 30,
};

typedef struct KeptLog {
        WallUsec created;      /* the container */
        const char *container; /* its name; borrowed */
} KeptLog;

/* Reads the name of a directory in the folder. The names sort by time. False: it is not that of a log. */
bool kept_log_parse(const char *name, KeptLog *ret);

/* Links the newest parts of the log in `directory`, as far as one name has room. A container without a log leaves an
 * empty directory. */
int kept_logs_add(const char *folder, const KeptLog *log, const char *directory, Error *error);

/* Removes the oldest logs beyond the limits. */
void kept_logs_prune(const char *folder, WallUsec now);
