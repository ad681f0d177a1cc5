/* Whatever the record and the machines say, keepalived's file gets no comment, variable or block from them. */
#include <assert.h>

#include "base/json.h"
#include "base/text.h"
#include "fleet/entrance/rules/address.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        json_auto_t *all = json_loadb((const char *)bytes, length, 0, NULL);
        const KeepalivedSite site = {"/run/x", "/bin/sh", json_text(all, "own"), json_text(all, "link"),
                                     json_object_get(all, "peers")};
        _cleanup_buffer_ Buffer file = BUFFER_INIT;
        EntranceAddress address;
        int depth = 0;

        assert(address_priority_find_best_router((Slice){(const char *)bytes, length}) <= UINT8_MAX);
        json_decref(entrance_address_summarize(all, json_object_get(all, "machines"), json_object_get(all, "reports")));
        if (!entrance_address_read(json_array_get(json_object_get(all, "list"), 0), &address) ||
            keepalived_add(&site, &address, site.link, &file, NULL) < 0)
                return 0;
        for (const char *at = text_of(&file); *at; at++)
                depth += (*at == '{') - (*at == '}');
        assert(depth == 0 && !strpbrk(text_of(&file), "#!$@"));
        return 0;
}
