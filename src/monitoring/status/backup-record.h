#pragma once
/* The note in the store by which "faering status" sees that regular backups fail or have stopped (docs/formats/backup.md). */
#include <jansson.h>

#include "cluster/rules/system.h"

#define BACKUP_RECORD_KEY "/_faering/backup"

/* -EBADMSG, or -ENOTSUP for a later version, with `error`. */
int backup_record_parse(const char *text, json_t **ret, Error *error);

/* *ret NULL: no regular backup was ever tried. It needs no majority. */
int backup_record_read(System *system, json_t **ret, Error *error);

typedef struct BackupAttempt {
        const char *machine;
        int64_t time, every; /* seconds */
        const char *failure; /* NULL: the backup was made */
} BackupAttempt;

int backup_record_write(System *system, const BackupAttempt *attempt, Error *error);
