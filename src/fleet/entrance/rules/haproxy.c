/*
 * One frontend finds the visitor's address and the route, and each route is a backend with the limits of its host.
 * Routes are looked up in maps, so their number does not slow a request. Every text of a user is checked to be one word
 * without quotes before anything is written.
 */
#include "fleet/entrance/rules/haproxy.h"

#include <errno.h>

#include "fleet/entrance/rules/haproxy-writer.h"
#include "fleet/entrance/rules/host.h"
#include "fleet/entrance/rules/plan.h"
#include "fleet/entrance/rules/settings.h"

#define ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

static void writer_deinit(Writer *writer) {
        json_decref(writer->files);
        json_decref(writer->hosts);
        json_decref(writer->passed);
        json_decref(writer->chains);
        buffer_deinit(&writer->main);
        buffer_deinit(&writer->backends);
        buffer_deinit(&writer->ports);
        buffer_deinit(&writer->host_map);
        buffer_deinit(&writer->wildcard_map);
        buffer_deinit(&writer->path_map);
        buffer_deinit(&writer->tls_map);
        buffer_deinit(&writer->certificates);
        buffer_deinit(&writer->proxies);
        buffer_deinit(&writer->script);
}

static bool consists_of(const char *text, const char *characters) {
        return !text[strspn(text, characters)];
}

static bool has_port(const json_t *backend, const char *key) {
        return json_count(backend, key) > 0 && json_count(backend, key) <= UINT16_MAX;
}

int haproxy_check_route(const json_t *route, Error *error) {
        const char *host = json_text(route, "host"), *path = json_text(route, "path");
        const json_t *backend;
        size_t i;

        if (json_object_get(route, "redirect") && !entrance_host_is_valid(json_text(route, "redirect")))
                return error_set(error, -EINVAL, "the redirect of %s does not lead to a host name", host);
        if (!entrance_host_is_routable(host) || path[0] != '/' || !consists_of(path, ALPHANUMERIC "/_.-~+@:,="))
                return error_set(error, -EINVAL, "\"%s%s\" is not a host name with a path", host, path);
        if (json_flag(route, "passthrough") && (path[1] || entrance_host_port(host) > 0))
                return error_set(error, -EINVAL, "\"%s%s\" cannot have passthrough", host, path);
        json_array_foreach (json_object_get(route, "backends"), i, backend) {
                const char *address = json_text(backend, "address");

                if (!*address || !consists_of(address, "0123456789abcdefABCDEF.:") || !has_port(backend, "port") ||
                    (json_flag(route, "passthrough") && !has_port(backend, "httpPort")))
                        return error_set(error, -EINVAL, "an instance of %s has no valid address and port", host);
        }
        return 0;
}

/* ---- certificates ---- */

/* Hosts that share a certificate share its file, which HAProxy then reads once. */
static int add_certificate(Writer *writer, const json_t *certificate, const char *host) {
        const char *chain = json_text(certificate, "chain");
        const json_t *number = json_object_get(writer->chains, chain);
        char file[32];

        if (!number &&
            json_object_set_new(writer->chains, chain, json_integer((json_int_t)json_object_size(writer->chains))) < 0)
                return -ENOMEM;
        (void)snprintf(file, sizeof(file), "%u.pem", json_count(writer->chains, chain));
        if (!number && !writer->site->is_outline &&
            json_object_set_new(writer->files, file, json_sprintf("%s%s", chain, json_text(certificate, "key"))) < 0)
                return -ENOMEM;
        return buffer_printf(&writer->certificates, "%s/%s %s\n", writer->site->folder, file, host);
}

/* ---- routes ---- */

/* The routes are sorted, so one with passthrough comes before the paths that a change has left of its host. */
static int add_hosts(Writer *writer, Error *error) {
        const HaproxySite *site = writer->site;
        const json_t *route;
        size_t i;

        json_array_foreach (site->routes, i, route) {
                const char *host = json_text(route, "host");
                const json_t *certificate = entrance_choose(site->state, host, site->now).certificate;
                const bool is_known = json_object_get(writer->hosts, host);

                if (haproxy_check_route(route, error) < 0)
                        return -EINVAL;
                if (json_flag(route, "passthrough") && !is_known &&
                    json_object_set(writer->passed, host, (json_t *)route) < 0)
                        return -ENOMEM;
                if (!certificate || entrance_host_port(host) > 0 || json_object_get(writer->passed, host))
                        continue;
                if (json_object_set_new(writer->hosts, host,
                                        json_boolean(is_known || !str_equals(json_text(route, "path"), "/"))) < 0)
                        return -ENOMEM;
                if (!is_known && add_certificate(writer, certificate, host) < 0)
                        return -ENOMEM;
        }
        return 0;
}

Buffer *haproxy_map_of(Writer *writer, const char *host) {
        return entrance_host_is_wildcard(host) ? &writer->wildcard_map : &writer->host_map;
}

/* The routes are sorted, so that backwards a path comes before those that it begins with. */
static int add_routes(Writer *writer) {
        const json_t *by_path;
        const char *host;

        for (size_t i = json_array_size(writer->site->routes); i-- > 0;) {
                const json_t *route = json_array_get(writer->site->routes, i);
                const char *path = json_text(route, "path");
                _cleanup_free_ char *name = haproxy_backend_name(route);

                host = json_text(route, "host");
                if (entrance_host_port(host) > 0 && !json_object_get(writer->site->taken_ports, host) &&
                    haproxy_write_port(writer, route) < 0)
                        return -ENOMEM;
                by_path = json_object_get(writer->hosts, host);
                if (!by_path)
                        continue;
                if (!name || haproxy_write_backend(writer, route, name) < 0)
                        return -ENOMEM;
                if (json_is_true(by_path))
                        (void)buffer_printf(&writer->path_map, "%s%s%s %s\n", host, path, path[1] ? "/" : "", name);
                else
                        (void)buffer_printf(haproxy_map_of(writer, host), "%s %s\n", host, name);
        }
        json_object_foreach (writer->hosts, host, by_path)
                if (json_is_true(by_path))
                        (void)buffer_printf(haproxy_map_of(writer, host), "%s by-path\n", host);
        return haproxy_passes_through(writer) ? haproxy_write_passthrough(writer) : 0;
}

/* ---- the whole ---- */

static int add_file(Writer *writer, const char *name, Buffer *text) {
        if (buffer_failed(text) < 0 || json_object_set_new(writer->files, name, json_string(buffer_string(text))) < 0)
                return -ENOMEM;
        return 0;
}

static int add_files(Writer *writer) {
        const struct {
                const char *name;
                Buffer *text;
        } files[] = {{HAPROXY_MAIN_FILE, &writer->main},       {"hosts.map", &writer->host_map},
                     {"wildcards.map", &writer->wildcard_map}, {"paths.map", &writer->path_map},
                     {"proxies.list", &writer->proxies},       {"certificates.list", &writer->certificates},
                     {HAPROXY_SCRIPT_FILE, &writer->script}};

        if (buffer_failed(&writer->backends) < 0 || buffer_failed(&writer->ports) < 0)
                return -ENOMEM;
        (void)buffer_append(&writer->main, buffer_data(&writer->backends), buffer_length(&writer->backends));
        (void)buffer_append(&writer->main, buffer_data(&writer->ports), buffer_length(&writer->ports));
        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                if (add_file(writer, files[i].name, files[i].text) < 0)
                        return -ENOMEM;
        return haproxy_passes_through(writer) ? add_file(writer, "tls.map", &writer->tls_map) : 0;
}

int haproxy_configure(const HaproxySite *site, json_t **ret, Error *error) {
        const json_t *authority = json_object_get(site->state, "authority"), *range;
        const char *thumbprint = json_text(authority, "thumbprint");
        _cleanup_(writer_deinit) Writer writer = {.site = site,
                                                  .settings = json_object_get(site->state, "settings"),
                                                  .files = json_object(),
                                                  .hosts = json_object(),
                                                  .passed = json_object(),
                                                  .chains = json_object()};
        size_t i;
        int r;

        if (!*thumbprint || !consists_of(thumbprint, ALPHANUMERIC "-_"))
                return error_set(error, -EINVAL, "the ACME account has no valid thumbprint");
        /* The first certificate is the one for unknown names. */
        r = entrance_settings_check(writer.settings, error)
                    ?: add_certificate(&writer, json_object_get(authority, "fallback"), "entrance.invalid")
                    ?: add_hosts(&writer, error) ?: add_routes(&writer);
        if (r < 0)
                return r;
        json_array_foreach (json_object_get(writer.settings, "proxies"), i, range)
                (void)buffer_printf(&writer.proxies, "%s\n", json_string_value(range));
        haproxy_write_script(&writer.script);
        haproxy_write_users(&writer);
        haproxy_write_general(&writer);
        haproxy_write_ring(&writer);
        haproxy_write_frontend(&writer, thumbprint);
        r = add_files(&writer);
        if (r < 0)
                return r;
        *ret = take_ptr(writer.files);
        return 0;
}
