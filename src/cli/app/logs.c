/* "faering app logs": the journal of an application's units, from whichever machines have run them. */
#include <errno.h>
#include <inttypes.h>

#include "cli/app/app.h"
#include "cli/app/verbs.h"

enum { LINES_DEFAULT = 1000 };

static int add_units(App *app, const StringList *arguments, uint64_t instance, StringList *words) {
        const StringList services = {.items = arguments->items + 1, .length = arguments->length - 1};
        const size_t before = words->length;
        const json_t *entry;
        const char *unit;

        for (size_t i = 0; i < services.length; i++)
                if (!app_service(app->current, services.items[i]) &&
                    app_check_service(app, app_latest(app), services.items[i]) != 0)
                        return CLI_FAILED;
        json_object_foreach (app->units, unit, entry) {
                unsigned number;
                const AppName service = app_service_of(app, unit, &number);

                if (str_ends_with(unit, ".service") && app_is_instance(app, unit) &&
                    (instance == 0 || instance == number) &&
                    (services.length == 0 || string_list_contains(&services, service.text)) &&
                    (*cli_text(entry, "machine") || !str_equals(cli_text(entry, "desired"), "inactive")) &&
                    string_list_add(words, unit) < 0)
                        return app_out_of_memory(app);
        }
        if (words->length > before)
                return 0;
        fleet_complain(app->group, "no such instance has been started; \"faering app ps %s\" lists all", app->name);
        return CLI_FAILED;
}

int app_verb_logs(void *group, int argc, char **argv) {
        uint64_t lines = LINES_DEFAULT, instance = 0;
        _cleanup_free_ char *form = NULL;
        bool follow = false;
        const Option options[] = {
                {"follow", 'f', OPTION_SWITCH, NULL, NULL, "follow the logs until interrupted", &follow, NULL},
                {"lines", 'n', OPTION_U64, "N", NULL, "show the last N lines of each instance (default: 1000)", &lines,
                 NULL},
                {"tail", 0, OPTION_U64, "N", NULL, NULL, &lines, NULL},
                {"instance", 0, OPTION_U64, "N", NULL, "only this instance of the service", &instance, NULL},
                {"output", 'o', OPTION_STRING, "FORM", NULL, "output format: short, short-iso, cat or json", &form,
                 NULL},
                {0},
        };
        _cleanup_string_list_ StringList arguments = {0}, words = {0};
        _cleanup_app_ App app = {0};
        int code = app_open_named(&app, group, "logs", options, argc, argv, SIZE_MAX, &arguments);

        if (code != 0)
                return max_of(code, 0);
        if (string_list_add(&words, "journal") < 0 ||
            string_list_take(&words, str_printf("--lines=%" PRIu64, lines)) < 0 ||
            string_list_take(&words, str_printf("--output=%s", form ?: "short")) < 0 ||
            (follow && string_list_add(&words, "--follow") < 0))
                return app_out_of_memory(&app);
        code = add_units(&app, &arguments, instance, &words);
        if (code != 0)
                return code;
        return fleet_verb_journal(group, (int)words.length, words.items);
}
