#pragma once
/* The entrance's settings, as docs/formats/entrance.md describes them. Pure. */
#include <jansson.h>

#include "base/error.h"
#include "base/own-units.h"

/* After this, each of its texts is one word in HAProxy's configuration and in a unit file. NULL is valid. -EINVAL. */
int entrance_settings_check(const json_t *settings, Error *error);

/* Merges a patch into `settings` as RFC 7396 says, drops what has become empty, and checks the result. -EINVAL, -ENOMEM. */
int entrance_settings_patch(json_t *settings, const json_t *patch, Error *error);

/* Version 0.3.0 loads no configuration if the record "settings" has a member that it does not know. So what came later has a
 * record of its own. */
#define ENTRANCE_LATER_SETTINGS "more-settings"

typedef enum SettingsRecord {
        SETTINGS_FIRST,
        SETTINGS_LATER,
} SettingsRecord;

/* Removes from settings, or from a patch of them, all that the other record holds. */
void entrance_settings_select(json_t *settings, SettingsRecord record);

/* Moves the later record into the "settings" of a state that has just been read. -ENOMEM. */
int entrance_settings_join(json_t *state);

/* A new array of the routes, and in their order a route for each redirect of the settings whose name is not published. NULL
 * without memory. */
json_t *entrance_add_redirects(const json_t *routes, const json_t *state);
