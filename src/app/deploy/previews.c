/* A preview is an application whose head has a mark. The mark is written before anything else, so nothing of it is ever unowned. */
#include "app/deploy/previews.h"

#include <errno.h>
#include <inttypes.h>

#include "app/deploy/engine.h"
#include "app/deploy/forgotten.h"
#include "app/deploy/keys.h"
#include "base/app-keys.h"
#include "base/duration.h"
#include "base/human.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"

enum { MILLI = 1000, MIB = 1 << 20 };

bool preview_is_of_key(const Head *head, const DeployKey *key) {
        return head_is_preview(head) && str_equals(head->preview.pattern, key->application) &&
               str_equals(head->preview.key, key->name);
}

int preview_list(const App *app, const DeployKey *key, StringList *names) {
        _cleanup_heads_ Heads heads = {0};

        if (app_read_heads(app, &heads) != 0)
                return UI_FAILED;
        for (size_t i = 0; i < heads.names.length; i++)
                if (preview_is_of_key(&heads.items[i], key) && !heads.items[i].preview.is_ending &&
                    string_list_add(names, heads.names.items[i]) < 0)
                        return app_out_of_memory(app);
        return 0;
}

static int refuse_foreign(const DeployKey *key, const char *name, Error *error) {
        return error_set(error, -ENOKEY,
                         "%s is not a preview of the key %s, which opens only those that it has created", name,
                         key->name);
}

int preview_confirm_owner(FleetClient *fleet, const DeployKey *key, const char *name, Error *error) {
        _cleanup_head_ Head head = {0};
        const int r = app_load_head(fleet, name, &head, error);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        return preview_is_of_key(&head, key) ? 0 : refuse_foreign(key, name, error);
}

int preview_check_owner(const App *app) {
        Error error = ERROR_NONE;

        if (!deploy_key_is_for_previews(app->key) || app->index == 0 || preview_is_of_key(&app->state.head, app->key))
                return 0;
        return ui_check(app->ui, refuse_foreign(app->key, app->name, &error), &error);
}

int preview_load_variables(FleetClient *fleet, const DeployKey *key, const char *name, AppVariables *variables,
                           Error *error) {
        _cleanup_free_ char *host = deploy_key_preview_host(key, name);
        const int r = app_variables_load(fleet, key->application, variables, error);

        if (r < 0)
                return r;
        if (!variables->values)
                variables->values = json_object();
        variables->reach_env_file = true;
        if (json_object_set_new(variables->values, PREVIEW_HOST_VARIABLE, json_string(host)) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        return 0;
}

int preview_read_epoch(const App *app, char **ret) {
        json_auto_t *all = NULL;

        if (app_get_volumes(app, &all) != 0)
                return UI_FAILED;
        *ret = strdup(json_text(all, "epoch"));
        return *ret ? 0 : app_out_of_memory(app);
}

static bool is_named_after(const char *volume, const char *application) {
        return str_starts_with(volume, application) && volume[strlen(application)] == '.';
}

static bool has_ended(const Head *head, const char *epoch) {
        if (!head_is_preview(head) || preview_is_held(&head->preview, epoch))
                return false;
        return head->preview.is_ending || head->preview.expires <= clock_wall() / (WallUsec)USEC_PER_SEC;
}

int preview_find_ended_volumes(FleetClient *fleet, const json_t *all, json_t **ret, Error *error) {
        json_auto_t *unready = json_array(), *ended = json_object();
        _cleanup_heads_ Heads heads = {0};
        const json_t *volume;
        size_t i;
        int r;

        json_array_foreach (json_object_get(all, "volumes"), i, volume)
                if (!str_equals(json_text(volume, "state"), "ready") &&
                    json_array_append_new(unready, json_string(json_text(volume, "name"))) < 0)
                        return -ENOMEM;
        r = json_array_size(unready) > 0 ? app_load_heads(fleet, &heads, error) : 0;
        if (r < 0)
                return r;
        for (i = 0; i < heads.names.length; i++) {
                if (!has_ended(&heads.items[i], json_text(all, "epoch")))
                        continue;
                for (size_t k = 0; k < json_array_size(unready); k++)
                        if (is_named_after(json_item(unready, k), heads.names.items[i]) &&
                            json_object_set_new(ended, json_item(unready, k), json_string(heads.names.items[i])) < 0)
                                return -ENOMEM;
        }
        *ret = take_ptr(ended);
        return *ret ? 0 : -ENOMEM;
}

/* ---- a push ---- */

/* A preview would read these, and its end would delete them. *ret stays NULL if the cluster has nothing under the name. */
static int find_leftover(App *app, const char **ret) {
        _cleanup_app_variables_ AppVariables variables = {0};
        _cleanup_json_answer_ JsonAnswer directories = {0};
        _cleanup_deploy_keys_ DeployKeys keys = {0};
        json_auto_t *all = NULL;
        Error error = ERROR_NONE;
        const json_t *volume;
        size_t i;

        if (app_variables_load(app->fleet, app->name, &variables, &error) < 0 ||
            deploy_keys_load(app->fleet, app->name, &keys, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if (app_get_volumes(app, &all) != 0 || app_request(app, "GET", NULL, &directories, APP_KEYS_ROUTE) != 0)
                return UI_FAILED;
        if (json_object_size(variables.values) > 0)
                *ret = "variables";
        if (keys.length > 0)
                *ret = "a deploy key";
        if (json_find(json_object_get(directories.json, "records"), "name", app->name))
                *ret = "keys in the store";
        json_array_foreach (json_object_get(all, "volumes"), i, volume)
                if (is_named_after(json_text(volume, "name"), app->name))
                        *ret = "a volume";
        return 0;
}

static int check_room(App *app) {
        const DeployKey *key = app->key;
        _cleanup_string_list_ StringList names = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (preview_list(app, key, &names) != 0)
                return UI_FAILED;
        if (names.length < key->previews.most)
                return 0;
        for (size_t i = 0; i < names.length; i++)
                text_list(&text, names.items[i]);
        return ui_fail(app->ui,
                       "the key %s has as many previews as it may have: %s. Nothing was changed. Remove one with "
                       "\"remove NAME\", or let an administrator run \"faering app allow %s %s --max-previews %zu\"",
                       key->name, text_of(&text), shell_word(key->application).text, key->name, names.length + 1);
}

static int write_mark(App *app) {
        const DeployKey *key = app->key;
        Head *head = &app->state.head;
        _cleanup_free_ char *epoch = NULL;

        if (preview_read_epoch(app, &epoch) != 0)
                return UI_FAILED;
        preview_mark_deinit(&head->preview);
        head->preview =
                (PreviewMark){.pattern = strdup(key->application),
                              .key = strdup(key->name),
                              .epoch = take_ptr(epoch),
                              .expires = clock_wall() / (WallUsec)USEC_PER_SEC + (int64_t)key->previews.lifetime};
        if (!head->preview.pattern || !head->preview.key)
                return app_out_of_memory(app);
        head->is_removed |= !application_latest(&app->state); /* until it has a version */
        return app_write_head(app);
}

/* Pushes for other names hold other locks, so the count and the new head need the lock of the whole cluster. */
static int create(App *app) {
        const char *leftover = NULL;
        int code;

        if (find_leftover(app, &leftover) != 0)
                return UI_FAILED;
        if (leftover)
                return ui_fail(app->ui,
                               "%s cannot become a preview, because the cluster has %s for that name. Nothing was "
                               "changed: choose another name",
                               app->name, leftover);
        if (forgotten_refuse(app, "A new preview must start empty, so nothing was changed") != 0)
                return UI_FAILED;
        if (!app->lock.holder)
                return check_room(app);
        if (app_lock_writers(app) != 0)
                return UI_FAILED;
        code = check_room(app);
        if (code == 0)
                code = write_mark(app);
        app_unlock_writers(app);
        return code;
}

/* With its own copy, a preview is like any application to the commands that apply or compare variables. */
static int copy_variables(App *app, const AppVariables *wanted) {
        _cleanup_app_variables_ AppVariables own = {0};
        Error error = ERROR_NONE;
        int r = app_variables_load(app->fleet, app->name, &own, &error);

        if (r >= 0 && !json_equal(own.values, wanted->values))
                r = app_variables_store(
                        app->fleet, app->name,
                        &(AppVariables){.values = wanted->values, .serial = own.serial, .reach_env_file = true},
                        &error);
        return ui_check(app->ui, r, &error);
}

int preview_claim(App *app, const AppVariables *variables) {
        const DeployKey *key = app->key;
        const bool is_new = app->index == 0, is_dry = !app->lock.holder;

        if (app->state.head.preview.is_ending)
                return ui_fail(app->ui,
                               "the removal of %s has not finished, and \"remove %s\" says why. Nothing was changed",
                               app->name, app->name);
        if (is_new && create(app) != 0)
                return UI_FAILED;
        if (!is_new && !is_dry && write_mark(app) != 0)
                return UI_FAILED;
        app_advise(app,
                   "%s is a preview. Each instance has at most %g MiB and a CPU limit of %g. After %s without a push, "
                   "it is "
                   "removed with its data.",
                   app->name, (double)key->bounds.memory / MIB, (double)key->bounds.millicpus / MILLI,
                   duration_spell(key->previews.lifetime * USEC_PER_SEC).text);
        return is_dry ? 0 : copy_variables(app, variables);
}

int preview_check_host(const App *app) {
        _cleanup_free_ char *host = deploy_key_preview_host(app->key, app->name);
        const json_t *route;
        size_t i;

        if (!host)
                return app_out_of_memory(app);
        json_array_foreach (app->routes, i, route)
                if (str_equals(json_text(route, "host"), host) && !str_equals(json_text(route, "owner"), app->name))
                        return ui_fail(app->ui, "%s publishes under %s, so %s cannot have that host name",
                                       json_text(route, "owner"), host, app->name);
        return 0;
}

/* ---- an administrator ---- */

bool preview_take_over(App *app) {
        PreviewMark *mark = &app->state.head.preview;

        if (!head_is_preview(&app->state.head))
                return false;
        app_note(app, NOTE(.kind = NOTE_RISK, .script = SCRIPT_WARNING),
                 "%s is a preview of the key %s. This deploy makes it an ordinary application with the preview's data. "
                 "It then no longer expires, and the key cannot open it",
                 app->name, mark->key);
        preview_mark_deinit(mark);
        return true;
}

void preview_describe_end(const PreviewMark *mark, const char *epoch, Buffer *to) {
        const int64_t left = mark->expires - clock_wall() / (WallUsec)USEC_PER_SEC;

        if (preview_is_held(mark, epoch)) {
                (void)buffer_append_string(
                        to, "is from before a restore or recovery, so it stays until it is pushed or removed");
                return;
        }
        if (mark->is_ending || left <= 0) {
                (void)buffer_append_string(to, mark->is_ending ? "is being removed" : "has expired");
                return;
        }
        (void)buffer_append_string(to, "expires in ");
        human_duration((Usec)left * USEC_PER_SEC, to);
}
