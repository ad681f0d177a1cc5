#pragma once
/* What differs in a build of a deploy key (docs/containers.md). These functions are only for builds that are confined. */
#include "containers/build/internal.h"
#include "containers/build/plan.h"

/* Lists the blocklist, and drops the host settings that the build may not choose, with a warning each. -EPERM for a network. */
int confined_prepare(Build *build, Error *error);

/* Finds the image that the Dockerfile names, or begins to fetch it. Returns as build_find_image() does; after 0, `done`
 * follows, and the image is build->made. */
int confined_get_image(Build *build, const PlanImage *wanted, BuildDone done, Image **ret, Error *error);

/* Adds to the reason in `error` how an administrator allows the image. Returns `r`. */
int confined_refuse_image(const Build *build, const char *name, int r, Error *error);

/* Replaces the key of a step by one that only confined builds of this application use. */
int confined_own_key(const Build *build, char key[static DIGEST_TEXT_MAX]);

/* For the ordinary key of a step: the newest layer that a build for this application has made, or NULL. */
const CachedLayer *confined_find_layer(const Build *build, const char *key);
