/* "faering entrance logs": the log of the entrance's unit on all machines. Each line begins with its host. */
#include "base/json.h"
#include "base/text.h"
#include "cli/entrance/verbs.h"
#include "cli/fleet/journal.h"
#include "client/fleet/names.h"
#include "fleet/entrance/rules/host.h"
#include "fleet/entrance/rules/settings.h"

#define NOT_GIVEN UINT64_MAX

enum { LINES_DEFAULT = 100 };

/* Notes about missing lines concern each host. */
static int select_host(const char *host, LogFilter *filter) {
        _cleanup_buffer_ Buffer pattern = BUFFER_INIT;

        (void)buffer_append_string(&pattern, "^([0-9]+ lines are missing|");
        for (const char *at = host; *at; at++)
                (void)buffer_printf(&pattern, *at == '*' ? "[^. ]+" : "[%c]", *at);
        (void)buffer_append_string(&pattern, ") ");
        return buffer_string(&pattern) ? log_filter_set_pattern(filter, text_of(&pattern), NULL) : -ENOMEM;
}

/* The journal asks only the machines that are registered. 0 or the exit code. */
static int name_absent_machines(FleetGroup *group, bool *ret_found) {
        _cleanup_json_answer_ JsonAnswer overview = {0};
        const int code = fleet_request_own(group, "GET", "/faering/v1/overview", NULL, "current", &overview);
        const json_t *machine;
        size_t i;

        json_array_foreach (json_object_get(overview.json, "machines"), i, machine) {
                if (json_flag(machine, "present"))
                        continue;
                fleet_complain(group, "%s is away, so its lines are missing",
                               fleet_machine_label(json_text(machine, "id")).text);
                *ret_found = true;
        }
        return code;
}

int entrance_verb_logs(void *group, VerbCall *call) {
        _cleanup_(log_filter_deinit) LogFilter filter = LOG_FILTER_INIT;
        Journal journal = {.group = group, .lines = NOT_GIVEN, .retries = true};
        const Option options[] = {
                {"follow", 'f', OPTION_SWITCH, NULL, NULL, "follow the log until interrupted", &journal.follow, NULL},
                {"lines", 'n', OPTION_U64, "N", NULL,
                 "show the last N lines of each machine (default: 100, or all with --since)", &journal.lines, NULL},
                {"since", 0, OPTION_CALL, "TIME", NULL, "only lines from this time on, such as 2h, 14:00 or yesterday",
                 &filter, log_filter_set_since},
                {"output", 'o', OPTION_CALL, "FORM", NULL, "output format: short, short-iso, cat or json",
                 &journal.form, journal_set_form},
                {0},
        };
        char unit[] = ENTRANCE_UNIT, *units[] = {unit, NULL};
        bool is_incomplete = false;
        const char *host;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        host = call->arguments.length > 0 ? str_lower(call->arguments.items[0]) : NULL;
        if (host && !entrance_host_is_valid(host) && !entrance_host_is_wildcard(host) && entrance_host_port(host) == 0)
                return fleet_refuse(group, "\"%s\" is not a host name, a wildcard or a port such as :2222", host);
        if (host && select_host(host, &filter) < 0)
                return fleet_fail(group, "out of memory");
        if (journal.lines == NOT_GIVEN && !filter.has_since)
                journal.lines = LINES_DEFAULT;
        if (host || filter.has_since)
                journal.filter = &filter;
        code = name_absent_machines(group, &is_incomplete);
        if (code != 0)
                return code;
        code = journal_print(&journal, &(StringList){.items = units, .length = 1});
        return is_incomplete ? CLI_FAILED : code;
}
