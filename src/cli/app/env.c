/* "faering app env": sets, lists, removes and applies the variables that the cluster keeps for deploys. It never prints a value. */
#include <ctype.h>
#include <errno.h>
#include <unistd.h>

#include "app/deploy/keys.h"
#include "app/deploy/project.h"
#include "app/deploy/variables.h"
#include "base/encode.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text-file.h"
#include "base/text.h"
#include "cli/app/change.h"
#include "cli/app/variables.h"
#include "cli/app/verbs.h"
#include "cli/confirm.h"
#include "cli/fleet/dry-run.h"
#include "cli/store/store.h"
#include "os/user-file.h"

/* Compose takes these names in a .env file. Those that ${NAME} cannot spell still reach a service by env_file. */
static bool is_name(const char *name) {
        for (const char *at = name; *at; at++)
                if ((uint8_t)*at < 0x80 && !isalnum((uint8_t)*at) && !strchr("_.-[]", *at))
                        return false;
        return *name && utf8_is_valid(slice_from(name));
}

/* A word that is refused may be a value, so the message does not repeat it. */
static int check_name(const Ui *ui, const char *name) {
        if (!is_name(name))
                return ui_fail(ui, "a variable needs a name of only letters, digits and the signs \"_.-[]\"");
        if (str_starts_with(name, "COMPOSE_") || str_equals(name, "PWD") || str_equals(name, "HOME"))
                return ui_fail(ui,
                               "%s says how the project is read, so the cluster cannot keep it. Set it in .env or in "
                               "the shell",
                               name);
        return 0;
}

/* All of standard input is the value, but for the line ends around it. So a key of several lines can be one. */
static int read_value(const Ui *ui, const char *name, char **ret) {
        _cleanup_buffer_ Buffer input = BUFFER_INIT;
        Error doubt = ERROR_NONE, error = {.text = "out of memory"};

        if (isatty(STDIN_FILENO)) {
                printf("%s", name);
                *ret = store_ask_password(": ");
        } else if (user_file_read("/dev/stdin", FILE_SMALL_MAX, &input, &error) < 0 ||
                   text_file_read_password(buffer_text(&input), ret, &doubt, &error) < 0) {
                return ui_fail(ui, "cannot take the value of %s from standard input: %s", name, error.text);
        }
        if (*doubt.text)
                ui_complain(ui, "warning: the value of %s: %s", name, doubt.text);
        return *ret && **ret ? 0 : ui_fail(ui, "no value was given for %s. For an empty one, write %s=", name, name);
}

static int read_word(const Ui *ui, const char *word, json_t *given) {
        _cleanup_free_ char *name = strndup(word, strcspn(word, "=")), *typed = NULL;
        const char *equals = strchr(word, '=');

        if (!name)
                return ui_fail(ui, "out of memory");
        if (check_name(ui, name) != 0 || (!equals && read_value(ui, name, &typed) != 0))
                return CLI_FAILED;
        if (json_object_set_new(given, name, json_string(equals ? equals + 1 : typed)) < 0)
                return ui_fail(ui, "the value of %s is not UTF-8", name);
        return 0;
}

static int load(App *app, AppVariables *variables) {
        Error error = ERROR_NONE;

        if (app_variables_load(app->fleet, app->name, variables, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if (!variables->values)
                variables->values = json_object();
        return variables->values ? 0 : app_out_of_memory(app);
}

static int read_file(App *app, const char *path, IfStored if_stored, json_t *given) {
        _cleanup_app_variables_ AppVariables stored = {0};
        const Ui *ui = app->ui;
        json_auto_t *found = NULL;
        const json_t *value;
        const char *name;

        if (load(app, &stored) != 0 || project_read_variables(ui, path, stored.values, if_stored, &found) != 0)
                return CLI_FAILED;
        json_object_foreach (found, name, value) {
                if (str_starts_with(name, "COMPOSE_"))
                        ui_complain(ui, "warning: %s is left out, since it says how the project is read", name);
                else if (check_name(ui, name) != 0)
                        return CLI_FAILED;
                else if (json_object_set_new(given, name, json_string(json_as_text(value))) < 0)
                        return ui_fail(ui, "the value of %s is not UTF-8", name);
        }
        return 0;
}

/* Those of previews have no application, and are changed under the lock of the name that their pattern begins with. */
static int lock(App *app, AppName *room, App *holder) {
        (void)snprintf(room->text, sizeof(room->text), "%.*s", (int)strcspn(app->name, "*"), app->name);
        *holder = app_of_group(app_group(app), room->text);
        if (app_lock(holder) != 0)
                return CLI_FAILED;
        return preview_is_pattern(app->name) ? 0 : app_read(app, false);
}

/* Any pattern can have variables, so a typing mistake would otherwise show only in a preview that lacks them. */
static void tell_of_pattern(const App *app, const char *names) {
        _cleanup_deploy_keys_ DeployKeys keys = {0};

        printf("The next push of each preview %s will apply the change to %s.\n", app->name, names);
        if (deploy_keys_load(app->fleet, app->name, &keys, &(Error){0}) == 0 && keys.length == 0)
                ui_complain(app->ui, "warning: no key has the pattern %s yet; \"faering app keys\" lists all",
                            app->name);
}

static void tell_of_change(const App *app, const char *names) {
        const PreviewMark *mark = &app->state.head.preview;

        if (preview_is_pattern(app->name)) {
                tell_of_pattern(app, names);
                return;
        }
        if (head_is_preview(&app->state.head)) {
                ui_complain(app->ui,
                            "warning: %s is a preview, so the change to %s counts only if you deploy to that name "
                            "yourself. A push replaces its variables by those of \"faering app env set %s\"",
                            app->name, names, shell_word(mark->pattern).text);
                return;
        }
        printf("The %s deploy of %s will apply the change to %s.\n", application_latest(&app->state) ? "next" : "first",
               app->name, names);
        if (application_latest(&app->state))
                printf("To apply it now, run \"faering app env apply %s\".\n", app->name);
        app_warn_of_near_name(app);
}

/* `changes` has a text for each variable to set, and null for each to remove. */
static int change(App *app, json_t *changes, IfStored if_stored) {
        _cleanup_app_variables_ AppVariables variables = {0};
        _cleanup_buffer_ Buffer names = BUFFER_INIT, kept = BUFFER_INIT, replaced = BUFFER_INIT;
        Error error = {.text = "out of memory"};
        AppName locked;
        _cleanup_app_ App holder = {0};
        const char *name;
        json_t *value;

        if (lock(app, &locked, &holder) != 0 || load(app, &variables) != 0)
                return CLI_FAILED;
        json_object_foreach (changes, name, value) {
                const json_t *stored = json_object_get(variables.values, name);

                if (stored && if_stored == STORED_IS_KEPT) {
                        text_list(&kept, name);
                        continue;
                }
                if (stored && !json_is_null(value) && !json_equal(stored, value))
                        text_list(&replaced, name);
                if (json_is_null(value) && json_object_del(variables.values, name) < 0)
                        return ui_fail(
                                app->ui,
                                "%s has no variable %s; \"faering app env list %s\" names all. Nothing was changed",
                                app->name, name, shell_word(app->name).text);
                if (!json_is_null(value) && json_object_set(variables.values, name, value) < 0)
                        return app_out_of_memory(app);
                variables.reach_env_file |= !json_is_null(value);
                text_list(&names, name);
        }
        if (buffer_failed(&names))
                return app_out_of_memory(app);
        if (buffer_length(&kept) > 0)
                printf("%s keeps the stored %s.\n", app->name, text_of(&kept));
        if (buffer_length(&names) == 0)
                return CLI_OK;
        if (app_check_lock(&holder) != 0)
                return CLI_FAILED;
        if (app_variables_store(app->fleet, app->name, &variables, &error) < 0)
                return ui_fail(app->ui, "%s", error.text);
        if (buffer_length(&replaced) > 0)
                printf("This replaces the stored %s.\n", text_of(&replaced));
        tell_of_change(app, text_of(&names));
        return CLI_OK;
}

static int set(App *app, char *const *words, const char *file, IfStored if_stored) {
        json_auto_t *given = json_object();

        if (file && read_file(app, file, if_stored, given) != 0)
                return CLI_FAILED;
        for (; *words; words++)
                if (read_word(app->ui, *words, given) != 0)
                        return CLI_FAILED;
        return json_object_size(given) > 0 ? change(app, given, if_stored)
                                           : ui_fail(app->ui, "%s has no variables", file);
}

static int unset(App *app, char *const *words) {
        json_auto_t *given = json_object();

        for (; *words; words++)
                if (check_name(app->ui, *words) != 0 || json_object_set_new(given, *words, json_null()) < 0)
                        return CLI_FAILED;
        return change(app, given, STORED_IS_REPLACED);
}

static int list(App *app, bool as_json) {
        static const Column columns[] = {{"VARIABLE", .key = "name"}, {0}};
        _cleanup_app_variables_ AppVariables variables = {0};
        json_auto_t *rows = json_array();
        const json_t *value;
        const char *name;

        if (load(app, &variables) != 0)
                return CLI_FAILED;
        json_object_foreach (variables.values, name, value)
                if (json_array_append_new(rows, json_pack("{s:s}", "name", name)) < 0)
                        return app_out_of_memory(app);
        return app_print_rows(rows, as_json, columns);
}

int app_verb_env(void *userdata, VerbCall *call) {
        FleetGroup *group = userdata;
        _cleanup_free_ char *file = NULL;
        bool as_json = false, if_missing = false;
        AppApply apply = {0};
        const Option options[] = {
                {"env-file", 0, OPTION_STRING, "FILE", NULL, "for set: take the variables of a file like .env", &file,
                 NULL},
                {"if-missing", 0, OPTION_SWITCH, NULL, NULL, "for set: keep each value that is already stored",
                 &if_missing, NULL},
                VERB_FORM_OPTION(as_json),
                OPTIONS_HEADING("Options for apply"),
                APP_NO_COPY_OPTION(apply.no_copy),
                APP_WAIT_OPTION(apply.change),
                APP_NO_ROLLBACK_OPTION(apply.change),
                {"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &apply.change.yes, NULL},
                DRY_RUN_OPTION(true, apply.is_dry),
                {0},
        };
        _cleanup_app_ App app = {0};
        const char *action;
        char *const *words;

        call->hint = "ACTION is set, unset, list or apply. After set, a NAME without =VALUE reads the value from "
                     "standard input.";
        if (!verb_read(call, options))
                return call->exit_code;
        action = verb_spell_out(call->arguments.items[0]);
        words = call->arguments.items + 2;
        app = app_of_group(group, call->arguments.items[1]);
        if (preview_is_pattern(app.name) && !strchr(app.name, '=') &&
            preview_pattern_check(app.name, &group->error) < 0)
                return fleet_refuse(group, "%s", group->error.text);
        if (app_name_check(app.name, NULL) < 0 && preview_pattern_check(app.name, NULL) < 0)
                return fleet_refuse(group,
                                    "the name of the application must follow the action, as in \"env set shop NAME\"");
        if (str_equals(action, "apply") && !*words && !file && !as_json && !if_missing)
                return app_apply_variables(&app, &apply);
        if (!str_equals(action, "apply") && (apply.no_copy || apply.is_dry || apply.change.yes ||
                                             apply.change.request.wait > 0 || apply.change.request.no_rollback))
                return fleet_refuse(group,
                                    "--no-copy, --wait, --no-rollback, --yes and --dry-run are only for \"env apply\"");
        if (str_equals(action, "set") && (*words || file) && !as_json)
                return set(&app, words, file, if_missing ? STORED_IS_KEPT : STORED_IS_REPLACED);
        if (if_missing && !str_equals(action, "set"))
                return fleet_refuse(group, "--if-missing is only for \"env set\"");
        if (str_equals(action, "unset") && *words && !file && !as_json)
                return unset(&app, words);
        if (str_equals(action, "list") && !*words && !file)
                return list(&app, as_json);
        return fleet_refuse(group, "expected \"env set APP NAME[=VALUE]…\", \"env set APP --env-file FILE\", \"env "
                                   "unset APP NAME…\", \"env list APP\" or \"env apply APP\"");
}

int app_leave_variables(App *app, bool removes) {
        _cleanup_app_variables_ AppVariables variables = {0};
        Error error = ERROR_NONE;

        if (load(app, &variables) != 0)
                return CLI_FAILED;
        if (json_object_size(variables.values) == 0)
                return CLI_OK;
        if (removes)
                return ui_check(app->ui, app_variables_store(app->fleet, app->name, &(AppVariables){0}, &error),
                                &error);
        printf("Its variables are kept, since its data may need them; \"faering app env list %s\" names them.\n",
               app->name);
        return CLI_OK;
}
