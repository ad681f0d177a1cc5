#pragma once
/*
 * The Compose files that services were deployed from, sealed in the cluster as recordings (app/draft/recording.h). Functions
 * return 0 or UI_FAILED.
 */
#include "app/deploy/project.h"

/* Seals the project's recording, and gives it as `source` to the drafted services. `only` has these, or is empty for all. */
int sources_seal(App *app, Project *project, const StringList *only);

/*
 * A deploy that changes nothing makes no version. Its file may still use other variables, or be the first to be kept. So
 * this writes the stored version again with the sources and editions of `drafted`, and with the commit if it had no clean one.
 */
int sources_renew(App *app, Version *stored, const Version *drafted, const Commit *commit);

/* Reads a service's `source`. The caller releases the recording. */
int sources_read(App *app, const char *source, json_t **ret);

/* The service's recording, which the caller releases. NULL: it has none that can be read, or `service` is NULL. */
json_t *sources_peek(App *app, const Service *service);

/* Seals a recording, and gives it as `source` to the service. */
int sources_replace(App *app, Service *service, json_t *recording);

/* Whether a deploy key has sent its files. */
bool sources_are_of_key(const json_t *recording);

/* Removes the application's recordings that are no keys of `needed`. */
int sources_prune(App *app, const json_t *needed);
