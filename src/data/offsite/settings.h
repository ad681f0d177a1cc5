#pragma once
/* The sealed settings of off-site saving, which docs/formats/offsite.md describes. Pure. */
#include <jansson.h>

#include "base/error.h"
#include "base/str.h"

#define OFFSITE_IMAGE_DEFAULT "restic/restic:0.18.0"

enum { OFFSITE_FORMAT = 1 };

/* Reads a file of restic's variables into an object, which the caller releases. -EINVAL with `error`, which has no value. */
int offsite_variables_parse(Slice file, StringList *warnings, json_t **ret, Error *error);

/* Reads settings.json. -EBADMSG, or -ENOTSUP for a later format, with `error`. */
int offsite_settings_parse(Slice text, json_t **ret, Error *error);

/* The directory of a repository on a file system, or NULL for any other. Borrowed. */
const char *offsite_local_path(const json_t *variables);

/* The text with "***" for the password in the repository's URL and for the values of secret variables. NULL without memory. */
char *offsite_redact(const json_t *variables, const char *text);
