/* The input is read as the rules of iptables, and as a chain of nftables. */
#include "fleet/api/firewalls.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        const Slice input = {length ? (const char *)bytes : "", length};
        json_auto_t *listing = json_loadb(input.data, input.length, 0, NULL);

        (void)firewalls_iptables_may_close(input);
        (void)firewalls_chain_may_close(listing);
        return 0;
}
