#pragma once
/* The members of `docker info` that tell how registries are reached. Pure. */
#include <jansson.h>

#include "containers/image/registry-config.h"

/* An object with RegistryConfig, HttpProxy, HttpsProxy and NoProxy. Passwords are masked. NULL without memory. */
json_t *info_registries(const RegistryConfig *config);
