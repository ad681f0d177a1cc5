/* A table as nft lists it: any JSON gives a plan, and a plan without networks adds nothing. */
#include <assert.h>

#include "containers/network/firewall-plan.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        static const FirewallOpening openings[] = {{.bridge = "faering0", .store = true},
                                                   {.bridge = "br", .ipv6 = true}};
        json_auto_t *table = json_loadb((const char *)bytes, length, 0, NULL);
        _cleanup_buffer_ Buffer opening = BUFFER_INIT, closing = BUFFER_INIT;

        assert(firewall_plan(table, openings, ARRAY_SIZE(openings), &opening, NULL) >= 0);
        assert(firewall_plan(table, NULL, 0, &closing, NULL) == 0);
        assert(buffer_length(&closing) == 0 || str_starts_with(buffer_string(&closing), "delete "));
        return 0;
}
