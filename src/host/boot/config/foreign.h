#pragma once
/* User-data that is neither a cloud-config nor a script: what it is instead, and what its owner can do. */
#include "base/error.h"
#include "base/str.h"

/* "## template: jinja" in the first line; the rest is behind it. */
bool foreign_is_template(Slice text, Slice *ret_rest);

/* Says in `error` what the text is, and what to do. Returns -EINVAL. */
int foreign_explain(Slice text, Error *error);
