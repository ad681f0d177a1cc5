/* "faering app logs": the journal of an application's units, from whichever machines have run them. */
#include "base/json.h"
#include "cli/app/change.h"
#include "cli/app/naming.h"
#include "cli/app/verbs.h"
#include "cli/fleet/journal.h"

#define NOT_GIVEN UINT64_MAX

enum { LINES_DEFAULT = 1000 };

typedef struct Selection {
        App *app;
        StringList services; /* borrowed; empty: all */
        uint64_t instance;   /* 0: all */
} Selection;

/* Only the text of a unit that has appeared says whether it is the application's. */
static bool is_selected(void *userdata, const char *unit) {
        const Selection *selection = userdata;
        App *app = selection->app;
        unsigned number;
        const AppName service = instance_service_of(app->name, unit, &number);

        if (app_number_is_one_off(number) ||
            !str_equals(unit, app_unit_name(app->name, service.text, number, "service").text) ||
            (selection->instance > 0 && selection->instance != number) ||
            (selection->services.length > 0 && !string_list_contains(&selection->services, service.text)))
                return false;
        if (!app_unit(app, unit)->exists && !json_object_get(app->foreign, unit))
                (void)app_look(app);
        return app_unit(app, unit)->exists;
}

static int list_units(Selection *selection, StringList *units) {
        const StringList *services = &selection->services;
        App *app = selection->app;

        for (size_t i = 0; i < services->length; i++)
                if (!version_service(app->state.current, services->items[i]) &&
                    app_check_service(app, application_latest(&app->state), services->items[i]) != 0)
                        return CLI_FAILED;
        instances_foreach (&app->state.instances, instance)
                if (is_selected(selection, instance->unit) &&
                    (*instance->machine || instance->desired != UNIT_INACTIVE) &&
                    list_add_once(units, instance->unit) < 0)
                        return app_out_of_memory(app);
        return 0;
}

int app_verb_logs(void *group, VerbCall *call) {
        _cleanup_app_ App app = {0};
        Selection selection = {.app = &app};
        _cleanup_(log_filter_deinit) LogFilter filter = LOG_FILTER_INIT;
        Journal journal = {
                .group = group, .lines = NOT_GIVEN, .retries = true, .wants = is_selected, .userdata = &selection};
        const Option options[] = {
                {"follow", 'f', OPTION_SWITCH, NULL, NULL, "follow the logs until interrupted", &journal.follow, NULL},
                {"lines", 'n', OPTION_U64, "N", NULL,
                 "show the last N lines of each instance (default: 1000, or all with --since)", &journal.lines, NULL},
                {"tail", 0, OPTION_U64, "N", NULL, NULL, &journal.lines, NULL},
                {"since", 0, OPTION_CALL, "TIME", NULL, "only lines from this time on, such as 2h, 14:00 or yesterday",
                 &filter, log_filter_set_since},
                {"until", 0, OPTION_CALL, "TIME", NULL, "only lines up to this time", &filter, log_filter_set_until},
                {"grep", 'g', OPTION_CALL, "PATTERN", NULL, "only lines that match this extended regular expression",
                 &filter, log_filter_set_pattern},
                {"instance", 0, OPTION_U64, "N", NULL, "only this instance of the service", &selection.instance, NULL},
                {"output", 'o', OPTION_CALL, "FORM", NULL, "output format: short, short-iso, cat or json",
                 &journal.form, journal_set_form},
                {0},
        };
        _cleanup_string_list_ StringList units = {0};
        int code;

        if (!verb_read_options(call, options) ||
            !app_complete_arguments(group, call, (AppUse){.then = APP_THEN_SERVICES}))
                return call->exit_code;
        if (filter.has_until && journal.follow)
                return fleet_refuse(group, "--until and --follow cannot be combined, because that time has passed");
        if (filter.since > filter.until)
                return fleet_refuse(group, "the time of --since is later than that of --until");
        if (journal.lines == NOT_GIVEN && !filter.has_since)
                journal.lines = LINES_DEFAULT;
        if (filter.has_since || filter.has_until || filter.has_pattern)
                journal.filter = &filter;
        code = app_open_in(&app, group, call->arguments.items[0], false);
        if (code != 0)
                return code;
        selection.services = (StringList){.items = call->arguments.items + 1, .length = call->arguments.length - 1};
        code = list_units(&selection, &units);
        if (code != 0)
                return code;
        if (units.length == 0)
                fleet_complain(group, "no such instance has been started%s; \"faering app ps %s\" lists all",
                               journal.follow ? " yet" : "", app.name);
        return units.length > 0 || journal.follow ? journal_print(&journal, &units) : CLI_FAILED;
}
