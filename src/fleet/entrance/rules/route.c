/* Finds the route of a host; see route.h. */
#include "fleet/entrance/rules/route.h"

#include "base/json.h"
#include "base/shell-word.h"
#include "fleet/entrance/rules/host.h"

const json_t *entrance_find_route(const json_t *routes, const char *host) {
        const json_t *own = json_find(routes, "host", host), *route;
        size_t i;

        if (own)
                return own;
        json_array_foreach (routes, i, route)
                if (entrance_host_matches(json_text(route, "host"), host))
                        return route;
        return NULL;
}

const json_t *entrance_find_passthrough(const json_t *routes, const char *host) {
        const json_t *route = entrance_find_route(routes, host);

        return json_flag(route, "passthrough") ? route : NULL;
}

void entrance_advise_opening(const char *host, const json_t *limit, Buffer *to) {
        const char *user, *separator = "";
        const json_t *hash;

        if (json_object_get(limit, "ranges")) {
                (void)buffer_printf(to, "\"faering entrance limit %s none\"", shell_word(host).text);
                separator = " and ";
        }
        json_object_foreach (json_object_get(limit, "users"), user, hash) {
                (void)buffer_printf(to, "%s\"faering entrance password %s %s --remove\"", separator,
                                    shell_word(host).text, shell_word(user).text);
                separator = " and ";
        }
}
