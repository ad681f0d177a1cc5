#pragma once
/* The scene of a simulation of deploys in which commands wait for one another. It has a store and a clock of its own. */
#include "world.h"

void queue_run(World *world, uint64_t seed);
