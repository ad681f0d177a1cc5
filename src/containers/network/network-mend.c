/*
 * Each find_*() says what is wrong, or returns NULL. The repair then repeats the steps that have made the thing, which
 * change nothing that is in place. A question that the kernel does not answer leads to no repair.
 */
#include "containers/network/network-mend.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "containers/network/network-internal.h"
#include "containers/network/route-sizes.h"
#include "os/file.h"

bool network_is_diverted(const char *address, const char *link) {
        char way[LINK_NAME_MAX + 1];

        return link_find_way(address, way) >= 0 && !str_equals(way, link);
}

static bool is_unreachable(const char *address) {
        char way[LINK_NAME_MAX + 1];

        return link_find_way(address, way) >= 0 && !way[0];
}

void network_report_diverted(Mending *mending, const char *address, const char *link) {
        (void)string_list_take(
                &mending->faults,
                str_printf("a route or a policy rule of another program keeps the packets for %s from %s "
                           "(see \"ip route get %s\" and \"ip rule\")",
                           address, link, address));
}

/* ---- settings ---- */

static bool is_off(const char *path) {
        _cleanup_buffer_ Buffer value = BUFFER_INIT;

        return file_read(path, 16, &value, NULL) >= 0 && slice_equals(slice_trim(buffer_text(&value)), slice_from("0"));
}

void network_mend_setting(const char *link, const char *name, Mending *mending) {
        _cleanup_free_ char *path = str_printf("/proc/sys/net/ipv4/conf/%s/%s", link, name);

        if (path && is_off(path))
                mending_add(mending, file_write(path, "1"), &ERROR_NONE, "%s was off on %s", name, link);
}

static void mend_settings(const char *link, Mending *mending) {
        network_mend_setting(link, "forwarding", mending);
        if (mending->is_thorough) /* it changes without an event */
                network_mend_setting(link, "route_localnet", mending);
}

/* ---- bridges and tables ---- */

static const char *find_bridge_fault(const ContainerNetwork *network) {
        LinkState state;
        const int r = link_look(network->bridge, &state);

        if (r < 0)
                return r == -ENODEV ? "was gone" : NULL;
        if (!state.is_up)
                return "was down";
        if (!link_has_address(network->bridge, network->gateway))
                return "had lost its address";
        if (network->ipv6.gateway[0] && !link_has_address(network->bridge, network->ipv6.gateway))
                return "had lost its IPv6 address";
        return NULL;
}

static void mend_bridge(ContainerNetwork *network, Mending *mending) {
        const char *fault = find_bridge_fault(network);
        Error error = ERROR_NONE;

        if (fault)
                mending_add(mending, network_make_bridge(network, &error), &error, "the bridge %s %s", network->bridge,
                            fault);
        else if (!network->first && is_off(FORWARDING))
                mending_add(mending, network_make_bridge(network, &error), &error, "IPv4 forwarding was off");
        mend_settings(network->bridge, mending);
}

static int write_all_rules(ContainerNetwork *first, Error *error) {
        const int r = network_apply_rules(first, error);

        list_foreach (&first->others, node) {
                ContainerNetwork *network = container_of(node, ContainerNetwork, link);

                network->lacks_rules = true;
                if (network->routed)
                        network->rules_lost(network->userdata);
        }
        container_network_update_firewall(first);
        return r;
}

void network_mend_all(ContainerNetwork *first, Mending *mending) {
        mending->has_new_sizes = route_sizes_refresh(first);
        if (mending->rules_were_touched) {
                Error error = ERROR_NONE;
                const int r = write_all_rules(first, &error);

                mending_add(mending, r, &error, "a table of the engine was changed in nftables");
                mending->rules_were_touched = r < 0;
        }
        mend_bridge(first, mending);
        list_foreach (&first->others, node)
                if (!container_of(node, ContainerNetwork, link)->routed)
                        mend_bridge(container_of(node, ContainerNetwork, link), mending);
}

/* ---- members ---- */

typedef struct Inspection {
        const Member *member;
        const char *neighbour; /* an address that the link leads to */
        bool leads;            /* the link has the default route */
} Inspection;

/* Runs in the container's namespace. 1: something is missing. A link that goes down loses its routes. */
static int inspect_inside(void *userdata, _unused_ Error *error) {
        const Inspection *inspection = userdata;

        return network_is_diverted(inspection->member->address, "lo") || is_unreachable(inspection->neighbour) ||
               (inspection->leads && is_unreachable(ANY_ADDRESS));
}

static bool is_broken_inside(const ContainerNetwork *network, const Member *member, const NetworkPlace *place) {
        _cleanup_free_ char *path = container_network_namespace(network, member->id);
        _cleanup_close_ int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
        Inspection inspection = {.member = member,
                                 .neighbour = network->routed ? network->subnet : network->gateway,
                                 .leads = !place->no_route && !network->internal};

        return fd >= 0 && net_namespace_run(fd, inspect_inside, &inspection, NULL) > 0;
}

typedef struct Fitting {
        const ContainerNetwork *network;
        bool leads;
} Fitting;

static int fit_inside(void *userdata, Error *error) {
        const Fitting *fitting = userdata;

        return route_sizes_apply(fitting->network, fitting->leads, error);
}

/* A route that has its size already stays untouched. One that is missing comes back with its link, at a thorough look. */
static void fit_routes(const ContainerNetwork *network, const Member *member, const NetworkPlace *place) {
        _cleanup_free_ char *path = container_network_namespace(network, member->id);
        _cleanup_close_ int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;

        if (fd >= 0)
                (void)net_namespace_run(fd, fit_inside, &(Fitting){network, !place->no_route && !network->internal},
                                        NULL);
}

/* The machine's side of a link that exists. */
static const char *find_link_fault(const ContainerNetwork *network, const char *link, const LinkState *state) {
        char address[sizeof("255.255.255.255/32")];

        if (!state->is_up)
                return "was down";
        if (state->mtu < network_link_mtu(network))
                return "had too small an MTU";
        if (network->routed)
                return link_find_address(link, address) ? NULL : "had lost its address";
        return str_equals(state->master, network->bridge) ? NULL : "was not in its bridge";
}

/* While the link is down, the container forgets the hardware address of a bridge that was replaced. */
static int restore_link(const ContainerNetwork *network, const Member *member, const char *link, Error *error) {
        int r;

        (void)link_retire(link);
        r = network->routed ? network_route_to_member(network, member, link, error)
                            : network_attach_to_bridge(network, link, error);
        if (r < 0)
                return r;
        return link_set_mtu(link, network_link_mtu(network), error) ?: link_set_up(link, error);
}

/* Where Docker has the same range, both routes stay as they are. */
static void mend_route(const ContainerNetwork *network, const Member *member, const char *link, Mending *mending) {
        const char *way = network->routed ? link : network->bridge;
        const char *destination = network->routed ? member->address : network->subnet;

        if (!network_is_diverted(member->address, way))
                return;
        if (link_restore_route(way, destination, network->gateway) >= 0)
                mending_add(mending, 0, NULL, "the route to %s was gone", destination);
        if (network_is_diverted(member->address, way))
                network_report_diverted(mending, member->address, way);
}

/* Another program can take a port while the engine restarts. For IPv4 our rule wins all the same. */
static void mend_relays(const ContainerNetwork *network, Member *member, const char *name, Mending *mending) {
        for (size_t i = 0; i < member->n_ports; i++) {
                const NetworkPort *port = &member->ports[i];
                Error error = ERROR_NONE;

                if ((port->both || strchr(port->address, ':')) && !member->relays[i].tcp && !member->relays[i].udp)
                        mending_add(mending, network_open_relay(network, member, i, &error), &error,
                                    "port %u of the container %s was not open for IPv6", port->host, name);
        }
}

void network_mend_member(ContainerNetwork *network, const MendedContainer *container, const NetworkPlace *place,
                         Mending *mending) {
        Member *member = map_get(&network->members, slice_from(container->id));
        char link[LINK_NAME_MAX + 1];
        Error error = ERROR_NONE;
        const char *fault;
        LinkState state;
        int r;

        if (!member)
                return;
        network_member_link(network, member, link);
        r = link_look(link, &state);
        fault = r < 0 ? NULL : find_link_fault(network, link, &state);
        if (r >= 0 && place->is_guarded && link_lacks_filter(link))
                mending_add(mending, network_connect_namespace(network, member, place, &error), &error,
                            "the link of the container %s had lost the filter of its lease", container->name);
        else if (fault)
                mending_add(mending, restore_link(network, member, link, &error), &error,
                            "the link of the container %s in %s %s", container->name, network->subnet, fault);
        else if (r == -ENODEV ||
                 (mending->is_thorough && !container->minds_its_links && is_broken_inside(network, member, place)))
                mending_add(mending, network_connect_namespace(network, member, place, &error), &error,
                            "the link of the container %s in %s %s", container->name, network->subnet,
                            r == -ENODEV ? "was gone" : "was down inside, or lacked its address or a route");
        if ((mending->is_thorough || mending->has_new_sizes) && !container->minds_its_links)
                fit_routes(network, member, place);
        if (!error.text[0])
                mend_route(network, member, link, mending);
        if (network->routed)
                mend_settings(link, mending);
        if (mending->is_thorough)
                mend_relays(network, member, container->name, mending);
}
