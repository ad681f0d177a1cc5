#pragma once
/*
 * Calls the units of applications by the names in their Compose files: "web of shop" for shop-web@1.service. Anybody may
 * give a unit such a name, so only those of known services are renamed. A list has these as "APPLICATION/SERVICE".
 */
#include "base/str.h"

/* Adds the service unless the list has it. -ENOMEM. */
int service_names_add(StringList *services, const char *application, const char *service);

/* A copy of the text with the units renamed, except in quotes and paths. NULL without memory. */
char *service_names_apply(const StringList *services, const char *text);
