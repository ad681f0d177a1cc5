#pragma once
/* The states that systemd passes through when a unit's program ends or is stopped. The fake must pass through the same. */
#include "units/supervisor/test-supervisor-list.h"

/* What the program of a unit does, once it runs. */
typedef enum SequenceEnd {
        SEQUENCE_EXITS,
        SEQUENCE_CRASHES,
        SEQUENCE_IS_STOPPED, /* by somebody else, and then exits with status 0 */
} SequenceEnd;

/* Makes the program of a fake do that. A real program does it by itself. */
typedef void SequenceScript(void *backend, const char *unit, SequenceEnd end);

/* `prepare` is called before each unit is loaded, and `script` when its program runs. Both may be NULL. */
void check_sequences(const TestBackend *backend, unsigned systemd_version,
                     void (*prepare)(void *backend, const char *unit), SequenceScript *script);
