#pragma once
/* Sizes and lengths of time for people, for use within one expression: amount_of_bytes(size).text. */
#include <stdio.h>

#include "fleet/unit/resources.h"

typedef struct Amount {
        char text[32];
} Amount;

static inline Amount amount_of_bytes(uint64_t bytes) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Amount amount;

        unit_format_memory(bytes, &text);
        (void)snprintf(amount.text, sizeof(amount.text), "%s", buffer_string(&text) ?: "");
        return amount;
}

static inline Amount amount_of_seconds(uint64_t seconds) {
        const unsigned long long minutes = seconds / 60, hours = minutes / 60;
        Amount amount;

        if (minutes == 0)
                (void)snprintf(amount.text, sizeof(amount.text), "less than a minute");
        else if (hours < 2)
                (void)snprintf(amount.text, sizeof(amount.text), "%llu minute%s", minutes, minutes == 1 ? "" : "s");
        else if (hours < 72)
                (void)snprintf(amount.text, sizeof(amount.text), "%llu hours", hours);
        else
                (void)snprintf(amount.text, sizeof(amount.text), "%llu days", hours / 24);
        return amount;
}
