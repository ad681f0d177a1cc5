#pragma once
/* Requests and listings about what fleet keeps sealed. */
#include "cli/fleet-group.h"
#include "cli/listing.h"
#include "client/fleet/secrets.h"

/* 0 if fleet has done it. Otherwise it says why, and returns the exit code. `ret` may be NULL. */
int files_request(FleetGroup *group, const FilesRequest *request, JsonAnswer *ret);

/* A whole verb "list". The answer about `resource` has an array of the same name. */
int files_list(FleetGroup *group, const char *resource, const Column *columns, VerbCall *call);
