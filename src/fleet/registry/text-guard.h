#pragma once
/*
 * Keeps releases that do not know Volume= or the keys of application-keys.h from running such units. The store's copy of the unit file has two more
 * lines, which this release takes out again when it reads it; the hash is that of the file without them.
 *
 * One line makes an old engine place the unit only on machines that check volumes. The other makes the start fail on
 * an old agent, which would otherwise run what is still placed on its machine, even if the data disk is not mounted.
 */
#include "base/str.h"

/* The metadata that such machines show to old engines, with the value "1". */
#define TEXT_GUARD_METADATA "applications"
/* The same for machines that know NeedsPath= and RecoverAfter=. Such a unit has two more lines, which 0.3.0 leaves in. */
#define TEXT_GUARD_PATHS "faering-paths"

/* The text as it is to be stored: a heap string, guarded if it has such keys. NULL without memory. */
char *text_guard_add(const char *text);

bool text_guard_is_in(Slice text);

/* In place. False: the text has no guard. */
bool text_guard_remove(char *text);
