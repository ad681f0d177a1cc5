#pragma once
/* Turns the output of a failed run of dehydrated or lego into a reason for people, and a time to wait. Pure. */
#include <jansson.h>

#include "base/buffer.h"

/* Whether the server has only refused a nonce, so that the next attempt may follow at once (RFC 8555, section 6.5). */
bool acme_failure_is_passing(const char *output);

/* Appends one line of ASCII, without a full stop. `addresses` are those of the entrance's machines. */
void acme_explain_failure(const char *output, const StringList *addresses, Buffer *to);

/* The same for lego. Nothing of the values of `variables` appears in the line. */
void acme_explain_lego_failure(const char *output, const json_t *variables, Buffer *to);

typedef struct AcmeWait {
        int64_t seconds; /* 0: the server has not asked for one */
        bool is_for_all; /* it is not about this order's names alone */
} AcmeWait;

/* The wait that came with an answer 429 or 503. `now` is in seconds since 1970. */
AcmeWait acme_find_wait(const char *output, int64_t now);

/* The seconds that lego is sleeping for Retry-After, if they are too many to hold up other orders. Otherwise 0. */
int64_t acme_find_long_sleep(const char *output);
