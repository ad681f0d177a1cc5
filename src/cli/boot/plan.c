/* `faering boot plan`: what applying would change here, files as diffs. What is so already is left out. */
#include <errno.h>

#include "cli/boot/boot.h"
#include "host/boot/apply/text-diff.h"

enum { FILE_SHOWN_MAX = 1024 * 1024 };

typedef struct Shown {
        const BootGroup *group;
        BootSession *session;
        bool *same; /* of each step, for JSON; NULL: text is printed */
        size_t changes;
        Buffer text;
} Shown;

static void append_diff(const Shown *shown, const Step *step, Buffer *to) {
        _cleanup_buffer_ Buffer before = BUFFER_INIT;
        int r = root_files_read(&shown->session->files, step->path, FILE_SHOWN_MAX, &before, NULL);
        Slice have = {buffer_length(&before) ? buffer_data(&before) : "", buffer_length(&before)},
              want = {step->text, step->text_length};

        if (r < 0 && r != -ENOENT)
                (void)buffer_printf(to, "  content is replaced (%zu bytes)\n", step->text_length);
        else if (r >= 0 && slice_equals(have, want))
                (void)buffer_append_string(to, "  content is unchanged; mode, owner or file type change\n");
        else
                (void)text_diff(have, want, to);
}

static void on_step(void *userdata, const Step *step, int r, const char *result) {
        Shown *shown = userdata;
        bool same = r == BOOT_SAME || r == BOOT_NOT_MASKED;
        bool is_change = !same && step->kind != STEP_COMMAND && step->kind != STEP_RELOAD;

        if (r < 0) {
                cli_complain(shown->group->program, "%s", result);
                return;
        }
        if (shown->same)
                shown->same[step - shown->session->plan.steps] = same;
        shown->changes += is_change;
        if (same || step->kind == STEP_RELOAD)
                return;
        (void)boot_plan_format_step(step, &shown->text);
        (void)buffer_append_byte(&shown->text, '\n');
        if (step->kind == STEP_FILE && !step->secret)
                append_diff(shown, step, &shown->text);
}

static int look(const BootGroup *group, BootSession *session, bool json, ApplyCount *count, Error *error) {
        static const ApplyEvents events = {.done = on_step};
        _cleanup_free_ bool *same = json ? calloc(session->plan.length + 1, sizeof(*same)) : NULL;
        Shown shown = {.group = group, .session = session, .same = same};
        int r = json && !same ? -ENOMEM : boot_session_look(session, &events, &shown, count, error);

        if (r >= 0 && json) {
                buffer_clear(&shown.text);
                r = boot_plan_format_json(&session->plan, same, &shown.text);
        } else if (r >= 0 && shown.changes == 0 && count->failed == 0 && session->plan.kind != USER_DATA_IGNITION) {
                r = buffer_printf(&shown.text, "nothing %sto change: the machine already matches\n",
                                  buffer_length(&shown.text) ? "else " : "");
        }
        if (r >= 0)
                (void)fputs(buffer_string(&shown.text) ?: "", stdout);
        buffer_deinit(&shown.text);
        return r;
}

int boot_verb_plan(void *userdata, VerbCall *call) {
        const BootGroup *group = userdata;
        _cleanup_boot_arguments_ BootArguments arguments = {.files = &call->arguments};
        _cleanup_boot_session_ BootSession session = {.files.fd = -1};
        const Option options[] = {
                BOOT_OPTION_ROOT(&arguments), BOOT_OPTION_OUTPUT(&arguments), BOOT_OPTION_STRICT(&arguments), {0}};
        Error error = ERROR_NONE;
        ApplyCount count = {0};
        int json;

        if (!verb_read(call, options))
                return call->exit_code;
        json = boot_arguments_want_json(group, &arguments);
        if (json < 0)
                return CLI_USAGE;
        if (boot_arguments_plan(&arguments, &session, &error) < 0)
                return boot_complain(group, &error);
        if (boot_print_findings(group, &session) < 0 || look(group, &session, json > 0, &count, &error) < 0)
                return boot_complain(group, &error);
        return count.failed > 0 ? CLI_FAILED : CLI_OK;
}
