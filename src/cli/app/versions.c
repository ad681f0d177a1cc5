/* "faering app versions", "diff" and "rollback". */
#include "base/json.h"
#include "cli/app/rollout.h"
#include "cli/app/verbs.h"
#include "cli/confirm.h"
#include "cli/fleet/dry-run.h"
#include "cli/listing.h"

/* Sets an array of phrases for each service that differs. `from` may be NULL. */
static int compare_versions(App *app, const json_t *from, const json_t *to, bool in_detail, json_t *changes) {
        const json_t *record;
        const char *service;

        json_object_foreach (json_object_get(to, "services"), service, record) {
                const json_t *old = app_service(from, service);
                json_auto_t *phrases = old ? json_array() : json_pack("[s]", "new");
                int code = 0;

                if (old && in_detail)
                        code = app_compare(app, old, record, NULL, phrases);
                else if (old && !json_equal(old, record))
                        (void)app_list_add(phrases, "changed");
                if (code != 0 || !phrases ||
                    (json_array_size(phrases) > 0 && json_object_set(changes, service, phrases) < 0))
                        return code ?: app_out_of_memory(app);
        }
        json_object_foreach (json_object_get(from, "services"), service, record)
                if (!app_service(to, service) && json_object_set_new(changes, service, json_pack("[s]", "removed")) < 0)
                        return app_out_of_memory(app);
        return 0;
}

static int read_previous(App *app, const json_t *version, json_t **ret) {
        return app_keeps_version(app, json_int(version, "previous"))
                       ? app_read_version(app, json_int(version, "previous"), ret)
                       : 0;
}

static int add_version(App *app, json_int_t number, json_t *rows) {
        json_auto_t *version = NULL, *previous = NULL, *changes = json_object(), *names = json_array();
        const char *service;
        json_t *value;
        int code = app_read_version(app, number, &version) ?: read_previous(app, version, &previous);

        if (code != 0)
                return code;
        code = previous ? compare_versions(app, previous, version, false, changes) : 0;
        if (code != 0)
                return code;
        json_object_foreach (changes, service, value)
                (void)app_list_add(names, service);
        return json_array_append_new(rows, json_pack("{s:I, s:s, s:I, s:s, s:I, s:O}", "version", number, "state",
                                                     number == json_int(app->head, "current")   ? "current"
                                                     : number == json_int(app->head, "pending") ? "pending"
                                                                                                : "",
                                                     "time", json_int(version, "time"), "by", json_text(version, "by"),
                                                     "previous", json_int(version, "previous"), "changed", names)) < 0
                       ? app_out_of_memory(app)
                       : 0;
}

int app_verb_versions(void *group, VerbCall *call) {
        static const Column columns[] = {
                {"VERSION", .key = "version", .write = app_write_number},
                {"STATE", .key = "state"},
                {"AGE", .key = "time", .write = app_write_age},
                {"BY", .key = "by"},
                {"AFTER", .key = "previous", .write = app_write_number},
                {"CHANGED", .key = "changed"},
                {0},
        };
        bool as_json = false;
        const Option options[] = {VERB_FORM_OPTION(as_json), {0}};
        json_auto_t *rows = json_array();
        _cleanup_app_ App app = {0};
        int code;
        const json_t *numbers;

        if (!verb_read(call, options))
                return call->exit_code;
        code = app_open_in(&app, group, call->arguments.items[0], false);
        numbers = json_object_get(app.head, "versions");
        for (size_t i = 0; code == 0 && i < json_array_size(numbers); i++)
                code = add_version(&app, json_integer_value(json_array_get(numbers, i)), rows);
        if (code == 0 && app.pending && !app_keeps_version(&app, json_int(app.pending, "number")))
                code = add_version(&app, json_int(app.pending, "number"), rows);
        return code ?: app_print_rows(rows, as_json, columns);
}

static int read_named(App *app, const char *text, json_t **ret) {
        uint64_t number;

        if (str_parse_u64(slice_from(text + (text[0] == 'v')), INT32_MAX, &number) == 0)
                return app_read_version(app, (json_int_t)number, ret);
        ui_complain(app->ui, "\"%s\" is not the number of a version; \"faering app versions %s\" lists them", text,
                    app->name);
        return CLI_USAGE;
}

int app_verb_diff(void *group, VerbCall *call) {
        bool as_json = false;
        const Option options[] = {VERB_FORM_OPTION(as_json), {0}};
        json_auto_t *from = NULL, *to = NULL, *changes = json_object();
        _cleanup_app_ App app = {0};
        const char *service;
        json_t *phrases;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = app_open_in(&app, group, call->arguments.items[0], false);
        if (code != 0)
                return code;
        if (call->arguments.length > 2)
                code = read_named(&app, call->arguments.items[2], &to);
        else
                to = json_incref(app.pending ?: app.current);
        code = code
                       ?: call->arguments.length > 1 ? read_named(&app, call->arguments.items[1], &from)
                                                     : read_previous(&app, to, &from);
        code = code ?: compare_versions(&app, from, to, true, changes);
        if (code != 0 || as_json)
                return code ?: app_print_rows(changes, true, NULL);
        if (from)
                printf("From version %lld to %lld%s\n", (long long)json_int(from, "number"),
                       (long long)json_int(to, "number"),
                       json_object_size(changes) > 0 ? ":" : ", nothing has changed.");
        else
                printf("Version %lld has no earlier one that is kept:\n", (long long)json_int(to, "number"));
        json_object_foreach (changes, service, phrases)
                for (size_t i = 0; i < json_array_size(phrases); i++)
                        printf("  %s: %s\n", service, json_item(phrases, i));
        return CLI_OK;
}

/* After an interrupted deploy, back means to the current version. An interrupted rollback goes on. */
static int choose_target(App *app, const char *named, json_t **ret) {
        int code = 0;

        if (named)
                code = read_named(app, named, ret);
        else if (app->pending && app->current)
                *ret = json_incref(app_keeps_version(app, json_int(app->pending, "number")) ? app->pending
                                                                                            : app->current);
        else if (app->current)
                code = read_previous(app, app->current, ret);
        if (code != 0)
                return code;
        if (*ret && json_int(*ret, "number") == json_int(app->current, "number")) {
                json_decref(*ret);
                *ret = json_incref(app->current);
        }
        if (*ret && app_keeps_version(app, json_int(*ret, "number")))
                return 0;
        return ui_fail(app->ui,
                       "%s has no %s version that has run; \"faering app versions %s\" lists those that are kept",
                       app->name, named ? "such" : "earlier", app->name);
}

int app_verb_rollback(void *group, VerbCall *call) {
        AppChange change = {0};
        bool no_copy = false, dry = false;
        const Option options[] = {APP_NO_COPY_OPTION(no_copy),
                                  {"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &change.yes, NULL},
                                  DRY_RUN_OPTION(true, dry),
                                  {0}};
        _cleanup_free_ char *question = NULL;
        json_auto_t *version = NULL;
        _cleanup_app_ App app = {0};
        Error error = {.text = "out of memory"};
        bool changes = false;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        code = app_open_in(&app, group, call->arguments.items[0], !dry);
        if (code != 0)
                return code;
        code = choose_target(&app, call->arguments.items[1], &version);
        if (code != 0)
                return code;
        code = app_show_plan(&app, version, NULL, &changes);
        if (code != 0)
                return code;
        if (dry) {
                DryRun run = {.group = group};

                if (changes || version != app.current || app.pending)
                        dry_run_say(&run, "%s would run version %lld", app.name,
                                    (long long)json_int(version, "number"));
                dry_run_end(&run);
                return no_copy ? 0 : app_preview_copy(&app, version);
        }
        question = str_printf("Go back to version %lld?", (long long)json_int(version, "number"));
        if (!question || (changes && cli_ask(question, change.yes, &error) < 0))
                return fleet_fail(group, "%s", error.text);
        return (no_copy ? 0 : app_copy_before(&app, version)) ?: app_switch(&app, version, &change);
}
