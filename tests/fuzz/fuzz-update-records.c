/* History, names of boot entries and reboot windows: what is accepted can be written and read again. */
#include <assert.h>

#include "host/update/rules/entries.h"
#include "host/update/rules/history.h"
#include "host/update/rules/window.h"

static void check_history(const UpdateHistory *history) {
        json_auto_t *first = update_history_to_json(history), *second = NULL;
        _cleanup_free_ char *text = json_dumps(first, 0);
        UpdateHistory again;

        assert(text && update_history_parse(slice_from(text), &again, NULL) == 0);
        second = update_history_to_json(&again);
        assert(json_equal(first, second));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        const Slice text = {length ? (const char *)bytes : "", length};
        _cleanup_free_ char *start = slice_dup(text);
        char *comma = start ? strchr(start, ',') : NULL;
        UpdateHistory history;
        Window window;
        Entry entry;

        if (update_history_parse(text, &history, NULL) == 0)
                check_history(&history);
        if (entry_parse(text, &entry) == 0) {
                Entry made = entry_counted(entry.version, entry.left, entry.done), again;

                assert(entry_parse(slice_from(made.name), &again) == 0);
                assert(again.version == entry.version && again.left == entry.left && again.done == entry.done);
        }
        if (comma) {
                *comma = '\0';
                if (window_parse(start, comma + 1, &window, NULL) == 0)
                        assert(window.start < window.period && window_is_open(&window, window.start));
        }
        return 0;
}
