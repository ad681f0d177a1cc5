#pragma once
/* For tests: drafts a project of app/compose/test-disk.h. The ending of a path says what lies there. */
#include "app/compose/test-disk.h"
#include "app/draft/copying.h"
#include "base/json.h"

static inline int look_by_name(void *userdata, const char *path, AppSource *ret, Error *error) {
        (void)userdata;
        (void)error;
        *ret = str_ends_with(path, "missing") ? (AppSource){APP_SOURCE_MISSING, 0, 0}
               : str_ends_with(path, "empty") ? (AppSource){APP_SOURCE_FOLDER, 0, 0}
               : str_ends_with(path, "large") ? (AppSource){APP_SOURCE_FOLDER, APP_BUNDLE_BYTES + 1, 1}
               : str_ends_with(path, ".sock") ? (AppSource){APP_SOURCE_SPECIAL, 0, 0}
               : strchr(path, '.')            ? (AppSource){APP_SOURCE_FILE, 10, 0}
                                              : (AppSource){APP_SOURCE_FOLDER, 10, 1};
        return 0;
}

/* Each image has the VOLUME /image, and each bundle the version "v". */
static inline int draft_knowing(Slice text, AppKnown known, ComposeProject *project, AppDraft *draft, Error *error) {
        const ComposeDisk disk = {read_bundle, &text};
        json_auto_t *image = json_pack("{s:s, s:[s]}", "use", "image", "volumes", "/image/");
        int r = load_bundle(text, project, error);

        r = r
                    ?: app_draft(&(AppInput){.project = project,
                                             .disk = &disk,
                                             .look = look_by_name,
                                             .home = "/home/user",
                                             .now = (WallUsec)(1800000000 * USEC_PER_SEC), /* in 2027 */
                                             .known = known},
                                 draft, error);
        version_foreach (draft->version, service)
                r = r < 0 ? r : app_draft_set_image(draft, service, image, error);
        r = r < 0 ? r : app_copying_settle(project, draft, error);
        version_foreach (draft->version, service)
                r = r < 0 ? r : app_draft_finish(draft, service, "b@v", &(AppEarlier){.number = 1});
        return r;
}

static inline int draft_bundle(Slice text, ComposeProject *project, AppDraft *draft, Error *error) {
        return draft_knowing(text, (AppKnown){0}, project, draft, error);
}
