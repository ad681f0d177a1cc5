/* Asks through a raw socket, and asks those again that have not answered, so that one lost packet is not reported as silence. */
#include "containers/network/echo.h"

#include <assert.h>
#include <errno.h>
#include <netinet/ip.h>
#include <netinet/ip_icmp.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/random.h"

enum { ATTEMPTS = 4, ATTEMPT_MSEC = 250, ANSWERS_BYTES = 4 * 1024 * 1024, PACKET_MAX = 128 };
enum { SMALL = sizeof(struct iphdr) + sizeof(struct icmphdr) };

/* For those who answer only small requests. WireGuard pads to 16 bytes, so only such a size says exactly what passes. */
static const unsigned steps[] = {1408, 1376, 1344, 1280, 1216, 1200, 1120, 1008, 800, 576};

struct Echo {
        int fd;
        uv_poll_t poll;
        uv_timer_t timer;
        size_t open; /* handles */
        uint16_t id;
        unsigned attempts;
        uint32_t *addresses; /* the position of each is its sequence number */
        EchoResult *results;
        unsigned full_size;
        char *request; /* of that size; zeroed but for its header */
        size_t n_addresses, n_fitting;
        EchoDone done;
        void *userdata;
};

static Echo *echo_free(Echo *echo) {
        cleanup_close(&echo->fd);
        free(echo->addresses);
        free(echo->results);
        free(echo->request);
        free(echo);
        return NULL;
}

CLEANUP_DEFINE(Echo, echo_free)

static void on_closed(uv_handle_t *handle) {
        Echo *echo = handle->data;

        if (--echo->open == 0)
                echo_free(echo);
}

void echo_cancel(Echo *echo) {
        uv_close((uv_handle_t *)&echo->poll, on_closed);
        uv_close((uv_handle_t *)&echo->timer, on_closed);
}

static void finish(Echo *echo) {
        echo_cancel(echo);
        for (size_t i = 0; i < echo->n_addresses; i++)
                if (echo->results[i].largest == echo->full_size)
                        echo->results[i].largest = 0;
        echo->done(echo->userdata, echo->results);
}

static void send_request(const Echo *echo, size_t at, unsigned size) {
        const struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(echo->addresses[at])};
        struct icmphdr request = {.type = ICMP_ECHO,
                                  .un.echo = {.id = htons(echo->id), .sequence = htons((uint16_t)at)}};
        uint32_t sum = (ICMP_ECHO << 8) + echo->id + (uint32_t)at; /* RFC 1071 */

        while (sum > UINT16_MAX)
                sum = (sum & UINT16_MAX) + (sum >> 16);
        request.checksum = htons((uint16_t)~sum);
        memcpy(echo->request, &request, sizeof(request));
        (void)sendto(echo->fd, echo->request, size - sizeof(struct iphdr), 0, (const struct sockaddr *)&to, sizeof(to));
}

static void on_time(uv_timer_t *timer) {
        Echo *echo = timer->data;

        if (echo->attempts++ == ATTEMPTS || echo->n_addresses == 0) {
                finish(echo);
                return;
        }
        for (size_t i = 0; i < echo->n_addresses; i++) {
                const EchoResult *result = &echo->results[i];

                if (!result->has_answered)
                        send_request(echo, i, SMALL);
                if (result->largest < echo->full_size)
                        send_request(echo, i, echo->full_size);
                for (size_t k = 0; result->has_answered && k < ARRAY_SIZE(steps); k++)
                        if (steps[k] > result->largest && steps[k] < echo->full_size)
                                send_request(echo, i, steps[k]);
        }
}

static void take_packet(Echo *echo, const char *bytes, size_t length) {
        struct icmphdr answer;
        struct iphdr header;
        unsigned size;
        size_t at;

        if (length < sizeof(header))
                return;
        memcpy(&header, bytes, sizeof(header));
        if (length < (size_t)header.ihl * 4 + sizeof(answer))
                return;
        memcpy(&answer, bytes + (size_t)header.ihl * 4, sizeof(answer));
        at = ntohs(answer.un.echo.sequence);
        if (answer.type != ICMP_ECHOREPLY || ntohs(answer.un.echo.id) != echo->id || at >= echo->n_addresses ||
            ntohl(header.saddr) != echo->addresses[at])
                return;
        echo->results[at].has_answered = true;
        size = ntohs(header.tot_len);
        if (size <= SMALL || size > echo->full_size || size <= echo->results[at].largest)
                return;
        echo->results[at].largest = size;
        echo->n_fitting += size == echo->full_size;
}

static void on_readable(uv_poll_t *poll, int status, int events) {
        Echo *echo = poll->data;
        char bytes[PACKET_MAX];
        ssize_t n;

        (void)status;
        (void)events;
        for (size_t i = 0; i <= echo->n_addresses && (n = recv(echo->fd, bytes, sizeof(bytes), 0)) >= 0; i++)
                take_packet(echo, bytes, (size_t)n);
        if (echo->n_fitting == echo->n_addresses)
                finish(echo);
}

int echo_start(uv_loop_t *loop, const uint32_t *addresses, size_t n_addresses, unsigned full_size, EchoDone done,
               void *userdata, Echo **ret, Error *error) {
        _cleanup_(echo_freep) Echo *echo = calloc(1, sizeof(*echo));
        int r;

        assert(full_size > SMALL);
        if (!echo)
                return -ENOMEM;
        echo->fd = socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_ICMP);
        if (echo->fd < 0)
                return error_set_errno(error, -errno, "cannot open a socket for echo requests");
        (void)setsockopt(echo->fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){ANSWERS_BYTES}, sizeof(int));
        (void)setsockopt(echo->fd, SOL_SOCKET, SO_SNDBUFFORCE, &(int){ANSWERS_BYTES}, sizeof(int));
        echo->addresses = calloc(n_addresses + 1, sizeof(*addresses));
        echo->results = calloc(n_addresses + 1, sizeof(*echo->results));
        echo->request = calloc(full_size, 1);
        if (!echo->addresses || !echo->results || !echo->request)
                return -ENOMEM;
        r = uv_poll_init(loop, &echo->poll, echo->fd);
        if (r < 0)
                return error_set_errno(error, r, "cannot wait for answers to echo requests");
        memcpy(echo->addresses, addresses, n_addresses * sizeof(*addresses));
        random_secret(&echo->id, sizeof(echo->id));
        echo->n_addresses = n_addresses;
        echo->full_size = full_size;
        echo->done = done;
        echo->userdata = userdata;
        echo->open = 2;
        (void)uv_timer_init(loop, &echo->timer);
        echo->poll.data = echo->timer.data = echo;
        (void)uv_poll_start(&echo->poll, UV_READABLE, on_readable);
        (void)uv_timer_start(&echo->timer, on_time, 0, ATTEMPT_MSEC);
        *ret = take_ptr(echo);
        return 0;
}
