#include "containers/image/image-pull.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/app-labels.h"
#include "base/array.h"
#include "base/text.h"
#include "containers/image/login.h"
#include "containers/image/manifest.h"
#include "containers/image/parallel.h"
#include "containers/image/reference.h"
#include "os/file.h"

enum {
        SHORT_ID_LENGTH = 12,
        REDIRECTS_TO_PLATFORM_MAX = 2,
        PEER_CONNECT_SEC = 1, /* a peer is near, or has just died */
        PRESENT_CONNECT_SEC = 15, /* if the image is here: its unit should start soon, but two name servers may be down */
};

typedef struct Fetched {
        char id[DIGEST_TEXT_MAX], manifest[DIGEST_TEXT_MAX];
        char named[DIGEST_TEXT_MAX]; /* what the name stands for: the manifest, or a list with it */
} Fetched;

/* What the thread works on. */
typedef struct Pull {
        Reference reference;
        char full[REFERENCE_TEXT_MAX], brief[REFERENCE_TEXT_MAX];
        StringList peers;
        PeerCertificates certificates;
        RegistryOptions credentials;
        StringList secrets; /* its strings */
        char present[DIGEST_TEXT_MAX]; /* manifest of the image that has this name now; "": none */
        char present_id[DIGEST_TEXT_MAX];
        Fetched *known; /* the images of this repository and platform that are here */
        size_t n_known, known_capacity;
        char platform[PLATFORM_TEXT_MAX]; /* "": this machine's */
        bool all_tags, lends, peers_are_outdated;
        bool is_anonymous; /* `full` is then the only tag that it gets */
        StringList blocklist;
        PullPin pin;
        char pin_tag[REFERENCE_TEXT_MAX]; /* `pin` points to it */
        DiskMargin margin;
} Pull;

/* One attempt at one place. */
typedef struct Fetch {
        ImageJob *job;
        Registry *registry;
        const char *repository;
        const char *name;    /* of the image, for people */
        const char *present; /* manifest that is here as a whole; "": none */
        const char *platform;
        bool refuses_foreign;
        bool proves; /* nothing that is here counts, since a manifest could name the parts of any image */
        const Manifest *manifest; /* while its layers come */
        const StringList *diff_ids;
        const Content *content;
        Registry *peers[PULL_PEERS_MAX]; /* that may have the layers; NULL: did not answer */
        size_t n_peers;
        char part[SHORT_ID_LENGTH + 1]; /* the layer under way */
} Fetch;

static void pull_free(void *input) {
        Pull *pull = input;

        string_list_deinit(&pull->peers);
        string_list_deinit(&pull->blocklist);
        free(pull->known);
        string_list_deinit(&pull->secrets);
        free(pull);
}

static bool is_cancelled(void *job) {
        return image_job_is_cancelled(job);
}

static const char *short_id(const char *digest, char *text) {
        memcpy(text, digest_hex(digest), SHORT_ID_LENGTH);
        text[SHORT_ID_LENGTH] = '\0';
        return text;
}

/* ---- parts ---- */

static void on_progress(void *userdata, uint64_t current, uint64_t total) {
        Fetch *fetch = userdata;

        image_job_say(fetch->job, fetch->part, "Downloading", current, total);
}

/* -EAGAIN: it came in several parts, which do not fit together. */
static int fetch_blob_once(Fetch *fetch, Registry *registry, const ManifestPart *part, bool tell, Error *error) {
        _cleanup_content_writer_ ContentWriter writer = {.fd = -1};
        char digest[DIGEST_TEXT_MAX];
        int r = content_write_begin(&writer, fetch->content, part->size, error);

        writer.margin = image_job_margin(fetch->job);
        if (r >= 0)
                r = registry_get_blob(registry, fetch->repository, part->digest, part->size, &writer,
                                      tell ? on_progress : NULL, fetch, error);
        if (r >= 0) {
                const bool is_resumed = r > 0;

                r = content_write_end(&writer, part->digest, digest, error);
                r = r == -EBADMSG && is_resumed ? -EAGAIN : r;
        }
        return r;
}

static int fetch_blob_from(Fetch *fetch, Registry *registry, const ManifestPart *part, bool tell, Error *error) {
        int r = fetch_blob_once(fetch, registry, part, tell, error);

        if (r == -EAGAIN)
                r = fetch_blob_once(fetch, registry, part, tell, error);
        return r < 0 ? error_prefix(error, r, "%s", part->digest) : 0;
}

/* Bytes are what their digest says, whoever gives them: the machines beside us first. */
static int fetch_blob(Fetch *fetch, const ManifestPart *part, bool tell, Error *error) {
        if (!fetch->proves && content_has(fetch->content, part->digest, NULL))
                return 0;
        for (size_t i = 0; i < fetch->n_peers && !image_job_is_cancelled(fetch->job); i++) {
                int r = fetch->peers[i] ? fetch_blob_from(fetch, fetch->peers[i], part, tell, NULL) : -ENOENT;

                if (r >= 0)
                        return 0;
                if (r != -ENOENT)
                        fetch->peers[i] = image_registry_free(fetch->peers[i]);
        }
        return fetch_blob_from(fetch, fetch->registry, part, tell, error);
}

static int fetch_layer(Fetch *fetch, const ManifestPart *part, const char *diff_id, Error *error) {
        _cleanup_free_ char *path = image_store_layer_path(image_job_store(fetch->job), diff_id);
        _cleanup_(layer_turn_end) LayerTurn turn = {0};
        char expected[DIGEST_TEXT_MAX];
        int r;

        memcpy(expected, diff_id, sizeof(expected));
        (void)short_id(part->digest, fetch->part);
        if (fetch->proves)
                expected[0] = '\0'; /* so that it is unpacked even if a layer has that digest */
        if (!fetch->proves && path && access(path, F_OK) == 0 && content_has(fetch->content, part->digest, NULL)) {
                image_job_say(fetch->job, fetch->part, "Already exists", 0, 0);
                return 0;
        }
        image_job_say(fetch->job, fetch->part, "Pulling fs layer", 0, 0);
        r = image_job_take_turn(fetch->job, &turn, part->digest, fetch->part, error);
        if (r >= 0)
                r = fetch_blob(fetch, part, true, error);
        if (r < 0)
                return r;
        image_job_say(fetch->job, fetch->part, "Download complete", 0, 0);
        image_job_say(fetch->job, fetch->part, "Extracting", part->size, part->size);
        r = image_job_unpack(fetch->job, part->digest, expected, error);
        if (r >= 0 && !str_equals(expected, diff_id))
                return error_set(error, -EBADMSG, "the layer's files have the digest %s, but the image says %s",
                                 expected, diff_id);
        if (r >= 0)
                image_job_say(fetch->job, fetch->part, "Pull complete", 0, 0);
        return r;
}

/* With connections of its own. */
static int fetch_layer_in_parallel(void *userdata, size_t at, Error *error) {
        const Fetch *shared = userdata;
        Fetch own = *shared;
        int r = image_job_is_cancelled(own.job) ? error_set(error, -ECANCELED, "it was cancelled")
                                                : registry_clone(shared->registry, &own.registry, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < own.n_peers; i++)
                if (shared->peers[i] && registry_clone(shared->peers[i], &own.peers[i], NULL) < 0)
                        own.peers[i] = NULL;
        r = fetch_layer(&own, &own.manifest->layers[at], own.diff_ids->items[at], error);
        for (size_t i = 0; i < own.n_peers; i++)
                (void)image_registry_free(own.peers[i]);
        (void)image_registry_free(own.registry);
        return r;
}

/* The manifest of one image; of a list the one for this platform. */
static int fetch_manifest(Fetch *fetch, const char *reference, Buffer *text, Manifest *ret, char *ret_named,
                          Error *error) {
        char wanted[REFERENCE_TEXT_MAX];

        (void)snprintf(wanted, sizeof(wanted), "%s", reference);
        for (int step = 0; step < REDIRECTS_TO_PLATFORM_MAX; step++) {
                int r;

                r = registry_get_manifest(fetch->registry, fetch->repository, wanted, text, error);
                if (r == -ENOENT)
                        return error_prefix(error, r, "manifest for %s not found", fetch->name);
                if (r >= 0)
                        r = manifest_parse(buffer_slice(text),
                                           fetch->platform[0] ? fetch->platform : manifest_platform(), "linux", ret,
                                           error);
                if (r >= 0 && digest_is_valid(slice_from(wanted)) && !str_equals(wanted, ret->digest))
                        r = error_set(error, -EBADMSG,
                                      "the manifest has the digest %s and not %s: it was damaged on the way",
                                      ret->digest, wanted);
                if (r >= 0 && step == 0)
                        memcpy(ret_named, ret->digest, sizeof(ret->digest));
                if (r < 0 || !ret->is_list)
                        return r;
                /* Other machines ask for the list. A full disk must not fail the pull of an image that is here. */
                if (!content_has(fetch->content, ret->digest, NULL))
                        (void)content_put(fetch->content, buffer_slice(text), (char[DIGEST_TEXT_MAX]){0}, NULL);
                (void)snprintf(wanted, sizeof(wanted), "%s", ret->chosen.digest);
        }
        return error_set(error, -EBADMSG, "a list of manifests names a list");
}

static void say_pulling(const Fetch *fetch, const char *reference) {
        _cleanup_free_ char *text = str_printf("%s: Pulling from %s", reference, fetch->repository);

        image_job_say(fetch->job, "", text ?: "", 0, 0);
}

/* A layer takes room as an archive, and at least as much again as files. The writers watch over the rest. */
static int check_room(const Fetch *fetch, const Manifest *manifest, Error *error) {
        uint64_t missing = 0;

        for (size_t i = 0; i < manifest->layer_count; i++)
                if (!content_has(fetch->content, manifest->layers[i].digest, NULL))
                        missing += manifest->layers[i].size;
        return missing > 0 ? disk_check_room(fetch->content->directory, image_job_margin(fetch->job), 2 * missing, error) : 0;
}

static int fetch_image(Fetch *fetch, const char *reference, Fetched *ret, Error *error) {
        _cleanup_image_config_ ImageConfig config = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT, config_text = BUFFER_INIT;
        Manifest manifest;
        int r;

        r = fetch_manifest(fetch, reference, &text, &manifest, ret->named, error);
        if (r < 0)
                return r;
        say_pulling(fetch, reference);
        memcpy(ret->id, manifest.config.digest, sizeof(ret->id));
        if (str_equals(manifest.digest, fetch->present)) {
                memcpy(ret->manifest, manifest.digest, sizeof(manifest.digest));
                return 0;
        }
        r = check_room(fetch, &manifest, error);
        if (r < 0)
                return r;
        r = fetch_blob(fetch, &manifest.config, false, error);
        if (r >= 0)
                r = content_read(fetch->content, manifest.config.digest, MANIFEST_SIZE_MAX, &config_text, error);
        if (r >= 0)
                r = image_config_parse(buffer_slice(&config_text), &config, error);
        if (r >= 0 && config.diff_ids.length != manifest.layer_count)
                r = error_set(error, -EBADMSG,
                              "the image is damaged: its manifest has %zu layers, its configuration %zu",
                              manifest.layer_count, config.diff_ids.length);
        if (r >= 0)
                r = platform_check(fetch->platform, &config, fetch->name, error);
        if (r >= 0 && fetch->refuses_foreign && platform_is_foreign(&config))
                return error_set(error, -ENOEXEC, "its image is for %s, and this machine is %s", platform_name_of(&config),
                                 manifest_architecture());
        if (r >= 0) {
                Fetch layers = *fetch;

                layers.manifest = &manifest;
                layers.diff_ids = &config.diff_ids;
                r = parallel_run(manifest.layer_count, fetch_layer_in_parallel, &layers, error);
        }
        return r < 0 ? r : content_put(fetch->content, buffer_slice(&text), ret->manifest, error);
}

/* ---- places ---- */

static const char *wanted_version(const Reference *reference) {
        return reference->digest[0] ? reference->digest : reference->tag;
}

static int peer_new(ImageJob *job, const Pull *pull, const char *url, const char *space, Registry **ret, Error *error) {
        _cleanup_buffer_ Buffer authorities = BUFFER_INIT;
        RegistryOptions options = {.url = url,
                                   .space = space,
                                   .is_peer = true,
                                   .client = {.cert_file = pull->certificates.cert_file,
                                              .key_file = pull->certificates.key_file,
                                              .connect_seconds = PEER_CONNECT_SEC,
                                              .cancelled = is_cancelled,
                                              .userdata = job}};

        if (pull->certificates.ca_file && str_starts_with(url, "https:")) {
                int r = file_read(pull->certificates.ca_file, FILE_SMALL_MAX, &authorities, error);

                if (r < 0)
                        return r;
                options.client.authorities = buffer_string(&authorities);
        }
        return image_registry_new(&options, ret, error);
}

typedef enum Foreign { FOREIGN_REFUSED, FOREIGN_TAKEN } Foreign;

/* 0: one of them had it; -ENOSPC; else -ENOENT. `doubt` may be NULL, and gets the last failure other than "not here". */
static int fetch_from_peers_as(ImageJob *job, const Pull *pull, const Reference *reference, Foreign foreign,
                               Fetched *ret, Error *doubt) {
        for (size_t i = 0; i < pull->peers.length && !image_job_is_cancelled(job); i++) {
                _cleanup_(image_registry_freep) Registry *registry = NULL;
                Fetch fetch = {.job = job,
                               .repository = reference->path,
                               .name = pull->brief,
                               .present = pull->present,
                               .platform = pull->platform,
                               .refuses_foreign = foreign == FOREIGN_REFUSED && !pull->platform[0],
                               .content = image_store_content(image_job_store(job))};
                _cleanup_free_ char *text = NULL;
                Error error = ERROR_NONE;
                int r = peer_new(job, pull, pull->peers.items[i], reference->host, &registry, &error);

                fetch.registry = registry;
                if (r >= 0)
                        r = fetch_image(&fetch, wanted_version(reference), ret, &error);
                if (r == -ENOSPC)
                        return error_set(doubt, r, "%s", error.text);
                text = r >= 0 ? str_printf("Fetched from the machine at %s", pull->peers.items[i])
                              : str_printf("Not from the machine at %s: %s", pull->peers.items[i], error.text);
                if (text && r != -ENOENT)
                        image_job_say(job, "", text, 0, 0);
                if (r >= 0)
                        return 0;
                if (r != -ENOENT)
                        (void)error_set(doubt, r, "from the machine at %s: %s", pull->peers.items[i], error.text);
        }
        return -ENOENT;
}

static int fetch_from_peers(ImageJob *job, const Pull *pull, Fetched *ret, Error *doubt) {
        /* Under a registry's tag, a peer has the image for its own architecture. A digest, or an application's tag, names one image. */
        const bool is_exact = pull->reference.digest[0] || str_equals(pull->reference.host, APPLICATION_REGISTRY);

        return fetch_from_peers_as(job, pull, &pull->reference, is_exact ? FOREIGN_TAKEN : FOREIGN_REFUSED, ret, doubt);
}

typedef struct Attempt {
        ImageJob *job;
        const Pull *pull;
        Fetched *fetched;
        StringList *tags;
} Attempt;

/* 1: the name stands for an image that is here. Docker Hub counts each GET of a manifest against a quota. */
static int find_known(Registry *registry, const Pull *pull, Fetched *ret, Error *error) {
        char digest[DIGEST_TEXT_MAX];
        int r = 0;

        if (pull->is_anonymous && pull->reference.digest[0])
                return 0; /* the registry has to be asked */
        memcpy(digest, pull->reference.digest, sizeof(digest));
        if (!digest[0] && pull->n_known > 0)
                r = registry_resolve_tag(registry, pull->reference.path, pull->reference.tag, digest, error);
        for (size_t i = 0; r >= 0 && i < pull->n_known; i++)
                if (str_equals(pull->known[i].named, digest)) {
                        *ret = pull->known[i];
                        return 1;
                }
        return r;
}

/* The registry says what the image is; its parts may come from other machines. */
static int fetch_with_peers(Registry *registry, void *userdata, Error *error) {
        const Attempt *attempt = userdata;
        const Pull *pull = attempt->pull;
        Fetch fetch = {.job = attempt->job,
                       .registry = registry,
                       .repository = pull->reference.path,
                       .name = pull->brief,
                       .present = pull->present,
                       .platform = pull->platform,
                       .proves = pull->is_anonymous,
                       .content = image_store_content(image_job_store(attempt->job))};
        int r = find_known(registry, pull, attempt->fetched, error);

        if (r > 0)
                say_pulling(&fetch, wanted_version(&pull->reference));
        if (r != 0)
                return min_of(r, 0);
        for (size_t i = 0; i < pull->peers.length; i++)
                if (peer_new(attempt->job, pull, pull->peers.items[i], pull->reference.host, &fetch.peers[fetch.n_peers], NULL) >= 0)
                        fetch.n_peers++;
        r = fetch_image(&fetch, wanted_version(&pull->reference), attempt->fetched, error);
        for (size_t i = 0; i < fetch.n_peers; i++)
                (void)image_registry_free(fetch.peers[i]);
        return r;
}

static RegistryOptions registry_options(ImageJob *job, const Pull *pull) {
        RegistryOptions options = pull->credentials;

        options.only_reads = true;
        options.retrying = image_job_say_retry;
        options.client = (ExchangeClient){
                .connect_seconds = pull->present[0] ? PRESENT_CONNECT_SEC : 0, .cancelled = is_cancelled, .userdata = job};
        options.is_anonymous = pull->is_anonymous;
        options.client.blocklist = pull->is_anonymous ? &pull->blocklist : NULL;
        return options;
}

static int fetch_from_registry(ImageJob *job, const Pull *pull, Fetched *ret, Error *error) {
        const RegistryOptions options = registry_options(job, pull);
        Attempt attempt = {.job = job, .pull = pull, .fetched = ret};

        return registry_reach_mirrored(pull->reference.host, &options, fetch_with_peers, &attempt, error);
}

static void say_status(ImageJob *job, const char *what, const char *name, const char *more) {
        _cleanup_free_ char *text = str_printf("Status: %s %s%s", what, name, more);

        if (text)
                image_job_say(job, "", text, 0, 0);
}

static int pull_end(ImageJob *job, const Pull *pull, const Fetched *fetched, Error *error) {
        _cleanup_free_ char *digest = str_printf("Digest: %s", fetched->named);
        bool same = str_equals(fetched->id, pull->present_id);

        if (!digest || image_job_add(job, fetched->manifest, pull->full) < 0 ||
            image_job_add_transfer(job, "pull", fetched->id, pull->full, fetched->named) < 0)
                return error_set_errno(error, -ENOMEM, "cannot keep the image");
        if (fetched->named[0])
                image_job_say(job, "", digest, 0, 0);
        if (!pull->all_tags)
                say_status(job, same ? "Image is up to date for" : "Downloaded newer image for", pull->brief, "");
        return 0;
}

/* `r` and `doubt` are those of fetch_from_peers(). */
static int explain_peers(const Pull *pull, int r, const Error *doubt, Error *error) {
        if (r == -ENOSPC)
                return error_set(error, r, "%s", doubt->text);
        if (doubt->text[0])
                return error_set(error, -EHOSTUNREACH, "cannot fetch the image %s %s", pull->brief, doubt->text);
        if (pull->peers_are_outdated)
                return error_set(error, -EHOSTUNREACH, "the store does not say which machines may have the image %s", pull->brief);
        return error_set(error, -EHOSTUNREACH, "no machine that is on has the image %s", pull->brief);
}

static int pull_from_cluster(ImageJob *job, const Pull *pull, Error *error) {
        Error doubt = ERROR_NONE;
        Fetched fetched;
        const int r = fetch_from_peers(job, pull, &fetched, &doubt);

        return r < 0 ? explain_peers(pull, r, &doubt, error) : pull_end(job, pull, &fetched, error);
}

/* The peers are asked for the digest first, because that answer can be verified. */
static int fetch_pinned(ImageJob *job, const Pull *pull, const Reference *tag, Fetched *ret, Error *error) {
        Error doubt = ERROR_NONE;
        int r;

        if (pull->present[0]) {
                TEXT_COPY(ret->manifest, pull->present);
                TEXT_COPY(ret->id, pull->present_id);
                return 0;
        }
        r = fetch_from_peers(job, pull, ret, &doubt);
        if (r == -ENOENT)
                r = fetch_from_peers_as(job, pull, tag, FOREIGN_REFUSED, ret, &doubt);
        if (r == -ENOENT && !pull->pin.skips_registry)
                return fetch_from_registry(job, pull, ret, error);
        return r < 0 ? explain_peers(pull, r, &doubt, error) : 0;
}

static int give_pin_tag(ImageJob *job, const Pull *pull, const Fetched *fetched, Error *error) {
        const int r = image_job_add(job, fetched->manifest, pull->pin.tag);

        return r < 0 ? error_set_errno(error, r, "cannot keep the image") : 0;
}

static int pull_pinned(ImageJob *job, const Pull *pull, Error *error) {
        Fetched fetched;
        Reference tag;
        int r = reference_parse(pull->pin.tag, &tag, error);

        if (r < 0)
                return r;
        r = fetch_pinned(job, pull, &tag, &fetched, error);
        if (r < 0 && r != -ENOSPC && pull->pin.takes_foreign) {
                const int other = fetch_from_peers_as(job, pull, &tag, FOREIGN_TAKEN, &fetched, error);

                if (other >= 0)
                        return give_pin_tag(job, pull, &fetched, error);
                if (other == -ENOSPC)
                        return other;
        }
        if (r < 0)
                return r;
        TEXT_COPY(fetched.named, pull->reference.digest);
        r = give_pin_tag(job, pull, &fetched, error);
        return r < 0 ? r : pull_end(job, pull, &fetched, error);
}

/* What a tag means is the registry's to say: a peer's word counts only when no registry answers. A digest means the same
 * bytes everywhere. */
static int pull_one(ImageJob *job, const Pull *pull, Error *error) {
        bool by_digest = pull->reference.digest[0], is_away;
        _cleanup_free_ char *why = NULL;
        Fetched fetched;
        int r;

        if (pull->pin.tag)
                return pull_pinned(job, pull, error);
        if (str_equals(pull->reference.host, APPLICATION_REGISTRY))
                return pull_from_cluster(job, pull, error);
        r = by_digest && !pull->present[0] ? fetch_from_peers(job, pull, &fetched, NULL) : -ENOENT;

        if (r < 0)
                r = fetch_from_registry(job, pull, &fetched, error);
        /* A unit must also start while its registry is overloaded. A deploy must not pin an older image then. */
        is_away = r == -EHOSTUNREACH || (r == -EREMOTEIO && !pull->lends);
        if (is_away && !pull->present[0] && !by_digest && fetch_from_peers(job, pull, &fetched, NULL) >= 0) {
                why = str_printf("No registry answers (%s): another machine's image of that name is taken", error->text);
                image_job_say(job, "", why ?: "", 0, 0);
                fetched.named[0] = '\0'; /* with a digest, it would pass for an image that the registry has */
                r = 0;
        }
        if (r >= 0)
                return pull_end(job, pull, &fetched, error);
        if (r != -EHOSTUNREACH || !pull->present[0])
                return r;
        why = str_printf(": the one that is here is kept, since no registry answers (%s)", error->text);
        say_status(job, "Image is up to date for", pull->brief, why ?: "");
        r = image_job_add(job, pull->present, pull->full);
        return r < 0 ? error_set_errno(error, r, "cannot keep the image") : 0;
}

static int list_tags(Registry *registry, void *userdata, Error *error) {
        const Attempt *attempt = userdata;

        string_list_deinit(attempt->tags);
        return registry_list_tags(registry, attempt->pull->reference.path, attempt->tags, error);
}

static int pull_run(ImageJob *job, void *input, Error *error) {
        Pull *pull = input;
        const RegistryOptions options = registry_options(job, pull);
        _cleanup_string_list_ StringList tags = {0};
        Attempt attempt = {.job = job, .pull = pull, .tags = &tags};
        char repository[REFERENCE_TEXT_MAX];
        int r = pull->all_tags ? registry_reach_mirrored(pull->reference.host, &options, list_tags, &attempt, error)
                               : 0;

        if (pull->lends)
                image_job_set_lending(job);
        image_job_set_margin(job, pull->margin);
        if (tags.length == 0 && (r >= 0 || r == -ENOENT || r == -EHOSTUNREACH)) {
                pull->all_tags = false; /* without a list there is still "latest", here or on another machine */
                return pull_one(job, pull, error);
        }
        reference_format_repository(&pull->reference, repository);
        pull->present[0] = pull->present_id[0] = '\0';
        for (size_t i = 0; r >= 0 && i < tags.length; i++) {
                (void)snprintf(pull->brief, sizeof(pull->brief), "%.380s:%.129s", repository, tags.items[i]);
                r = strpbrk(tags.items[i], "/@")
                            ? error_set(error, -EBADMSG, "the registry lists \"%.128s\", which is not a valid tag",
                                        tags.items[i])
                            : reference_parse(pull->brief, &pull->reference, error);
                if (r < 0)
                        return r;
                reference_format(&pull->reference, pull->full);
                r = pull_one(job, pull, error);
        }
        if (r >= 0)
                say_status(job, "Downloaded newer image for", repository, "");
        return r;
}

/* It notes no digest, because NAME@DIGEST is a name, too. */
static int pull_anonymously(ImageJob *job, void *input, Error *error) {
        const Pull *pull = input;
        Fetched fetched;
        const int r = fetch_from_registry(job, pull, &fetched, error);

        if (r < 0)
                return r;
        if (image_job_add(job, fetched.manifest, pull->full) < 0)
                return error_set_errno(error, -ENOMEM, "cannot keep the image");
        return 0;
}

static int add_known(Pull *pull, const Image *image, const char *named) {
        Fetched *known;

        if (array_reserve(&pull->known, &pull->known_capacity, pull->n_known + 1) < 0)
                return -ENOMEM;
        known = &pull->known[pull->n_known++];
        memcpy(known->id, image->id, sizeof(known->id));
        memcpy(known->manifest, image->manifest, sizeof(known->manifest));
        (void)snprintf(known->named, sizeof(known->named), "%s", named);
        return 0;
}

/* The digest of a list stands for the images of all its platforms, and a configuration does not tell their variants apart. */
static int list_known(const ImageStore *store, Pull *pull) {
        const char *platform = pull->platform[0] ? pull->platform : manifest_architecture();
        char repository[REFERENCE_TEXT_MAX];
        const Image *image;
        int r = 0;

        reference_format_repository(&pull->reference, repository);
        for (size_t i = 0; r >= 0 && (image = image_store_at(store, i)); i++) {
                const bool is_wanted = str_equals(image->config.architecture ?: "", platform);

                if (str_equals(image->manifest, pull->present))
                        r = add_known(pull, image, image->manifest);
                for (size_t k = 0; r >= 0 && is_wanted && k < image->digests.length; k++) {
                        const char *name = image->digests.items[k];

                        if (str_starts_with(name, repository) && name[strlen(repository)] == '@')
                                r = add_known(pull, image, name + strlen(repository) + 1);
                }
        }
        return r;
}

static int take_pin(Pull *pull, const PullPin *pin, Error *error) {
        const char *digits = strrchr(pin->tag, '.');

        if (!str_starts_with(pin->tag, APPLICATION_TAG_PREFIX) || !pull->reference.digest[0] || !digits[1] ||
            !str_starts_with(digest_hex(pull->reference.digest), digits + 1))
                return error_set(error, -EINVAL, "%s is not an application's tag for that digest", pin->tag);
        TEXT_COPY(pull->pin_tag, pin->tag);
        pull->pin = *pin;
        pull->pin.tag = pull->pin_tag;
        pull->pin.skips_registry |= str_equals(pull->reference.host, APPLICATION_REGISTRY);
        return 0;
}

/* The image that the name stands for on this machine, or NULL. */
static const Image *find_present(const ImageStore *store, const Pull *pull) {
        Image *image;

        if (image_store_find(store, pull->full, &image, NULL) >= 0)
                return image;
        if (!pull->pin.tag || image_store_find(store, pull->pin.tag, &image, NULL) < 0)
                return NULL;
        return pull->platform[0] || !platform_is_foreign(&image->config) ? image : NULL;
}

int image_pull_start(ImageStore *store, const PullOptions *options, const ImageJobEvents *events, void *userdata,
                     ImageJob **ret, Error *error) {
        Pull *pull = calloc(1, sizeof(*pull));
        const Image *present;
        int r;

        if (!pull)
                return error_set_errno(error, -ENOMEM, "cannot pull");
        r = reference_parse(options->name, &pull->reference, error);
        for (size_t i = 0; r >= 0 && i < min_of(options->peers->length, (size_t)PULL_PEERS_MAX); i++)
                r = string_list_add(&pull->peers, options->peers->items[i]);
        pull->certificates = options->certificates;
        pull->lends = options->lends;
        pull->margin = options->margin;
        if (r >= 0 && options->pin.tag)
                r = take_pin(pull, &options->pin, error);
        pull->is_anonymous = options->only_tag != NULL;
        if (r >= 0)
                r = string_list_add_all(&pull->blocklist, options->blocklist);
        pull->peers_are_outdated = options->peers_are_outdated;
        pull->all_tags = options->all_tags && pull->reference.is_bare;
        if (r >= 0)
                r = platform_parse(options->platform, pull->platform, error);
        if (r >= 0)
                r = login_copy_credentials(&options->credentials, &pull->credentials, &pull->secrets);
        if (r < 0) {
                pull_free(pull);
                return r == -ENOMEM ? error_set_errno(error, r, "cannot pull") : r;
        }
        reference_format(&pull->reference, pull->full);
        if (pull->is_anonymous)
                TEXT_COPY(pull->full, options->only_tag);
        reference_format_short(&pull->reference, pull->brief);
        present = find_present(store, pull);
        if (present && platform_check(pull->platform, &present->config, pull->brief, NULL) >= 0) {
                memcpy(pull->present, present->manifest, sizeof(pull->present));
                memcpy(pull->present_id, present->id, sizeof(pull->present_id));
        }
        if (list_known(store, pull) < 0) {
                pull_free(pull);
                return error_set_errno(error, -ENOMEM, "cannot pull");
        }
        return image_job_start_remote(store, pull->is_anonymous ? pull_anonymously : pull_run, pull, pull_free, events,
                                      userdata, ret, error);
}
