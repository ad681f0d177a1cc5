/* POST /build: a context comes in, and a build goes on as long as its client listens. */
#include "containers/build/build.h"

#include <errno.h>

#include "base/app-labels.h"
#include "base/encode.h"
#include "containers/api/build-answer.h"
#include "containers/api/build-query.h"
#include "containers/api/handlers.h"
#include "containers/image/reference.h"
#include "containers/image/upload.h"

typedef struct BuildRequest {
        BuildAnswer answer;
        BuildQuery query;
        ContainersApi *api;
        Upload upload;
        int file;
        PeersQuery *peers; /* NULL: not asked */
        Build *build;      /* NULL: not under way */
} BuildRequest;

static void one_free(BuildRequest *one) {
        build_answer_deinit(&one->answer);
        build_query_deinit(&one->query);
        if (one->file >= 0)
                (void)close(one->file);
        free(one);
}

static void on_gone(HttpRequest *request) {
        BuildRequest *one = http_request_data(request);

        one->answer.request = NULL;
        if (one->peers)
                peers_query_cancel(one->peers);
        if (one->build)
                build_cancel(one->build);
        else
                one_free(one);
}

static void fail(BuildRequest *one, int r, const Error *error) {
        build_answer_fail(&one->answer, r, 0, error->text[0] ? error->text : strerror(-r));
        one_free(one);
}

/* ---- while it is built ---- */

static void on_say(void *userdata, Slice text) {
        build_answer_say(&((BuildRequest *)userdata)->answer, false, text);
}

static void on_output(void *userdata, bool is_error, Slice bytes) {
        build_answer_say(&((BuildRequest *)userdata)->answer, is_error, bytes);
}

static void on_progress(void *userdata, const char *id, const char *status, uint64_t current, uint64_t total) {
        build_answer_progress(&((BuildRequest *)userdata)->answer, id, status, current, total);
}

static void say(BuildRequest *one, const char *what, const char *name) {
        _cleanup_free_ char *text = str_printf("%s %s\n", what, name);

        if (text)
                build_answer_say(&one->answer, false, slice_from(text));
}

static void on_warning(void *userdata, const char *text) {
        say(userdata, "[WARNING]:", text);
}

static void on_step(void *userdata, const char *title, unsigned line) {
        (void)line;
        if (title)
                say(userdata, "Step", title);
}

static void on_cached(void *userdata) {
        say(userdata, " --->", "Using cache");
}

static void on_stage(void *userdata, const Image *image) {
        build_answer_image(&((BuildRequest *)userdata)->answer, image->id);
}

static int find_secret(void *userdata, const char *id, Buffer *contents) {
        const BuildRequest *one = userdata;
        _cleanup_buffer_ Buffer encoded = BUFFER_INIT;

        if (url_query_get(slice_from(one->query.secrets ?: ""), id, &encoded) <= 0)
                return -ENOENT;
        return decode_base64(contents, BASE64_URL, buffer_slice(&encoded));
}

/* A name that a deploy moves from a person's image to its own no longer stands for anything that the person has made. */
static bool lends_name(const ImageStore *images, const Image *image, const char *name) {
        Image *before;

        if (image_store_may_lend(images, name))
                return true;
        return !str_starts_with(name, APPLICATION_TAG_PREFIX) && image_store_find(images, name, &before, NULL) >= 0 &&
               before != image;
}

static int tag(BuildRequest *one, Image *image, const char *name, Error *error) {
        char brief[REFERENCE_TEXT_MAX];
        ImageStore *images = one->api->engine->images;
        const bool lends = one->query.application && lends_name(images, image, name);
        Reference reference;
        int r = image_store_tag(images, image, name, error);

        if (r >= 0 && lends)
                r = image_store_lend(images, name, error);
        if (r >= 0)
                r = reference_parse(name, &reference, error);
        if (r < 0)
                return r;
        reference_format_short(&reference, brief);
        say(one, "Successfully tagged", brief);
        return 0;
}

static void on_done(void *userdata, int r, int code, const Error *error, Image *image) {
        BuildRequest *one = userdata;
        char id[13] = "";
        Error text = *error;

        if (r >= 0) {
                memcpy(id, digest_hex(image->id), sizeof(id) - 1);
                if (one->query.rules == BUILD_BUILDKIT)
                        on_stage(one, image);
                say(one, "Successfully built", id);
        }
        for (size_t i = 0; r >= 0 && i < one->query.names.length; i++)
                r = tag(one, image, one->query.names.items[i], &text);
        if (r < 0)
                build_answer_fail(&one->answer, r, code, text.text[0] ? text.text : strerror(-r));
        else
                build_answer_end(&one->answer, image->id);
        one_free(one);
}

/* ---- its beginning ---- */

static void begin(BuildRequest *one, const StringList *peers) {
        static const BuildEvents events = {.say = on_say,
                                           .warn = on_warning,
                                           .step = on_step,
                                           .cached = on_cached,
                                           .output = on_output,
                                           .progress = on_progress,
                                           .find_secret = find_secret,
                                           .stage = on_stage,
                                           .done = on_done};
        BuildOptions options = build_query_options(&one->query);
        Error error = ERROR_NONE;
        int r;

        options.context = take_fd(one->file);
        options.peers = peers;
        r = build_start(one->api->engine, &options, &events, one, &one->build, &error);
        if (r < 0)
                fail(one, r, &error);
}

static void on_peers(void *userdata, const StringList *urls) {
        BuildRequest *one = userdata;

        one->peers = NULL;
        begin(one, urls);
}

static void ask_peers(BuildRequest *one) {
        const StringList none = {0};

        if (one->api->images.peers)
                one->peers = peers_find(one->api->images.peers, on_peers, one);
        if (!one->peers)
                begin(one, &none);
}

static void on_piece(HttpRequest *request, Slice bytes) {
        BuildRequest *one = http_request_data(request);

        upload_add(&one->upload, one->file, bytes);
}

static void on_received(HttpRequest *request) {
        BuildRequest *one = http_request_data(request);
        Error error = ERROR_NONE;
        int r = upload_end(&one->upload, one->file, &error);

        if (r >= 0 && one->query.remote)
                (void)close(take_fd(one->file));
        if (r < 0)
                fail(one, r, &error);
        else
                ask_peers(one);
}

static void receive(ContainersApi *api, HttpRequest *request, bool is_confined) {
        BuildRequest *one = calloc(1, sizeof(*one));
        Error error = ERROR_NONE;
        int r;

        if (!one) {
                api_fail(request, 500, "out of memory");
                return;
        }
        one->api = api;
        one->file = -1;
        one->answer.request = request;
        http_request_set_data(request, one);
        http_request_set_gone(request, on_gone,
                              true); /* while a command runs in silence, that is all there is to see of it */
        r = build_query_read(request, &one->query, &error);
        if (r >= 0 && is_confined)
                r = build_query_confine(request, &one->query, &error);
        one->answer.quiet = one->query.quiet;
        if (r >= 0)
                r = one->file = upload_open(api->engine->images, &error);
        if (r < 0)
                fail(one, r, &error);
        else
                http_request_take_body(request, on_piece, on_received);
}

void api_build(ContainersApi *api, HttpRequest *request, const char *argument) {
        (void)argument;
        receive(api, request, false);
}

/* It has a route of its own, because an older engine would ignore a parameter and build without confinement. */
void api_confined_build(ContainersApi *api, HttpRequest *request, const char *argument) {
        (void)argument;
        receive(api, request, true);
}
