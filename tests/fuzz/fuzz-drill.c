/* Any text reads as a drill's record or is refused. No container.json gives a container that can write outside of the drill. */
#include <assert.h>

#include "data/drill/drill.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        const char *text = length ? (const char *)bytes : "";
        json_auto_t *row = json_pack("{s:s%}", "value", text, length), *container = json_loadb(text, length, 0, NULL);
        json_auto_t *copied = json_pack("{s:i, s:i}", "rows", 1, "/srv/a", 1), *body = NULL;
        const DrillMember member = {.service = &(Service){.name = "db"}, .number = 1};
        const json_t *mount;
        DrillRecord record;
        size_t i;

        if (drill_record_read(row, &record) == 0)
                assert(drill_record_due(&record, 1) >= 0);
        (void)drill_make_body(&member, container, "host", copied, &body, NULL);
        json_array_foreach (json_object_get(json_object_get(body, "HostConfig"), "Mounts"), i, mount)
                assert(json_flag(mount, "ReadOnly") || strstr(json_text(mount, "Source"), "drill") ||
                       str_equals(json_text(mount, "Type"), "tmpfs"));
        return 0;
}
