/*
 * The network configuration that a source hands to the planner, and the machine's addresses that follow from it. A
 * drive names no addresses of its own, so $private_ipv4 comes from the first static address of its configuration.
 */
#include <arpa/inet.h>
#include <errno.h>

#include "host/boot/config/metadata-json.h"
#include "host/boot/config/node.h"

/* RFC 1918, RFC 6598 and, for IPv6, RFC 4193. */
static bool is_private(const unsigned char *bytes, bool ipv6) {
        if (ipv6)
                return (bytes[0] & 0xfe) == 0xfc;
        return bytes[0] == 10 || (bytes[0] == 172 && (bytes[1] & 0xf0) == 16) || (bytes[0] == 192 && bytes[1] == 168) ||
               (bytes[0] == 100 && (bytes[1] & 0xc0) == 64);
}

static bool is_link_local(const unsigned char *bytes, bool ipv6) {
        return ipv6 ? bytes[0] == 0xfe && (bytes[1] & 0xc0) == 0x80 : bytes[0] == 169 && bytes[1] == 254;
}

static int infer_address(Addresses *addresses, const char *cidr) {
        _cleanup_free_ char *text = strndup(cidr, strcspn(cidr, "/"));
        unsigned char bytes[16];
        Address which;
        bool ipv6;

        if (!text)
                return -ENOMEM;
        ipv6 = strchr(text, ':');
        if (inet_pton(ipv6 ? AF_INET6 : AF_INET, text, bytes) != 1 || is_link_local(bytes, ipv6))
                return 0;
        which = address_of_kind(!is_private(bytes, ipv6), ipv6);
        return addresses->values[which] ? 0 : addresses_set(addresses, which, slice_from(text), NULL);
}

/* One walk serves versions 1 and 2 and network_data.json. `own`: the texts in `node` are the machine's addresses. */
static int infer_below(Addresses *addresses, const ConfigNode *node, const char *parent, bool own) {
        if (node->kind == CONFIG_SCALAR)
                return own ? infer_address(addresses, node->text.data) : 0;
        for (size_t i = 0; i < node->length; i++) {
                const ConfigEntry *entry = &node->entries[i];
                const char *name = entry->name;
                bool is_own = name ? str_equals(name, "ip_address") ||
                                              (str_equals(name, "address") && str_equals(parent, "subnets")) ||
                                              (str_equals(name, "addresses") && !str_equals(parent, "nameservers"))
                                   : own;
                /* Version 2 writes an address that has options as a key. */
                int r = own && name ? infer_address(addresses, entry->written)
                                    : infer_below(addresses, entry->value, name ?: parent, is_own);

                if (r < 0)
                        return r;
        }
        return 0;
}

int metadata_offer_network(Metadata *metadata, Slice text, NetworkFormat format) {
        _cleanup_config_tree_ ConfigTree tree = {0};
        _cleanup_free_ char *converted = NULL;
        Addresses *inferred = &metadata->inferred;
        Error why = ERROR_NONE;
        int r;

        if (slice_trim(text).length == 0)
                return 0;
        if (format == NETWORK_DEBIAN && metadata->wanted_format != NETWORK_DEBIAN) {
                r = interfaces_convert(text, &converted, &why);
                if (r < 0)
                        return metadata_tolerate(metadata, r,
                                                 "the network configuration in Debian's format is not applied", &why);
                text = slice_from(converted);
                format = NETWORK_CLOUD_INIT;
        }
        buffer_clear(&metadata->network);
        r = buffer_append(&metadata->network, text.data, text.length);
        if (r < 0)
                return r;
        addresses_deinit(inferred);
        metadata->has_network = true;
        metadata->network_format = format;
        r = config_tree_parse(text, &tree, NULL, NULL);
        if (r < 0 || !tree.root) /* the planner says what is wrong with it */
                return r == -ENOMEM ? r : 0;
        r = infer_below(inferred, tree.root, "", false);
        if (r < 0 || inferred->values[ADDRESS_PRIVATE_IPV4] || !inferred->values[ADDRESS_PUBLIC_IPV4])
                return r;
        /* A machine with one address uses it for both purposes. */
        return addresses_set(inferred, ADDRESS_PRIVATE_IPV4, slice_from(inferred->values[ADDRESS_PUBLIC_IPV4]), NULL);
}

bool metadata_only_infers(const Metadata *metadata, Address address, const char *value) {
        const char *inferred = metadata ? metadata->inferred.values[address] : NULL;

        return inferred && value && !metadata->addresses.values[address] && str_equals(inferred, value);
}

int metadata_parse_drive_addresses(Slice text, Metadata *metadata, Error *error) {
        json_auto_t *json = metadata_load_object(text, "ec2/latest/meta-data.json", error);
        _cleanup_metadata_ Metadata found = {0};

        if (!json)
                return -EINVAL;
        if (metadata_take_address(&found, ADDRESS_PRIVATE_IPV4, member(json, "local-ipv4")) < 0 ||
            metadata_take_address(&found, ADDRESS_PUBLIC_IPV4, member(json, "public-ipv4")) < 0)
                return -ENOMEM;
        for (Address one = 0; one < ADDRESSES_COUNT; one++)
                if (addresses_set(&metadata->inferred, one, slice_from(found.addresses.values[one] ?: ""), NULL) < 0)
                        return -ENOMEM;
        return 0;
}

int metadata_warn_of_address(Metadata *metadata, const char *field, Slice address) {
        if (address.length == 0)
                return 0;
        return metadata_warn(metadata,
                             "the address %.*s (%s in the meta-data) is not configured: unless DHCP provides it, add "
                             "it with a .network file",
                             (int)min_of(address.length, (size_t)64), address.data, field);
}
