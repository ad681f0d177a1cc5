/*
 * The service's recording is read with its old editions and with the new ones. The cluster lacks the user's other files and
 * contexts, so only these differences can be carried out: a build of shipped files, and the keys that "env apply" covers.
 */
#include "cli/app/renewal.h"

#include <errno.h>

#include "app/deploy/images.h"
#include "app/deploy/installed.h"
#include "app/deploy/keys.h"
#include "app/deploy/sources.h"
#include "app/deploy/variables.h"
#include "app/draft/revise-variables.h"
#include "app/draft/revise.h"
#include "app/draft/shipped.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/containers/containers.h"

typedef struct Renewal {
        App *app;
        Revision *revision;
        Service *service;
        OpenBundle *bundle;
        json_t *recording;
        Replay running, wanted;
        Editions newer;
} Renewal;

static void renewal_deinit(Renewal *renewal) {
        json_decref(renewal->recording);
        replay_deinit(&renewal->running);
        replay_deinit(&renewal->wanted);
        editions_deinit(&renewal->newer);
}

int app_find_newer_edition(const ServiceEdition *pinned, const Edition **ret, Error *error) {
        const Edition *installed = NULL;
        const int r = installed_edition(pinned->project, &installed, error);

        if (r < 0 && r != -ENOENT)
                return r;
        *ret = installed && installed->number > pinned->number ? installed : NULL;
        return 0;
}

/* `why` continues "cannot be updated without its project, because". */
static int refuse(const Renewal *renewal, const char *why, const char *detail) {
        return ui_fail(renewal->app->ui,
                       "%s cannot be updated without its project, because %s%s. Nothing was changed: deploy with "
                       "--pull in the project's folder",
                       renewal->service->name, why, detail);
}

static VariablesChange change_to(const Renewal *renewal, const Replay *wanted) {
        return (VariablesChange){&renewal->running, wanted, sources_are_of_key(renewal->recording)};
}

static const json_t *work_in(const Renewal *renewal, const Replay *replay) {
        return json_object_get(replay->draft.work, renewal->service->name);
}

/* Adds the keys that differ, and that only a deploy can apply. */
static int list_unrevised(const Renewal *renewal, const Replay *wanted, StringList *keys) {
        if (app_list_unrevised(change_to(renewal, wanted), renewal->service->name, keys) < 0)
                return -ENOMEM;
        return app_list_unrevised_at_top(change_to(renewal, wanted), keys);
}

/* ---- the variables that the service runs with ---- */

/* 1 if that reading of the project gives the running service. -ENOMEM. */
static int gives_running(const Renewal *renewal, const Replay *replay) {
        _cleanup_version_ Version *trial = app_revision_new(renewal->revision->base);
        json_auto_t *container = json_deep_copy(renewal->bundle->container);
        json_auto_t *files = json_deep_copy(renewal->bundle->files);
        _cleanup_string_list_ StringList keys = {0};

        if (!trial || !container || !files || list_unrevised(renewal, replay, &keys) < 0 ||
            app_revise_variables(change_to(renewal, replay), trial, version_service(trial, renewal->service->name),
                                 container, files) < 0)
                return -ENOMEM;
        return keys.length == 0 && json_equal(container, renewal->bundle->container) &&
               json_equal(files, renewal->bundle->files);
}

/* An update must neither apply stored variables nor undo "env apply". Today's come first, since the edition may need a new one. */
static int settle_variables(Renewal *renewal) {
        _cleanup_app_variables_ AppVariables stored = {0};
        _cleanup_(replay_deinit) Replay today = {0};
        Error error = {.text = "out of memory"};
        App *app = renewal->app;
        int r = 0;

        if (app_variables_load(app->fleet, app->name, &stored, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if (recording_replay(renewal->recording, recording_stored(renewal->recording), &renewal->running, &error) < 0)
                return refuse(renewal, "its Compose file cannot be read again: ", error.text);
        if (recording_replay(renewal->recording, stored.values, &today, &error) >= 0)
                r = gives_running(renewal, &today);
        if (r > 0)
                return recording_set_stored(renewal->recording, stored.values) < 0 ? app_out_of_memory(app) : 0;
        if (r == 0)
                r = gives_running(renewal, &renewal->running);
        if (r < 0)
                return app_out_of_memory(app);
        return r > 0 ? 0 : refuse(renewal, "it runs with other variables than the stored ones", "");
}

/* ---- the new editions ---- */

static int read_with_newer(Renewal *renewal) {
        Error error = {.text = "out of memory"};
        App *app = renewal->app;

        service_editions_foreach (renewal->service, pinned) {
                const Edition *newer = NULL;

                if (app_find_newer_edition(pinned, &newer, &error) < 0 ||
                    (newer && editions_open(&renewal->newer, pinned->project, &error) < 0))
                        return ui_fail(app->ui, "%s", error.text);
                if (newer && recording_set_edition(renewal->recording, newer) < 0)
                        return app_out_of_memory(app);
        }
        if (recording_replay(renewal->recording, recording_stored(renewal->recording), &renewal->wanted, &error) < 0)
                return refuse(renewal, "its Compose file does not work with the new edition: ", error.text);
        return 0;
}

static bool has_services_of(const Replay *replay, const Replay *other) {
        version_foreach (other->draft.version, service)
                if (!version_service(replay->draft.version, service->name))
                        return false;
        return true;
}

/* Its bundle has the shipped files that it mounts. */
static int check_mounted(const Renewal *renewal) {
        const json_t *file;
        size_t i;

        json_array_foreach (json_object_get(work_in(renewal, &renewal->wanted), "files"), i, file) {
                const char *source = json_text(file, "source"), *inside;
                const Edition *newer = editions_locate(&renewal->newer, source, &inside);
                _cleanup_edition_ Edition *old = NULL;
                Error error = ERROR_NONE;

                if (!newer)
                        continue;
                if (editions_fetch(renewal->app->fleet, service_edition(renewal->service, newer->name), &old, &error) <
                    0)
                        return refuse(renewal, error.text, "");
                if (!editions_agree(old, newer, inside))
                        return refuse(renewal, "the new edition changes a mounted file: ", source + 1);
        }
        return 0;
}

static const Edition *find_context(const Renewal *renewal, const json_t *wanted) {
        const char *inside;

        return editions_locate(&renewal->newer, app_build_context(wanted), &inside);
}

static int check_differences(const Renewal *renewal) {
        const json_t *wanted = json_object_get(work_in(renewal, &renewal->wanted), "image");
        const bool builds = renewal->service->image.is_built && find_context(renewal, wanted);
        _cleanup_string_list_ StringList keys = {0};
        _cleanup_buffer_ Buffer names = BUFFER_INIT;

        if (!wanted || !has_services_of(&renewal->wanted, &renewal->running) ||
            !has_services_of(&renewal->running, &renewal->wanted))
                return refuse(renewal, "the new edition has other services", "");
        if (list_unrevised(renewal, &renewal->wanted, &keys) < 0)
                return app_out_of_memory(renewal->app);
        for (size_t i = 0; i < keys.length; i++)
                if (!builds || !str_equals(keys.items[i], "build"))
                        text_list(&names, keys.items[i]);
        if (buffer_length(&names) > 0)
                return refuse(renewal, "the new edition changes these keys: ", text_of(&names));
        if (builds && !shipped_build_is_closed(find_context(renewal, wanted), wanted, renewal->wanted.draft.work))
                return refuse(renewal, "its build has more settings than arguments, or may use another service's image",
                              "");
        return check_mounted(renewal);
}

/* ---- the image ---- */

static int run_builder(const Ui *ui, DockerClient *engine, const StringList *words) {
        return containers_run_verb(ui->program, engine, words);
}

/* The recording does not say which key has sent it, so these are the repositories that all of them may use. */
static int list_images_of_keys(App *app, StringList *images) {
        _cleanup_deploy_keys_ DeployKeys keys = {0};
        const DeployKey *first = NULL;
        Error error = ERROR_NONE;

        if (deploy_keys_load(app->fleet, app->name, &keys, &error) != 0)
                return ui_fail(app->ui, "%s", error.text);
        for (size_t k = 0; !first && k < keys.length; k++)
                if (!keys.items[k].is_read_only)
                        first = &keys.items[k];
        for (size_t i = 0; first && i < first->images.length; i++) {
                bool is_common = true;

                for (size_t k = 0; k < keys.length; k++)
                        is_common &= keys.items[k].is_read_only ||
                                     string_list_contains(&keys.items[k].images, first->images.items[i]);
                if (is_common && string_list_add(images, first->images.items[i]) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

/* A deploy key may have chosen the build's arguments, so the build is then confined like the key's own. */
static int build(Renewal *renewal) {
        const json_t *wanted = json_object_get(work_in(renewal, &renewal->wanted), "image");
        const Edition *edition = find_context(renewal, wanted);
        _cleanup_string_list_ StringList allowed = {0};
        const ImageWishes wishes = {.builder = run_builder,
                                    .confined = sources_are_of_key(renewal->recording) ? &allowed : NULL,
                                    .editions = &renewal->newer};
        Service *service = renewal->service;
        Error error = {.text = "out of memory"};
        json_auto_t *image = NULL;
        char digest[APP_DIGEST_TEXT];

        if (!edition || !service->image.is_built)
                return 0;
        if (wishes.confined && list_images_of_keys(renewal->app, &allowed) != 0)
                return CLI_FAILED;
        if (app_build_again(renewal->app, &wishes, service, wanted, &image) != 0)
                return CLI_FAILED;
        if (app_revise_image(service, renewal->bundle->container, image, &error) < 0)
                return refuse(renewal, error.text, "");
        if (shipped_digest_build(edition, wanted, digest) < 0 ||
            recording_note_build(renewal->recording, service->name, digest) < 0)
                return app_out_of_memory(renewal->app);
        return 0;
}

/* ---- the whole ---- */

int app_renew_service(App *app, Revision *revision, Service *service, OpenBundle *bundle, json_t **ret_recording) {
        _cleanup_(renewal_deinit) Renewal renewal = {app, revision, service, .bundle = bundle};

        if (!strchr(service->source, '@'))
                return refuse(&renewal, "the cluster has not kept its Compose files", "");
        if (sources_read(app, service->source, &renewal.recording) != 0 || settle_variables(&renewal) != 0)
                return CLI_FAILED;
        if (read_with_newer(&renewal) != 0 || check_differences(&renewal) != 0)
                return CLI_FAILED;
        if (app_revise_variables(change_to(&renewal, &renewal.wanted), revision->version, service, bundle->container,
                                 bundle->files) < 0)
                return app_out_of_memory(app);
        if (build(&renewal) != 0)
                return CLI_FAILED;
        *ret_recording = take_ptr(renewal.recording);
        return 0;
}

int app_seal_renewal(App *app, Service *service, json_t *recording) {
        Error error = ERROR_NONE;

        if (app_check_lock(app) != 0)
                return CLI_FAILED;
        service_editions_foreach (service, pinned) {
                const Edition *newer = NULL;

                if (app_find_newer_edition(pinned, &newer, &error) < 0)
                        return ui_fail(app->ui, "%s", error.text);
                if (newer && editions_pin(app, newer, pinned->is_built_from, service) != 0)
                        return CLI_FAILED;
        }
        return sources_replace(app, service, recording);
}
