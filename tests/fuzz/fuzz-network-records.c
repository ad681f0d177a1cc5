/* The input is read as a address table, and as the network's settings. What was read is written, and read again as the same. */
#include <assert.h>

#include "fleet/network/ipam.h"
#include "fleet/registry/address-plan.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        const Slice input = {length ? (const char *)bytes : "", length};
        json_auto_t *change = json_loadb(input.data, input.length, 0, NULL), *written = NULL;
        AddressPlan plan = address_plan_default, same = address_plan_default;
        _cleanup_(ipam_deinit) Ipam ipam = {0}, again = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        uint32_t number;

        (void)ipam_read(&ipam, input, NULL);
        assert(ipam_write(&ipam, &text) == 0 && ipam_read(&again, buffer_slice(&text), NULL) == 0);
        for (size_t i = 0; i < ipam.length; i++)
                assert(ipam_find(&again, ipam.entries[i].unit) == ipam.entries[i].address);

        (void)address_plan_change(&plan, change, NULL);
        written = address_plan_to_json(&plan);
        assert(address_plan_change(&same, written, NULL) == 0 && memcmp(&same, &plan, sizeof(plan)) == 0);
        assert(!address_plan_find_block(&plan, address_plan_service(&plan, 2), &number));
        return 0;
}
