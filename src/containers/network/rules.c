#include "containers/network/rules.h"

#include <errno.h>

#include "base/str.h"

static bool is_bound(const PublishedPort *port) {
        return !str_equals(port->address, "0.0.0.0");
}

static bool has_ports(const RulesInput *input, bool bound) {
        for (size_t i = 0; i < input->n_ports; i++)
                if (is_bound(&input->ports[i]) == bound)
                        return true;
        return false;
}

/* Maps, so that a packet costs the same with thousands of ports. `bound`: those at one address of the machine. */
static void format_map(const RulesInput *input, bool bound, Buffer *buffer) {
        const char *name = bound ? "bound" : "ports";

        (void)buffer_printf(buffer,
                            "add map ip %s %s { type %sinet_proto . inet_service : ipv4_addr . inet_service; }\n"
                            "flush map ip %s %s\n",
                            input->table, name, bound ? "ipv4_addr . " : "", input->table, name);
        if (!has_ports(input, bound))
                return;
        (void)buffer_printf(buffer, "add element ip %s %s {\n", input->table, name);
        for (size_t i = 0; i < input->n_ports; i++) {
                const PublishedPort *port = &input->ports[i];

                if (is_bound(port) == bound)
                        (void)buffer_printf(buffer, "  %s%s%s . %u : %s . %u,\n", bound ? port->address : "",
                                            bound ? " . " : "", port->protocol, port->host, port->target, port->container);
        }
        (void)buffer_append_string(buffer, "}\n");
}

/* A port of the machine's becomes one of a container's, whoever asks: others (prerouting) or the machine itself
 * (output). */
static void format_ports(const RulesInput *input, Buffer *buffer) {
        static const char rule[] = "    meta l4proto { tcp, udp } fib daddr type local dnat ip to ";

        if (has_ports(input, true))
                (void)buffer_printf(buffer, "%sip daddr . meta l4proto . th dport map @bound\n", rule);
        if (has_ports(input, false))
                (void)buffer_printf(buffer, "%smeta l4proto . th dport map @ports\n", rule);
}

/* Bridges belong to containers and virtual machines, ours and others', whose networks have rules of their own. */
static void format_no_router(Buffer *buffer) {
        (void)buffer_append_string(buffer,
                                   "  chain router {\n    type filter hook forward priority filter; policy accept;\n"
                                   "    meta iifkind \"bridge\" accept\n    meta oifkind \"bridge\" accept\n"
                                   "    iifname \"" RULES_CLUSTER_LINKS "*\" accept\n"
                                   "    oifname \"" RULES_CLUSTER_LINKS "*\" accept\n"
                                   "    drop\n  }\n");
}

static void format_prerouting(const RulesInput *input, Buffer *buffer) {
        (void)buffer_append_string(
                buffer, "  chain prerouting {\n    type nat hook prerouting priority dstnat; policy accept;\n");
        format_ports(input, buffer);
        if (input->store_gateway)
                (void)buffer_printf(buffer, "    iifname \"%s\" ip daddr %s tcp dport { %d, %d } dnat to 127.0.0.1\n",
                                    input->bridge, input->store_gateway, RULES_STORE_PORT, RULES_STORE_OLD_PORT);
        (void)buffer_append_string(buffer, "  }\n");
}

/* The bridge itself keeps isolated containers apart, but they could ask the gateway to pass packets on. */
static void format_among_containers(const RulesInput *input, Buffer *buffer) {
        if (!input->isolates)
                (void)buffer_printf(buffer, "    iifname \"%s\" oifname \"%s\" accept\n", input->bridge, input->bridge);
}

static void format_internal(const RulesInput *input, Buffer *buffer) {
        (void)buffer_append_string(buffer, "  chain forward {\n    type filter hook forward priority filter; policy accept;\n");
        format_among_containers(input, buffer);
        (void)buffer_printf(buffer, "    iifname \"%s\" drop\n    oifname \"%s\" drop\n  }\n", input->bridge, input->bridge);
}

static void format_output(const RulesInput *input, Buffer *buffer) {
        (void)buffer_append_string(buffer,
                                   "  chain output {\n    type nat hook output priority -100; policy accept;\n");
        format_ports(input, buffer);
        (void)buffer_append_string(buffer, "  }\n");
}

static void format_routed(const RulesInput *input, Buffer *buffer) {
        format_prerouting(input, buffer);
        format_output(input, buffer);
}

static void format_bridge(const RulesInput *input, Buffer *buffer) {
        /* route_localnet lets the machine reach containers from 127.0.0.1. Nobody else may come in by that door: who is on
         * the same link can send here what is for 127.0.0.1, and the rules below would lead it to a container. */
        (void)buffer_append_string(buffer,
                                   "  chain guard {\n    type filter hook prerouting priority raw; policy accept;\n"
                                   "    iifname != \"lo\" ip daddr 127.0.0.0/8 drop\n  }\n");
        format_prerouting(input, buffer);
        format_output(input, buffer);
        (void)buffer_append_string(buffer,
                                   "  chain postrouting {\n    type nat hook postrouting priority srcnat; policy accept;\n");
        if (!input->no_masquerade)
                (void)buffer_printf(buffer, "    ip saddr %s oifname != \"%s\" %s%s\n", input->subnet, input->bridge,
                                    input->source ? "snat to " : "masquerade", input->source ?: "");
        /* from 127.0.0.1 of the machine; and from one container to another, or itself, by a published port */
        (void)buffer_printf(buffer,
                            "    ip saddr 127.0.0.0/8 oifname \"%s\" masquerade\n"
                            "    ip saddr %s oifname \"%s\" ct status dnat masquerade\n  }\n",
                            input->bridge, input->subnet, input->bridge);
        /* from outside only what is published comes in */
        (void)buffer_printf(buffer,
                            "  chain forward {\n    type filter hook forward priority filter; policy accept;\n"
                            "    tcp flags & syn == syn iifname \"%s\" " RULES_FIT_SEGMENTS "\n"
                            "    tcp flags & syn == syn oifname \"%s\" " RULES_FIT_SEGMENTS "\n"
                            "    oifname \"%s\" ct state established,related accept\n"
                            "    oifname \"%s\" ct status dnat accept\n",
                            input->bridge, input->bridge, input->bridge, input->bridge);
        format_among_containers(input, buffer);
        (void)buffer_printf(buffer, "    oifname \"%s\" drop\n  }\n", input->bridge);
}

int rules_format(const RulesInput *input, Buffer *buffer) {
        rules_format_flush("ip", input->table, buffer);
        if (input->bridge && !input->internal) {
                format_map(input, true, buffer);
                format_map(input, false, buffer);
        }
        (void)buffer_printf(buffer, "table ip %s {\n", input->table);
        if (input->routed)
                format_routed(input, buffer);
        else if (input->bridge && input->internal)
                format_internal(input, buffer);
        else if (input->bridge)
                format_bridge(input, buffer);
        if (input->no_router)
                format_no_router(buffer);
        (void)buffer_append_string(buffer, "}\n");
        if (input->bridge && input->ipv6) {
                rules_format_flush("ip6", input->table, buffer);
                (void)buffer_printf(buffer, "table ip6 %s {\n", input->table);
                format_internal(input, buffer);
                (void)buffer_append_string(buffer, "}\n");
        }
        return buffer_failed(buffer) ? -ENOMEM : 0;
}

void rules_format_flush(const char *family, const char *table, Buffer *buffer) {
        (void)buffer_printf(buffer, "table %s %s\nflush table %s %s\n", family, table, family, table);
}

int rules_format_removal(const char *table, bool ipv6, Buffer *buffer) {
        /* to delete what may not be there, it is named first, which makes it */
        (void)buffer_printf(buffer, "table ip %s\ndelete table ip %s\n", table, table);
        if (ipv6)
                (void)buffer_printf(buffer, "table ip6 %s\ndelete table ip6 %s\n", table, table);
        return buffer_failed(buffer) ? -ENOMEM : 0;
}
