/*
 * What a boot cannot go on without: bootcmd, and #cloud-boothook. Both come before anything else is changed, and at each boot;
 * that a command of theirs fails ends nothing.
 */
#include <errno.h>

#include "host/boot/config/keys.h"
#include "host/boot/config/planner.h"
#include "host/boot/config/shell.h"

int planner_add_run(Planner *planner, unsigned line, const char *what, char *script) {
        Step step = {.kind = STEP_RUN,
                     .line = line,
                     .action = strdup(what),
                     .text = script,
                     .text_length = script ? strlen(script) : 0};

        return planner_add(planner, step, step.action && script);
}

/* cloud-init's name for the machine's identity, and what its own scripts ask for. */
static void begin_script(const Planner *planner, Buffer *text) {
        if (!planner->facts->instance)
                return;
        (void)buffer_append_string(text, "export INSTANCE_ID=");
        (void)shell_quote(slice_from(planner->facts->instance), text);
        (void)buffer_append_byte(text, '\n');
}

int plan_bootcmd(Planner *planner) {
        const ConfigEntry *entry = config_entry(planner->root, "bootcmd");
        _cleanup_free_ char *what = NULL;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        size_t length;
        int r;

        if (!entry || (entry->value->kind == CONFIG_SCALAR && entry->value->type == SCALAR_NULL))
                return 0;
        config_use_all(entry->value); /* a mapping in it is reported as an error */
        begin_script(planner, &text);
        r = shell_add_commands(entry->value, "bootcmd", &text, &length, planner->error);
        if (r < 0 || length == 0)
                return r;
        what = str_printf("run the commands of bootcmd (%zu)", length);
        return what ? planner_add_run(planner, entry->line, what, buffer_steal_string(&text, NULL)) : -ENOMEM;
}

/* Behind the line that names the kind, if the part has one, is a script with a first line of its own, or for the shell. */
int plan_boothook(Planner *planner, Slice text) {
        _cleanup_buffer_ Buffer script = BUFFER_INIT;
        Slice line;

        if (user_data_kind(text) == USER_DATA_BOOTHOOK)
                (void)slice_split(&text, '\n', &line);
        for (bool first = true; slice_split(&text, '\n', &line); first = false) {
                bool names_program = first && line.length > 1 && memcmp(line.data, "#!", 2) == 0;

                if (first && !names_program)
                        begin_script(planner, &script);
                if (line.length > 0 && line.data[line.length - 1] == '\r')
                        line.length--;
                (void)buffer_printf(&script, "%.*s%s", (int)line.length, line.data, text.data ? "\n" : "");
                if (names_program && line.length > 2 && memcmp(line.data + line.length - 2, "sh", 2) == 0)
                        begin_script(planner, &script);
        }
        return planner_add_run(planner, planner->line ?: 1, "run the boothook", buffer_steal_string(&script, NULL));
}
