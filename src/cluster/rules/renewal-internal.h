#pragma once
/* What the two sides of a renewal share. */
#include "base/buffer.h"

/* What a machine says of itself: a digest of whom it trusts, a line end, its certificate. */
int renewal_describe(const char *trusted, const char *certificate, Buffer *ret);
