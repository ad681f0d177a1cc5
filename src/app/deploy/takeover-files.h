#pragma once
/* Copies files from one container engine into a new volume of another, or of the same. */
#include "app/deploy/takeover-sites.h"

/* Where the copy's "mounts" put their sources. What lies there becomes the volume. */
#define TAKEOVER_PLACE "/.takeover"

/*
 * `copy` has the "mounts" on the site, "what" for the progress, and the "body" that creates the volume on the
 * machine. An earlier volume of that name is deleted. 0 once all is on the machine's disk, or UI_FAILED.
 */
int takeover_send_volume(App *app, const json_t *site, const json_t *copy, const char *machine);
