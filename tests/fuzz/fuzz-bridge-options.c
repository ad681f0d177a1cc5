/* The options of a network: what is taken is safe to write into firewall rules. */
#include <assert.h>

#include "containers/network/bridge-options.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        json_auto_t *object = json_loadb((const char *)bytes, length, 0, NULL);
        BridgeOptions options;

        if (bridge_options_parse(object, &options, NULL) < 0)
                return 0;
        assert(!strpbrk(options.name, "\" \n;{}/") && !strpbrk(options.prefix, "% /"));
        assert(options.source[strspn(options.source, "0123456789.")] == '\0');
        return 0;
}
