#pragma once
/* For tests: drafts the two sides of a check from projects of app/compose/test-disk.h, and checks them as a deploy does. */
#include "app/deploy-key/check.h"
#include "app/deploy-key/preview.h"
#include "app/draft/test-project.h"
#include "base/text.h"

typedef struct Side {
        ComposeProject project;
        AppDraft draft;
        json_t *containers;
} Side;

static inline void side_deinit(Side *side) {
        json_decref(side->containers);
        app_draft_deinit(&side->draft);
        compose_project_deinit(&side->project);
}
#define _cleanup_side_ _cleanup_(side_deinit)

/* As in a cluster, a service with other settings has another bundle. Its image has no VOLUME. */
static inline int side_draft_loaded(Slice text, const Pairs *publish, Side *side, Error *error) {
        const ComposeDisk disk = {read_bundle, &text};
        const AppInput input = {.project = &side->project,
                                .disk = &disk,
                                .look = look_by_name,
                                .home = "/home/user",
                                .known.publish = publish};
        json_auto_t *image = json_pack("{s:s}", "use", "image");
        int r = app_draft(&input, &side->draft, error);

        if (r < 0)
                return r;
        r = app_copying_settle(&side->project, &side->draft, error);
        if (r < 0)
                return r;
        side->containers = json_object();
        version_foreach (side->draft.version, service) {
                json_t *container = json_object_get(json_object_get(side->draft.work, service->name), "container");
                char bundle[APP_DIGEST_TEXT];

                if (app_draft_set_image(&side->draft, service, image, error) < 0 ||
                    app_digest_json(container, bundle) < 0 ||
                    app_draft_finish(&side->draft, service, bundle, &(AppEarlier){.number = 1}) < 0 ||
                    json_object_set(side->containers, service->name, container) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static inline int side_draft(Slice text, Side *side, Error *error) {
        const int r = load_bundle(text, &side->project, error);

        return r < 0 ? r : side_draft_loaded(text, NULL, side, error);
}

static inline KeyVersion side_version(const Side *side) {
        return (KeyVersion){side->draft.version, side->containers};
}

/* `lines` gets those of the refusals. */
static inline int side_refuse(const Side *granted, const Side *running, const Side *wanted, const DeployKey *key,
                              const StringList *shared, StringList *lines) {
        const Application app = {.name = wanted->project.name, .current = running->draft.version};
        _cleanup_key_refusals_ KeyRefusals refusals = {0};
        const KeyCheck check = {.key = key,
                                .app = &app,
                                .granted = side_version(granted),
                                .running = side_version(running),
                                .wanted = side_version(wanted),
                                .project = &wanted->project,
                                .shared = shared,
                                .refusals = &refusals};

        key_check_project(&wanted->project, "/project", key, &refusals);
        key_check_version(&check);
        return key_word_refusals(&check, lines);
}

/* The first push of a preview with three instances, 256 MiB and 0.7 processors. A failure is a mistake in the project. */
static inline int side_push_preview(Slice text, Side *side, StringList *lines, Error *error) {
        _cleanup_deploy_key_ DeployKey key = {
                .application = strdup("pro*"), .name = strdup("ci"), .bounds = {3, 256 << 20, 700}};
        _cleanup_pairs_ Pairs publish = {0};
        const Side none = {0};
        int r = load_bundle(text, &side->project, error);

        if (r < 0)
                return r;
        if (!key.application || !key.name || pairs_set(&key.previews.publish, "*.preview.test", "web:80") < 0 ||
            pairs_set(&publish, "project.preview.test", "web:80") < 0 || preview_adapt(&side->project, &key.bounds) < 0)
                return -ENOMEM;
        r = side_draft_loaded(text, &publish, side, error);
        return r < 0 ? r : side_refuse(&none, &none, side, &key, &(StringList){0}, lines);
}

/* A refusal is -EPERM, with as many of its lines as `error` holds. */
static inline int side_check_after(const Side *granted, const Side *running, const Side *wanted, DeployBounds bounds,
                                   const StringList *shared, Error *error) {
        char name[] = "ci", application[] = "project";
        const DeployKey key = {.application = application, .name = name, .bounds = bounds};
        _cleanup_string_list_ StringList lines = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const int r = side_refuse(granted, running, wanted, &key, shared, &lines);

        if (r < 0 || lines.length == 0)
                return r;
        for (size_t i = 0; i < lines.length; i++)
                (void)buffer_printf(&text, "%s\n", lines.items[i]);
        return error_set(error, -EPERM, "%s", text_of(&text));
}

static inline int side_check(const Side *granted, const Side *wanted, DeployBounds bounds, const StringList *shared,
                             Error *error) {
        return side_check_after(granted, granted, wanted, bounds, shared, error);
}
