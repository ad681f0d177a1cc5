#pragma once
/*
 * Gives a service of a revision the installed editions of its shipped projects, without the project's folder. The result is
 * what a deploy would make. Functions return 0, or the exit code after they have said why.
 */
#include "app/model/edition.h"
#include "cli/app/revision.h"

/* The installed edition of that project if it is newer than the pinned one, or else NULL. Borrowed. Errors come with `error`. */
int app_find_newer_edition(const ServiceEdition *pinned, const Edition **ret, Error *error);

/* Changes the service and its open bundle, and may build its image. *ret_recording is for the next function; the caller releases it. */
int app_renew_service(App *app, Revision *revision, Service *service, OpenBundle *bundle, json_t **ret_recording);

/* Once the user has agreed: stores the editions and the recording, and notes them in the service. */
int app_seal_renewal(App *app, Service *service, json_t *recording);
