/* Joins the base image, the stage's settings and the build's layers into a configuration and a manifest. */
#include "containers/build/export.h"

#include <errno.h>

#include "base/json.h"

static json_t *time_text(WallUsec at) {
        char text[IMAGE_TIME_TEXT_MAX];

        image_time_format(at, text);
        return json_string(text);
}

int export_add_history(json_t *history, const char *note, WallUsec created, bool has_layer) {
        json_auto_t *entry = json_pack("{s:s, s:s}", "created_by", note, "comment", "buildkit.dockerfile.v0");

        if (!entry || (created > 0 && json_object_set_new(entry, "created", time_text(created)) < 0) ||
            (!has_layer && json_object_set_new(entry, "empty_layer", json_true()) < 0))
                return -ENOMEM;
        return json_array_append(history, entry) < 0 ? -ENOMEM : 0;
}

/* Tools pair the entries with the layers, so each layer of the base gets one. */
static json_t *base_history(const json_t *base) {
        const json_t *written = json_object_get(base, "history");
        json_auto_t *history = json_is_array(written) ? json_deep_copy(written) : json_array();
        size_t layers = 0;

        for (size_t i = 0; i < json_array_size(history); i++)
                layers += !json_flag(json_array_get(history, i), "empty_layer");
        for (; layers < json_array_size(json_object_get(json_object_get(base, "rootfs"), "diff_ids")); layers++)
                if (json_array_append_new(history, json_object()) < 0)
                        return NULL;
        return json_incref(history);
}

static int put_history(const Export *export, json_t *root) {
        json_auto_t *history = base_history(export->base);
        json_auto_t *time = time_text(export->epoch >= 0 ? export->epoch : image_time_read(export->base, "created"));

        for (size_t i = 0; i < json_array_size(export->history); i++) {
                json_auto_t *entry = json_deep_copy(json_array_get(export->history, i));

                if (export->epoch < 0 && json_object_get(entry, "created")) {
                        json_decref(time);
                        time = json_incref(json_object_get(entry, "created"));
                }
                if (json_object_set(entry, "created", time) < 0 || json_array_append(history, entry) < 0)
                        return -ENOMEM;
        }
        return json_object_set(root, "history", history) | json_object_set(root, "created", time);
}

static int copy_members(json_t *to, const json_t *from, const char *const *keys) {
        for (; *keys; keys++) {
                const json_t *value = json_object_get(from, *keys);

                if (value && !json_is_null(value) && json_object_set_new(to, *keys, json_deep_copy(value)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int put_platform(json_t *root, const char *platform) {
        const size_t length = strcspn(platform, "/");

        (void)json_object_del(root, "variant");
        if (platform[length] && json_object_set_new(root, "variant", json_string(platform + length + 1)) < 0)
                return -ENOMEM;
        return json_object_set_new(root, "architecture", json_stringn(platform, length));
}

json_t *export_configuration(const Export *export) {
        static const char *const inherited[] = {"architecture", "variant", "author", NULL};
        static const char *const settings[] = {"ArgsEscaped", "Cmd",     "Entrypoint", "Env",   "ExposedPorts",
                                               "Healthcheck", "Labels",  "OnBuild",    "Shell", "StopSignal",
                                               "User",        "Volumes", "WorkingDir", NULL};
        json_auto_t *config = json_object();
        json_auto_t *layers = json_array();
        json_auto_t *root = json_pack("{s:s, s:s, s:O, s:{s:s, s:O}}", "architecture", manifest_architecture(), "os",
                                      "linux", "config", config, "rootfs", "type", "layers", "diff_ids", layers);

        if (!root || copy_members(root, export->base, inherited) < 0 ||
            copy_members(config, export->stage->config, settings) < 0 || put_history(export, root) < 0)
                return NULL;
        if (export->platform[0] && put_platform(root, export->platform) < 0)
                return NULL;
        if (export->stage->author && json_object_set_new(root, "author", json_string(export->stage->author)) < 0)
                return NULL;
        for (size_t i = 0; i < export->diff_ids->length; i++)
                if (json_array_append_new(layers, json_string(export->diff_ids->items[i])) < 0)
                        return NULL;
        return json_incref(root);
}

static int read_base(const Content *content, const char *digest, Manifest *ret, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = content_read(content, digest, MANIFEST_SIZE_MAX, &text, error);

        return r < 0 ? r : manifest_parse(buffer_slice(&text), manifest_platform(), "linux", ret, error);
}

/* The build's own archives are not compressed, so their digests are their diff ids. */
static int add_layers(const Content *content, const StringList *diff_ids, Manifest *manifest, Error *error) {
        while (manifest->layer_count < min_of(diff_ids->length, (size_t)IMAGE_LAYERS_MAX)) {
                ManifestPart *part = &manifest->layers[manifest->layer_count];

                memcpy(part->digest, diff_ids->items[manifest->layer_count++], sizeof(part->digest));
                if (!content_has(content, part->digest, &part->size))
                        return error_set(error, -ENOENT, "the layer %s is gone: run \"docker builder prune --all\"",
                                         part->digest);
        }
        return 0;
}

int build_export_write(ImageJob *job, const Export *export, Error *error) {
        const Content *content = image_store_content(image_job_store(job));
        json_auto_t *root = export_configuration(export);
        _cleanup_free_ char *text = json_dumps(root, JSON_COMPACT | JSON_SORT_KEYS);
        char digest[DIGEST_TEXT_MAX];
        Manifest manifest = {0};
        int r = export->base ? read_base(content, export->base_manifest, &manifest, error) : 0;

        if (r < 0)
                return r;
        if (!text)
                return error_set(error, -EINVAL, "cannot write the image's configuration: a text in it is not UTF-8");
        r = add_layers(content, export->diff_ids, &manifest, error);
        if (r < 0)
                return r;
        manifest.config.size = strlen(text);
        r = content_put(content, slice_from(text), manifest.config.digest, error);
        if (r < 0)
                return r;
        r = image_job_put_manifest(job, &manifest, digest, error);
        return r < 0 ? r : image_job_add(job, digest, NULL);
}
