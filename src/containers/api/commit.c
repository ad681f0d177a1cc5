/* POST /commit: a container is paused, what it has changed becomes a layer, and the container goes on meanwhile. */
#include <errno.h>
#include <unistd.h>

#include "containers/api/handlers.h"
#include "containers/engine/files.h"
#include "containers/image/image-commit.h"
#include "containers/image/upload.h"

typedef struct Commit {
        EngineCall pause;
        FilesCall files;
        ImageJob *job;        /* NULL: none under way */
        HttpRequest *request; /* NULL: nobody waits any more */
        ContainersApi *api;
        Container *container; /* until the layer is there */
        bool paused;
        int r; /* of the layer */
        Error error;
        char parent[DIGEST_TEXT_MAX];
        char *base, *name, *author, *message, *created_by;
        json_t *config, *container_config;
        StringList changes;
} Commit;

static void commit_free(Commit *commit) {
        char *texts[] = {commit->base, commit->name, commit->author, commit->message, commit->created_by};

        for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
                free(texts[i]);
        files_call_deinit(&commit->files);
        string_list_deinit(&commit->changes);
        json_decref(commit->config);
        json_decref(commit->container_config);
        free(commit);
}

static void fail(Commit *commit, int r, const Error *error) {
        if (commit->request) {
                http_request_set_gone(commit->request, NULL, false);
                api_fail_errno(commit->request, r, error);
        }
        commit_free(commit);
}

/* The image is made all the same. */
static void on_gone(HttpRequest *request) {
        ((Commit *)http_request_data(request))->request = NULL;
}

/* ---- the image ---- */

static void on_committed(void *userdata, int r, const Error *error, Image *image) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);
        Commit *commit = userdata;
        const Container *container = map_get(&commit->api->engine->by_id, slice_from(commit->files.path));

        if (r < 0 || !image) {
                fail(commit, r, error);
                return;
        }
        if (commit->name)
                image_store_emit(commit->api->engine->images, "tag", image, commit->name);
        if (container)
                engine_emit_with(container, "commit",
                                 json_pack("{s:s, s:s, s:s}", "comment", commit->message ?: "", "imageID", image->id,
                                           "imageRef", commit->name ?: ""));
        if (commit->request) {
                json_begin_object(&json);
                json_field_string(&json, "Id", image->id);
                json_end_object(&json);
                http_request_set_gone(commit->request, NULL, false);
                api_respond_json(commit->request, 201, &text);
        }
        commit_free(commit);
}

static const ImageJobEvents events = {NULL, on_committed};

static void make_image(Commit *commit) {
        const CommitOptions options = {.base = commit->base,
                                       .parent = commit->parent,
                                       .name = commit->name,
                                       .author = commit->author,
                                       .message = commit->message,
                                       .created_by = commit->created_by,
                                       .config = commit->config,
                                       .container = commit->files.path,
                                       .container_config = commit->container_config,
                                       .changes = &commit->changes,
                                       .now = clock_wall()};
        Error error = ERROR_NONE;
        int r = lseek(commit->files.file, 0, SEEK_SET) < 0 ? -errno : 0;

        if (r >= 0)
                r = image_commit_start(commit->api->engine->images, take_fd(commit->files.file), &options, &events,
                                       commit, &commit->job, &error);
        if (r < 0)
                fail(commit, r, &error);
}

/* ---- the layer ---- */

static void go_on(Commit *commit) {
        if (commit->r < 0)
                fail(commit, commit->r, &commit->error);
        else
                make_image(commit);
}

static void on_resumed(EngineCall *call, int r, const Error *error) {
        (void)r;
        (void)error; /* it may have ended meanwhile */
        go_on(container_of(call, Commit, pause));
}

static void on_layer(FilesCall *call, int r, const Error *error) {
        Commit *commit = container_of(call, Commit, files);
        Container *container;

        if (commit->api->engine->stopping) {
                commit_free(commit);
                return;
        }
        commit->r = r;
        commit->error = *error;
        container = commit->paused ? map_get(&commit->api->engine->by_id, slice_from(call->path)) : NULL;
        if (!container) {
                go_on(commit);
                return;
        }
        commit->pause.done = on_resumed;
        engine_pause(container, false, &commit->pause);
}

static void make_layer(Commit *commit) {
        Error error = ERROR_NONE;
        int r = files_start(commit->container, &commit->files, &error);

        if (r < 0)
                on_layer(&commit->files, r, &error);
}

static void on_paused(EngineCall *call, int r, const Error *error) {
        Commit *commit = container_of(call, Commit, pause);

        (void)error; /* one that runs on is committed, too, as it is */
        commit->paused = r >= 0;
        make_layer(commit);
}

/* ---- the request ---- */

/* What the body says counts more than what the container was made with. */
static json_t *merge_config(const Container *container, const json_t *body) {
        json_t *config = json_deep_copy(container->config), *value;
        const char *key;

        json_object_foreach ((json_t *)(uintptr_t)body, key, value)
                if (!json_is_null(value) && !(json_is_string(value) && json_string_length(value) == 0))
                        (void)json_object_set(config, key, value);
        return config;
}

static char *join_command(const Container *container) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        for (size_t i = 0; i < container->spec.command.length; i++)
                (void)buffer_printf(&text, "%s%s", i ? " " : "", container->spec.command.items[i]);
        return buffer_steal_string(&text, NULL);
}

static int fill(Commit *commit, HttpRequest *request, const json_t *body, Error *error) {
        _cleanup_free_ char *repository = api_query(request, "repo"), *tag = api_query(request, "tag");
        Image *image;
        int r = image_store_find(commit->api->engine->images, commit->container->image_id, &image, error);

        if (r < 0)
                return r;
        memcpy(commit->parent, image->id, sizeof(commit->parent));
        commit->base = strdup(image->manifest);
        commit->author = api_query(request, "author");
        commit->message = api_query(request, "comment");
        commit->created_by = join_command(commit->container);
        commit->config = merge_config(commit->container, body);
        commit->container_config = json_incref(commit->container->config);
        commit->files.path = strdup(commit->container->id);
        if (repository && repository[0])
                commit->name = tag && tag[0] ? str_printf("%s:%s", repository, tag) : strdup(repository);
        if (!commit->base || !commit->config || !commit->files.path || (repository && repository[0] && !commit->name))
                return -ENOMEM;
        commit->files.file = upload_open(commit->api->engine->images, error);
        if (commit->files.file < 0)
                return commit->files.file;
        return api_query_list(request, "changes", &commit->changes);
}

void api_commit(ContainersApi *api, HttpRequest *request, const char *argument) {
        _cleanup_free_ char *name = api_query(request, "container");
        Container *container = api_container(api, request, name ?: "");
        json_auto_t *body = container ? api_body(request) : NULL;
        Commit *commit = body ? calloc(1, sizeof(*commit)) : NULL;
        Error error = ERROR_NONE;
        int r;

        (void)argument;
        if (!container || !body)
                return;
        if (!commit) {
                api_fail(request, 500, "out of memory");
                return;
        }
        *commit = (Commit){.api = api, .container = container, .request = request};
        commit->files = (FilesCall){.action = FILES_LAYER, .file = -1, .done = on_layer};
        http_request_set_data(request, commit);
        http_request_set_gone(request, on_gone, false);
        r = fill(commit, request, body, &error);
        if (r < 0) {
                fail(commit, r, &error);
        } else if (container_is_running(container) && !container->paused && api_query_bool(request, "pause", true)) {
                commit->pause.done = on_paused;
                engine_pause(container, true, &commit->pause);
        } else {
                make_layer(commit);
        }
}
