#pragma once
/* Says what differs between two forms of a service. It names variables, settings and files, and never shows their content. Pure. */
#include "app/model/version.h"

/* A service as a version has it, and the entries of its bundle. */
typedef struct AppSide {
        const Service *service;
        const json_t *files; /* NULL: they cannot be read */
} AppSide;

/* It ends the phrase for a file that the source has lost, and that the service still has. */
#define APP_DIFF_STAYS " (deleted here, but it stays)"

/* Appends a phrase for each difference to the array, such as "variable GREETING" or "file /etc/app.conf (new)". -ENOMEM. */
int app_diff(AppSide from, AppSide to, json_t *phrases);

/* Whether the phrase names something that happens once, and that no other version can undo. */
bool app_diff_is_event(const char *phrase);

/* container.json among the entries of a bundle, which the caller releases. NULL: there is none. */
json_t *app_container_of(const json_t *files);
