/* A step of a plan as one line for people, and as JSON. */
#include "host/boot/config/step.h"

#include <errno.h>
#include <stdio.h>

#include "host/boot/config/user-data.h"

void boot_step_deinit(Step *step) {
        free(step->path);
        free(step->text);
        free(step->owner);
        free(step->unit);
        free(step->action);
        free(step->user);
        free(step->key_name);
        free(step->url);
        free(step->record);
        string_list_deinit(&step->options);
}

static int format_keys(const Step *step, Buffer *to) {
        if (!step->url && step->text_length == 0)
                return buffer_printf(to, "empty the list of SSH keys %s of the user %s", step->key_name, step->user);
        (void)buffer_printf(to, "authorize SSH keys %s for the user %s", step->key_name, step->user);
        if (step->url)
                (void)buffer_append_string(to, " from ");
        return step->url ? url_format_shown(step->url, to) : buffer_failed(to);
}

int boot_plan_format_step(const Step *step, Buffer *to) {
        switch (step->kind) {
        case STEP_HOSTNAME:
                return buffer_printf(to, "set the host name to %s", step->text);
        case STEP_USER:
                if (step->existing)
                        return buffer_printf(
                                to, "set the password of the user %s%s", step->user,
                                step->password_change == PASSWORD_EXPIRE ? ", to be changed at the first login" : "");
                return buffer_printf(to, "create or update the user %s%s", step->user,
                                     step->text ? ", with a password" : "");
        case STEP_KEYS:
                return format_keys(step, to);
        case STEP_FILE:
                return buffer_printf(to, "write %s (%zu bytes, mode %04o%s%s)", step->path, step->text_length,
                                     step->mode, step->owner ? ", owner " : "", step->owner ?: "");
        case STEP_GROUP:
                if (step->options.length > 0)
                        return buffer_printf(to, "add %s%s to the group %s", step->options.items[0],
                                             step->options.length > 1 ? " and others" : "", step->user);
                return buffer_printf(to, "create the group %s", step->user);
        case STEP_APPEND:
                return buffer_printf(to, "append to %s (%zu bytes)", step->path, step->text_length);
        case STEP_LINK:
                return buffer_printf(to, "make %s a link to %s", step->path, step->text);
        case STEP_RUN:
                return buffer_append_string(to, step->action);
        case STEP_LATER:
                return buffer_printf(to, "later: %s", step->action);
        case STEP_MASK:
                return buffer_printf(to, "mask %s", step->path);
        case STEP_UNMASK:
                return buffer_printf(to, "unmask %s", step->path);
        case STEP_ENABLE:
                return buffer_printf(to, "enable %s%s", step->unit, step->runtime ? " until the next boot" : "");
        case STEP_MODULE:
                return buffer_printf(to, "load the kernel module %s", step->unit);
        case STEP_RELOAD:
                return buffer_append_string(to, "reload the unit files");
        case STEP_COMMAND:
                return buffer_printf(to, "%s %s%s", step->action, step->unit, step->wait ? "" : ", without waiting");
        default:
                return -EINVAL;
        }
}

/* Without the hash: a plan is shown, sent around and kept. */
static void write_user(JsonWriter *json, const Step *step) {
        json_field_bool(json, "password", step->text);
        json_field_strings(json, "options", &step->options);
}

static void write_url(JsonWriter *json, const char *url) {
        _cleanup_buffer_ Buffer shown = BUFFER_INIT;

        (void)url_format_shown(url, &shown);
        json_field_string(json, "url", buffer_string(&shown) ?: "");
}

void boot_step_write_json(JsonWriter *json, const Step *step, const bool *same) {
        static const char *const names[] = {
                [STEP_HOSTNAME] = "hostname", [STEP_USER] = "user",     [STEP_KEYS] = "keys",
                [STEP_FILE] = "file",         [STEP_MASK] = "mask",     [STEP_UNMASK] = "unmask",
                [STEP_ENABLE] = "enable",     [STEP_RELOAD] = "reload", [STEP_COMMAND] = "command",
                [STEP_MODULE] = "module",     [STEP_GROUP] = "group",   [STEP_APPEND] = "append",
                [STEP_LINK] = "link",         [STEP_RUN] = "run",       [STEP_LATER] = "later",
        };
        char mode[8];

        (void)snprintf(mode, sizeof(mode), "%04o", step->mode & 07777U);
        json_begin_object(json);
        json_field_string(json, "step", names[step->kind]);
        if (step->line)
                json_field_u64(json, "line", step->line);
        if (step->path)
                json_field_string(json, "path", step->path);
        if (step->user)
                json_field_string(json, "user", step->user);
        if (step->kind == STEP_USER)
                write_user(json, step);
        if (step->key_name)
                json_field_string(json, "keyName", step->key_name);
        if (step->url)
                write_url(json, step->url);
        if (step->text && step->kind != STEP_USER && !step->secret)
                json_field_slice(json, "content", (Slice){step->text, step->text_length});
        if (step->kind == STEP_FILE || (step->kind == STEP_APPEND && step->mode != PLAN_MODE_KEEP))
                json_field_string(json, "mode", mode);
        if (step->owner)
                json_field_string(json, "owner", step->owner);
        if (step->unit)
                json_field_string(json, "unit", step->unit);
        if (step->action)
                json_field_string(json, "action", step->action);
        if (step->kind == STEP_ENABLE)
                json_field_bool(json, "runtime", step->runtime);
        if (same)
                json_field_bool(json, "same", *same);
        json_end_object(json);
}
