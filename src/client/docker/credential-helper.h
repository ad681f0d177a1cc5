#pragma once
/*
 * Runs docker-credential-NAME as Docker does: from $PATH, with our environment, directory and standard error, and without
 * a time limit, since it may ask its user for a passphrase.
 */
#include <jansson.h>

#include "base/error.h"

enum { CREDENTIAL_HELPER_HAS_NONE = 1 };

/* `action`: "get", "store", "erase" or "list". `ret` may be NULL; with result 0 it gets the JSON object that the program
 * has printed. CREDENTIAL_HELPER_HAS_NONE: it has no such log-in. */
int credential_helper_ask(const char *name, const char *action, const char *input, json_t **ret, Error *error);
