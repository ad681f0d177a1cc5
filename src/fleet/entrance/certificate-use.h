#pragma once
/* Judges whether clients would take a chain from a server, if they trusted its last certificate. Dates are not looked at. */
#include <jansson.h>
#include <openssl/x509.h>

#include "base/error.h"

/*
 * -EINVAL with `error`: neither browsers nor programs with OpenSSL would. If only one of the two would not, the result is 0, and
 * `warning` says so; it may be NULL. `names` are the hosts of the first certificate. -ENOMEM.
 */
int certificate_check_use(STACK_OF(X509) * chain, const json_t *names, Error *warning, Error *error);
