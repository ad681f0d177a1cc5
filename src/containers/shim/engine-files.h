#pragma once
/* Finds containers in the engine's files (docs/formats/containers.md), for programs that must do without the engine. */
#include <jansson.h>
#include <stdbool.h>

/* The path of `name` in the engine's state directory. The caller frees it. NULL: no engine has run since the boot. */
char *engine_files_path(const char *name);

/* `folder` is the container's directory, and `record` its config.json. Both are borrowed. Any result but 0 ends the walk. */
typedef int (*EngineFilesVisit)(void *userdata, const char *id, int folder, json_t *record);

/* Returns the last result of `visit`, or a negative errno if the containers cannot be listed. */
int engine_files_walk(EngineFilesVisit visit, void *userdata);

/* Returns the connection to the container's shim. `flags` are those of socket(2). -ENOENT and -ECONNREFUSED: the container
 * does not run. */
int engine_files_connect(int folder, int flags);

/* A container runs for as long as its shim listens. */
bool engine_files_is_running(int folder);
