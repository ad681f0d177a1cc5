#pragma once
/* What a message of restic means. Version 0.14 has one exit code for all failures, so its words must do. Pure. */
#include <stdbool.h>
#include <string.h>

/* A REST or S3 server forbids the removal of a snapshot. A file's permissions do not count: they are rather a mistake. */
static inline bool restic_says_refused(const char *text) {
        return strstr(text, "Remove(<snapshot/") && (strstr(text, "403 Forbidden") || strstr(text, "Access Denied") ||
                                                     strstr(text, "is not authorized to perform"));
}

/* Another restic has the repository for itself, or is in the way of one that wants that. */
static inline bool restic_says_locked(const char *text) {
        return strstr(text, "repository is already locked");
}

/* It has run, and has objected to what it found. Later versions have other exit codes for locks, passwords and signals. */
static inline bool restic_says_errors(const char *text) {
        return strstr(text, "failed with 1:") && !strstr(text, "unable to create lock") && !restic_says_locked(text) &&
               !strstr(text, "no space left");
}
