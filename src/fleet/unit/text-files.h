#pragma once
/* The bundles that the text of a unit file names. */
#include "base/str.h"

/* Fills the empty list with each NAME@VERSION of Files=. Cheap for a text without any. -ENOMEM. */
int unit_text_files(const char *text, const char *name, StringList *ret);
