#include "containers/image/image-push.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>

#include "containers/image/login.h"
#include "containers/image/manifest.h"
#include "containers/image/parallel.h"
#include "containers/image/reference.h"

enum { SHORT_ID_LENGTH = 12 };

typedef struct Push {
        Reference reference;
        char host[LOGIN_HOST_MAX];   /* of a log-in */
        StringList names, manifests; /* pair by pair */
        ImageQuestion question;
        RegistryOptions credentials;
        StringList secrets; /* its strings */
} Push;

/* One upload. */
typedef struct Upload {
        ImageJob *job;
        const Push *push;
        const Content *content;
        const Registry *registry; /* while the layers of `manifest` go */
        const Manifest *manifest;
        char part[SHORT_ID_LENGTH + 1];
} Upload;

static void push_free(void *input) {
        Push *push = input;

        string_list_deinit(&push->names);
        string_list_deinit(&push->manifests);
        string_list_deinit(&push->secrets);
        free(push);
}

CLEANUP_DEFINE(Push, push_free)

static bool is_cancelled(void *job) {
        return image_job_is_cancelled(job);
}

static RegistryOptions registry_options(ImageJob *job, const Push *push) {
        RegistryOptions options = push->credentials;

        options.retrying = image_job_say_retry;
        options.client = (ExchangeClient){.cancelled = is_cancelled, .userdata = job};
        return options;
}

/* ---- push ---- */

static void on_progress(void *userdata, uint64_t current, uint64_t total) {
        const Upload *upload = userdata;

        image_job_say(upload->job, upload->part, "Pushing", current, total);
}

static int put_part(Upload *upload, Registry *registry, const ManifestPart *part, bool is_layer, Error *error) {
        const char *repository = upload->push->reference.path;
        _cleanup_free_ char *path = content_path(upload->content, part->digest);
        _cleanup_free_ char *key = str_printf("%s/%s@%s", upload->push->reference.host, repository, part->digest);
        _cleanup_(layer_turn_end) LayerTurn turn = {0};
        _cleanup_close_ int file = -1;
        uint64_t size;
        int r;

        (void)snprintf(upload->part, sizeof(upload->part), "%.*s", SHORT_ID_LENGTH, digest_hex(part->digest));
        r = is_layer ? image_job_take_turn(upload->job, &turn, key ?: part->digest, upload->part, error) : 0;
        if (r >= 0)
                r = registry_has_blob(registry, repository, part->digest, error);
        if (r != 0) {
                if (r > 0 && is_layer)
                        image_job_say(upload->job, upload->part, "Layer already exists", 0, 0);
                return r;
        }
        file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
        if (file < 0 || !content_has(upload->content, part->digest, &size))
                return error_set_errno(error, path ? -errno : -ENOMEM, "a part of the image is missing here: %s",
                                       part->digest);
        r = registry_put_blob(registry, repository, part->digest, file, size, is_layer ? on_progress : NULL, upload,
                              error);
        if (r >= 0 && is_layer)
                image_job_say(upload->job, upload->part, "Pushed", 0, 0);
        return r;
}

static int put_layer_in_parallel(void *userdata, size_t at, Error *error) {
        Upload own = *(const Upload *)userdata;
        _cleanup_(image_registry_freep) Registry *registry = NULL;
        int r = registry_clone(own.registry, &registry, error);

        return r < 0 ? r : put_part(&own, registry, &own.manifest->layers[at], true, error);
}

static int push_one(Upload *upload, Registry *registry, const char *name, const char *digest, Error *error) {
        const char *tag = strrchr(name, ':') + 1;
        const Push *push = upload->push;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_free_ char *last = NULL;
        Manifest manifest;
        int r = content_read(upload->content, digest, MANIFEST_SIZE_MAX, &text, error);

        if (r >= 0)
                r = manifest_parse(buffer_slice(&text), manifest_platform(), "linux", &manifest, error);
        if (r >= 0)
                r = put_part(upload, registry, &manifest.config, false, error); /* first: the layers share its log-in */
        if (r >= 0) {
                Upload layers = *upload;

                for (size_t i = 0; i < manifest.layer_count; i++) {
                        memcpy(layers.part, digest_hex(manifest.layers[i].digest), SHORT_ID_LENGTH);
                        image_job_say(upload->job, layers.part, "Preparing", 0, 0);
                }
                layers.registry = registry;
                layers.manifest = &manifest;
                r = parallel_run(manifest.layer_count, put_layer_in_parallel, &layers, error);
        }
        if (r >= 0)
                r = registry_put_manifest(registry, push->reference.path, tag, manifest_media_type(buffer_slice(&text)),
                                          buffer_slice(&text), error);
        if (r < 0)
                return r;
        last = str_printf("%s: digest: %s size: %zu", tag, digest, buffer_length(&text));
        image_job_say(upload->job, "", last ?: "", 0, 0);
        return image_job_add_transfer(upload->job, "push", manifest.config.digest, name, digest);
}

static int push_all(Registry *registry, void *userdata, Error *error) {
        Upload *upload = userdata;
        int r = 0;

        for (size_t i = 0; r >= 0 && i < upload->push->manifests.length; i++)
                r = push_one(upload, registry, upload->push->names.items[i], upload->push->manifests.items[i], error);
        return r;
}

static int push_run(ImageJob *job, void *input, Error *error) {
        const Push *push = input;
        const RegistryOptions options = registry_options(job, push);
        Upload upload = {.job = job, .push = push, .content = image_store_content(image_job_store(job))};
        char repository[REFERENCE_TEXT_MAX];
        _cleanup_free_ char *first = NULL;

        reference_format_repository(&push->reference, repository);
        first = str_printf("The push refers to repository [%s]", repository);
        image_job_say(job, "", first ?: "", 0, 0);
        if (push->manifests.length == 0)
                return error_set(error, -ENOENT, "An image does not exist locally with the tag: %s", repository);
        return image_registry_reach(push->reference.host, &options, push_all, &upload, error);
}

int image_push_start(ImageStore *store, const PushOptions *options, const ImageJobEvents *events, void *userdata,
                     ImageJob **ret, Error *error) {
        _cleanup_(push_freep) Push *push = calloc(1, sizeof(*push));
        char full[REFERENCE_TEXT_MAX];
        Image *image;
        int r = push ? reference_parse(options->name, &push->reference, error) : -ENOMEM;

        if (r >= 0 && push->reference.digest[0])
                r = error_set(error, -EINVAL, "cannot push a digest reference");
        if (r >= 0)
                r = login_copy_credentials(&options->credentials, &push->credentials, &push->secrets);
        if (r < 0)
                return r;
        reference_format(&push->reference, full);
        r = push->reference.is_bare ? image_store_list_tags(store, &push->reference, &push->names)
                                    : string_list_add(&push->names, full);
        for (size_t i = 0;
             r >= 0 && i < push->names.length && image_store_find(store, push->names.items[i], &image, NULL) >= 0; i++)
                r = string_list_add(&push->manifests, image->manifest);
        return r < 0 ? r
                     : image_job_start_remote(store, push_run, take_ptr(push), push_free, events, userdata, ret, error);
}

/* ---- questions ---- */

/* Takes `answer`. */
static int say_answer(ImageJob *job, json_t *answer) {
        _cleanup_free_ char *text = json_dumps(answer, JSON_COMPACT);

        json_decref(answer);
        if (text)
                image_job_say(job, "", text, 0, 0);
        return text ? 0 : -ENOMEM;
}

/* A single image has it in its configuration. */
static int add_platform(const Upload *upload, Registry *registry, Slice text, json_t *platforms, Error *error) {
        _cleanup_content_writer_ ContentWriter writer = {.fd = -1};
        json_auto_t *config = NULL;
        Manifest manifest;
        int r = manifest_parse(text, "", "", &manifest, error);

        if (r >= 0)
                r = content_write_begin(&writer, upload->content, manifest.config.size, error);
        if (r >= 0)
                r = registry_get_blob(registry, upload->push->reference.path, manifest.config.digest,
                                      manifest.config.size, &writer, NULL, NULL, error);
        if (r < 0)
                return r;
        config = json_load_file(writer.path, 0, NULL);
        (void)json_array_append_new(platforms,
                                    json_pack("{s:O*, s:O*}", "architecture", json_object_get(config, "architecture"),
                                              "os", json_object_get(config, "os")));
        return 0;
}

static int describe(Registry *registry, void *userdata, Error *error) {
        const Upload *upload = userdata;
        const Reference *reference = &upload->push->reference;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = registry_get_manifest(registry, reference->path,
                                      reference->digest[0] ? reference->digest : reference->tag, &text, error);
        json_auto_t *root = json_loadb(buffer_data(&text) ?: "", buffer_length(&text), 0, NULL),
                    *platforms = json_array();
        const json_t *list = json_object_get(root, "manifests");
        char digest[DIGEST_TEXT_MAX];

        for (size_t i = 0; i < json_array_size(list); i++)
                (void)json_array_append(platforms, json_object_get(json_array_get(list, i), "platform"));
        if (r == -ENOENT)
                return error_prefix(error, r, "manifest for %s not found", reference->path);
        if (r >= 0 && !list)
                r = add_platform(upload, registry, buffer_slice(&text), platforms, error);
        if (r >= 0)
                r = digest_of(buffer_slice(&text), digest);
        if (r < 0)
                return r;
        return say_answer(upload->job, json_pack("{s:{s:s, s:s, s:I}, s:O}", "Descriptor", "mediaType",
                                                 manifest_media_type(buffer_slice(&text)), "digest", digest, "size",
                                                 (json_int_t)buffer_length(&text), "Platforms", platforms));
}

/* A registry that answers no HEAD, or names no digest in that answer, is asked for the manifest. */
static int resolve(Registry *registry, void *userdata, Error *error) {
        const Upload *upload = userdata;
        const Reference *reference = &upload->push->reference;
        char digest[DIGEST_TEXT_MAX];
        const int r = registry_resolve_tag(registry, reference->path, reference->tag, digest, error);

        if (r < 0)
                return r;
        if (!digest[0])
                return describe(registry, userdata, error);
        return say_answer(upload->job, json_pack("{s:{s:s}}", "Descriptor", "digest", digest));
}

static int describe_run(ImageJob *job, void *input, Error *error) {
        Upload upload = {.job = job, .push = input, .content = image_store_content(image_job_store(job))};
        const bool resolves = upload.push->question == IMAGE_ASK_DIGEST && !upload.push->reference.digest[0];
        RegistryOptions options = registry_options(job, upload.push);

        options.only_reads = true;
        return registry_reach_mirrored(upload.push->reference.host, &options, resolves ? resolve : describe, &upload,
                                       error);
}

int image_describe_start(ImageStore *store, const char *name, ImageQuestion question,
                         const RegistryOptions *credentials, const ImageJobEvents *events, void *userdata,
                         ImageJob **ret, Error *error) {
        _cleanup_(push_freep) Push *push = calloc(1, sizeof(*push));
        int r = push ? reference_parse(name, &push->reference, error) : -ENOMEM;

        if (r < 0)
                return r;
        r = login_copy_credentials(credentials, &push->credentials, &push->secrets);
        if (r < 0)
                return r;
        push->question = question;
        return image_job_start_remote(store, describe_run, take_ptr(push), push_free, events, userdata, ret, error);
}

static int check(Registry *registry, void *job, Error *error) {
        int r = registry_check(registry, error);

        return r < 0 ? r
                     : say_answer(job, json_pack("{s:s, s:s}", "IdentityToken", registry_new_identity_token(registry),
                                                 "Status", "Login Succeeded"));
}

static int login_run(ImageJob *job, void *input, Error *error) {
        const Push *push = input;
        const RegistryOptions options = registry_options(job, push);

        return image_registry_reach(push->host, &options, check, job, error);
}

int image_login_start(ImageStore *store, const char *server, const RegistryOptions *credentials,
                      const ImageJobEvents *events, void *userdata, ImageJob **ret, Error *error) {
        _cleanup_(push_freep) Push *push = calloc(1, sizeof(*push));

        if (!push || login_copy_credentials(credentials, &push->credentials, &push->secrets) < 0)
                return -ENOMEM;
        login_host(server, push->host);
        return image_job_start_remote(store, login_run, take_ptr(push), push_free, events, userdata, ret, error);
}
