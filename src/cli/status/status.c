/* status and "machine list": gather the facts, and print the report or its machines. */
#include "cli/status/status.h"

#include <errno.h>
#include <sys/ioctl.h>

#include "base/json.h"
#include "base/shell-word.h"
#include "cli/listing.h"
#include "cli/local/local.h"
#include "cli/status/print.h"
#include "client/context/context.h"
#include "monitoring/status/daemons.h"
#include "monitoring/status/facts.h"

enum { NO_CLUSTER_HERE = 1 };

static size_t terminal_width(void) {
        struct winsize size;

        return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 ? size.ws_col : 0;
}

/* As verb_read(). Who names something here has probably meant a unit. */
static bool parse(VerbCall *call, const Option *options) {
        if (!verb_read_options(call, options))
                return false;
        if (verb_check_arguments(call))
                return true;
        (void)fprintf(stderr, "\"faering fleet status %s\" shows a unit.\n", shell_word(call->arguments.items[0]).text);
        return false;
}

/* A context counts before local machines. */
static int gather(bool has_local_machines, json_t **ret, Error *error) {
        json_auto_t *host = NULL;
        Context *context;
        int r = context_selected(&context, error);

        if (r < 0)
                return r;
        if (context)
                return facts_gather(NULL, FACTS_ALL | FACTS_LOSSES, ret, error);
        if (has_local_machines)
                return NO_CLUSTER_HERE;
        host = daemons_look();
        r = host ? facts_gather(host, FACTS_ALL | FACTS_LOSSES, ret, error) : -ENOMEM;
        return r == -ENOENT ? NO_CLUSTER_HERE : r;
}

static int run(void *group, VerbCall *call) {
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
        int r;

        (void)group;
        if (!parse(call, options))
                return call->exit_code;
        r = gather(machine_daemon_runs(directory), &facts, &error);
        if (r == NO_CLUSTER_HERE)
                return machine_verb_main(call->program, machine_verb_find("status"), call->argc, call->argv);
        report = r < 0 ? NULL : report_make(facts);
        if (!report)
                return cli_fail(call->program, "status: %s", r < 0 && *error.text ? error.text : "out of memory");
        daemons_trim(json_object_get(report, "host"));
        if (as_json)
                (void)cli_print_json(report, JSON_INDENT(2) | JSON_REAL_PRECISION(6));
        else
                report_print(report, &(ReportStyle){.legend = !no_legend, .all = all, .width = terminal_width()});
        return check && !json_flag(report, "ok") ? CLI_FAILED : CLI_OK;
}

int status_main(const char *program, int argc, char **argv) {
        static const Verb verb = {
                "status", "", "show whether everything is all right, and what to do if not", run, "status --check", 0};

        return verb_run(verb_call(&verb, program, argc, argv), NULL);
}

int status_list_machines(void *group, VerbCall *call) {
        bool as_json = false, no_legend = false;
        const Option options[] = {
                VERB_LEGEND_OPTION(no_legend),
                VERB_FORM_OPTION(as_json),
                {0},
        };
        json_auto_t *facts = NULL, *machines = NULL;
        Error error = ERROR_NONE;

        (void)group;
        if (!parse(call, options))
                return call->exit_code;
        machines = gather(false, &facts, &error) != 0 ? NULL : report_list_machines(facts);
        if (json_array_size(machines) == 0)
                return cli_fail(call->program, "no machine is known: %s",
                                facts         ? "\"faering status\" says why"
                                : *error.text ? error.text
                                              : "out of memory");
        if (as_json)
                (void)cli_print_json(machines, JSON_INDENT(2) | JSON_REAL_PRECISION(6));
        else
                report_print_machines(machines, !no_legend, true);
        return CLI_OK;
}
