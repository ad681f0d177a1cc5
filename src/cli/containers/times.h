#pragma once
/* Under the name docker, options take only Docker's times. "faering containers" also takes those of base/duration.h. */
#include "base/options.h"

/* Changes the table for that name: each OPTION_DURATION, and each OPTION_STRING whose argument is called SECONDS. */
void containers_adapt_times(Option *options, bool is_docker);
