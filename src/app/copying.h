#pragma once
/*
 * The settings for the copies of an application's data. A version has those of the Compose file, and the head has those of
 * the command line. Both join a unit's text only on its way to fleet, so the options outlast a rollback, as --scale does.
 * Pure.
 */
#include "app/draft.h"

#define APP_COPY_NEVER "never"

/* The file in a service's bundle that runs its before_copy. */
#define APP_BEFORE_COPY "before-copy"

typedef enum AppCopyKey {
        APP_COPY_EVERY,
        APP_COPY_KEEP,
        APP_COPY_PAUSE,
        APP_COPY_TO,
        APP_COPY_KEYS,
} AppCopyKey;

/*
 * Checks the value of an option, and puts it into the object `options`. The machines of APP_COPY_TO are separated by commas
 * or blanks. -EINVAL with `error`, which names the option.
 */
int app_copying_read_option(AppCopyKey key, const char *text, json_t *options, Error *error);

/* Notes `options` in the head. Each holds until the file's own value of that key changes. -ENOMEM. */
int app_copying_remember(json_t *head, const json_t *version, const json_t *options);

/*
 * Gives the settings at the top of the file to the services with data, and warns of those that have no effect. Call it when
 * all services have their images, which may add volumes. -EINVAL with "FILE:LINE:COLUMN: reason".
 */
int app_copying_settle(ComposeProject *project, AppDraft *draft, Error *error);

/* The value that holds for the service, or "". `options` is the head's member "copies", and may be NULL. Borrowed. */
const char *app_copying_value(const json_t *options, const json_t *version, const char *service, AppCopyKey key);

/* The same for the whole application: the shortest APP_COPY_EVERY, the longest APP_COPY_KEEP, and else the first value. */
const char *app_copying_overall(const json_t *options, const json_t *version, AppCopyKey key);

/* The text of the service's unit or timer as fleet gets it, which the caller frees. NULL: out of memory. */
char *app_unit_text(const json_t *options, const json_t *version, const char *service, bool is_timer);
