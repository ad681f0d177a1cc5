#pragma once
/* Chooses the IPv4 range of a bridge: clear of the machine's routes, of this engine's other networks, and of Docker's. */
#include "containers/engine/networks.h"
#include "containers/network/docker-ranges.h"

/* Fills a zeroed `docker`. What cannot be read is noted. */
void network_ranges_read(const Engine *engine, DockerRanges *docker);

/*
 * Sets `network->address` if the engine chooses it: the address that the bridge has now, since containers use that; else the
 * stored one, unless Docker has that range, too; else a free one. Returns 1 if the address has changed. -ENODEV: there is none.
 */
int network_ranges_settle(const Engine *engine, const DockerRanges *docker, Network *network, Error *error);

/* Notes that the network shares addresses with Docker, and returns that text. It is empty if the network shares none. */
Error network_ranges_warn(const Engine *engine, const DockerRanges *docker, const Network *network);
