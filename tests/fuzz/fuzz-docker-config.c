/* The entries of Docker's config.json. */
#include <assert.h>

#include "client/docker/docker-config.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        json_auto_t *config = json_loadb((const char *)bytes, length, 0, NULL);
        _cleanup_string_list_ StringList variables = {0};
        const char *name;
        json_t *entry;

        json_object_foreach (json_object_get(config, "auths"), name, entry) {
                _cleanup_free_ char *key = docker_config_key(name);
                json_auto_t *login = NULL;
                Error error = ERROR_NONE;

                if (!key)
                        return 0;
                assert(str_equals(key, DOCKER_CONFIG_HUB) || !strchr(key, '/'));
                assert(docker_config_helper(config, key));
                assert(docker_config_login(config, key, &login, &error) >= 0 ? json_is_object(login)
                                                                             : *error.text != 0);
        }
        (void)docker_config_add_proxies(config, NULL, &variables);
        return 0;
}
