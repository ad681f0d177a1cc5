/* Builds the two packets: the ARP announcement of RFC 5227, section 2.3, and the advertisement of RFC 4861, section 7.2.6. */
#include "os/announce.h"

#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>

#include "base/cleanup.h"

enum { HOP_LIMIT = 255 }; /* neighbours accept no other */

typedef struct Sender {
        unsigned index;
        uint8_t mac[ETH_ALEN];
} Sender;

typedef struct Advertisement {
        struct nd_neighbor_advert head;
        struct nd_opt_hdr option;
        uint8_t mac[ETH_ALEN];
} Advertisement;

static int find_sender(const char *link, Sender *ret) {
        _cleanup_close_ int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        struct ifreq request = {0};

        (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", link);
        if (fd < 0 || ioctl(fd, SIOCGIFHWADDR, &request) < 0)
                return -errno;
        if (request.ifr_hwaddr.sa_family != ARPHRD_ETHER)
                return -EOPNOTSUPP;
        ret->index = if_nametoindex(link);
        memcpy(ret->mac, request.ifr_hwaddr.sa_data, ETH_ALEN);
        return 0;
}

static int send_arp(const Sender *sender, struct in_addr address) {
        _cleanup_close_ int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        struct sockaddr_ll all = {.sll_family = AF_PACKET,
                                  .sll_protocol = htons(ETH_P_ARP),
                                  .sll_ifindex = (int)sender->index,
                                  .sll_halen = ETH_ALEN};
        struct ether_arp packet = {.ea_hdr = {.ar_hrd = htons(ARPHRD_ETHER),
                                              .ar_pro = htons(ETH_P_IP),
                                              .ar_hln = ETH_ALEN,
                                              .ar_pln = sizeof(address),
                                              .ar_op = htons(ARPOP_REQUEST)}};

        if (fd < 0)
                return -errno;
        memset(all.sll_addr, 0xff, ETH_ALEN);
        memcpy(packet.arp_sha, sender->mac, ETH_ALEN);
        memcpy(packet.arp_spa, &address, sizeof(address));
        memcpy(packet.arp_tpa, &address, sizeof(address));
        return sendto(fd, &packet, sizeof(packet), 0, (struct sockaddr *)&all, sizeof(all)) < 0 ? -errno : 0;
}

/* The kernel adds the checksum. */
static int send_advertisement(const Sender *sender, const struct in6_addr *address) {
        _cleanup_close_ int fd = socket(AF_INET6, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_ICMPV6);
        const struct sockaddr_in6 all = {
                .sin6_family = AF_INET6, .sin6_addr.s6_addr = {0xff, 0x02, [15] = 1}, .sin6_scope_id = sender->index};
        Advertisement packet = {.option = {.nd_opt_type = ND_OPT_TARGET_LINKADDR, .nd_opt_len = 1}};
        const int hops = HOP_LIMIT;

        if (fd < 0 || setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops, sizeof(hops)) < 0)
                return -errno;
        packet.head.nd_na_type = ND_NEIGHBOR_ADVERT;
        packet.head.nd_na_flags_reserved = ND_NA_FLAG_OVERRIDE;
        packet.head.nd_na_target = *address;
        memcpy(packet.mac, sender->mac, ETH_ALEN);
        return sendto(fd, &packet, sizeof(packet), 0, (const struct sockaddr *)&all, sizeof(all)) < 0 ? -errno : 0;
}

int announce_address(const char *link, const char *address) {
        Sender sender = {0};
        struct in6_addr six;
        struct in_addr four;
        const int r = find_sender(link, &sender);

        if (r < 0)
                return r;
        if (inet_pton(AF_INET, address, &four) == 1)
                return send_arp(&sender, four);
        if (inet_pton(AF_INET6, address, &six) == 1)
                return send_advertisement(&sender, &six);
        return -EINVAL;
}
