/* A resolv.conf: whatever it holds, the servers are few and the times have bounds. */
#include <assert.h>

#include "containers/network/dns-servers.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        static const StringList none = {0};
        const DnsWishes wishes = {{(const char *)bytes, length}, &none, &none, true};
        DnsServers servers;

        assert(dns_servers_choose(&wishes, &servers) >= 0);
        assert(servers.count <= DNS_SERVERS_MAX);
        assert(dns_servers_step_msec(&servers) > 0 && dns_servers_patience_msec(&servers) <= 450000);
        return 0;
}
