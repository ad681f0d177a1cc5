#pragma once
/*
 * Units that need this service (Requires=docker.service, as units of 2014 have it). systemd stops them when the engine is
 * stopped, and does not start them with it again. So the engine does, for those that its own stop took along.
 */
#include "base/error.h"

/* Asks systemd, and has it start them once this service is ready. Does nothing where systemd does not run us. */
int dependents_start(Error *error);

/* Whether a service manager may start this process again once it has ended. False: there is none, or systemd stops the service. */
bool own_unit_comes_back(void);
