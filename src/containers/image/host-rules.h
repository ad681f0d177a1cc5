#pragma once
/*
 * The settings of Docker that pick hosts: insecure-registries, and the proxy variables as Go reads them. Pure.
 * A `host` is HOST or HOST:PORT as in a URL, so an IPv6 address stands in brackets.
 */
#include "base/str.h"

/* NULL or "": not set. */
typedef struct Proxies {
        char *http, *https;
        char *exceptions; /* NO_PROXY */
} Proxies;

void proxies_deinit(Proxies *proxies);

/* The proxy for a request to `host`, borrowed from `proxies`; "": none. Loopback never has one. */
const char *proxies_choose(const Proxies *proxies, bool is_https, const char *host);

/* The name or address of `host`, without port and brackets. */
Slice host_name(const char *host);

/* Whether a list of insecure-registries has `host`, or a network with its address. Names are not looked up: ask again
 * with each of their addresses. Loopback is always insecure. */
bool host_is_insecure(const StringList *entries, const char *host);

/* HOST[:PORT], which may follow http:// or https://, or a network such as 10.0.0.0/8. */
bool host_is_insecure_entry(const char *entry);

/* An http:// or https:// URL without user, query and fragment. Gives its host. */
bool host_of_mirror(const char *url, Slice *ret_host);
