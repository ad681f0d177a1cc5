/* Meta-data in YAML: of NoCloud's drives, of Hetzner, and of cloud-init on VMware. JSON is YAML, too. */
#include <errno.h>

#include "base/json-write.h"
#include "host/boot/config/content.h"
#include "host/boot/config/keys.h"
#include "host/boot/config/metadata.h"

/* Texts with one key a line, at any depth of lists and mappings. */
static int take_keys(const ConfigNode *keys, Metadata *metadata, Error *error) {
        if (config_is_null(keys))
                return 0;
        if (keys->kind == CONFIG_SCALAR)
                return metadata_add_key_lines(metadata, keys->text, error);
        if (config_child(keys, "openssh_key")) /* as in EC2's tree; what is beside it is not a key */
                return take_keys(config_child(keys, "openssh_key"), metadata, error);
        for (size_t i = 0; i < keys->length; i++) {
                int r = take_keys(keys->entries[i].value, metadata, error);

                if (r < 0)
                        return r;
        }
        return 0;
}

/* Writes a part of a tree as YAML again, in flow style with one entry a line. */
static void format_node(const ConfigNode *node, Buffer *to) {
        JsonWriter json = json_writer(to);
        bool map = node->kind == CONFIG_MAP;

        if (node->kind == CONFIG_SCALAR && node->type != SCALAR_STRING) {
                (void)buffer_append_string(to, node->type == SCALAR_NULL ? "null" : node->text.data);
                return;
        }
        if (node->kind == CONFIG_SCALAR) {
                json_write_string(&json, node->text);
                return;
        }
        (void)buffer_append_byte(to, map ? '{' : '[');
        for (size_t i = 0; i < node->length; i++) {
                if (node->entries[i].hidden)
                        continue;
                if (map) {
                        json = json_writer(to);
                        json_write_string(&json, slice_from(node->entries[i].written));
                        (void)buffer_append_string(to, ": ");
                }
                format_node(node->entries[i].value, to);
                (void)buffer_append_string(to, ",\n ");
        }
        (void)buffer_append_byte(to, map ? '}' : ']');
}

/* Hetzner has "network-config", VMware "network", which may be encoded text, and NoCloud "network-interfaces". */
static int take_network(const ConfigNode *map, Metadata *metadata) {
        const ConfigNode *node = config_child(map, "network_config") ?: config_child(map, "network");
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error why = ERROR_NONE;

        if (!config_is_null(node) && metadata->is_nocloud &&
            metadata_warn(metadata,
                          "the network configuration in meta-data is not applied: move it to the file network-config") <
                    0)
                return -ENOMEM;
        if (config_is_null(node) || metadata->is_nocloud)
                return metadata_offer_network(metadata, config_string(map, "network_interfaces"), NETWORK_DEBIAN);
        if (node->kind != CONFIG_SCALAR) {
                format_node(node, &text);
        } else {
                int r = content_decode(node->text, config_string(map, "network.encoding"), &text, &why);

                if (r < 0)
                        return metadata_tolerate(metadata, r, "\"network\" in the meta-data is not applied", &why);
        }
        return buffer_failed(&text) < 0 ? -ENOMEM
                                        : metadata_offer_network(metadata, buffer_slice(&text), NETWORK_CLOUD_INIT);
}

static int take_seed(const ConfigNode *map, Metadata *metadata, Error *error) {
        Slice seed = config_string(map, "seedfrom");

        metadata->disabled = slice_equals(config_string(map, "dsmode"), slice_from("disabled"));
        if (seed.length == 0)
                return 0;
        free(metadata->seed);
        metadata->seed = slice_dup(seed);
        if (!metadata->seed)
                return -ENOMEM;
        if (nocloud_check_seed(metadata->seed, error) >= 0)
                return 0;
        free(take_ptr(metadata->seed));
        return error_prefix(error, -EINVAL, "seedfrom");
}

static int take_all(const ConfigNode *map, Metadata *metadata, Error *error) {
        Slice vendor = config_string(map, "vendor_data");
        int r;

        if (metadata_set_instance(metadata, config_string(map, "instance_id")) < 0 ||
            metadata_set_hostname(metadata, config_string(map, "hostname")) < 0 ||
            metadata_set_hostname(metadata, config_string(map, "local_hostname")) < 0 ||
            metadata_take_address(metadata, ADDRESS_PUBLIC_IPV4, config_string(map, "public_ipv4")) < 0 ||
            metadata_take_address(metadata, ADDRESS_PRIVATE_IPV4, config_string(map, "local_ipv4")) < 0 ||
            buffer_append(&metadata->vendor_data, vendor.data, vendor.length) < 0 || take_network(map, metadata) < 0)
                return -ENOMEM;
        if (config_child(map, "redact") &&
            metadata_warn(metadata,
                          "\"redact\" in the meta-data is not carried out: the guest information stays readable") < 0)
                return -ENOMEM;
        r = take_keys(config_child(map, "public_keys"), metadata, error);
        if (r < 0)
                return r;
        r = take_keys(config_child(map, "public_keys_data"), metadata, error);
        return r < 0 ? r : take_seed(map, metadata, error);
}

int metadata_parse_yaml(Slice text, Metadata *metadata, Error *error) {
        _cleanup_config_tree_ ConfigTree tree = {0};
        int r = config_tree_parse(text, &tree, NULL, error);

        if (r < 0)
                return r == -ENOMEM ? r : error_prefix(error, -EINVAL, "the meta-data is not YAML");
        if (config_is_null(tree.root))
                return 0;
        if (tree.root->kind != CONFIG_MAP)
                return metadata_warn(metadata,
                                     "the meta-data is not applied: it must have lines such as \"instance-id: web1\"");
        return take_all(tree.root, metadata, error);
}

/* The part of Hetzner's private networks: "- ip: 10.0.0.2". DHCP provides these addresses, but not their aliases. */
int metadata_parse_private_networks(Slice text, Metadata *metadata, Error *error) {
        _cleanup_config_tree_ ConfigTree tree = {0};
        int r = config_tree_parse(text, &tree, NULL, error);

        if (r < 0 || !tree.root || tree.root->kind != CONFIG_SEQUENCE || tree.root->length == 0)
                return r;
        for (size_t i = 0; i < tree.root->length; i++) {
                _cleanup_string_list_ StringList aliases = {0};

                if (config_strings(tree.root->entries[i].value, "alias_ips", &aliases) < 0)
                        return -ENOMEM;
                for (size_t j = 0; j < aliases.length; j++)
                        if (metadata_warn_of_address(metadata, "alias_ips", slice_from(aliases.items[j])) < 0)
                                return -ENOMEM;
        }
        return metadata_take_address(metadata, ADDRESS_PRIVATE_IPV4, config_string(tree.root->entries[0].value, "ip"));
}

int nocloud_check_seed(const char *seed, Error *error) {
        if (!str_starts_with(seed, "http://") && !str_starts_with(seed, "https://") &&
            !str_starts_with(seed, "file://") && *seed != '/')
                return error_set(error, -EINVAL, "the place must be an http or https URL, or a path");
        if (strpbrk(seed, "\r\n"))
                return error_set(error, -EINVAL, "the place has several lines");
        if (strstr(seed, "__dmi."))
                return error_set(error, -EINVAL,
                                 "variables such as __dmi.system-uuid__ are not supported: write the value");
        return 0;
}

/* ---- ds=nocloud;s=URL;h=NAME;i=ID ---- */

static bool begins_with(Slice text, const char *what) {
        return text.length >= strlen(what) && memcmp(text.data, what, strlen(what)) == 0;
}

static int take_pair(Slice pair, char **ret_seed, Metadata *metadata) {
        const char *equals = pair.length ? memchr(pair.data, '=', pair.length) : NULL;
        Slice name = {pair.data, equals ? (size_t)(equals - pair.data) : pair.length}, value;

        if (!equals)
                return 0;
        value = (Slice){equals + 1, pair.length - name.length - 1};
        if (slice_equals(name, slice_from("h")) || slice_equals(name, slice_from("local-hostname")))
                return metadata_set_hostname(metadata, value);
        if (slice_equals(name, slice_from("i")) || slice_equals(name, slice_from("instance-id")))
                return metadata_set_instance(metadata, value);
        if (!slice_equals(name, slice_from("s")) && !slice_equals(name, slice_from("seedfrom")))
                return 0;
        free(*ret_seed);
        *ret_seed = slice_dup(value);
        return *ret_seed ? 0 : -ENOMEM;
}

int nocloud_parse_arguments(Slice line, char **ret_seed, Metadata *metadata) {
        Slice word, pair;
        int r = 0, found = 0;

        line = slice_trim(line);
        while (r >= 0 && line.data && slice_split(&line, ' ', &word)) {
                word = slice_trim(word);
                if (word.length > 1 && word.data[0] == '"') /* GRUB quotes a word with semicolons */
                        word = (Slice){word.data + 1, word.length - 1 - (word.data[word.length - 1] == '"')};
                if (!begins_with(word, "ds=nocloud"))
                        continue;
                (void)slice_split(&word, ';', &pair);
                if (!slice_equals(pair, slice_from("ds=nocloud")) && !slice_equals(pair, slice_from("ds=nocloud-net")))
                        continue;
                found = 1;
                while (r >= 0 && word.data && slice_split(&word, ';', &pair))
                        r = take_pair(pair, ret_seed, metadata);
        }
        return r < 0 ? r : found;
}
