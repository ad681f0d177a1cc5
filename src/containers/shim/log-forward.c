#include "containers/shim/log-forward.h"

#include <ctype.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netdb.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>

#include "base/log.h"
#include "base/options.h"
#include "base/time-text.h"

#define PAUSE (5 * USEC_PER_SEC) /* after a failure: a stuck receiver must not cost each line WAIT_SEC */

enum { WAIT_SEC = 1, SEVERITY_ERROR = 3, SEVERITY_INFO = 6 };

int log_forward_init(LogForward *forward, int directory, Error *error) {
        const Option options[] = {
                {.name = "format", .type = OPTION_STRING, .target = &forward->format},
                {.name = "path", .type = OPTION_STRING, .target = &forward->path},
                {.name = "host", .type = OPTION_STRING, .target = &forward->host},
                {.name = "port", .type = OPTION_STRING, .target = &forward->port},
                {.name = "tag", .type = OPTION_STRING, .target = &forward->tag},
                {.name = "facility", .type = OPTION_U64, .target = &forward->facility},
                {.name = "stream", .type = OPTION_SWITCH, .target = &forward->is_stream},
                {.name = "never-waits", .type = OPTION_SWITCH, .target = &forward->never_waits},
                {.name = "field", .type = OPTION_LIST, .target = &forward->fields},
                {.name = "attribute", .type = OPTION_LIST, .target = &forward->attributes},
                {0},
        };
        _cleanup_close_ int fd = openat(directory, LOG_SETTINGS_FILE, O_RDONLY | O_CLOEXEC);
        _cleanup_free_ char *text = fd < 0 ? NULL : malloc(LOG_SETTINGS_MAX + 1);
        const ssize_t length = text ? read(fd, text, LOG_SETTINGS_MAX) : -1;
        int r = 0;

        *forward = (LogForward){.fd = -1};
        if (length < 0)
                return errno == ENOENT ? 0 : error_set_errno(error, -errno, "cannot read " LOG_SETTINGS_FILE);
        text[length] = '\0';
        for (char *next = text; r >= 0 && next < text + length;) {
                char *value = next;
                const char *name;

                next += strlen(next) + 1;
                name = strsep(&value, "=");
                r = options_set(options, name, value ?: "", error);
        }
        return r;
}

void log_forward_deinit(LogForward *forward) {
        char *texts[] = {forward->format, forward->path, forward->host, forward->port, forward->tag};

        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                free(texts[i]);
        string_list_deinit(&forward->fields);
        string_list_deinit(&forward->attributes);
        if (forward->fd >= 0)
                (void)close(forward->fd);
        *forward = (LogForward){.fd = -1};
}

/* ---- messages ---- */

/* A value with a line end goes in the form with a length, so that it cannot add fields of its own. */
static void add_field(Buffer *to, Slice name, Slice value) {
        const uint64_t length = htole64(value.length);

        for (size_t i = 0; i < name.length; i++)
                (void)buffer_append_byte(to, isalnum((uint8_t)name.data[i]) ? (char)toupper(name.data[i]) : '_');
        if (memchr(value.data, '\n', value.length)) {
                (void)buffer_append_byte(to, '\n');
                (void)buffer_append(to, &length, sizeof(length));
        } else {
                (void)buffer_append_byte(to, '=');
        }
        (void)buffer_append(to, value.data, value.length);
        (void)buffer_append_byte(to, '\n');
}

static void add_fields(Buffer *to, const StringList *pairs) {
        for (size_t i = 0; i < pairs->length; i++) {
                Slice value = slice_from(pairs->items[i]), name;

                if (slice_split(&value, '=', &name) && value.data)
                        add_field(to, name, value);
        }
}

static void format_syslog(const LogForward *forward, unsigned severity, Slice line, WallUsec now, Buffer *to) {
        const time_t seconds = (time_t)(now / (WallUsec)USEC_PER_SEC);
        const char *tag = forward->tag ?: "-";
        char host[HOST_NAME_MAX + 1] = "-";

        (void)gethostname(host, HOST_NAME_MAX);
        (void)buffer_printf(to, "<%u>", (unsigned)forward->facility * 8 + severity);
        if (str_starts_with(forward->format, "rfc5424")) {
                (void)buffer_printf(to, "1 %s", time_text_utc(seconds, "%FT%T").text);
                if (str_ends_with(forward->format, "micro"))
                        (void)buffer_printf(to, ".%06lld", (long long)(now % (WallUsec)USEC_PER_SEC));
                (void)buffer_printf(to, "Z %s %s %d %s - ", host, tag, (int)getpid(), tag);
        } else {
                (void)buffer_append_string(to, time_text_local(seconds, "%b %e %T ").text);
                if (str_equals(forward->format, "rfc3164"))
                        (void)buffer_printf(to, "%s ", host);
                (void)buffer_printf(to, "%s[%d]: ", tag, (int)getpid());
        }
        /* some servers take NUL for the end of a message, and what follows for a new header */
        for (size_t i = 0; i < line.length; i++)
                (void)buffer_append_byte(to, line.data[i] ?: ' ');
        (void)buffer_append_byte(to, '\n');
}

/* ---- the receiver ---- */

static int connect_to(const struct sockaddr *address, socklen_t length, int type) {
        _cleanup_close_ int fd = socket(address->sa_family, type | SOCK_CLOEXEC, 0);
        const struct timeval limit = {.tv_sec = WAIT_SEC};

        if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) < 0 ||
            connect(fd, address, length) < 0)
                return -errno;
        return take_fd(fd);
}

static int open_receiver(const LogForward *forward) {
        const struct addrinfo hints = {.ai_socktype = forward->is_stream ? SOCK_STREAM : SOCK_DGRAM};
        struct sockaddr_un local = {.sun_family = AF_UNIX};
        struct addrinfo *found;
        int fd = -EHOSTUNREACH;

        if (forward->path) {
                (void)snprintf(local.sun_path, sizeof(local.sun_path), "%s", forward->path);
                fd = connect_to((struct sockaddr *)&local, sizeof(local), SOCK_DGRAM);
                return fd == -EPROTOTYPE ? connect_to((struct sockaddr *)&local, sizeof(local), SOCK_STREAM) : fd;
        }
        if (getaddrinfo(forward->host, forward->port, &hints, &found) != 0)
                return fd;
        for (const struct addrinfo *one = found; one && fd < 0; one = one->ai_next)
                fd = connect_to(one->ai_addr, one->ai_addrlen, one->ai_socktype);
        freeaddrinfo(found);
        return fd;
}

static int deliver(LogForward *forward, Slice message) {
        int r = forward->fd >= 0 ? forward->fd : open_receiver(forward);
        ssize_t n;

        if (r < 0)
                return r;
        forward->fd = r;
        n = send(forward->fd, message.data, message.length, MSG_NOSIGNAL | (forward->never_waits ? MSG_DONTWAIT : 0));
        if (n == (ssize_t)message.length || (n < 0 && errno == EAGAIN && forward->never_waits))
                return 0;
        r = n < 0 ? -errno : -EAGAIN;
        (void)close(take_fd(forward->fd));
        return r;
}

void log_forward_send(LogForward *forward, unsigned stream, Slice line, WallUsec now) {
        const unsigned severity = stream == 0 ? SEVERITY_INFO : SEVERITY_ERROR;
        const bool whole = line.length > 0 && line.data[line.length - 1] == '\n', was_connected = forward->fd >= 0;
        _cleanup_buffer_ Buffer message = BUFFER_INIT;
        int r;

        if (!forward->format || clock_monotonic() < forward->next_attempt)
                return;
        line.length -= whole;
        if (str_equals(forward->format, "journald")) {
                add_field(&message, slice_from("MESSAGE"), line);
                (void)buffer_printf(&message, "PRIORITY=%u\n%s", severity,
                                    whole ? "" : "CONTAINER_PARTIAL_MESSAGE=true\n");
                add_fields(&message, &forward->fields);
                add_fields(&message, &forward->attributes);
        } else {
                format_syslog(forward, severity, line, now, &message);
        }
        if (buffer_failed(&message))
                return;
        r = deliver(forward, buffer_slice(&message));
        if (r < 0 && r != -EAGAIN && was_connected)
                r = deliver(forward, buffer_slice(&message)); /* the receiver was restarted */
        if (r >= 0)
                return;
        forward->next_attempt = clock_monotonic() + PAUSE;
        if (!forward->has_warned)
                log_warning("cannot send the log of %s to %s: %s; \"docker logs\" has the lines", forward->tag,
                            forward->path ?: forward->host, strerror(-r));
        forward->has_warned = true;
}
