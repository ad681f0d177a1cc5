#include "containers/engine/networks.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/app-labels.h"
#include "base/encode.h"
#include "base/json.h"
#include "base/random.h"
#include "containers/engine/build-blocklist.h"
#include "containers/engine/endpoint-list.h"
#include "containers/engine/engine.h"
#include "containers/engine/network-ranges.h"
#include "containers/network/rules.h"
#include "containers/network/subnet.h"
#include "os/file.h"
#include "os/folder.h"
#include "os/link.h"

#define RECORD_ENDING ".json"
#define NEW_RECORD_ENDING ".2.json"

enum { NAME_MAX_LENGTH = 4096, RECORD_VERSION = 1, OLD_PREFIX_MIN = 8, OLD_PREFIX_MAX = 29 };

static Network *network_free(Network *network) {
        if (!network)
                return NULL;
        json_decref(network->labels);
        json_decref(network->options);
        json_decref(network->ipam);
        free(network->name);
        free(network->link);
        free(network->address);
        free(network);
        return NULL;
}

CLEANUP_DEFINE(Network, network_free)

/* ---- records ---- */

static char *folder_path(const Engine *engine) {
        return str_printf("%s/networks", engine->settings->state_dir);
}

static char *record_path(const Engine *engine, const Network *network) {
        return str_printf("%s/networks/%s%s", engine->settings->state_dir, network->id,
                          network->is_new ? NEW_RECORD_ENDING : RECORD_ENDING);
}

static bool is_record_name(const char *name) {
        return strlen(name) > CONTAINER_ID_LENGTH && (str_equals(name + CONTAINER_ID_LENGTH, RECORD_ENDING) ||
                                                      str_equals(name + CONTAINER_ID_LENGTH, NEW_RECORD_ENDING));
}

static bool needs_later_version(const Network *network) {
        const unsigned prefix = container_network_prefix(network->network);

        return bridge_options_need_later_version(&network->bridge) || subnet6_needs_later_version(&network->ipv6) ||
               prefix < OLD_PREFIX_MIN || prefix > OLD_PREFIX_MAX;
}

static int save(const Engine *engine, const Network *network, Error *error) {
        _cleanup_free_ char *folder = folder_path(engine), *path = record_path(engine, network), *text = NULL;
        char subnet6[ADDRESS6_TEXT + 4] = "";
        json_auto_t *record =
                json_pack("{s:i, s:s, s:s, s:I, s:b, s:s, s:s, s:O, s:O, s:O}", "Version", RECORD_VERSION, "Id",
                          network->id, "Name", network->name, "Created", (json_int_t)network->created, "Internal",
                          network->internal, "Link", network->link, "Address", network->address, "Labels",
                          network->labels, "Options", network->options, "IPAM", network->ipam);
        int r;

        (void)json_object_set_new(record, "Chosen", json_boolean(network->is_chosen));
        if (network->attachable)
                (void)json_object_set_new(record, "Attachable", json_true());
        if (network->ipv6.gateway[0]) {
                subnet6_format(&network->ipv6, subnet6);
                (void)json_object_set_new(record, "Subnet6", json_string(subnet6));
                (void)json_object_set_new(record, "Gateway6", json_string(network->ipv6.gateway));
        }

        text = record ? json_dumps(record, JSON_INDENT(1)) : NULL;
        r = folder && path && text ? file_make_folder(folder, 0700, error) : -ENOMEM;
        return r < 0 ? r : file_replace(path, 0600, slice_from(text), true, error);
}

static json_t *object_of(const json_t *record, const char *key) {
        json_t *found = json_object_get(record, key);

        return json_is_object(found) ? json_incref(found) : json_object();
}

/* Earlier releases did not record this. Their ranges count as chosen only if they are the default, or an application's /22. */
static bool was_chosen(const json_t *record) {
        const json_t *labels = json_object_get(record, "Labels");
        const char *address = json_text(record, "Address");

        if (json_object_get(record, "Chosen"))
                return json_flag(record, "Chosen");
        if (json_object_size(json_object_get(record, "IPAM")) > 0)
                return false;
        return str_equals(address, SUBNET_DEFAULT) ||
               (json_object_get(labels, APPLICATION_LABEL) &&
                subnet_is_small(address, (unsigned)strtoul(json_text(labels, APPLICATION_RANGE_LABEL), NULL, 10)));
}

static int read_record(const char *path, Network **ret, Error *error) {
        _cleanup_(network_freep) Network *network = calloc(1, sizeof(*network));
        json_auto_t *record = json_load_file(path, 0, NULL);
        json_int_t version = json_int(record, "Version");

        if (!network)
                return -ENOMEM;
        if (version > RECORD_VERSION)
                return error_set(error, -EPROTONOSUPPORT,
                                 "%s has format %lld, and this version of faering-containers knows formats up to %d. "
                                 "Nothing was changed: start the version that wrote it, or a later one",
                                 path, (long long)version, RECORD_VERSION);
        (void)snprintf(network->id, sizeof(network->id), "%s", json_text(record, "Id"));
        network->name = strdup(json_text(record, "Name"));
        network->link = strdup(json_text(record, "Link"));
        network->address = strdup(json_text(record, "Address"));
        network->created = json_int(record, "Created");
        network->internal = json_flag(record, "Internal");
        network->attachable = json_flag(record, "Attachable");
        network->is_chosen = was_chosen(record);
        network->labels = object_of(record, "Labels");
        network->options = object_of(record, "Options");
        network->ipam = object_of(record, "IPAM");
        if (json_text(record, "Subnet6")[0] &&
            subnet6_parse(json_text(record, "Subnet6"), json_text(record, "Gateway6"), &network->ipv6, error) < 0)
                return error_prefix(error, -EBADMSG, "%s", path);
        if (bridge_options_parse(network->options, &network->bridge, error) < 0 ||
            (json_text(network->ipam, "IPRange6")[0] &&
             subnet6_narrow(&network->ipv6, json_text(network->ipam, "IPRange6"), error) < 0))
                return error_prefix(error, -EBADMSG, "%s", path);
        network->is_new = str_ends_with(path, NEW_RECORD_ENDING);
        if (!network->name || !network->link || !network->address)
                return -ENOMEM;
        if (strlen(network->id) != CONTAINER_ID_LENGTH || !network->name[0] || !network->link[0])
                return error_set(error, -EBADMSG, "%s is not a record of a network", path);
        *ret = take_ptr(network);
        return 0;
}

/* ---- bridges ---- */

static int check_overlap(const Engine *engine, const char *address, Error *error) {
        const ContainerNetwork *routed = cluster_network_routed(engine->cluster);
        bool found = container_network_overlaps(engine->network, address);

        if (routed && container_network_overlaps(routed, address))
                return error_set(error, -EINVAL,
                                 "Pool overlaps with the cluster network's range %s: choose another subnet",
                                 container_network_subnet(routed));
        map_foreach (&engine->networks, entry) {
                const Network *other = entry->value;

                found |= other->network && container_network_overlaps(other->network, address);
        }
        return found ? error_set(error, -EINVAL, "Pool overlaps with other one on this address space") : 0;
}

static int make_bridge(Engine *engine, Network *network, bool rules_later, Error *error) {
        _cleanup_free_ char *directory = str_printf("%s/netns", engine->settings->run_dir);
        _cleanup_string_list_ StringList reserved = {0};
        const char *range = json_text(network->ipam, "IPRange"), *key;
        const NetworkSettings settings = {.first = engine->network,
                                          .bridge = network->link,
                                          .internal = network->internal,
                                          .rules_later = rules_later,
                                          .options = network->bridge,
                                          .loop = engine->loop,
                                          .note = engine->settings->note,
                                          .bridge_address = network->address,
                                          .range = range[0] ? range : NULL,
                                          .reserved = &reserved,
                                          .ipv6 = network->ipv6.gateway[0] ? &network->ipv6 : NULL,
                                          .directory = directory};
        json_t *value;
        int r = directory ? 0 : -ENOMEM;

        json_object_foreach (json_object_get(network->ipam, "AuxiliaryAddresses"), key, value)
                if (r >= 0)
                        r = string_list_add(&reserved, json_as_text(value));
        return r < 0 ? r : container_network_new(&settings, &network->network, error);
}

static int load_one(Engine *engine, const char *path, Error *error) {
        _cleanup_(network_freep) Network *network = NULL;
        int r = read_record(path, &network, error);

        if (r == -EBADMSG) {
                engine->settings->note(error->text); /* it is left for a person to look at */
                return 0;
        }
        if (r >= 0)
                r = map_put(&engine->networks, slice_from(network->id), network, NULL);
        if (r >= 0)
                (void)take_ptr(network);
        return r;
}

int networks_load(Engine *engine, Error *error) {
        _cleanup_free_ char *path = folder_path(engine);
        struct dirent *entry;
        _cleanup_(closedirp) DIR *directory = path ? opendir(path) : NULL;
        int r = 0;

        if (!directory)
                return path && errno == ENOENT
                               ? 0
                               : error_set_errno(error, path ? -errno : -ENOMEM, "cannot read the networks");
        while (r >= 0 && (entry = readdir(directory))) {
                _cleanup_free_ char *file = str_printf("%s/%s", path, entry->d_name);

                if (is_record_name(entry->d_name))
                        r = file ? load_one(engine, file, error) : -ENOMEM;
        }
        return r;
}

/* Release 0.2.0 does not see the new records. During a fall-back it may have given their bridge or subnet to others. */
static int check_still_free(const Engine *engine, const Network *network, Error *error) {
        bool is_taken = check_overlap(engine, network->address, NULL) < 0;

        map_foreach (&engine->networks, entry) {
                const Network *other = entry->value;

                is_taken = is_taken || (other->network && str_equals(other->link, network->link));
        }
        return is_taken ? error_set(error, -EEXIST,
                                    "the network %.128s (%.12s) cannot be used, because another one has its subnet or "
                                    "its bridge. Remove one of them, and restart the engine",
                                    network->name, network->id)
                        : 0;
}

/* The first network has no record, so its range is chosen anew whenever its bridge is made. The caller frees the result. */
static char *settle_first(const Engine *engine) {
        const EngineSettings *given = engine->settings;
        _cleanup_docker_ranges_ DockerRanges docker = {0};
        char name[] = NETWORK_BRIDGE_ID, link[] = NETWORK_BRIDGE_NAME, text[160];
        Network first = {.name = name, .link = link, .is_chosen = !given->bridge_address};

        network_ranges_read(engine, &docker);
        if (network_ranges_settle(engine, &docker, &first, NULL) < 0)
                given->note("every range of addresses for containers is in use on this machine: set one with --bip");
        if (!first.address) {
                first.address = strdup(given->bridge_address ?: SUBNET_DEFAULT);
        } else if (!str_equals(first.address, SUBNET_DEFAULT)) {
                (void)snprintf(text, sizeof(text), "%s is in use on this machine: containers have the addresses of %s",
                               SUBNET_DEFAULT, first.address);
                given->note(text);
        }
        if (first.address)
                (void)network_ranges_warn(engine, &docker, &first);
        return first.address;
}

int networks_start_first(Engine *engine, Error *error) {
        _cleanup_free_ char *directory = str_printf("%s/netns", engine->settings->run_dir);
        _cleanup_free_ char *address = settle_first(engine);
        const NetworkSettings settings = {.loop = engine->loop,
                                          .note = engine->settings->note,
                                          .bridge_address = address,
                                          .store_at_gateway = engine->settings->store_at_gateway,
                                          .options = {.mtu = engine->settings->mtu},
                                          .directory = directory};

        return directory && address ? container_network_new(&settings, &engine->network, error) : -ENOMEM;
}

/* The bridge is made even if its new address cannot be saved: it then gets one again at the next boot. */
static int start_one(Engine *engine, const DockerRanges *docker, Network *network, Error *error) {
        int r = network_ranges_settle(engine, docker, network, error);

        if (r > 0) {
                (void)error_set(error, -EADDRINUSE, "the network %.128s has moved to %s: its range was in use",
                                network->name, network->address);
                engine->settings->note(error->text);
        }
        if (r > 0 && save(engine, network, error) < 0)
                engine->settings->note(error->text);
        if (r >= 0 && network->is_new)
                r = check_still_free(engine, network, error);
        if (r < 0)
                return r;
        (void)network_ranges_warn(engine, docker, network);
        return make_bridge(engine, network, true, error);
}

static void start_some(Engine *engine, const DockerRanges *docker, bool are_new) {
        map_foreach (&engine->networks, entry) {
                Network *network = entry->value;
                Error error = ERROR_NONE;

                if (network->is_new == are_new && start_one(engine, docker, network, &error) < 0)
                        engine->settings->note(error.text);
        }
}

void networks_start(Engine *engine) {
        _cleanup_docker_ranges_ DockerRanges docker = {0};

        if (!engine->network)
                return;
        if (engine->networks.length > 0)
                network_ranges_read(engine, &docker);
        start_some(engine, &docker, false);
        start_some(engine, &docker, true);
        container_network_update_firewall(engine->network);
}

void networks_close(Engine *engine, bool remove) {
        map_foreach (&engine->networks, entry) {
                Network *network = entry->value;

                network->network = container_network_free(network->network, remove);
                network_free(network);
        }
        map_deinit(&engine->networks);
}

/* ---- finding ---- */

int network_find(const Engine *engine, const char *name, Network **ret, Error *error) {
        Network *by_name = NULL, *by_beginning = NULL;
        size_t matches = 0;

        *ret = map_get(&engine->networks, slice_from(name));
        if (*ret)
                return 0;
        map_foreach (&engine->networks, entry) {
                Network *network = entry->value;

                if (str_equals(network->name, name) &&
                    (!by_name || by_name->is_new)) /* a fall-back may have made a second */
                        by_name = network;
                if (name[0] && str_starts_with(network->id, name)) {
                        by_beginning = network;
                        matches++;
                }
        }
        *ret = by_name ?: matches == 1 ? by_beginning : NULL;
        if (*ret)
                return 0;
        return matches > 1 ? error_set(error, -EINVAL, "network %.128s is ambiguous (%zu matches found on ID prefix)",
                                       name, matches)
                           : error_set(error, -ENODEV, "network %.128s not found", name);
}

enum { SHORT_ID_LENGTH = 12 };

/* The SHA-256 of each name. */
static const struct {
        const char *name, *id;
} built_in[] = {
        {"bridge", "17f29b073143d8cd97b5bbe492bdeffec1c5fee55cc1fe2112c8b9335f8b6121"},
        {"host", "4740ae6347b0172c01254ff55bae5aff5199f4446e7f6d643d40185b3f475145"},
        {"none", "140bedbf9c3f6d56a9846d2ba7088798683f4da0c248231336e6a05679e4fdfe"},
};

const char *network_public_id(const char *id) {
        for (size_t i = 0; i < ARRAY_SIZE(built_in); i++)
                if (str_equals(built_in[i].name, id))
                        return built_in[i].id;
        return id;
}

const char *network_internal_id(const char *id) {
        for (size_t i = 0; i < ARRAY_SIZE(built_in); i++)
                if (strlen(id) >= SHORT_ID_LENGTH && str_starts_with(built_in[i].id, id))
                        return built_in[i].name;
        return id;
}

void network_emit(Engine *engine, const char *id, const char *action, const Container *container) {
        const Network *network = map_get(&engine->networks, slice_from(id));

        engine_emit_event(engine, "network", action, network_public_id(id),
                          json_pack("{s:s*, s:s, s:s}", "container", container ? container->id : NULL, "name",
                                    network ? network->name : id, "type", "bridge"));
}

/* ---- making ---- */

static int refuse(const json_t *body, const char *key, Error *error) {
        const json_t *value = json_object_get(body, key);

        if (!value || json_is_null(value) || json_is_false(value) ||
            (json_is_string(value) && !json_string_length(value)) ||
            (json_is_object(value) && json_object_size(value) == 0))
                return 0;
        return error_set(error, -EOPNOTSUPP, "%s is not supported by this engine", key);
}

static int check_body(const Engine *engine, const json_t *body, Error *error) {
        static const char *const refused[] = {"Ingress", "ConfigOnly", "ConfigFrom"};
        const char *name = json_text(body, "Name"), *driver = json_text(body, "Driver");
        Network *other;
        int r = 0;

        if (!engine->network)
                return error_set(error, -EINVAL, "this engine runs without a bridge, and has no networks");
        if (!name[0] || strlen(name) > NAME_MAX_LENGTH || strchr(name, '/'))
                return error_set(error, -EINVAL,
                                 "invalid network name: \"%.128s\" must have 1 to %d characters, and no slash", name,
                                 NAME_MAX_LENGTH);
        if (str_equals(name, "bridge") || str_equals(name, "host") || str_equals(name, "none") ||
            str_equals(name, "default") || str_starts_with(name, CLUSTER_PLACE_PREFIX))
                return error_set(error, -EPERM, "operation is not permitted on predefined %s network", name);
        if (driver[0] && !str_equals(driver, "bridge") && !str_equals(driver, "default"))
                return error_set(error, -EOPNOTSUPP, "network driver \"%.64s\" is not supported: use bridge", driver);
        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(refused); i++)
                r = refuse(body, refused[i], error);
        if (r < 0)
                return r;
        if (network_find(engine, name, &other, NULL) >= 0 && other && str_equals(other->name, name))
                return error_set(error, -EEXIST, "network with name %s already exists", name);
        return engine->networks.length < NETWORKS_MAX
                       ? 0
                       : error_set(error, -ENOSPC, "there are %d networks already: remove some", NETWORKS_MAX);
}

/* "172.31.77.0/24" and "172.31.77.9", or the first address, become "172.31.77.9/24". */
static int join_address(const char *subnet, const char *gateway, char **ret, Error *error) {
        const char *slash = strchr(subnet, '/');
        _cleanup_free_ char *network = slash ? slice_dup((Slice){subnet, (size_t)(slash - subnet)}) : NULL;
        struct in_addr address;
        char text[INET_ADDRSTRLEN];
        uint64_t prefix = 0;

        if (!network || inet_pton(AF_INET, network, &address) != 1)
                return error_set(error, -EINVAL,
                                 "invalid network config:\ninvalid subnet %.64s: invalid CIDR block notation", subnet);
        if (str_parse_u64(slice_from(slash + 1), 31, &prefix) >= 0 && (ntohl(address.s_addr) << prefix) != 0) {
                address.s_addr &= htonl(~(UINT32_MAX >> prefix));
                return error_set(error, -EINVAL, "invalid network config:\ninvalid subnet %s: it should be %s%s",
                                 subnet, inet_ntop(AF_INET, &address, text, sizeof(text)) ?: "", slash);
        }
        address.s_addr = htonl(ntohl(address.s_addr) + (prefix != 31)); /* of two addresses, both are used */
        *ret = str_printf("%s%s", gateway[0] ? gateway : inet_ntop(AF_INET, &address, text, sizeof(text)) ?: "", slash);
        return *ret ? 0 : -ENOMEM;
}

/* Of the range for private use (RFC 4193), by the network's id. */
static int choose_subnet6(const char *subnet, const char *gateway, Network *network, Error *error) {
        char own[ADDRESS6_TEXT + 4];

        (void)snprintf(own, sizeof(own), "fd%.2s:%.4s:%.4s::/64", network->id, network->id + 2, network->id + 6);
        return subnet6_parse(subnet ?: own, gateway, &network->ipv6, error);
}

static int take_pool(const Engine *engine, const json_t *config, Network *network, Error *error) {
        const char *subnet = json_text(config, "Subnet"), *gateway = json_text(config, "Gateway");
        json_t *reserved = json_object_get(config, "AuxiliaryAddresses");
        AddressPool pool;
        int r;

        if (strchr(subnet, ':')) {
                if (json_object_size(reserved) > 0)
                        return error_set(error, -EOPNOTSUPP, "AuxiliaryAddresses are not supported for IPv6");
                r = choose_subnet6(subnet, gateway, network, error);
                if (r < 0 || !json_text(config, "IPRange")[0])
                        return r;
                (void)json_object_set(network->ipam, "IPRange6", json_object_get(config, "IPRange"));
                return subnet6_narrow(&network->ipv6, json_text(config, "IPRange"), error);
        }
        if (!subnet[0])
                return gateway[0] || json_text(config, "IPRange")[0] || json_object_size(reserved) > 0
                               ? error_set(error, -EINVAL, "a gateway, a range and auxiliary addresses need a subnet")
                               : 0;
        if (network->address)
                return error_set(error, -EOPNOTSUPP, "only one IPv4 subnet per network is supported");
        r = join_address(subnet, gateway, &network->address, error);
        if (r >= 0)
                r = address_pool_init(&pool, network->address, error);
        if (r < 0)
                return r;
        address_pool_deinit(&pool);
        if (json_text(config, "IPRange")[0])
                (void)json_object_set(network->ipam, "IPRange", json_object_get(config, "IPRange"));
        if (json_object_size(reserved) > 0)
                (void)json_object_set(network->ipam, "AuxiliaryAddresses", reserved);
        return check_overlap(engine, network->address, error);
}

static int choose_address(const Engine *engine, const json_t *body, Network *network, Error *error) {
        const json_t *ipam = json_object_get(body, "IPAM");
        const char *driver = json_text(ipam, "Driver");
        json_t *config;
        size_t i;
        int r;

        if (driver[0] && !str_equals(driver, "default"))
                return error_set(error, -EOPNOTSUPP, "IPAM driver \"%.64s\" is not supported", driver);
        r = refuse(ipam, "Options", error);
        json_array_foreach (json_object_get(ipam, "Config"), i, config)
                if (r >= 0)
                        r = take_pool(engine, config, network, error);
        if (r >= 0 && (network->bridge.ipv6 || json_flag(body, "EnableIPv6")) && !network->ipv6.gateway[0])
                r = choose_subnet6(NULL, "", network, error);
        network->is_chosen = !network->address;
        return r;
}

/* A network that has no bridge at present keeps the name for it. */
static bool is_link_taken(const Engine *engine, const char *link) {
        map_foreach (&engine->networks, entry)
                if (str_equals(((const Network *)entry->value)->link, link))
                        return true;
        return link_exists(link);
}

static int choose_link(const Engine *engine, Network *network, Error *error) {
        network->link = network->bridge.name[0] ? strdup(network->bridge.name) : str_printf("br-%.12s", network->id);
        if (!network->link)
                return -ENOMEM;
        if (str_starts_with(network->link, RULES_CLUSTER_LINKS))
                return error_set(error, -EINVAL,
                                 "a bridge's name cannot begin with " RULES_CLUSTER_LINKS
                                 ": the cluster network's links do");
        if (is_link_taken(engine, network->link))
                return error_set(error, -EINVAL, "\"%.64s\" cannot be the name of a new bridge, because it is in use",
                                 network->link);
        return 0;
}

static int fill(Engine *engine, const json_t *body, Network *network, Error *error) {
        _cleanup_buffer_ Buffer id = BUFFER_INIT;
        uint8_t secret[CONTAINER_ID_LENGTH / 2];
        int r;

        random_secret(secret, sizeof(secret));
        (void)encode_hex(&id, secret, sizeof(secret));
        (void)snprintf(network->id, sizeof(network->id), "%s", buffer_string(&id) ?: "");
        network->created = clock_wall();
        network->name = strdup(json_text(body, "Name"));
        network->internal = json_flag(body, "Internal");
        network->attachable = json_flag(body, "Attachable");
        network->labels = object_of(body, "Labels");
        network->options = object_of(body, "Options");
        network->ipam = json_object();
        r = network->name ? bridge_options_parse(network->options, &network->bridge, error) : -ENOMEM;
        if (r < 0)
                return r;
        r = choose_link(engine, network, error);
        return r < 0 ? r : choose_address(engine, body, network, error);
}

int network_create(Engine *engine, const json_t *body, Network **ret, Error *ret_warning, Error *error) {
        _cleanup_(network_freep) Network *network = NULL;
        _cleanup_docker_ranges_ DockerRanges docker = {0};
        int r = check_body(engine, body, error);

        if (r < 0)
                return r;
        network_ranges_read(engine, &docker);
        network = calloc(1, sizeof(*network));
        r = network ? fill(engine, body, network, error) : -ENOMEM;
        if (r >= 0)
                r = network_ranges_settle(engine, &docker, network, error);
        if (r >= 0)
                r = make_bridge(engine, network, false, error);
        if (r < 0)
                return r;
        network->is_new = needs_later_version(network);
        free(network->address);
        network->address = str_printf("%s/%u", container_network_gateway(network->network),
                                      container_network_prefix(network->network));
        r = network->address ? save(engine, network, error) : -ENOMEM;
        if (r >= 0)
                r = map_put(&engine->networks, slice_from(network->id), network, NULL);
        if (r < 0) {
                _cleanup_free_ char *path = record_path(engine, network);

                network->network = container_network_free(network->network, true);
                if (path)
                        (void)unlink(path);
                return r;
        }
        container_network_update_firewall(engine->network);
        build_blocklist_renew(engine);
        network_emit(engine, network->id, "create", NULL);
        *ret_warning = network_ranges_warn(engine, &docker, network);
        *ret = take_ptr(network);
        return 0;
}

int network_remove(Engine *engine, Network *network, Error *error) {
        _cleanup_free_ char *path = record_path(engine, network);

        if (network->network && container_network_members(network->network) > 0)
                return error_set(error, -EPERM, "error while removing network: network %s id %s has active endpoints",
                                 network->name, network->id);
        if (!path)
                return -ENOMEM;
        if (unlink(path) < 0 && errno != ENOENT)
                return error_set_errno(error, -errno, "cannot remove %s", path);
        network_emit(engine, network->id, "destroy", NULL);
        map_remove(&engine->networks, slice_from(network->id));
        network->network = container_network_free(network->network, true);
        network_free(network);
        if (engine->network)
                container_network_update_firewall(engine->network);
        return 0;
}
