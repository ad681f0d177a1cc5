#pragma once
/* The address at which other machines most likely reach this one. Nothing is sent to find it. */
#include "net/url.h"

/* Replaces the host of `url`, which is a wildcard, by an address that a listener at that wildcard serves: one of IPv4
 * for 0.0.0.0, one of either family for ::. A machine without a network gets its loopback address. */
void own_address_fill(Url *url);
