/* Reads the options of a network. Docker ignores those that it does not know; here they are refused by name. */
#include "containers/network/bridge-options.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_ether.h>
#include <stdio.h>

#include "base/json.h"

#define NETWORK "com.docker.network."
#define BRIDGE NETWORK "bridge."
/* The name goes into firewall rules, and into the name of their table. */
#define LINK_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

static int wrong(const char *key, const char *value, const char *right, Error *error) {
        return error_set(error, -EINVAL, "failed to parse %s value: \"%.64s\" is not %s", key, value, right);
}

/* Sets *ret if the value is `when`. */
static int read_switch(const char *key, const char *value, bool when, bool *ret, Error *error) {
        bool given;

        if (str_parse_bool(slice_from(value), &given) < 0)
                return wrong(key, value, "true or false", error);
        *ret = given == when;
        return 0;
}

static int read_name(const char *key, const char *value, char *ret, size_t size, Error *error) {
        if (strlen(value) >= size || value[strspn(value, LINK_CHARACTERS)])
                return error_set(
                        error, -EINVAL,
                        "failed to parse %s value: \"%.64s\" is not a name of up to %zu letters, digits, dots, "
                        "dashes and underscores",
                        key, value, size - 1);
        (void)snprintf(ret, size, "%s", value);
        return 0;
}

static int read_mtu(const char *key, const char *value, unsigned *ret, Error *error) {
        uint64_t bytes;

        if (str_parse_u64(slice_from(value), UINT16_MAX, &bytes) < 0 || (bytes > 0 && bytes < ETH_MIN_MTU))
                return wrong(key, value, "a number from 68 to 65535", error);
        *ret = (unsigned)bytes;
        return 0;
}

/* IPv6 is taken if `ret` has room for it. 0.0.0.0 is the default, and so leaves `ret` empty. */
static int read_address(const char *key, const char *value, char *ret, size_t size, Error *error) {
        const int family = size == ADDRESS6_TEXT && strchr(value, ':') ? AF_INET6 : AF_INET;
        struct in6_addr bytes;

        if (inet_pton(family, value, &bytes) != 1)
                return wrong(key, value, size == ADDRESS6_TEXT ? "an IP address" : "an IPv4 address", error);
        if (!str_equals(value, "0.0.0.0"))
                (void)inet_ntop(family, &bytes, ret, (socklen_t)size);
        return 0;
}

static int read_option(const char *key, const char *value, BridgeOptions *options, Error *error) {
        bool flag;

        if (str_equals(key, BRIDGE "name"))
                return read_name(key, value, options->name, sizeof(options->name), error);
        if (str_equals(key, NETWORK "container_iface_prefix"))
                return read_name(key, value, options->prefix, sizeof(options->prefix), error);
        if (str_equals(key, NETWORK "driver.mtu"))
                return read_mtu(key, value, &options->mtu, error);
        if (str_equals(key, BRIDGE "enable_icc"))
                return read_switch(key, value, false, &options->isolates, error);
        if (str_equals(key, BRIDGE "enable_ip_masquerade"))
                return read_switch(key, value, false, &options->no_masquerade, error);
        if (str_equals(key, NETWORK "host_ipv4"))
                return read_address(key, value, options->source, sizeof(options->source), error);
        if (str_equals(key, BRIDGE "host_binding_ipv4"))
                return read_address(key, value, options->binding, sizeof(options->binding), error);
        if (str_equals(key, NETWORK "enable_ipv6"))
                return read_switch(key, value, true, &options->ipv6, error);
        /* It comes with options that were copied from the network "bridge", and makes no network the default. */
        if (str_equals(key, BRIDGE "default_bridge"))
                return read_switch(key, value, true, &flag, error);
        /* These ask for what every network here does. */
        if (str_equals(key, BRIDGE "inhibit_ipv4") && str_parse_bool(slice_from(value), &flag) >= 0 && !flag)
                return 0;
        if (str_equals(key, BRIDGE "gateway_mode_ipv4") && str_equals(value, "nat"))
                return 0;
        return error_set(error, -EOPNOTSUPP,
                         "network option \"%.128s\" is not supported with the value \"%.32s\": leave it out", key,
                         value);
}

int bridge_options_parse(const json_t *options, BridgeOptions *ret, Error *error) {
        BridgeOptions result = {0};
        const char *key;
        json_t *value;

        json_object_foreach ((json_t *)(uintptr_t)options, key, value) {
                int r = read_option(key, json_as_text(value), &result, error);

                if (r < 0)
                        return r;
        }
        *ret = result;
        return 0;
}

bool bridge_options_need_later_version(const BridgeOptions *options) {
        return options->prefix[0] || options->isolates || options->no_masquerade || options->source[0] ||
               options->binding[0];
}
