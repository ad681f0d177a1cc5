/* Chooses the address that takes the place of a wildcard in what a member tells clients and other members. */
#include "store/settings-advertise.h"

#include <errno.h>

#include "net/own-address.h"

static bool is_for_others(const Url *url) {
        return !url_is_wildcard(url) && !url_is_loopback(url);
}

/* A listener at "::" also serves IPv4, but one at 0.0.0.0 does not serve IPv6. */
static bool can_serve(const Url *wildcard, const Url *url) {
        return strchr(wildcard->host, ':') || !strchr(url->host, ':');
}

/* `known`: URLs at which the administrator says that this machine is reached. They beat any guess. */
static void replace_wildcard(Url *url, const UrlList *listen, const UrlList *known) {
        const Url *listener = NULL;

        for (size_t i = 0; i < listen->length; i++)
                if (listen->items[i].port == url->port && (!listener || !url_is_loopback(&listen->items[i])))
                        listener = &listen->items[i];
        if (listener)
                memcpy(url->host, listener->host, sizeof(url->host));
        if (!url_is_wildcard(url))
                return;
        for (size_t i = 0; i < known->length; i++)
                if (is_for_others(&known->items[i]) && can_serve(url, &known->items[i])) {
                        memcpy(url->host, known->items[i].host, sizeof(url->host));
                        return;
                }
        own_address_fill(url);
}

static bool has_wildcard(const UrlList *urls) {
        for (size_t i = 0; i < urls->length; i++)
                if (url_is_wildcard(&urls->items[i]))
                        return true;
        return false;
}

/* `*text`, the value of the flag, is replaced. */
static int replace_flag(Settings *s, const char *flag, char **text, Buffer *fresh) {
        int r;

        if (!buffer_string(fresh) || buffer_failed(fresh))
                return -ENOMEM;
        r = string_list_take(&s->warnings,
                             str_printf("nobody can reach this member at the wildcard address in %s: advertising %s "
                                        "instead. To choose another address, set --%s",
                                        *text, buffer_string(fresh), flag));
        if (r < 0)
                return r;
        free(*text);
        *text = buffer_steal_string(fresh, NULL);
        return *text ? 0 : -ENOMEM;
}

static int settle_list(Settings *s, const char *flag, char **text, UrlList *urls, const UrlList *listen,
                       const UrlList *known) {
        _cleanup_string_list_ StringList seen = {0};
        _cleanup_buffer_ Buffer fresh = BUFFER_INIT;

        if (!has_wildcard(urls))
                return 0;
        for (size_t i = 0; i < urls->length; i++) {
                char one[URL_TEXT_MAX];
                Url url = urls->items[i];

                if (url_is_wildcard(&url))
                        replace_wildcard(&url, listen, known);
                url_format(&url, one);
                if (string_list_contains(&seen, one))
                        continue;
                (void)buffer_printf(&fresh, "%s%s", seen.length > 0 ? "," : "", one);
                urls->items[seen.length] = url;
                if (string_list_add(&seen, one) < 0)
                        return -ENOMEM;
        }
        urls->length = seen.length;
        return replace_flag(s, flag, text, &fresh);
}

/* False: `entry` is not NAME=URL, which bootstrap_parse() reports. */
static bool parse_entry(Slice entry, Slice *ret_name, Url *ret_url) {
        _cleanup_free_ char *text = NULL;

        if (!slice_split(&entry, '=', ret_name) || !entry.data)
                return false;
        text = slice_dup(entry);
        return text && url_parse(text, 0, ret_url, NULL) >= 0;
}

/* Where --initial-cluster says that this member is. */
static bool find_own_entry(const Settings *s, Url *ret) {
        Slice rest = slice_from(s->initial_cluster ?: ""), entry, name;

        while (slice_split(&rest, ',', &entry))
                if (parse_entry(slice_trim(entry), &name, ret) && slice_equals(name, slice_from(s->name)) &&
                    is_for_others(ret))
                        return true;
        return false;
}

/* Another member at a wildcard can only be on this machine. It replaces the same entries, so both derive the same IDs. */
static int settle_founders(Settings *s) {
        _cleanup_buffer_ Buffer fresh = BUFFER_INIT;
        Slice rest = slice_from(s->initial_cluster), entry, name;
        size_t count = 0, replaced = 0;

        while (slice_split(&rest, ',', &entry)) {
                char text[URL_TEXT_MAX];
                Url url;

                (void)buffer_append_string(&fresh, count++ > 0 ? "," : "");
                if (!parse_entry(slice_trim(entry), &name, &url) || !url_is_wildcard(&url)) {
                        (void)buffer_append(&fresh, entry.data, entry.length);
                        continue;
                }
                replace_wildcard(&url, &s->listen_peer, &s->advertise_peer);
                url_format(&url, text);
                (void)buffer_printf(&fresh, "%.*s=%s", (int)name.length, name.data, text);
                replaced++;
        }
        return replaced > 0 ? replace_flag(s, "initial-cluster", &s->initial_cluster, &fresh) : 0;
}

int settings_advertise_settle(Settings *s) {
        const bool has_founders = flag_is_given(s->initial_cluster);
        Url own;
        const UrlList known = {&own, find_own_entry(s, &own)};
        int r;

        if (settings_proxy_is_on(&s->proxy))
                return 0; /* it advertises nothing */
        r = settle_list(s, "initial-advertise-peer-urls", &s->initial_advertise_peer_urls, &s->advertise_peer,
                        &s->listen_peer, &known);
        if (r < 0)
                return r;
        r = settle_list(s, "advertise-client-urls", &s->advertise_client_urls, &s->advertise_client, &s->listen_client,
                        &s->advertise_peer);
        if (r < 0)
                return r;
        /* A member that joins is recognised by the URL that was added. It corrects that once it is in. */
        return has_founders && str_equals(s->initial_cluster_state, "new") ? settle_founders(s) : 0;
}
