/*
 * One request to each peer in a tick is enough until one is lost. The socket is bound to the tunnel's link, so no request
 * can leave by another route. It is read only at a tick, so the answers wake nobody.
 */
#include "fleet/agent/local/local-echo.h"

#include <errno.h>
#include <linux/filter.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <netinet/ip_icmp.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/random.h"

enum { INTENT_REQUESTS = 10, INTENT_ROUNDS = 10, PACKET_MAX = 128, ANSWERS_MAX = 1024 };
enum { ROUND_SHIFT = 4 }; /* a sequence number has the round, and below it the request */

void local_echo_init(LocalEcho *echo) {
        *echo = (LocalEcho){.fd = -1};
        random_secret(&echo->id, sizeof(echo->id));
}

void local_echo_deinit(LocalEcho *echo) {
        cleanup_close(&echo->fd);
        echo->fd = -1;
}

/* The filter keeps the answers to other programs from filling the socket's buffer. */
static int open_socket(LocalEcho *echo) {
        struct sock_filter code[] = {
                BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0), /* the length of the IP header */
                BPF_STMT(BPF_LD | BPF_H | BPF_IND, offsetof(struct icmphdr, un.echo.id)),
                BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, echo->id, 0, 1),
                BPF_STMT(BPF_RET | BPF_K, PACKET_MAX),
                BPF_STMT(BPF_RET | BPF_K, 0),
        };
        const struct sock_fprog filter = {.len = ARRAY_SIZE(code), .filter = code};
        _cleanup_close_ int fd = socket(AF_INET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_ICMP);
        struct stat namespace;

        if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) < 0)
                return -errno;
        if (stat(CLUSTER_NAMESPACE_FILE, &namespace) < 0)
                return -errno;
        echo->link = cluster_tunnel_link(namespace.st_ino);
        echo->fd = take_fd(fd);
        return 0;
}

static void send_request(const LocalEcho *echo, uint32_t address, uint16_t sequence) {
        const struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(address)};
        struct icmphdr request = {.type = ICMP_ECHO, .un.echo = {.id = htons(echo->id), .sequence = htons(sequence)}};
        uint32_t sum = (ICMP_ECHO << 8) + (uint32_t)echo->id + sequence; /* RFC 1071 */

        while (sum > UINT16_MAX)
                sum = (sum & UINT16_MAX) + (sum >> 16);
        request.checksum = htons((uint16_t)~sum);
        (void)sendto(echo->fd, &request, sizeof(request), 0, (const struct sockaddr *)&to, sizeof(to));
}

static void count_answer(LocalEcho *echo, uint32_t from, uint16_t sequence) {
        for (LocalEchoRound *one = echo->rounds; one < echo->rounds + LOCAL_ECHO_ROUNDS; one++) {
                if ((uint16_t)(one->number << ROUND_SHIFT) >> ROUND_SHIFT != sequence >> ROUND_SHIFT)
                        continue;
                for (size_t i = 0; i < one->round.peers; i++)
                        one->round.answered[i] += one->addresses[i] == from;
        }
}

static void read_answers(LocalEcho *echo) {
        for (int i = 0; echo->fd >= 0 && i < ANSWERS_MAX; i++) {
                uint8_t packet[PACKET_MAX];
                const ssize_t length = recv(echo->fd, packet, sizeof(packet), 0);
                struct icmphdr answer;
                struct iphdr header;

                if (length < (ssize_t)sizeof(header))
                        return;
                memcpy(&header, packet, sizeof(header));
                if ((size_t)length < (size_t)header.ihl * 4 + sizeof(answer))
                        continue;
                memcpy(&answer, packet + (size_t)header.ihl * 4, sizeof(answer));
                if (answer.type == ICMP_ECHOREPLY)
                        count_answer(echo, ntohl(header.saddr), ntohs(answer.un.echo.sequence));
        }
}

static bool lacks_answer(const EchoRound *round) {
        for (size_t i = 0; i < round->peers; i++)
                if (round->answered[i] < round->sent)
                        return true;
        return false;
}

/* The link is looked up each time, since the container engine may have made it anew. Without it, all requests count as lost. */
static void send_round(LocalEcho *echo, const LocalEchoRound *next) {
        if (setsockopt(echo->fd, SOL_SOCKET, SO_BINDTODEVICE, echo->link.name, sizeof(echo->link.name)) < 0)
                return;
        for (unsigned request = 0; request < next->round.sent; request++)
                for (size_t i = 0; i < next->round.peers; i++)
                        send_request(echo, next->addresses[i], (uint16_t)(next->number << ROUND_SHIFT | request));
}

EchoRound local_echo_tick(LocalEcho *echo, const EchoPeers *peers, Usec now) {
        const LocalEchoRound *last = &echo->rounds[echo->number % LOCAL_ECHO_ROUNDS];
        LocalEchoRound *next;

        read_answers(echo);
        if (lacks_answer(&last->round))
                echo->intent_until = echo->number + INTENT_ROUNDS;
        echo->number++;
        next = &echo->rounds[echo->number % LOCAL_ECHO_ROUNDS];
        *next = (LocalEchoRound){.number = echo->number};
        if (peers->length >= PROBE_PEERS_MIN && (echo->fd >= 0 || open_socket(echo) == 0)) {
                next->round = (EchoRound){.sent_at = now,
                                          .peers = peers->length,
                                          .sent = echo->number <= echo->intent_until ? INTENT_REQUESTS : 1};
                memcpy(next->addresses, peers->addresses, sizeof(next->addresses));
                send_round(echo, next);
        }
        return echo->rounds[(echo->number + 1) % LOCAL_ECHO_ROUNDS].round;
}
