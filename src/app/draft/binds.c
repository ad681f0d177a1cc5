/*
 * Decides what an absolute path is to the cluster: data, which ties its service and is copied, or files that the service
 * only needs to find. What an earlier version of the application had as data stays that, so that no copy ends unasked.
 */
#include <errno.h>

#include "app/draft/internal.h"
#include "base/json.h"
#include "fleet/unit/application-keys.h"
#include "fleet/unit/run-mounts.h"

/* The key of x-faering is a text, or a list of texts. */
static bool own_key_covers(const json_t *model, const char *key, const char *path) {
        const json_t *value = json_object_get(json_object_get(model, "x-faering"), key);

        for (size_t i = 0; i < json_array_size(value); i++)
                if (volume_contains(json_item(value, i), path))
                        return true;
        return json_is_string(value) && volume_contains(json_string_value(value), path);
}

/* The path of the machine that the mount writes to, or NULL. The caller frees it. */
static char *written_path(const ComposeProject *project, const json_t *mount) {
        const json_t *declared =
                json_object_get(json_object_get(project->model, "volumes"), json_text(mount, "source"));
        const char *source =
                declared ? json_text(json_object_get(declared, "driver_opts"), "device") : json_text(mount, "source");
        char *path;

        if (json_flag(mount, "read_only") || !volume_is_path(source) ||
            (!declared && compose_bind_is_relative(project, mount)))
                return NULL;
        path = strdup(source);
        if (path)
                volume_name_normalize(path);
        return path;
}

/* Whether a service of the project keeps data at the path, in it or around it. */
static bool is_written(const ComposeProject *project, const char *path) {
        const json_t *model, *mount;
        const char *name;
        size_t i;

        json_object_foreach (json_object_get(project->model, "services"), name, model)
                json_array_foreach (json_object_get(model, "volumes"), i, mount) {
                        _cleanup_free_ char *written = written_path(project, mount);

                        if (written && (volume_contains(written, path) || volume_contains(path, written)) &&
                            !volume_is_system_path(written) && !str_ends_with(written, ".sock") &&
                            !own_key_covers(model, "shared", json_text(mount, "source")))
                                return true;
                }
        return false;
}

static bool was_needed(const Drafting *service, const char *value) {
        const Service *old = version_service(service->input->known.current, service->name);

        return old && service_unit_has(old, "NeedsPath", value);
}

static bool is_on_share(const Drafting *service, const char *path) {
        return service->input->known.shares && pairs_has(service->input->known.shares, path);
}

static bool is_among(const StringList *paths, const char *path) {
        return paths && string_list_contains(paths, path);
}

bool app_path_is_made(const Drafting *service, const char *path) {
        const Service *old = version_service(service->input->known.current, service->name);

        if (old && string_list_contains(&old->made_paths, path))
                return true;
        return is_among(service->input->known.missing, path) && !was_needed(service, path);
}

int app_note_needed_path(Drafting *service, const char *path, bool is_shared) {
        json_t *now = json_object_get(service->unit, "paths"), *before = json_object_get(service->unit, "oldPaths");
        _cleanup_free_ char *lenient = str_printf("%s" PATH_OR_EMPTY, path);
        const bool had_it = was_needed(service, path);
        const bool is_made = string_list_contains(&service->record->made_paths, path);
        const AppKnown *known = &service->input->known;
        bool was_lenient, is_lenient;

        if (!lenient)
                return -ENOMEM;
        /* Any other path under "shared" may be missing, and the engine makes it. */
        if (is_shared && !had_it && (!is_on_share(service, path) || service->input->known.has_old_machine))
                return 0;
        if (is_made && !had_it && (is_among(known->missing, path) || is_among(known->empty, path)))
                return 0;
        was_lenient = was_needed(service, lenient);
        is_lenient = is_among(known->empty, path) && (was_lenient || !had_it);
        if ((had_it || !(is_shared || is_made)) && app_list_add(before, was_lenient ? lenient : path) < 0)
                return -ENOMEM;
        return app_list_add(now, is_lenient ? lenient : path);
}

BindRole app_judge_bind(const Drafting *service, const char *path, bool is_read_only) {
        const AppKnown *known = &service->input->known;
        const bool has_own_word = json_object_get(json_object_get(service->model, "x-faering"), "data");
        const bool is_asked = own_key_covers(service->model, "data", path);
        const bool is_only_read = is_read_only && !is_asked && !is_written(service->project, path);

        if (known->data && pairs_has(known->data, path) && !(is_only_read && has_own_word))
                return *pairs_get(known->data, path) ? BIND_DATA : BIND_OLD_DATA;
        if (known->has_old_machine && !(is_only_read && was_needed(service, path)))
                return BIND_OLD_DATA;
        if (is_only_read)
                return BIND_NEEDED;
        return !is_read_only && !is_asked && is_on_share(service, path) ? BIND_UNDECIDED : BIND_DATA;
}
