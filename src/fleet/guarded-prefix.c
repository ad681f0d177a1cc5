#include "fleet/guarded-prefix.h"

#include <stdlib.h>

#include "base/fleet-keys.h"
#include "fleet/registry/registry.h"

static void on_replied(void *userdata, const StoreReply *reply) {
        (void)userdata;
        (void)reply; /* it is there already, or nobody asks for it */
}

void guarded_prefix_tell(StoreClient *client, const char *prefix) {
        _cleanup_free_ char *name = NULL, *key = NULL;

        if (str_equals(prefix, REGISTRY_PREFIX_DEFAULT) || !(name = slice_dup(slice_from(prefix))))
                return;
        for (char *at = name; *at; at++) /* one key for each prefix */
                if (*at == '/')
                        *at = '.';
        /* Other programs find this key by listing its directory. A listing hides names that begin with "_", and "."
         * is not a valid name, so these two get a word in front. */
        key = str_printf(FLEET_PREFIXES_KEY "/%s%s", *name == '_' || str_equals(name, ".") ? "fleet." : "", name);
        if (key)
                (void)storeclient_send(
                        client,
                        &(StoreRequest){.verb = STORE_SET, .key = key, .value = prefix, .exist = STORE_EXIST_MUST_NOT},
                        on_replied, NULL, NULL);
}
