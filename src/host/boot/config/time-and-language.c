/* timezone, ntp and locale. */
#include <errno.h>

#include "host/boot/config/content.h"
#include "host/boot/config/keys.h"
#include "host/boot/config/planner.h"
#include "host/boot/config/values.h"

#define ZONES "/usr/share/zoneinfo"

/* A machine without any zones may get them with its packages. */
static bool is_unknown_zone(const BootFacts *facts, const char *path) {
        return facts->has_file && facts->has_file(facts->machine, ZONES "/UTC") &&
               !facts->has_file(facts->machine, path);
}

int plan_timezone(Planner *planner) {
        const ConfigEntry *entry = config_peek(planner->root, "timezone");
        Slice zone = config_string(planner->root, "timezone");
        _cleanup_free_ char *path = str_printf(ZONES "/%s", zone.data),
                            *clean = path ? path_clean(slice_from(path)) : NULL;
        Step step = {.kind = STEP_LINK};
        int r;

        if (zone.length == 0)
                return 0;
        if (!clean)
                return -ENOMEM;
        if (!str_equals(clean, path) || is_unknown_zone(planner->facts, path))
                return error_set(
                        planner->error, -EINVAL,
                        "line %u: timezone \"%s\" is not a name such as Europe/Berlin; \"timedatectl list-timezones\" "
                        "lists them",
                        entry->line, zone.data);
        step.line = entry->line;
        step.path = strdup("/etc/localtime");
        step.text_length = strlen(clean);
        step.text = take_ptr(clean);
        r = planner_add(planner, step, step.path);
        return r < 0 ? r : planner_add_file(planner, entry->line, "/etc/timezone", str_printf("%s\n", zone.data));
}

static int read_servers(Planner *planner, const ConfigNode *ntp, const char *key, StringList *names) {
        int r = value_texts(ntp, key, names, planner->error);

        for (size_t i = 0; i < names->length && r >= 0; i++)
                r = planner_check_name(planner, ntp->line, "time server", slice_from(names->items[i]));
        return r;
}

/* Debian allows one client at a time, and `packages` may bring another, so the late script chooses. Both get the servers. */
static int plan_clock(Planner *planner, const ConfigEntry *entry) {
        static const char chrony[] = "need /usr/sbin/chronyd chrony && start_clock chrony";
        static const char timesyncd[] =
                "need /lib/systemd/systemd-timesyncd systemd-timesyncd && start_clock systemd-timesyncd";
        const ConfigNode *ntp = entry->value;
        const char *client = config_string(ntp, "ntp_client").data;
        bool any = !*client || str_equals(client, "auto");
        _cleanup_buffer_ Buffer line = BUFFER_INIT, lines = BUFFER_INIT;
        _cleanup_string_list_ StringList names = {0};
        size_t servers;
        int r;

        if (!any && !str_equals(client, "systemd-timesyncd") && !str_equals(client, "chrony"))
                return error_set(
                        planner->error, -EINVAL,
                        "line %u: ntp_client must be chrony or systemd-timesyncd; for %s, use packages and write_files",
                        entry->line, client);
        r = read_servers(planner, ntp, "servers", &names);
        servers = names.length;
        if (r >= 0)
                r = read_servers(planner, ntp, "pools", &names);
        for (size_t i = 0; i < names.length; i++) {
                (void)buffer_printf(&line, "%s%s%s", i == 0 ? "[Time]\nNTP=" : " ", names.items[i],
                                    i + 1 == names.length ? "\n" : "");
                (void)buffer_printf(&lines, "%s %s iburst\n", i < servers ? "server" : "pool", names.items[i]);
        }
        if (r >= 0 && names.length > 0)
                r = planner_add_file(planner, entry->line, "/etc/systemd/timesyncd.conf.d/10-faering-boot.conf",
                                     buffer_steal_string(&line, NULL));
        if (r >= 0 && names.length > 0)
                r = planner_add_file(planner, entry->line, "/etc/chrony/sources.d/faering-boot.sources",
                                     buffer_steal_string(&lines, NULL));
        if (r < 0)
                return r;
        return planner_add_late_text(
                planner, LATE_FILES, entry->line, "start time synchronisation",
                any ? str_printf("if [ -e /usr/sbin/chronyd ]; then %s; else %s; fi\n", chrony, timesyncd)
                    : str_printf("%s\n", str_equals(client, "chrony") ? chrony : timesyncd));
}

int plan_ntp(Planner *planner) {
        const ConfigEntry *entry = config_entry(planner->root, "ntp");
        bool enabled = true;
        int r;

        if (!entry)
                return 0;
        if (entry->value->kind != CONFIG_MAP && !config_is_null(entry->value))
                return value_refuse(entry, "keys and values, as {servers: [NAME]}", planner->error);
        r = value_bool(entry->value, "enabled", &enabled, planner->error);
        if (r < 0 || !enabled) {
                config_use_all(entry->value);
                return r;
        }
        return planner_tolerate_item(planner, plan_clock(planner, entry), entry->value, NULL);
}

/* "de_DE.UTF-8", "de_DE", "C.UTF-8", "en_GB@euro" */
static bool is_locale(Slice name) {
        for (size_t i = 0; i < name.length; i++)
                if (!strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._@-", name.data[i]) ||
                    !name.data[i])
                        return false;
        return name.length > 0 && name.length < 64;
}

/* Debian makes the locales that /etc/locale.gen lists; that takes a while, so it is done late. */
int plan_locale(Planner *planner) {
        const ConfigEntry *entry = config_peek(planner->root, "locale");
        Slice name = config_string(planner->root, "locale");
        const char *dot = name.length ? memchr(name.data, '.', name.length) : NULL;
        _cleanup_free_ char *what = NULL;
        bool wanted = true;
        int r;

        if (name.length == 0 || (value_is_bool(entry->value, &wanted) && !wanted))
                return 0;
        if (!is_locale(name) || scalar_type_of(name) != SCALAR_STRING)
                return error_set(planner->error, -EINVAL, "line %u: locale \"%s\" is not a name such as de_DE.UTF-8",
                                 entry->line, name.data);
        r = planner_add_file(planner, entry->line, "/etc/default/locale", str_printf("LANG=%s\n", name.data));
        if (r >= 0 && planner->facts->has_file && planner->facts->has_file(planner->facts->machine, "/etc/locale.conf"))
                r = planner_add_file(planner, entry->line, "/etc/locale.conf", str_printf("LANG=%s\n", name.data));
        if (r < 0 || str_equals(name.data, "C") || str_starts_with(name.data, "C.") || str_equals(name.data, "POSIX"))
                return r;
        what = str_printf("make the locale %s", name.data);
        if (!what)
                return -ENOMEM;
        /* behind the packages: locales may be one of them */
        return planner_add_late_text(
                planner, LATE_FILES, entry->line, what,
                str_printf("if need /usr/sbin/locale-gen locales; then\n"
                           "        grep -qx '%s %s' /etc/locale.gen || echo '%s %s' >>/etc/locale.gen\n"
                           "        locale-gen || problem 'cannot make the locale %s'\n"
                           "fi\n",
                           name.data, dot ? dot + 1 : "ISO-8859-1", name.data, dot ? dot + 1 : "ISO-8859-1",
                           name.data));
}
