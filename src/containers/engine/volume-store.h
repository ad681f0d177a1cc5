#pragma once
/*
 * The volumes of a machine: a folder each below the engine's state (docs/formats/containers.md). A volume that is removed loses
 * its name at once, and its files on another thread.
 */
#include <jansson.h>
#include <uv.h>

#include "base/clock.h"
#include "base/error.h"
#include "base/str.h"

typedef struct Engine Engine;

/* Docker's mark of volumes that nobody gave a name: a prune takes these only, unless it is told to take all. */
#define VOLUME_ANONYMOUS_LABEL "com.docker.volume.anonymous"

/* The folder of its files. NULL without memory. */
char *volume_files(const char *state_dir, const char *name);
bool volume_exists(const char *state_dir, const char *name);

/* Whether fleet keeps units on this machine for it (Volume=). Its data is needed even while no container uses it. */
bool volume_is_home(const char *state_dir, const char *name);

/* Whether it has what this machine wrote before the volume was recovered on another. */
bool volume_has_old_data(const char *state_dir, const char *name);

/* Makes it, with these labels and driver options (NULL: none). One that is there stays as it is, unless fleet has just made it. -EINVAL. */
int volume_make(Engine *engine, const char *name, const json_t *labels, json_t *options, Error *error);

/* The same with a name that is made up and the mark of an anonymous one; the name is the caller's. */
int volume_make_anonymous(Engine *engine, json_t *labels, json_t *options, char **ret_name, Error *error);

/* A new reference; NULL: it has none. */
json_t *volume_labels(const char *state_dir, const char *name);
json_t *volume_options(const char *state_dir, const char *name);
WallUsec volume_created(const char *state_dir, const char *name);

/* Sorted. */
int volume_list(const char *state_dir, StringList *ret, Error *error);

/* Removes what a crash left of volumes that were on their way out. Blocks. */
void volume_sweep(const char *state_dir);

/* Removes the volumes of `names`, of which none is in use. `done` comes on the loop's thread when their files are gone, with the
 * bytes that they had; NULL: nobody asks. -errno: it does not come, and the volumes after the first that failed are still there. */
int volumes_remove(Engine *engine, const StringList *names, void (*done)(void *userdata, uint64_t bytes),
                   void *userdata, Error *error);
