/* The input is read as the rules of iptables, as a chain of nftables, and as the zones of firewalld. */
#include "fleet/api/firewalls.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        const Slice input = {length ? (const char *)bytes : "", length};
        json_auto_t *listing = json_loadb(input.data, input.length, 0, NULL);

        (void)firewalls_iptables_may_close(input);
        (void)firewalls_chain_may_close(listing);
        (void)firewalls_find_zone(input, "eth0");
        return 0;
}
