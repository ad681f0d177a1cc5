/* Lines of "NAME VALUE" are batches of events. Whatever they hold, the answer is JSON, and its texts have no control characters. */
#include <assert.h>

#include "fleet/event/chronicle.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        Slice rest = {(const char *)bytes, length}, line, word;
        _cleanup_(chronicle_clear) Chronicle chronicle;
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);
        json_auto_t *answer = NULL;
        const json_t *event;
        size_t i;

        chronicle_init(&chronicle);
        while (slice_split(&rest, '\n', &line) && slice_split(&line, ' ', &word) && line.data) {
                _cleanup_free_ char *name = slice_dup(word), *value = slice_dup(line);

                if (!name || !value || chronicle_put(&chronicle, name, value, line.length + 1) < 0)
                        return 0;
        }
        json_begin_object(&json);
        if (chronicle_answer(&chronicle, &(ChronicleQuery){.limit = SIZE_MAX, .name = length % 2 ? "web@" : NULL},
                             &json) < 0)
                return 0;
        json_end_object(&json);
        answer = json_loads(buffer_string(&body) ?: "{}", 0, NULL);
        assert(answer);
        json_array_foreach (json_object_get(answer, "events"), i, event)
                assert(!strpbrk(json_string_value(json_object_get(event, "text")), "\033\n\r\b\x7f"));
        for (const ChronicleBatch *batch; (batch = chronicle_surplus(&chronicle, INT64_MAX));)
                chronicle_remove(&chronicle, batch->name);
        return 0;
}
