/* Reads all flows that the kernel tracks, and deletes those that are meant. */
#include "containers/network/conntrack.h"

#include <arpa/inet.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

#include "base/cleanup.h"
#include "containers/network/port-set.h"

enum { REQUEST_MAX = 256, DUMP_MAX = 32768 };

typedef struct Sweep {
        bool (*is_meant)(const struct Sweep *sweep, const struct nlmsghdr *flow);
        PortSet ports;
        const uint32_t *addresses; /* sorted */
        size_t n_addresses;
        uint32_t name;                                    /* the address that the client has connected to */
        void (*end)(void *userdata, const TcpEnds *ends); /* may be NULL */
        void *userdata;
        int fd; /* for deletions; the socket of the dump is busy */
} Sweep;

/* `tuple`: of the flow that is meant; NULL: all flows. */
static bool send_request(int fd, uint16_t type, const struct nlattr *tuple) {
        _Alignas(struct nlmsghdr) char bytes[REQUEST_MAX] = {0};
        struct nlmsghdr *header = mnl_nlmsg_put_header(bytes);
        struct nfgenmsg *generic = mnl_nlmsg_put_extra_header(header, sizeof(*generic));

        header->nlmsg_type = NFNL_SUBSYS_CTNETLINK << 8 | type;
        header->nlmsg_flags = tuple ? NLM_F_REQUEST : NLM_F_REQUEST | NLM_F_DUMP;
        generic->nfgen_family = AF_INET;
        if (tuple && !mnl_attr_put_check(header, sizeof(bytes), tuple->nla_type, mnl_attr_get_payload_len(tuple),
                                         mnl_attr_get_payload(tuple)))
                return false;
        return send(fd, header, header->nlmsg_len, 0) >= 0;
}

static const struct nlattr *find_between(const void *begin, const void *end, uint16_t type) {
        for (const struct nlattr *at = begin; mnl_attr_ok(at, (int)((const char *)end - (const char *)at));
             at = mnl_attr_next(at))
                if (mnl_attr_get_type(at) == type)
                        return at;
        return NULL;
}

static const struct nlattr *find_nested(const struct nlattr *outer, uint16_t type) {
        return outer ? find_between(mnl_attr_get_payload(outer), mnl_attr_next(outer), type) : NULL;
}

static bool is_own_address(in_addr_t address) {
        const struct sockaddr_in local = {.sin_family = AF_INET, .sin_addr.s_addr = address};
        _cleanup_close_ int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

        return fd >= 0 && bind(fd, (const struct sockaddr *)&local, sizeof(local)) >= 0;
}

static const struct nlattr *find_tuple(const struct nlmsghdr *flow, uint16_t type) {
        return find_between(mnl_nlmsg_get_payload_offset(flow, sizeof(struct nfgenmsg)),
                            mnl_nlmsg_get_payload_tail(flow), type);
}

static uint32_t address_of(const struct nlattr *tuple, uint16_t type) {
        const struct nlattr *address = find_nested(find_nested(tuple, CTA_TUPLE_IP), type);

        return address ? ntohl(mnl_attr_get_u32(address)) : 0;
}

static uint16_t port_of(const struct nlattr *tuple, uint16_t type) {
        const struct nlattr *port = find_nested(find_nested(tuple, CTA_TUPLE_PROTO), type);

        return port ? ntohs(mnl_attr_get_u16(port)) : 0;
}

static bool is_open_tcp(const struct nlmsghdr *flow) {
        const struct nlattr *state =
                find_nested(find_nested(find_tuple(flow, CTA_PROTOINFO), CTA_PROTOINFO_TCP), CTA_PROTOINFO_TCP_STATE);

        return state && mnl_attr_get_u8(state) < TCP_CONNTRACK_TIME_WAIT;
}

static int on_flow(const struct nlmsghdr *header, void *userdata) {
        const Sweep *sweep = userdata;
        const struct nlattr *tuple = find_tuple(header, CTA_TUPLE_ORIG);

        if (!tuple || !sweep->is_meant(sweep, header))
                return MNL_CB_OK;
        /* The client's reset reaches the server only while the flow still translates it. */
        if (sweep->end && is_open_tcp(header))
                sweep->end(sweep->userdata,
                           &(TcpEnds){address_of(tuple, CTA_IP_V4_SRC), address_of(tuple, CTA_IP_V4_DST),
                                      port_of(tuple, CTA_PROTO_SRC_PORT), port_of(tuple, CTA_PROTO_DST_PORT)});
        (void)send_request(sweep->fd, IPCTNL_MSG_CT_DELETE, tuple);
        return MNL_CB_OK;
}

static void sweep_flows(Sweep *sweep) {
        _cleanup_close_ int dump = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
        _cleanup_close_ int deletions = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
        _Alignas(struct nlmsghdr) char bytes[DUMP_MAX];
        ssize_t n;

        if (dump < 0 || deletions < 0 || !send_request(dump, IPCTNL_MSG_CT_GET, NULL))
                return;
        sweep->fd = deletions;
        do
                n = recv(dump, bytes, sizeof(bytes), 0);
        while (n > 0 && mnl_cb_run(bytes, (size_t)n, 0, 0, on_flow, sweep) > MNL_CB_STOP);
}

static bool is_to_port(const Sweep *sweep, const struct nlmsghdr *flow) {
        const struct nlattr *tuple = find_tuple(flow, CTA_TUPLE_ORIG);
        const struct nlattr *address = find_nested(find_nested(tuple, CTA_TUPLE_IP), CTA_IP_V4_DST);
        const struct nlattr *protocol = find_nested(find_nested(tuple, CTA_TUPLE_PROTO), CTA_PROTO_NUM);
        const struct nlattr *port = find_nested(find_nested(tuple, CTA_TUPLE_PROTO), CTA_PROTO_DST_PORT);

        return address && protocol && port && mnl_attr_get_u8(protocol) == IPPROTO_UDP &&
               port_set_has(&sweep->ports, ntohs(mnl_attr_get_u16(port)), "udp") &&
               is_own_address(mnl_attr_get_u32(address));
}

void conntrack_forget_udp(const NetworkPort *ports, size_t n_ports) {
        Sweep sweep = {.is_meant = is_to_port};
        bool has_udp = false;

        for (size_t i = 0; i < n_ports; i++) {
                port_set_add(&sweep.ports, ports[i].host, ports[i].protocol);
                has_udp = has_udp || str_equals(ports[i].protocol, "udp");
        }
        if (has_udp)
                sweep_flows(&sweep);
}

static int compare_addresses(const void *a, const void *b) {
        const uint32_t *one = a, *other = b;

        return (*one > *other) - (*one < *other);
}

static bool comes_from_address(const Sweep *sweep, const struct nlattr *tuple) {
        return bsearch(&(uint32_t){address_of(tuple, CTA_IP_V4_SRC)}, sweep->addresses, sweep->n_addresses,
                       sizeof(*sweep->addresses), compare_addresses);
}

/* The sources of both directions are the real ends, whatever was translated. */
static bool has_address(const Sweep *sweep, const struct nlmsghdr *flow) {
        return comes_from_address(sweep, find_tuple(flow, CTA_TUPLE_ORIG)) ||
               comes_from_address(sweep, find_tuple(flow, CTA_TUPLE_REPLY));
}

static bool is_udp_to_address(const Sweep *sweep, const struct nlmsghdr *flow) {
        const struct nlattr *reply = find_tuple(flow, CTA_TUPLE_REPLY);
        const struct nlattr *protocol = find_nested(find_nested(reply, CTA_TUPLE_PROTO), CTA_PROTO_NUM);

        return protocol && mnl_attr_get_u8(protocol) == IPPROTO_UDP && comes_from_address(sweep, reply);
}

static void sweep_addresses(Sweep sweep, uint32_t *addresses, size_t n_addresses) {
        if (n_addresses == 0)
                return;
        qsort(addresses, n_addresses, sizeof(*addresses), compare_addresses);
        sweep.addresses = addresses;
        sweep.n_addresses = n_addresses;
        sweep_flows(&sweep);
}

void conntrack_forget_addresses(uint32_t *addresses, size_t n_addresses) {
        sweep_addresses((Sweep){.is_meant = has_address}, addresses, n_addresses);
}

void conntrack_forget_udp_to(uint32_t *addresses, size_t n_addresses) {
        sweep_addresses((Sweep){.is_meant = is_udp_to_address}, addresses, n_addresses);
}

static bool is_offered(const Sweep *sweep, const struct nlmsghdr *flow) {
        return address_of(find_tuple(flow, CTA_TUPLE_ORIG), CTA_IP_V4_DST) == sweep->name &&
               comes_from_address(sweep, find_tuple(flow, CTA_TUPLE_REPLY));
}

void conntrack_forget_offered(uint32_t name, uint32_t instance, void (*end)(void *userdata, const TcpEnds *ends),
                              void *userdata) {
        sweep_addresses((Sweep){.is_meant = is_offered, .name = name, .end = end, .userdata = userdata}, &instance, 1);
}
