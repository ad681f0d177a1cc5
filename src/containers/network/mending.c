/* Collects the findings of a look, and notices a fight with another program. */
#include "containers/network/mending.h"

#include <stdarg.h>

#include "base/buffer.h"

enum { HISTORY_MAX = 256, DOUBLINGS_MAX = 16 };

void mending_deinit(Mending *mending) {
        string_list_deinit(&mending->restored);
        string_list_deinit(&mending->faults);
}

void mending_add(Mending *mending, int r, const Error *error, const char *format, ...) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        va_list arguments;

        va_start(arguments, format);
        (void)buffer_vprintf(&text, format, arguments);
        va_end(arguments);
        if (r < 0)
                (void)buffer_printf(&text, ", and that cannot be mended: %s",
                                    error->text[0] ? error->text : strerror(-r));
        (void)string_list_add(r < 0 ? &mending->faults : &mending->restored, buffer_string(&text) ?: "out of memory");
}

void mending_history_deinit(MendingHistory *history) {
        string_list_deinit(&history->restored);
        *history = (MendingHistory){0};
}

static bool is_calm(const MendingHistory *history, Usec now) {
        return now - history->last >= MENDING_CALM_SEC * USEC_PER_SEC;
}

static size_t count_repairs(const MendingHistory *history, const char *text) {
        size_t count = 0;

        for (size_t i = 0; i < history->restored.length; i++)
                count += str_equals(history->restored.items[i], text);
        return count;
}

void mending_history_add(MendingHistory *history, Mending *mending, Usec now) {
        if (is_calm(history, now))
                mending_history_deinit(history);
        for (size_t i = 0; i < mending->restored.length; i++) {
                const char *text = mending->restored.items[i];
                const size_t count = count_repairs(history, text) + 1;

                /* A full history still counts what it knows. */
                if (count <= DOUBLINGS_MAX && (count > 1 || history->restored.length < HISTORY_MAX))
                        (void)string_list_add(&history->restored, text);
                history->most = max_of(history->most, count);
                history->last = now;
        }
        for (size_t i = 0; history->most >= MENDING_FIGHT && i < history->restored.length; i++)
                if (count_repairs(history, history->restored.items[i]) >= MENDING_FIGHT) {
                        (void)string_list_take(&mending->faults,
                                               str_printf("another program keeps undoing what the engine restores (%s)",
                                                          history->restored.items[i]));
                        return;
                }
}

uint64_t mending_history_pause_msec(const MendingHistory *history, Usec now) {
        const size_t doublings = is_calm(history, now) || history->most == 0 ? 0 : history->most - 1;

        return min_of((uint64_t)MENDING_SETTLE_MSEC << doublings, (uint64_t)MENDING_PAUSE_MAX_MSEC);
}
