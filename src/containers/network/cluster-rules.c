/*
 * The chains hardly depend on the document. Members and services are elements of hashed sets and maps, so a packet costs the
 * same in a cluster of any size, and a change writes only the elements that differ. No text of a user gets into the rules:
 * networks are numbers there.
 *
 * Two members may talk if they have a network in common. A set of all such pairs would grow with the square of a network's
 * size. Instead the map network_N gives the N-th network of a member of this machine, and the set `members` says whether the
 * other end is in it. nft cannot use the result of one look-up as the key of another, so the number is parked in the packet's
 * priority, which the kernel has just derived from the TOS field. Only the first packet of a connection gets that far.
 *
 * The map `callers` gives a sender the address of its name, on the receiver's machine and after all filters. `own_services`
 * and `own_instances` take the place of `services` and `instances` where the sender's application shares a name with others.
 */
#include "containers/network/cluster-rules.h"

#include <errno.h>
#include <stdio.h>

#include "base/crc32c.h"
#include "base/json.h"

#define TABLE "ip " RULES_CLUSTER_TABLE
#define LINKS "\"" RULES_CLUSTER_LINKS "*\""
#define VETHS "\"" RULES_CLUSTER_VETHS "*\""
#define TUNNEL "\"" RULES_CLUSTER_TUNNEL "*\""

/* There are always maps for this many networks of a member, and chains for this many instances of a service. */
enum { USUAL_NETWORKS = 4, USUAL_INSTANCES = 8, DSTNAT_PRIORITY = -100 };

/* If a change comes between two look-ups that belong together, the second can find nothing. The next try sees only the new
 * elements. See docs/decisions/network-rules.md. */
enum { TRIES = 2 };

void cluster_rules_deinit(ClusterRules *rules) {
        free(rules->chains);
        string_list_deinit(&rules->elements);
        json_decref(rules->numbers);
        *rules = (ClusterRules){0};
}

/* ---- chains ---- */

static void format_empty_set(const char *kind, const char *name, const char *type, Buffer *to) {
        (void)buffer_printf(to, "add %s " TABLE " %s { %s; }\nflush %s " TABLE " %s\n", kind, name, type, kind, name);
}

static void format_sets(size_t n_networks, Buffer *to) {
        format_empty_set("set", "blocks", "type ipv4_addr", to);
        format_empty_set("set", "machines", "type ipv4_addr", to);
        format_empty_set("set", "outdated", "type ipv4_addr", to);
        format_empty_set("set", "outward", "type ipv4_addr", to);
        format_empty_set("set", "itself", "type ipv4_addr . ipv4_addr", to);
        format_empty_set("set", "members", "type classid . ipv4_addr", to);
        format_empty_set("map", "services", "type ipv4_addr : verdict", to);
        format_empty_set("map", "instances", "typeof ip daddr . numgen random mod 2 : ip daddr", to);
        format_empty_set("map", "own_services", "type ipv4_addr . ipv4_addr : verdict", to);
        format_empty_set("map", "own_instances", "typeof ip saddr . ip daddr . numgen random mod 2 : ip daddr", to);
        format_empty_set("map", "callers", "type classid . ipv4_addr : ipv4_addr", to);
        for (size_t i = 0; i < n_networks; i++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "network_%zu", i);
                format_empty_set("map", name, "type ipv4_addr : classid", to);
        }
}

static int format_spreading(const ClusterDocument *document, Buffer *to) {
        const ClusterService *end = document->services + document->n_services;
        _cleanup_free_ bool *is_used = NULL;
        size_t most = USUAL_INSTANCES;

        for (const ClusterService *service = document->services; service < end; service++)
                for (size_t k = 0; k < service->n_offers; k++)
                        most = max_of(most, service->offers[k].instances.length);
        is_used = calloc(most + 1, sizeof(*is_used));
        if (!is_used)
                return -ENOMEM;
        for (const ClusterService *service = document->services; service < end; service++)
                for (size_t k = 0; k < service->n_offers; k++)
                        is_used[service->offers[k].instances.length] = true;
        for (size_t n = 1; n <= most; n++)
                if (n <= USUAL_INSTANCES || is_used[n])
                        (void)buffer_printf(
                                to,
                                "  chain one_of_%zu { dnat ip to ip daddr . numgen random mod %zu map @instances; }\n"
                                "  chain own_one_of_%zu {\n"
                                "    dnat ip to ip saddr . ip daddr . numgen random mod %zu map @own_instances\n  }\n",
                                n, n, n, n);
        return 0;
}

/* `here` and `there` are "saddr" and "daddr": the end that is on this machine, and the other. */
static void format_common_network(size_t n_networks, const char *here, const char *there, Buffer *to) {
        for (size_t i = 0; i < TRIES * n_networks; i++)
                (void)buffer_printf(to,
                                    "    meta priority set ip %s map @network_%zu meta priority . ip %s @members meta "
                                    "priority set none accept\n",
                                    here, i % n_networks, there);
}

/* Each try has chains of its own, because a packet sees new rules only from the next chain at a hook on, and a new element
 * may lead to new rules. A packet that has been translated skips the other tries. */
static void format_services(Buffer *to) {
        for (int i = 0; i < TRIES; i++)
                (void)buffer_printf(to,
                                    "  chain prerouting%s {\n    type nat hook prerouting priority %d; policy accept;\n"
                                    "    iifname " VETHS " ip saddr . ip daddr vmap @own_services\n"
                                    "    iifname " VETHS " ip daddr vmap @services\n  }\n"
                                    "  chain output%s {\n    type nat hook output priority %d; policy accept;\n"
                                    "    ip daddr vmap @services\n  }\n",
                                    i > 0 ? "_again" : "", DSTNAT_PRIORITY + i, i > 0 ? "_again" : "",
                                    DSTNAT_PRIORITY + i);
}

static void format_masquerading(const char *range, const char *services, size_t n_networks, Buffer *to) {
        (void)buffer_printf(to,
                            "  chain postrouting {\n    type nat hook postrouting priority srcnat; policy accept;\n"
                            "    ip saddr %s ip daddr != %s oifname != \"lo\" masquerade\n"
                            /* to a published port, from the machine's loopback or from a container */
                            "    oifname " VETHS " ip saddr 127.0.0.0/8 masquerade\n"
                            "    oifname " VETHS " ip saddr %s ct status dnat ct original ip daddr != %s masquerade\n",
                            range, range, range, services);
        for (size_t i = 0; i < TRIES * n_networks; i++)
                (void)buffer_printf(to,
                                    "    oifname " VETHS " meta priority set ip daddr map @network_%zu "
                                    "snat ip to meta priority . ip saddr map @callers\n",
                                    i % n_networks);
        /* Without these two, the answer would not come back the way that undoes the translation. */
        (void)buffer_printf(to,
                            "    ip saddr . ip daddr @itself masquerade\n"
                            "    oifname " TUNNEL " ip saddr != %s masquerade\n  }\n",
                            range);
}

/* The range exists only on our own links. That holds also while the tunnel is away, and its route with it. */
static void format_borders(const char *range, Buffer *to) {
        (void)buffer_printf(to,
                            "  chain guard {\n    type filter hook prerouting priority raw; policy accept;\n"
                            "    iifname " VETHS " fib saddr . iif oif missing drop\n"
                            "    iifname " TUNNEL " ip saddr @outdated drop\n"
                            "    iifname " LINKS " accept\n    iifname \"lo\" accept\n"
                            "    ip daddr %s drop\n    ip saddr %s drop\n  }\n"
                            "  chain leak {\n    type filter hook postrouting priority filter; policy accept;\n"
                            "    ip daddr %s oifname != " LINKS " oifname != \"lo\" drop\n  }\n",
                            range, range, range);
}

/* A mirror's port is open to the other machine of its pair, and to no container. */
static void format_mirrors(const ClusterDocument *document, Buffer *to) {
        char own[ADDRESS_TEXT], other[ADDRESS_TEXT];

        (void)cluster_address_format(document->own, own);
        for (const ClusterPeer *peer = document->peers; peer < document->peers + document->n_peers; peer++)
                for (size_t i = 0; i < json_array_size(peer->mirror_ports); i++) {
                        const json_int_t port = json_integer_value(json_array_get(peer->mirror_ports, i));

                        (void)buffer_printf(to,
                                            "    iifname " TUNNEL " ip saddr %s ip daddr %s tcp dport %lld accept\n"
                                            "    iifname " VETHS " ip daddr %s tcp dport %lld goto refuse\n",
                                            cluster_address_format(peer->own, other), own, port, own, port);
                }
}

/* Beside that, the tunnel brings this machine only answers and the other machines' echo requests, so it opens no port that a
 * firewall has closed. An address of our blocks is routed to the tunnel if no container has it. */
static void format_machine(const ClusterDocument *document, const char *services, Buffer *to) {
        (void)buffer_append_string(to, "  chain input {\n    type filter hook input priority filter; policy accept;\n"
                                       "    iifname != " LINKS " accept\n    ct state established,related accept\n");
        format_mirrors(document, to);
        (void)buffer_printf(to,
                            "    iifname " TUNNEL " ip saddr @machines ip protocol icmp accept\n"
                            "    iifname " TUNNEL " drop\n"
                            "    ip saddr != @outward goto refuse\n  }\n"
                            "  chain local {\n    type filter hook output priority filter; policy accept;\n"
                            "    ip daddr %s goto refuse\n"
                            "    oifname " TUNNEL
                            " ct state new ct status ! dnat ip daddr & 255.255.255.0 @blocks goto refuse\n  }\n",
                            services);
}

static void format_forward(const ClusterDocument *document, const char *services, size_t n_networks, Buffer *to) {
        (void)buffer_printf(to,
                            "  chain outward { ip saddr @outward accept; goto refuse; }\n"
                            "  chain from_container {\n"
                            "    ip daddr != %s goto outward\n"
                            "    ct status dnat ct original ip daddr != %s goto outward\n",
                            document->range, services);
        format_common_network(n_networks, "saddr", "daddr", to);
        /* The receiver drops, because it may hear of a new sender a moment later. */
        (void)buffer_append_string(to, "    goto refuse\n  }\n  chain from_tunnel {\n    oifname != " VETHS " drop\n"
                                       "    ct status dnat drop\n    ip saddr @machines accept\n");
        format_common_network(n_networks, "daddr", "saddr", to);
        (void)buffer_printf(to, "    drop\n  }\n"
                                "  chain segments {\n    iifname " LINKS " " RULES_FIT_SEGMENTS "\n    oifname " LINKS
                                " " RULES_FIT_SEGMENTS "\n  }\n"
                                "  chain forward {\n    type filter hook forward priority filter; policy accept;\n"
                                "    tcp flags & syn == syn jump segments\n"
                                "    ct state established,related accept\n"
                                "    iifname != " LINKS " oifname != " LINKS " accept\n"
                                "    ct state invalid drop\n"
                                "    oifname " TUNNEL " ip daddr & 255.255.255.0 @blocks goto refuse\n"
                                "    iifname " VETHS " goto from_container\n"
                                "    iifname " TUNNEL " goto from_tunnel\n"
                                "    oifname " VETHS " ct status dnat accept\n"
                                "    drop\n  }\n");
}

static char *format_chains(const ClusterDocument *document) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        char room[ADDRESS_TEXT];
        _cleanup_free_ char *services = str_printf(
                "%s/%u", cluster_address_format(document->first | UINT32_C(1) << (31 - document->prefix), room),
                document->prefix + 1);
        size_t n_networks = USUAL_NETWORKS;

        for (size_t i = 0; i < document->n_members; i++)
                if (document->members[i].unit)
                        n_networks = max_of(n_networks, json_array_size(document->members[i].networks));
        rules_format_flush("ip", RULES_CLUSTER_TABLE, &text);
        format_sets(n_networks, &text);
        (void)buffer_append_string(&text, "table " TABLE " {\n");
        (void)buffer_append_string(&text, "  chain refuse { meta l4proto tcp reject with tcp reset; reject; }\n");
        if (!services || format_spreading(document, &text) < 0)
                return NULL;
        format_services(&text);
        format_masquerading(document->range, services, n_networks, &text);
        format_borders(document->range, &text);
        format_machine(document, services, &text);
        format_forward(document, services, n_networks, &text);
        (void)buffer_append_string(&text, "}\n");
        return buffer_steal_string(&text, NULL);
}

/* ---- elements ---- */

#define add_element(rules, ...) string_list_take(&(rules)->elements, str_printf(__VA_ARGS__))

static uint32_t number_of(const ClusterRules *rules, const char *network) {
        return (uint32_t)json_int(rules->numbers, network);
}

/* The number comes from the name, so that the next engine chooses the same. Otherwise a packet could take its number from
 * the old elements, and find another network's members under it in the new ones. 0: there is no memory. */
static uint32_t take_number(json_t *taken, const char *network) {
        for (uint32_t number = crc32c(0, network, strlen(network));; number++) {
                char key[sizeof("ffffffff")];

                (void)snprintf(key, sizeof(key), "%x", number);
                if (number > 0 && !json_object_get(taken, key))
                        return json_object_set_new(taken, key, json_true()) < 0 ? 0 : number;
        }
}

static int add_own_member(ClusterRules *rules, json_t *taken, const ClusterMember *member) {
        char address[ADDRESS_TEXT];

        (void)cluster_address_format(member->address, address);
        for (size_t i = 0; i < json_array_size(member->networks); i++) {
                const char *network = json_string_value(json_array_get(member->networks, i));
                const uint32_t number = number_of(rules, network) ?: take_number(taken, network);

                if (number == 0 || json_object_set_new(rules->numbers, network, json_integer(number)) < 0 ||
                    add_element(rules, "network_%zu %s : %x:%x", i, address, number >> 16, number & UINT16_MAX) < 0)
                        return -ENOMEM;
        }
        if (!member->internal && add_element(rules, "outward %s", address) < 0)
                return -ENOMEM;
        return add_element(rules, "itself %s . %s", address, address);
}

/* Nothing is needed for a network in which this machine has no member. */
static int add_place(ClusterRules *rules, const ClusterDocument *document, const ClusterMember *member,
                     const char *network) {
        const ClusterService *name = cluster_document_service(document, network, member->calls_as);
        const uint32_t number = number_of(rules, network);
        char address[ADDRESS_TEXT], room[ADDRESS_TEXT];

        if (number == 0)
                return 0;
        (void)cluster_address_format(member->address, address);
        if (name && add_element(rules, "callers %x:%x . %s : %s", number >> 16, number & UINT16_MAX, address,
                                cluster_address_format(name->address, room)) < 0)
                return -ENOMEM;
        return add_element(rules, "members %x:%x . %s", number >> 16, number & UINT16_MAX, address);
}

static int add_members(ClusterRules *rules, const ClusterDocument *document) {
        json_auto_t *taken = json_object();

        for (size_t i = 0; i < document->n_members; i++)
                if (document->members[i].unit && add_own_member(rules, taken, &document->members[i]) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < document->n_members; i++) {
                const ClusterMember *member = &document->members[i];

                for (size_t k = 0; k < json_array_size(member->networks); k++)
                        if (add_place(rules, document, member, json_item(member->networks, k)) < 0)
                                return -ENOMEM;
        }
        return 0;
}

/*
 * `kind` is "" or "own_", and begins the names of the maps and the chain. `key` is what these maps are looked up with.
 * Without instances the address stays as it is, and the filters refuse that. Another application must not answer instead.
 */
static int add_offer(ClusterRules *rules, const char *kind, const char *key, const ClusterAddresses *instances) {
        char room[ADDRESS_TEXT];

        for (size_t i = 0; i < instances->length; i++)
                if (add_element(rules, "%sinstances %s . %zu : %s", kind, key, i,
                                cluster_address_format(instances->items[i], room)) < 0)
                        return -ENOMEM;
        if (instances->length > 0)
                return add_element(rules, "%sservices %s : goto %sone_of_%zu", kind, key, kind, instances->length);
        return *kind ? add_element(rules, "%sservices %s : accept", kind, key) : 0;
}

static int add_service(ClusterRules *rules, const ClusterDocument *document, const ClusterService *service) {
        char address[ADDRESS_TEXT], room[ADDRESS_TEXT], pair[2 * ADDRESS_TEXT + 2];

        (void)cluster_address_format(service->address, address);
        for (size_t i = 0; service->n_offers > 1 && i < document->n_members; i++) {
                const ClusterMember *member = &document->members[i];
                const ClusterOffer *own = cluster_service_offer(service, member->application);

                if (!member->unit || own == &service->offers[0])
                        continue;
                (void)snprintf(pair, sizeof(pair), "%s . %s", cluster_address_format(member->address, room), address);
                if (add_offer(rules, "own_", pair, &own->instances) < 0)
                        return -ENOMEM;
        }
        return add_offer(rules, "", address, &service->offers[0].instances);
}

static int add_machines(ClusterRules *rules, const ClusterDocument *document) {
        char room[ADDRESS_TEXT];

        for (size_t i = 0; i < json_array_size(document->blocks); i++) {
                const char *block = json_string_value(json_array_get(document->blocks, i));

                if (add_element(rules, "blocks %.*s", (int)strcspn(block, "/"), block) < 0)
                        return -ENOMEM;
        }
        for (size_t i = 0; i < document->n_peers; i++)
                if (add_element(rules, "machines %s", cluster_address_format(document->peers[i].own, room)) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < document->outdated.length; i++)
                if (add_element(rules, "outdated %s", cluster_address_format(document->outdated.items[i], room)) < 0)
                        return -ENOMEM;
        return 0;
}

/* A member may list a network twice. */
static void remove_repeats(StringList *sorted) {
        size_t n = 0;

        for (size_t i = 0; i < sorted->length; i++) {
                char *item = take_ptr(sorted->items[i]);

                if (n > 0 && str_equals(sorted->items[n - 1], item))
                        free(item);
                else
                        sorted->items[n++] = item;
        }
        sorted->length = n;
}

int cluster_rules_make(const ClusterDocument *document, ClusterRules *ret) {
        *ret = (ClusterRules){.chains = format_chains(document), .numbers = json_object()};
        if (!ret->chains || !ret->numbers || add_machines(ret, document) < 0 || add_members(ret, document) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < document->n_services; i++)
                if (add_service(ret, document, &document->services[i]) < 0)
                        return -ENOMEM;
        string_list_sort(&ret->elements);
        remove_repeats(&ret->elements);
        return 0;
}

/* ---- changes ---- */

/* One command for each set, with the `elements` that `others` lacks. */
static void format_difference(const char *verb, const StringList *elements, const StringList *others, Buffer *to) {
        Slice open = {0};
        size_t at = 0;

        for (size_t i = 0; i < elements->length; i++) {
                const char *element = elements->items[i];
                const Slice set = {element, strcspn(element, " ")};

                while (at < others->length && strcmp(others->items[at], element) < 0)
                        at++;
                if (at < others->length && str_equals(others->items[at], element))
                        continue;
                if (!slice_equals(set, open))
                        (void)buffer_printf(to, "%s%s element " TABLE " %.*s {\n", open.data ? "}\n" : "", verb,
                                            (int)set.length, set.data);
                open = set;
                (void)buffer_printf(to, "%s,\n", element + set.length);
        }
        if (open.data)
                (void)buffer_append_string(to, "}\n");
}

int cluster_rules_format_change(const ClusterRules *before, const ClusterRules *rules, Buffer *to) {
        const bool has_chains = before->chains && str_equals(before->chains, rules->chains);
        const StringList none = {0}, *present = has_chains ? &before->elements : &none;

        if (!has_chains)
                (void)buffer_append_string(to, rules->chains);
        format_difference("delete", present, &rules->elements, to);
        format_difference("add", &rules->elements, present, to);
        return buffer_failed(to) ? -ENOMEM : 0;
}
