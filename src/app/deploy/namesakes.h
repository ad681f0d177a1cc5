#pragma once
/* The names that an application shares with others in a network, as two databases that are both called "db". */
#include "app/deploy/app.h"

/*
 * Adds the names of a service of the application `owner` to `foreign_names`. A container_name that listings show belongs to
 * no network, and is a key by itself. -ENOMEM.
 */
int namesakes_note(App *app, const Service *service, const char *owner);

void namesakes_warn(const App *app, const Version *version);
