#pragma once
/* The address at which other machines most likely reach this one. Nothing is sent to find it. */
#include "base/own-units.h"
#include "net/url.h"

/* Replaces the host of `url`, which is a wildcard, by an address that a listener at that wildcard serves: one of IPv4
 * for 0.0.0.0, one of either family for ::. A machine without a network gets its loopback address. */
void own_address_fill(Url *url);

/* fleet keeps a file here for each address of the entrance that may come to this machine, with the address as its name. */
#define OWN_ADDRESS_SHARED_FOLDER ADDRESS_HOME

/* Whether the address is such a one. It moves between machines, so it must never count as this machine's. */
bool own_address_is_shared(const char *address);
