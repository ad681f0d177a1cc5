/* Reads Docker's settings for registries. What they mean is decided in host-rules.c. */
#include "containers/image/registry-config.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <unistd.h>

#include "base/encode.h"
#include "os/file.h"
#include "os/folder.h"

#define SYSTEM_AUTHORITIES "/etc/ssl/certs/ca-certificates.crt"

static const RegistryConfig no_flags, *given = &no_flags;
static const char *daemon_file;

void registry_config_use(const RegistryConfig *flags, const char *file) {
        given = flags ?: &no_flags;
        daemon_file = file;
}

void registry_config_deinit(RegistryConfig *config) {
        string_list_deinit(&config->insecure);
        string_list_deinit(&config->mirrors);
        proxies_deinit(&config->proxies);
}

int registry_config_load_file(const char *path, json_t **ret, Error *error) {
        _cleanup_buffer_ Buffer file = BUFFER_INIT, text = BUFFER_INIT;
        json_error_t where;
        int r = file_read(path, FILE_SMALL_MAX, &file, error);

        if (r < 0)
                return r;
        if (text_normalize(buffer_slice(&file), &text, error) < 0)
                return error_prefix(error, -EBADMSG, "%s", path);
        if (slice_trim(buffer_slice(&text)).length == 0)
                return (*ret = json_object()) ? 0 : -ENOMEM;
        *ret = json_loadb(buffer_data(&text), buffer_length(&text), 0, &where);
        /* jansson's text would quote the place, which may be a proxy's password. */
        return *ret ? 0
                    : error_set(error, -EBADMSG, "%s is not JSON: line %d, column %d", path, where.line, where.column);
}

/* What is no list, or no string, becomes an entry that registry_config_check() names. */
static int read_list(const StringList *flags, const json_t *listed, StringList *to) {
        int r = 0;

        for (size_t i = 0; r >= 0 && i < flags->length; i++)
                r = string_list_add(to, flags->items[i]);
        for (size_t i = 0; r >= 0 && i < json_array_size(listed); i++)
                r = string_list_add(to, json_string_value(json_array_get(listed, i)) ?: "(not a string)");
        return r < 0 || !listed || json_is_array(listed) || json_is_null(listed) ? r
                                                                                 : string_list_add(to, "(not a list)");
}

/* Upper case goes before lower case, as in Go. ALL_PROXY is libcurl's, which earlier releases obeyed. */
static int read_proxies(const json_t *file, Proxies *proxies) {
        const struct {
                char **to;
                const char *flag, *key, *variables[4];
        } rows[] = {
                {&proxies->http,
                 given->proxies.http,
                 "http-proxy",
                 {"HTTP_PROXY", "http_proxy", "ALL_PROXY", "all_proxy"}},
                {&proxies->https,
                 given->proxies.https,
                 "https-proxy",
                 {"HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy"}},
                {&proxies->exceptions, given->proxies.exceptions, "no-proxy", {"NO_PROXY", "no_proxy"}},
        };

        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                const char *value = rows[i].flag ?: json_string_value(json_object_get(file, rows[i].key));

                for (size_t k = 0; (!value || !*value) && k < ARRAY_SIZE(rows[i].variables) && rows[i].variables[k];
                     k++)
                        value = getenv(rows[i].variables[k]);
                *rows[i].to = strdup(value ?: "");
                if (!*rows[i].to)
                        return -ENOMEM;
        }
        return 0;
}

int registry_config_read(RegistryConfig *config, Error *error) {
        json_auto_t *file = NULL;
        int r = registry_config_load_file(daemon_file ?: REGISTRY_CONFIG_DIRECTORY "/daemon.json", &file, error);

        if (read_list(&given->insecure, json_object_get(file, "insecure-registries"), &config->insecure) < 0 ||
            read_list(&given->mirrors, json_object_get(file, "registry-mirrors"), &config->mirrors) < 0 ||
            read_proxies(json_object_get(file, "proxies"), &config->proxies) < 0)
                return error_set_errno(error, -ENOMEM, "cannot read the settings for registries");
        return r == -ENOENT ? 0 : r;
}

int registry_config_check(const RegistryConfig *config, Error *error) {
        Slice host;

        for (size_t i = 0; i < config->insecure.length; i++)
                if (!host_is_insecure_entry(config->insecure.items[i]))
                        return error_set(error, -EINVAL,
                                         "the insecure registry \"%.256s\" is not valid: write HOST, HOST:PORT or a "
                                         "network such as 10.0.0.0/8",
                                         config->insecure.items[i]);
        for (size_t i = 0; i < config->mirrors.length; i++)
                if (!host_of_mirror(config->mirrors.items[i], &host)) /* not shown: it may hold a password */
                        return error_set(error, -EINVAL,
                                         "registry mirror number %zu is not valid: write an http:// or https:// URL "
                                         "without a user name or a query",
                                         i + 1);
        return 0;
}

/* ---- certificates ---- */

void registry_certificates_deinit(RegistryCertificates *certificates) {
        free(certificates->authorities);
        free(certificates->cert_file);
        free(certificates->key_file);
        *certificates = (RegistryCertificates){0};
}

/* Not by glob(3): the folder of an IPv6 address has brackets in its name. */
static int list_files(const char *folder, StringList *paths, Error *error) {
        _cleanup_(closedirp) DIR *directory = opendir(folder);
        const struct dirent *entry;
        int r = 0;

        if (!directory)
                return errno == ENOENT ? 0 : error_set_errno(error, -errno, "cannot read %s", folder);
        while (r >= 0 && (entry = readdir(directory)))
                r = string_list_take(paths, str_printf("%s/%s", folder, entry->d_name));
        string_list_sort(paths);
        return r;
}

/* The registry may send its client on to others for layers, whose certificates are of the system's authorities. */
static int add_authority(const char *path, Buffer *text, Error *error) {
        if (buffer_length(text) == 0)
                (void)file_read(SYSTEM_AUTHORITIES, 4 * FILE_SMALL_MAX, text, NULL);
        (void)buffer_append_byte(text, '\n');
        return file_read(path, FILE_SMALL_MAX, text, error);
}

/* libcurl shows one certificate: the first by name, but client.cert before all others. */
static int take_client(const char *path, RegistryCertificates *certificates, Error *error) {
        if (certificates->cert_file && !str_ends_with(path, "/client.cert"))
                return 0;
        free(certificates->cert_file);
        free(certificates->key_file);
        certificates->cert_file = strdup(path);
        certificates->key_file = str_printf("%.*s.key", (int)(strlen(path) - strlen(".cert")), path);
        return certificates->cert_file && certificates->key_file
                       ? 0
                       : error_set_errno(error, -ENOMEM, "cannot read %s", path);
}

int registry_certificates_read(const char *host, RegistryCertificates *certificates, Error *error) {
        _cleanup_free_ char *folder = str_printf(REGISTRY_CONFIG_DIRECTORY "/certs.d/%s", host);
        _cleanup_string_list_ StringList paths = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = folder ? list_files(folder, &paths, error) : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < paths.length; i++)
                if (str_ends_with(paths.items[i], ".crt"))
                        r = add_authority(paths.items[i], &text, error);
                else if (str_ends_with(paths.items[i], ".cert"))
                        r = take_client(paths.items[i], certificates, error);
        if (r < 0)
                return r;
        if (certificates->key_file && access(certificates->key_file, F_OK) < 0)
                return error_set(error, -EINVAL,
                                 "the client certificate %s has no key %s. If it is the certificate of a CA, end its "
                                 "name with .crt",
                                 certificates->cert_file, certificates->key_file);
        if (buffer_length(&text) == 0)
                return 0;
        certificates->authorities = buffer_steal_string(&text, NULL);
        return certificates->authorities ? 0 : error_set_errno(error, -ENOMEM, "cannot read %s", folder);
}
