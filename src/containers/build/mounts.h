#pragma once
/* The mounts of a RUN whose inputs have been found: copies, caches, and what only the client has. */
#include "containers/build/internal.h"

/* The label of a cache's volume; its value is the cache's id. */
#define BUILD_CACHE_LABEL "faering.build-cache"

/* > 0: they are ready. 0: `done` follows. The container must be made in the same turn, because that locks its caches. */
int build_mounts_make(Build *build, BuildDone done, Error *error);

/* Adds them to Docker's HostConfig and Env for the container. */
int build_mounts_format(const Build *build, json_t *host, json_t *environment, Error *error);

/* Whether the command has secrets in its variables. */
bool build_mounts_have_variables(const Build *build);

/* The command is over. */
void build_mounts_drop(Build *build);

/* Removes secrets that a killed engine has left. */
void build_mounts_sweep(const char *run_dir);
