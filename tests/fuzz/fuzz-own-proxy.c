/* The input is a proxy's Caddyfile, and another of its files. Whatever they say, only valid names are found in them. */
#include <assert.h>

#include "app/draft/own-proxy.h"
#include "base/encode.h"
#include "base/json.h"
#include "base/text.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_string_list_ StringList hosts = {0};
        _cleanup_buffer_ Buffer data = BUFFER_INIT;
        json_auto_t *bundles = NULL;

        assert(encode_base64(&data, BASE64_STANDARD, bytes, length) >= 0);
        bundles = json_pack("{s[{ss,ss},{ss,ss}]}", "proxy", "path", "files/Caddyfile", "data", text_of(&data), "path",
                            "files/site.conf", "data", text_of(&data));
        assert(own_proxy_find_hosts(bundles, "proxy", &hosts) == 0 && hosts.length <= OWN_PROXY_HOSTS_MAX);
        for (size_t i = 0; i < hosts.length; i++)
                assert(!hosts.items[i][strspn(hosts.items[i], "abcdefghijklmnopqrstuvwxyz0123456789-.*")]);
        return 0;
}
