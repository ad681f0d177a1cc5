/*
 * Asks, without waiting, whether HAProxy answers and whether VRRP arrives. In VRRP only the holder sends, so a blocked
 * way between two other machines would show only when it is needed. Hence all machines send probes all the time.
 */
#include <sys/socket.h>

#include "base/json.h"
#include "fleet/entrance/address.h"
#include "fleet/entrance/task.h"
#include "net/address.h"
#include "os/unix-socket.h"

enum { PROTOCOL_VRRP = 112, PACKETS_MAX = 1024, PACKET_HEAD = 64, SILENCE_SECONDS = 10 };

static void close_socket(int *fd) {
        cleanup_close(fd);
        *fd = -1;
}

void address_probes_forget_vrrp(AddressProbes *probes) {
        close_socket(&probes->vrrp);
        json_decref(take_ptr(probes->heard));
}

void address_probes_reset(AddressProbes *probes) {
        close_socket(&probes->haproxy);
        address_probes_forget_vrrp(probes);
}

bool address_probe_haproxy(AddressProbes *probes) {
        static const char question[] = "show version\n";
        char answer[128];
        const bool has_answered = probes->haproxy >= 0 && read(probes->haproxy, answer, sizeof(answer)) > 0;

        close_socket(&probes->haproxy);
        probes->haproxy = unix_socket_connect(ENTRANCE_STATS_SOCKET);
        if (probes->haproxy >= 0)
                (void)send(probes->haproxy, question, strlen(question), MSG_NOSIGNAL);
        return has_answered;
}

static int open_vrrp(const KeepalivedSite *site) {
        struct sockaddr_storage own;
        _cleanup_close_ int fd = -1;

        if (address_parse(site->own, 0, &own) < 0)
                return -1;
        fd = socket(own.ss_family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, PROTOCOL_VRRP);
        /* keepalived, too, hears only what comes over this link. */
        if (fd < 0 || !*site->link ||
            setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, site->link, (socklen_t)strlen(site->link)) < 0 ||
            bind(fd, (struct sockaddr *)&own, sizeof(own)) < 0)
                return -1;
        return take_fd(fd);
}

/* With IPv4, a raw socket also gets the IP header. */
static void note_holder(AddressProbes *probes, Slice packet, int family, Usec now) {
        const size_t header = family == AF_INET && packet.length > 0 ? (size_t)(packet.data[0] & 0xf) * 4 : 0;
        unsigned router;

        if (packet.length < header)
                return;
        router = address_priority_find_best_router((Slice){packet.data + header, packet.length - header});
        if (router > ADDRESS_PROBE_ROUTER && router <= ADDRESS_PROBE_ROUTER + ADDRESSES_MAX)
                probes->well_held[router - ADDRESS_PROBE_ROUTER - 1] = now;
}

bool address_probes_know_holder(const AddressProbes *probes, const EntranceAddress *address, Usec now) {
        const Usec heard = probes->well_held[address->router - ADDRESS_PROBE_ROUTER - 1];

        return heard > 0 && now <= heard + SILENCE_SECONDS * USEC_PER_SEC;
}

static void hear(AddressProbes *probes, const json_t *peers, Usec now) {
        for (unsigned i = 0; i < PACKETS_MAX; i++) {
                struct sockaddr_storage from = {0};
                char text[INET6_ADDRSTRLEN] = "", head[PACKET_HEAD];
                const ssize_t length = recvfrom(probes->vrrp, head, sizeof(head), 0, (struct sockaddr *)&from,
                                                &(socklen_t){sizeof(from)});
                const json_t *peer;
                const char *id;

                if (length < 0)
                        return;
                (void)uv_ip_name((struct sockaddr *)&from, text, sizeof(text));
                json_object_foreach ((json_t *)peers, id, peer) {
                        if (!str_equals(json_as_text(peer), text))
                                continue;
                        (void)json_object_set_new(probes->heard, id, json_integer((json_int_t)now));
                        note_holder(probes, (Slice){head, (size_t)length}, from.ss_family, now);
                }
        }
}

json_t *address_probe_vrrp(AddressProbes *probes, const KeepalivedSite *site, Usec now) {
        /* The header of an advertisement (RFC 5798, 5.1), for a router that keepalived does not have, and so ignores. */
        static const uint8_t probe[] = {0x31, ADDRESS_PROBE_ROUTER, 1, 0, 0, 100, 0, 0};
        json_t *unheard = json_array();
        const json_t *peer;
        const char *id;
        const int next = open_vrrp(site); /* a new socket each time, since the link may have been made anew */

        if (!probes->heard)
                probes->heard = json_object();
        if (probes->vrrp >= 0)
                hear(probes, site->peers, now);
        close_socket(&probes->vrrp);
        probes->vrrp = next;
        json_object_foreach ((json_t *)site->peers, id, peer) {
                const Usec heard = json_amount(probes->heard, id);
                struct sockaddr_storage to;

                if (next >= 0 && address_parse(json_as_text(peer), 0, &to) == 0)
                        (void)sendto(next, probe, sizeof(probe), 0, (struct sockaddr *)&to, sizeof(to));
                if (heard == 0 || now > heard + SILENCE_SECONDS * USEC_PER_SEC)
                        (void)json_array_append_new(unheard, json_string(id));
        }
        return unheard;
}
