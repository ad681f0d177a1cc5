/* What takes long: pull, import, load, save. Progress goes out as lines of JSON while the job runs. */
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/encode.h"
#include "base/app-labels.h"
#include "base/json-write.h"
#include "containers/api/filters.h"
#include "containers/api/images-internal.h"
#include "containers/engine/build-blocklist.h"
#include "containers/image/upload.h"
#include "containers/image/image-access.h"
#include "containers/image/image-import.h"
#include "containers/image/image-pull.h"
#include "containers/image/image-push.h"
#include "containers/image/image-save.h"
#include "containers/image/login.h"
#include "containers/image/reference.h"
#include "net/http-file.h"

#define JSON_HEADER "Content-Type: application/json\r\n"

/* One request and its job; it lives until both are over. */
typedef struct ImageRequest {
        ImagesApi *api;
        HttpRequest *request; /* NULL: gone */
        ImageJob *job;        /* NULL: none under way */
        PeersQuery *query;
        bool begun;        /* the answer's head is out */
        bool stream_lines; /* progress goes out as "stream", as load's does, not as "status" */
        bool is_spare;     /* the image is pulled only to be kept */
        int file;          /* what comes in (import, load) or goes out (save); -1 */
        Upload upload;
        void (*received_all)(struct ImageRequest *one);
        char *name;
        char *answer; /* of a question to a registry */
} ImageRequest;

static void one_free(ImageRequest *one) {
        if (one->file >= 0)
                (void)close(one->file);
        free(one->name);
        free(one->answer);
        free(one);
}

/* The client went away: what was asked for is not needed any more. */
static void on_gone(HttpRequest *request) {
        ImageRequest *one = http_request_data(request);

        one->request = NULL;
        if (one->query)
                peers_query_cancel(one->query);
        if (one->job)
                image_job_cancel(one->job);
        else
                one_free(one);
}

static ImageRequest *one_new(ImagesApi *api, HttpRequest *request) {
        ImageRequest *one = calloc(1, sizeof(*one));

        if (!one) {
                images_respond_error(request, -ENOMEM, &ERROR_NONE);
                return NULL;
        }
        one->api = api;
        one->request = request;
        one->file = -1;
        http_request_set_data(request, one);
        http_request_set_gone(request, on_gone, false);
        return one;
}

/* Takes the request away from the handler's state, to give its last answer. */
static HttpRequest *one_detach(ImageRequest *one) {
        HttpRequest *request = one->request;

        one->request = NULL;
        http_request_set_gone(request, NULL, false);
        return request;
}

static void one_fail(ImageRequest *one, int r, const Error *error) {
        images_respond_error(one_detach(one), r, error);
        one_free(one);
}

/* ---- lines of progress ---- */

static void send_line(ImageRequest *one, Buffer *text) {
        (void)buffer_append_string(text, "\r\n");
        if (!one->request || buffer_failed(text))
                return;
        if (!one->begun) {
                one->begun = true;
                http_respond_begin(one->request, 200, JSON_HEADER, UINT64_MAX);
        }
        if (one->request)
                (void)http_respond_write(one->request, buffer_slice(text));
}

static void on_progress(void *userdata, const char *id, const char *status, uint64_t current, uint64_t total) {
        ImageRequest *one = userdata;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (one->stream_lines)
                (void)buffer_printf(&text, "{\"stream\":\"%s\\n\"}",
                                    status); /* "Loaded image: NAME": nothing in it needs to be escaped */
        else
                images_write_progress(&text, id, status, current, total);
        send_line(one, &text);
}

static void send_error_line(ImageRequest *one, int r, const char *message) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        images_write_failure(&text, message, one->is_spare && r == -ENOSPC ? APPLICATION_IMAGE_NO_ROOM : 0);
        send_line(one, &text);
}

/* Before anything went out, a failure is an HTTP status; after that it is a line. Clients that load look for the line only. */
static void on_done(void *userdata, int r, const Error *error, Image *image) {
        ImageRequest *one = userdata;

        (void)image;
        one->job = NULL;
        if (one->request && r < 0 && !one->begun && !one->stream_lines) {
                one_fail(one, r, error);
                return;
        }
        if (one->request && r < 0)
                send_error_line(one, r, error->text);
        if (one->request && !one->begun)
                http_respond(one_detach(one), 200, JSON_HEADER, slice_from(""));
        else if (one->request)
                http_respond_end(one_detach(one));
        one_free(one);
}

static const ImageJobEvents job_events = {on_progress, on_done};

/* ---- pulling ---- */

/* An application's tag is pulled without "lend" for an off-site archive. No registry has such an image, so it may take more. */
static DiskMargin margin_for(const ImageRequest *one, bool lends) {
        if (str_starts_with(one->name, APPLICATION_TAG_PREFIX))
                return one->is_spare || !lends ? DISK_MARGIN_RESERVE : DISK_MARGIN_NONE;
        return one->is_spare ? DISK_MARGIN_COPIES : DISK_MARGIN_NONE;
}

static void pull_begin(ImageRequest *one, const StringList *peers) {
        json_t *credentials = images_read_header(one->request, "X-Registry-Auth");
        _cleanup_free_ char *platform = images_query(one->request, "platform");
        _cleanup_free_ char *lends = images_query(one->request, "lend");
        _cleanup_free_ char *pin = images_query(one->request, "pin");
        const PullOptions options = {
                .platform = platform,
                .lends = lends,
                .pin.tag = pin,
                .margin = margin_for(one, lends),
                .all_tags = true,
                .name = one->name,
                .peers = peers,
                .peers_are_outdated = one->api->peers && peers_are_outdated(one->api->peers),
                .certificates = one->api->certificates,
                .credentials = login_credentials(credentials),
        };
        Error error = ERROR_NONE;
        int r = image_pull_start(one->api->store, &options, &job_events, one, &one->job, &error);

        json_decref(credentials);
        if (r < 0)
                one_fail(one, r, &error);
}

static void on_peers(void *userdata, const StringList *urls) {
        ImageRequest *one = userdata;

        one->query = NULL;
        pull_begin(one, urls);
}

static void handle_pull(ImageRequest *one) {
        _cleanup_free_ char *spare = images_query(one->request, "spare");
        const StringList none = {0};
        Reference reference;
        Error error = ERROR_NONE;
        int r = reference_parse(one->name, &reference, &error);

        if (r < 0) {
                one_fail(one, r, &error);
                return;
        }
        one->is_spare = spare;
        if (one->api->peers)
                one->query = peers_find(one->api->peers, on_peers, one);
        if (!one->query)
                pull_begin(one, &none);
}

void images_api_pull_confined(ImagesApi *api, HttpRequest *request, const char *name) {
        _cleanup_free_ char *image = images_query(request, "image"), *tag = images_query(request, "t");
        _cleanup_free_ char *application = images_query(request, "application");
        _cleanup_free_ char *platform = images_query(request, "platform");
        _cleanup_string_list_ StringList blocklist = {0};
        const StringList none = {0};
        const PullOptions options = {.name = image, .platform = platform, .peers = &none, .only_tag = tag, .blocklist = &blocklist};
        ImageRequest *one = one_new(api, request);
        Error error = ERROR_NONE;
        int r;

        (void)name;
        if (!one)
                return;
        if (!image || !tag || !application || image_access_judge(application, &none, tag) != IMAGE_ACCESS_OWN ||
            image_access_judge(application, &none, image) != IMAGE_ACCESS_PUBLIC)
                r = error_set(&error, -EINVAL, "an image of a registry and a tag of the application are needed");
        else
                r = build_blocklist_make(api->engine, &blocklist, &error);
        if (r >= 0)
                r = image_pull_start(api->store, &options, &job_events, one, &one->job, &error);
        if (r < 0)
                one_fail(one, r, &error);
}

/* ---- what comes in ---- */

static void on_piece(HttpRequest *request, Slice bytes) {
        ImageRequest *one = http_request_data(request);

        upload_add(&one->upload, one->file, bytes);
        if (!one->stream_lines) /* the archive of a load is only a wrapping */
                upload_write_back(&one->upload, one->file, image_store_loop(one->api->store));
}

static void on_received(HttpRequest *request) {
        ImageRequest *one = http_request_data(request);
        Error error = ERROR_NONE;
        int r = upload_end(&one->upload, one->file, &error);

        if (r < 0)
                one_fail(one, r, &error);
        else
                one->received_all(one);
}

static void receive(ImageRequest *one, void (*received_all)(ImageRequest *one)) {
        Error error = ERROR_NONE;

        one->file = upload_open(one->api->store, &error);
        one->received_all = received_all;
        if (one->file < 0)
                one_fail(one, one->file, &error);
        else
                http_request_take_body(one->request, on_piece, on_received);
}

/* ---- import ---- */

static void import_begin(ImageRequest *one) {
        _cleanup_free_ char *message = images_query(one->request, "message"),
                            *source = images_query(one->request, "fromSrc"),
                            *usual = str_printf("Imported from %s", source ?: "-");
        _cleanup_string_list_ StringList changes = {0};
        ImportOptions options = {.name = one->name,
                                 .message = message ?: usual,
                                 .url = one->file < 0 ? source : NULL,
                                 .changes = &changes,
                                 .now = clock_wall()};
        Error error = ERROR_NONE;
        int r = filters_query_list(http_request_query(one->request), "changes", &changes);

        if (r < 0)
                (void)error_set_errno(&error, r, "cannot read the changes");
        else
                r = image_import_start(one->api->store, take_fd(one->file), &options, &job_events, one, &one->job,
                                       &error);
        if (r < 0)
                one_fail(one, r, &error);
}

static void handle_import(ImageRequest *one) {
        _cleanup_free_ char *source = images_query(one->request, "fromSrc");
        Error error = ERROR_NONE;

        if (source && (str_starts_with(source, "http://") || str_starts_with(source, "https://")))
                import_begin(one);
        else if (!source || !str_equals(source, "-"))
                one_fail(one,
                         error_set(&error, -EINVAL,
                                   "cannot import \"%s\": send the archive along, or give an http or https URL",
                                   source ?: ""),
                         &error);
        else
                receive(one, import_begin);
}

bool images_api_takes_body(HttpMethod method, Slice path, Slice query) {
        _cleanup_buffer_ Buffer source = BUFFER_INIT;

        if (method != HTTP_METHOD_POST)
                return false;
        if (slice_equals(path, slice_from("/images/load")))
                return true;
        return slice_equals(path, slice_from("/images/create")) && url_query_get(query, "fromSrc", &source) > 0 &&
               slice_equals(buffer_slice(&source), slice_from("-"));
}

void images_api_create(ImagesApi *api, HttpRequest *request, const char *name) {
        _cleanup_free_ char *image = images_query(request, "fromImage"), *source = images_query(request, "fromSrc");
        _cleanup_free_ char *repository = images_query(request, "repo"), *tag = images_query(request, "tag");
        ImageRequest *one = one_new(api, request);
        Error error = ERROR_NONE;

        (void)name;
        if (!one)
                return;
        if (image || repository)
                one->name = images_join_name(image ?: repository, tag);
        if ((image || repository) && !one->name)
                one_fail(one, -ENOMEM, &error);
        else if (image)
                handle_pull(one);
        else if (source)
                handle_import(one);
        else
                one_fail(one, error_set(&error, -EINVAL, "one of fromImage and fromSrc is needed"), &error);
}

/* ---- load ---- */

static void load_begin(ImageRequest *one) {
        Error error = ERROR_NONE;
        int r = image_load_start(one->api->store, take_fd(one->file), &job_events, one, &one->job, &error);

        if (r < 0)
                one_fail(one, r, &error);
}

void images_api_load(ImagesApi *api, HttpRequest *request, const char *name) {
        ImageRequest *one = one_new(api, request);

        (void)name;
        if (!one)
                return;
        one->stream_lines = true;
        receive(one, load_begin);
}

/* ---- save ---- */

static void on_saved(void *userdata, int r, const Error *error, Image *image) {
        ImageRequest *one = userdata;

        (void)image;
        one->job = NULL;
        if (one->request && r < 0) {
                one_fail(one, r, error);
                return;
        }
        if (one->request)
                http_respond_file(one_detach(one), 200, "Content-Type: application/x-tar\r\n", take_fd(one->file));
        one_free(one);
}

static const ImageJobEvents save_events = {NULL, on_saved};

/* "names" may stand several times, and each may be a list. */
static int read_names(HttpRequest *request, StringList *names) {
        Slice rest = http_request_query(request), key, value, part;
        int r = 0;

        while (r >= 0 && rest.data && url_query_next(&rest, &key, &value)) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                Slice list;

                if (!slice_equals(key, slice_from("names")))
                        continue;
                r = url_decode(&text, value, true, NULL);
                list = slice_from(buffer_string(&text) ?: "");
                while (r >= 0 && slice_split(&list, ',', &part))
                        r = string_list_add_slice(names, part);
        }
        return r;
}

void images_api_save(ImagesApi *api, HttpRequest *request, const char *name) {
        _cleanup_string_list_ StringList names = {0};
        ImageRequest *one = one_new(api, request);
        Error error = ERROR_NONE;
        int r;

        if (!one)
                return;
        r = *name ? string_list_add(&names, name) : read_names(request, &names);
        if (r < 0)
                (void)error_set_errno(&error, r, "cannot read the names");
        else if (names.length == 0)
                r = error_set(&error, -EINVAL, "no image is named");
        if (r >= 0)
                r = one->file = upload_open(api->store, &error);
        if (r >= 0)
                r = image_save_start(api->store, &names, one->file, &save_events, one, &one->job, &error);
        if (r < 0)
                one_fail(one, r, &error);
}

/* ---- push and login ---- */

/* Programs read the result from a line of its own. */
static void on_pushing(void *userdata, const char *id, const char *status, uint64_t current, uint64_t total) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        char tag[129], digest[72], size[21];

        on_progress(userdata, id, status, current, total);
        if (sscanf(status, "%128[^:]: digest: %71s size: %20[0-9]", tag, digest, size) != 3)
                return;
        (void)buffer_printf(&text, "{\"progressDetail\":{},\"aux\":{\"Tag\":\"%s\",\"Digest\":\"%s\",\"Size\":%s}}",
                            tag, digest, size);
        send_line(userdata, &text);
}

static const ImageJobEvents push_events = {on_pushing, on_done};

void images_api_push(ImagesApi *api, HttpRequest *request, const char *name) {
        _cleanup_free_ char *tag = images_query(request, "tag"), *full = images_join_name(name, tag);
        json_t *credentials = images_read_header(request, "X-Registry-Auth");
        const PushOptions options = {.name = full, .credentials = login_credentials(credentials)};
        ImageRequest *one = one_new(api, request);
        Error error = ERROR_NONE;
        int r = full ? 0 : -ENOMEM;

        if (one && r >= 0)
                r = image_push_start(api->store, &options, &push_events, one, &one->job, &error);
        json_decref(credentials);
        if (one && r < 0)
                one_fail(one, r, &error);
}

static void on_answer(void *userdata, const char *id, const char *status, uint64_t current, uint64_t total) {
        ImageRequest *one = userdata;

        (void)id;
        (void)current;
        (void)total;
        free(one->answer);
        one->answer = str_printf("%s\n", status);
}

static void on_asked(void *userdata, int r, const Error *error, Image *image) {
        ImageRequest *one = userdata;

        (void)image;
        one->job = NULL;
        if (one->request && r == -EACCES) {
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                JsonWriter writer = json_writer(&text);

                json_begin_object(&writer);
                json_field_string(&writer, "message", error->text);
                json_end_object(&writer);
                (void)buffer_append_byte(&text, '\n');
                images_respond_json(one_detach(one), 401, &text);
        } else if (one->request && (r < 0 || !one->answer)) {
                one_fail(one, r < 0 ? r : -ENOMEM, error);
                return;
        } else if (one->request)
                http_respond(one_detach(one), 200, JSON_HEADER, slice_from(one->answer));
        one_free(one);
}

static const ImageJobEvents question_events = {on_answer, on_asked};

void images_api_distribution(ImagesApi *api, HttpRequest *request, const char *name) {
        json_auto_t *credentials = images_read_header(request, "X-Registry-Auth");
        const RegistryOptions options = login_credentials(credentials);
        ImageRequest *one = one_new(api, request);
        Error error = ERROR_NONE;
        _cleanup_free_ char *only = images_query(request, "only");
        const ImageQuestion question = only && str_equals(only, "digest") ? IMAGE_ASK_DIGEST : IMAGE_ASK_ALL;
        int r;

        if (!one)
                return;
        r = image_describe_start(api->store, name, question, &options, &question_events, one, &one->job, &error);
        if (r < 0)
                one_fail(one, r, &error);
}

void images_api_login(ImagesApi *api, HttpRequest *request, const char *name) {
        Slice body = http_request_body(request);
        json_auto_t *sent = json_loadb(body.data ?: "", body.length, 0, NULL);
        json_t *credentials = login_normalize(sent);
        const RegistryOptions options = login_credentials(credentials);
        ImageRequest *one = one_new(api, request);
        Error error = ERROR_NONE;
        int r;

        (void)name;
        r = json_is_object(credentials) ? 0 : error_set(&error, -EINVAL, "the body must be a JSON object");
        if (one && r >= 0)
                r = image_login_start(api->store,
                                      json_string_value(json_object_get(credentials, "serveraddress")) ?: "", &options,
                                      &question_events, one, &one->job, &error);
        json_decref(credentials);
        if (one && r < 0)
                one_fail(one, r, &error);
}
