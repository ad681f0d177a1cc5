#pragma once
/*
 * The names under which the entrance serves an application. A name is HOST or HOST/PATH, in the form that fleet compares,
 * and its target is "SERVICE:PORT". The file gives some, and the head remembers the options that add to them or take one
 * back. A version has the result, as "publish" in each service. Pure.
 */
#include "app/draft.h"
#include "app/model/head.h"

/* Checks SERVICE:PORT=HOST[/PATH] of --publish, or with `takes_back` the HOST[/PATH] of --unpublish, and sets the name in the
 * object `given` to its target or to "". -EINVAL with `error`, which names the option. */
int app_publish_read_option(const char *text, bool takes_back, json_t *given, Error *error);

/*
 * Notes the `given` options in the head's `options`. Each holds until the file's own target for that name changes, or its service is
 * gone; the head forgets the others, with a warning in the project. -EINVAL with `error`.
 */
int app_publish_remember(ComposeProject *project, const json_t *given, AppOptions *options, Error *error);

/* Sets each name of the version's services in `names`, with its service. `version` may be NULL. -ENOMEM. */
int app_publish_list(const Version *version, Pairs *names);

/* Appends the arguments for --publish that match the service's labels for Traefik. `service` is from Compose's model. -ENOMEM. */
int app_publish_suggest(const char *name, const json_t *service, json_t *arguments);

/* The first of the service's Port= that the entrance needs, too, or NULL. Borrowed. */
const char *app_port_of_entrance(const Service *service);
