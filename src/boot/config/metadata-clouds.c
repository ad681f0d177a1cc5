/*
 * The JSON documents of clouds that have one of their own: host name, SSH keys, addresses, the instance's ID; and the user-data
 * where that is part of the document. Field names are those of each provider's documentation.
 */
#include <errno.h>

#include "base/encode.h"
#include "boot/config/metadata-json.h"

/* An ID may be a number. */
static int take_id(Metadata *metadata, const json_t *value) {
        _cleanup_free_ char *text =
                json_is_integer(value) ? str_printf("%lld", (long long)json_integer_value(value)) : NULL;

        return metadata_set_instance(metadata, text ? slice_from(text) : text_of(value));
}

/* Texts, or objects that have the key in `field`. */
static int take_keys(Metadata *metadata, const json_t *keys, const char *field, Error *error) {
        json_t *one;
        size_t i;
        int r = 0;

        json_array_foreach (keys, i, one) {
                Slice key = slice_trim(json_is_object(one) ? member(one, field) : text_of(one));

                if (r >= 0 && key.length > 0)
                        r = metadata_add_key(metadata, key, error);
        }
        return r;
}

/* One a line. */
static int take_key_lines(Metadata *metadata, Slice lines, Error *error) {
        Slice line;
        int r = 0;

        while (r >= 0 && lines.data && slice_split(&lines, '\n', &line)) {
                line = slice_trim(line);
                if (line.length > 0)
                        r = metadata_add_key(metadata, line, error);
        }
        return r;
}

/* "10.0.0.5/24" is an address, too. */
static int take_address(Metadata *metadata, Address address, Slice value) {
        const char *slash = value.length ? memchr(value.data, '/', value.length) : NULL;

        if (slash)
                value.length = (size_t)(slash - value.data);
        return metadata->addresses.values[address] ? 0 : metadata_take_address(metadata, address, value);
}

static int take_user_data(Slice text, bool encoded, Buffer *user_data, Error *error) {
        if (!user_data || text.length == 0)
                return 0;
        if (!encoded)
                return buffer_append(user_data, text.data, text.length);
        return decode_base64(user_data, BASE64_STANDARD, text) < 0
                       ? error_set(error, -EINVAL, "the user-data is not base64, which this cloud uses")
                       : 0;
}

/* ---- one function for each cloud ---- */

static int take_vultr(const json_t *json, Metadata *metadata, Buffer *user_data, Error *error) {
        const json_t *id = json_object_get(json, "instance-v2-id") ?: json_object_get(json, "instanceid");
        size_t i;
        json_t *interface;
        int r = take_id(metadata, id);

        (void)user_data;
        if (r >= 0)
                r = metadata_set_hostname(metadata, member(json, "hostname"));
        if (r >= 0)
                r = take_keys(metadata, json_object_get(json, "public-keys"), "key", error);
        if (r >= 0)
                r = metadata_take_vendor_data(metadata, json_object_get(json, "vendor-data"));
        json_array_foreach (json_object_get(json, "interfaces"), i, interface) {
                bool is_private = slice_equals(member(interface, "network-type"), slice_from("private"));

                if (r >= 0)
                        r = take_address(metadata, is_private ? ADDRESS_PRIVATE_IPV4 : ADDRESS_PUBLIC_IPV4,
                                         member(json_object_get(interface, "ipv4"), "address"));
                if (r >= 0)
                        r = take_address(metadata, is_private ? ADDRESS_PRIVATE_IPV6 : ADDRESS_PUBLIC_IPV6,
                                         member(json_object_get(interface, "ipv6"), "address"));
        }
        return r;
}

static int take_upcloud(const json_t *json, Metadata *metadata, Buffer *user_data, Error *error) {
        size_t i, j;
        json_t *interface, *one;
        int r = take_id(metadata, json_object_get(json, "instance_id"));

        if (r >= 0)
                r = metadata_set_hostname(metadata, member(json, "hostname"));
        if (r >= 0)
                r = take_keys(metadata, json_object_get(json, "public_keys"), "key", error);
        if (r >= 0)
                r = metadata_take_vendor_data(metadata, json_object_get(json, "vendor_data"));
        json_array_foreach (json_object_get(json_object_get(json, "network"), "interfaces"), i, interface) {
                bool is_public = slice_equals(member(interface, "type"), slice_from("public"));

                json_array_foreach (json_object_get(interface, "ip_addresses"), j, one) {
                        bool is_ipv6 = slice_equals(member(one, "family"), slice_from("IPv6"));
                        Address address = is_ipv6 ? ADDRESS_PRIVATE_IPV6 : ADDRESS_PRIVATE_IPV4;

                        if (is_public)
                                address = is_ipv6 ? ADDRESS_PUBLIC_IPV6 : ADDRESS_PUBLIC_IPV4;
                        if (r >= 0)
                                r = take_address(metadata, address, member(one, "address"));
                }
        }
        return r < 0 ? r : take_user_data(member(json, "user_data"), false, user_data, error);
}

static int take_oracle(const json_t *json, Metadata *metadata, Buffer *user_data, Error *error) {
        const json_t *own = json_object_get(json, "metadata");
        Slice name = member(json, "hostname");
        int r = take_id(metadata, json_object_get(json, "id"));

        if (r >= 0)
                r = metadata_set_hostname(metadata, name.length ? name : member(json, "displayName"));
        if (r >= 0)
                r = take_key_lines(metadata, member(own, "ssh_authorized_keys"), error);
        return r < 0 ? r : take_user_data(member(own, "user_data"), true, user_data, error);
}

static int take_scaleway(const json_t *json, Metadata *metadata, Buffer *user_data, Error *error) {
        const json_t *public = json_object_get(json, "public_ip"),
                     *first = json_array_get(json_object_get(json, "public_ips"), 0);
        int r = take_id(metadata, json_object_get(json, "id"));

        (void)user_data;
        if (r >= 0)
                r = metadata_set_hostname(metadata, member(json, "hostname"));
        if (r >= 0)
                r = take_keys(metadata, json_object_get(json, "ssh_public_keys"), "key", error);
        if (r >= 0)
                r = take_address(metadata, ADDRESS_PRIVATE_IPV4, member(json, "private_ip"));
        if (r >= 0)
                r = take_address(metadata, ADDRESS_PUBLIC_IPV4, member(public, "address"));
        return r < 0 ? r : take_address(metadata, ADDRESS_PUBLIC_IPV4, member(first, "address"));
}

/* Of /v1/instance, /v1/network and /v1/ssh-keys: what is in each is taken. */
static int take_akamai(const json_t *json, Metadata *metadata, Buffer *user_data, Error *error) {
        const json_t *ipv4 = json_object_get(json, "ipv4"), *ipv6 = json_object_get(json, "ipv6");
        const char *user;
        json_t *keys;
        int r = take_id(metadata, json_object_get(json, "id"));

        (void)user_data;
        if (r >= 0)
                r = metadata_set_hostname(metadata, member(json, "label"));
        json_object_foreach (json_object_get(json, "users"), user, keys)
                if (r >= 0)
                        r = take_keys(metadata, keys, "key", error);
        if (r >= 0)
                r = take_address(metadata, ADDRESS_PUBLIC_IPV4,
                                 text_of(json_array_get(json_object_get(ipv4, "public"), 0)));
        if (r >= 0)
                r = take_address(metadata, ADDRESS_PRIVATE_IPV4,
                                 text_of(json_array_get(json_object_get(ipv4, "private"), 0)));
        return r < 0 ? r : take_address(metadata, ADDRESS_PUBLIC_IPV6, member(ipv6, "slaac"));
}

static int take_azure(const json_t *json, Metadata *metadata, Buffer *user_data, Error *error) {
        const json_t *compute = json_object_get(json, "compute");
        const json_t *card = json_array_get(json_object_get(json_object_get(json, "network"), "interface"), 0);
        const json_t *ipv4 = json_array_get(json_object_get(json_object_get(card, "ipv4"), "ipAddress"), 0);
        const json_t *ipv6 = json_array_get(json_object_get(json_object_get(card, "ipv6"), "ipAddress"), 0);
        Slice name = member(json_object_get(compute, "osProfile"), "computerName");
        int r = take_id(metadata, json_object_get(compute, "vmId"));

        if (r >= 0)
                r = metadata_set_hostname(metadata, name.length ? name : member(compute, "name"));
        if (r >= 0)
                r = take_keys(metadata, json_object_get(compute, "publicKeys"), "keyData", error);
        if (r >= 0)
                r = take_address(metadata, ADDRESS_PRIVATE_IPV4, member(ipv4, "privateIpAddress"));
        if (r >= 0)
                r = take_address(metadata, ADDRESS_PUBLIC_IPV4, member(ipv4, "publicIpAddress"));
        if (r >= 0)
                r = take_address(metadata, ADDRESS_PRIVATE_IPV6, member(ipv6, "privateIpAddress"));
        return r < 0 ? r : take_user_data(member(compute, "userData"), true, user_data, error);
}

typedef int (*Take)(const json_t *json, Metadata *metadata, Buffer *user_data, Error *error);

static int take(Take take_all, const char *what, Slice text, Metadata *metadata, Buffer *user_data, Error *error) {
        json_t *json = metadata_load_object(text, what, error);
        int r = json ? take_all(json, metadata, user_data, error) : -EINVAL;

        json_decref(json);
        return r;
}

int metadata_parse_vultr(Slice text, Metadata *metadata, Buffer *user_data, Error *error) {
        return take(take_vultr, "Vultr's meta-data", text, metadata, user_data, error);
}

int metadata_parse_upcloud(Slice text, Metadata *metadata, Buffer *user_data, Error *error) {
        return take(take_upcloud, "UpCloud's meta-data", text, metadata, user_data, error);
}

int metadata_parse_oracle(Slice text, Metadata *metadata, Buffer *user_data, Error *error) {
        return take(take_oracle, "Oracle's meta-data", text, metadata, user_data, error);
}

int metadata_parse_scaleway(Slice text, Metadata *metadata, Buffer *user_data, Error *error) {
        return take(take_scaleway, "Scaleway's meta-data", text, metadata, user_data, error);
}

int metadata_parse_akamai(Slice text, Metadata *metadata, Buffer *user_data, Error *error) {
        return take(take_akamai, "Akamai's meta-data", text, metadata, user_data, error);
}

int metadata_parse_azure(Slice text, Metadata *metadata, Buffer *user_data, Error *error) {
        return take(take_azure, "Azure's meta-data", text, metadata, user_data, error);
}
