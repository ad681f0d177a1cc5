/* What the verbs and the service share: the notes in the store, and the sealed settings. */
#include "data/offsite/offsite.h"

#include <errno.h>

#include "base/encode.h"
#include "base/json.h"
#include "data/offsite/settings.h"
#include "data/offsite/writers.h"
#include "os/caller.h"
#include "os/user-file.h"

void offsite_deinit(Offsite *offsite) {
        (void)system_free(offsite->system);
        json_decref(offsite->notes);
        json_decref(offsite->settings);
}

/* ---- the store ---- */

int offsite_read_notes(Offsite *offsite, Freshness freshness, bool must_be_on, Error *error) {
        const json_t *settings;
        int r = offsite->system ? 0 : service_open_store(offsite->fleet, &offsite->system, error);

        if (r < 0)
                return r;
        json_decref(take_ptr(offsite->notes));
        r = offsite_notes_read(offsite->system, freshness, &offsite->notes, error);
        if (r < 0)
                return r;
        settings = json_object_get(offsite->notes, "settings");
        if (json_int(settings, "format") > OFFSITE_FORMAT)
                return error_set(error, -ENOTSUP,
                                 OFFSITE_SETTINGS_KEY " has format %lld, and this release reads format %d",
                                 (long long)json_int(settings, "format"), OFFSITE_FORMAT);
        if (must_be_on && !settings)
                return error_set(error, -ENOENT,
                                 "this cluster has no off-site repository; \"faering offsite set\" gives it one");
        return 0;
}

int offsite_request_run(Offsite *offsite, const char *proof, Error *error) {
        const json_t *before = json_object_get(offsite->notes, "request");
        const char *id = json_text(json_object_get(offsite->notes, "settings"), "id");
        const json_int_t number = max_of(json_int(before, "request") + 1, (json_int_t)clock_wall());
        json_auto_t *request = str_equals(json_text(before, "settings"), id)
                                       ? json_deep_copy(before)
                                       : json_pack("{s:s, s:I}", "settings", id, "since", (json_int_t)offsite_now());

        if (json_object_set_new(request, "request", json_integer(number)) < 0 ||
            (proof && json_object_set_new(request, proof, json_integer(number)) < 0))
                return -ENOMEM;
        /* New settings get a new "since", but the cluster stays the same writer. */
        if (json_object_set_new(request, "writer", json_integer(writers_own(before) ?: writers_own(request))) < 0)
                return -ENOMEM;
        return service_put(offsite->system, OFFSITE_REQUEST_KEY, take_ptr(request), 0, error)
                       ?: offsite_read_notes(offsite, READ_QUORUM, true, error);
}

/* ---- the sealed settings ---- */

int offsite_unseal(FleetClient *fleet, const char *bundle, const char *path, Buffer *to, Error *error) {
        _cleanup_free_ char *target = str_printf("/faering/v1/files/%s", bundle);
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int r =
                target ? fleet_client_send(fleet,
                                           &(FleetRequest){.method = "GET", .target = target, .takes_refusals = true},
                                           &answer, error)
                       : -ENOMEM;
        const json_t *file = json_array_get(json_object_get(answer.json, "files"), 0);

        if (r < 0)
                return r;
        if (answer.status == 404)
                return error_set(error, -ENOENT, "the bundle %s was removed; run \"faering offsite set\" again",
                                 bundle);
        if (!str_equals(json_text(file, "path"), path) ||
            decode_base64(to, BASE64_STANDARD, slice_from(json_text(file, "data"))) < 0)
                return error_set(error, -EACCES, "cannot open the bundle %s: %s", bundle,
                                 answer.status == 200 ? "it has other content" : fleet_answer_message(&answer));
        return 0;
}

void offsite_prepare_restic(Offsite *offsite) {
        const char *image = json_text(offsite->settings, "image");

        offsite->restic.variables = json_object_get(offsite->settings, "variables");
        offsite->restic.is_append_only = json_flag(offsite->settings, "appendOnly");
        offsite->restic.image = *image ? image : OFFSITE_IMAGE_DEFAULT;
}

static int read_env_file(const char *path, bool is_for_machines, json_t **ret, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_string_list_ StringList warnings = {0};
        json_t *variables = NULL;
        int r = user_file_read(path, FILE_SMALL_MAX, &text, error);

        if (r < 0)
                return r;
        r = offsite_variables_parse(buffer_text(&text), &warnings, &variables, error);
        for (size_t i = 0; i < warnings.length; i++)
                (void)fprintf(stderr, "warning: %s: %s\n", path, warnings.items[i]);
        if (r < 0)
                return error_prefix(error, r, "%s", path);
        *ret = json_pack("{s:o}", "variables", variables);
        if (*ret && caller_get() && !is_for_machines && offsite_local_path(variables))
                return error_set(error, -EINVAL,
                                 "%s: the repository is a directory, which would be one of the server and not of this "
                                 "computer. Log in to a voter for that",
                                 path);
        return *ret ? 0 : -ENOMEM;
}

static int unseal_settings(Offsite *offsite, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = offsite->notes ? 0 : offsite_read_notes(offsite, READ_LOCAL, true, error);

        if (r < 0)
                return error_prefix(error, r, "give --env-file, since the cluster's settings cannot be had");
        r = offsite_unseal(offsite->fleet, json_text(json_object_get(offsite->notes, "settings"), "bundle"),
                           OFFSITE_SETTINGS_FILE, &text, error);
        return r ?: offsite_settings_parse(buffer_text(&text), &offsite->settings, error);
}

int offsite_load_settings(Offsite *offsite, const char *env_file, const char *image, Error *error) {
        int r;

        if (image && (!*image || *image == '-' || !utf8_is_valid(slice_from(image))))
                return error_set(error, -EINVAL, "--image needs the name of an image, such as " OFFSITE_IMAGE_DEFAULT);
        r = env_file ? read_env_file(env_file, offsite->is_for_machines, &offsite->settings, error)
                     : unseal_settings(offsite, error);
        if (r < 0)
                return r;
        if (image && json_object_set_new(offsite->settings, "image", json_string(image)) < 0)
                return -ENOMEM;
        offsite_prepare_restic(offsite);
        return 0;
}
