/* Describes the settings for registries in the form of dockerd's /info. */
#include "containers/api/info-registries.h"

static json_t *masked(const char *url) {
        const char *at = strrchr(url ?: "", '@'), *scheme = strstr(url ?: "", "://");

        if (!at)
                return json_string(url ?: "");
        return json_sprintf("%.*sxxxxx:xxxxx%s", scheme && scheme < at ? (int)(scheme - url) + 3 : 0, url, at);
}

static json_t *describe_index(const char *name, json_t *mirrors, bool is_official) {
        return json_pack("{s:s, s:o, s:b, s:b}", "Name", name, "Mirrors", mirrors, "Secure", is_official, "Official",
                         is_official);
}

json_t *info_registries(const RegistryConfig *config) {
        json_t *networks = json_pack("[s]", "127.0.0.0/8"), *indexes = json_object(), *mirrors = json_array();

        for (size_t i = 0; i < config->mirrors.length; i++)
                (void)json_array_append_new(mirrors, masked(config->mirrors.items[i]));
        for (size_t i = 0; i < config->insecure.length; i++) {
                const char *entry = config->insecure.items[i], *scheme = strstr(entry, "://");
                const char *name = scheme ? scheme + strlen("://") : entry;

                if (!scheme && strchr(entry, '/'))
                        (void)json_array_append_new(networks, json_string(entry));
                else
                        (void)json_object_set_new(indexes, name, describe_index(name, json_array(), false));
        }
        (void)json_object_set_new(indexes, "docker.io", describe_index("docker.io", json_incref(mirrors), true));
        return json_pack("{s:{s:n, s:n, s:o, s:o, s:o}, s:o?, s:o?, s:s}", "RegistryConfig",
                         "AllowNondistributableArtifactsCIDRs", "AllowNondistributableArtifactsHostnames",
                         "InsecureRegistryCIDRs", networks, "IndexConfigs", indexes, "Mirrors", mirrors, "HttpProxy",
                         masked(config->proxies.http), "HttpsProxy", masked(config->proxies.https), "NoProxy",
                         config->proxies.exceptions ?: "");
}
