#pragma once
/* Docker's config.json, in $DOCKER_CONFIG or ~/.docker: reading and writing it, and what its entries mean. */
#include <jansson.h>

#include "base/error.h"
#include "base/str.h"

/* What docker calls Docker Hub there. */
#define DOCKER_CONFIG_HUB "https://index.docker.io/v1/"

/* An absent or empty file is an empty object. */
int docker_config_read(json_t **ret, Error *error);

/* The same for commands that can go on without the file: warns once, and gives an empty object. */
json_t *docker_config_read_or_warn(void);

/* Follows a symbolic link, and keeps the file's owner. */
int docker_config_write(const json_t *config, Error *error);

/* The functions below are pure. A `key` is a result of docker_config_key(). */

/* The name under which Docker keeps the log-in for a host or URL: DOCKER_CONFIG_HUB, or HOST[:PORT]. NULL without memory. */
char *docker_config_key(const char *address);

/* Whether an entry of "auths" with this name is for that registry. */
bool docker_config_is_for(const char *name, const char *key);

/* NAME of docker-credential-NAME, borrowed; "": the file itself has the log-in. `key` "": the default one. */
const char *docker_config_helper(const json_t *config, const char *key);

/* The log-in in the form of X-Registry-Auth, without "serveraddress"; an empty object if there is none. -EBADMSG. */
int docker_config_login(const json_t *config, const char *key, json_t **ret, Error *error);

/* Adds NAME=VALUE, in upper and lower case, for the "proxies" of the engine at `endpoint` (NULL: the default one). A name
 * that `variables` has already stays as it is. -ENOMEM. */
int docker_config_add_proxies(const json_t *config, const char *endpoint, StringList *variables);
