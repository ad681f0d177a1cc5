/* A packet has the same form in the child's socket and in the queue. */
#include "cli/gate/service/relay.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>

#include "base/log.h"
#include "cli/gate/service/gate.h"

enum {
        TEXT_MAX = 4096,
        QUEUE_MAX = 4 << 20,      /* bytes */
        JOURNAL_LINES_MAX = 5000, /* at journald's own limit the line with the result would be lost */
};

typedef struct Packet {
        uint16_t stream, length;
        char text[TEXT_MAX];
} Packet;

#define HEAD offsetof(Packet, text)

void relay_deinit(Relay *relay) {
        buffer_deinit(&relay->queue);
}

/* ---- the child's side ---- */

typedef struct Outlet {
        int socket;
        RelayStream stream;
} Outlet;

static ssize_t send_text(void *cookie, const char *text, size_t length) {
        const Outlet *outlet = cookie;
        Packet packet = {.stream = (uint16_t)outlet->stream};

        for (size_t done = 0; done < length; done += packet.length) {
                packet.length = (uint16_t)min_of(length - done, sizeof(packet.text));
                memcpy(packet.text, text + done, packet.length);
                if (TEMP_FAILURE_RETRY(send(outlet->socket, &packet, HEAD + packet.length, MSG_NOSIGNAL)) < 0)
                        return (ssize_t)done;
        }
        return (ssize_t)length;
}

int relay_redirect(int socket) {
        static Outlet outlets[RELAY_STREAMS];
        FILE **const files[RELAY_STREAMS] = {&stdout, &stderr};

        for (RelayStream stream = 0; stream < RELAY_STREAMS; stream++) {
                FILE *file = fopencookie(&outlets[stream], "w", (cookie_io_functions_t){.write = send_text});

                if (!file || setvbuf(file, NULL, _IOLBF, 0) != 0)
                        return -ENOMEM;
                outlets[stream] = (Outlet){socket, stream};
                *files[stream] = file;
        }
        return 0;
}

/* ---- the service's side ---- */

static void log_lines(Relay *relay, Slice text) {
        Slice line;

        while (relay->logged < JOURNAL_LINES_MAX && slice_split(&text, '\n', &line)) {
                if (line.length == 0)
                        continue;
                log_info("%s: %.*s", relay->name, (int)line.length, line.data);
                if (++relay->logged == JOURNAL_LINES_MAX)
                        log_info("%s: the journal leaves out the rest of the output", relay->name);
        }
}

static bool is_full(const Relay *relay) {
        return buffer_length(&relay->queue) >= QUEUE_MAX;
}

static RelayEvent take_packet(Relay *relay, int from) {
        Packet packet;
        const ssize_t length = recv(from, &packet, sizeof(packet), 0);

        if (length < (ssize_t)HEAD || packet.stream >= RELAY_STREAMS || (size_t)length != HEAD + packet.length)
                return RELAY_ENDED;
        if (relay->name)
                log_lines(relay, (Slice){packet.text, packet.length});
        if ((relay->name && is_full(relay)) || buffer_append(&relay->queue, &packet, (size_t)length) < 0)
                relay->dropped += packet.length;
        return RELAY_GOES_ON;
}

/* Writes until the client takes no more. Returns the descriptor that is full then, or -1 if the queue is empty. */
static int send_queue(Relay *relay) {
        while (buffer_length(&relay->queue) > 0) {
                const char *first = buffer_data(&relay->queue);
                Packet packet;
                ssize_t length;

                memcpy(&packet, first, HEAD);
                length = write(relay->client[packet.stream], first + HEAD + relay->sent, packet.length - relay->sent);
                if (length < 0 && errno == EAGAIN)
                        return relay->client[packet.stream];
                relay->sent = length < 0 ? packet.length : relay->sent + (size_t)length;
                if (relay->sent == packet.length) {
                        buffer_consume(&relay->queue, HEAD + packet.length);
                        relay->sent = 0;
                }
        }
        return -1;
}

RelayEvent relay_turn(Relay *relay, int from, int msec) {
        enum { CHILD, ROOM, OUTPUT, SHELL };
        struct pollfd waits[] = {
                [CHILD] = {.fd = from, .events = POLLIN},
                [ROOM] = {.fd = send_queue(relay), .events = POLLOUT},
                [OUTPUT] = {.fd = relay->name ? -1 : relay->client[RELAY_OUTPUT]},
                [SHELL] = {.fd = relay->name ? -1 : relay->shell},
        };

        if (from < 0 && waits[ROOM].fd < 0)
                return RELAY_ENDED;
        if (!relay->name && is_full(relay))
                waits[CHILD].fd = -1;
        if (poll(waits, ARRAY_SIZE(waits), msec) <= 0)
                return RELAY_GOES_ON;
        if (waits[OUTPUT].revents || waits[SHELL].revents)
                return RELAY_CLIENT_GONE;
        return waits[CHILD].revents ? take_packet(relay, from) : RELAY_GOES_ON;
}

void relay_print(Relay *relay, const char *text) {
        Packet packet = {.stream = RELAY_OUTPUT, .length = (uint16_t)min_of(strlen(text), sizeof(packet.text))};

        memcpy(packet.text, text, packet.length);
        (void)buffer_append(&relay->queue, &packet, HEAD + packet.length);
}

void relay_complain(Relay *relay, const char *format, ...) {
        Packet packet = {.stream = RELAY_ERRORS};
        char text[ERROR_TEXT_MAX];
        va_list arguments;

        va_start(arguments, format);
        (void)vsnprintf(text, sizeof(text), format, arguments);
        va_end(arguments);
        packet.length = (uint16_t)snprintf(packet.text, sizeof(packet.text), GATE_PROGRAM ": %s\n", text);
        if (relay->name)
                log_info("%s: %s", relay->name, text);
        (void)buffer_append(&relay->queue, &packet, HEAD + packet.length);
}
