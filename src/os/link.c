#include "os/link.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <libmnl/libmnl.h>
#include <linux/ethtool.h>
#include <linux/if_ether.h>
#include <linux/if_link.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <linux/veth.h>
#include <net/if.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/random.h"
#include "base/str.h"
#include "os/file.h"

enum { MESSAGE_MAX = 4096, ANSWER_MAX = 16384 };

/* A request that is being built: its message, and room for it. */
typedef struct LinkMessage {
        union {
                struct nlmsghdr header;
                char bytes[MESSAGE_MAX];
        };
} LinkMessage;

static struct nlmsghdr *message_begin(LinkMessage *message, uint16_t type, uint16_t flags) {
        struct nlmsghdr *header;

        memset(message, 0, sizeof(*message));
        header = mnl_nlmsg_put_header(message->bytes);
        header->nlmsg_type = type;
        header->nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK | flags;
        header->nlmsg_seq = 1;
        return header;
}

/* Sends the request and waits for the kernel's answer to it: 0 or the errno that it gave. `read` may be NULL. */
static int message_ask(LinkMessage *message, mnl_cb_t read, void *userdata) {
        _Alignas(struct nlmsghdr) char answer[ANSWER_MAX];
        struct mnl_socket *socket = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC);
        ssize_t length;
        int r = 0;

        if (!socket)
                return -errno;
        if (message->header.nlmsg_type == RTM_GETADDR) /* the kernel then lists only the link that the request names */
                (void)mnl_socket_setsockopt(socket, NETLINK_GET_STRICT_CHK, &(int){1}, sizeof(int));
        if (mnl_socket_bind(socket, 0, MNL_SOCKET_AUTOPID) < 0 ||
            mnl_socket_sendto(socket, &message->header, message->header.nlmsg_len) < 0)
                r = -errno;
        for (int more = r >= 0; more > 0;) {
                length = mnl_socket_recvfrom(socket, answer, sizeof(answer));
                more = length < 0 ? -1 : mnl_cb_run(answer, (size_t)length, 1, mnl_socket_get_portid(socket), read, userdata);
                r = more < 0 ? -errno : 0;
        }
        (void)mnl_socket_close(socket);
        return r;
}

static int message_send(LinkMessage *message) {
        return message_ask(message, NULL, NULL);
}

static int check_name(const char *name, Error *error) {
        size_t length = strlen(name);

        if (length < 1 || length > LINK_NAME_MAX || strchr(name, '/'))
                return error_set(error, -EINVAL, "\"%s\" cannot be a link's name: 1 to %d characters without '/'", name,
                                 LINK_NAME_MAX);
        return 0;
}

/* The link's number in this namespace. */
static int find_index(const char *name, unsigned *ret, Error *error) {
        unsigned index = if_nametoindex(name);

        if (index == 0)
                return error_set(error, -ENODEV, "no network link %s in this network namespace", name);
        *ret = index;
        return 0;
}

/* ---- links ---- */

static int add_link(const char *name, const char *kind, const uint8_t *mac, Error *error) {
        LinkMessage message;
        struct nlmsghdr *header = message_begin(&message, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL);
        struct nlattr *info;
        int r = check_name(name, error);

        if (r < 0)
                return r;
        (void)mnl_nlmsg_put_extra_header(header, sizeof(struct ifinfomsg));
        mnl_attr_put_strz(header, IFLA_IFNAME, name);
        if (mac)
                mnl_attr_put(header, IFLA_ADDRESS, LINK_MAC_LENGTH, mac);
        info = mnl_attr_nest_start(header, IFLA_LINKINFO);
        mnl_attr_put_strz(header, IFLA_INFO_KIND, kind);
        mnl_attr_nest_end(header, info);
        r = message_send(&message);
        return r < 0 ? error_set_errno(error, r, "cannot create the %s %s", kind, name) : 0;
}

int link_add_bridge(const char *name, Error *error) {
        uint8_t mac[LINK_MAC_LENGTH] = {0x02}; /* unicast, and locally administered */

        random_secret(mac + 1, sizeof(mac) - 1);
        return add_link(name, "bridge", mac, error);
}

static void name_filter(struct nlmsghdr *header, unsigned index, uint32_t direction) {
        struct tcmsg *filter = mnl_nlmsg_put_extra_header(header, sizeof(*filter));

        filter->tcm_ifindex = (int)index;
        filter->tcm_handle = 1;
        filter->tcm_parent = TC_H_MAKE(TC_H_CLSACT, direction);
        filter->tcm_info = TC_H_MAKE(1u << 16, htons(ETH_P_ALL)); /* the first priority, and all protocols */
        mnl_attr_put_strz(header, TCA_KIND, "bpf");
}

bool link_lacks_filter(const char *name) {
        for (uint32_t direction = TC_H_MIN_INGRESS; direction <= TC_H_MIN_EGRESS; direction++) {
                LinkMessage message;
                int r;

                name_filter(message_begin(&message, RTM_GETTFILTER, 0), if_nametoindex(name), direction);
                r = message_send(&message);
                if (r == -ENOENT || r == -EINVAL || r == -EOPNOTSUPP) /* the last two are for a missing queue */
                        return true;
        }
        return false;
}

static int add_filter(unsigned index, uint32_t direction, int program) {
        LinkMessage message;
        struct nlmsghdr *header = message_begin(&message, RTM_NEWTFILTER, NLM_F_CREATE | NLM_F_EXCL);
        struct nlattr *options;

        name_filter(header, index, direction);
        options = mnl_attr_nest_start(header, TCA_OPTIONS);
        mnl_attr_put_u32(header, TCA_BPF_FD, (uint32_t)program);
        mnl_attr_put_u32(header, TCA_BPF_FLAGS, TCA_BPF_FLAG_ACT_DIRECT);
        mnl_attr_nest_end(header, options);
        return message_send(&message);
}

int link_add_filter(const char *name, int program, Error *error) {
        LinkMessage message;
        struct nlmsghdr *header = message_begin(&message, RTM_NEWQDISC, NLM_F_CREATE | NLM_F_EXCL);
        struct tcmsg *queue = mnl_nlmsg_put_extra_header(header, sizeof(*queue));
        unsigned index = 0;
        int r = find_index(name, &index, error);

        if (r < 0)
                return r;
        queue->tcm_ifindex = (int)index;
        queue->tcm_parent = TC_H_CLSACT;
        queue->tcm_handle = TC_H_MAKE(TC_H_CLSACT, 0);
        mnl_attr_put_strz(header, TCA_KIND, "clsact");
        r = message_send(&message);
        if (r < 0)
                return error_set_errno(error, r, "cannot filter %s, for which the kernel needs sch_ingress", name);
        for (uint32_t direction = TC_H_MIN_INGRESS; direction <= TC_H_MIN_EGRESS; direction++) {
                r = add_filter(index, direction, program);
                if (r < 0)
                        return error_set_errno(error, r, "cannot filter %s, for which the kernel needs cls_bpf", name);
        }
        return 0;
}

int link_add_wireguard(const char *name, Error *error) {
        return add_link(name, "wireguard", NULL, error);
}

int link_add_veth(const char *name, const char *peer, int peer_namespace, const uint8_t *peer_mac, Error *error) {
        return link_add_veth_with_mac(name, NULL, peer, peer_namespace, peer_mac, error);
}

int link_add_veth_with_mac(const char *name, const uint8_t *mac, const char *peer, int peer_namespace,
                           const uint8_t *peer_mac, Error *error) {
        LinkMessage message;
        struct nlmsghdr *header = message_begin(&message, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL);
        struct nlattr *info, *data, *other;
        int r = check_name(name, error);

        if (r >= 0)
                r = check_name(peer, error);
        if (r < 0)
                return r;
        (void)mnl_nlmsg_put_extra_header(header, sizeof(struct ifinfomsg));
        mnl_attr_put_strz(header, IFLA_IFNAME, name);
        if (mac)
                mnl_attr_put(header, IFLA_ADDRESS, LINK_MAC_LENGTH, mac);
        info = mnl_attr_nest_start(header, IFLA_LINKINFO);
        mnl_attr_put_strz(header, IFLA_INFO_KIND, "veth");
        data = mnl_attr_nest_start(header, IFLA_INFO_DATA);
        other = mnl_attr_nest_start(header, VETH_INFO_PEER);
        (void)mnl_nlmsg_put_extra_header(header, sizeof(struct ifinfomsg));
        mnl_attr_put_strz(header, IFLA_IFNAME, peer);
        if (peer_mac)
                mnl_attr_put(header, IFLA_ADDRESS, LINK_MAC_LENGTH, peer_mac);
        if (peer_namespace >= 0)
                mnl_attr_put_u32(header, IFLA_NET_NS_FD, (uint32_t)peer_namespace);
        mnl_attr_nest_end(header, other);
        mnl_attr_nest_end(header, data);
        mnl_attr_nest_end(header, info);
        r = message_send(&message);
        return r < 0 ? error_set_errno(error, r, "cannot create the links %s and %s", name, peer) : 0;
}

int link_set_master(const char *name, const char *bridge, Error *error) {
        LinkMessage message;
        struct nlmsghdr *header = message_begin(&message, RTM_NEWLINK, 0);
        struct ifinfomsg *info = mnl_nlmsg_put_extra_header(header, sizeof(*info));
        unsigned index = 0, master = 0;
        int r;

        r = find_index(name, &index, error);
        if (r >= 0)
                r = find_index(bridge, &master, error);
        if (r < 0)
                return r;
        info->ifi_index = (int)index;
        mnl_attr_put_u32(header, IFLA_MASTER, master);
        r = message_send(&message);
        return r < 0 ? error_set_errno(error, r, "cannot attach the link %s to the bridge %s", name, bridge) : 0;
}

static int set_port_flag(const char *name, uint16_t flag, const char *what, Error *error) {
        LinkMessage message;
        struct nlmsghdr *header = message_begin(&message, RTM_SETLINK, 0);
        struct ifinfomsg *info = mnl_nlmsg_put_extra_header(header, sizeof(*info));
        struct nlattr *port;
        unsigned index = 0;
        int r;

        r = find_index(name, &index, error);
        if (r < 0)
                return r;
        info->ifi_family = AF_BRIDGE;
        info->ifi_index = (int)index;
        port = mnl_attr_nest_start(header, IFLA_PROTINFO);
        mnl_attr_put_u8(header, flag, 1);
        mnl_attr_nest_end(header, port);
        r = message_send(&message);
        return r < 0 ? error_set_errno(error, r, "cannot set %s on the bridge port %s", what, name) : 0;
}

int link_set_hairpin(const char *name, Error *error) {
        return set_port_flag(name, IFLA_BRPORT_MODE, "hairpin mode", error);
}

int link_set_isolated(const char *name, Error *error) {
        return set_port_flag(name, IFLA_BRPORT_ISOLATED, "isolation", error);
}

int link_set_up(const char *name, Error *error) {
        LinkMessage message;
        struct nlmsghdr *header = message_begin(&message, RTM_NEWLINK, 0);
        struct ifinfomsg *info = mnl_nlmsg_put_extra_header(header, sizeof(*info));
        unsigned index = 0;
        int r;

        r = find_index(name, &index, error);
        if (r < 0)
                return r;
        info->ifi_index = (int)index;
        info->ifi_flags = info->ifi_change = IFF_UP;
        r = message_send(&message);
        return r < 0 ? error_set_errno(error, r, "cannot set the link %s up", name) : 0;
}

int link_set_mtu(const char *name, unsigned bytes, Error *error) {
        LinkMessage message;
        struct nlmsghdr *header = message_begin(&message, RTM_NEWLINK, 0);
        struct ifinfomsg *info = mnl_nlmsg_put_extra_header(header, sizeof(*info));
        unsigned index = 0;
        int r = find_index(name, &index, error);

        if (r < 0)
                return r;
        info->ifi_index = (int)index;
        mnl_attr_put_u32(header, IFLA_MTU, bytes);
        r = message_send(&message);
        return r < 0 ? error_set_errno(error, r, "cannot give the link %s an MTU of %u", name, bytes) : 0;
}

void link_disable_ipv6(const char *name) {
        char path[64];

        (void)snprintf(path, sizeof(path), "/proc/sys/net/ipv6/conf/%s/disable_ipv6", name);
        (void)file_write(path, "1"); /* the file is missing if the link has no IPv6 anyway */
}

unsigned link_retire(const char *name) {
        LinkMessage message;
        struct ifinfomsg *info = mnl_nlmsg_put_extra_header(message_begin(&message, RTM_NEWLINK, 0), sizeof(*info));
        unsigned index = if_nametoindex(name);

        info->ifi_index = (int)index;
        info->ifi_change = IFF_UP;
        if (index > 0)
                (void)message_send(&message);
        return index;
}

int link_remove_index(unsigned index) {
        LinkMessage message;
        struct ifinfomsg *info = mnl_nlmsg_put_extra_header(message_begin(&message, RTM_DELLINK, 0), sizeof(*info));

        info->ifi_index = (int)index;
        return index > 0 ? message_send(&message) : 0;
}

int link_remove(const char *name, Error *error) {
        int r = link_remove_index(if_nametoindex(name));

        return r < 0 && r != -ENODEV ? error_set_errno(error, r, "cannot remove the link %s", name) : 0;
}

bool link_exists(const char *name) {
        return if_nametoindex(name) != 0;
}

static int read_link(const struct nlmsghdr *header, void *userdata) {
        const struct ifinfomsg *info = mnl_nlmsg_get_payload(header);
        const struct nlattr *attribute;
        LinkState *state = userdata;

        state->is_up = info->ifi_flags & IFF_UP;
        mnl_attr_for_each(attribute, header, sizeof(*info))
                if (mnl_attr_get_type(attribute) == IFLA_MTU)
                        state->mtu = mnl_attr_get_u32(attribute);
                else if (mnl_attr_get_type(attribute) == IFLA_MASTER)
                        (void)if_indextoname(mnl_attr_get_u32(attribute), state->master);
        return MNL_CB_OK;
}

int link_look(const char *name, LinkState *ret) {
        LinkMessage message;
        struct nlmsghdr *header = message_begin(&message, RTM_GETLINK, 0);

        (void)mnl_nlmsg_put_extra_header(header, sizeof(struct ifinfomsg));
        mnl_attr_put_strz(header, IFLA_IFNAME, name);
        *ret = (LinkState){0};
        return message_ask(&message, read_link, ret);
}

static bool is_bridge(int fd, const char *name) {
        struct ethtool_drvinfo driver = {.cmd = ETHTOOL_GDRVINFO};
        struct ifreq request = {.ifr_data = (char *)&driver};

        (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
        return ioctl(fd, SIOCETHTOOL, &request) >= 0 && strcmp(driver.driver, "bridge") == 0;
}

bool link_has_other_bridge(const char *name) {
        _cleanup_close_ int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        struct if_nameindex *links = if_nameindex();
        bool found = false;

        for (size_t i = 0; links && links[i].if_name; i++)
                found |= strcmp(links[i].if_name, name) != 0 && is_bridge(fd, links[i].if_name);
        if (links)
                if_freenameindex(links);
        return found;
}

/* ---- addresses and routes ---- */

/* An address of either family in network order. */
typedef struct LinkAddress {
        uint8_t bytes[sizeof(struct in6_addr)];
        size_t length;
        uint8_t family;
        uint8_t prefix;
} LinkAddress;

static int parse_ip(const char *text, LinkAddress *ret) {
        LinkAddress address = {0};

        if (inet_pton(AF_INET, text, address.bytes) == 1) {
                address.family = AF_INET;
                address.length = sizeof(struct in_addr);
        } else if (inet_pton(AF_INET6, text, address.bytes) == 1) {
                address.family = AF_INET6;
                address.length = sizeof(struct in6_addr);
        } else {
                return -EINVAL;
        }
        address.prefix = (uint8_t)(address.length * 8);
        *ret = address;
        return 0;
}

static int parse_address(const char *text, LinkAddress *ret, Error *error) {
        _cleanup_free_ char *ip = NULL;
        const char *slash = strchr(text, '/');
        uint64_t prefix;

        ip = slice_dup((Slice){text, slash ? (size_t)(slash - text) : strlen(text)});
        if (!ip)
                return error_set_errno(error, -ENOMEM, "cannot read the address %s", text);
        if (parse_ip(ip, ret) < 0 || (slash && str_parse_u64(slice_from(slash + 1), ret->prefix, &prefix) < 0))
                return error_set(error, -EINVAL, "\"%s\" is not an address with a prefix length, such as 10.0.0.1/24",
                                 text);
        if (slash)
                ret->prefix = (uint8_t)prefix;
        return 0;
}

static int change_address(uint16_t type, const char *name, const char *address, const char *peer, Error *error) {
        LinkMessage message;
        struct nlmsghdr *header = message_begin(&message, type, type == RTM_NEWADDR ? NLM_F_CREATE | NLM_F_EXCL : 0);
        struct ifaddrmsg *body = mnl_nlmsg_put_extra_header(header, sizeof(*body));
        LinkAddress parsed, other;
        unsigned index = 0;
        int r;

        r = parse_address(address, &parsed, error) ?: parse_address(peer, &other, error) ?: find_index(name, &index, error);
        if (r < 0)
                return r;
        body->ifa_family = parsed.family;
        body->ifa_prefixlen = parsed.prefix;
        body->ifa_index = index;
        mnl_attr_put(header, IFA_LOCAL, parsed.length, parsed.bytes);
        mnl_attr_put(header, IFA_ADDRESS, other.length, other.bytes);
        r = message_send(&message);
        return r < 0 && r != -EEXIST
                       ? error_set_errno(error, r, "cannot give the link %s the address %s", name, address)
                       : 0;
}

int link_add_address(const char *name, const char *address, Error *error) {
        return change_address(RTM_NEWADDR, name, address, address, error);
}

int link_add_peer_address(const char *name, const char *address, const char *peer, Error *error) {
        return change_address(RTM_NEWADDR, name, address, peer, error);
}

int link_remove_address(const char *name, const char *address) {
        return change_address(RTM_DELADDR, name, address, address, NULL);
}

typedef struct AddressSearch {
        LinkAddress wanted;
        unsigned index;
        bool found;
} AddressSearch;

static int read_address(const struct nlmsghdr *header, void *userdata) {
        const struct ifaddrmsg *body = mnl_nlmsg_get_payload(header);
        const struct nlattr *attribute;
        AddressSearch *search = userdata;

        mnl_attr_for_each(attribute, header, sizeof(*body))
                search->found |= body->ifa_index == search->index && mnl_attr_get_type(attribute) == IFA_ADDRESS &&
                                 mnl_attr_get_payload_len(attribute) == search->wanted.length &&
                                 memcmp(mnl_attr_get_payload(attribute), search->wanted.bytes, search->wanted.length) == 0;
        return MNL_CB_OK;
}

bool link_has_address(const char *name, const char *address) {
        LinkMessage message;
        struct ifaddrmsg *body = mnl_nlmsg_put_extra_header(message_begin(&message, RTM_GETADDR, NLM_F_DUMP), sizeof(*body));
        AddressSearch search = {.index = if_nametoindex(name)};

        if (parse_ip(address, &search.wanted) < 0)
                return false;
        *body = (struct ifaddrmsg){.ifa_family = search.wanted.family, .ifa_index = search.index};
        return message_ask(&message, read_address, &search) < 0 || search.found;
}

bool link_find_address(const char *name, char ret[static sizeof("255.255.255.255/32")]) {
        _cleanup_close_ int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        struct ifreq request = {0};
        struct sockaddr_in address, mask;
        char text[INET_ADDRSTRLEN];

        (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
        if (fd < 0 || ioctl(fd, SIOCGIFADDR, &request) < 0)
                return false;
        memcpy(&address, &request.ifr_addr, sizeof(address));
        if (ioctl(fd, SIOCGIFNETMASK, &request) < 0)
                return false;
        memcpy(&mask, &request.ifr_netmask, sizeof(mask));
        (void)snprintf(ret, sizeof("255.255.255.255/32"), "%s/%d",
                       inet_ntop(AF_INET, &address.sin_addr, text, sizeof(text)) ?: "",
                       __builtin_popcount(mask.sin_addr.s_addr));
        return true;
}

/* Does nothing if `text` is NULL. */
static int put_address(struct nlmsghdr *header, uint16_t type, const char *text, Error *error) {
        LinkAddress parsed;
        int r = text ? parse_address(text, &parsed, error) : 0;

        if (text && r >= 0)
                mnl_attr_put(header, type, parsed.length, parsed.bytes);
        return r;
}

static int change_route(uint16_t type, uint16_t flags, const char *name, const char *destination, const char *gateway,
                        const char *source, Error *error) {
        LinkMessage message;
        struct nlmsghdr *header = message_begin(&message, type, flags);
        struct rtmsg *body = mnl_nlmsg_put_extra_header(header, sizeof(*body));
        LinkAddress parsed;
        unsigned index = 0;
        int r = parse_address(destination, &parsed, error)
                        ?: find_index(name, &index, error)
                        ?: put_address(header, RTA_GATEWAY, gateway, error)
                        ?: put_address(header, RTA_PREFSRC, source, error);

        if (r < 0)
                return r;
        *body = (struct rtmsg){.rtm_family = parsed.family,
                               .rtm_dst_len = parsed.prefix,
                               .rtm_table = RT_TABLE_MAIN,
                               .rtm_protocol = RTPROT_STATIC,
                               .rtm_scope = gateway ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK,
                               .rtm_type = RTN_UNICAST};
        mnl_attr_put(header, RTA_DST, parsed.length, parsed.bytes);
        mnl_attr_put_u32(header, RTA_OIF, index);
        r = message_send(&message);
        return r < 0 ? error_set_errno(error, r, "cannot change the route to %s on the link %s", destination, name) : 0;
}

int link_add_route(const char *name, const char *destination, const char *gateway, const char *source, Error *error) {
        return change_route(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, name, destination, gateway, source, error);
}

int link_restore_route(const char *name, const char *destination, const char *source) {
        return change_route(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_EXCL, name, destination, NULL, source, NULL);
}

int link_remove_route(const char *name, const char *destination, Error *error) {
        return change_route(RTM_DELROUTE, 0, name, destination, NULL, NULL, error);
}

static int read_way(const struct nlmsghdr *header, void *name) {
        const struct nlattr *attribute;

        mnl_attr_for_each(attribute, header, sizeof(struct rtmsg))
                if (mnl_attr_get_type(attribute) == RTA_OIF)
                        (void)if_indextoname(mnl_attr_get_u32(attribute), name);
        return MNL_CB_OK;
}

int link_find_way(const char *address, char ret[static LINK_NAME_MAX + 1]) {
        LinkMessage message;
        struct nlmsghdr *header = message_begin(&message, RTM_GETROUTE, 0);
        struct rtmsg *body = mnl_nlmsg_put_extra_header(header, sizeof(*body));
        LinkAddress parsed;
        int r = parse_address(address, &parsed, NULL);

        ret[0] = '\0';
        if (r < 0)
                return r;
        *body = (struct rtmsg){.rtm_family = parsed.family, .rtm_dst_len = (uint8_t)(parsed.length * 8)};
        mnl_attr_put(header, RTA_DST, parsed.length, parsed.bytes);
        r = message_ask(&message, read_way, ret);
        /* These stand for no route, and for the types "unreachable", "prohibit" and "blackhole". */
        return r == -ENETUNREACH || r == -EHOSTUNREACH || r == -EACCES || r == -EINVAL ? 0 : r;
}

int link_add_default_route(const char *gateway, Error *error) {
        LinkMessage message;
        struct nlmsghdr *header = message_begin(&message, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE);
        struct rtmsg *body = mnl_nlmsg_put_extra_header(header, sizeof(*body));
        LinkAddress parsed;
        int r;

        if (parse_ip(gateway, &parsed) < 0)
                return error_set(error, -EINVAL, "\"%s\" is not the address of a gateway", gateway);
        body->rtm_family = parsed.family;
        body->rtm_table = RT_TABLE_MAIN;
        body->rtm_protocol = RTPROT_STATIC;
        body->rtm_scope = RT_SCOPE_UNIVERSE;
        body->rtm_type = RTN_UNICAST;
        mnl_attr_put(header, RTA_GATEWAY, parsed.length, parsed.bytes);
        r = message_send(&message);
        return r < 0 ? error_set_errno(error, r, "cannot set the default route to gateway %s", gateway) : 0;
}

int link_set_route_mtu(const char *destination, const char *gateway, unsigned mtu, Error *error) {
        LinkMessage message;
        struct nlmsghdr *header = message_begin(&message, RTM_NEWROUTE, NLM_F_REPLACE);
        struct rtmsg *body = mnl_nlmsg_put_extra_header(header, sizeof(*body));
        LinkAddress parsed;
        int r = parse_address(destination, &parsed, error) ?: put_address(header, RTA_GATEWAY, gateway, error);

        if (r < 0)
                return r;
        *body = (struct rtmsg){.rtm_family = parsed.family,
                               .rtm_dst_len = parsed.prefix,
                               .rtm_table = RT_TABLE_MAIN,
                               .rtm_protocol = RTPROT_STATIC,
                               .rtm_scope = RT_SCOPE_UNIVERSE,
                               .rtm_type = RTN_UNICAST};
        mnl_attr_put(header, RTA_DST, parsed.length, parsed.bytes);
        if (mtu > 0) {
                struct nlattr *metrics = mnl_attr_nest_start(header, RTA_METRICS);

                mnl_attr_put_u32(header, RTAX_MTU, mtu);
                mnl_attr_nest_end(header, metrics);
        }
        r = message_send(&message);
        return r < 0 ? error_set_errno(error, r, "cannot give the route to %s an MTU of %u", destination, mtu) : 0;
}

/* A connected socket has its route after all policy rules. */
unsigned link_find_mtu(const char *address) {
        enum { DISCARD_PORT = 9 };
        struct sockaddr_in6 to6 = {.sin6_family = AF_INET6, .sin6_port = htons(DISCARD_PORT)};
        struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(DISCARD_PORT)};
        const bool is_ipv6 = inet_pton(AF_INET6, address, &to6.sin6_addr) == 1;
        _cleanup_close_ int fd = -1;
        int mtu = 0;
        socklen_t length = sizeof(mtu);

        if (!is_ipv6 && inet_pton(AF_INET, address, &to.sin_addr) != 1)
                return 0;
        fd = socket(is_ipv6 ? AF_INET6 : AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        if (fd < 0 || (is_ipv6 ? connect(fd, (const struct sockaddr *)&to6, sizeof(to6))
                               : connect(fd, (const struct sockaddr *)&to, sizeof(to))) < 0)
                return 0;
        if (getsockopt(fd, is_ipv6 ? IPPROTO_IPV6 : IPPROTO_IP, is_ipv6 ? IPV6_MTU : IP_MTU, &mtu, &length) < 0)
                return 0;
        return (unsigned)mtu;
}

/* ---- network namespaces ---- */

int net_namespace_open(pid_t pid) {
        _cleanup_free_ char *path = pid == 0 ? strdup("/proc/thread-self/ns/net") : str_printf("/proc/%d/ns/net", pid);
        int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;

        return fd >= 0 ? fd : path ? -errno : -ENOMEM;
}

int net_namespace_run(int namespace_fd, int (*run)(void *userdata, Error *error), void *userdata, Error *error) {
        _cleanup_close_ int own = net_namespace_open(0);
        int r;

        if (own < 0)
                return error_set_errno(error, own, "cannot open the current network namespace");
        if (setns(namespace_fd, CLONE_NEWNET) < 0)
                return error_set_errno(error, -errno, "cannot enter the network namespace");
        r = run(userdata, error);
        if (setns(own, CLONE_NEWNET) < 0)
                abort();
        return r;
}
