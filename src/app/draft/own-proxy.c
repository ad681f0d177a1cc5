/*
 * Skims labels, variables and configuration files for host names; see own-proxy.h. It is no parser of these languages, since
 * the result is only advice. Nothing leaves this file that --publish would not take as a name.
 */
#include "app/draft/own-proxy.h"

#include <errno.h>

#include "app/draft/diff.h"
#include "app/draft/publish.h"
#include "base/encode.h"
#include "base/json.h"
#include "base/text.h"
#include "fleet/unit/network-keys.h"

#define SEPARATORS " \t\r\n,`\"'"

enum { LINE_MAX_BYTES = 4096 };

typedef struct Search {
        const json_t *body; /* of the container that is being read */
        StringList *hosts;
        bool lacks_memory;
} Search;

/* ---- ports ---- */

OwnProxyPorts own_proxy_ports(const json_t *container) {
        const json_t *host = json_object_get(json_object_get(container, "create"), "HostConfig"), *bindings;
        OwnProxyPorts ports = {0};
        const char *port;

        if (str_equals(json_text(host, "NetworkMode"), "host"))
                return ports;
        json_object_foreach (json_object_get(host, "PortBindings"), port, bindings) {
                if (!str_ends_with(port, "/tcp"))
                        continue;
                if (json_find(bindings, "HostPort", "80"))
                        ports.http = (uint16_t)strtoul(port, NULL, 10);
                if (json_find(bindings, "HostPort", "443"))
                        ports.tls = (uint16_t)strtoul(port, NULL, 10);
        }
        if (ports.tls == (ports.http ?: PUBLISH_HTTP_PORT)) /* a port that gets plain HTTP has no TLS */
                return (OwnProxyPorts){.http = ports.tls};
        return ports;
}

/* ---- texts ---- */

/* The word may have a scheme, a port and a path. */
static void add_host(Search *search, const char *word) {
        const char *start = strstr(word, "://") ? strstr(word, "://") + strlen("://") : word;
        _cleanup_free_ char *host = strndup(start, strcspn(start, ":/")), *name = NULL;
        const int r = host ? app_publish_read_name(host, &name, NULL) : -ENOMEM;

        search->lacks_memory |= r == -ENOMEM;
        if (r < 0 || search->hosts->length == OWN_PROXY_HOSTS_MAX)
                return;
        search->lacks_memory |= list_add_once(search->hosts, name) < 0;
}

/* The list ends before any of the characters in `ends`. */
static void add_hosts(Search *search, const char *list, const char *ends) {
        _cleanup_free_ char *copy = strndup(list, strcspn(list, ends));
        char *rest = copy;

        search->lacks_memory |= !copy;
        while (rest)
                add_host(search, strsep(&rest, SEPARATORS));
}

/* NULL: the container does not have it. */
static const char *find_variable(const Search *search, Slice name) {
        const json_t *all = json_object_get(search->body, "Env");

        for (size_t i = 0; i < json_array_size(all); i++) {
                const char *entry = json_item(all, i);

                if (slice_equals((Slice){entry, strcspn(entry, "=")}, name) && entry[name.length])
                        return entry + name.length + 1;
        }
        return NULL;
}

/* Fills in ${NAME} as in the templates of nginx, and Caddy's {$NAME} and {$NAME:DEFAULT}. It leaves a comment out. */
static void expand(const Search *search, const char *line, Buffer *to) {
        while (*line && *line != '#' && buffer_length(to) < LINE_MAX_BYTES) {
                const char *end = str_starts_with(line, "${") || str_starts_with(line, "{$") ? strchr(line, '}') : NULL;
                const char *value, *after;

                if (!end) {
                        (void)buffer_append_byte(to, *line++);
                        continue;
                }
                after = line + 2 + strcspn(line + 2, ":}");
                value = find_variable(search, (Slice){line + 2, (size_t)(after - line - 2)});
                if (value)
                        (void)buffer_append_string(to, value);
                else if (after < end)
                        (void)buffer_append(to, after + 1, (size_t)(end - after - 1));
                line = end + 1;
        }
}

/* Traefik's rules, such as Host(`a.example`, `b.example`). */
static void read_rules(Search *search, const char *text) {
        static const char *const matchers[] = {"Host(", "HostSNI("};

        for (size_t i = 0; i < ARRAY_SIZE(matchers); i++)
                for (const char *at = text; (at = strstr(at, matchers[i])); at++)
                        add_hosts(search, at + strlen(matchers[i]), ")(");
}

/* The examples of nginx and Apache have "localhost" for a server that takes any name. */
static void read_directive(Search *search, const char *line) {
        static const char *const words[] = {"server_name", "ServerName", "ServerAlias"};

        for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
                const char *at = strstr(line, words[i]), *value = at ? at + strlen(words[i]) : "";

                if (!at || (at > line && !strchr(" \t;{", at[-1])) || strspn(value, " \t") == 0)
                        continue;
                value += strspn(value, " \t");
                if (!str_starts_with(value, "localhost;") && !str_equals(value, "localhost"))
                        add_hosts(search, value, ";");
        }
}

/* The addresses of a Caddyfile's sites stand outside of all braces. Returns how many are open after the line. */
static int read_caddy_line(Search *search, const char *line, int depth) {
        const bool has_addresses = depth == 0 && *line && !strchr("{(&", *line) && !str_starts_with(line, "import ");

        if (has_addresses)
                add_hosts(search, line, "{");
        if (has_addresses && !str_ends_with(line, ",") && !strchr(line, '{')) /* the only site needs no braces */
                return 1;
        for (; *line; line++)
                depth += (*line == '{') - (*line == '}');
        return depth;
}

static void read_text(Search *search, Slice text, bool is_caddyfile) {
        int depth = 0;
        Slice part;

        while (slice_split(&text, '\n', &part)) {
                _cleanup_free_ char *written =
                        slice_dup((Slice){part.data, min_of(part.length, (size_t)LINE_MAX_BYTES)});
                _cleanup_buffer_ Buffer expanded = BUFFER_INIT;
                _cleanup_free_ char *line = NULL;

                expand(search, written ?: "", &expanded);
                line = slice_dup(slice_trim(buffer_text(&expanded)));
                search->lacks_memory |= !written || !line;
                if (!line)
                        return;
                if (is_caddyfile) {
                        depth = read_caddy_line(search, line, depth);
                        continue;
                }
                read_rules(search, line);
                read_directive(search, line);
        }
}

/* ---- a service ---- */

static void read_files(Search *search, const json_t *files) {
        const json_t *file;
        size_t i;

        json_array_foreach (files, i, file) {
                const char *path = json_text(file, "path");
                _cleanup_buffer_ Buffer text = BUFFER_INIT;

                if (str_starts_with(path, "files/") &&
                    decode_base64(&text, BASE64_STANDARD, slice_from(json_text(file, "data"))) == 0)
                        read_text(search, buffer_text(&text),
                                  strstr(path, "Caddyfile") || str_ends_with(path, ".caddy"));
        }
}

/* As in "caddy reverse-proxy --from HOST" and "caddy file-server --domain HOST". */
static void read_command(Search *search) {
        const json_t *words = json_object_get(search->body, "Cmd");

        for (size_t i = 0; i < json_array_size(words); i++) {
                const char *word = json_item(words, i);

                if (str_equals(word, "--from") || str_equals(word, "--domain"))
                        add_hosts(search, json_item(words, i + 1), "");
                else if (str_starts_with(word, "--from=") || str_starts_with(word, "--domain="))
                        add_hosts(search, strchr(word, '=') + 1, "");
        }
}

/* What proxies find through docker.sock: Traefik and caddy-docker-proxy read labels, and nginx-proxy a variable. */
static void read_announcements(Search *search) {
        const json_t *labels = json_object_get(search->body, "Labels"), *value;
        const char *label;

        json_object_foreach ((json_t *)labels, label, value) {
                if (str_starts_with(label, "traefik.") && !str_equals(json_text(labels, "traefik.enable"), "false"))
                        read_rules(search, json_as_text(value));
                if (str_equals(label, "caddy") || (str_starts_with(label, "caddy_") && !strchr(label, '.')))
                        add_hosts(search, json_as_text(value), "");
        }
        add_hosts(search, find_variable(search, slice_from("VIRTUAL_HOST")) ?: "", "");
}

/* An image that has its configuration built in takes the name from such a variable. */
static void read_usual_variables(Search *search) {
        static const char *const names[] = {"DOMAIN", "DOMAIN_NAME", "SERVER_NAME", "SITE_ADDRESS"};

        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                add_hosts(search, find_variable(search, slice_from(names[i])) ?: "", "");
}

int own_proxy_find_hosts(const json_t *bundles, const char *proxy, StringList *hosts) {
        json_auto_t *own = app_container_of(json_object_get(bundles, proxy));
        Search search = {.hosts = hosts};
        const json_t *files;
        const char *name;

        json_object_foreach ((json_t *)bundles, name, files) {
                json_auto_t *container = app_container_of(files);

                search.body = json_object_get(container, "create");
                read_announcements(&search);
        }
        search.body = json_object_get(own, "create");
        read_command(&search);
        read_files(&search, json_object_get(bundles, proxy));
        if (hosts->length == 0)
                read_usual_variables(&search);
        return search.lacks_memory ? -ENOMEM : 0;
}
