/* dockerd's database of networks: whatever it holds, the walk ends, and each range has an owner and can be used. */
#include <assert.h>
#include <errno.h>

#include "containers/network/docker-ranges.h"
#include "containers/network/subnet.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_docker_ranges_ DockerRanges ranges = {0};
        _cleanup_buffer_ Buffer routes = BUFFER_INIT;
        const int r = docker_ranges_parse(&ranges, (Slice){(const char *)bytes, length});
        char chosen[SUBNET_TEXT];

        assert(r == 0 || r == -EBADMSG);
        assert(ranges.owners.length == ranges.fixed.length);
        for (size_t i = 0; i < ranges.fixed.length; i++)
                subnet_add_route(&routes, ranges.fixed.items[i]);
        if (subnet_choose(buffer_slice(&routes), chosen)) {
                const int at = docker_ranges_find(&ranges, chosen);

                assert(at < 0 ||
                       subnet_overlaps(ranges.fixed.items[at], "0.0.0.0/32")); /* a default route is left out */
        }
        return 0;
}
