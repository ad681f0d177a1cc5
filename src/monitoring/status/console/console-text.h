#pragma once
/* The text above the console's login prompt. Whoever passes by can read it. Pure. */
#include <jansson.h>

#include "base/buffer.h"

/* Appends a labelled paragraph for 80 columns. Of `text` only printable ASCII is left, without backslashes and tokens. */
void console_text_add(Buffer *screen, const char *label, const char *text);

/* Appends a paragraph if the cloud-config has failed. `state` is the boot's state.json, or NULL; `late` is LATE_RESULT's text. */
void console_text_add_boot(Buffer *screen, const json_t *state, const char *late);
