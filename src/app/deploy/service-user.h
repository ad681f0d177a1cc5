#pragma once
/* Finds the numbers of the user that a service runs as. A name means something only with the /etc/passwd of its image. */
#include "app/deploy/app.h"
#include "app/draft/owners.h"

/*
 * `work` is that of the service in the draft, and remembers the answer. *ret is unknown if the image does not tell, and
 * in a dry run, which may neither fetch an image nor create a container. 0 or UI_FAILED.
 */
int app_find_service_user(App *app, const Service *service, json_t *work, Owner *ret);
