/* An image reaches a unit's text through the bundle's version, and from there the units that follow it. See unit-text.c. */
#include "app/draft/revise.h"

#include <errno.h>

#include "base/text.h"

#define FOLLOWS "Follows="
#define SINCE "Since="

Version *app_revision_new(const Version *version) {
        _cleanup_version_ Version *copy = version_new(version->name);

        if (!copy || json_object_update(copy->networks, version->networks) < 0 ||
            string_list_add_all(&copy->uploads, &version->uploads) < 0 ||
            keep_text(&copy->room, version->bound, &copy->bound) < 0)
                return NULL;
        version_foreach (version, service)
                if (version_copy_service(copy, service) < 0)
                        return NULL;
        return take_ptr(copy);
}

int app_revise_image(Service *service, json_t *container, const json_t *image, Error *error) {
        json_auto_t *old = service_write_image(service);
        const bool had_check = service->health_msec > 0;

        if (!old || service_read_image(service, image) < 0 || app_apply_image(service, container) < 0)
                return -ENOMEM;
        if (!json_equal(json_object_get(old, "volumes"), json_object_get(image, "volumes")))
                return error_set(error, -EINVAL, "the new image of %s has other VOLUME lines", service->name);
        if (had_check != (service->health_msec > 0))
                return error_set(error, -EINVAL, "the new image of %s has %s health check", service->name,
                                 had_check ? "lost its" : "got a");
        return 0;
}

/* The service that the line follows, if its unit has changed. */
static const Service *find_followed(const Version *revision, const Version *old, const char *line) {
        const Service *other;

        if (!str_starts_with(line, FOLLOWS))
                return NULL;
        line += strlen(FOLLOWS);
        other = map_get(&revision->by_name, (Slice){line, strcspn(line, " \n")});
        return other && !str_equals(other->unit, version_service(old, other->name)->unit) ? other : NULL;
}

/* Ends a job's text that has changed. */
static void mark_job(const AppEarlier *running, const char *name, Buffer *text) {
        const Service *job = version_service(running->version, name);

        if (job && str_starts_with(job->unit, text_of(text)) && str_starts_with(job->unit + buffer_length(text), SINCE))
                (void)buffer_append_string(text, job->unit + buffer_length(text));
        else
                (void)buffer_printf(text, SINCE "%u\n", running->number);
}

/* A job's mark is its last line, so by then it is known whether the job has changed. */
static int rewrite(const Version *revision, const Version *old, Service *service, const AppEarlier *running,
                   bool is_timer) {
        const Service *was = version_service(old, service->name);
        Slice rest = slice_from(is_timer ? was->timer : was->unit), line;
        bool has_changed = !str_equals(was->bundle, service->bundle);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        char digest[APP_DIGEST_TEXT];

        while (rest.length > 0 && slice_split(&rest, '\n', &line)) {
                const Service *followed = find_followed(revision, old, line.data);

                if (followed && app_digest(slice_from(followed->unit), digest) < 0)
                        return -ENOMEM;
                has_changed |= followed != NULL;
                if (followed)
                        (void)buffer_printf(&text, FOLLOWS "%s %.12s\n", followed->name, digest);
                else if (str_starts_with(line.data, "Files="))
                        (void)buffer_printf(&text, "Files=%s\n", service->bundle);
                else if (has_changed && str_starts_with(line.data, SINCE))
                        mark_job(running, service->name, &text);
                else
                        (void)buffer_printf(&text, "%.*s\n", (int)line.length, line.data);
        }
        if (buffer_failed(&text))
                return -ENOMEM;
        return keep_text(&service->room, text_of(&text), is_timer ? &service->timer : &service->unit);
}

int app_revise_units(Version *revision, const Version *old, const AppEarlier *running) {
        version_foreach (revision, service)
                if (rewrite(revision, old, service, running, false) < 0 ||
                    rewrite(revision, old, service, running, true) < 0)
                        return -ENOMEM;
        return 0;
}
