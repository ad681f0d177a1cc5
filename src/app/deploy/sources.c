/* A recording is no part of what makes two services equal. It has the paths of one computer, and must restart nothing. */
#include "app/deploy/sources.h"

#include "app/deploy/sealed.h"
#include "base/json.h"

static const SealedKind kind = {"sources", 1};

/* Any further file may be an env_file, which takes the stored variables even if it is empty. */
static bool may_use_variables(const ComposeProject *project) {
        return project->n_inputs > 0 || project->files.length > 1 + project->overrides.length;
}

int sources_seal(App *app, Project *project, const StringList *only) {
        _cleanup_free_ char *bundle = NULL;
        const char *source = SERVICE_NO_VARIABLES;
        Error error = ERROR_NONE;

        if (head_is_preview(&app->state.head)) /* its project is not its file as that stands */
                return 0;
        if (may_use_variables(&project->compose)) {
                if (json_object_set(project->recording, "key", json_boolean(app->key)) < 0)
                        return app_out_of_memory(app);
                if (sealed_write(app->fleet, kind, app->name, project->recording, &bundle, &error) < 0)
                        ui_complain(app->ui,
                                    "warning: the cluster cannot keep the Compose files, so only a deploy can apply "
                                    "stored variables: %s",
                                    error.text);
                source = bundle ?: "";
        }
        version_foreach (project->draft.version, service) {
                if (!json_object_get(project->draft.work, service->name) ||
                    (only->length > 0 && !string_list_contains(only, service->name)))
                        continue;
                if (keep_text(&service->room, source, &service->source) < 0)
                        return app_out_of_memory(app);
        }
        return 0;
}

int sources_renew(App *app, Version *stored, const Version *drafted, const Commit *commit) {
        bool has_changed = *commit->id && !commit->is_dirty && (!*stored->commit.id || stored->commit.is_dirty);

        if (has_changed)
                stored->commit = *commit;
        version_foreach (stored, service) {
                const char *source = version_service(drafted, service->name)->source;
                const int r = service_take_editions(service, version_service(drafted, service->name));

                if (r < 0)
                        return app_out_of_memory(app);
                has_changed |= r > 0;
                if (str_equals(service->source, source))
                        continue;
                if (keep_text(&service->room, source, &service->source) < 0)
                        return app_out_of_memory(app);
                has_changed = true;
        }
        return has_changed ? app_write_version(app, stored) : 0;
}

int sources_read(App *app, const char *source, json_t **ret) {
        Error error = ERROR_NONE;

        if (sealed_read(app->fleet, kind, source, ret, &error) < 0)
                return ui_fail(app->ui, "the sealed Compose files of %s cannot be read: %s", app->name, error.text);
        return 0;
}

json_t *sources_peek(App *app, const Service *service) {
        json_t *recording = NULL;

        if (service && strchr(service->source, '@'))
                (void)sealed_read(app->fleet, kind, service->source, &recording, &(Error){0});
        return recording;
}

int sources_replace(App *app, Service *service, json_t *recording) {
        _cleanup_free_ char *bundle = NULL;
        Error error = ERROR_NONE;

        if (sealed_write(app->fleet, kind, app->name, recording, &bundle, &error) < 0)
                return ui_fail(app->ui, "the cluster cannot keep the Compose files: %s", error.text);
        return keep_text(&service->room, bundle, &service->source) < 0 ? app_out_of_memory(app) : 0;
}

bool sources_are_of_key(const json_t *recording) {
        return json_flag(recording, "key");
}

int sources_prune(App *app, const json_t *needed) {
        return sealed_prune(app, kind, needed);
}
