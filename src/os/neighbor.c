#include "os/neighbor.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/if_link.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <string.h>

#include "base/str.h"

enum { ANSWER_MAX = 32 << 10, MAC_LENGTH = 6 };

/* An address as netlink has it: IPv4 also where a socket says it as IPv6. */
typedef struct NetAddress {
        uint8_t family;
        uint16_t length;
        const void *bytes;
} NetAddress;

static NetAddress net_address(const struct sockaddr_storage *address) {
        const struct in6_addr *six = &((const struct sockaddr_in6 *)address)->sin6_addr;

        if (address->ss_family == AF_INET)
                return (NetAddress){AF_INET, 4, &((const struct sockaddr_in *)address)->sin_addr};
        return IN6_IS_ADDR_V4MAPPED(six) ? (NetAddress){AF_INET, 4, &six->s6_addr[12]}
                                         : (NetAddress){AF_INET6, 16, six};
}

/* Sends a request and gives each message of the answer to `each`. */
static int ask(struct nlmsghdr *request, mnl_cb_t each, void *data) {
        struct mnl_socket *socket = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC);
        _Alignas(NLMSG_ALIGNTO) char answer[ANSWER_MAX];
        ssize_t n;
        int r = 0;

        if (!socket)
                return -errno;
        request->nlmsg_seq = 1;
        if (mnl_socket_bind(socket, 0, MNL_SOCKET_AUTOPID) < 0 ||
            mnl_socket_sendto(socket, request, request->nlmsg_len) < 0)
                r = -errno;
        while (r == 0) {
                n = mnl_socket_recvfrom(socket, answer, sizeof(answer));
                r = n < 0 ? -1 : mnl_cb_run(answer, (size_t)n, 1, mnl_socket_get_portid(socket), each, data);
                if (r < 0)
                        r = -errno;
                else if (r == MNL_CB_STOP || !(request->nlmsg_flags & NLM_F_DUMP))
                        break;
                else
                        r = 0;
        }
        (void)mnl_socket_close(socket);
        return r < 0 ? r : 0;
}

static const struct nlattr *find_attribute(const struct nlmsghdr *header, size_t fixed, uint16_t type) {
        const struct nlattr *attribute;

        mnl_attr_for_each(attribute, header, fixed) if (mnl_attr_get_type(attribute) == type) return attribute;
        return NULL;
}

/* ---- the way there ---- */

typedef struct Way {
        uint32_t link; /* 0: none */
        bool local;    /* an address of this machine */
} Way;

static int on_route(const struct nlmsghdr *header, void *data) {
        const struct rtmsg *route = mnl_nlmsg_get_payload(header);
        const struct nlattr *link = find_attribute(header, sizeof(*route), RTA_OIF);

        *(Way *)data = (Way){.link = link ? mnl_attr_get_u32(link) : 0, .local = route->rtm_type == RTN_LOCAL};
        return MNL_CB_OK;
}

static int find_way(const NetAddress *to, Way *ret) {
        char buffer[256] = {0};
        struct nlmsghdr *header = mnl_nlmsg_put_header(buffer);
        struct rtmsg *route = mnl_nlmsg_put_extra_header(header, sizeof(*route));

        header->nlmsg_type = RTM_GETROUTE;
        header->nlmsg_flags = NLM_F_REQUEST;
        route->rtm_family = to->family;
        route->rtm_dst_len = (uint8_t)(to->length * 8);
        mnl_attr_put(header, RTA_DST, to->length, to->bytes);
        *ret = (Way){0};
        return ask(header, on_route, ret);
}

typedef struct DefaultWay {
        bool any;
        bool by; /* over `link` */
        uint32_t link;
} DefaultWay;

static int on_default(const struct nlmsghdr *header, void *data) {
        const struct rtmsg *route = mnl_nlmsg_get_payload(header);
        const struct nlattr *link = find_attribute(header, sizeof(*route), RTA_OIF);
        DefaultWay *way = data;

        if (route->rtm_dst_len == 0 && route->rtm_type == RTN_UNICAST && link) {
                way->any = true;
                way->by |= mnl_attr_get_u32(link) == way->link;
        }
        return MNL_CB_OK;
}

/* Whether this link is the machine's own way out. */
static int is_way_out(uint32_t link, uint8_t family) {
        char buffer[256] = {0};
        struct nlmsghdr *header = mnl_nlmsg_put_header(buffer);
        struct rtmsg *route = mnl_nlmsg_put_extra_header(header, sizeof(*route));
        DefaultWay way = {.link = link};
        int r;

        header->nlmsg_type = RTM_GETROUTE;
        header->nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
        route->rtm_family = family;
        r = ask(header, on_default, &way);
        return r < 0 ? r : way.by || !way.any;
}

/* ---- links ---- */

typedef enum LinkKind {
        LINK_OTHER,
        LINK_VETH,
        LINK_BRIDGE,
} LinkKind;

static int on_link(const struct nlmsghdr *header, void *data) {
        const struct nlattr *info = find_attribute(header, sizeof(struct ifinfomsg), IFLA_LINKINFO), *part;

        if (info)
                mnl_attr_for_each_nested(part, info) if (mnl_attr_get_type(part) == IFLA_INFO_KIND) * (LinkKind *)data =
                        str_equals(mnl_attr_get_str(part), "veth")     ? LINK_VETH
                        : str_equals(mnl_attr_get_str(part), "bridge") ? LINK_BRIDGE
                                                                       : LINK_OTHER;
        return MNL_CB_OK;
}

static int find_kind(uint32_t link, LinkKind *ret) {
        char buffer[256] = {0};
        struct nlmsghdr *header = mnl_nlmsg_put_header(buffer);
        struct ifinfomsg *info = mnl_nlmsg_put_extra_header(header, sizeof(*info));

        header->nlmsg_type = RTM_GETLINK;
        header->nlmsg_flags = NLM_F_REQUEST;
        info->ifi_index = (int)link;
        *ret = LINK_OTHER;
        return ask(header, on_link, ret);
}

/* ---- the port of a bridge ---- */

typedef struct Port {
        const NetAddress *address;
        uint32_t bridge;
        uint8_t mac[MAC_LENGTH];
        bool has_mac;
        uint32_t link; /* 0: the bridge does not know it */
} Port;

static int on_neighbor(const struct nlmsghdr *header, void *data) {
        const struct ndmsg *neighbor = mnl_nlmsg_get_payload(header);
        const struct nlattr *address = find_attribute(header, sizeof(*neighbor), NDA_DST),
                            *mac = find_attribute(header, sizeof(*neighbor), NDA_LLADDR);
        Port *port = data;

        if ((uint32_t)neighbor->ndm_ifindex != port->bridge || !address || !mac ||
            mnl_attr_get_payload_len(mac) != MAC_LENGTH || mnl_attr_get_payload_len(address) != port->address->length ||
            memcmp(mnl_attr_get_payload(address), port->address->bytes, port->address->length) != 0)
                return MNL_CB_OK;
        memcpy(port->mac, mnl_attr_get_payload(mac), MAC_LENGTH);
        port->has_mac = true;
        return MNL_CB_OK;
}

static int on_forwarding(const struct nlmsghdr *header, void *data) {
        const struct ndmsg *entry = mnl_nlmsg_get_payload(header);
        const struct nlattr *mac = find_attribute(header, sizeof(*entry), NDA_LLADDR),
                            *master = find_attribute(header, sizeof(*entry), NDA_MASTER);
        Port *port = data;

        if (mac && master && mnl_attr_get_u32(master) == port->bridge && mnl_attr_get_payload_len(mac) == MAC_LENGTH &&
            memcmp(mnl_attr_get_payload(mac), port->mac, MAC_LENGTH) == 0)
                port->link = (uint32_t)entry->ndm_ifindex;
        return MNL_CB_OK;
}

static int dump_neighbors(uint8_t family, mnl_cb_t each, void *data) {
        char buffer[256] = {0};
        struct nlmsghdr *header = mnl_nlmsg_put_header(buffer);
        struct ndmsg *neighbor = mnl_nlmsg_put_extra_header(header, sizeof(*neighbor));

        header->nlmsg_type = RTM_GETNEIGH;
        header->nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
        neighbor->ndm_family = family;
        return ask(header, each, data);
}

static int find_port(uint32_t bridge, const NetAddress *address, uint32_t *ret) {
        Port port = {.address = address, .bridge = bridge};
        int r = dump_neighbors(address->family, on_neighbor, &port);

        if (r >= 0 && port.has_mac)
                r = dump_neighbors(PF_BRIDGE, on_forwarding, &port);
        *ret = port.link;
        return r;
}

int neighbor_find(const struct sockaddr_storage *address, Neighbor *ret) {
        NetAddress to = net_address(address);
        bool bridged = false;
        LinkKind kind;
        Way way;
        int r;

        *ret = NEIGHBOR_MACHINE;
        r = find_way(&to, &way);
        if (r >= 0 && way.local)
                *ret = NEIGHBOR_SELF;
        if (r < 0 || way.local || way.link == 0)
                return r;
        r = find_kind(way.link, &kind);
        if (r >= 0 && kind == LINK_BRIDGE) {
                bridged = true;
                r = find_port(way.link, &to, &way.link);
                if (r >= 0) /* whoever sent something a moment ago is known */
                        r = way.link ? find_kind(way.link, &kind) : -ENOENT;
        }
        if (r < 0 || kind != LINK_VETH)
                return r;
        r = bridged ? 0 : is_way_out(way.link, to.family);
        if (r == 0)
                *ret = NEIGHBOR_CONTAINER;
        return r < 0 ? r : 0;
}

/* ---- gateways ---- */

/* Any packet makes the kernel resolve the address; this one goes to the discard port. */
static void provoke(const NetAddress *to, uint32_t link) {
        _cleanup_close_ int fd = socket(to->family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(9), .sin6_scope_id = link};
        struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(9)};

        if (fd >= 0 && to->length == sizeof(four.sin_addr)) {
                memcpy(&four.sin_addr, to->bytes, sizeof(four.sin_addr));
                (void)sendto(fd, "", 0, 0, (struct sockaddr *)&four, sizeof(four));
        } else if (fd >= 0 && to->length == sizeof(six.sin6_addr)) {
                memcpy(&six.sin6_addr, to->bytes, sizeof(six.sin6_addr));
                (void)sendto(fd, "", 0, 0, (struct sockaddr *)&six, sizeof(six));
        }
}

static int on_gateway(const struct nlmsghdr *header, void *data) {
        const struct rtmsg *route = mnl_nlmsg_get_payload(header);
        const struct nlattr *link = find_attribute(header, sizeof(*route), RTA_OIF),
                            *gateway = find_attribute(header, sizeof(*route), RTA_GATEWAY);
        NetAddress address;
        Port port = {.address = &address};

        if (route->rtm_dst_len != 0 || !link || !gateway)
                return MNL_CB_OK;
        address = (NetAddress){route->rtm_family, mnl_attr_get_payload_len(gateway), mnl_attr_get_payload(gateway)};
        port.bridge = mnl_attr_get_u32(link);
        provoke(&address, port.bridge);
        /* The kernel shows a hardware address only for entries that are valid. */
        if (dump_neighbors(address.family, on_neighbor, &port) >= 0 && port.has_mac)
                *(bool *)data = true;
        return MNL_CB_OK;
}

bool neighbor_gateway_answers(void) {
        char buffer[256] = {0};
        struct nlmsghdr *header = mnl_nlmsg_put_header(buffer);
        bool answers = false;

        (void)mnl_nlmsg_put_extra_header(header, sizeof(struct rtmsg));
        header->nlmsg_type = RTM_GETROUTE;
        header->nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
        return ask(header, on_gateway, &answers) >= 0 && answers;
}

bool neighbor_answers(const struct sockaddr_storage *address, unsigned link, bool anew) {
        const NetAddress to = net_address(address);
        Port port = {.address = &to, .bridge = link};
        char buffer[256] = {0};
        struct nlmsghdr *header = mnl_nlmsg_put_header(buffer);
        struct ndmsg *neighbor = mnl_nlmsg_put_extra_header(header, sizeof(*neighbor));

        header->nlmsg_type = RTM_DELNEIGH;
        header->nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK;
        *neighbor = (struct ndmsg){.ndm_family = to.family, .ndm_ifindex = (int)link};
        mnl_attr_put(header, NDA_DST, to.length, to.bytes);
        if (anew)
                (void)ask(header, NULL, NULL);
        provoke(&to, link);
        return dump_neighbors(to.family, on_neighbor, &port) >= 0 && port.has_mac;
}
