#include "containers/buildkit/context.h"

#include <errno.h>

#include "containers/buildkit/texts.h"
#include "containers/dockerfile/ignore.h"
#include "containers/image/upload.h"

enum { PROGRESS_STEP = 1024 * 1024 };

/* Where the client has an archive that came to it on its standard input. */
#define UPLOAD_URL "http://buildkit-session/"

struct ClientContext {
        const ImageStore *store;
        GrpcConnection *client;
        const SolveOptions *options;
        const ClientContextEvents *events;
        void *userdata;
        ClientTexts texts;
        char *ignore_name;
        GrpcCall *pull; /* of an archive; under way, or NULL */
        int file;       /* the archive */
        Upload upload;
};

static void context_free(ClientContext *context) {
        if (context->file >= 0)
                (void)close(context->file);
        client_texts_deinit(&context->texts);
        free(context->ignore_name);
        free(context);
}

CLEANUP_DEFINE(ClientContext, context_free)

static void finish(ClientContext *context, int r, const Error *error) {
        const Slice none = {NULL, 0};

        if (context->upload.received > 0)
                context->events->progress(context->userdata, context->upload.received);
        context->events->done(context->userdata, r, error, r < 0 ? -1 : take_fd(context->file),
                              r < 0 ? none : client_texts_find(&context->texts, context->options->filename),
                              r < 0 ? none : client_texts_find(&context->texts, context->ignore_name));
        context_free(context);
}

void client_context_cancel(ClientContext *context) {
        if (context->texts.sync)
                file_sync_cancel(context->texts.sync);
        else if (context->pull)
                grpc_cancel(context->pull);
}

/* ---- an archive that the client was given ---- */

static void on_piece(GrpcCall *call, Slice message) {
        ClientContext *context = call->userdata;
        uint64_t before = context->upload.received;
        ProtoField field;

        while (proto_next(&message, &field) > 0)
                if (field.number == 1 && field.is_bytes)
                        upload_add(&context->upload, context->file, field.bytes);
        if (before / PROGRESS_STEP != context->upload.received / PROGRESS_STEP)
                context->events->progress(context->userdata, context->upload.received);
}

static void on_pulled(GrpcCall *call, GrpcStatus status, const char *text) {
        ClientContext *context = call->userdata;
        Error error = ERROR_NONE;
        int r = status == GRPC_OK ? upload_end(&context->upload, context->file, &error)
                                  : error_set(&error, status == GRPC_CANCELLED ? -ECANCELED : -EIO,
                                              "cannot get the archive from the client: %s", text);

        context->pull = NULL;
        finish(context, r, &error);
}

static int fetch_archive(ClientContext *context) {
        static const GrpcCallEvents events = {.message = on_piece, .closed = on_pulled};
        _cleanup_string_list_ StringList headers = {0};
        const char *const items[] = {"urlpath", context->options->url + strlen(UPLOAD_URL) - 1, "urlhost",
                                     "buildkit-session"};
        int r = 0;

        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(items); i++)
                r = string_list_add(&headers, items[i]);
        if (r >= 0)
                context->pull = grpc_call(context->client, "/moby.upload.v1.Upload/Pull", &headers, &events, context);
        if (context->pull)
                grpc_end(context->pull);
        return r < 0 ? r : context->pull ? 0 : -ENOMEM;
}

static int open_archive(ClientContext *context, Error *error) {
        context->file = upload_open(context->store, error);
        return context->file < 0 ? context->file : fetch_archive(context);
}

/* ---- the Dockerfile ---- */

static void on_definition(ClientTexts *texts, int r, const Error *error) {
        ClientContext *context = container_of(texts, ClientContext, texts);
        const SolveOptions *options = context->options;
        Error text = *error;

        if (r >= 0 && !client_texts_find(texts, options->filename).data)
                r = error_set(&text, -ENOENT, "failed to read dockerfile: open %s: no such file or directory",
                              options->filename);
        if (r >= 0 && options->url && !client_context_is_remote(options)) {
                r = open_archive(context, &text);
                if (r >= 0)
                        return;
        }
        finish(context, r, &text);
}

bool client_context_is_remote(const SolveOptions *options) {
        return options->url && !str_starts_with(options->url, UPLOAD_URL);
}

bool client_context_is_needed(const SolveOptions *options) {
        return !client_context_is_remote(options) || options->own_dockerfile;
}

int client_context_start(const ImageStore *store, GrpcConnection *client, const SolveOptions *options,
                         const ClientContextEvents *events, void *userdata, ClientContext **ret, Error *error) {
        _cleanup_(context_freep) ClientContext *context = calloc(1, sizeof(*context));
        int r;

        if (!context)
                return -ENOMEM;
        *context = (ClientContext){.store = store,
                                   .client = client,
                                   .options = options,
                                   .events = events,
                                   .userdata = userdata,
                                   .texts = {.done = on_definition},
                                   .ignore_name = str_printf("%s" IGNORE_FILE, options->filename),
                                   .file = -1};
        if (!context->ignore_name)
                return -ENOMEM;
        r = options->url && !options->own_dockerfile ? open_archive(context, error)
                                                     : client_texts_start(&context->texts, client, "dockerfile",
                                                                          options->filename, context->ignore_name);
        if (r >= 0)
                *ret = take_ptr(context);
        return r;
}
