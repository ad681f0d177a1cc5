/* status and "machine list": gather the facts, and print the report or its machines. */
#include "cli/status/status.h"

#include <errno.h>
#include <sys/ioctl.h>

#include "base/json.h"
#include "cli/local/local.h"
#include "cli/status/print.h"
#include "context/context.h"
#include "status/daemons.h"
#include "status/facts.h"

enum { NO_CLUSTER_HERE = 1 };

static const Verb status_verb = {
        "status", "", "show whether everything is all right, and what to do if not", NULL, "status --check", 0};

static void print_json(const json_t *json) {
        (void)json_dumpf(json, stdout, JSON_INDENT(2) | JSON_REAL_PRECISION(6));
        printf("\n");
}

static size_t terminal_width(void) {
        struct winsize size;

        return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 ? size.ws_col : 0;
}

static int parse(const char *program, const Verb *verb, const Option *options, int argc, char **argv, int *ret_exit) {
        _cleanup_string_list_ StringList arguments = {0};

        if (verb_parse(verb, program, options, OPTIONS_GNU, argc, argv, &arguments, ret_exit) < 0)
                return -1;
        if (arguments.length == 0)
                return 0;
        cli_complain(program, "%s takes no arguments; \"faering fleet status %s\" shows a unit", verb->name,
                     arguments.items[0]);
        *ret_exit = CLI_USAGE;
        return -1;
}

/* A context counts before local machines. */
static int gather(bool has_local_machines, json_t **ret, Error *error) {
        json_auto_t *host = NULL;
        Context *context;
        int r = context_selected(&context, error);

        if (r < 0)
                return r;
        if (context)
                return facts_gather(NULL, FACTS_ALL, ret, error);
        if (has_local_machines)
                return NO_CLUSTER_HERE;
        host = daemons_look();
        r = host ? facts_gather(host, FACTS_ALL, ret, error) : -ENOMEM;
        return r == -ENOENT ? NO_CLUSTER_HERE : r;
}

int status_main(const char *program, int argc, char **argv) {
        _cleanup_free_ char *directory = NULL;
        bool check = false, as_json = false, no_legend = false, all = false;
        const Option options[] = {
                {"check", 0, OPTION_SWITCH, NULL, NULL, "exit with 1 if something needs attention", &check, NULL},
                {"all", 'a', OPTION_SWITCH, NULL, NULL, "show all problems, not only the first three of each kind",
                 &all, NULL},
                {"no-legend", 0, OPTION_SWITCH, NULL, NULL, "omit the header line of the table", &no_legend, NULL},
                VERB_FORM_OPTION(as_json),
                {"dir", 0, OPTION_STRING, "DIR", "FAERING_LOCAL_DIR",
                 "directory of local machines, which are shown if they run", &directory, NULL},
                {0},
        };
        json_auto_t *facts = NULL, *report = NULL;
        Error error = ERROR_NONE;
        int code, r;

        if (parse(program, &status_verb, options, argc, argv, &code) < 0)
                return code;
        r = gather(machine_daemon_runs(directory), &facts, &error);
        if (r == NO_CLUSTER_HERE)
                return machine_verb_main(program, machine_verb_find("status"), argc, argv);
        report = r < 0 ? NULL : report_make(facts);
        if (!report) {
                cli_complain(program, "status: %s", r < 0 && *error.text ? error.text : "out of memory");
                return CLI_FAILED;
        }
        daemons_trim(json_object_get(report, "host"));
        if (as_json)
                print_json(report);
        else
                report_print(report, &(ReportStyle){.legend = !no_legend, .all = all, .width = terminal_width()});
        return check && !json_flag(report, "ok") ? CLI_FAILED : CLI_OK;
}

int status_list_machines(const char *program, const Verb *verb, int argc, char **argv) {
        bool as_json = false, no_legend = false;
        const Option options[] = {
                {"no-legend", 0, OPTION_SWITCH, NULL, NULL, "omit the header line", &no_legend, NULL},
                VERB_FORM_OPTION(as_json),
                {0},
        };
        json_auto_t *facts = NULL, *machines = NULL;
        Error error = ERROR_NONE;
        int code;

        if (parse(program, verb, options, argc, argv, &code) < 0)
                return code;
        machines = gather(false, &facts, &error) != 0 ? NULL : report_list_machines(facts);
        if (json_array_size(machines) == 0) {
                cli_complain(program, "no machine is known: %s",
                             facts         ? "\"faering status\" says why"
                             : *error.text ? error.text
                                           : "out of memory");
                return CLI_FAILED;
        }
        if (as_json)
                print_json(machines);
        else
                report_print_machines(machines, !no_legend, true);
        return CLI_OK;
}
