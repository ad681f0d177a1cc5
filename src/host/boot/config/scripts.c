/*
 * The scripts of a user-data, and runcmd. A script that is the whole user-data runs in a unit of its own. All others run in the
 * late script, one after the other, ordered by their file names as in cloud-init, where runcmd is the script "runcmd".
 */
#include <assert.h>
#include <ctype.h>
#include <errno.h>

#include "host/boot/config/content.h"
#include "host/boot/config/once.h"
#include "host/boot/config/shell.h"

enum { FILENAME_SHOWN_MAX = 100 };

/* ---- runcmd ---- */

/* Each command is recorded by itself, as those of an included text may come only at a later boot. */
static int add_command(Planner *planner, const ConfigEntry *command, unsigned line) {
        Late *late = &planner->late;
        ConfigEntry one = *command;
        const ConfigNode list = {.kind = CONFIG_SEQUENCE, .entries = &one, .length = 1};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_free_ char *name = NULL;
        size_t length;
        int r = shell_add_commands(&list, "runcmd", &text, &length, planner->error);

        if (r < 0 || length == 0)
                return r;
        r = once_claim_text(planner, buffer_slice(&text), &name);
        if (r < 0 || !name)
                return r;
        if (late->runcmd_length++ == 0) {
                late->runcmd_line = line;
                (void)shell_add_call("if due", &(Slice){name, strlen(name)}, 1, &late->runcmd_done);
                (void)buffer_append_string(&late->runcmd_done, "then note");
                (void)buffer_append_string(&late->runcmd, "#!/bin/sh\n");
        }
        (void)buffer_append_byte(&late->runcmd_done, ' ');
        (void)shell_quote(slice_from(name), &late->runcmd_done);
        return buffer_append(&late->runcmd, buffer_data(&text), buffer_length(&text));
}

int plan_runcmd(Planner *planner) {
        const ConfigEntry *entry = config_entry(planner->root, "runcmd");
        _cleanup_buffer_ Buffer whole = BUFFER_INIT;
        size_t length;
        int r;

        if (!entry || config_is_null(entry->value))
                return 0;
        /* With one command missing, the others might do harm. */
        config_use_all(entry->value);
        r = shell_add_commands(entry->value, "runcmd", &whole, &length, planner->error);
        for (size_t i = 0; r >= 0 && i < entry->value->length; i++)
                r = add_command(planner, &entry->value->entries[i], entry->line);
        return r;
}

int plan_runcmd_script(Planner *planner) {
        Late *late = &planner->late;
        _cleanup_free_ char *path = planner_late_path(planner, "runcmd");
        Step step = {.kind = STEP_FILE, .line = late->runcmd_line, .mode = 0700};
        int r;

        if (late->runcmd_length == 0)
                return 0;
        if (!path)
                return -ENOMEM;
        (void)buffer_printf(&late->runcmd_done,
                            "\n%s || problem \"the last command of runcmd ended with status $?\"\nfi\n", path);
        step.path = take_ptr(path);
        step.text = buffer_steal_string(&late->runcmd, &step.text_length);
        r = planner_add(planner, step, step.text);
        if (r < 0)
                return r;
        return planner_add_late(planner,
                                (LateStep){.stage = LATE_SCRIPTS,
                                           .line = late->runcmd_line,
                                           .order = strdup("runcmd"),
                                           .what = str_printf("run the commands of runcmd (%zu)", late->runcmd_length),
                                           .commands = buffer_steal_string(&late->runcmd_done, NULL)},
                                NULL);
}

/* ---- scripts ---- */

/* Windows ends lines with CR LF, and a program's name in the first line has no CR. Text that has such ends on all of its lines
 * loses them. */
static char *without_carriage_returns(Slice script, size_t *ret_length) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice rest = script, line;
        bool all = script.length > 0;

        assert(script.data);
        while (all && rest.data && slice_split(&rest, '\n', &line))
                all = (line.length > 0 && line.data[line.length - 1] == '\r') || !rest.data;
        for (size_t i = 0; i < script.length; i++)
                if (!all || script.data[i] != '\r' || i + 1 == script.length || script.data[i + 1] != '\n')
                        (void)buffer_append_byte(&text, script.data[i]);
        return buffer_steal_string(&text, ret_length);
}

/* In the workspace, under a name that is new in each run. */
static char *script_path(const Planner *planner, const char *name) {
        _cleanup_free_ char *path = str_printf("%s/scripts/%s", planner->facts->workspace, name);

        return path ? path_clean(slice_from(path)) : NULL;
}

static int add_script_file(Planner *planner, const char *path, Slice script, mode_t mode) {
        Step step = {.kind = STEP_FILE, .line = planner->line ?: 1, .mode = mode, .path = strdup(path)};

        step.text = without_carriage_returns(script, &step.text_length);
        return planner_add(planner, step, step.path && step.text);
}

/* Nobody waits for the unit. The script counts as done once the unit is asked to start. */
static int add_unit(Planner *planner, const char *path) {
        _cleanup_free_ char *unit = str_printf("coreos-cloudinit-%s.service", planner->facts->script_name);
        _cleanup_free_ char *note = script_path(planner, "unit-name");
        _cleanup_free_ char *unit_file = unit ? planner_unit_path(unit, true) : NULL;
        int r;

        if (!note || !unit_file)
                return -ENOMEM;
        r = planner_add_file(planner, 1, unit_file,
                             str_printf("[Unit]\nDescription=The user-data script of this machine\nAfter=" LATE_UNIT
                                        "\n\n[Service]\nType=oneshot\nKillMode=process\nExecStart=%s\n",
                                        path));
        if (r < 0)
                return r;
        r = planner_add_file(planner, 1, note, strdup(unit));
        planner->script_unit = take_ptr(unit);
        return r;
}

static bool runs_once(const Planner *planner, const Part *part) {
        return part->script == SCRIPT_ORDINARY ? planner->facts->rule == RULE_BY_CONTENT
                                               : part->script != SCRIPT_PER_BOOT;
}

int plan_only_script(Planner *planner, const Part *part, Slice script) {
        _cleanup_free_ char *path = script_path(planner, planner->facts->script_name);
        int r;

        if (!path ||
            (runs_once(planner, part) && once_claim_text(planner, part_text(part), &planner->script_record) < 0))
                return -ENOMEM;
        if (runs_once(planner, part) && !planner->script_record)
                return 0;
        r = add_script_file(planner, path, script, 0744);
        return r < 0 ? r : add_unit(planner, path);
}

int plan_script_start(Planner *planner) {
        int r;

        if (!planner->script_unit)
                return 0;
        r = planner_add(planner, (Step){.kind = STEP_RELOAD}, true);
        if (r < 0)
                return r;
        r = planner_add_command(planner, 1, planner->script_unit, "start", false);
        if (r < 0)
                return r;
        planner->plan->steps[planner->plan->length - 1].record = take_ptr(planner->script_record);
        return 0;
}

/* As cloud-init names the file, in which '/' is '_' and odd characters are left out. */
static char *file_name_of(const Part *part, size_t number) {
        char *name = *part->filename ? strndup(part->filename, FILENAME_SHOWN_MAX) : str_printf("part-%03zu", number);
        size_t length = 0;

        if (!name)
                return NULL;
        for (const char *at = name; *at; at++)
                if (*at == '/' || isalnum((unsigned char)*at) || strchr("_-.()", *at))
                        name[length++] = *at == '/' ? '_' : *at;
        name[length] = '\0';
        return name;
}

/* A script of the type per-once leaves a mark on the disk, so that no copy of the disk runs it again. */
static char *make_commands(const Part *part, const char *path, const char *name) {
        _cleanup_buffer_ Buffer commands = BUFFER_INIT;

        if (part->script == SCRIPT_PER_ONCE)
                (void)buffer_printf(&commands, "mark='" LATE_FOLDER "/once-%s'\n[ -e \"$mark\" ] || { : >\"$mark\"; ",
                                    name);
        (void)shell_quote(slice_from(path), &commands);
        (void)buffer_printf(&commands, " || problem \"the script %s ended with status $?\"%s\n", name,
                            part->script == SCRIPT_PER_ONCE ? "; }" : "");
        return buffer_steal_string(&commands, NULL);
}

int plan_late_script(Planner *planner, const Part *part, size_t number, bool of_vendor, Slice script) {
        _cleanup_free_ char *name = file_name_of(part, number), *record = NULL, *file = NULL, *path = NULL;
        bool once = of_vendor ? part->script != SCRIPT_PER_BOOT : runs_once(planner, part);
        LateStep step = {.stage = of_vendor ? LATE_VENDOR_SCRIPTS : LATE_SCRIPTS, .line = planner->line};
        int r;

        if (!name || (once && once_claim_text(planner, part_text(part), &record) < 0))
                return -ENOMEM;
        if (once && !record)
                return 0;
        /* A script for every boot keeps its name, or its copies would pile up. */
        planner->scripts++;
        if (part->script == SCRIPT_PER_BOOT)
                file = str_printf("per-boot-%s-%s%zu", planner->facts->source_id ?: "", of_vendor ? "v" : "", number);
        else if (planner->scripts > 1 || planner->script_unit)
                file = str_printf("%s-%u", planner->facts->script_name, planner->scripts);
        else
                file = strdup(planner->facts->script_name);
        path = file ? script_path(planner, file) : NULL;
        r = path ? add_script_file(planner, path, script, 0700) : -ENOMEM;
        if (r < 0)
                return r;
        if (part->script != SCRIPT_ORDINARY)
                step.stage = LATE_TYPED_SCRIPTS;
        step.order = part->script == SCRIPT_ORDINARY ? strdup(name) : str_printf("%d %s", (int)part->script, name);
        step.what = str_printf("run the script %s%s", name, of_vendor ? " of the vendor-data" : "");
        step.commands = make_commands(part, path, name);
        step.record = take_ptr(record);
        return planner_add_late(planner, step, NULL);
}
