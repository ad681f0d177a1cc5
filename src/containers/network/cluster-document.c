/* Reads the cluster network's document. What passes is safe in rules and in the arguments of wg, and has no address twice. */
#include "containers/network/cluster-document.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>

#include "base/encode.h"
#include "base/json.h"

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
               slice_equals(buffer_slice(&again), slice_from(text));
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

static int read_peer(Reader *reader, const json_t *json, size_t at) {
        ClusterPeer *peer = &reader->document->peers[at];
        struct in6_addr address6;
        uint32_t address;

        *peer = (ClusterPeer){.name = json_text(json, "name"),
                              .key = json_text(json, "key"),
                              .address = json_text(json, "address"),
                              .blocks = json_object_get(json, "blocks")};
        if (!is_name(peer->name))
                return error_set(reader->error, -EINVAL, "\"name\" must have 1 to %d characters", TEXT_MAX);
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
                                  .internal = json_is_true(internal)};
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
        if (!is_name(member->unit))
                return error_set(reader->error, -EINVAL, "\"unit\" must have 1 to %d characters", TEXT_MAX);
        if (reader->owners[(member->address - document->first) >> 8] != BLOCK_OWN)
                return error_set(reader->error, -EINVAL, "the address %s of %s is not in a block of this machine",
                                 json_text(json, "address"), member->unit);
        if (map_put(&document->by_unit, slice_from(member->unit), member, &other) < 0)
                return -ENOMEM;
        return other ? error_set(reader->error, -EINVAL, "the unit %s is listed twice", member->unit) : 0;
}

static int read_service(Reader *reader, const json_t *json, size_t at) {
        const json_t *instances = json_object_get(json, "instances");
        ClusterService *service = &reader->document->services[at];

        *service = (ClusterService){.network = json_text(json, "network"), .name = json_text(json, "name")};
        if (!address_parse_ipv4(json_text(json, "address"), &service->address) ||
            service->address - reader->document->first - reader->half >= reader->half)
                return error_set(reader->error, -EINVAL, "\"%.64s\" is not an address in the upper half of %s",
                                 json_text(json, "address"), reader->document->range);
        if (!is_name(service->network) || !is_name(service->name))
                return error_set(reader->error, -EINVAL, "\"network\" and \"name\" must have 1 to %d characters",
                                 TEXT_MAX);
        if (!json_is_array(instances))
                return error_set(reader->error, -EINVAL, "\"instances\" must be a list of addresses");
        service->instances = calloc(json_array_size(instances) + 1, sizeof(*service->instances));
        if (!service->instances)
                return -ENOMEM;
        for (; service->n_instances < json_array_size(instances); service->n_instances++) {
                int r = read_unit_address(reader, json_array_get(instances, service->n_instances),
                                          &service->instances[service->n_instances]);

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

ClusterDocument *cluster_document_free(ClusterDocument *document) {
        if (!document)
                return NULL;
        for (size_t i = 0; i < document->n_services; i++)
                free(document->services[i].instances);
        map_deinit(&document->by_address);
        map_deinit(&document->by_unit);
        free(document->peers);
        free(document->members);
        free(document->services);
        json_decref(document->json);
        free(document);
        return NULL;
}

/* ---- questions ---- */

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

static bool list_has_name(const StringList *list, const char *name) {
        for (size_t i = 0; i < list->length; i++)
                if (strcasecmp(list->items[i], name) == 0)
                        return true;
        return false;
}

static bool has_name(const ClusterMember *member, const char *name) {
        for (size_t i = 0; i < json_array_size(member->names); i++)
                if (strcasecmp(json_string_value(json_array_get(member->names, i)), name) == 0)
                        return true;
        return false;
}

/* The document does not say in which of its networks a member has a name. If it has several, only the instances show that. */
static bool serves(const ClusterMember *member, const ClusterService *service) {
        for (size_t i = 0; i < service->n_instances; i++)
                if (service->instances[i] == member->address)
                        return true;
        return json_array_size(member->networks) == 1 && has_name(member, service->name);
}

bool cluster_document_resolve(const ClusterDocument *document, const ClusterMember *member,
                              const StringList *more_names, const char *name, uint32_t *ret) {
        const size_t length = strlen(name), n_networks = json_array_size(member->networks);

        *ret = member->address;
        if (has_name(member, name) || list_has_name(more_names, name))
                return true;
        for (size_t i = 0; i < n_networks; i++) {
                const ClusterService *service = cluster_document_service(
                        document, json_string_value(json_array_get(member->networks, i)), name);

                if (service) {
                        *ret = service->address;
                        return true;
                }
        }
        for (size_t i = 0; i < n_networks; i++) {
                const char *network = json_string_value(json_array_get(member->networks, i));
                const size_t tail = strlen(network) + 1;
                const ClusterService *service;
                char brief[TEXT_MAX + 1];

                if (length <= tail || name[length - tail] != '.' || strcasecmp(name + length - tail + 1, network) != 0)
                        continue;
                (void)snprintf(brief, sizeof(brief), "%.*s", (int)(length - tail), name);
                service = cluster_document_service(document, network, brief);
                if (service && !serves(member, service))
                        *ret = service->address;
                if (service || list_has_name(more_names, brief))
                        return true;
        }
        return false;
}
