/* Starts the jobs of a build, and passes on what they say. */
#include "containers/build/work.h"

#include <assert.h>
#include <errno.h>

#include "base/app-labels.h"
#include "containers/engine/build-blocklist.h"
#include "containers/image/digest.h"
#include "containers/image/image-pull.h"
#include "containers/image/login.h"
#include "containers/image/reference.h"

void build_say(Build *build, const char *format, ...) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        va_list arguments;

        if (build->rules != BUILD_CLASSIC)
                return;
        va_start(arguments, format);
        (void)buffer_vprintf(&text, format, arguments);
        va_end(arguments);
        build->events->say(build->userdata, buffer_slice(&text));
}

int build_check(const Build *build, Error *error) {
        return build->cancelled || build->engine->stopping ? error_set(error, -ECANCELED, "Build cancelled") : 0;
}

/* The caller frees it. NULL without memory. */
static char *base_tag(const Build *build, const char *name) {
        char digest[DIGEST_TEXT_MAX];

        if (digest_of(slice_from(name), digest) < 0)
                return NULL;
        return str_printf(APPLICATION_TAG_PREFIX "%s." APPLICATION_BASE_TAG "%.16s", build->application,
                          digest_hex(digest));
}

/* An image that a deploy has pulled to build on goes with the application, by a tag that follows its name. Without that
 * tag it merely stays longer. */
static void hold_base(const Build *build, const char *name, Image *image) {
        _cleanup_free_ char *tag = build->application && image->lent.length > 0 ? base_tag(build, name) : NULL;

        if (tag)
                (void)image_store_tag(build->engine->images, image, tag, NULL);
}

/* ---- threads ---- */

static void keep_input(void *input) {
        (void)input; /* it is the build */
}

static void on_progress(void *userdata, const char *id, const char *status, uint64_t current, uint64_t total) {
        Build *build = userdata;

        build->events->progress(build->userdata, id, status, current, total);
}

static void on_worked(void *userdata, int r, const Error *error, Image *image) {
        Build *build = userdata;
        Error text = *error;

        build->job = NULL;
        build->made = image;
        for (size_t i = 0; i < build->warnings.length; i++)
                build->events->warn(build->userdata, build->warnings.items[i]);
        string_list_deinit(&build->warnings);
        build->worked(build, build_check(build, &text) ?: r, &text);
}

const ImageJobEvents build_job_events = {on_progress, on_worked};

int build_progress(void *job, uint64_t current, uint64_t total) {
        if (image_job_is_cancelled(job))
                return -ECANCELED;
        if (total > 0)
                image_job_say(job, "", "Downloading", current, total);
        return 0;
}

int build_work(Build *build, ImageJobRun run, BuildDone done, Error *error) {
        assert(!build->job);
        build->worked = done;
        return image_job_start_step(build->engine->images, run, build, keep_input, &build_job_events, build,
                                    &build->job, error);
}

/* ---- images that others have made ---- */

int build_find_image(const Build *build, const char *name, const char *platform, Image **ret, Error *error) {
        int r = build->pull ? -ENOENT : image_store_find(build->engine->images, name, ret, error);

        if (r >= 0)
                r = platform_check(platform, &(*ret)->config, name, error);
        if (r >= 0)
                hold_base(build, name, *ret);
        return r == -ENOENT ? 0 : r < 0 ? r : 1;
}

/* The log-in for the registry of an image, as X-Registry-Config has it. */
static const json_t *find_credentials(const Build *build, const Reference *reference) {
        const json_t *found = json_object_get(build->credentials, reference->host);

        if (found || !str_equals(reference->host, REFERENCE_HOST_DEFAULT))
                return found;
        return json_object_get(build->credentials, "https://index.docker.io/v1/");
}

static void on_pulled(void *userdata, int r, const Error *error, Image *image) {
        Build *build = userdata;

        if (r >= 0 && image)
                hold_base(build, build->pulled, image);
        on_worked(build, r, error, image);
}

static int pull(Build *build, const Reference *reference, Error *error) {
        static const ImageJobEvents events = {on_progress, on_pulled};
        const json_t *login = find_credentials(build, reference);
        const StringList none = {0};
        /* Peers serve a digest whichever repository it is of. */
        const bool skips_peers = build->is_confined && reference->digest[0];
        const PullOptions options = {.name = build->pulled,
                                     .platform = build->pull_platform,
                                     .lends = build->application,
                                     .peers = skips_peers ? &none : &build->peers,
                                     .certificates = build->engine->settings->certificates,
                                     .credentials = login_credentials(login)};

        return image_pull_start(build->engine->images, &options, &events, build, &build->job, error);
}

static int pull_with(Build *build, json_t *login, Error *error) {
        Reference reference;
        int r = build_check(build, error);

        if (r < 0)
                return r;
        r = reference_parse(build->pulled, &reference, error);
        if (r < 0)
                return r;
        build->credentials = build->credentials ?: json_object();
        if (json_object_set_new(build->credentials, reference.host, login ? json_incref(login) : json_object()) < 0)
                return -ENOMEM;
        return pull(build, &reference, error);
}

void build_take_login(Build *build, json_t *login) {
        Error error = ERROR_NONE;
        int r = pull_with(build, login, &error);

        if (r < 0)
                build->worked(build, r, &error);
}

static int note_pull(Build *build, const char *name, const char *platform, BuildDone done) {
        free(build->pulled);
        free(build->pull_platform);
        build->pulled = strdup(name);
        build->pull_platform = strdup(platform);
        build->worked = done;
        return build->pulled && build->pull_platform ? 0 : -ENOMEM;
}

bool build_find_own_base(const Build *build, const char *name, const char *platform, Image **ret) {
        _cleanup_free_ char *tag = base_tag(build, name);
        Error error = ERROR_NONE;

        return tag && !build->pull && image_store_find(build->engine->images, tag, ret, &error) >= 0 &&
               platform_check(platform, &(*ret)->config, name, &error) >= 0;
}

int build_pull_anonymously(Build *build, const char *name, const char *platform, BuildDone done, Error *error) {
        _cleanup_free_ char *tag = base_tag(build, name);
        const StringList none = {0};
        const PullOptions options = {
                .name = name, .platform = platform, .peers = &none, .only_tag = tag, .blocklist = &build->blocklist};
        int r;

        if (!tag || note_pull(build, name, platform, done) < 0)
                return -ENOMEM;
        r = build_blocklist_make(build->engine, &build->blocklist, error);
        if (r < 0)
                return r;
        build->pulls_anonymously = true;
        return image_pull_start(build->engine->images, &options, &build_job_events, build, &build->job, error);
}

int build_pull(Build *build, const char *name, const char *platform, BuildDone done, Error *error) {
        Reference reference;
        int r = reference_parse(name, &reference, error);

        if (r < 0)
                return r;
        if (note_pull(build, name, platform, done) < 0)
                return -ENOMEM;
        build->pulls_anonymously = false;
        if (build->events->login && !find_credentials(build, &reference))
                return build->events->login(build->userdata, reference.host);
        return pull(build, &reference, error);
}

int build_read_image(const Build *build, const Image *image, json_t **ret, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = content_read(image_store_content(build->engine->images), image->id, MANIFEST_SIZE_MAX, &text, error);

        if (r < 0)
                return r;
        *ret = json_loadb(buffer_data(&text) ?: "", buffer_length(&text), 0, NULL);
        return *ret ? 0 : error_set(error, -EBADMSG, "the configuration %s is damaged", image->id);
}
