/*
 * Builds a folder as docker's plugin buildx does: with a connection to call the engine, and a session on which the engine gets the
 * files. Usage: buildkit-client SOCKET FOLDER [ATTRIBUTE=VALUE…]. Steps, output and the image's ID go to standard output. With the
 * attribute archive=FILE the image's files go there, and it gets no name.
 */
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "containers/buildkit/file-packet.h"
#include "net/grpc/connection.h"
#include "os/file.h"

enum { FILES_MAX = 256, HEAD_MAX = 4096 };

#define SESSION "the-session"
#define BUILD "the-build"

typedef struct Client {
        uv_loop_t loop;
        GrpcConnection *engine, *session;
        char *const *attributes;
        size_t n_attributes;
        const char *folder;
        int archive;            /* -1: none is wanted */
        char *files[FILES_MAX]; /* as they were listed last */
        size_t n_files;
        int code; /* below zero: it goes on */
        size_t closed;
} Client;

_Noreturn static void die(const char *what) {
        (void)fprintf(stderr, "buildkit-client: %s: %s\n", what, strerror(errno));
        exit(2);
}

/* ---- files for the engine ---- */

static bool is_wanted(const GrpcCall *call, const char *path) {
        static const char name[] = "followpaths: ";
        bool all = true;

        for (size_t i = 0; i < call->headers.length; i++)
                if (str_starts_with(call->headers.items[i], name)) {
                        const char *wanted = call->headers.items[i] + strlen(name);

                        all = false;
                        if (str_starts_with(path, wanted) && strchr("/", path[strlen(wanted)]))
                                return true;
                }
        return all;
}

static void list_files(Client *client, GrpcCall *call) {
        char *const paths[] = {(char *)(uintptr_t)client->folder, NULL};
        FTS *tree = fts_open(paths, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
        const FTSENT *found;

        client->n_files = 0;
        while (tree && (found = fts_read(tree))) {
                _cleanup_buffer_ Buffer stat = BUFFER_INIT, message = BUFFER_INIT;
                const char *path = found->fts_path + strlen(client->folder) + 1;
                bool is_folder = found->fts_info == FTS_D;

                if (found->fts_level == 0 || found->fts_info == FTS_DP || !is_wanted(call, path))
                        continue;
                proto_add_text(&stat, 1, path);
                proto_add_number(&stat, 2, (found->fts_statp->st_mode & 0777) | (uint64_t)is_folder << 31);
                proto_add_number(&stat, 5, is_folder ? 0 : (uint64_t)found->fts_statp->st_size);
                proto_add_bytes(&message, 2, buffer_slice(&stat));
                (void)grpc_send(call, buffer_slice(&message));
                free(client->files[client->n_files]);
                client->files[client->n_files++] = strdup(found->fts_path);
        }
        if (tree)
                (void)fts_close(tree);
        (void)grpc_send(call, (Slice){NULL, 0});
}

static void send_file(const Client *client, GrpcCall *call, uint32_t id) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT, message = BUFFER_INIT, end = BUFFER_INIT;

        if (id >= client->n_files || file_read(client->files[id], FILE_SMALL_MAX, &text, NULL) < 0)
                die("a file that is not there is asked for");
        file_packet_write(&message, FILE_PACKET_DATA, id);
        proto_add_bytes(&message, 4, buffer_slice(&text));
        if (buffer_length(&text) > 0)
                (void)grpc_send(call, buffer_slice(&message));
        file_packet_write(&end, FILE_PACKET_DATA, id);
        (void)grpc_send(call, buffer_slice(&end));
}

static void on_file_message(GrpcCall *call, Slice message) {
        _cleanup_buffer_ Buffer end = BUFFER_INIT;
        FilePacket packet;

        if (file_packet_read(message, &packet) < 0)
                die("bad packet");
        if (packet.kind == FILE_PACKET_WANT)
                send_file(call->userdata, call, packet.id);
        if (packet.kind != FILE_PACKET_END)
                return;
        file_packet_write(&end, FILE_PACKET_END, 0);
        (void)grpc_send(call, buffer_slice(&end));
        grpc_finish(call, GRPC_OK, "", (Slice){NULL, 0});
}

/* There is one: "key". */
static void on_secret_message(GrpcCall *call, Slice message) {
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;

        if (slice_equals(message, (Slice){"\x0a\x03key", 5})) {
                proto_add_text(&answer, 1, "the secret\n");
                grpc_answer(call, buffer_slice(&answer));
        } else {
                grpc_finish(call, GRPC_NOT_FOUND, "no such secret", (Slice){NULL, 0});
        }
}

/* moby.filesync.v1.BytesMessage: a piece of the archive. */
static void on_archive_message(GrpcCall *call, Slice message) {
        const Client *client = call->userdata;
        ProtoField field;

        while (proto_next(&message, &field) > 0)
                if (file_write_all(client->archive, field.bytes) < 0)
                        die("cannot write the archive");
}

static void on_archive_end(GrpcCall *call) {
        grpc_finish(call, GRPC_OK, "", (Slice){NULL, 0});
}

static void on_over(GrpcCall *call, GrpcStatus status, const char *text) {
        (void)call;
        (void)status;
        (void)text;
}

static void on_called(void *userdata, GrpcCall *call) {
        static const GrpcCallEvents files = {.message = on_file_message, .closed = on_over},
                                    secrets = {.message = on_secret_message, .closed = on_over},
                                    archive = {.message = on_archive_message,
                                               .input_end = on_archive_end,
                                               .closed = on_over};
        bool wants_files = str_equals(call->path, "/moby.filesync.v1.FileSync/DiffCopy");

        call->userdata = userdata;
        call->events = wants_files                                                     ? &files
                       : str_equals(call->path, "/moby.filesync.v1.FileSend/DiffCopy") ? &archive
                                                                                       : &secrets;
        if (wants_files)
                list_files(userdata, call);
}

/* ---- calls to the engine ---- */

static GrpcCall *call_engine(Client *client, const char *path, const GrpcCallEvents *events, const Buffer *message) {
        static char name[] = "buildkit-controlapi-buildid", build[] = BUILD;
        static char *items[] = {name, build, NULL};
        const StringList headers = {.items = items, .length = 2};
        GrpcCall *call = grpc_call(client->engine, path, &headers, events, client);

        if (!call || grpc_send(call, buffer_slice(message)) < 0)
                die("cannot call the engine");
        grpc_end(call);
        return call;
}

static void on_status(GrpcCall *call, Slice message) {
        ProtoField part, field;

        (void)call;
        while (proto_next(&message, &part) > 0)
                while (proto_next(&part.bytes, &field) > 0)
                        if (part.number == 1 && (field.number == 3 || field.number == 7))
                                (void)printf("%.*s\n", (int)field.bytes.length, field.bytes.data);
                        else if (part.number == 3 && field.number == 4)
                                (void)printf("%.*s", (int)field.bytes.length, field.bytes.data);
}

static void on_nothing(GrpcCall *call, Slice message) {
        (void)call;
        (void)message;
}

/* The answer to all: a map with the image in it. */
static void on_image(GrpcCall *call, Slice message) {
        ProtoField field;
        Slice key, value;

        (void)call;
        while (proto_next(&message, &field) > 0)
                if (proto_read_pair(field.bytes, &key, &value) >= 0)
                        (void)printf("%.*s=%.*s\n", (int)key.length, key.data, (int)value.length, value.data);
}

static void on_solved(GrpcCall *call, GrpcStatus status, const char *text) {
        Client *client = call->userdata;

        if (status != GRPC_OK)
                (void)printf("failed: %s\n", text);
        client->code = status != GRPC_OK;
}

/* The frontend is done, and its client says what is to become of it. */
static void on_built(GrpcCall *call, GrpcStatus status, const char *text) {
        static const GrpcCallEvents events = {.message = on_nothing, .closed = on_over};
        _cleanup_buffer_ Buffer message = BUFFER_INIT, failure = BUFFER_INIT;

        proto_add_number(&failure, 1, status);
        proto_add_text(&failure, 2, text);
        if (status != GRPC_OK)
                proto_add_bytes(&message, 2, buffer_slice(&failure));
        (void)call_engine(call->userdata, "/moby.buildkit.v1.frontend.LLBBridge/Return", &events, &message);
}

static void build(Client *client) {
        static const GrpcCallEvents status = {.message = on_status, .closed = on_over},
                                    solve = {.message = on_image, .closed = on_solved},
                                    frontend = {.message = on_nothing, .closed = on_built};
        _cleanup_buffer_ Buffer watched = BUFFER_INIT, wanted = BUFFER_INIT, text = BUFFER_INIT;

        proto_add_text(&text, 2, "dockerfile.v0");
        for (size_t i = 0; i < client->n_attributes; i++) {
                char *equals = strchr(client->attributes[i], '=');

                *equals = '\0';
                if (str_equals(client->attributes[i], "archive"))
                        client->archive = open(equals + 1, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
                else
                        proto_add_pair(&text, 3, client->attributes[i], equals + 1);
        }
        (void)call_engine(client, "/moby.buildkit.v1.frontend.LLBBridge/Solve", &frontend, &text);
        proto_add_text(&watched, 1, BUILD);
        (void)call_engine(client, "/moby.buildkit.v1.Control/Status", &status, &watched);
        proto_add_text(&wanted, 1, BUILD);
        proto_add_text(&wanted, 3, client->archive >= 0 ? "tar" : "moby");
        proto_add_pair(&wanted, 4, "name", "named");
        proto_add_text(&wanted, 5, SESSION);
        (void)call_engine(client, "/moby.buildkit.v1.Control/Solve", &solve, &wanted);
}

/* ---- connections ---- */

static void on_closed(void *userdata) {
        ((Client *)userdata)->closed++;
}

static GrpcConnection *open_connection(Client *client, const char *socket_path, const char *target, bool calls) {
        static const GrpcConnectionEvents calling = {.closed = on_closed},
                                          serving = {.called = on_called, .closed = on_closed};
        struct sockaddr_un address = {.sun_family = AF_UNIX};
        Stream *stream = calloc(1, sizeof(*stream));
        int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        GrpcConnection *connection;
        char head[HEAD_MAX] = "";

        (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", socket_path);
        if (!stream || fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) < 0)
                die(socket_path);
        if (dprintf(fd,
                    "POST %s HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n"
                    "X-Docker-Expose-Session-Uuid: " SESSION "\r\n\r\n",
                    target) < 0)
                die("cannot write");
        for (size_t n = 0; !strstr(head, "\r\n\r\n"); n++)
                if (n == sizeof(head) - 1 || read(fd, head + n, 1) != 1)
                        die("no answer");
        if (!str_starts_with(head, "HTTP/1.1 101 "))
                die(head);
        if (stream_take(stream, &client->loop, fd, NULL, NULL) < 0 ||
            grpc_connection_new(stream, (Slice){"", 0}, calls, calls ? &calling : &serving, client, &connection) < 0)
                die("cannot take the connection");
        return connection;
}

int main(int argc, char **argv) {
        Client client = {.archive = -1, .code = -1};

        if (argc < 3)
                die("usage: buildkit-client SOCKET FOLDER [ATTRIBUTE=VALUE...]");
        client.folder = argv[2];
        client.attributes = argv + 3;
        client.n_attributes = (size_t)argc - 3;
        if (uv_loop_init(&client.loop) < 0)
                die("no loop");
        client.engine = open_connection(&client, argv[1], "/grpc", true);
        build(&client);
        client.session = open_connection(&client, argv[1], "/session", false);
        while (client.code < 0 && client.closed == 0)
                (void)uv_run(&client.loop, UV_RUN_ONCE);
        if (client.closed > 0)
                die("the engine has closed the connection");
        (void)fflush(stdout);
        _exit(client.code); /* all else goes with the process */
}
