/* Reads the bound of the wait for requests from a unit file. */
#include "fleet/unit/request-wait.h"

#include "units/file/value.h"

/* As in systemd, the last valid line of the two keys counts, and 0 means no limit. */
Usec unit_request_wait(const UnitFile *file) {
        Usec wait = REQUEST_WAIT_DEFAULT;

        for (size_t i = 0; i < file->n_options; i++) {
                const UnitOption *option = &file->options[i];
                Usec span;

                if (!str_equals(file->sections[option->section].name, "Service") ||
                    (!str_equals(option->name, "TimeoutStopSec") && !str_equals(option->name, "TimeoutSec")))
                        continue;
                if (value_parse_span(slice_from(option->value), &span) >= 0)
                        wait = span > 0 ? min_of(span, REQUEST_WAIT_MAX) : REQUEST_WAIT_MAX;
        }
        return wait;
}
