/* Meta-data in YAML: of NoCloud's drives, of Hetzner, and of cloud-init on VMware. JSON is YAML, too. */
#include <errno.h>

#include "boot/config/keys.h"
#include "boot/config/metadata.h"

static Slice first_of(const ConfigNode *map, const char *const *names) {
        for (; *names; names++) {
                Slice text = config_string(map, *names);

                if (text.length > 0)
                        return text;
        }
        return (Slice){"", 0};
}

/* A list, a mapping, or text with one key a line; each key also as an object with "openssh-key". */
static int take_keys(const ConfigNode *keys, Metadata *metadata, Error *error) {
        Slice rest, line;
        int r = 0;

        if (!keys || (keys->kind == CONFIG_SCALAR && keys->type == SCALAR_NULL))
                return 0;
        for (size_t i = 0; keys->kind != CONFIG_SCALAR && i < keys->length && r >= 0; i++) {
                const ConfigNode *one = keys->entries[i].value;

                if (one->kind == CONFIG_SCALAR || config_child(one, "openssh_key"))
                        r = take_keys(one->kind == CONFIG_SCALAR ? one : config_child(one, "openssh_key"), metadata,
                                      error);
        }
        if (keys->kind != CONFIG_SCALAR)
                return r;
        rest = keys->text;
        while (r >= 0 && rest.data && slice_split(&rest, '\n', &line)) {
                line = slice_trim(line);
                if (line.length > 0)
                        r = metadata_add_key(metadata, line, error);
        }
        return r;
}

static int take_all(const ConfigNode *map, Metadata *metadata, Error *error) {
        static const char *const names[] = {"local_hostname", "hostname", NULL};
        const ConfigNode *keys = config_child(map, "public_keys") ?: config_child(map, "public_keys_data");
        Slice vendor = config_is_null(config_child(map, "vendor_data")) ? (Slice){"", 0} : config_string(map, "vendor_data");
        int r = metadata_set_instance(metadata, config_string(map, "instance_id"));

        if (r >= 0)
                r = buffer_append(&metadata->vendor_data, vendor.data, vendor.length);
        if (r >= 0)
                r = metadata_set_hostname(metadata, first_of(map, names));
        if (r >= 0)
                r = take_keys(keys, metadata, error);
        if (r >= 0)
                r = metadata_take_address(metadata, ADDRESS_PUBLIC_IPV4, config_string(map, "public_ipv4"));
        return r < 0 ? r : metadata_take_address(metadata, ADDRESS_PRIVATE_IPV4, config_string(map, "local_ipv4"));
}

int metadata_parse_yaml(Slice text, Metadata *metadata, Error *error) {
        _cleanup_config_tree_ ConfigTree tree = {0};
        int r = config_tree_parse(text, &tree, NULL, error);

        if (r < 0)
                return r == -ENOMEM ? r : error_prefix(error, -EINVAL, "the meta-data is not YAML");
        return tree.root && tree.root->kind == CONFIG_MAP ? take_all(tree.root, metadata, error) : 0;
}

/* The part of Hetzner's private networks: "- ip: 10.0.0.2". */
int metadata_parse_private_networks(Slice text, Metadata *metadata, Error *error) {
        _cleanup_config_tree_ ConfigTree tree = {0};
        int r = config_tree_parse(text, &tree, NULL, error);

        if (r < 0 || !tree.root || tree.root->kind != CONFIG_SEQUENCE || tree.root->length == 0)
                return r;
        return metadata_take_address(metadata, ADDRESS_PRIVATE_IPV4, config_string(tree.root->entries[0].value, "ip"));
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
