/* Asks the kernel for one route by connecting a UDP socket, and for all of them over rtnetlink. */
#include "os/routes.h"

#include <arpa/inet.h>
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <netdb.h>

#include "base/cleanup.h"

enum { DUMP_MAX = 32768, PREFIX_MIN = 8, RANGES_MAX = 4096 };

bool routes_find_source(const char *towards, char ret[static INET6_ADDRSTRLEN]) {
        const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_DGRAM};
        struct sockaddr_storage own;
        socklen_t length = sizeof(own);
        _cleanup_close_ int fd = -1;
        struct addrinfo *target;
        bool is_connected;

        if (getaddrinfo(towards, "9", &hints, &target) != 0)
                return false;
        fd = socket(target->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        is_connected = fd >= 0 && connect(fd, target->ai_addr, target->ai_addrlen) == 0;
        freeaddrinfo(target);
        if (!is_connected || getsockname(fd, (struct sockaddr *)&own, &length) < 0 ||
            getnameinfo((struct sockaddr *)&own, length, ret, INET6_ADDRSTRLEN, NULL, 0, NI_NUMERICHOST) != 0)
                return false;
        /* A router's advertisement gives a default route also to a machine that has only a link-local address. */
        return !strchr(ret, '%');
}

bool routes_is_public(const char *address) {
        static const struct {
                uint8_t first, second, prefix;
        } others[] = {{0, 0, 8},     {10, 0, 8},     {100, 64, 10}, {127, 0, 8}, {169, 254, 16},
                      {172, 16, 12}, {192, 168, 16}, {198, 18, 15}, {224, 0, 3}};
        uint8_t bytes[sizeof(struct in6_addr)];

        if (inet_pton(AF_INET6, address, bytes) == 1)
                return bytes[0] >> 5 == 1; /* 2000::/3 */
        if (inet_pton(AF_INET, address, bytes) != 1)
                return false;
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                if (((bytes[0] ^ others[i].first) << 8 | (bytes[1] ^ others[i].second)) >> (16 - others[i].prefix) == 0)
                        return false;
        return true;
}

bool routes_have_only_ipv6(void) {
        char source[INET6_ADDRSTRLEN];

        return !routes_find_source(ROUTES_OUTSIDE_IPV4, source) && routes_find_source(ROUTES_OUTSIDE_IPV6, source);
}

typedef struct Listing {
        const char *except;
        StringList *ranges;
} Listing;

static int on_route(const struct nlmsghdr *header, void *userdata) {
        const struct rtmsg *route = mnl_nlmsg_get_payload(header);
        char link[IF_NAMESIZE] = "", address[INET_ADDRSTRLEN] = "";
        const Listing *listing = userdata;
        const struct nlattr *attribute;

        mnl_attr_for_each(attribute, header, sizeof(*route)) {
                if (mnl_attr_get_type(attribute) == RTA_OIF)
                        (void)if_indextoname(mnl_attr_get_u32(attribute), link);
                if (mnl_attr_get_type(attribute) == RTA_DST)
                        (void)inet_ntop(AF_INET, mnl_attr_get_payload(attribute), address, sizeof(address));
        }
        if (route->rtm_dst_len < PREFIX_MIN || route->rtm_type == RTN_BROADCAST || route->rtm_type == RTN_THROW ||
            str_starts_with(link, listing->except) || listing->ranges->length >= RANGES_MAX)
                return MNL_CB_OK;
        if (string_list_take(listing->ranges, str_printf("%s/%u", address, route->rtm_dst_len)) < 0)
                return MNL_CB_ERROR;
        return MNL_CB_OK;
}

int routes_list_ranges(const char *except, StringList *ranges) {
        const struct {
                struct nlmsghdr header;
                struct rtmsg all;
        } request = {.header = {.nlmsg_len = sizeof(request),
                                .nlmsg_type = RTM_GETROUTE,
                                .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
                     .all.rtm_family = AF_INET};
        _cleanup_close_ int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
        _Alignas(struct nlmsghdr) char bytes[DUMP_MAX];
        Listing listing = {except, ranges};
        int r = MNL_CB_OK;

        if (fd < 0 || send(fd, &request, sizeof(request), 0) < 0)
                return -errno;
        while (r > MNL_CB_STOP) {
                const ssize_t n = recv(fd, bytes, sizeof(bytes), 0);

                r = n < 0 ? MNL_CB_ERROR : mnl_cb_run(bytes, (size_t)n, 0, 0, on_route, &listing);
        }
        return r < 0 ? -errno : 0;
}
