#pragma once
/* Steps of the keeper that commands take, too. */
#include "cluster/rules/keeper.h"
#include "cluster/rules/self.h"

/* Replaces the roster on disk, and in `self`, by the store's. `generation`: of a CA that existed before this call. */
int keeper_copy_roster(System *system, Self *self, unsigned generation, Error *error);

/* Gives certificate, settings and daemons the address in self->own, and ends an unfinished "readdress". */
int readdress_finish(System *system, const Self *self, Error *error);
