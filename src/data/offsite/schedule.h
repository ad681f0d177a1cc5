#pragma once
/* When the next check of the repository is due, and which part of the data it reads. Pure. */
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* restic chooses a pack's part by the first byte of its name. */
enum { OFFSITE_PARTS_MAX = 256 };

/* A time that is further ahead than this is of a clock that was wrong. */
enum { OFFSITE_SKEW_SEC = 300 };

typedef struct CheckPart {
        unsigned number, count; /* from 1 to `count` */
} CheckPart;

/* The settings, with the defaults for those that lack them. */
int64_t offsite_check_every(const json_t *settings);
unsigned offsite_check_parts(const json_t *settings);

/* `check` is that member of the voter's note. Whether a check has ended since the last request for one. */
bool offsite_check_has_answered(const json_t *request, const json_t *check);

/* In seconds since 1970. */
int64_t offsite_check_due(const json_t *settings, const json_t *request, const json_t *check, int64_t now);

/* The parts follow each other, and none is left before it has passed. */
CheckPart offsite_check_part(const json_t *settings, const json_t *check);
