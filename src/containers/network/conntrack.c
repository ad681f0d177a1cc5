#include "containers/network/conntrack.h"

#include <arpa/inet.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

#include "base/cleanup.h"
#include "containers/network/port-set.h"

enum { REQUEST_MAX = 256, DUMP_MAX = 32768 };

typedef struct Sweep {
        PortSet ports;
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

static int on_flow(const struct nlmsghdr *header, void *userdata) {
        const Sweep *sweep = userdata;
        const struct nlattr *tuple = find_between(mnl_nlmsg_get_payload_offset(header, sizeof(struct nfgenmsg)),
                                                  mnl_nlmsg_get_payload_tail(header), CTA_TUPLE_ORIG);
        const struct nlattr *address = find_nested(find_nested(tuple, CTA_TUPLE_IP), CTA_IP_V4_DST);
        const struct nlattr *protocol = find_nested(find_nested(tuple, CTA_TUPLE_PROTO), CTA_PROTO_NUM);
        const struct nlattr *port = find_nested(find_nested(tuple, CTA_TUPLE_PROTO), CTA_PROTO_DST_PORT);

        if (address && protocol && port && mnl_attr_get_u8(protocol) == IPPROTO_UDP &&
            port_set_has(&sweep->ports, ntohs(mnl_attr_get_u16(port)), "udp") &&
            is_own_address(mnl_attr_get_u32(address)))
                (void)send_request(sweep->fd, IPCTNL_MSG_CT_DELETE, tuple);
        return MNL_CB_OK;
}

static void sweep_flows(const NetworkPort *ports, size_t n_ports) {
        _cleanup_close_ int dump = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
        _cleanup_close_ int deletions = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
        _Alignas(struct nlmsghdr) char bytes[DUMP_MAX];
        Sweep sweep = {.fd = deletions};
        ssize_t n;

        if (dump < 0 || deletions < 0 || !send_request(dump, IPCTNL_MSG_CT_GET, NULL))
                return;
        for (size_t i = 0; i < n_ports; i++)
                port_set_add(&sweep.ports, ports[i].host, ports[i].protocol);
        do
                n = recv(dump, bytes, sizeof(bytes), 0);
        while (n > 0 && mnl_cb_run(bytes, (size_t)n, 0, 0, on_flow, &sweep) > MNL_CB_STOP);
}

void conntrack_forget_udp(const NetworkPort *ports, size_t n_ports) {
        for (size_t i = 0; i < n_ports; i++)
                if (str_equals(ports[i].protocol, "udp")) {
                        sweep_flows(ports, n_ports);
                        return;
                }
}
