#include <errno.h>

#include "containers/image/reference.h"
#include "containers/image/registry-config.h"
#include "containers/image/registry.h"

#define DOCKER_HUB_URL "https://registry-1.docker.io"

static bool is_on_loopback(const char *host) {
        return str_starts_with(host, "localhost:") || str_equals(host, "localhost") || str_starts_with(host, "127.") ||
               str_starts_with(host, "[::1]");
}

static int use_url(const char *host, const char *scheme, const RegistryConfig *config, const RegistryOptions *options,
                   int (*use)(Registry *registry, void *userdata, Error *error), void *userdata, Error *error) {
        _cleanup_free_ char *url =
                str_equals(host, REFERENCE_HOST_DEFAULT) ? strdup(DOCKER_HUB_URL) : str_printf("%s://%s", scheme, host);
        _cleanup_(registry_freep) Registry *registry = NULL;
        RegistryOptions all = *options;
        int r;

        all.url = url;
        all.authorities = config->authorities;
        all.cert_file = config->cert_file;
        all.key_file = config->key_file;
        all.direct = is_on_loopback(host);
        all.unverified = config->insecure;
        r = url ? registry_new(&all, &registry, error) : -ENOMEM;
        return r < 0 ? r : use(registry, userdata, error);
}

int registry_reach(const char *host, const RegistryOptions *options,
                   int (*use)(Registry *registry, void *userdata, Error *error), void *userdata, Error *error) {
        _cleanup_registry_config_ RegistryConfig config = {0};
        int r = registry_config_read(REGISTRY_CONFIG_DIRECTORY, host, &config, error);

        if (r < 0)
                return r;
        config.insecure |= is_on_loopback(host);
        r = use_url(host, "https", &config, options, use, userdata, error);
        if (config.insecure && (r == -EPROTO || r == -EHOSTUNREACH))
                r = use_url(host, "http", &config, options, use, userdata, error);
        return r;
}

/* A mirror does not get the log-in for docker.io. */
static int use_mirror(const char *url, const RegistryOptions *options,
                      int (*use)(Registry *registry, void *userdata, Error *error), void *userdata, Error *error) {
        const RegistryOptions anonymous = {.cancelled = options->cancelled, .userdata = options->userdata};
        const char *begin = strstr(url, "://");
        _cleanup_free_ char *host = begin ? strndup(begin + 3, strcspn(begin + 3, "/")) : NULL;
        _cleanup_registry_config_ RegistryConfig config = {0};
        int r = host ? registry_config_read(REGISTRY_CONFIG_DIRECTORY, host, &config, error) : -EINVAL;

        return r < 0 ? r
                     : use_url(host, str_starts_with(url, "http:") ? "http" : "https", &config, &anonymous, use,
                               userdata, error);
}

int registry_reach_mirrored(const char *host, const RegistryOptions *options,
                            int (*use)(Registry *registry, void *userdata, Error *error), void *userdata,
                            Error *error) {
        _cleanup_registry_config_ RegistryConfig config = {0};
        int r = str_equals(host, REFERENCE_HOST_DEFAULT)
                        ? registry_config_read(REGISTRY_CONFIG_DIRECTORY, host, &config, error)
                        : 0;

        for (size_t i = 0; i < config.mirrors.length; i++)
                if (use_mirror(config.mirrors.items[i], options, use, userdata, error) >= 0)
                        return 0;
        return r < 0 ? r : registry_reach(host, options, use, userdata, error);
}
