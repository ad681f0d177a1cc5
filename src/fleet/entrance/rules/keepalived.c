/*
 * Writes keepalived's configuration, for its versions from 2.2.7 on. VRRP runs by unicast between the machines' own
 * addresses. So it passes routers and clouds, and other routers of the network may have the same numbers.
 */
#include <errno.h>

#include "base/json.h"
#include "base/text.h"
#include "fleet/entrance/rules/address.h"

#define WORD_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789.:_-"

static bool is_word(const char *text) {
        return *text && !text[strspn(text, WORD_CHARACTERS)];
}

static bool is_six(const char *address) {
        return strchr(address, ':');
}

/* The pulse outweighs all that address_priority_weight() gives, since a fleet that hangs leaves a stale weight and stale routes. */
static void write_common(const KeepalivedSite *site, Buffer *to) {
        (void)buffer_printf(to,
                            "global_defs {\n"
                            "  router_id faering\n"
                            "  vrrp_version 3\n"
                            "  vrrp_garp_master_refresh 30\n"
                            "  vrrp_higher_prio_send_advert true\n"
                            "  max_auto_priority -1\n"
                            "  script_user root\n"
                            "  enable_script_security\n"
                            "}\n"
                            "vrrp_script fleet {\n"
                            "  script \"%s -c 'exec rm %s/" KEEPALIVED_PULSE " 2>/dev/null'\"\n"
                            "  interval 2\n"
                            "  fall 3\n"
                            "  weight %d\n"
                            "}\n",
                            site->shell, site->folder, ADDRESS_PRIORITY_PULSE);
}

static void write_peers(const KeepalivedSite *site, Buffer *to) {
        _cleanup_buffer_ Buffer peers = BUFFER_INIT;
        const json_t *peer;
        const char *id;

        json_object_foreach ((json_t *)site->peers, id, peer) {
                char text[INET6_ADDRSTRLEN];

                if (entrance_address_parse(json_as_text(peer), text, NULL) == 0 && is_six(text) == is_six(site->own))
                        (void)buffer_printf(&peers, "    %s\n", text);
        }
        /* Unicast needs a peer. A single machine talks to a group for experiments (RFC 4727), which no router hears. */
        if (buffer_length(&peers) == 0)
                (void)buffer_printf(to, "  mcast_dst_ip %s\n", is_six(site->own) ? "ff02::114" : "224.0.0.254");
        else
                (void)buffer_printf(to, "  unicast_src_ip %s\n  check_unicast_src\n  unicast_peer {\n%s  }\n",
                                    site->own, text_of(&peers));
}

/* VRRP's packets must name an address of their own family, and with IPv6 a link-local one. Where the address is not
 * such, they name a placeholder on the loopback link. With a full prefix, the kernel prefers other source addresses. */
static void write_address(const KeepalivedSite *site, const EntranceAddress *address, const char *link, Buffer *to) {
        const bool has_placeholder = is_six(site->own) || is_six(address->text);

        if (has_placeholder)
                (void)buffer_printf(to, "  virtual_ipaddress {\n    %s%u dev lo%s\n  }\n",
                                    is_six(site->own) ? "fe80::112:" : "127.0.112.", address->router,
                                    is_six(site->own) ? "" : " scope host");
        (void)buffer_printf(to, "  virtual_ipaddress%s {\n    %s/%d dev %s\n  }\n", has_placeholder ? "_excluded" : "",
                            address->text, is_six(address->text) ? 128 : 32, link);
}

int keepalived_add(const KeepalivedSite *site, const EntranceAddress *address, const char *link, Buffer *to,
                   Error *error) {
        const char *name = address->text;

        if (!is_word(site->own) || !is_word(site->link) || !is_word(link))
                return error_set(error, -EINVAL,
                                 "keepalived needs links whose names have only letters, digits and ._-");
        if (buffer_length(to) == 0)
                write_common(site, to);
        (void)buffer_printf(to, "track_file %s {\n  file %s/%s\n}\n", name, site->folder, name);
        (void)buffer_printf(to,
                            "vrrp_instance %s {\n"
                            "  interface %s\n"
                            "  virtual_router_id %u\n"
                            "  priority %d\n"
                            "  track_script {\n    fleet\n  }\n"
                            "  track_file {\n    %s\n  }\n"
                            "  notify_master_rx_lower_pri \"%s -c ': >%s/%s" KEEPALIVED_RIVAL "'\"\n",
                            name, site->link, address->router, ADDRESS_PRIORITY_BASE, name, site->shell, site->folder,
                            name);
        write_peers(site, to);
        write_address(site, address, link, to);
        return buffer_append_string(to, "}\n");
}
