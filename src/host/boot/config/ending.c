/* What ends the first boot: final_message, a restart for the packages, and power_state. */
#include <errno.h>

#include "base/version.h"
#include "host/boot/config/planner.h"
#include "host/boot/config/shell.h"
#include "host/boot/config/values.h"

enum { DELAY_MINUTES_MAX = 1000000 };

/* "now", "+5", or minutes alone. */
static int read_delay(Planner *planner, const ConfigEntry *entry, uint64_t *ret) {
        Slice delay = slice_from("now");
        int r = value_text(entry->value, "delay", &delay, planner->error);

        *ret = 0;
        if (r < 0 || delay.length == 0 || str_equals(delay.data, "now"))
                return r;
        if (str_parse_u64(slice_from(delay.data + (delay.data[0] == '+')), DELAY_MINUTES_MAX, ret) < 0)
                return error_set(planner->error, -EINVAL,
                                 "line %u: delay of power_state must be \"now\" or minutes, not \"%s\"", entry->line,
                                 delay.data);
        return 0;
}

/* 0: the condition is false; 1: it is true, or a command that decides, which is appended. */
static int add_condition(Planner *planner, const ConfigNode *state, Buffer *to) {
        const ConfigEntry *entry = config_entry(state, "condition");
        ConfigNode list = {.kind = CONFIG_SEQUENCE, .length = 1};
        ConfigEntry one;
        size_t length;
        int r;

        if (!entry)
                return 1;
        if (config_is_null(entry->value))
                return value_refuse(entry, "true, false or a command", planner->error);
        if (entry->value->kind == CONFIG_SCALAR && entry->value->type == SCALAR_BOOL)
                return scalar_is_true(entry->value->text);
        one = *entry;
        list.entries = &one;
        (void)buffer_append_string(to, "(\n");
        r = shell_add_commands(&list, "condition", to, &length, planner->error);
        (void)buffer_append_string(to, ") &&\n        ");
        return r < 0 ? r : 1;
}

static int plan_power_state(Planner *planner, const ConfigEntry *entry) {
        static const char *const modes[][2] = {{"poweroff", "-P"}, {"reboot", "-r"}, {"halt", "-H"}};
        _cleanup_buffer_ Buffer commands = BUFFER_INIT;
        _cleanup_free_ char *what = NULL;
        Slice mode = {"", 0}, message = {"", 0};
        const char *option = NULL;
        uint64_t minutes;
        int r;

        if (entry->value->kind != CONFIG_MAP)
                return value_refuse(entry, "keys and values, as {mode: reboot}", planner->error);
        /* It limits cloud-init's wait for its own end. Here everything has ended before. */
        config_use(config_peek(entry->value, "timeout"));
        if (value_text(entry->value, "mode", &mode, planner->error) < 0 ||
            value_text(entry->value, "message", &message, planner->error) < 0 ||
            read_delay(planner, entry, &minutes) < 0)
                return -EINVAL;
        for (size_t i = 0; i < ARRAY_SIZE(modes); i++)
                if (str_equals(mode.data, modes[i][0]))
                        option = modes[i][1];
        if (!option)
                return error_set(planner->error, -EINVAL,
                                 "line %u: mode of power_state must be poweroff, reboot or halt, not \"%s\"",
                                 entry->line, mode.data);
        r = add_condition(planner, entry->value, &commands);
        if (r <= 0)
                return r;
        (void)buffer_printf(&commands, "shutdown %s +%u ", option, (unsigned)minutes);
        (void)shell_quote(message, &commands);
        (void)buffer_append_byte(&commands, '\n');
        what = str_printf("%s the machine", mode.data);
        return what ? planner_add_late_text(planner, LATE_END, entry->line, what, buffer_steal_string(&commands, NULL))
                    : -ENOMEM;
}

static int plan_final_message(Planner *planner) {
        static const char *const values[][2] = {{"uptime", "$(cut -d' ' -f1 /proc/uptime)"},
                                                {"timestamp", "$(date -R)"},
                                                {"version", "Faering " FAERING_VERSION},
                                                {"datasource", "user-data"}};
        _cleanup_buffer_ Buffer commands = BUFFER_INIT;
        Slice message = {"", 0};
        int r = value_text(planner->root, "final_message", &message, planner->error);

        if (r < 0 || message.length == 0)
                return r;
        (void)buffer_append_string(&commands, "printf '%s\\n' ");
        (void)shell_quote(message, &commands);
        (void)buffer_append_string(&commands, " | sed");
        for (size_t i = 0; i < ARRAY_SIZE(values); i++)
                (void)buffer_printf(&commands, " -e \"s|[\\$]%s|%s|gI\"", values[i][0], values[i][1]);
        (void)buffer_append_byte(&commands, '\n');
        return planner_add_late_text(planner, LATE_END, config_peek(planner->root, "final_message")->line,
                                     "write the final message to the journal", buffer_steal_string(&commands, NULL));
}

int plan_ending(Planner *planner) {
        const ConfigEntry *power = config_entry(planner->root, "power_state");
        unsigned reboot;
        int r = planner_tolerate(planner, plan_final_message(planner), NULL);

        if (r < 0)
                return r;
        r = planner_read_switch(planner, "package_reboot_if_required", "apt_reboot_if_required", &reboot);
        if (r >= 0 && reboot > 0)
                r = planner_add_late_text(planner, LATE_END, reboot, "restart the machine if its packages need that",
                                          strdup("[ ! -e /run/reboot-required ] || shutdown -r +1\n"));
        if (r < 0 || !power || config_is_null(power->value))
                return r;
        return planner_tolerate_item(planner, plan_power_state(planner, power), power->value, NULL);
}
