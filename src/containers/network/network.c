#include "containers/network/network.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <unistd.h>

#include "containers/network/conntrack.h"
#include "containers/network/network-internal.h"
#include "containers/network/nft.h"
#include "containers/network/ports.h"
#include "containers/network/route-sizes.h"
#include "containers/network/rules.h"
#include "net/address.h"
#include "os/file.h"
#include "os/link-lease.h"
#include "os/link.h"

#define FORWARDING_MARK ".forwarding" /* beside the namespaces: forwarding was off until we switched it on */

#define KEEPALIVE_SEC "60"

enum { LETTERED_LINKS = 16 };

static Member *member_free(Member *member) {
        for (size_t i = 0; i < member->n_ports; i++)
                if (member->holders && member->holders[i] >= 0)
                        (void)close(member->holders[i]);
        for (size_t i = 0; i < member->n_ports; i++)
                if (member->relays && member->relays[i].tcp)
                        relay_close(member->relays[i].tcp);
                else if (member->relays && member->relays[i].udp)
                        udp_relay_close(member->relays[i].udp);
        free(member->holders);
        free(member->relays);
        free(member->ports);
        free(member->id);
        free(member);
        return NULL;
}

CLEANUP_DEFINE(Member, member_free)

static int member_new(const char *id, const NetworkPlace *place, Member **ret) {
        _cleanup_(member_freep) Member *member = calloc(1, sizeof(*member));

        if (!member)
                return -ENOMEM;
        member->id = strdup(id);
        member->ports = calloc(place->n_ports + 1, sizeof(*member->ports));
        member->holders = calloc(place->n_ports + 1, sizeof(*member->holders));
        member->relays = calloc(place->n_ports + 1, sizeof(*member->relays));
        if (!member->id || !member->ports || !member->holders || !member->relays)
                return -ENOMEM;
        member->n_ports = place->n_ports;
        member->index = place->index;
        for (size_t i = 0; i < place->n_ports; i++) {
                member->ports[i] = place->ports[i];
                member->holders[i] = -1;
        }
        *ret = take_ptr(member);
        return 0;
}

/* ---- rules ---- */

static bool has_store(const ContainerNetwork *network) {
        return (network->first ?: network)->store_at_gateway && !network->internal && !network->routed;
}

static const char *guarding_table(const ContainerNetwork *network) {
        return network->routed ? RULES_CLUSTER_TABLE : network->table;
}

/* `flush ruleset`, the first line of Debian's /etc/nftables.conf, takes our tables away. */
static bool has_lost_rules(const ContainerNetwork *network, const StringList *tables) {
        _cleanup_free_ char *name = str_printf("ip %s", guarding_table(network));

        return name && !string_list_contains(tables, name);
}

/* Until all containers that run have made their claims, only the earlier engine's table knows their ports. */
static bool keeps_earlier_rules(const ContainerNetwork *network) {
        return !has_lost_rules(network, &(network->first ?: network)->earlier_tables);
}

static int format_rules(const ContainerNetwork *network, Buffer *text) {
        _cleanup_free_ PublishedPort *ports = calloc(network->n_ports + 1, sizeof(*ports));
        RulesInput input = {.ipv6 = network->ipv6.gateway[0] != '\0', .table = network->table, .bridge = network->bridge, .subnet = network->subnet,
                            .routed = network->routed, .isolates = network->options.isolates, .no_masquerade = network->options.no_masquerade,
                            .source = network->options.source[0] ? network->options.source : NULL,
                            .internal = network->internal, .no_router = network->no_router, .ports = ports,
                            .store_gateway = has_store(network) ? network->gateway : NULL};

        if (!ports)
                return -ENOMEM;
        if (keeps_earlier_rules(network))
                return 0;
        map_foreach (&network->members, entry) {
                const Member *member = entry->value;

                for (size_t i = 0; i < member->n_ports; i++) {
                        PublishedPort *port;

                        if (strchr(member->ports[i].address, ':'))
                                continue; /* its relay does it all */
                        port = &ports[input.n_ports++];
                        *port = (PublishedPort){.host = member->ports[i].host, .container = member->ports[i].container};
                        (void)snprintf(port->address, sizeof(port->address), "%.15s", member->ports[i].address);
                        (void)snprintf(port->protocol, sizeof(port->protocol), "%s", member->ports[i].protocol);
                        (void)snprintf(port->target, sizeof(port->target), "%s", member->address);
                }
        }
        return rules_format(&input, text);
}

int network_apply_rules(const ContainerNetwork *network, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (format_rules(network, &text) < 0 || !buffer_string(&text))
                return -ENOMEM;
        if (buffer_length(&text) == 0)
                return 0;
        return nft_rewrite_table(network->table, network->ipv6.gateway[0] != '\0', buffer_string(&text), error);
}

/* After these ports were published or withdrawn. */
static int apply_ports(ContainerNetwork *network, const NetworkPort *ports, size_t n_ports, Error *error) {
        int r = n_ports > 0 ? network_apply_rules(network, error) : 0;

        conntrack_forget_udp(ports, n_ports);
        return r;
}

/* Says each trouble once, though it comes up again with each change of the rules. */
static void note_trouble(ContainerNetwork *first, const Error *error) {
        if (error->text[0] && !str_equals(error->text, first->trouble ?: ""))
                first->note(error->text);
        free(first->trouble);
        first->trouble = strdup(error->text);
}

static FirewallOpening opening_of(const ContainerNetwork *network) {
        return (FirewallOpening){.bridge = network->bridge,
                                 .table = guarding_table(network),
                                 .ipv6 = network->ipv6.gateway[0] != '\0',
                                 .store = has_store(network),
                                 .tunnel = network->routed,
                                 .mirrors = network->has_mirrors};
}

/* In one transaction, as libnftables takes longer for each with every table that there is. If that fails, each network gets a
 * try of its own. */
static void write_lacking_rules(ContainerNetwork *first) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        bool failed = false;

        list_foreach (&first->others, node) {
                const ContainerNetwork *network = container_of(node, ContainerNetwork, link);

                failed = failed || (network->lacks_rules && format_rules(network, &text) < 0);
        }
        failed = failed || (buffer_length(&text) > 0 && (!buffer_string(&text) || nft_apply(buffer_string(&text), NULL) < 0));
        list_foreach (&first->others, node) {
                ContainerNetwork *network = container_of(node, ContainerNetwork, link);
                Error error = ERROR_NONE;

                if (failed && network->lacks_rules && network_apply_rules(network, &error) < 0)
                        first->note(error.text);
                network->lacks_rules = false;
        }
}

static void end_earlier_rules(ContainerNetwork *first) {
        const bool first_kept = keeps_earlier_rules(first);
        Error error = ERROR_NONE;

        list_foreach (&first->others, node) {
                ContainerNetwork *network = container_of(node, ContainerNetwork, link);

                network->lacks_rules |= keeps_earlier_rules(network);
        }
        string_list_deinit(&first->earlier_tables);
        if (first_kept && network_apply_rules(first, &error) < 0)
                first->note(error.text);
        write_lacking_rules(first);
}

void container_network_update_firewall(ContainerNetwork *first) {
        _cleanup_free_ FirewallOpening *openings = NULL;
        Error error = ERROR_NONE;
        size_t n = 1;

        write_lacking_rules(first);
        list_foreach (&first->others, node)
                n++;
        openings = calloc(n, sizeof(*openings));
        if (!openings)
                return;
        n = 0;
        openings[n++] = opening_of(first);
        list_foreach (&first->others, node)
                openings[n++] = opening_of(container_of(node, ContainerNetwork, link));
        (void)firewall_update(first->firewall, openings, n, &error);
        note_trouble(first, &error);
}

/* Others change rules, too: a firewall that is started or reloaded drops what it does not know, and may have taken ours
 * along. Our own changes come here as well, and then nothing is left to do. */
static void on_rules_changed(void *userdata) {
        _cleanup_string_list_ StringList tables = {0};
        ContainerNetwork *first = userdata;
        Error error = ERROR_NONE;

        if (nft_list_filtering_tables(&tables) < 0)
                return;
        if (has_lost_rules(first, &tables) && network_apply_rules(first, &error) < 0)
                first->note(error.text);
        list_foreach (&first->others, node) {
                ContainerNetwork *network = container_of(node, ContainerNetwork, link);

                network->lacks_rules = has_lost_rules(network, &tables);
                if (network->routed && network->lacks_rules)
                        network->rules_lost(network->userdata);
                /* A new document may have brought that table back, but not the one with the ports. */
                network->lacks_rules |= network->routed && has_lost_rules(first, &tables);
        }
        container_network_update_firewall(first);
}

/* ---- bridge ---- */

static int set_sysctl(const char *path, Error *error) {
        int r = file_write(path, "1");

        return r < 0 ? error_set_errno(error, r, "cannot set %s, which containers need for their network", path) : 0;
}

/* Forwarding holds for all of the machine's links, so that one which did not forward would become a router between its
 * networks. It is remembered beyond our own end, as long as the kernel's setting lives. */
static int look_at_forwarding(ContainerNetwork *network, Error *error) {
        _cleanup_free_ char *mark = str_printf("%s/" FORWARDING_MARK, network->directory);
        _cleanup_buffer_ Buffer now = BUFFER_INIT;
        int r = mark ? file_read(FORWARDING, 16, &now, error) : -ENOMEM;

        if (r < 0)
                return r;
        if (slice_equals(slice_trim(buffer_slice(&now)), slice_from("0")))
                r = file_replace(mark, 0600, slice_from(""), false, error);
        network->no_router = access(mark, F_OK) == 0;
        return r;
}

/* At once, and not after a second in which others could object: addresses are counted here. */
static int add_address6(const char *link, const char *address, unsigned prefix, Error *error) {
        _cleanup_free_ char *path = str_printf("/proc/sys/net/ipv6/conf/%s/accept_dad", link),
                            *text = str_printf("%s/%u", address, prefix);

        if (!path || !text)
                return -ENOMEM;
        (void)file_write(path, "0");
        return link_add_address(link, text, error);
}

int network_make_bridge(ContainerNetwork *network, Error *error) {
        _cleanup_free_ char *localnet = str_printf("/proc/sys/net/ipv4/conf/%s/route_localnet", network->bridge);
        int r = !localnet                      ? -ENOMEM
                : link_exists(network->bridge) ? 0
                                               : link_add_bridge(network->bridge, error);

        if (r >= 0)
                r = link_add_address(network->bridge, network->bridge_address, error);
        if (r >= 0 && network->ipv6.gateway[0])
                r = add_address6(network->bridge, network->ipv6.gateway, network->ipv6.prefix, error);
        if (r >= 0)
                r = link_set_up(network->bridge, error);
        if (r >= 0 && !network->first)
                r = look_at_forwarding(network, error);
        if (r >= 0 && !network->lacks_rules)
                r = network_apply_rules(network, error); /* before the doors open that they guard */
        if (r >= 0 && !network->first)
                r = set_sysctl(FORWARDING, error);
        return r < 0 ? r : set_sysctl(localnet, error);
}

static void remove_rules(const ContainerNetwork *network) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (rules_format_removal(network->table, network->ipv6.gateway[0] != '\0', &text) >= 0 && buffer_string(&text))
                (void)nft_apply(buffer_string(&text), NULL);
}

/* All is as it was before; but where others have bridges by now, forwarding stays for them, and the machine no router. */
static void remove_bridge(const ContainerNetwork *network) {
        _cleanup_free_ char *mark = str_printf("%s/" FORWARDING_MARK, network->directory);
        const RulesInput none = {.table = network->table,
                                 .no_router = network->no_router && link_has_other_bridge(network->bridge)};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        remove_rules(network);
        if (network->no_router && !none.no_router && file_write(FORWARDING, "0") >= 0 && mark)
                (void)unlink(mark);
        if (none.no_router && rules_format(&none, &text) >= 0 && buffer_string(&text))
                (void)nft_apply(buffer_string(&text), NULL);
        (void)link_remove(network->bridge, NULL);
}

static int reserve(ContainerNetwork *network, const char *address, Error *error) {
        int r = address_pool_claim(&network->pool, address);

        return r < 0 ? error_set_errno(error, -EINVAL, "the auxiliary address %.64s is in use or outside the subnet",
                                       address)
                     : 0;
}

int container_network_new(const NetworkSettings *settings, ContainerNetwork **ret, Error *error) {
        ContainerNetwork *network = calloc(1, sizeof(*network));
        int r;

        if (!network)
                return error_set_errno(error, -ENOMEM, "cannot make the containers' network");
        list_init(&network->others);
        list_init(&network->link);
        network->note = settings->note;
        network->first = settings->first;
        network->internal = settings->internal;
        network->store_at_gateway = settings->store_at_gateway;
        network->lacks_rules = settings->rules_later;
        network->loop = settings->loop;
        network->options = settings->options;
        if (settings->ipv6)
                network->ipv6 = *settings->ipv6;
        network->directory = strdup(settings->directory);
        network->bridge = strdup(settings->bridge ?: NETWORK_BRIDGE_NAME);
        network->table = settings->first && settings->bridge ? str_printf(RULES_TABLE "-%s", settings->bridge)
                                                             : strdup(RULES_TABLE);
        network->bridge_address = strdup(settings->bridge_address);
        r = network->directory && network->bridge && network->table && network->bridge_address ? 0 : -ENOMEM;
        if (r >= 0)
                r = address_pool_init(&network->pool, network->bridge_address, error);
        if (r >= 0 && settings->range)
                r = address_pool_narrow(&network->pool, settings->range, error);
        for (size_t i = 0; r >= 0 && settings->reserved && i < settings->reserved->length; i++)
                r = reserve(network, settings->reserved->items[i], error);
        if (r >= 0) {
                address_pool_gateway(&network->pool, network->gateway);
                address_pool_subnet(&network->pool, network->subnet);
                r = file_make_folder(network->directory, 0700, error);
        }
        if (r < 0) {
                container_network_free(network, false);
                return r;
        }
        /* A table that is missed here is only written sooner. */
        if (!network->first && link_exists(network->bridge))
                (void)nft_list_filtering_tables(&network->earlier_tables);
        if (!network->first)
                (void)route_sizes_refresh(network);
        r = network_make_bridge(network, error);
        if (r >= 0 && network->first)
                list_append(&network->first->others, &network->link);
        else if (r >= 0)
                r = firewall_new(settings->loop, on_rules_changed, network, &network->firewall, error);
        if (r < 0) {
                container_network_free(network, network->first != NULL);
                return error_prefix(error, r, "cannot make the containers' network");
        }
        *ret = network;
        return 0;
}

int container_network_new_routed(ContainerNetwork *first, const char *address, void (*rules_lost)(void *userdata),
                                 void *userdata, ContainerNetwork **ret, Error *error) {
        ContainerNetwork *network = calloc(1, sizeof(*network));
        int r;

        if (!network)
                return -ENOMEM;
        *network = (ContainerNetwork){.first = first,
                                      .bridge = strdup(RULES_CLUSTER_LINKS "*"),
                                      .table = strdup(RULES_CLUSTER_PORTS_TABLE),
                                      .directory = strdup(first->directory),
                                      .loop = first->loop,
                                      .note = first->note,
                                      .lacks_rules = true,
                                      .routed = true,
                                      .rules_lost = rules_lost,
                                      .userdata = userdata};
        list_init(&network->others);
        list_append(&first->others, &network->link);
        r = network->bridge && network->table && network->directory ? address_pool_init(&network->pool, address, error) : -ENOMEM;
        if (r < 0) {
                container_network_free(network, false);
                return r;
        }
        address_pool_gateway(&network->pool, network->gateway);
        address_pool_subnet(&network->pool, network->subnet);
        *ret = network;
        return 0;
}

void container_network_set_gateway(ContainerNetwork *network, const char *address) {
        (void)snprintf(network->gateway, sizeof(network->gateway), "%s", address);
}

void container_network_set_mirrors(ContainerNetwork *network, bool has_mirrors) {
        network->has_mirrors = has_mirrors;
}

ContainerNetwork *container_network_free(ContainerNetwork *network, bool remove) {
        if (!network)
                return NULL;
        if (remove && network->firewall)
                (void)firewall_update(network->firewall, NULL, 0, NULL);
        network->firewall = firewall_free(network->firewall);
        map_foreach (&network->members, entry)
                member_free(entry->value);
        map_deinit(&network->members);
        list_unlink(&network->link);
        if (remove && network->first) {
                remove_rules(network);
                (void)link_remove(network->bridge, NULL);
        } else if (remove) {
                remove_bridge(network);
        }
        address_pool_deinit(&network->pool);
        free(network->bridge_address);
        free(network->bridge);
        free(network->table);
        free(network->trouble);
        string_list_deinit(&network->earlier_tables);
        free(network->directory);
        free(network);
        return NULL;
}

const char *container_network_gateway(const ContainerNetwork *network) {
        return network->gateway;
}

unsigned container_network_prefix(const ContainerNetwork *network) {
        return network->routed ? 32 : network->pool.prefix;
}

const char *container_network_subnet(const ContainerNetwork *network) {
        return network->subnet;
}

const BridgeOptions *container_network_options(const ContainerNetwork *network) {
        return &network->options;
}

const Subnet6 *container_network_ipv6(const ContainerNetwork *network) {
        return network->ipv6.gateway[0] ? &network->ipv6 : NULL;
}

/* ---- namespaces ---- */

char *container_network_namespace(const ContainerNetwork *network, const char *id) {
        return str_printf("%s/%s", network->directory, id);
}

static void remove_namespace(const char *path) {
        (void)umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW);
        (void)unlink(path);
}

/* Runs in the new namespace. */
static int prepare_inside(void *userdata, Error *error) {
        (void)userdata;
        return link_set_up("lo", error);
}

/* The thread leaves for a namespace of its own, which is bound to the file, and comes back. */
static int bind_new_namespace(const char *path, Error *error) {
        _cleanup_close_ int home = net_namespace_open(0);
        int r = 0;

        if (home < 0)
                return error_set_errno(error, home, "cannot open the own network namespace");
        if (unshare(CLONE_NEWNET) < 0)
                return error_set_errno(error, -errno, "cannot make a network namespace");
        if (mount("/proc/thread-self/ns/net", path, NULL, MS_BIND, NULL) < 0)
                r = error_set_errno(error, -errno, "cannot keep the network namespace at %s", path);
        if (setns(home, CLONE_NEWNET) < 0)
                abort(); /* nothing may go on in a foreign network */
        return r;
}

int container_network_make(ContainerNetwork *network, const char *id, Error *error) {
        _cleanup_free_ char *path = container_network_namespace(network, id);
        _cleanup_close_ int file = -1, inside = -1;
        int r;

        if (!path)
                return -ENOMEM;
        remove_namespace(path);
        file = open(path, O_RDONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0400);
        if (file < 0)
                return error_set_errno(error, -errno, "cannot make %s", path);
        r = bind_new_namespace(path, error);
        if (r >= 0) {
                inside = open(path, O_RDONLY | O_CLOEXEC);
                r = inside < 0 ? error_set_errno(error, -errno, "cannot open %s", path)
                               : net_namespace_run(inside, prepare_inside, NULL, error);
        }
        if (r < 0)
                remove_namespace(path);
        return r;
}

void container_network_keep_namespace(const ContainerNetwork *network, const char *id, pid_t pid) {
        _cleanup_free_ char *path = container_network_namespace(network, id), *source = str_printf("/proc/%d/ns/net", (int)pid);
        _cleanup_close_ int file = path && source ? open(path, O_RDONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0400) : -1;

        if (file >= 0 && mount(source, path, NULL, MS_BIND, NULL) < 0)
                (void)unlink(path);
}

/* ---- members ---- */

/* A link's name has 15 characters at most: the beginning of the id must do. The first is "vf…", the second "vg…",
 * and the 17th "v010…". */
static void veth_name(const char *id, unsigned index, char name[static LINK_NAME_MAX + 1]) {
        if (index < LETTERED_LINKS)
                (void)snprintf(name, LINK_NAME_MAX + 1, "v%c%.12s", (char)('f' + index), id);
        else
                (void)snprintf(name, LINK_NAME_MAX + 1, "v%03x%.11s", index % (NETWORK_INDEX_MAX + 1), id);
}

/* In a routed network the link is named after the address, whose range is a /8 at most. */
void network_member_link(const ContainerNetwork *network, const Member *member, char name[static LINK_NAME_MAX + 1]) {
        uint8_t mac[LINK_MAC_LENGTH];

        if (network->routed && address_to_mac(member->address, mac) >= 0)
                (void)snprintf(name, LINK_NAME_MAX + 1, RULES_CLUSTER_VETHS "%02x%02x%02x", mac[3], mac[4], mac[5]);
        else
                veth_name(member->id, member->index, name);
}

typedef struct Inside {
        char link[LINK_NAME_MAX + 1], address[ADDRESS_TEXT + 3];
        const char *prefix;  /* of the link's name */
        const char *gateway; /* NULL: the way out is another */
        const char *address6; /* "": none */
        unsigned prefix6, mtu;
        const StringList *more;
        const ContainerNetwork *network;
        const ContainerNetwork *routed; /* NULL: the link leads to a bridge */
} Inside;

/* The lowest number that is free behind the prefix. */
static int name_inside(void *userdata, Error *error) {
        Inside *inside = userdata;

        (void)error;
        for (unsigned number = 0; number <= NETWORK_INDEX_MAX; number++) {
                (void)snprintf(inside->link, sizeof(inside->link), "%.*s%u", BRIDGE_PREFIX_MAX, inside->prefix, number);
                if (!link_exists(inside->link))
                        break;
        }
        return 0;
}

/* A program that only reads learns by keepalive that its peer's machine has died, and by default only after two hours. */
static int route_inside(const Inside *inside, Error *error) {
        (void)file_write("/proc/sys/net/ipv4/tcp_keepalive_time", KEEPALIVE_SEC);
        return link_add_route(inside->link, inside->routed->gateway, NULL, NULL, error)
                       ?: link_add_route(inside->link, inside->routed->subnet, inside->routed->gateway, NULL, error);
}

static int configure_inside(void *userdata, Error *error) {
        const Inside *inside = userdata;
        int r = link_add_address(inside->link, inside->address, error);

        if (r >= 0 && inside->address6[0])
                r = add_address6(inside->link, inside->address6, inside->prefix6, error);
        for (size_t i = 0; r >= 0 && inside->more && i < inside->more->length; i++)
                r = link_add_address(inside->link, inside->more->items[i], error);
        if (r >= 0 && inside->mtu > 0)
                r = link_set_mtu(inside->link, inside->mtu, error);
        if (r >= 0)
                r = link_set_up(inside->link, error);
        if (r >= 0 && inside->routed)
                r = route_inside(inside, error);
        if (r >= 0 && inside->gateway)
                r = link_add_default_route(inside->gateway, error);
        return r < 0 ? r : route_sizes_apply(inside->network, inside->gateway, error);
}

static int parse_mac(const char *text, uint8_t mac[static LINK_MAC_LENGTH], Error *error) {
        int end = 0;

        if (sscanf(text, "%2hhx:%2hhx:%2hhx:%2hhx:%2hhx:%2hhx%n", &mac[0], &mac[1], &mac[2], &mac[3], &mac[4], &mac[5],
                   &end) == LINK_MAC_LENGTH &&
            text[end] == '\0' && !(mac[0] & 1))
                return 0;
        return error_set(error, -EINVAL, "invalid MAC address: %.64s", text);
}

int network_attach_to_bridge(const ContainerNetwork *network, const char *name, Error *error) {
        return link_set_master(name, network->bridge, error)
                       ?: link_set_hairpin(name, error)
                       ?: network->options.isolates ? link_set_isolated(name, error) : 0;
}

/* The rules know only IPv4. route_localnet is for published ports, as on a bridge. */
int network_route_to_member(const ContainerNetwork *network, const Member *member, const char *name, Error *error) {
        _cleanup_free_ char *localnet = str_printf("/proc/sys/net/ipv4/conf/%s/route_localnet", name);

        if (!localnet)
                return -ENOMEM;
        link_disable_ipv6(name);
        return set_sysctl(localnet, error) ?: link_add_peer_address(name, network->gateway, member->address, error);
}

static int bind_to_lease(const Member *member, const char *link, Error *error) {
        _cleanup_close_ int table = link_leases_open(LINK_LEASES_FILE, error);
        uint32_t address;

        if (table < 0 || !address_parse_ipv4(member->address, &address))
                return error_prefix(error, -EIO, "the container needs a lease from fleet, because its unit has RecoverAfter=");
        return link_leases_bind(table, link, address, error);
}

int network_connect_namespace(ContainerNetwork *network, const Member *member, const NetworkPlace *place,
                             Error *error) {
        _cleanup_free_ char *path = container_network_namespace(network, member->id);
        _cleanup_close_ int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
        Inside inside = {.gateway = place->no_route || network->internal ? NULL : network->gateway,
                         .address6 = member->address6,
                         .prefix6 = network->ipv6.prefix,
                         .prefix = network->options.prefix[0] ? network->options.prefix : "eth",
                         .mtu = network->options.mtu,
                         .more = place->more,
                         .network = network,
                         .routed = network->routed ? network : NULL};
        char name[LINK_NAME_MAX + 1];
        uint8_t mac[LINK_MAC_LENGTH], own_mac[LINK_MAC_LENGTH];
        const bool has_own_mac = network->routed && address_to_mac(network->gateway, own_mac) >= 0;
        int r;

        if (fd < 0)
                return error_set_errno(error, path ? -errno : -ENOMEM, "cannot open the container's network namespace");
        network_member_link(network, member, name);
        (void)snprintf(inside.address, sizeof(inside.address), "%s/%u", member->address, container_network_prefix(network));
        (void)link_remove(name, NULL);
        r = place->mac[0] ? parse_mac(place->mac, mac, error) : address_to_mac(member->address, mac);
        if (r >= 0)
                r = net_namespace_run(fd, name_inside, &inside, error);
        if (r >= 0)
                r = link_add_veth_with_mac(name, has_own_mac ? own_mac : NULL, inside.link, fd, mac, error);
        if (r >= 0 && place->is_guarded) /* before the link is up */
                r = bind_to_lease(member, name, error);
        if (r >= 0 && inside.mtu > 0)
                r = link_set_mtu(name, inside.mtu, error);
        if (r >= 0)
                r = network->routed ? network_route_to_member(network, member, name, error) : network_attach_to_bridge(network, name, error);
        if (r >= 0)
                r = link_set_up(name, error);
        if (r >= 0)
                r = net_namespace_run(fd, configure_inside, &inside, error);
        if (r < 0)
                (void)link_remove(name, NULL);
        return r;
}

/* Each port takes up to two descriptors. A quarter of all is kept for the engine's other work. */
static int check_descriptors(const ContainerNetwork *network, size_t more, Error *error) {
        const ContainerNetwork *first = network->first ?: network;
        size_t n_ports = first->n_ports + more;
        struct rlimit limit;

        list_foreach (&first->others, node)
                n_ports += container_of(node, ContainerNetwork, link)->n_ports;
        if (more == 0 || getrlimit(RLIMIT_NOFILE, &limit) < 0 || 2 * n_ports <= limit.rlim_cur / 4 * 3)
                return 0;
        return error_set(error, -EMFILE,
                         "cannot publish %zu ports on this machine, because the engine may open only %ju files: raise its "
                         "limit (LimitNOFILE) to %zu, or use --network host",
                         n_ports, (uintmax_t)limit.rlim_cur, 3 * n_ports);
}

static int hold_ports(const ContainerNetwork *network, Member *member, Error *error) {
        int r = check_descriptors(network, member->n_ports, error);

        for (size_t i = 0; r >= 0 && i < member->n_ports; i++)
                if (!strchr(member->ports[i].address, ':')) /* or else its relay will */
                        r = port_hold(&member->ports[i], &member->holders[i], error);
        return r;
}

/* Containers have IPv4, so who comes over IPv6 is led there by us. */
int network_open_relay(const ContainerNetwork *network, Member *member, size_t at, Error *error) {
        NetworkPort *port = &member->ports[at];
        const char *address = port->both ? "::" : port->address;
        PortRelay *relay = &member->relays[at];
        RelaySettings settings = {0};
        int r = address_parse(address, port->host, &settings.listen);

        if (r >= 0)
                r = address_parse(member->address, port->container, &settings.target);
        if (r >= 0)
                r = str_equals(port->protocol, "udp") ? udp_relay_new(network->loop, &settings, &relay->udp)
                                                      : relay_new(network->loop, &settings, &relay->tcp);
        if (r == -EADDRINUSE)
                return error_set(error, r, "Bind for [%s]:%u failed: port is already allocated", address, port->host);
        if (r < 0)
                return error_set_errno(error, r, "Bind for [%s]:%u failed", address, port->host);
        port->host = relay->udp ? udp_relay_port(relay->udp) : relay_port(relay->tcp);
        return 0;
}

/* Where it was not asked for by name, a machine without IPv6 does without. A port that
 * was chosen for IPv4 may be taken there. */
static int open_relays(const ContainerNetwork *network, Member *member, const NetworkPlace *place, Error *error) {
        for (size_t i = 0; i < member->n_ports; i++) {
                NetworkPort *port = &member->ports[i];
                int r = port->both || strchr(port->address, ':') ? network_open_relay(network, member, i, error) : 0;

                if (r < 0 && (!port->both || r == -EMFILE || (r == -EADDRINUSE && place->ports[i].host != 0)))
                        return r;
                port->both = port->both && r >= 0;
        }
        return 0;
}

static bool has_address6(const ContainerNetwork *network, const char *address) {
        map_foreach (&network->members, entry)
                if (str_equals(((const Member *)entry->value)->address6, address))
                        return true;
        return false;
}

/* Its IPv6 address, where the network has such. */
static int choose_address6(const ContainerNetwork *network, Member *member, const NetworkPlace *place, Error *error) {
        char address[ADDRESS6_TEXT];

        if (!network->ipv6.gateway[0])
                return 0;
        for (uint32_t skip = 0; !place->address6[0]; skip++) {
                if (!subnet6_address(&network->ipv6, member->address, skip, address))
                        return error_set(error, -ENOSPC,
                                         "no available IPv6 addresses in the network with the gateway %s: remove "
                                         "containers, or make it again with a larger subnet",
                                         network->ipv6.gateway);
                if (!has_address6(network, address) && subnet6_has(&network->ipv6, address, member->address6))
                        return 0;
        }
        if (!subnet6_has(&network->ipv6, place->address6, address))
                return error_set(error, -EINVAL, "the address %s is outside the network", place->address6);
        if (has_address6(network, address))
                return error_set(error, -EADDRINUSE, "the address %s is taken", place->address6);
        memcpy(member->address6, address, sizeof(address));
        return 0;
}

static int add_member(ContainerNetwork *network, Member *member) {
        int r = map_put(&network->members, slice_from(member->id), member, NULL);

        if (r >= 0)
                network->n_ports += member->n_ports;
        return r;
}

static void drop_member(ContainerNetwork *network, Member *member) {
        map_remove(&network->members, slice_from(member->id));
        network->n_ports -= member->n_ports;
        address_pool_give_back(&network->pool, member->address);
        member_free(member);
}

int container_network_join(ContainerNetwork *network, const char *id, NetworkPlace *place, Error *error) {
        _cleanup_(member_freep) Member *member = NULL;
        int r = member_new(id, place, &member);

        if (r < 0)
                return r;
        r = hold_ports(network, member, error);
        if (r < 0)
                return r;
        if (place->owner && !place->exact)
                r = address_pool_take_for(&network->pool, place->owner, member->address, error);
        else if (place->address[0] && address_pool_claim(&network->pool, place->address) >= 0)
                (void)snprintf(member->address, sizeof(member->address), "%s", place->address);
        else if (place->exact)
                r = error_set(error, -EADDRINUSE, "the address %s is not available in the network %s: it is in use, or outside the subnet",
                              place->address, network->subnet);
        else
                r = address_pool_take(&network->pool, member->address, error);
        if (r < 0)
                return r;
        r = choose_address6(network, member, place, error);
        if (r >= 0)
                r = open_relays(network, member, place, error);
        if (r >= 0)
                r = network_connect_namespace(network, member, place, error);
        if (r >= 0)
                r = add_member(network, member);
        if (r < 0) {
                address_pool_give_back(&network->pool, member->address);
                return r;
        }
        r = apply_ports(network, member->ports, member->n_ports, error);
        if (r < 0) {
                char name[LINK_NAME_MAX + 1];

                network_member_link(network, member, name);
                (void)link_remove(name, NULL);
                drop_member(network, take_ptr(member));
                return r;
        }
        (void)snprintf(place->address, sizeof(place->address), "%s", member->address);
        (void)snprintf(place->address6, sizeof(place->address6), "%s", member->address6);
        for (size_t i = 0; i < member->n_ports; i++) {
                place->ports[i].host = member->ports[i].host;
                place->ports[i].both = member->ports[i].both;
        }
        member = NULL;
        return 0;
}

int container_network_claim(ContainerNetwork *network, const char *id, const NetworkPlace *place, Error *error) {
        _cleanup_(member_freep) Member *member = NULL;
        int r = address_pool_claim(&network->pool, place->address);

        if (r < 0)
                return error_set_errno(error, r, "the address %s of a running container cannot be kept",
                                       place->address);
        if (place->owner && address_pool_keep(&network->pool, place->owner, place->address) < 0)
                return -ENOMEM;
        r = member_new(id, place, &member);
        if (r < 0)
                return r;
        (void)snprintf(member->address, sizeof(member->address), "%s", place->address);
        /* when another program took a port meanwhile, the container's rule still stands */
        (void)hold_ports(network, member, error);
        r = add_member(network, member);
        if (r < 0)
                return r;
        (void)open_relays(network, member, place, error);
        (void)choose_address6(network, member, place, error);
        member = NULL;
        return place->n_ports > 0 ? network_apply_rules(network, error) : 0;
}

typedef struct LinkRemoval {
        uv_work_t work;
        unsigned index;
} LinkRemoval;

static void remove_link(uv_work_t *work) {
        (void)link_remove_index(container_of(work, LinkRemoval, work)->index);
}

static void on_link_removed(uv_work_t *work, int status) {
        (void)status;
        free(container_of(work, LinkRemoval, work));
}

/* Its address is free at once. */
static int remove_link_later(uv_loop_t *loop, const char *name) {
        _cleanup_free_ LinkRemoval *removal = calloc(1, sizeof(*removal));
        int r;

        if (!removal)
                return -ENOMEM;
        removal->index = link_retire(name);
        r = uv_queue_work(loop, &removal->work, remove_link, on_link_removed);
        if (r >= 0)
                (void)take_ptr(removal);
        return r;
}

/* `has_ended`: the container will not look for the link any more. */
static void part(ContainerNetwork *network, const char *id, bool has_ended) {
        Member *member = map_get(&network->members, slice_from(id));
        char name[LINK_NAME_MAX + 1];
        _cleanup_free_ NetworkPort *ports = NULL;
        size_t n_ports;

        if (!member)
                return;
        n_ports = member->n_ports;
        /* before the namespace goes, which takes its end of the pair only some time later */
        network_member_link(network, member, name);
        if (!has_ended || remove_link_later(network->loop, name) < 0)
                (void)link_remove(name, NULL);
        ports = take_ptr(member->ports);
        drop_member(network, member);
        (void)apply_ports(network, ports, n_ports, NULL);
}

void container_network_part(ContainerNetwork *network, const char *id) {
        part(network, id, false);
}

void container_network_leave(ContainerNetwork *first, const char *id) {
        _cleanup_free_ char *path = container_network_namespace(first, id);

        part(first, id, true);
        list_foreach (&first->others, node)
                part(container_of(node, ContainerNetwork, link), id, true);
        if (path)
                remove_namespace(path);
}

size_t container_network_members(const ContainerNetwork *network) {
        return network->members.length;
}

static int add_route(void *userdata, Error *error) {
        const ContainerNetwork *network = userdata;

        return link_add_default_route(network->gateway, error) ?: route_sizes_apply(network, true, error);
}

int container_network_lead(ContainerNetwork *network, const char *id, const NetworkPlace *place, Error *error) {
        _cleanup_free_ char *path = container_network_namespace(network, id);
        _cleanup_close_ int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
        _cleanup_(member_freep) Member *member = NULL;
        Member *old = map_get(&network->members, slice_from(id));
        int r;

        if (fd < 0 || !old)
                return error_set_errno(error, path ? -errno : -ENOMEM, "cannot open the container's network namespace");
        r = member_new(id, place, &member);
        if (r >= 0)
                r = hold_ports(network, member, error);
        if (r >= 0)
                r = net_namespace_run(fd, add_route, network, error);
        if (r < 0)
                return r;
        member->index = old->index;
        (void)snprintf(member->address, sizeof(member->address), "%s", old->address);
        (void)snprintf(member->address6, sizeof(member->address6), "%s", old->address6);
        r = open_relays(network, member, place, error);
        if (r < 0)
                return r;
        map_remove(&network->members, slice_from(id));
        network->n_ports -= old->n_ports;
        member_free(old);
        r = add_member(network, member);
        if (r < 0)
                return r;
        member = NULL;
        return apply_ports(network, place->ports, place->n_ports, error);
}

bool container_network_is_internal(const ContainerNetwork *network) {
        return network->internal;
}

bool container_network_overlaps(const ContainerNetwork *network, const char *address) {
        AddressPool other;
        unsigned shift;
        bool found;

        if (address_pool_init(&other, address, NULL) < 0)
                return false;
        shift = 32 - min_of(other.prefix, network->pool.prefix);
        found = other.network >> shift == network->pool.network >> shift;
        address_pool_deinit(&other);
        return found;
}

static bool is_member(const ContainerNetwork *first, const char *id) {
        if (map_get(&first->members, slice_from(id)))
                return true;
        list_foreach (&first->others, node)
                if (map_get(&container_of(node, ContainerNetwork, link)->members, slice_from(id)))
                        return true;
        return false;
}

void container_network_sweep(ContainerNetwork *network) {
        DIR *directory = opendir(network->directory);
        struct dirent *entry;

        while (directory && (entry = readdir(directory))) {
                char name[LINK_NAME_MAX + 1];

                if (entry->d_name[0] == '.' || is_member(network, entry->d_name))
                        continue;
                for (unsigned i = 0; i < LETTERED_LINKS; i++) { /* further ones go with the namespace */
                        veth_name(entry->d_name, i, name);
                        if (i == 0 || link_exists(name))
                                (void)link_remove(name, NULL);
                }
                container_network_leave(network, entry->d_name);
        }
        if (directory)
                (void)closedir(directory);
        end_earlier_rules(network);
}
