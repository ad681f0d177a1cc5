/* Finds a container in the engine's files (docs/formats/containers.md), and talks to its shim as the engine would. */
#include "cli/containers/without-engine.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/json.h"
#include "containers/shim/engine-files.h"
#include "containers/shim/protocol.h"
#include "units/file/value.h"

enum {
        PING_SEC = 3,
        GRACE_SEC = 10, /* Docker's default */
        SIGNAL_TEXT_MAX = 32,
};

static bool addresses_own_engine(const ContainersGroup *group) {
        return !group->docker->endpoint_text || !*group->docker->endpoint_text ||
               str_equals(group->docker->endpoint_text, DOCKER_ENDPOINT_DEFAULT);
}

/* The engine's socket is asked by name: when it is missing, the group's requests go to Docker's. */
bool containers_must_stop_without_engine(ContainersGroup *group) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = ERROR_NONE;
        Url engine;
        const HttpCallSpec ping = {.url = &engine,
                                   .target = "/_ping",
                                   .connect_timeout = PING_SEC * USEC_PER_SEC,
                                   .head_timeout = PING_SEC * USEC_PER_SEC};

        if (!getenv("SERVICE_RESULT") || !addresses_own_engine(group) ||
            url_parse(DOCKER_ENDPOINT_DEFAULT, 0, &engine, &error) < 0)
                return false;
        return json_call(&group->docker->loop, group->docker->http, &ping, &answer, &error) < 0;
}

/* ---- finding the container ---- */

typedef struct Search {
        const char *name;
        json_t *record;
        int shim;
} Search;

static int take_if_named(void *userdata, const char *id, int folder, json_t *record) {
        Search *search = userdata;

        if (!str_equals(json_text(record, "Name"), search->name) && !str_equals(id, search->name))
                return 0;
        search->record = json_incref(record);
        search->shim = engine_files_connect(folder, 0);
        return 1;
}

/* Returns the connection to the container's shim, and its record. */
static int find_container(const char *name, json_t **ret_record) {
        Search search = {.name = name, .shim = -ENOENT};

        (void)engine_files_walk(take_if_named, &search);
        *ret_record = search.record;
        return search.shim;
}

/* ---- stopping it ---- */

static bool send_frame(int shim, ShimFrame type, const uint8_t *payload, uint32_t length) {
        uint8_t header[SHIM_FRAME_HEADER];

        shim_frame_header(header, (uint8_t)type, length);
        return send(shim, header, sizeof(header), MSG_NOSIGNAL) == (ssize_t)sizeof(header) &&
               (length == 0 || send(shim, payload, length, MSG_NOSIGNAL) == (ssize_t)length);
}

/* A shim that has ended takes no frame. What it has said before is still read, so the result does not matter. */
static void send_signal(int shim, int signal) {
        const uint8_t number[] = {0, 0, 0, (uint8_t)signal};

        (void)send_frame(shim, SHIM_SIGNAL, number, sizeof(number));
}

/* Returns 0 when the container has ended, -ETIMEDOUT, or another error if the shim has gone without saying so. */
static int await_end(int shim, Buffer *input, Usec deadline) {
        for (;;) {
                const Usec now = clock_monotonic();
                char bytes[256];
                Slice payload;
                uint8_t type;
                ssize_t n;

                while (shim_frame_next(input, &type, &payload) > 0) {
                        if (type == SHIM_EXITED || type == SHIM_FAILED)
                                return 0;
                        shim_frame_done(input, payload);
                }
                if (now >= deadline)
                        return -ETIMEDOUT;
                if (poll(&(struct pollfd){.fd = shim, .events = POLLIN}, 1,
                         (int)min_of((deadline - now) / USEC_PER_MSEC + 1, (Usec)INT_MAX)) <= 0)
                        continue;
                n = read(shim, bytes, sizeof(bytes));
                if (n <= 0 || buffer_append(input, bytes, (size_t)n) < 0)
                        return -ECONNRESET;
        }
}

/* Docker takes the names of signals in either case. */
static int choose_signal(const char *text) {
        char name[SIGNAL_TEXT_MAX] = "";
        int signal;

        for (size_t i = 0; text[i] && i < sizeof(name) - 1; i++)
                name[i] = (char)toupper((unsigned char)text[i]);
        return value_parse_signal(slice_from(name), &signal) < 0 ? SIGTERM : signal;
}

/* When the container is killed. A negative time means never, as in Docker. */
static Usec choose_deadline(const char *given, const json_t *config) {
        const json_t *own = json_object_get(config, "StopTimeout");
        long long seconds = json_is_integer(own) ? json_integer_value(own) : GRACE_SEC;

        if (given)
                seconds = strtoll(given, NULL, 10);
        return seconds < 0 || seconds > INT_MAX ? USEC_INFINITY : clock_monotonic() + (Usec)seconds * USEC_PER_SEC;
}

bool containers_stop_without_engine(const ContainersGroup *group, const char *name, const char *signal,
                                    const char *seconds) {
        json_auto_t *record = NULL;
        _cleanup_close_ int shim = addresses_own_engine(group) ? find_container(name, &record) : -EREMOTE;
        _cleanup_buffer_ Buffer input = BUFFER_INIT;
        const json_t *config = json_object_get(record, "Config");
        int r;

        if (shim < 0 || !send_frame(shim, SHIM_CONTROL, NULL, 0))
                return false;
        cli_complain(group->program, "the engine does not answer, so the container %s is stopped without it",
                     json_text(record, "Name"));
        send_signal(shim, choose_signal(signal ?: json_text(config, "StopSignal")));
        r = await_end(shim, &input, choose_deadline(seconds, config));
        if (r != -ETIMEDOUT)
                return r == 0;
        send_signal(shim, SIGKILL);
        return await_end(shim, &input, USEC_INFINITY) == 0;
}
