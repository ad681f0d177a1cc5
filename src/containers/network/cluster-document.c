/* Reads the cluster network's document. What passes is safe in rules and in the arguments of wg, and has no address twice. */
#include "containers/network/cluster-document.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>

#include "base/encode.h"
#include "base/guarded.h"
#include "base/json.h"
#include "base/pair-ports.h"

enum { FORMAT = 1, PREFIX_MIN = 8, PREFIX_MAX = 23, BLOCK_PREFIX = 24, MTU_MIN = 576, KEY_BYTES = 32, TEXT_MAX = 255 };

/* What is known while the document is read. */
typedef struct Reader {
        ClusterDocument *document;
        uint32_t half;   /* the number of addresses in each half of the range */
        uint8_t *owners; /* a BlockOwner for each block */
        Error *error;
} Reader;

typedef enum BlockOwner { BLOCK_FREE, BLOCK_OWN, BLOCK_PEER } BlockOwner;

const char *cluster_address_format(uint32_t address, char room[static ADDRESS_TEXT]) {
        (void)snprintf(room, ADDRESS_TEXT, "%u.%u.%u.%u", address >> 24, address >> 16 & 255, address >> 8 & 255,
                       address & 255);
        return room;
}

static bool parse_range(const char *text, uint32_t *ret_first, unsigned *ret_prefix) {
        const char *slash = strchr(text, '/');
        char address[ADDRESS_TEXT];
        uint64_t prefix;

        if (!slash || slash - text >= ADDRESS_TEXT || slash[1] == '0' ||
            str_parse_u64(slice_from(slash + 1), 31, &prefix) < 0)
                return false;
        (void)snprintf(address, sizeof(address), "%.*s", (int)(slash - text), text);
        *ret_prefix = (unsigned)prefix;
        return address_parse_ipv4(address, ret_first) && *ret_first << prefix == 0;
}

static bool is_name(const char *text) {
        return text && text[0] && strlen(text) <= TEXT_MAX;
}

static bool is_list_of_names(const json_t *list) {
        for (size_t i = 0; i < json_array_size(list); i++)
                if (!is_name(json_string_value(json_array_get(list, i))))
                        return false;
        return json_is_array(list);
}

static bool is_key(const char *text) {
        _cleanup_buffer_ Buffer bytes = BUFFER_INIT, again = BUFFER_INIT;

        return decode_base64(&bytes, BASE64_STANDARD, slice_from(text)) >= 0 && buffer_length(&bytes) == KEY_BYTES &&
               encode_base64(&again, BASE64_STANDARD, buffer_data(&bytes), KEY_BYTES) >= 0 &&
               slice_equals(buffer_text(&again), slice_from(text));
}

static Slice address_key(const uint32_t *address) {
        return (Slice){(const char *)address, sizeof(*address)};
}

/* ---- parts ---- */

static int read_number(const Reader *reader, const char *key, unsigned least, unsigned *ret) {
        const json_int_t number = json_int(reader->document->json, key);

        if (number < least || number > UINT16_MAX)
                return error_set(reader->error, -EINVAL, "\"%s\" must be a number from %u to %u", key, least,
                                 UINT16_MAX);
        *ret = (unsigned)number;
        return 0;
}

static int read_blocks(Reader *reader, const json_t *blocks, BlockOwner owner, uint32_t *ret_own) {
        if (json_array_size(blocks) == 0)
                return error_set(reader->error, -EINVAL, "\"blocks\" must list at least one block");
        for (size_t i = 0; i < json_array_size(blocks); i++) {
                const char *text = json_item(blocks, i);
                uint32_t first;
                unsigned prefix;

                if (!parse_range(text, &first, &prefix) || prefix != BLOCK_PREFIX ||
                    first - reader->document->first >= reader->half)
                        return error_set(reader->error, -EINVAL,
                                         "the block \"%.64s\" is not a /24 in the lower half of %s", text,
                                         reader->document->range);
                if (reader->owners[(first - reader->document->first) >> 8] != BLOCK_FREE)
                        return error_set(reader->error, -EINVAL, "the block %s is listed twice", text);
                reader->owners[(first - reader->document->first) >> 8] = (uint8_t)owner;
                if (i == 0)
                        *ret_own = first + 1;
        }
        return 0;
}

static bool are_mirror_ports(const json_t *ports) {
        for (size_t i = 0; i < json_array_size(ports); i++) {
                const json_int_t port = json_integer_value(json_array_get(ports, i));

                if (port < PAIR_PORT_FIRST || port >= PAIR_PORT_FIRST + PAIR_PORTS)
                        return false;
        }
        return json_is_array(ports);
}

static int read_peer(Reader *reader, const json_t *json, size_t at) {
        ClusterPeer *peer = &reader->document->peers[at];
        struct in6_addr address6;
        uint32_t address;

        *peer = (ClusterPeer){.name = json_text(json, "name"),
                              .key = json_text(json, "key"),
                              .address = json_text(json, "address"),
                              .blocks = json_object_get(json, "blocks"),
                              .mirror_ports = json_object_get(json, "mirrorPorts")};
        if (!is_name(peer->name))
                return error_set(reader->error, -EINVAL, "\"name\" must have 1 to %d characters", TEXT_MAX);
        if (peer->mirror_ports && !are_mirror_ports(peer->mirror_ports))
                return error_set(reader->error, -EINVAL, "\"mirrorPorts\" of %s must list numbers from %d to %d",
                                 peer->name, PAIR_PORT_FIRST, PAIR_PORT_FIRST + PAIR_PORTS - 1);
        if (!is_key(peer->key))
                return error_set(reader->error, -EINVAL, "the key of %s is not a public key of WireGuard", peer->name);
        if (!address_parse_ipv4(peer->address, &address)) {
                if (inet_pton(AF_INET6, peer->address, &address6) != 1)
                        return error_set(reader->error, -EINVAL, "the address \"%.64s\" of %s is not an IP address",
                                         peer->address, peer->name);
        } else if (address - reader->document->first < 2 * reader->half) {
                return error_set(
                        reader->error, -EINVAL,
                        "the address %s of %s lies in the cluster network's range %s. Choose another range with "
                        "`faering cluster network --range CIDR`",
                        peer->address, peer->name, reader->document->range);
        }
        return read_blocks(reader, peer->blocks, BLOCK_PEER, &peer->own);
}

static int read_unit_address(const Reader *reader, const json_t *json, uint32_t *ret) {
        const char *text = json_as_text(json);

        if (!address_parse_ipv4(text, ret) || *ret - reader->document->first >= reader->half || (*ret & 255) < 2 ||
            (*ret & 255) > 254)
                return error_set(reader->error, -EINVAL,
                                 "\"%.64s\" is not an address from .2 to .254 in the lower half of %s", text,
                                 reader->document->range);
        return 0;
}

static int read_member(Reader *reader, const json_t *json, size_t at) {
        const json_t *unit = json_object_get(json, "unit"), *internal = json_object_get(json, "internal");
        ClusterDocument *document = reader->document;
        ClusterMember *member = &document->members[at];
        void *other;
        int r;

        *member = (ClusterMember){.networks = json_object_get(json, "networks"),
                                  .unit = json_string_value(unit),
                                  .names = json_object_get(json, "names"),
                                  .internal = json_is_true(internal),
                                  .application = json_text(json, "application"),
                                  .container = json_text(json, "container"),
                                  .host_name = json_text(json, "hostName"),
                                  .instance = json_text(json, "instance"),
                                  .calls_as = json_text(json, "callsAs")};
        r = read_unit_address(reader, json_object_get(json, "address"), &member->address);
        if (r < 0)
                return r;
        if (!is_list_of_names(member->networks) || (member->names && !is_list_of_names(member->names)))
                return error_set(reader->error, -EINVAL, "\"networks\" and \"names\" must be lists of names");
        if (internal && !json_is_boolean(internal))
                return error_set(reader->error, -EINVAL, "\"internal\" must be true or false");
        if (map_put(&document->by_address, address_key(&member->address), member, &other) < 0)
                return -ENOMEM;
        if (other)
                return error_set(reader->error, -EINVAL, "the address %s is listed twice", json_text(json, "address"));
        if (!unit)
                return 0;
        member->is_guarded = member->unit && str_starts_with(member->unit, GUARDED_UNIT_PREFIX);
        if (member->is_guarded)
                member->unit += strlen(GUARDED_UNIT_PREFIX);
        if (!is_name(member->unit))
                return error_set(reader->error, -EINVAL, "\"unit\" must have 1 to %d characters", TEXT_MAX);
        if (reader->owners[(member->address - document->first) >> 8] != BLOCK_OWN)
                return error_set(reader->error, -EINVAL, "the address %s of %s is not in a block of this machine",
                                 json_text(json, "address"), member->unit);
        if (map_put(&document->by_unit, slice_from(member->unit), member, &other) < 0)
                return -ENOMEM;
        return other ? error_set(reader->error, -EINVAL, "the unit %s is listed twice", member->unit) : 0;
}

static int read_addresses(const Reader *reader, const json_t *json, const char *key, ClusterAddresses *ret) {
        const json_t *list = json_object_get(json, key);

        if (!json_is_array(list))
                return error_set(reader->error, -EINVAL, "\"%s\" must be a list of addresses", key);
        ret->items = calloc(json_array_size(list) + 1, sizeof(*ret->items));
        if (!ret->items)
                return -ENOMEM;
        for (; ret->length < json_array_size(list); ret->length++) {
                const int r = read_unit_address(reader, json_array_get(list, ret->length), &ret->items[ret->length]);

                if (r < 0)
                        return r;
        }
        return 0;
}

static int add_offer(const Reader *reader, const json_t *json, const char *application, ClusterService *service) {
        ClusterOffer *offer = &service->offers[service->n_offers++];
        int r;

        *offer = (ClusterOffer){
                .application = application, .is_direct = json_flag(json, "direct"), .is_role = json_flag(json, "role")};
        r = read_addresses(reader, json, "instances", &offer->instances);
        if (r < 0)
                return r;
        return read_addresses(reader, json, json_object_get(json, "tasks") ? "tasks" : "instances", &offer->tasks);
}

static int read_service(Reader *reader, const json_t *json, size_t at) {
        json_t *applications = json_object_get(json, "applications"), *own;
        ClusterService *service = &reader->document->services[at];
        const char *name;
        int r;

        *service = (ClusterService){.network = json_text(json, "network"), .name = json_text(json, "name")};
        if (!address_parse_ipv4(json_text(json, "address"), &service->address) ||
            service->address - reader->document->first - reader->half >= reader->half)
                return error_set(reader->error, -EINVAL, "\"%.64s\" is not an address in the upper half of %s",
                                 json_text(json, "address"), reader->document->range);
        if (!is_name(service->network) || !is_name(service->name))
                return error_set(reader->error, -EINVAL, "\"network\" and \"name\" must have 1 to %d characters",
                                 TEXT_MAX);
        service->offers = calloc(json_object_size(applications) + 1, sizeof(*service->offers));
        if (!service->offers)
                return -ENOMEM;
        r = add_offer(reader, json, json_text(json, "application"), service);
        if (r < 0)
                return r;
        json_object_foreach (applications, name, own) {
                r = is_name(name) ? add_offer(reader, own, name, service)
                                  : error_set(reader->error, -EINVAL, "an application must have a name");
                if (r < 0)
                        return r;
        }
        return 0;
}

/* ---- the whole ---- */

static int read_list(Reader *reader, const char *key, int (*read_one)(Reader *reader, const json_t *json, size_t at)) {
        const json_t *list = json_object_get(reader->document->json, key);

        if (!json_is_array(list))
                return error_set(reader->error, -EINVAL, "\"%s\" must be a list", key);
        for (size_t i = 0; i < json_array_size(list); i++) {
                int r = read_one(reader, json_array_get(list, i), i);

                if (r < 0)
                        return error_prefix(reader->error, r, "%s[%zu]", key, i);
        }
        return 0;
}

static int compare_services(const void *a, const void *b) {
        const ClusterService *one = a, *other = b;

        return strcmp(one->network, other->network) ?: strcmp(one->name, other->name);
}

static int sort_services(ClusterDocument *document, Error *error) {
        _cleanup_map_ Map seen = {0};

        qsort(document->services, document->n_services, sizeof(*document->services), compare_services);
        for (size_t i = 0; i < document->n_services; i++) {
                ClusterService *service = &document->services[i];
                void *other;

                if (map_put(&seen, address_key(&service->address), service, &other) < 0)
                        return -ENOMEM;
                if (other || (i > 0 && compare_services(service - 1, service) == 0))
                        return error_set(error, -EINVAL,
                                         "the service %s of the network %s, or its address, is listed twice",
                                         service->name, service->network);
        }
        return 0;
}

static int read_settings(Reader *reader) {
        ClusterDocument *document = reader->document;
        const json_int_t format = json_int(document->json, "format");

        if (format != FORMAT)
                return error_set(reader->error, -EINVAL,
                                 "it has format %lld, and this version of faering-containers knows only format %d",
                                 (long long)format, FORMAT);
        document->range = json_text(document->json, "range");
        if (!parse_range(document->range, &document->first, &document->prefix) || document->prefix < PREFIX_MIN ||
            document->prefix > PREFIX_MAX)
                return error_set(reader->error, -EINVAL, "\"%.64s\" is not an IPv4 range with a prefix of %d to %d",
                                 document->range, PREFIX_MIN, PREFIX_MAX);
        if (document->first >> 24 == 0 || document->first >> 24 == 127 || document->first >> 24 >= 224)
                return error_set(reader->error, -EINVAL, "the addresses of %s are reserved", document->range);
        reader->half = UINT32_C(1) << (31 - document->prefix);
        return read_number(reader, "port", 1, &document->port) ?: read_number(reader, "mtu", MTU_MIN, &document->mtu);
}

static int read_document(ClusterDocument *document, Error *error) {
        Reader reader = {.document = document, .error = error};
        _cleanup_free_ uint8_t *owners = NULL;
        const size_t n_peers = json_array_size(json_object_get(document->json, "peers")),
                     n_members = json_array_size(json_object_get(document->json, "members")),
                     n_services = json_array_size(json_object_get(document->json, "services"));
        int r = read_settings(&reader);

        if (r < 0)
                return r;
        reader.owners = owners = calloc((reader.half >> 8) + 1, 1);
        document->peers = calloc(n_peers + 1, sizeof(*document->peers));
        document->members = calloc(n_members + 1, sizeof(*document->members));
        document->services = calloc(n_services + 1, sizeof(*document->services));
        if (!owners || !document->peers || !document->members || !document->services)
                return -ENOMEM;
        document->n_peers = n_peers;
        document->n_members = n_members;
        document->n_services = n_services;
        document->blocks = json_object_get(document->json, "blocks");
        if (json_object_get(document->json, "outdated"))
                r = read_addresses(&reader, document->json, "outdated", &document->outdated);
        if (r < 0)
                return r;
        return read_blocks(&reader, document->blocks, BLOCK_OWN, &document->own)
                       ?: read_list(&reader, "peers", read_peer)
                       ?: read_list(&reader, "members", read_member)
                       ?: read_list(&reader, "services", read_service)
                       ?: sort_services(document, error);
}

int cluster_document_parse(Slice text, ClusterDocument **ret, Error *error) {
        _cleanup_(cluster_document_freep) ClusterDocument *document = calloc(1, sizeof(*document));
        json_error_t problem;
        int r;

        if (!document)
                return -ENOMEM;
        document->json = json_loadb(text.data ?: "", text.length, JSON_REJECT_DUPLICATES, &problem);
        r = document->json ? read_document(document, error)
                           : error_set(error, -EINVAL, "invalid JSON: %s", problem.text);
        if (r < 0)
                return r == -EINVAL ? error_prefix(error, r, "cannot use the cluster network's document") : r;
        *ret = take_ptr(document);
        return 0;
}

static void service_deinit(ClusterService *service) {
        for (size_t i = 0; i < service->n_offers; i++) {
                free(service->offers[i].instances.items);
                free(service->offers[i].tasks.items);
        }
        free(service->offers);
}

ClusterDocument *cluster_document_free(ClusterDocument *document) {
        if (!document)
                return NULL;
        for (size_t i = 0; i < document->n_services; i++)
                service_deinit(&document->services[i]);
        map_deinit(&document->by_address);
        map_deinit(&document->by_unit);
        free(document->outdated.items);
        free(document->peers);
        free(document->members);
        free(document->services);
        json_decref(document->json);
        free(document);
        return NULL;
}

/* ---- questions ---- */

bool cluster_document_has_mirrors(const ClusterDocument *document) {
        for (size_t i = 0; document && i < document->n_peers; i++)
                if (json_array_size(document->peers[i].mirror_ports) > 0)
                        return true;
        return false;
}

const ClusterMember *cluster_document_member(const ClusterDocument *document, uint32_t address) {
        return map_get(&document->by_address, address_key(&address));
}

const ClusterMember *cluster_document_unit(const ClusterDocument *document, const char *unit) {
        return map_get(&document->by_unit, slice_from(unit));
}

const ClusterService *cluster_document_service(const ClusterDocument *document, const char *network, const char *name) {
        return bsearch(&(ClusterService){.network = network, .name = name}, document->services, document->n_services,
                       sizeof(*document->services), compare_services);
}

bool cluster_member_is_in(const ClusterMember *member, const char *network) {
        return json_has_text(member->networks, network);
}

bool cluster_document_keeps(const ClusterDocument *document, const ClusterMember *earlier) {
        const ClusterMember *member = cluster_document_member(document, earlier->address);

        if (!member || !str_equals(member->unit ?: "", earlier->unit ?: "") || (member->internal && !earlier->internal))
                return false;
        for (size_t i = 0; i < json_array_size(earlier->networks); i++)
                if (!cluster_member_is_in(member, json_string_value(json_array_get(earlier->networks, i))))
                        return false;
        return true;
}

const ClusterOffer *cluster_service_offer(const ClusterService *service, const char *application) {
        for (size_t i = 1; i < service->n_offers; i++)
                if (str_equals(service->offers[i].application, application))
                        return &service->offers[i];
        return &service->offers[0];
}

bool cluster_addresses_have(const ClusterAddresses *addresses, uint32_t address) {
        for (size_t i = 0; i < addresses->length; i++)
                if (addresses->items[i] == address)
                        return true;
        return false;
}
