#pragma once
/* For tests: drafts the two sides of a check from projects of app/compose/test-disk.h, and checks them as a deploy does. */
#include "app/deploy-key/check.h"
#include "app/draft/test-project.h"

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
static inline int side_draft(Slice text, Side *side, Error *error) {
        const ComposeDisk disk = {read_bundle, &text};
        const AppInput input = {.project = &side->project, .disk = &disk, .look = look_by_name, .home = "/home/user"};
        json_auto_t *image = json_pack("{s:s}", "use", "image");
        int r = load_bundle(text, &side->project, error);

        if (r < 0)
                return r;
        r = app_draft(&input, &side->draft, error);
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

static inline KeyVersion side_version(const Side *side) {
        return (KeyVersion){side->draft.version, side->containers};
}

static inline int side_check_after(const Side *granted, const Side *running, const Side *wanted, DeployBounds bounds,
                                   const StringList *shared, Error *error) {
        char name[] = "ci";
        const DeployKey key = {.name = name, .bounds = bounds};
        const Application app = {.name = wanted->project.name, .current = running->draft.version};
        const KeyCheck check = {
                &key,   &app, side_version(granted), side_version(running), side_version(wanted), &wanted->project,
                shared, NULL};
        const int r = key_check_project(&wanted->project, "/project", error);

        return r < 0 ? r : key_check_version(&check, error);
}

static inline int side_check(const Side *granted, const Side *wanted, DeployBounds bounds, const StringList *shared,
                             Error *error) {
        return side_check_after(granted, granted, wanted, bounds, shared, error);
}
