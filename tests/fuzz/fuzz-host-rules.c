/* Settings and log-ins that name hosts. The first line is a host; the rest is tried as each kind of setting. */
#include <assert.h>

#include "containers/image/host-rules.h"
#include "containers/image/login.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_free_ char *host = NULL, *setting = NULL;
        _cleanup_string_list_ StringList entries = {0};
        json_auto_t *sent = NULL, *logins = NULL;
        Slice rest = {(const char *)bytes, length}, part;
        char proxy[] = "proxy";
        const char *chosen;

        if (!slice_split(&rest, '\n', &part) || !rest.data)
                return 0;
        host = slice_dup(part);
        setting = slice_dup(rest);
        if (!host || !setting || string_list_add(&entries, setting) < 0)
                return 0;
        chosen = proxies_choose(&(Proxies){.https = proxy, .exceptions = setting}, true, host);
        assert(chosen == proxy || !*chosen);
        assert(host_name(host).length <= strlen(host));
        (void)host_is_insecure(&entries, host);
        (void)host_is_insecure_entry(setting);
        if (host_of_mirror(setting, &part))
                assert(part.length > 0 && !memchr(part.data, '/', part.length));
        sent = json_loads(setting, 0, NULL);
        logins = login_normalize_all(sent);
        assert(json_object_size(logins) <= json_object_size(sent));
        return 0;
}
