/* The record of what was done for an instance, apt's sources, and what firmware says of a machine: any bytes are refused, or give what is whole. */
#include <assert.h>

#include "host/boot/config/identify.h"
#include "host/boot/config/plan.h"
#include "host/boot/instance.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        const Slice text = {length ? (const char *)bytes : "", length};
        const MachineFacts facts = {
                .vendor = text, .product = text, .serial = text, .uuid = text, .asset_tag = text, .cmdline = text};
        _cleanup_instance_ Instance instance = {0};
        _cleanup_record_ StepRecord record = {0};
        _cleanup_buffer_ Buffer why = BUFFER_INIT;
        Error error = ERROR_NONE;
        Slice mirror = apt_first_mirror(text);

        assert(mirror.length == 0 || (mirror.data >= text.data && mirror.data + mirror.length <= text.data + length));
        assert(instance_parse(text, &instance, &error) >= 0 || error.text[0]);
        assert(instance.begun.length <= INSTANCE_SOURCES_MAX && instance.done.length <= INSTANCE_SOURCES_MAX);
        assert(record_parse(text, &record, &error) >= 0 || error.text[0]);
        assert(record.open.list.length <= record.todo.list.length);
        (void)identify_cloud(&facts, &why);
        assert(buffer_length(&why) > 0);
        return 0;
}
