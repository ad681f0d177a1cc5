/* Checks and changes the settings. The checks are what keeps a user's text from becoming configuration. */
#include "fleet/entrance/rules/settings.h"

#include <arpa/inet.h>
#include <errno.h>

#include "base/json.h"
#include "fleet/entrance/rules/host.h"

#define ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

enum { WORD_MAX = 200, PATCH_DEPTH_MAX = 4 };

static bool is_word_of(const char *text, const char *characters) {
        return text && *text && strlen(text) <= WORD_MAX && !text[strspn(text, characters)];
}

static int check_members(const json_t *object, const char *what, const char *known, Error *error) {
        const json_t *value;
        const char *name;

        if (object && !json_is_object(object))
                return error_set(error, -EINVAL, "%s must be an object", what);
        json_object_foreach ((json_t *)object, name, value)
                if (known && slice_find_word(slice_from(known), ' ', slice_from(name)) < 0)
                        return error_set(error, -EINVAL, "unknown member \"%s\" in %s", name, what);
        return 0;
}

static bool is_range(const char *text) {
        const size_t length = strcspn(text, "/");
        const bool is_ipv6 = strchr(text, ':');
        char address[INET6_ADDRSTRLEN] = "";
        struct in6_addr parsed;
        uint64_t bits;

        if (length >= sizeof(address))
                return false;
        memcpy(address, text, length);
        return inet_pton(is_ipv6 ? AF_INET6 : AF_INET, address, &parsed) == 1 &&
               (!text[length] || (strlen(text + length) <= strlen("/128") &&
                                  str_parse_u64(slice_from(text + length + 1), is_ipv6 ? 128 : 32, &bits) >= 0));
}

static int check_ranges(const json_t *ranges, Error *error) {
        const json_t *range;
        size_t i;

        if (ranges && !json_is_array(ranges))
                return error_set(error, -EINVAL, "address ranges must be an array");
        json_array_foreach (ranges, i, range)
                if (!is_range(json_as_text(range)))
                        return error_set(error, -EINVAL,
                                         "\"%s\" is not an address or a range, such as 192.0.2.0/24 or 2001:db8::/32",
                                         json_as_text(range));
        return 0;
}

static int check_limit(const char *host, const json_t *limit, Error *error) {
        json_t *users = json_object_get(limit, "users"), *hash;
        const char *user;

        if (!entrance_host_is_routable(host))
                return error_set(error, -EINVAL,
                                 "\"%s\" is not a host name, such as shop.example.org or *.example.org, nor a TCP "
                                 "port, such as :2222",
                                 host);
        if (users && entrance_host_port(host) > 0)
                return error_set(error, -EINVAL, "a TCP port cannot ask for a password, since that is a part of HTTP");
        if (check_members(limit, "a limit", "ranges users", error) < 0 ||
            check_members(users, "\"users\"", NULL, error) < 0)
                return -EINVAL;
        json_object_foreach (users, user, hash) {
                if (!is_word_of(user, ALPHANUMERIC "._@-"))
                        return error_set(error, -EINVAL, "a user's name has 1 to %d letters, digits and \"._@-\"",
                                         WORD_MAX);
                /* The hash sets no number of rounds: HAProxy computes it for each request, and would stall. */
                if (!is_word_of(json_string_value(hash), ALPHANUMERIC "./$") ||
                    !str_starts_with(json_string_value(hash), "$6$"))
                        return error_set(error, -EINVAL, "a password must be hashed as \"openssl passwd -6\" does");
        }
        return check_ranges(json_object_get(limit, "ranges"), error);
}

static int check_acme(const json_t *acme, Error *error) {
        const char *server = json_text(acme, "server");
        const json_t *email = json_object_get(acme, "email"), *root = json_object_get(acme, "root");

        if (check_members(acme, "\"acme\"", "server email root", error) < 0)
                return -EINVAL;
        if (!str_equals(server, ENTRANCE_ACME_NONE) &&
            (!str_starts_with(server, "https://") || !is_word_of(server, ALPHANUMERIC ":/._~%-[]")))
                return error_set(error, -EINVAL, "expected the URL of an ACME server's directory, such as %s",
                                 ENTRANCE_ACME_DEFAULT);
        if (email &&
            (!is_word_of(json_string_value(email), ALPHANUMERIC "._+@-") || !strchr(json_string_value(email), '@')))
                return error_set(error, -EINVAL, "expected an e-mail address, such as admin@example.org");
        if (root && !strstr(json_as_text(root), "-----BEGIN CERTIFICATE-----"))
                return error_set(error, -EINVAL, "the root of the ACME server must be a certificate in PEM form");
        return 0;
}

static int check_redirects(const json_t *redirects, Error *error) {
        const json_t *target;
        const char *host;

        if (check_members(redirects, "\"redirects\"", NULL, error) < 0)
                return -EINVAL;
        json_object_foreach ((json_t *)redirects, host, target) {
                const char *next = json_as_text(target);

                if (!entrance_host_is_valid(host) && !entrance_host_is_wildcard(host))
                        return error_set(error, -EINVAL, "\"%s\" is not a host name, such as www.example.org", host);
                if (!entrance_host_is_valid(next))
                        return error_set(error, -EINVAL,
                                         "a redirect leads to a host name, such as example.org, and keeps the path. "
                                         "\"%s\" is none",
                                         next);
                if (json_object_get(redirects, next))
                        return error_set(error, -EINVAL, "%s cannot lead to %s, which is redirected itself", host,
                                         next);
        }
        return 0;
}

static bool is_metadata(const char *text) {
        const char *sign = text ? strchr(text, '=') : NULL;

        return is_word_of(text, ALPHANUMERIC "._-=") && sign && sign > text && sign[1] && !strchr(sign + 1, '=');
}

int entrance_settings_check(const json_t *settings, Error *error) {
        json_t *limits = json_object_get(settings, "limits"), *limit;
        const json_t *acme = json_object_get(settings, "acme"), *machines = json_object_get(settings, "machines");
        const json_t *proxies = json_object_get(settings, "proxies");
        const json_t *protocol = json_object_get(settings, "proxyProtocol");
        const char *host;

        if (check_members(settings, "the settings",
                          "format accessLog acme limits machines proxies proxyProtocol redirects", error) < 0 ||
            check_redirects(json_object_get(settings, "redirects"), error) < 0 ||
            check_members(limits, "\"limits\"", NULL, error) < 0 || check_ranges(proxies, error) < 0)
                return -EINVAL;
        json_object_foreach (limits, host, limit)
                if (check_limit(host, limit, error) < 0)
                        return -EINVAL;
        if (machines && !is_metadata(json_string_value(machines)))
                return error_set(error, -EINVAL, "machines are chosen by one pair of metadata, such as entrance=yes");
        if (json_object_get(settings, "accessLog") && !json_is_boolean(json_object_get(settings, "accessLog")))
                return error_set(error, -EINVAL, "\"accessLog\" must be true or false");
        if (protocol && !json_is_boolean(protocol))
                return error_set(error, -EINVAL, "\"proxyProtocol\" must be true or false");
        if (json_is_true(protocol) && json_array_size(proxies) == 0)
                return error_set(error, -EINVAL,
                                 "the PROXY protocol needs trusted proxies, since its sender can claim any address");
        return acme ? check_acme(acme, error) : 0;
}

/* Below PATCH_DEPTH_MAX nothing valid is an object, so the check refuses what is copied there. */
static int merge(json_t *target, const json_t *patch, unsigned depth) { /* NOLINT(misc-no-recursion) */
        const char *name;
        json_t *value;

        json_object_foreach ((json_t *)patch, name, value) {
                json_auto_t *result = json_deep_copy(value);

                if (json_is_object(value) && depth < PATCH_DEPTH_MAX) {
                        json_t *before = json_object_get(target, name);

                        json_decref(result);
                        result = json_is_object(before) ? json_incref(before) : json_object();
                        if (!result || merge(result, value, depth + 1) < 0)
                                return -ENOMEM;
                }
                if (json_is_null(result) || (json_is_object(result) && json_object_size(result) == 0) ||
                    (json_is_array(result) && json_array_size(result) == 0))
                        (void)json_object_del(target, name);
                else if (json_object_set(target, name, result) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int entrance_settings_patch(json_t *settings, const json_t *patch, Error *error) {
        if (!json_is_object(patch))
                return error_set(error, -EINVAL, "a change of the settings must be a JSON object");
        return merge(settings, patch, 0) ?: entrance_settings_check(settings, error);
}

/* ---- the two records ---- */

void entrance_settings_select(json_t *settings, SettingsRecord record) {
        json_t *limits = json_object_get(settings, "limits"), *value;
        const bool is_later = record == SETTINGS_LATER;
        const char *name;
        void *next;

        json_object_foreach_safe(limits, next, name, value) {
                if (entrance_host_is_valid(name) == is_later)
                        (void)json_object_del(limits, name);
        }
        if (json_is_object(limits) && json_object_size(limits) == 0)
                (void)json_object_del(settings, "limits");
        json_object_foreach_safe(settings, next, name, value) {
                const bool came_later = str_equals(name, "accessLog") || str_equals(name, "redirects");

                if (!str_equals(name, "limits") && came_later != is_later)
                        (void)json_object_del(settings, name);
        }
}

int entrance_settings_join(json_t *state) {
        json_auto_t *later = json_incref(json_object_get(state, ENTRANCE_LATER_SETTINGS));

        if (!later)
                return 0;
        (void)json_object_del(state, ENTRANCE_LATER_SETTINGS);
        if (!json_object_get(state, "settings"))
                return json_object_set(state, "settings", later) < 0 ? -ENOMEM : 0;
        return json_object_update_recursive(json_object_get(state, "settings"), later) < 0 ? -ENOMEM : 0;
}

/* ---- redirects ---- */

json_t *entrance_add_redirects(const json_t *routes, const json_t *state) {
        json_auto_t *all = json_copy((json_t *)routes);
        const json_t *target;
        const char *host;

        json_object_foreach (json_object_get(json_object_get(state, "settings"), "redirects"), host, target) {
                size_t at = 0;

                while (at < json_array_size(all) && strcmp(json_text(json_array_get(all, at), "host"), host) < 0)
                        at++;
                if (str_equals(json_text(json_array_get(all, at), "host"), host))
                        continue;
                if (json_array_insert_new(all, at,
                                          json_pack("{ss,ss,ss,sO,s[]}", "host", host, "path", "/", "owner", "",
                                                    "redirect", target, "backends")) < 0)
                        return NULL;
        }
        return json_incref(all);
}
