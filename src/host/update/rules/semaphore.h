#pragma once
/* locksmith's semaphore, a JSON document: docs/formats/update-records.md. Unknown fields are kept. */
#include <jansson.h>

#include "base/str.h"

enum { SEMAPHORE_CHANGED, SEMAPHORE_UNCHANGED, SEMAPHORE_FULL };

/* A new reference; NULL: it is not a semaphore. Empty text is a free semaphore for one holder. */
json_t *semaphore_parse(Slice text);

/* One of the outcomes above, or -ENOMEM. */
int semaphore_take(json_t *semaphore, const char *id, const char *name);
int semaphore_release(json_t *semaphore, const char *id);

/* Borrowed. NULL behind the last holder. */
const char *semaphore_holder(const json_t *semaphore, size_t i);

/* The holder's host name, or its ID if that is not known. Borrowed. */
const char *semaphore_name(const json_t *semaphore, const char *id);
