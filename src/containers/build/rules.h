#pragma once
/* Docker has two builders, which give different images for some Dockerfiles. A build follows one of them. */
#include "base/error.h"

typedef enum BuildRules {
        BUILD_CLASSIC,
        BUILD_BUILDKIT,
} BuildRules;

/* Refuses a feature of BuildKit that this builder lacks, and says how to get it. Returns -EOPNOTSUPP. */
_printf_(2, 3) int build_refuse(Error *error, const char *format, ...);

/* Whether a source or a context is an address of a git repository, by BuildKit's rule. */
bool build_is_git(const char *text);

/* Whether it is an http or https URL. */
bool build_is_url(const char *text);

/* What BuildKit calls the file of a URL. The caller frees; NULL without memory. */
char *build_url_name(const char *url);
