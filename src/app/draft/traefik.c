/* Suggests the arguments for --publish that match a service's labels for Traefik; see publish.h. */
#include <errno.h>

#include "app/draft/internal.h"
#include "app/draft/publish.h"
#include "base/json.h"

/* The value of the first label with that beginning and that end, or "". */
static const char *find_label(const json_t *service, const char *prefix, const char *suffix) {
        const json_t *value;
        const char *label;

        json_object_foreach (json_object_get(service, "labels"), label, value)
                if (str_starts_with(label, prefix) && str_ends_with(label, suffix))
                        return json_as_text(value);
        return "";
}

/* Traefik takes the port of its label, or else the container's only one. 0: only the image may know it. */
static unsigned guess_port(const json_t *service, const char *prefix) {
        const char *labelled = find_label(service, prefix, ".loadbalancer.server.port");

        if (*labelled)
                return (uint16_t)strtoul(labelled, NULL, 10);
        return (uint16_t)(strtoul(json_item(json_object_get(service, "expose"), 0), NULL, 10)
                                  ?: (unsigned long)json_int(json_array_get(json_object_get(service, "ports"), 0),
                                                             "target"));
}

/* The first argument of the rule's next call of that matcher, as in Host(`a.example`). Advances *at; NULL at the end. */
static char *next_argument(const char **at, const char *matcher) {
        const char *call = strstr(*at, matcher), *quote = call ? call + strlen(matcher) : NULL;
        const char *end = quote && (*quote == '`' || *quote == '"') ? strchr(quote + 1, *quote) : NULL;

        if (!end)
                return NULL;
        *at = end;
        return slice_dup((Slice){quote + 1, (size_t)(end - quote - 1)});
}

static int suggest(const char *service, unsigned port, const char *name, const char *option, json_t *arguments) {
        _cleanup_free_ char *argument =
                str_printf("%s:%.0u%s=%s%s%s", service, port, port > 0 ? "" : "PORT", name, *option ? " " : "", option);

        return argument ? app_list_add(arguments, argument) : -ENOMEM;
}

static int suggest_rule(const char *name, const json_t *service, const char *rule, json_t *arguments) {
        _cleanup_free_ char *path = next_argument(&(const char *){rule}, "PathPrefix(");
        const char *scheme = find_label(service, "traefik.http.services.", ".loadbalancer.server.scheme");
        const char *option = str_equals(scheme, "https") || str_equals(scheme, "h2c") ? scheme : "";

        for (;;) {
                _cleanup_free_ char *host = next_argument(&rule, "Host("), *text = NULL, *published = NULL;

                if (!host)
                        return 0;
                text = str_printf("%s%s", host, path ?: "");
                if (!text || strchr(text, ' ') || app_publish_read_name(text, &published, NULL) < 0)
                        continue;
                if (suggest(name, guess_port(service, "traefik.http.services."), published, option, arguments) < 0)
                        return -ENOMEM;
        }
}

int app_publish_suggest(const char *name, const json_t *service, json_t *arguments) {
        const json_t *labels = json_object_get(service, "labels"), *value;
        const char *label;

        if (str_equals(json_text(labels, "traefik.enable"), "false"))
                return 0;
        json_object_foreach ((json_t *)labels, label, value)
                if (str_starts_with(label, "traefik.http.routers.") && str_ends_with(label, ".rule") &&
                    suggest_rule(name, service, json_as_text(value), arguments) < 0)
                        return -ENOMEM;
        /* The outer port stands only in Traefik's own configuration. */
        if (*find_label(service, "traefik.tcp.routers.", ".rule"))
                return suggest(name, guess_port(service, "traefik.tcp.services."), ":PORT", "", arguments);
        return 0;
}
