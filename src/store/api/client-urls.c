/* A container reaches the store through address translation, so only its Host field says which URL works for it. */
#include "store/api/client-urls.h"

#include <errno.h>
#include <stdio.h>

#include "net/address.h"
#include "net/member-list.h"

#define HOST_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:"

/* False: `text` is not just http://HOST[:PORT]. */
static bool normalise(const char *text, uint16_t default_port, char ret[static URL_TEXT_MAX]) {
        Url url;

        if (url_parse(text, default_port, &url, NULL) < 0 || url.scheme != URL_HTTP || url.path[0] ||
            url.host[strspn(url.host, HOST_CHARACTERS)] || url_is_wildcard(&url))
                return false;
        url_format(&url, ret);
        return true;
}

bool client_urls_find_local(const HttpRequest *request, GuardOrigin origin, char ret[static URL_TEXT_MAX]) {
        const Slice host = http_request_header(request, "Host");
        char text[URL_TEXT_MAX], address[INET6_ADDRSTRLEN + sizeof("[]:65535")];
        struct sockaddr_storage own, peer;

        if (origin == GUARD_MACHINE || http_request_is_tls(request) || http_request_addresses(request, &own, &peer) < 0)
                return false;
        (void)snprintf(text, sizeof(text), "http://%.*s", (int)host.length, host.data ?: "");
        if (normalise(text, address_port(&own), ret))
                return true;
        address_format(&own, address, sizeof(address));
        (void)snprintf(ret, URL_TEXT_MAX, "http://%s", address);
        return true;
}

bool client_urls_find_substitute(const HttpRequest *request, GuardOrigin origin, char ret[static URL_TEXT_MAX]) {
        const Slice wish = http_request_header(request, MEMBER_LIST_FIELD);
        char text[URL_TEXT_MAX];

        if (!wish.data)
                return client_urls_find_local(request, origin, ret);
        (void)snprintf(text, sizeof(text), "%.*s", (int)wish.length, wish.data);
        return normalise(text, 0, ret); /* MEMBER_LIST_ADVERTISED is not a URL */
}

static bool has_https(const StringList *urls) {
        for (size_t i = 0; i < urls->length; i++)
                if (str_starts_with(urls->items[i], "https://"))
                        return true;
        return false;
}

static bool is_open_to_all(const char *text) {
        Url url;

        return url_parse(text, 0, &url, NULL) >= 0 && url.scheme == URL_HTTP && !url_is_loopback(&url);
}

int client_urls_add(StringList *urls, const StoreMember *member, const char *substitute) {
        const bool replaces = substitute && has_https(&member->client_urls);
        const size_t before = urls->length;

        for (size_t i = 0; i < member->client_urls.length; i++) {
                const char *url = member->client_urls.items[i];

                if ((!replaces || is_open_to_all(url)) && string_list_add(urls, url) < 0)
                        return -ENOMEM;
        }
        if (!replaces || urls->length > before || string_list_contains(urls, substitute))
                return 0;
        return string_list_add(urls, substitute);
}
