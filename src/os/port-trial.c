/*
 * A connection from a machine to itself comes in over lo, which every firewall admits. So a visit is a SYN that we build
 * ourselves, and hand to the kernel as if it had arrived at the link that leads to the visitor. A BPF program of one call
 * does that when it is run for a test, so no link, route or rule changes. A raw socket gets each packet that has passed the
 * input hook, whichever of nftables and iptables has the rules.
 *
 * The frame has Ethernet's broadcast address. IP and the firewall treat it as any other, but TCP and ICMP do not answer
 * it, and it is never forwarded.
 */
#include "os/port-trial.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <linux/bpf.h>
#include <linux/filter.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>

#include "base/clock.h"
#include "base/random.h"
#include "base/text.h"
#include "os/file.h"
#include "os/link.h"
#include "os/routes.h"

enum { KNOCK_MSEC = 1400 }; /* TCP repeats a lost SYN after a second */
enum { VISITS = 3, VISIT_MSEC = 100, HOPS = 56, FIRST_SOURCE_PORT = 32768, SOURCE_PORTS = 16384, PACKET_MAX = 128 };
enum { EAR_BYTES = 1 << 20 };

const char *port_result_name(PortResult result) {
        static const char *const names[] = {
                [PORT_UNTRIED] = "untried", [PORT_OPEN] = "open", [PORT_REFUSED] = "refused", [PORT_SILENT] = "silent"};

        return names[result];
}

/* Whether something has happened at one of the sockets before `end`. */
static bool poll_until(struct pollfd *sockets, size_t count, Usec end) {
        for (Usec now = clock_monotonic(); now < end; now = clock_monotonic()) {
                const int r = poll(sockets, count, (int)((end - now) / USEC_PER_MSEC));

                if (r >= 0 || errno != EINTR)
                        return r > 0;
        }
        return false;
}

/* ---- knocks ---- */

/* Without quick ACKs the kernel holds the handshake's last packet back, and without lingering a close sends a reset in its
 * place. Returns the socket, or a negative errno. */
static int begin_knock(const PortTrial *trial) {
        union {
                struct sockaddr any;
                struct sockaddr_in four;
                struct sockaddr_in6 six;
        } target = {.six = {.sin6_family = AF_INET6, .sin6_port = htons(trial->port)}};
        _cleanup_close_ int fd = -1;

        if (inet_pton(AF_INET, trial->address, &target.four.sin_addr) == 1)
                target.four.sin_family = AF_INET;
        else if (inet_pton(AF_INET6, trial->address, &target.six.sin6_addr) != 1)
                return -EINVAL;
        fd = socket(target.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &(int){0}, sizeof(int)) < 0 ||
            setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1}, sizeof(struct linger)) < 0)
                return -errno;
        if (connect(fd, &target.any, sizeof(target)) < 0 && errno != EINPROGRESS)
                return -errno;
        return take_fd(fd);
}

static PortResult judge_knock(int fd) {
        int failure = 0;
        socklen_t length = sizeof(failure);

        if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &failure, &length) < 0)
                return PORT_UNTRIED;
        if (failure == 0)
                return PORT_OPEN;
        return failure == ECONNREFUSED ? PORT_REFUSED : PORT_SILENT;
}

void port_trials_knock(PortTrial *trials, size_t count) {
        const Usec end = clock_monotonic() + KNOCK_MSEC * USEC_PER_MSEC;
        struct pollfd sockets[PORT_TRIALS_MAX];
        size_t waiting = 0;

        assert(count <= PORT_TRIALS_MAX);
        for (size_t i = 0; i < count; i++) {
                sockets[i] = (struct pollfd){.fd = begin_knock(&trials[i]), .events = POLLOUT};
                trials[i].result = sockets[i].fd >= 0 ? PORT_SILENT : PORT_UNTRIED;
                waiting += sockets[i].fd >= 0; /* poll() skips the others */
        }
        while (waiting > 0 && poll_until(sockets, count, end))
                for (size_t i = 0; i < count; i++) {
                        if (!sockets[i].revents)
                                continue;
                        trials[i].result = judge_knock(sockets[i].fd);
                        (void)close(take_fd(sockets[i].fd));
                        waiting--;
                }
        for (size_t i = 0; i < count; i++)
                cleanup_close(&sockets[i].fd);
}

/* UDP reports a packet that a rule has dropped. TCP would only send it again. */
bool port_trial_is_barred(const char *address) {
        _cleanup_close_ int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        struct sockaddr_in target = {.sin_family = AF_INET, .sin_port = htons(IPPORT_DISCARD)};

        if (fd < 0 || inet_pton(AF_INET, address, &target.sin_addr) != 1)
                return false;
        return sendto(fd, "", 0, 0, (const struct sockaddr *)&target, sizeof(target)) < 0 && errno == EPERM;
}

/* ---- visits ---- */

typedef struct Frame {
        uint8_t bytes[PACKET_MAX];
        size_t length;
} Frame;

typedef struct Visiting {
        PortTrial *trials;
        size_t count;
        uint32_t first; /* the sequence number of the first trial's SYN. The others follow it */
        struct pollfd ears[2];
} Visiting;

static void visiting_deinit(Visiting *visiting) {
        for (size_t i = 0; i < ARRAY_SIZE(visiting->ears); i++)
                cleanup_close(&visiting->ears[i].fd);
}

static void frame_append(Frame *frame, const void *bytes, size_t length) {
        assert(frame->length + length <= sizeof(frame->bytes));
        memcpy(frame->bytes + frame->length, bytes, length);
        frame->length += length;
}

/* RFC 1071, for an even length. */
static uint32_t add_words(uint32_t sum, const void *data, size_t length) {
        const uint8_t *bytes = data;

        for (size_t i = 0; i < length; i += 2)
                sum += (uint32_t)bytes[i] << 8 | bytes[i + 1];
        return sum;
}

static uint16_t checksum_of(uint32_t sum) {
        while (sum > UINT16_MAX)
                sum = (sum & UINT16_MAX) + (sum >> 16);
        return htons((uint16_t)~sum);
}

/* Appends the headers of Ethernet and IP. Returns the sum of both addresses. */
static uint32_t begin_frame(Frame *frame, const char *from, const char *to, size_t payload) {
        struct ether_header link = {.ether_dhost = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff}, .ether_shost = {2}};
        struct iphdr four = {.version = 4, .ihl = 5, .frag_off = htons(IP_DF), .ttl = HOPS, .protocol = IPPROTO_TCP};
        struct ip6_hdr six = {.ip6_flow = htonl(6U << 28), .ip6_nxt = IPPROTO_TCP, .ip6_hlim = HOPS};

        if (inet_pton(AF_INET, from, &four.saddr) == 1 && inet_pton(AF_INET, to, &four.daddr) == 1) {
                link.ether_type = htons(ETHERTYPE_IP);
                four.tot_len = htons((uint16_t)(sizeof(four) + payload));
                four.check = checksum_of(add_words(0, &four, sizeof(four)));
                frame_append(frame, &link, sizeof(link));
                frame_append(frame, &four, sizeof(four));
                return add_words(add_words(0, &four.saddr, sizeof(four.saddr)), &four.daddr, sizeof(four.daddr));
        }
        (void)inet_pton(AF_INET6, from, &six.ip6_src);
        (void)inet_pton(AF_INET6, to, &six.ip6_dst);
        link.ether_type = htons(ETHERTYPE_IPV6);
        six.ip6_plen = htons((uint16_t)payload);
        frame_append(frame, &link, sizeof(link));
        frame_append(frame, &six, sizeof(six));
        return add_words(add_words(0, &six.ip6_src, sizeof(six.ip6_src)), &six.ip6_dst, sizeof(six.ip6_dst));
}

/* Some firewalls drop a SYN that names no usual segment size. */
static Frame make_syn(const PortTrial *trial, const char *own, uint32_t sequence) {
        static const uint8_t option[] = {TCPOPT_MAXSEG, TCPOLEN_MAXSEG, 1400 >> 8, 1400 & 0xff};
        struct tcphdr tcp = {.source = htons((uint16_t)(FIRST_SOURCE_PORT + sequence % SOURCE_PORTS)),
                             .dest = htons(trial->port),
                             .seq = htonl(sequence),
                             .doff = (sizeof(tcp) + sizeof(option)) / 4,
                             .syn = 1,
                             .window = htons(UINT16_MAX)};
        const uint32_t length = sizeof(tcp) + sizeof(option);
        Frame frame = {0};
        const uint32_t sum = begin_frame(&frame, trial->address, own, length) + IPPROTO_TCP + length;

        tcp.check = checksum_of(add_words(add_words(sum, &tcp, sizeof(tcp)), option, sizeof(option)));
        frame_append(&frame, &tcp, sizeof(tcp));
        frame_append(&frame, option, sizeof(option));
        return frame;
}

static int let_arrive(const Frame *frame, unsigned link, Error *error) {
        const struct bpf_insn steps[] = {
                {.code = BPF_ALU64 | BPF_MOV, .dst_reg = BPF_REG_2, .imm = (int32_t)link},
                {.code = BPF_ALU64 | BPF_MOV, .dst_reg = BPF_REG_3, .imm = BPF_F_INGRESS},
                {.code = BPF_JMP | BPF_CALL, .imm = BPF_FUNC_clone_redirect},
                {.code = BPF_JMP | BPF_EXIT},
        };
        _cleanup_close_ int program = -1;
        union bpf_attr attributes;

        memset(&attributes, 0, sizeof(attributes));
        attributes.prog_type = BPF_PROG_TYPE_SCHED_CLS;
        attributes.insns = (uintptr_t)steps;
        attributes.insn_cnt = ARRAY_SIZE(steps);
        attributes.license = (uintptr_t)"";
        program = (int)syscall(SYS_bpf, BPF_PROG_LOAD, &attributes, sizeof(attributes));
        if (program < 0)
                return error_set_errno(error, -errno, "the kernel refuses a BPF program");
        memset(&attributes, 0, sizeof(attributes));
        attributes.test.prog_fd = (uint32_t)program;
        attributes.test.data_in = (uintptr_t)frame->bytes;
        attributes.test.data_size_in = (uint32_t)frame->length;
        if (syscall(SYS_bpf, BPF_PROG_TEST_RUN, &attributes, sizeof(attributes)) < 0)
                return error_set_errno(error, -errno, "the kernel does not run a BPF program");
        if (attributes.test.retval != 0)
                return error_set(error, -EIO, "the kernel does not take a packet from a BPF program");
        return 0;
}

static bool drops_broadcast_frames(const char *family, const char *link) {
        _cleanup_free_ char *path = str_printf("/proc/sys/net/%s/conf/%s/drop_unicast_in_l2_multicast", family, link);
        _cleanup_buffer_ Buffer value = BUFFER_INIT;

        return path && file_read(path, FILE_SMALL_MAX, &value, NULL) >= 0 && text_of(&value)[0] == '1';
}

/* Any socket answers these questions. Returns the link's index. */
static int check_link(int fd, const char *link, const char *family, Error *error) {
        struct ifreq question = {0};

        TEXT_COPY(question.ifr_name, link);
        if (ioctl(fd, SIOCGIFHWADDR, &question) < 0 || question.ifr_hwaddr.sa_family != ARPHRD_ETHER)
                return error_set(error, -EOPNOTSUPP, "%s is not an Ethernet link", link);
        if (drops_broadcast_frames(family, link) || drops_broadcast_frames(family, "all"))
                return error_set(error, -EOPNOTSUPP, "%s has the setting drop_unicast_in_l2_multicast", link);
        if (ioctl(fd, SIOCGIFINDEX, &question) < 0)
                return error_set_errno(error, -errno, "cannot look at %s", link);
        return question.ifr_ifindex;
}

/* Only IPv4's raw sockets show the IP header. That of our packets has no options. */
static uint32_t start_of_tcp(bool is_ipv6) {
        return is_ipv6 ? 0 : sizeof(struct iphdr);
}

/* Without its filter, the socket would get all TCP packets of a busy machine. Returns it, or a negative errno. */
static int open_ear(const Visiting *visiting, bool is_ipv6) {
        struct sock_filter steps[] = {
                BPF_STMT(BPF_LD | BPF_W | BPF_ABS, start_of_tcp(is_ipv6) + (uint32_t)offsetof(struct tcphdr, seq)),
                BPF_STMT(BPF_ALU | BPF_SUB | BPF_K, visiting->first),
                BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, (uint32_t)visiting->count, 1, 0),
                BPF_STMT(BPF_RET | BPF_K, PACKET_MAX),
                BPF_STMT(BPF_RET | BPF_K, 0),
        };
        const struct sock_fprog filter = {ARRAY_SIZE(steps), steps};
        _cleanup_close_ int fd =
                socket(is_ipv6 ? AF_INET6 : AF_INET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_TCP);

        if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) < 0)
                return -errno;
        (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){EAR_BYTES}, sizeof(int));
        return take_fd(fd);
}

static int send_visitor(Visiting *visiting, size_t at, Error *error) {
        PortTrial *trial = &visiting->trials[at];
        const bool is_ipv6 = strchr(trial->address, ':');
        char own[INET6_ADDRSTRLEN], link[LINK_NAME_MAX + 1];
        int *ear = &visiting->ears[is_ipv6].fd, index, r;
        Frame frame;

        if (!routes_find_source(trial->address, own) || link_find_way(trial->address, link) < 0 || !*link)
                return 0;
        if (str_equals(link, "lo")) {
                trial->result = PORT_OPEN;
                return 0;
        }
        if (*ear < 0)
                *ear = open_ear(visiting, is_ipv6);
        if (*ear < 0)
                return error_set_errno(error, *ear, "cannot open a raw socket");
        index = check_link(*ear, link, is_ipv6 ? "ipv6" : "ipv4", error);
        if (index < 0)
                return index;
        frame = make_syn(trial, own, visiting->first + (uint32_t)at);
        r = let_arrive(&frame, (unsigned)index, error);
        if (r < 0)
                return r;
        trial->result = PORT_SILENT;
        return 0;
}

static void hear_visitors(Visiting *visiting, bool is_ipv6) {
        const size_t start = start_of_tcp(is_ipv6);
        uint8_t bytes[PACKET_MAX];
        struct tcphdr tcp;
        ssize_t n;

        for (size_t i = 0; i < PORT_TRIALS_MAX; i++) {
                n = recv(visiting->ears[is_ipv6].fd, bytes, sizeof(bytes), 0);
                if (n < 0)
                        return;
                if ((size_t)n < start + sizeof(tcp))
                        continue;
                memcpy(&tcp, bytes + start, sizeof(tcp));
                if (tcp.syn && !tcp.ack && ntohl(tcp.seq) - visiting->first < visiting->count)
                        visiting->trials[ntohl(tcp.seq) - visiting->first].result = PORT_OPEN;
        }
}

static bool has_silent(const Visiting *visiting) {
        for (size_t i = 0; i < visiting->count; i++)
                if (visiting->trials[i].result == PORT_SILENT)
                        return true;
        return false;
}

int port_trials_visit(PortTrial *trials, size_t count, Error *error) {
        _cleanup_(visiting_deinit) Visiting visiting = {
                .trials = trials, .count = count, .ears = {{.fd = -1, .events = POLLIN}, {.fd = -1, .events = POLLIN}}};
        int result = 0;

        assert(count <= PORT_TRIALS_MAX);
        random_secret(&visiting.first, sizeof(visiting.first));
        for (size_t i = 0; i < count; i++)
                trials[i].result = PORT_UNTRIED;
        for (unsigned round = 0; round < VISITS; round++) {
                Usec end;

                for (size_t i = 0; i < count; i++) {
                        const bool is_due = round == 0 || trials[i].result == PORT_SILENT;
                        const int r = is_due ? send_visitor(&visiting, i, error) : 0;

                        if (r < 0)
                                result = r;
                }
                end = clock_monotonic() + VISIT_MSEC * USEC_PER_MSEC;
                while (has_silent(&visiting) && poll_until(visiting.ears, ARRAY_SIZE(visiting.ears), end)) {
                        hear_visitors(&visiting, false);
                        hear_visitors(&visiting, true);
                }
        }
        return result;
}
