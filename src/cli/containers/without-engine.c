/* Finds a container in the engine's files (docs/formats/containers.md), and talks to its shim as the engine would. */
#include "cli/containers/without-engine.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/json.h"
#include "base/volume-files.h"
#include "containers/shim/protocol.h"
#include "unitfile/value.h"

enum {
        PING_SEC = 3,
        GRACE_SEC = 10, /* Docker's default */
        SIGNAL_TEXT_MAX = 32,
};

CLEANUP_DEFINE(DIR, closedir)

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

/* The containers lie beside the volumes, wherever the engine's settings have put both. */
static DIR *open_containers(void) {
        _cleanup_free_ char *path = NULL;
        char volumes[PATH_MAX] = "";

        if (readlink(ENGINE_RUN_DIR "/" VOLUMES_LINK, volumes, sizeof(volumes) - 1) < 0 || volumes[0] != '/')
                return NULL;
        *strrchr(volumes, '/') = '\0';
        path = str_printf("%s/containers", volumes);
        return path ? opendir(path) : NULL;
}

/* Returns the connection, or a negative errno if the container does not run. */
static int connect_to_shim(int folder) {
        _cleanup_close_ int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        struct sockaddr_un address = {.sun_family = AF_UNIX};

        /* The real path is too long for an address. */
        (void)snprintf(address.sun_path, sizeof(address.sun_path), "/proc/self/fd/%d/" SHIM_SOCKET, folder);
        if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0)
                return -errno;
        return take_fd(fd);
}

/* Returns the connection to the container's shim, and its record. */
static int find_container(const char *name, json_t **ret_record) {
        _cleanup_(closedirp) DIR *containers = open_containers();
        const struct dirent *entry;

        while (containers && (entry = readdir(containers))) {
                _cleanup_close_ int folder = openat(dirfd(containers), entry->d_name, O_PATH | O_DIRECTORY | O_CLOEXEC);
                _cleanup_close_ int file = folder < 0 ? -1 : openat(folder, "config.json", O_RDONLY | O_CLOEXEC);
                json_auto_t *record = file < 0 ? NULL : json_loadfd(file, JSON_ALLOW_NUL, NULL);

                if (!record || (!str_equals(json_text(record, "Name"), name) && !str_equals(entry->d_name, name)))
                        continue;
                *ret_record = take_ptr(record);
                return connect_to_shim(folder);
        }
        return -ENOENT;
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
