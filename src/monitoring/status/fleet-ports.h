#pragma once
/* Tells a member whose store has died from one that is off. */
#include <jansson.h>

/*
 * `cluster` is that member of the facts. Each of its machines whose store's port is closed gets "fleetListens" if fleet's port
 * there takes a connection. This takes half a second at most. -ENOMEM.
 */
int fleet_ports_knock(json_t *cluster);
