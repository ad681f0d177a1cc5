#include "host/boot/config/metadata.h"

#include <arpa/inet.h>
#include <errno.h>

#include "base/json.h"
#include "host/boot/config/metadata-json.h"

void metadata_deinit(Metadata *metadata) {
        free(metadata->hostname);
        free(metadata->instance_id);
        string_list_deinit(&metadata->keys);
        string_list_deinit(&metadata->owned_keys);
        addresses_deinit(&metadata->addresses);
        buffer_deinit(&metadata->network);
        addresses_deinit(&metadata->inferred);
        free(metadata->content_path);
        free(metadata->seed);
        buffer_deinit(&metadata->vendor_data);
        free(metadata->admin_user);
        string_list_deinit(&metadata->warnings);
        *metadata = (Metadata){0};
}

int metadata_warn(Metadata *metadata, const char *format, ...) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        va_list arguments;

        va_start(arguments, format);
        (void)buffer_vprintf(&text, format, arguments);
        va_end(arguments);
        for (size_t i = 0; i < buffer_length(&text); i++) /* it quotes the cloud's text, and goes to a terminal */
                if ((unsigned char)buffer_data(&text)[i] < ' ')
                        buffer_data(&text)[i] = '?';
        return string_list_take(&metadata->warnings, buffer_steal_string(&text, NULL));
}

int metadata_tolerate(Metadata *metadata, int r, const char *consequence, const Error *why) {
        return r >= 0 || r == -ENOMEM ? min_of(r, 0) : metadata_warn(metadata, "%s: %s", consequence, why->text);
}

static bool is_address(Slice value) {
        char text[INET6_ADDRSTRLEN + 1];
        unsigned char bytes[16];

        if (value.length >= sizeof(text) || memchr(value.data, '\0', value.length))
                return false;
        memcpy(text, value.data, value.length);
        text[value.length] = '\0';
        return inet_pton(AF_INET, text, bytes) == 1 || inet_pton(AF_INET6, text, bytes) == 1;
}

int metadata_set_address(Metadata *metadata, Address address, Slice value, Error *error) {
        if (value.length == 0)
                return 0;
        if (!is_address(value))
                return error_set(error, -EINVAL, "%s in the meta-data is \"%.*s\", which is not an address",
                                 address_name(address) + 1, (int)min_of(value.length, (size_t)64), value.data);
        return addresses_set(&metadata->addresses, address, value, error);
}

int metadata_take_address(Metadata *metadata, Address address, Slice value) {
        return value.length > 0 && is_address(value) ? addresses_set(&metadata->addresses, address, value, NULL) : 0;
}

int metadata_set_hostname(Metadata *metadata, Slice value) {
        const char *blank = value.length ? memchr(value.data, ' ', value.length) : NULL;
        char *copy;

        if (blank)
                value.length = (size_t)(blank - value.data);
        value = slice_trim(value);
        if (value.length == 0 || memchr(value.data, '\0', value.length))
                return 0;
        copy = slice_dup(value);
        if (!copy)
                return -ENOMEM;
        free(metadata->hostname);
        metadata->hostname = copy;
        return 0;
}

int metadata_set_instance(Metadata *metadata, Slice value) {
        char *copy;

        value = slice_trim(value);
        for (size_t i = 0; i < value.length; i++)
                if ((unsigned char)value.data[i] < ' ' || value.data[i] == 0x7f)
                        return 0;
        if (value.length == 0 || value.length > 255)
                return 0;
        copy = slice_dup(value);
        if (!copy)
                return -ENOMEM;
        free(metadata->instance_id);
        metadata->instance_id = copy;
        return 0;
}

int metadata_add_key(Metadata *metadata, Slice key, Error *error) {
        if (metadata->keys.length == METADATA_KEYS_MAX)
                return error_set(error, -EMSGSIZE, "the meta-data has more than %zu SSH keys", METADATA_KEYS_MAX);
        if (key.length > 0 && memchr(key.data, '\0', key.length))
                return error_set(error, -EINVAL, "an SSH key of the meta-data has a NUL in it");
        return string_list_add_slice(&metadata->keys, key);
}

int metadata_add_key_lines(Metadata *metadata, Slice lines, Error *error) {
        Slice line;

        while (lines.data && slice_split(&lines, '\n', &line)) {
                bool known;
                int r;

                line = slice_trim(line);
                known = line.length == 0;
                for (size_t i = 0; i < metadata->keys.length; i++)
                        known = known || slice_equals(line, slice_from(metadata->keys.items[i]));
                r = known ? 0 : metadata_add_key(metadata, line, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* ---- JSON ---- */

int metadata_take_id(Metadata *metadata, const json_t *value) {
        _cleanup_free_ char *text = NULL;

        if (!json_is_integer(value))
                return metadata_set_instance(metadata, json_as_slice(value));
        text = str_printf("%lld", (long long)json_integer_value(value));
        return text ? metadata_set_instance(metadata, slice_from(text)) : -ENOMEM;
}

int metadata_warn_of_addresses(Metadata *metadata, const char *field, const json_t *list, size_t first, const char *name) {
        for (size_t i = first; i < json_array_size(list); i++)
                if (metadata_warn_of_address(metadata, field, member(json_array_get(list, i), name)) < 0)
                        return -ENOMEM;
        return 0;
}

json_t *metadata_load_object(Slice text, const char *what, Error *error) {
        json_error_t why;
        json_t *json = text.length <= METADATA_DOCUMENT_MAX ? json_loadb(text.data, text.length, 0, &why) : NULL;

        if (json_is_object(json))
                return json;
        if (text.length > METADATA_DOCUMENT_MAX)
                (void)error_set(error, -EINVAL, "%s has more than %zu bytes", what, METADATA_DOCUMENT_MAX);
        else if (json)
                (void)error_set(error, -EINVAL, "%s is not a JSON object", what);
        else
                (void)error_set(error, -EINVAL, "%s is not JSON: line %d: %s", what, why.line, why.text);
        json_decref(json);
        return NULL;
}

/* A list, or the values of an object. */
static int add_keys(Metadata *metadata, json_t *keys, Error *error) {
        const char *name;
        json_t *key;
        size_t i;
        int r = 0;

        if (json_is_object(keys)) {
                json_object_foreach (keys, name, key)
                        if (r >= 0)
                                r = metadata_add_key_lines(metadata, json_as_slice(key), error);
                return r;
        }
        json_array_foreach (keys, i, key)
                if (r >= 0)
                        r = metadata_add_key_lines(metadata, json_as_slice(key), error);
        return r;
}

static int take_openstack(const json_t *json, Metadata *metadata, Error *error) {
        const json_t *files = json_object_get(json, "files");
        Slice path = member(json_object_get(json, "network_config"), "content_path");
        int r = metadata_set_hostname(metadata, member(json, "hostname"));

        if (r >= 0)
                r = metadata_set_instance(metadata, member(json, "uuid"));

        if (r >= 0)
                r = add_keys(metadata, json_object_get(json, "public_keys"), error);
        for (size_t i = 0; r >= 0 && i < json_array_size(files); i++)
                r = metadata_warn(metadata, "the file %.200s (files in meta_data.json) is not written: use write_files",
                                  member(json_array_get(files, i), "path").data);
        if (r < 0 || path.length == 0)
                return r;
        if (memchr(path.data, '\0', path.length))
                return error_set(error, -EINVAL, "content_path has a NUL in it");
        metadata->content_path = slice_dup(path);
        return metadata->content_path ? 0 : -ENOMEM;
}

int metadata_parse_openstack(Slice text, Metadata *metadata, Error *error) {
        json_t *json = metadata_load_object(text, "meta_data.json", error);
        int r = json ? take_openstack(json, metadata, error) : -EINVAL;

        json_decref(json);
        return r;
}

static int take_interface(const json_t *interfaces, const char *kind, Address ipv4, Address ipv6, Metadata *metadata) {
        const json_t *first = json_array_get(json_object_get(interfaces, kind), 0);
        int r = metadata_take_address(metadata, ipv4, member(json_object_get(first, "ipv4"), "ip_address"));

        return r < 0 ? r : metadata_take_address(metadata, ipv6, member(json_object_get(first, "ipv6"), "ip_address"));
}

/* DHCP provides the first public IPv4 address at most. */
static int warn_of_droplet(const json_t *interfaces, Metadata *metadata) {
        const json_t *public = json_array_get(json_object_get(interfaces, "public"), 0);
        const json_t *private = json_array_get(json_object_get(interfaces, "private"), 0);

        if (metadata_warn_of_address(metadata, "interfaces.public.ipv6", member(json_object_get(public, "ipv6"), "ip_address")) < 0 ||
            metadata_warn_of_address(metadata, "anchor_ipv4", member(json_object_get(public, "anchor_ipv4"), "ip_address")) < 0)
                return -ENOMEM;
        return metadata_warn_of_address(metadata, "interfaces.private", member(json_object_get(private, "ipv4"), "ip_address"));
}

int metadata_parse_digitalocean(Slice text, Metadata *metadata, Error *error) {
        json_t *json = metadata_load_object(text, "DigitalOcean's meta-data", error);
        const json_t *interfaces = json_object_get(json, "interfaces");
        int r = json ? metadata_set_hostname(metadata, member(json, "hostname")) : -EINVAL;

        if (r >= 0)
                r = take_interface(interfaces, "public", ADDRESS_PUBLIC_IPV4, ADDRESS_PUBLIC_IPV6, metadata);
        if (r >= 0)
                r = take_interface(interfaces, "private", ADDRESS_PRIVATE_IPV4, ADDRESS_PRIVATE_IPV6, metadata);
        if (r >= 0)
                r = add_keys(metadata, json_object_get(json, "public_keys"), error);
        if (r >= 0)
                r = metadata_take_vendor_data(metadata, json_object_get(json, "vendor_data"));
        if (r >= 0)
                r = metadata_take_id(metadata, json_object_get(json, "droplet_id"));
        if (r >= 0)
                r = warn_of_droplet(interfaces, metadata);
        json_decref(json);
        return r;
}

static int take_netblocks(const json_t *network, Metadata *metadata) {
        size_t i;
        json_t *block;
        int r = 0;

        json_array_foreach (json_object_get(network, "addresses"), i, block) {
                Address address = ADDRESS_PUBLIC_IPV6;

                if (json_integer_value(json_object_get(block, "address_family")) == 4)
                        address = json_is_true(json_object_get(block, "public")) ? ADDRESS_PUBLIC_IPV4
                                                                                 : ADDRESS_PRIVATE_IPV4;
                if (r >= 0)
                        r = metadata_take_address(metadata, address, member(block, "address"));
        }
        return r;
}

/* The network's part is kept as JSON. */
static int keep_network(const json_t *network, Metadata *metadata) {
        char *text = json_is_object(network) ? json_dumps(network, JSON_COMPACT) : NULL;
        int r = text ? buffer_append_string(&metadata->network, text) : 0;

        metadata->has_network = text;
        free(text);
        return r;
}

int metadata_parse_packet(Slice text, Metadata *metadata, Error *error) {
        json_t *json = metadata_load_object(text, "Packet's meta-data", error);
        const json_t *network = json_object_get(json, "network");
        int r = json ? metadata_set_hostname(metadata, member(json, "hostname")) : -EINVAL;

        if (r >= 0)
                r = take_netblocks(network, metadata);
        if (r >= 0)
                r = add_keys(metadata, json_object_get(json, "ssh_keys"), error);
        if (r >= 0)
                r = keep_network(network, metadata);
        if (r >= 0)
                r = metadata_take_id(metadata, json_object_get(json, "id"));
        if (r >= 0 && metadata->has_network && metadata->wanted_format == NETWORK_NONE)
                r = metadata_warn(metadata, "\"network\" in the meta-data is not applied: add -convert-netconf packet");
        json_decref(json);
        return r;
}

/* ---- the kernel's command line ---- */

Slice cmdline_find_url(Slice cmdline) {
        Slice rest = slice_trim(cmdline), token, found = {NULL, 0};

        while (rest.data && slice_split(&rest, ' ', &token)) {
                static const char name[] = "cloud-config-url";
                size_t length = sizeof(name) - 1;
                bool same = token.length > length && token.data[length] == '=';

                for (size_t i = 0; i < length && same; i++)
                        same = token.data[i] == name[i] || (name[i] == '-' && token.data[i] == '_');
                if (same)
                        found = (Slice){token.data + length + 1, token.length - length - 1};
        }
        return found;
}
