/* Removes previews. The mark in the head goes last, so any voter can finish what another has begun. */
#include "cli/app/previews.h"

#include <assert.h>

#include "app/deploy/event.h"
#include "app/deploy/forgotten.h"
#include "app/deploy/previews.h"
#include "base/app-keys.h"
#include "base/json.h"
#include "cli/app/own-volumes.h"

static int remove_records(App *app) {
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (app_check_lock(app) != 0 || app_request(app, "DELETE", NULL, &answer, APP_KEYS_ROUTE "/%s", app->name) != 0)
                return CLI_FAILED;
        if (app_leave_variables(app, true) != 0 || app_check_lock(app) != 0)
                return CLI_FAILED;
        return app_request(app, "DELETE", NULL, &answer, "/faering/v1/applications/%s?index=%lld", app->name,
                           (long long)app->index);
}

/* From then on, any voter goes on with the removal. */
static int mark_ending(App *app) {
        PreviewMark *mark = &app->state.head.preview;
        _cleanup_free_ char *epoch = NULL;

        if (preview_read_epoch(app, &epoch) != 0)
                return CLI_FAILED;
        if (mark->is_ending && !preview_is_held(mark, epoch))
                return 0;
        mark->is_ending = true;
        free(mark->epoch);
        mark->epoch = take_ptr(epoch);
        return app_write_head(app);
}

int app_end_preview(App *app, const char *reason) {
        const bool has_begun = app->state.head.preview.is_ending;

        assert(head_is_preview(&app->state.head));
        if (mark_ending(app) != 0 || app_take_down(app, true) != 0)
                return CLI_FAILED;
        if (own_volumes_remove_rest(app) != 0) {
                if (!has_begun)
                        app_record_event(app, "removed", reason, "was removed, but not yet its data");
                return ui_fail(app->ui,
                               "%s no longer runs, but some of its data is left. The voters try again each minute",
                               app->name);
        }
        if (remove_records(app) != 0)
                return CLI_FAILED;
        app_record_event(app, "removed", reason, "was removed with its data");
        printf("%s is removed with its data.\n", app->name);
        return 0;
}

int app_remove_own_preview(FleetGroup *group, const char *name) {
        _cleanup_app_ App app = app_of_group(group, name);

        if (app_lock(&app) != 0 || app_read(&app, false) != 0)
                return CLI_FAILED;
        if (head_is_preview(&app.state.head))
                return app_end_preview(&app, NULL);
        if (forgotten_refuse(&app, "The key cannot show that it is a preview's, so nothing was removed") != 0)
                return CLI_FAILED;
        printf("There is no preview %s, so nothing was removed.\n", name);
        return CLI_OK;
}

static bool is_due(const Head *head) {
        return head_is_preview(head) &&
               (head->preview.is_ending || head->preview.expires <= clock_wall() / (WallUsec)USEC_PER_SEC);
}

/* A wait for one lock would hold all other previews up. Its holder is usually a push, or another voter that does the same. */
static int expire(FleetGroup *group, const char *name) {
        _cleanup_app_ App app = app_of_group(group, name);
        _cleanup_json_answer_ JsonAnswer lock = {0};
        _cleanup_free_ char *epoch = NULL;

        if (app_request(&app, "GET", NULL, &lock, "/faering/v1/application-locks/%s", name) != 0)
                return CLI_FAILED;
        if (json_array_size(json_object_get(lock.json, "records")) > 0)
                return CLI_OK;
        if (app_lock(&app) != 0 || app_read(&app, false) != 0)
                return CLI_FAILED;
        if (!is_due(&app.state.head))
                return CLI_OK;
        if (preview_read_epoch(&app, &epoch) != 0)
                return CLI_FAILED;
        if (preview_is_held(&app.state.head.preview, epoch))
                return CLI_OK;
        return app_end_preview(&app, app.state.head.preview.is_ending ? NULL : "the preview has expired");
}

int app_expire_previews(FleetGroup *group) {
        _cleanup_heads_ Heads heads = {0};
        int code = fleet_check(group, app_load_heads(&group->client, &heads, &group->error));

        if (code != 0)
                return code;
        for (size_t i = 0; i < heads.names.length; i++)
                if (is_due(&heads.items[i]) && expire(group, heads.names.items[i]) != 0)
                        code = CLI_FAILED;
        return code;
}
