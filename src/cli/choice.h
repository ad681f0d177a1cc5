#pragma once
/* An option that is on, off with "=false", or not given. */
#include <errno.h>

#include "base/error.h"
#include "base/str.h"

typedef enum Choice { CHOICE_NOT_GIVEN, CHOICE_OFF, CHOICE_ON } Choice;

/* For OPTION_CALL, with a Choice as its target. */
static inline int cli_read_choice(void *target, const char *text, Error *error) {
        bool is_on = true;

        if (text && str_parse_bool(slice_from(text), &is_on) < 0)
                return error_set(error, -EINVAL, "\"%s\" is not true or false", text);
        *(Choice *)target = is_on ? CHOICE_ON : CHOICE_OFF;
        return 0;
}
