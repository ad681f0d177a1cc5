#pragma once
/* Reads the log-ins that clients send: X-Registry-Auth, X-Registry-Config and the body of POST /auth. Pure. */
#include <jansson.h>

#include "containers/image/registry.h"

#define LOGIN_HOST_MAX 256

/* A new object with the same fields, named in lower case. Go reads names in any case, and Docker's library for Python
 * sends "Username". NULL: `login` is no object. */
json_t *login_normalize(json_t *login);

/* The registry that an address such as "https://host:5000/v1/" means. Docker Hub's names, and "", give "docker.io". */
void login_host(const char *address, char ret[static LOGIN_HOST_MAX]);

/* The same for X-Registry-Config, whose keys may be URLs: the result has hosts as keys. The key that Docker itself would
 * write goes before others for the same host. */
json_t *login_normalize_all(json_t *logins);

/* Its "username" and "password", "identitytoken" or "registrytoken"; borrowed. Takes NULL. */
RegistryOptions login_credentials(const json_t *login);

/* Copies these four, for a job that outlives the request. Empty ones count as none. `strings` owns the copies. -ENOMEM. */
int login_copy_credentials(const RegistryOptions *from, RegistryOptions *ret, StringList *strings);
