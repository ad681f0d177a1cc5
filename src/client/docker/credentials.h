#pragma once
/* Names and passwords at registries, as docker keeps them: in ~/.docker/config.json ($DOCKER_CONFIG/config.json), or with the helper programs
 * that this file names. */
#include <jansson.h>

#include "base/error.h"

/* Each `registry` is a result of docker_config_key(). */

/* {"username":…,"password":…,"serveraddress":…} or {"identitytoken":…,"serveraddress":…}; an empty object: none are kept. A new reference. */
json_t *credentials_get(const char *registry);

/* The header that tells the engine, with its line end; the caller frees. NULL without memory. */
char *credentials_header(const char *image);

/* The same for a build, which may pull from every registry that is known. */
char *credentials_header_of_all(void);

/* Errors with `error`. *ret_plain: the password lies readable in the file. */
int credentials_store(const char *registry, const char *user, const char *password, const char *token, bool *ret_plain,
                      Error *error);

/* 1: there were none. */
int credentials_forget(const char *registry, Error *error);
