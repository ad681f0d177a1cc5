#pragma once
/* Turns the output of a failed run of dehydrated into a reason for people. Pure. */
#include "base/buffer.h"

/* Whether the server has only refused a nonce, so that the next attempt may follow at once (RFC 8555, section 6.5). */
bool acme_failure_is_passing(const char *output);

/* Appends one line of ASCII, without a full stop. `addresses` are those of the entrance's machines. */
void acme_explain_failure(const char *output, const StringList *addresses, Buffer *to);
