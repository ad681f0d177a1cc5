/* What the verbs of `faering boot` share, and validate and apply. All go through one session: open the root, read the file,
 * do what the verb is for. */
#include <stdio.h>

#include "cli/boot/boot.h"

void boot_arguments_deinit(BootArguments *arguments) {
        free(arguments->root);
        free(arguments->output);
}

int boot_complain(const BootGroup *group, const Error *error) {
        return cli_fail(group->program, "%s", error->text[0] ? error->text : "out of memory");
}

int boot_arguments_want_json(const BootGroup *group, const BootArguments *arguments) {
        if (!arguments->output || str_equals(arguments->output, "text"))
                return 0;
        if (str_equals(arguments->output, "json"))
                return 1;
        cli_complain(group->program, "--output must be text or json, not \"%s\"", arguments->output);
        return -1;
}

int boot_arguments_open(const BootArguments *arguments, BootSession *session, Error *error) {
        int r;

        session->strict = arguments->strict;
        r = boot_session_open(arguments->root ?: "/", session, error);
        if (r >= 0 && arguments->files->length > 0)
                r = boot_session_read(session, arguments->files->items[0], error);
        session->by_text = arguments->files->length > 0 && !str_equals(arguments->files->items[0], BOOT_USER_DATA);
        session->rule = session->by_text ? RULE_NOW : RULE_EVERY_BOOT;
        return r;
}

int boot_arguments_plan(const BootArguments *arguments, BootSession *session, Error *error) {
        _cleanup_curl_fetch_ CurlFetch *fetch = NULL;
        int r = curl_fetch_new(&fetch, error);

        if (r >= 0)
                r = boot_arguments_open(arguments, session, error);
        if (r >= 0)
                r = boot_session_include(session, curl_fetch_base(fetch), error);
        if (r >= 0 && arguments->strict)
                r = boot_session_check_strict(session, curl_fetch_base(fetch), error);
        if (r >= 0)
                r = boot_session_plan(session, BOOT_WORKSPACE, error);
        return r < 0 ? r : boot_session_fetch_keys(session, curl_fetch_base(fetch), false, error);
}

/* "line 7: …" of the plan, which says more than the report does of the same line. */
static bool is_told_by_plan(const BootPlan *plan, size_t line) {
        char beginning[32];

        (void)snprintf(beginning, sizeof(beginning), "line %zu:", line);
        for (size_t i = 0; i < plan->problems.length; i++)
                if (str_starts_with(plan->problems.items[i], beginning))
                        return true;
        return false;
}

int boot_print_findings(const BootGroup *group, const BootSession *session) {
        const BootPlan *plan = &session->plan;
        _cleanup_report_ Report report = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = boot_session_report(session, &report);

        for (size_t i = 0; i < report.length; i++)
                if (is_told_by_plan(plan, report.entries[i].line))
                        report.entries[i].who = REPORT_THEIRS;
        if (r >= 0)
                r = report_format(&report, REPORT_OURS, &text, NULL);
        if (r >= 0)
                (void)fputs(buffer_string(&text) ?: "", stderr);
        for (size_t i = 0; i < plan->warnings.length; i++)
                cli_complain(group->program, "warning: %s", plan->warnings.items[i]);
        for (size_t i = 0; i < plan->problems.length; i++)
                cli_complain(group->program, "%s", plan->problems.items[i]);
        return r;
}

/* ---- validate ---- */

static bool has_errors(const Report *report) {
        for (size_t i = 0; i < report->length; i++)
                if (report->entries[i].level == REPORT_ERROR && report->entries[i].who != REPORT_THEIRS)
                        return true;
        return false;
}

/* The report is of form and values; a plan also finds what could not be carried out. */
static bool can_be_planned(BootSession *session, const Report *report, Error *error) {
        _cleanup_curl_fetch_ CurlFetch *fetch = NULL;

        if (has_errors(report))
                return true; /* that is told already */
        if (session->strict && report->length == 0 &&
            (curl_fetch_new(&fetch, error) < 0 || boot_session_check_strict(session, curl_fetch_base(fetch), error) < 0))
                return false;
        return boot_session_plan(session, BOOT_WORKSPACE, error) >= 0;
}

int boot_verb_validate(void *userdata, VerbCall *call) {
        const BootGroup *group = userdata;
        _cleanup_boot_arguments_ BootArguments arguments = {.files = &call->arguments};
        _cleanup_boot_session_ BootSession session = {.files.fd = -1};
        _cleanup_report_ Report report = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const Option options[] = {BOOT_OPTION_STRICT(&arguments), {0}};
        Error error = ERROR_NONE;
        size_t lines = 0;

        if (!verb_read(call, options))
                return call->exit_code;
        if (boot_arguments_open(&arguments, &session, &error) < 0 || boot_session_report(&session, &report) < 0 ||
            report_format(&report, REPORT_OURS, &text, &lines) < 0)
                return boot_complain(group, &error);
        (void)fputs(buffer_string(&text) ?: "", stdout);
        if (!can_be_planned(&session, &report, &error))
                return boot_complain(group, &error);
        for (size_t i = 0; i < session.plan.problems.length && !has_errors(&report); i++)
                cli_complain(group->program, "%s", session.plan.problems.items[i]);
        for (size_t i = 0; i < session.plan.unused.length; i++)
                if (string_list_contains(&session.plan.warnings, session.plan.unused.items[i])) {
                        printf("%s\n", session.plan.unused.items[i]);
                        lines++;
                }
        return lines + session.plan.problems.length > 0 ? CLI_FAILED : CLI_OK;
}

/* ---- apply ---- */

static void on_step(void *userdata, const Step *step, int r, const char *result) {
        const BootGroup *group = userdata;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (r < 0)
                cli_complain(group->program, "%s", result);
        if (r < 0 || r == BOOT_SAME || r == BOOT_NOT_MASKED)
                return;
        (void)boot_plan_format_step(step, &text);
        printf("%s%s%s\n", buffer_string(&text) ?: "", *result ? ": " : "", result);
}

static void on_ended(void *userdata, const Step *step, int r, const char *result) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)userdata;
        (void)boot_plan_format_step(step, &text);
        if (r == UNIT_COMMAND_PENDING && !*result)
                result = "still in progress";
        printf("%s: %s\n", buffer_string(&text) ?: "", result);
        if (r == UNIT_COMMAND_FAILED)
                printf("  a unit that fails does not stop faering boot\n");
}

int boot_verb_apply(void *userdata, VerbCall *call) {
        static const ApplyEvents events = {.done = on_step, .ended = on_ended};
        BootGroup *group = userdata;
        _cleanup_boot_arguments_ BootArguments arguments = {.files = &call->arguments};
        _cleanup_boot_session_ BootSession session = {.files.fd = -1};
        const Option options[] = {
                {"root", 0, OPTION_STRING, "DIR", NULL, "write all files under DIR and start no units (default: /)",
                 &arguments.root, NULL},
                BOOT_OPTION_STRICT(&arguments),
                {0},
        };
        ApplyCount count;
        Error error = ERROR_NONE;
        int code;

        if (!verb_read(call, options))
                return call->exit_code;
        if (boot_arguments_plan(&arguments, &session, &error) < 0) {
                code = boot_complain(group, &error);
                cli_complain(group->program, "nothing was changed");
                return code;
        }
        if (boot_print_findings(group, &session) < 0 || session.plan.kind == USER_DATA_IGNITION)
                return session.plan.kind == USER_DATA_IGNITION ? CLI_OK : boot_complain(group, &error);
        if (boot_session_apply(&session, &events, group, &count, &error) < 0)
                return boot_complain(group, &error);
        if (count.failed > 0)
                cli_complain(group->program, "%zu %s could not be applied, see above; everything else was", count.failed,
                             count.failed == 1 ? "thing" : "things");
        else if (count.changed == 0)
                printf("nothing %sto change: the machine already matches\n", count.remade > 0 ? "else " : "");
        return count.failed > 0 ? CLI_FAILED : CLI_OK;
}
