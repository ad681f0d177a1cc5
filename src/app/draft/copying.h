#pragma once
/* Reads the settings for the copies of an application's data, from the Compose file and from the command line. Pure. */
#include "app/draft/draft.h"
#include "app/model/units.h"

/* The file in a service's bundle that runs its before_copy. */
#define APP_BEFORE_COPY "before-copy"

/* Checked values, as a unit file has them. NULL: not set. */
typedef struct CopySettings {
        char *values[COPY_KEYS];
} CopySettings;

void copy_settings_deinit(CopySettings *settings);
#define _cleanup_copy_settings_ _cleanup_(copy_settings_deinit)

/*
 * Checks the value of an option, and puts it into `given`. The machines of COPY_KEY_TO are separated by commas or blanks.
 * -EINVAL with `error`, which names the option.
 */
int app_copying_read_option(CopyKey key, const char *text, CopySettings *given, Error *error);

/*
 * A unit has a time as the user wrote it, and restarts when its text changes. So where `version` has 30m and `current`
 * has 30min, the earlier text is kept. `current` may be NULL. -ENOMEM.
 */
int app_copying_keep_spellings(const AppOptions *options, const Version *current, Version *version);

/*
 * Notes the given values in the head's options. Each holds until the file's own value of that key changes. A time that
 * is already in force keeps its spelling. -ENOMEM.
 */
int app_copying_remember(AppOptions *options, const Version *version, const CopySettings *given);

/*
 * Gives the settings at the top of the file to the services with data, and warns of those that have no effect. Call it when
 * all services have their images, which may add volumes. -EINVAL with "FILE:LINE:COLUMN: reason".
 */
int app_copying_settle(ComposeProject *project, AppDraft *draft, Error *error);

/* A group has one mirror, of the largest size that its services ask for. Warns of their other sizes. -ENOMEM. */
int app_copying_warn_of_mirrors(ComposeProject *project, const AppDraft *draft, const AppOptions *options);
