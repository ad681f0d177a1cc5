#pragma once
/* Brings images to their machines before a command stops anything. Functions return 0, or UI_FAILED after they have said why. */
#include "app/deploy/app.h"

/* For a switch to that version: each machine that is on gets the images that change for its instances. With `checks_all`,
 * an image that no instance has a machine for is fetched by the first of app_list_builders(). Sets
 * `image_holders`. */
int app_supply_version(App *app, const Version *version, bool checks_all);

/* Each of `moves` has a "unit", and in "to" the ID of its next machine. With "withGroup", the services beside it that
 * share a machine go there, too. Only the services of applications that run count. */
int app_supply_moves(FleetClient *fleet, const Ui *ui, const json_t *moves);
