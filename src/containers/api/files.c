/* /containers/ID/archive, /changes and /export: a container's files. */
#include "containers/engine/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/encode.h"
#include "containers/api/handlers.h"
#include "containers/image/upload.h"
#include "net/http-file.h"

typedef struct FilesRequest {
        FilesCall call;
        HttpRequest *request; /* NULL: nobody waits any more */
        ContainersApi *api;
        char *container; /* as it was named: while the archive comes it may go */
        Upload upload;
        bool under_way;
} FilesRequest;

static void one_free(FilesRequest *one) {
        files_call_deinit(&one->call);
        free(one->container);
        free(one);
}

static void on_gone(HttpRequest *request) {
        FilesRequest *one = http_request_data(request);

        one->request = NULL;
        if (!one->under_way)
                one_free(one);
}

/* Takes the request away from `one`, to give its answer. */
static HttpRequest *detach(FilesRequest *one) {
        HttpRequest *request = one->request;

        one->request = NULL;
        http_request_set_gone(request, NULL, false);
        return request;
}

static void fail(FilesRequest *one, int r, const Error *error) {
        Error text = *error;

        if (r == -ENOENT && one->call.path)
                (void)error_set(&text, r, "Could not find the file %.512s in container %.128s", one->call.path,
                                one->container);
        else if (r == -ENOTDIR || r == -EEXIST || r == -ELOOP)
                r = -EINVAL;
        else if (r == -EROFS)
                r = error_set(&text, -EPERM, "container rootfs or mounted volume is marked read-only");
        api_fail_errno(detach(one), r, &text);
        one_free(one);
}

/* ---- what a path is ---- */

/* Go's os.FileMode: permissions as in stat(2), the rest in bits of its own. */
static uint32_t go_mode(uint32_t mode) {
        static const struct {
                uint32_t mask, value;
                unsigned bit;
        } bits[] = {
                {S_IFMT, S_IFDIR, 31}, {S_IFMT, S_IFLNK, 27},  {S_IFMT, S_IFBLK, 26},  {S_IFMT, S_IFCHR, 26},
                {S_IFMT, S_IFIFO, 25}, {S_IFMT, S_IFSOCK, 24}, {S_ISUID, S_ISUID, 23}, {S_ISGID, S_ISGID, 22},
                {S_IFMT, S_IFCHR, 21}, {S_ISVTX, S_ISVTX, 20},
        };
        uint32_t result = mode & 0777;

        for (size_t i = 0; i < ARRAY_SIZE(bits); i++)
                if ((mode & bits[i].mask) == bits[i].value)
                        result |= 1U << bits[i].bit;
        return result;
}

/* The header that says what is at the path. */
static char *format_stat(const FileStat *stat, const char *more) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT, encoded = BUFFER_INIT;
        JsonWriter json = json_writer(&text);
        char modified[40];

        api_format_time(stat->modified, modified);
        json_begin_object(&json);
        json_field_string(&json, "name", stat->name);
        json_field_u64(&json, "size", stat->size);
        json_field_u64(&json, "mode", go_mode(stat->mode));
        json_field_string(&json, "mtime", modified);
        json_field_string(&json, "linkTarget", stat->target);
        json_end_object(&json);
        if (buffer_failed(&text) ||
            encode_base64(&encoded, BASE64_STANDARD, buffer_data(&text), buffer_length(&text)) < 0)
                return NULL;
        return str_printf("X-Docker-Container-Path-Stat: %s\r\n%s", buffer_string(&encoded), more);
}

/* ---- answers ---- */

static void answer_changes(HttpRequest *request, const StringList *changes) {
        static const char kinds[] = {'C', 'A', 'D'};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);

        json_begin_array(&json);
        for (size_t i = 0; i < changes->length; i++) {
                const char *kind = memchr(kinds, changes->items[i][0], sizeof(kinds));

                json_begin_object(&json);
                json_field_string(&json, "Path", changes->items[i] + 1);
                json_field_u64(&json, "Kind", kind ? (uint64_t)(kind - kinds) : 0);
                json_end_object(&json);
        }
        json_end_array(&json);
        api_respond_json(request, 200, &text);
}

static void answer_archive(FilesRequest *one, const char *headers) {
        if (!headers)
                api_fail(detach(one), 500, "out of memory");
        else if (lseek(one->call.file, 0, SEEK_SET) < 0)
                api_fail(detach(one), 500, strerror(errno));
        else
                http_respond_file(detach(one), 200, headers, take_fd(one->call.file));
}

static void emit(const FilesRequest *one, const char *action) {
        Container *container;

        if (engine_find(one->api->engine, one->container, &container, NULL) >= 0)
                engine_emit(container, action, NULL, NULL);
}

static void on_done(FilesCall *call, int r, const Error *error) {
        FilesRequest *one = container_of(call, FilesRequest, call);
        _cleanup_free_ char *headers = NULL;

        one->under_way = false;
        if (!one->request) {
                one_free(one);
                return;
        }
        if (r < 0) {
                fail(one, r, error);
                return;
        }
        switch (call->action) {
        case FILES_STAT:
                headers = format_stat(&call->stat, "");
                http_respond(detach(one), headers ? 200 : 500, headers ?: "", (Slice){"", 0});
                break;
        case FILES_GET:
                emit(one, "archive-path");
                headers = format_stat(&call->stat, "Content-Type: application/x-tar\r\n");
                answer_archive(one, headers);
                break;
        case FILES_EXPORT:
                emit(one, "export");
                answer_archive(one, "Content-Type: application/octet-stream\r\n");
                break;
        case FILES_CHANGES:
                answer_changes(detach(one), &call->changes);
                break;
        case FILES_PUT:
        default:
                emit(one, "extract-to-dir");
                api_respond_empty(detach(one), 200);
        }
        one_free(one);
}

/* ---- requests ---- */

static FilesRequest *one_new(ContainersApi *api, HttpRequest *request, const char *container, FilesAction action) {
        FilesRequest *one = calloc(1, sizeof(*one));

        if (one)
                one->container = strdup(container);
        if (!one || !one->container) {
                free(one);
                api_fail(request, 500, "out of memory");
                return NULL;
        }
        one->call = (FilesCall){.action = action, .file = -1, .done = on_done};
        one->api = api;
        one->request = request;
        http_request_set_data(request, one);
        http_request_set_gone(request, on_gone, false);
        return one;
}

static int read_path(FilesRequest *one, Error *error) {
        one->call.path = api_query(one->request, "path");
        return one->call.path && one->call.path[0] ? 0 : error_set(error, -EINVAL, "the parameter path is missing");
}

static void start(FilesRequest *one) {
        Error error = ERROR_NONE;
        Container *container;
        int r = engine_find(one->api->engine, one->container, &container, &error);

        if (r >= 0 && one->call.action != FILES_PUT && one->call.action != FILES_STAT &&
            one->call.action != FILES_CHANGES)
                r = one->call.file = upload_open(one->api->engine->images, &error);
        if (r >= 0)
                r = files_start(container, &one->call, &error);
        if (r >= 0) {
                one->under_way = true;
        } else {
                api_fail_errno(detach(one), r, &error);
                one_free(one);
        }
}

static void begin(ContainersApi *api, HttpRequest *request, const char *container, FilesAction action, bool with_path) {
        FilesRequest *one = one_new(api, request, container, action);
        Error error = ERROR_NONE;
        int r = one && with_path ? read_path(one, &error) : 0;

        if (one && r < 0)
                fail(one, r, &error);
        else if (one)
                start(one);
}

void api_container_archive_stat(ContainersApi *api, HttpRequest *request, const char *argument) {
        begin(api, request, argument, FILES_STAT, true);
}

void api_container_archive_get(ContainersApi *api, HttpRequest *request, const char *argument) {
        begin(api, request, argument, FILES_GET, true);
}

void api_container_changes(ContainersApi *api, HttpRequest *request, const char *argument) {
        begin(api, request, argument, FILES_CHANGES, false);
}

void api_container_export(ContainersApi *api, HttpRequest *request, const char *argument) {
        begin(api, request, argument, FILES_EXPORT, false);
}

/* ---- what comes in ---- */

static void on_piece(HttpRequest *request, Slice bytes) {
        FilesRequest *one = http_request_data(request);

        upload_add(&one->upload, one->call.file, bytes);
}

static void on_received(HttpRequest *request) {
        FilesRequest *one = http_request_data(request);
        Error error = ERROR_NONE;
        int r = upload_end(&one->upload, one->call.file, &error);

        if (r < 0)
                fail(one, r, &error);
        else
                start(one);
}

void api_container_archive_put(ContainersApi *api, HttpRequest *request, const char *argument) {
        FilesRequest *one = one_new(api, request, argument, FILES_PUT);
        Error error = ERROR_NONE;
        int r;

        if (!one)
                return;
        one->call.keep_kinds = api_query_bool(request, "noOverwriteDirNonDir", false);
        one->call.sync = api_query_bool(request, "sync", false);
        one->call.give = api_query_bool(request, "copyUIDGID", false);
        r = read_path(one, &error);
        if (r >= 0)
                r = one->call.file = upload_open(api->engine->images, &error);
        if (r < 0)
                fail(one, r, &error);
        else
                http_request_take_body(request, on_piece, on_received);
}
