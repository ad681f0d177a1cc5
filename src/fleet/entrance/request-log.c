/* The log has the format of a container's, so that fleet/api/log-answer.c serves it as a part of the unit's log. */
#include "fleet/entrance/request-log.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "base/json.h"
#include "base/text.h"
#include "containers/shim/log-file.h"
#include "containers/shim/protocol.h"
#include "fleet/disk/state-disk.h"
#include "fleet/entrance/rules/faults.h"
#include "fleet/entrance/rules/haproxy.h"
#include "fleet/entrance/task.h"
#include "os/file.h"

#define JAIL ENTRANCE_HOME "/" HAPROXY_JAIL
#define PERIOD (5 * USEC_PER_SEC)

enum { PART_BYTES = 4 << 20, PARTS = 4, PIECE_BYTES = 65536 };
enum { ERRORS_MAX = 500, REQUESTS_MAX = 5000 }; /* lines of one route in a period, so that its flood hides no other */

/* During a reload, two workers are connected for a moment. */
typedef enum Slot { SLOT_LISTENER, SLOT_LATE, SLOT_WORKER, SLOT_OTHER_WORKER, SLOTS } Slot;

typedef struct Source {
        uv_poll_t poll;
        RequestLog *request_log;
        Slot slot;
        int fd;
        size_t length; /* of a line's beginning in `text` */
        char text[PIECE_BYTES];
} Source;

struct RequestLog {
        const EntranceConfig *config;
        Source *sources[SLOTS];
        Slot newest; /* of the two workers */
        LogFile file;
        json_t *routes; /* by their backends' names, and by their hosts. NULL: not made yet */
        Usec period_end;
        json_t *errors, *requests; /* the number of each backend's lines in this period */
        uint64_t dropped;
        EntranceFaults faults;
        json_t *findings;
        Usec judge_at;
};

/* ---- records ---- */

static const json_t *find_route(RequestLog *request_log, const char *name) {
        json_t *route;
        size_t i;

        if (!request_log->routes && (request_log->routes = json_object()))
                json_array_foreach (request_log->config->routes(request_log->config->userdata), i, route) {
                        _cleanup_free_ char *backend = haproxy_backend_name(route);

                        (void)json_object_set(request_log->routes, backend, route);
                        (void)json_object_set(request_log->routes, json_text(route, "host"), route);
                }
        return json_object_get(request_log->routes, name);
}

/* A request that could not be read has no backend, and only the name from its handshake. */
static bool is_for_published_name(RequestLog *request_log, const EntranceRecord *record) {
        _cleanup_free_ char *wildcard = str_printf("*%s", record->host + strcspn(record->host, "."));

        return *record->server || find_route(request_log, record->backend) || find_route(request_log, record->host) ||
               find_route(request_log, wildcard);
}

static void end_period(RequestLog *request_log, Usec now) {
        char line[128];

        (void)snprintf(line, sizeof(line), "%ju lines are missing here, because they were too many at once\n",
                       (uintmax_t)request_log->dropped);
        if (request_log->dropped > 0 && state_disk_check(NULL) == 0) {
                (void)log_file_write(&request_log->file, 1, slice_from(line), clock_wall());
                request_log->dropped = 0;
        }
        (void)json_object_clear(request_log->errors);
        (void)json_object_clear(request_log->requests);
        request_log->period_end = now + PERIOD;
}

static void drop(RequestLog *request_log, uint64_t count) {
        if (request_log->dropped == 0)
                request_log->config->wake(request_log->config->userdata);
        request_log->dropped += count;
}

static bool has_room(json_t *counts, const char *backend, json_int_t most) {
        const json_int_t count = json_int(counts, backend);

        return count < most && json_object_set_new(counts, backend, json_integer(count + 1)) == 0;
}

static void take_line(RequestLog *request_log, char *line, Usec now) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        EntranceRecord record;
        const json_t *route;
        const char *reason;
        char *rest;
        const uint64_t count = strtoull(line, &rest, 10);

        if (now >= request_log->period_end)
                end_period(request_log, now);
        if (str_starts_with(rest, " event")) /* "12 events dropped": the ring was full */
                drop(request_log, count);
        if (!entrance_record_parse(line, &record) || entrance_record_is_first_pass(&record))
                return;
        route = find_route(request_log, record.backend);
        reason = is_for_published_name(request_log, &record) ? entrance_record_reason(&record) : NULL;
        if (entrance_faults_add(&request_log->faults, &record, route, now)) {
                request_log->judge_at = 0;
                request_log->config->wake(request_log->config->userdata);
        }
        if (!reason && !record.logs_access)
                return;
        if (state_disk_check(NULL) < 0 || !has_room(reason ? request_log->errors : request_log->requests,
                                                    record.backend, reason ? ERRORS_MAX : REQUESTS_MAX)) {
                drop(request_log, 1);
                return;
        }
        entrance_record_format(&record, route, reason, &text);
        /* The file counts what it cannot take, and its readers say so. */
        (void)log_file_write(&request_log->file, reason != NULL, buffer_slice(&text), (WallUsec)record.time);
}

/* ---- sockets ---- */

static void on_closed(uv_handle_t *handle) {
        free(handle->data);
}

static void close_source(RequestLog *request_log, Slot slot) {
        Source *source = take_ptr(request_log->sources[slot]);

        if (!source)
                return;
        uv_close((uv_handle_t *)&source->poll, on_closed);
        cleanup_close(&source->fd);
}

/* Takes `fd`. */
static int add_source(RequestLog *request_log, Slot slot, int fd, uv_poll_cb on_ready) {
        Source *source = calloc(1, sizeof(*source));

        if (!source || uv_poll_init(request_log->config->loop, &source->poll, fd) < 0) {
                free(source);
                cleanup_close(&fd);
                return -ENOMEM;
        }
        close_source(request_log, slot);
        source->poll.data = request_log->sources[slot] = source;
        source->request_log = request_log;
        source->slot = slot;
        source->fd = fd;
        return uv_poll_start(&source->poll, UV_READABLE, on_ready);
}

static void on_readable(uv_poll_t *poll, int status, _unused_ int events) {
        Source *source = poll->data;
        const ssize_t got = read(source->fd, source->text + source->length, sizeof(source->text) - source->length);
        const Usec now = clock_monotonic();
        char *line = source->text, *end;

        source->length += (size_t)max_of(got, (ssize_t)0);
        for (; (end = memchr(line, '\n', source->length)); line = end + 1) {
                *end = '\0';
                source->length -= (size_t)(end + 1 - line);
                take_line(source->request_log, line, now);
        }
        memmove(source->text, line, source->length);
        if (status < 0 || got == 0)
                close_source(source->request_log, source->slot);
}

static void on_connection(uv_poll_t *poll, _unused_ int status, _unused_ int events) {
        const Source *listener = poll->data;
        RequestLog *request_log = listener->request_log;
        const int fd = accept4(listener->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

        if (fd < 0)
                return;
        request_log->newest = request_log->newest == SLOT_WORKER ? SLOT_OTHER_WORKER : SLOT_WORKER;
        (void)add_source(request_log, request_log->newest, fd, on_readable); /* HAProxy connects again */
}

/* The kernel throws away the datagrams of the current worker, whose records come from its ring. */
static int open_socket(RequestLog *request_log, Slot slot, const char *path, Error *error) {
        static struct sock_filter only_late[] = {BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 0),
                                                 BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ENTRANCE_RECORD_LATE, 0, 1),
                                                 BPF_STMT(BPF_RET | BPF_K, UINT32_MAX), BPF_STMT(BPF_RET | BPF_K, 0)};
        const struct sock_fprog filter = {ARRAY_SIZE(only_late), only_late};
        _cleanup_close_ int fd = socket(AF_UNIX, (slot == SLOT_LATE ? SOCK_DGRAM : SOCK_STREAM) | SOCK_CLOEXEC, 0);
        struct sockaddr_un address = {.sun_family = AF_UNIX};

        TEXT_COPY(address.sun_path, path);
        (void)unlink(path);
        if (fd < 0 ||
            (slot == SLOT_LATE && setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) < 0) ||
            bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 ||
            fchmodat(AT_FDCWD, path, 0666, AT_SYMLINK_NOFOLLOW) < 0 || (slot == SLOT_LISTENER && listen(fd, SLOTS) < 0))
                return error_set_errno(error, -errno, "cannot make %s", path);
        return add_source(request_log, slot, take_fd(fd), slot == SLOT_LATE ? on_readable : on_connection);
}

bool request_log_is_reachable(void) {
        return access(JAIL "/" ENTRANCE_LOG_SOCKET, F_OK) == 0 && access(JAIL "/" ENTRANCE_LATE_SOCKET, F_OK) == 0;
}

/* ---- the whole ---- */

static int open_all(RequestLog *request_log, const char *folder, Error *error) {
        if (file_make_folder(folder, 0700, error) < 0 || file_make_folder(ENTRANCE_HOME, 0700, error) < 0 ||
            file_make_folder(JAIL, 0500, error) < 0)
                return -EIO;
        request_log->file.directory = open(folder, O_DIRECTORY | O_CLOEXEC);
        if (request_log->file.directory < 0)
                return error_set_errno(error, -errno, "cannot open %s", folder);
        /* On a full disk, each line tries to open the file again. */
        (void)log_file_open(&request_log->file, request_log->file.directory, SHIM_LOG, PART_BYTES, PARTS, NULL);
        return open_socket(request_log, SLOT_LISTENER, JAIL "/" ENTRANCE_LOG_SOCKET, error)
                       ?: open_socket(request_log, SLOT_LATE, JAIL "/" ENTRANCE_LATE_SOCKET, error);
}

int request_log_new(const EntranceConfig *config, RequestLog **ret, Error *error) {
        _cleanup_free_ char *folder =
                str_printf("%s/" ENTRANCE_LOG_FOLDER, secret_service_config(config->sealing)->state_dir);
        RequestLog *request_log = folder ? malloc(sizeof(*request_log)) : NULL;
        int r;

        if (!request_log)
                return error_set(error, -ENOMEM, "out of memory");
        *request_log = (RequestLog){
                .config = config, .errors = json_object(), .requests = json_object(), .file.directory = -1};
        r = open_all(request_log, folder, error);
        *ret = r < 0 ? request_log_free(request_log) : request_log;
        return r;
}

RequestLog *request_log_free(RequestLog *request_log) {
        if (!request_log)
                return NULL;
        for (Slot slot = 0; slot < SLOTS; slot++)
                close_source(request_log, slot);
        if (request_log->file.directory >= 0) {
                end_period(request_log, 0);
                log_file_close(&request_log->file, 0);
                cleanup_close(&request_log->file.directory);
        }
        entrance_faults_deinit(&request_log->faults);
        json_decref(request_log->routes);
        json_decref(request_log->errors);
        json_decref(request_log->requests);
        json_decref(request_log->findings);
        free(request_log);
        return NULL;
}

void request_log_routes_changed(RequestLog *request_log) {
        if (!request_log)
                return;
        json_decref(take_ptr(request_log->routes));
        request_log->judge_at = 0;
}

json_t *request_log_run(RequestLog *request_log, Usec now, Usec *next) {
        if (now >= request_log->period_end)
                end_period(request_log, now);
        if (now >= request_log->judge_at) {
                request_log->judge_at = USEC_INFINITY;
                json_decref(request_log->findings);
                request_log->findings = entrance_faults_judge(
                        &request_log->faults, request_log->config->routes(request_log->config->userdata), now,
                        &request_log->judge_at);
        }
        if (request_log->dropped > 0)
                *next = min_of(*next, request_log->period_end);
        *next = min_of(*next, request_log->judge_at);
        return request_log->findings;
}
