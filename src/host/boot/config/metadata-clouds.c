/*
 * The JSON documents of clouds that have one of their own: host name, SSH keys, addresses, the instance's ID; and the user-data
 * where that is part of the document. Field names are those of each provider's documentation.
 */
#include <errno.h>
#include <strings.h>

#include "base/encode.h"
#include "base/json.h"
#include "host/boot/config/metadata-json.h"

/* Texts, or objects that have the key in `field`. */
static int take_keys(Metadata *metadata, const json_t *keys, const char *field, Error *error) {
        json_t *one;
        size_t i;
        int r = 0;

        json_array_foreach (keys, i, one) {
                Slice key = slice_trim(json_is_object(one) ? member(one, field) : json_as_slice(one));

                if (r >= 0 && key.length > 0)
                        r = metadata_add_key(metadata, key, error);
        }
        return r;
}

/* The first address of each kind counts. "10.0.0.5/24" is an address, too. */
static int take_address(Metadata *metadata, bool is_public, Slice value) {
        Address address = address_of_kind(is_public, memchr(value.data, ':', value.length));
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
        int r = metadata_take_id(metadata, id);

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
                        r = take_address(metadata, !is_private, member(json_object_get(interface, "ipv4"), "address"));
                if (r >= 0)
                        r = take_address(metadata, !is_private, member(json_object_get(interface, "ipv6"), "address"));
                if (r >= 0 && i > 0)
                        r = metadata_warn_of_address(metadata, "interfaces",
                                                     member(json_object_get(interface, "ipv4"), "address"));
                if (r >= 0)
                        r = metadata_warn_of_addresses(
                                metadata, "ipv4.additional",
                                json_object_get(json_object_get(interface, "ipv4"), "additional"), 0, "address");
                if (r >= 0)
                        r = metadata_warn_of_addresses(
                                metadata, "ipv6.additional",
                                json_object_get(json_object_get(interface, "ipv6"), "additional"), 0, "network");
        }
        return r;
}

static int take_upcloud(const json_t *json, Metadata *metadata, Buffer *user_data, Error *error) {
        size_t i, j;
        json_t *interface, *one;
        int r = metadata_take_id(metadata, json_object_get(json, "instance_id"));

        if (r >= 0)
                r = metadata_set_hostname(metadata, member(json, "hostname"));
        if (r >= 0)
                r = take_keys(metadata, json_object_get(json, "public_keys"), "key", error);
        if (r >= 0)
                r = metadata_take_vendor_data(metadata, json_object_get(json, "vendor_data"));
        json_array_foreach (json_object_get(json_object_get(json, "network"), "interfaces"), i, interface) {
                bool is_public = slice_equals(member(interface, "type"), slice_from("public"));

                json_array_foreach (json_object_get(interface, "ip_addresses"), j, one) {
                        if (r >= 0 && !json_flag(one, "floating")) /* that may move to another machine */
                                r = take_address(metadata, is_public, member(one, "address"));
                        if (r >= 0 && json_is_false(json_object_get(one, "dhcp")))
                                r = metadata_warn_of_address(metadata, "network.interfaces", member(one, "address"));
                }
        }
        return r < 0 ? r : take_user_data(member(json, "user_data"), false, user_data, error);
}

static int take_oracle(const json_t *json, Metadata *metadata, Buffer *user_data, Error *error) {
        const json_t *own = json_object_get(json, "metadata");
        Slice name = member(json, "hostname");
        int r = metadata_take_id(metadata, json_object_get(json, "id"));

        if (r >= 0)
                r = metadata_set_hostname(metadata, name.length ? name : member(json, "displayName"));
        if (r >= 0)
                r = metadata_add_key_lines(metadata, member(own, "ssh_authorized_keys"), error);
        return r < 0 ? r : take_user_data(member(own, "user_data"), true, user_data, error);
}

int metadata_parse_oracle_cards(Slice text, Metadata *metadata, Error *error) {
        json_auto_t *cards = json_loadb(text.data, text.length, 0, NULL);
        const json_t *first = json_array_get(cards, 0);

        if (!json_is_array(cards))
                return error_set(error, -EINVAL, "Oracle's vnics is not a JSON list");
        if (take_address(metadata, false, member(first, "privateIp")) < 0 ||
            take_address(metadata, true, json_as_slice(json_array_get(json_object_get(first, "ipv6Addresses"), 0))) < 0)
                return -ENOMEM;
        return metadata_warn_of_addresses(metadata, "vnics", cards, 1, "privateIp");
}

/* A tag cannot have blanks, so it has underscores in their place. */
static int take_tagged_keys(Metadata *metadata, const json_t *tags, Error *error) {
        static const char prefix[] = "AUTHORIZED_KEY=";

        for (size_t i = 0; i < json_array_size(tags); i++) {
                _cleanup_free_ char *tag = slice_dup(json_as_slice(json_array_get(tags, i)));
                int r;

                if (!tag)
                        return -ENOMEM;
                if (!str_starts_with(tag, prefix))
                        continue;
                for (char *at = strchr(tag, '_'); at; at = strchr(at, '_'))
                        *at = ' ';
                r = metadata_add_key_lines(metadata, slice_from(tag + strlen(prefix)), error);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int take_scaleway(const json_t *json, Metadata *metadata, Buffer *user_data, Error *error) {
        Slice old_ipv6 = member(json_object_get(json, "ipv6"), "address");
        json_t *one;
        size_t i;
        int r;

        (void)user_data;
        if (metadata_take_id(metadata, json_object_get(json, "id")) < 0 ||
            metadata_set_hostname(metadata, member(json, "hostname")) < 0 ||
            take_address(metadata, false, member(json, "private_ip")) < 0 ||
            take_address(metadata, true, member(json_object_get(json, "public_ip"), "address")) < 0 ||
            take_address(metadata, true, old_ipv6) < 0 || metadata_warn_of_address(metadata, "ipv6", old_ipv6) < 0)
                return -ENOMEM;
        json_array_foreach (json_object_get(json, "public_ips"), i, one) {
                bool manual = slice_equals(member(one, "provisioning_mode"), slice_from("manual"));

                if (take_address(metadata, true, member(one, "address")) < 0 ||
                    (manual && metadata_warn_of_address(metadata, "public_ips", member(one, "address")) < 0))
                        return -ENOMEM;
        }
        r = take_keys(metadata, json_object_get(json, "ssh_public_keys"), "key", error);
        return r < 0 ? r : take_tagged_keys(metadata, json_object_get(json, "tags"), error);
}

/* Of /v1/instance, /v1/network and /v1/ssh-keys: what is in each is taken. */
static int take_akamai(const json_t *json, Metadata *metadata, Buffer *user_data, Error *error) {
        const json_t *ipv4 = json_object_get(json, "ipv4"), *ipv6 = json_object_get(json, "ipv6");
        const char *user;
        json_t *keys;
        int r = metadata_take_id(metadata, json_object_get(json, "id"));

        (void)user_data;
        if (r >= 0)
                r = metadata_set_hostname(metadata, member(json, "label"));
        json_object_foreach (json_object_get(json, "users"), user, keys)
                if (r >= 0)
                        r = take_keys(metadata, keys, "key", error);
        if (r >= 0)
                r = take_address(metadata, true, json_as_slice(json_array_get(json_object_get(ipv4, "public"), 0)));
        if (r >= 0)
                r = take_address(metadata, false, json_as_slice(json_array_get(json_object_get(ipv4, "private"), 0)));
        if (r >= 0)
                r = metadata_warn_of_address(metadata, "ipv4.private",
                                             json_as_slice(json_array_get(json_object_get(ipv4, "private"), 0)));
        if (r >= 0)
                r = metadata_warn_of_addresses(metadata, "interfaces", json_object_get(json, "interfaces"), 0,
                                               "ipam_address");
        return r < 0 ? r : take_address(metadata, true, member(ipv6, "slaac"));
}

/* DHCP provides the first address of each card. The password is only on the provisioning disc. */
static int take_azure_profile(const json_t *profile, const json_t *cards, Metadata *metadata) {
        const json_t *keys_only = json_object_get(profile, "disablePasswordAuthentication");
        Slice admin = member(profile, "adminUsername");

        for (size_t i = 0; i < 2 * json_array_size(cards); i++) {
                const json_t *family = json_object_get(json_array_get(cards, i / 2), i % 2 ? "ipv6" : "ipv4");

                if (metadata_warn_of_addresses(metadata, "network.interface", json_object_get(family, "ipAddress"), 1,
                                               "privateIpAddress") < 0)
                        return -ENOMEM;
        }
        if ((json_is_false(keys_only) || strcasecmp(json_as_slice(keys_only).data, "false") == 0) &&
            metadata_warn(metadata, "the administrator's password that was given to Azure is not set, unless Azure's "
                                    "agent runs: use an SSH key, or the key \"password\" in the user data") < 0)
                return -ENOMEM;
        if (admin.length == 0)
                return 0;
        free(metadata->admin_user);
        metadata->admin_user = slice_dup(admin);
        return metadata->admin_user ? 0 : -ENOMEM;
}

static int take_azure(const json_t *json, Metadata *metadata, Buffer *user_data, Error *error) {
        const json_t *compute = json_object_get(json, "compute");
        const json_t *card = json_array_get(json_object_get(json_object_get(json, "network"), "interface"), 0);
        const json_t *ipv4 = json_array_get(json_object_get(json_object_get(card, "ipv4"), "ipAddress"), 0);
        const json_t *ipv6 = json_array_get(json_object_get(json_object_get(card, "ipv6"), "ipAddress"), 0);
        Slice name = member(json_object_get(compute, "osProfile"), "computerName");
        int r = metadata_take_id(metadata, json_object_get(compute, "vmId"));

        if (r >= 0)
                r = metadata_set_hostname(metadata, name.length ? name : member(compute, "name"));
        if (r >= 0)
                r = take_keys(metadata, json_object_get(compute, "publicKeys"), "keyData", error);
        if (r >= 0)
                r = take_address(metadata, false, member(ipv4, "privateIpAddress"));
        if (r >= 0)
                r = take_address(metadata, true, member(ipv4, "publicIpAddress"));
        if (r >= 0)
                r = take_address(metadata, false, member(ipv6, "privateIpAddress"));
        if (r >= 0)
                r = take_azure_profile(json_object_get(compute, "osProfile"),
                                       json_object_get(json_object_get(json, "network"), "interface"), metadata);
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
