#include "containers/api/keep.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/json.h"

/*
 * The clients lie in the queue of a socket, each a message with its connections: so one descriptor holds any number of them. A message is a JSON object,
 * a NUL, and the bytes that were under way.
 */
enum { FDS_MAX = 2, MESSAGE_MAX = 4 << 20, QUEUE_MAX = 256 << 20 };

/* ---- leaving ---- */

typedef struct Keeper {
        int fd;
        size_t count;
        const char *container; /* whose sessions come */
} Keeper;

static int send_message(int fd, const json_t *object, Slice bytes, const int *fds, size_t n_fds) {
        _cleanup_free_ char *text = json_dumps(object, JSON_COMPACT);
        char room[CMSG_SPACE(FDS_MAX * sizeof(int))] = {0};
        struct iovec parts[] = {{text, text ? strlen(text) + 1 : 0}, {(void *)(uintptr_t)bytes.data, bytes.length}};
        struct msghdr message = {.msg_iov = parts,
                                 .msg_iovlen = ARRAY_SIZE(parts),
                                 .msg_control = room,
                                 .msg_controllen = CMSG_SPACE(n_fds * sizeof(int))};
        struct cmsghdr *header = CMSG_FIRSTHDR(&message);

        if (!text)
                return -ENOMEM;
        header->cmsg_level = SOL_SOCKET;
        header->cmsg_type = SCM_RIGHTS;
        header->cmsg_len = CMSG_LEN(n_fds * sizeof(int));
        memcpy(CMSG_DATA(header), fds, n_fds * sizeof(int));
        return sendmsg(fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 ? -errno : 0;
}

static void keep(Keeper *keeper, json_t *object, Slice bytes, const int *fds, size_t n_fds) {
        if (object && send_message(keeper->fd, object, bytes, fds, n_fds) >= 0)
                keeper->count++; /* else its client sees an end, as without all this */
        json_decref(object);
        for (size_t i = 0; i < n_fds; i++)
                (void)close(fds[i]);
}

static void keep_wait(void *userdata, const WaitKept *kept) {
        json_t *object = json_pack("{s:s, s:s, s:i, s:b}", "kind", "wait", "container", kept->container, "condition",
                                   (int)kept->condition, "chunked", (int)kept->answer.chunked);

        keep(userdata, object, (Slice){"", 0}, &kept->answer.fd, 1);
}

static void keep_events(void *userdata, const EventsKept *kept) {
        json_t *object = json_pack("{s:s, s:O*, s:I, s:b}", "kind", "events", "filters", kept->filters, "until",
                                   (json_int_t)kept->until, "chunked", (int)kept->answer.chunked);

        keep(userdata, object, (Slice){"", 0}, &kept->answer.fd, 1);
}

static void keep_session(void *userdata, const AttachKept *kept) {
        const int fds[] = {kept->client, kept->shim};
        _cleanup_buffer_ Buffer bytes = BUFFER_INIT;
        Keeper *keeper = userdata;
        json_t *object = json_pack("{s:s, s:s, s:i, s:b, s:b, s:i, s:i, s:i, s:i, s:i}", "kind", "attach", "container",
                                   keeper->container, "streams", (int)kept->streams, "tty", (int)kept->tty,
                                   "inputEnded", (int)kept->input_ended, "keys", (int)kept->keys.length, "matched",
                                   (int)kept->matched, "toClient", (int)kept->to_client.length, "toShim",
                                   (int)kept->to_shim.length, "fromShim", (int)kept->from_shim.length);
        const Slice parts[] = {{kept->keys.bytes, kept->keys.length}, kept->to_client, kept->to_shim, kept->from_shim};

        for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
                (void)buffer_append(&bytes, parts[i].data, parts[i].length);
        if (buffer_failed(&bytes) || buffer_length(&bytes) > MESSAGE_MAX / 2) {
                json_decref(object);
                object = NULL;
        }
        keep(keeper, object, buffer_slice(&bytes), fds, kept->shim >= 0 ? 2 : 1);
}

int api_clients_keep(ContainersApi *api) {
        int pair[2], room = QUEUE_MAX;
        Keeper keeper;

        if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
                return -errno;
        (void)setsockopt(pair[1], SOL_SOCKET, SO_SNDBUFFORCE, &room, sizeof(room));
        keeper = (Keeper){.fd = pair[1]};
        api_waits_keep(api, keep_wait, &keeper);
        api_events_keep(api, keep_events, &keeper);
        map_foreach (&api->engine->by_id, entry) {
                Container *container = entry->value;

                keeper.container = container->id;
                attachable_keep(&container->attach, keep_session, &keeper);
        }
        keeper.container = "";
        attach_keep_ended(&api->engine->sessions, keep_session, &keeper);
        (void)close(pair[1]); /* the queue ends here */
        if (keeper.count > 0)
                return pair[0];
        (void)close(pair[0]);
        return -ENOENT;
}

/* ---- taking ---- */

typedef struct Message {
        json_t *object;
        Slice bytes;
        int fds[FDS_MAX];
        size_t n_fds;
} Message;

/* 0: the end. */
static int receive(int fd, char *text, Message *ret) {
        char room[CMSG_SPACE(FDS_MAX * sizeof(int))];
        struct iovec part = {text, MESSAGE_MAX};
        struct msghdr message = {
                .msg_iov = &part, .msg_iovlen = 1, .msg_control = room, .msg_controllen = sizeof(room)};
        ssize_t length = recvmsg(fd, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
        struct cmsghdr *header = length > 0 ? CMSG_FIRSTHDR(&message) : NULL;
        size_t end;

        *ret = (Message){.bytes = {text, 0}};
        if (length <= 0)
                return 0;
        if (header && header->cmsg_type == SCM_RIGHTS) {
                ret->n_fds = (header->cmsg_len - CMSG_LEN(0)) / sizeof(int);
                memcpy(ret->fds, CMSG_DATA(header), ret->n_fds * sizeof(int));
        }
        end = strnlen(text, (size_t)length);
        ret->object = json_loadb(text, end, 0, NULL);
        if (end < (size_t)length)
                ret->bytes = (Slice){text + end + 1, (size_t)length - end - 1};
        return 1;
}

static size_t number(const Message *message, const char *key) {
        return (size_t)json_int(message->object, key);
}

static bool flag(const Message *message, const char *key) {
        return json_flag(message->object, key);
}

/* The next part of the bytes; false: there are not so many. */
static bool cut(Slice *bytes, size_t length, Slice *ret) {
        if (length > bytes->length)
                return false;
        *ret = (Slice){bytes->data, length};
        bytes->data += length;
        bytes->length -= length;
        return true;
}

/* `container`: NULL if it has ended or is gone. */
static int take_session(Engine *engine, Container *container, Message *message) {
        AttachKept kept = {.streams = (uint8_t)number(message, "streams"),
                           .tty = flag(message, "tty"),
                           .input_ended = flag(message, "inputEnded"),
                           .client = message->fds[0],
                           .shim = message->n_fds > 1 ? message->fds[1] : -1};
        Slice rest = message->bytes, keys;

        if (message->n_fds == 0 || !cut(&rest, number(message, "keys"), &keys) ||
            keys.length > sizeof(kept.keys.bytes) || !cut(&rest, number(message, "toClient"), &kept.to_client) ||
            !cut(&rest, number(message, "toShim"), &kept.to_shim) ||
            !cut(&rest, number(message, "fromShim"), &kept.from_shim))
                return -EBADMSG;
        memcpy(kept.keys.bytes, keys.data, keys.length);
        kept.keys.length = keys.length;
        kept.matched = min_of(number(message, "matched"), keys.length);
        message->n_fds = 0;
        return attach_take(engine->loop, &engine->sessions, container ? &container->attach : NULL, &kept);
}

static int take_wait(ContainersApi *api, HttpServer *server, Container *container, Message *message) {
        const WaitKept kept = {.condition = (WaitCondition)min_of(number(message, "condition"), (size_t)WAIT_REMOVED),
                               .answer = {.fd = message->fds[0], .chunked = flag(message, "chunked")}};

        if (message->n_fds != 1)
                return -EBADMSG;
        message->n_fds = 0;
        return api_wait_take(api, server, container, &kept);
}

static int take_events(ContainersApi *api, HttpServer *server, Message *message) {
        const EventsKept kept = {.filters = json_object_get(message->object, "filters"),
                                 .until = json_int(message->object, "until"),
                                 .answer = {.fd = message->fds[0], .chunked = flag(message, "chunked")}};

        if (message->n_fds != 1)
                return -EBADMSG;
        message->n_fds = 0;
        return api_events_take(api, server, &kept);
}

/* What is not understood is of a later version: its client sees an end. */
static int take(ContainersApi *api, HttpServer *server, Message *message) {
        const char *kind = json_text(message->object, "kind");
        const char *id = json_text(message->object, "container");
        Container *container = map_get(&api->engine->by_id, slice_from(id));

        if (str_equals(kind, "attach"))
                return take_session(api->engine, container && container_is_alive(container) ? container : NULL,
                                    message);
        if (str_equals(kind, "events"))
                return take_events(api, server, message);
        if (!container)
                return -ENOENT;
        return str_equals(kind, "wait") ? take_wait(api, server, container, message) : -ENOTSUP;
}

void api_clients_take(ContainersApi *api, HttpServer *server, int fd) {
        _cleanup_free_ char *text = malloc(MESSAGE_MAX);
        Message message;

        while (text && receive(fd, text, &message) > 0) {
                (void)take(api, server, &message);
                for (size_t i = 0; i < message.n_fds; i++)
                        (void)close(message.fds[i]);
                json_decref(message.object);
        }
        (void)close(fd);
}
