/* A volume goes with its application only if that has made it, and nobody else names it. Paths never go. */
#include "cli/app/own-volumes.h"

#include <assert.h>
#include <ctype.h>

#include "app/draft/diff.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "cli/volume/volume.h"
#include "fleet/unit/volume-name.h"

enum { DIGEST_DIGITS = 6 }; /* of an unnamed volume */

typedef struct Survey {
        App *app;
        OwnVolumes *own;
        json_t *all;         /* fleet's volumes */
        json_t *chosen;      /* name → its entry there */
        StringList used;     /* by the application's kept versions */
        StringList declared; /* those of them that it makes */
        Pairs claims;        /* volume → another application that names it */
} Survey;

static void survey_deinit(Survey *survey) {
        json_decref(survey->all);
        json_decref(survey->chosen);
        string_list_deinit(&survey->used);
        string_list_deinit(&survey->declared);
        pairs_deinit(&survey->claims);
}

void own_volumes_deinit(OwnVolumes *own) {
        string_list_deinit(&own->names);
        string_list_deinit(&own->mounts);
        buffer_deinit(&own->facts);
        string_list_deinit(&own->staying);
}

/* Only its bundle says whether a volume is external. The first service that has the volume decides. */
static int note_service(Survey *survey, const Service *service) {
        json_auto_t *files = NULL, *container = NULL;

        for (size_t i = 0; i < service->volumes.length; i++) {
                const char *name = service->volumes.items[i];
                const json_t *body;

                if (string_list_contains(&survey->used, name))
                        continue;
                if (!files && app_read_bundle(survey->app, service->bundle, &files) != 0)
                        return CLI_FAILED;
                container = container ?: app_container_of(files);
                if (!container)
                        return ui_fail(survey->app->ui,
                                       "the sealed files of %s cannot be read, which say what volumes are external. "
                                       "Nothing was changed: that needs full access on a voter",
                                       service->name);
                body = json_find(json_object_get(container, "volumes"), "Name", name);
                if (string_list_add(&survey->used, name) < 0 || (body && string_list_add(&survey->declared, name) < 0))
                        return app_out_of_memory(survey->app);
                if (*json_text(json_object_get(body, "DriverOpts"), "device") &&
                    string_list_add(&survey->own->mounts, name) < 0)
                        return app_out_of_memory(survey->app);
        }
        return 0;
}

static int note_version(Survey *survey, unsigned number) {
        _cleanup_version_ Version *version = NULL;

        if (number > 0 && app_read_version(survey->app, number, &version) != 0)
                return CLI_FAILED;
        version_foreach (version, service)
                if (note_service(survey, service) != 0)
                        return CLI_FAILED;
        return 0;
}

/* A service without instances has no unit that fleet could list as a user. */
static int note_claims(Survey *survey, const char *name, unsigned number) {
        App other = {.fleet = survey->app->fleet, .ui = survey->app->ui, .name = name};
        _cleanup_version_ Version *version = NULL;

        if (number > 0 && app_find_version(&other, number, &version) != 0)
                return CLI_FAILED;
        version_foreach (version, service)
                for (size_t i = 0; i < service->volumes.length; i++)
                        if (pairs_set(&survey->claims, service->volumes.items[i], name) < 0)
                                return app_out_of_memory(survey->app);
        return 0;
}

static int look_around(Survey *survey) {
        App *app = survey->app;
        const Head *head = &app->state.head;
        _cleanup_heads_ Heads heads = {0};

        if (app_read_heads(app, &heads) != 0 || note_version(survey, head->pending) != 0 ||
            note_version(survey, head->current) != 0)
                return CLI_FAILED;
        for (size_t i = head->versions.length; i-- > 0;)
                if (note_version(survey, head->versions.items[i]) != 0)
                        return CLI_FAILED;
        for (size_t i = 0; i < heads.names.length; i++)
                if (!str_equals(heads.names.items[i], app->name) &&
                    (note_claims(survey, heads.names.items[i], heads.items[i].current) != 0 ||
                     note_claims(survey, heads.names.items[i], heads.items[i].pending) != 0))
                        return CLI_FAILED;
        return fleet_get_volumes(app_group(app), &survey->all);
}

/* "APP.SERVICE.N.PATH-DIGEST". A user's own volume may begin with "APP.", too. */
static bool is_unnamed(const App *app, const char *name) {
        const char *path = strrchr(name, '.'), *dash = strrchr(name, '-');

        return str_starts_with(name, app->name) && name[strlen(app->name)] == '.' && isdigit((unsigned char)path[-1]) &&
               dash && dash > path && strlen(dash + 1) == DIGEST_DIGITS &&
               !dash[1 + strspn(dash + 1, "0123456789abcdef")];
}

static bool is_own(const Survey *survey, const char *name) {
        const Head *head = &survey->app->state.head;

        if (str_equals(name, app_folder_volume(survey->app->name).text))
                return true;
        if (string_list_contains(&survey->used, name))
                return string_list_contains(&survey->declared, name);
        return string_list_contains(&head->volumes, name) || string_list_contains(&head->renamed.values, name) ||
               is_unnamed(survey->app, name);
}

/* The name of another application or unit that uses the volume, or NULL. */
static const char *find_other_user(const Survey *survey, const json_t *volume) {
        const json_t *users = json_object_get(volume, "users");

        if (pairs_has(&survey->claims, json_text(volume, "name")))
                return pairs_get(&survey->claims, json_text(volume, "name"));
        for (size_t i = 0; i < json_array_size(users); i++)
                if (!app_unit(survey->app, json_item(users, i))->exists)
                        return json_item(users, i);
        return NULL;
}

/* Takes the sentence. */
static int let_stay(Survey *survey, char *sentence) {
        return string_list_take(&survey->own->staying, sentence) < 0 ? app_out_of_memory(survey->app) : 0;
}

static int judge(Survey *survey, json_t *volume) {
        const char *name = json_text(volume, "name"), *machine = json_text(volume, "machine");
        const char *user = find_other_user(survey, volume);

        if (!is_own(survey, name)) {
                if (string_list_contains(&survey->used, name))
                        return let_stay(survey,
                                        str_printf("%s stays, since it is %s.", name,
                                                   volume_is_path(name) ? "a path of its machine" : "external"));
                return 0;
        }
        if (user)
                return let_stay(survey, str_printf("%s stays, since %s uses it.", name, user));
        if (*machine && !json_flag(volume, "present"))
                return ui_fail(survey->app->ui,
                               "volume %s is on %s, which is away. Nothing was changed: bring that machine back, or "
                               "leave out --volumes. If it is gone for good, run \"faering volume abandon %s\" first",
                               name, fleet_machine_label(machine).text, shell_word(name).text);
        return json_object_set(survey->chosen, name, volume) < 0 ? app_out_of_memory(survey->app) : 0;
}

int own_volumes_find(App *app, OwnVolumes *own) {
        _cleanup_(survey_deinit) Survey survey = {.app = app, .own = own, .chosen = json_object()};
        const char *name;
        json_t *volume;
        size_t i;

        if (look_around(&survey) != 0)
                return CLI_FAILED;
        json_array_foreach (json_object_get(survey.all, "volumes"), i, volume)
                if (judge(&survey, volume) != 0)
                        return CLI_FAILED;
        json_object_foreach (survey.chosen, name, volume)
                if (string_list_add(&own->names, name) < 0)
                        return app_out_of_memory(app);
        if (own->fate == OWN_SET_ASIDE && own->names.length > 0)
                (void)buffer_printf(
                        &own->facts,
                        "The command names no application, so the data of %s is set aside, and not deleted.",
                        app->name);
        else
                volume_describe_removal(app_group(app), survey.all, survey.chosen, &own->facts);
        if (own->names.length == 0)
                (void)buffer_append_string(&own->facts, "It has no volume to delete.");
        return buffer_failed(&own->facts) ? app_out_of_memory(app) : 0;
}

int own_volumes_remove_rest(App *app) {
        _cleanup_(survey_deinit) Survey survey = {.app = app};
        int code = CLI_OK;
        json_t *volume;
        size_t i;

        assert(!application_latest(&app->state) && app->state.head.versions.length == 0);
        if (look_around(&survey) != 0)
                return CLI_FAILED;
        json_array_foreach (json_object_get(survey.all, "volumes"), i, volume) {
                const char *name = json_text(volume, "name"), *user = find_other_user(&survey, volume);

                if (!is_own(&survey, name))
                        continue;
                if (app_check_lock(app) != 0)
                        return CLI_FAILED;
                if (user)
                        code = ui_fail(app->ui, "%s stays, since %s uses it", name, user);
                else if (volume_remove(app_group(app), volume) != 0)
                        code = CLI_FAILED;
        }
        return code;
}

int own_volumes_remove(App *app, const OwnVolumes *own) {
        _cleanup_buffer_ Buffer left = BUFFER_INIT;
        json_auto_t *all = NULL;

        if (fleet_get_volumes(app_group(app), &all) != 0)
                return CLI_FAILED;
        for (size_t i = 0; i < own->names.length; i++) {
                json_t *volume = fleet_find_volume(all, own->names.items[i]);
                const bool keeps =
                        own->fate == OWN_SET_ASIDE && !string_list_contains(&own->mounts, own->names.items[i]);

                if (app_check_lock(app) != 0)
                        return CLI_FAILED;
                if (volume &&
                    (keeps ? volume_set_aside(app_group(app), volume) : volume_remove(app_group(app), volume)) != 0)
                        text_list(&left, own->names.items[i]);
        }
        if (buffer_length(&left) == 0)
                return 0;
        return ui_fail(app->ui, "these volumes are left, and \"faering volume remove\" deletes one: %s",
                       text_of(&left));
}
