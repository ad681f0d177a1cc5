/* packages, package_update and package_upgrade. Each package is a step of its own, so that a later boot tries only those again
 * that failed. */
#include <errno.h>

#include "host/boot/config/once.h"
#include "host/boot/config/shell.h"
#include "host/boot/config/values.h"

/* apt's forms: name, name:arch, name=version, name/release. */
static bool is_package(Slice name) {
        if (name.length == 0 || name.length > 255 || name.data[0] == '-')
                return false;
        for (size_t i = 0; i < name.length; i++)
                if (!strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.+~:=/*^-_", name.data[i]) ||
                    !name.data[i])
                        return false;
        return true;
}

static int add_package(Planner *planner, const ConfigNode *one, StringList *packages) {
        _cleanup_free_ char *versioned = NULL;
        Slice name = one->kind == CONFIG_SCALAR ? one->text : (Slice){"", 0};

        if (one->kind == CONFIG_SEQUENCE && one->length == 2 && one->entries[0].value->kind == CONFIG_SCALAR &&
            one->entries[1].value->kind == CONFIG_SCALAR) {
                versioned = str_printf("%s=%s", one->entries[0].value->text.data, one->entries[1].value->text.data);
                if (!versioned)
                        return -ENOMEM;
                name = slice_from(versioned);
        }
        if (!is_package(name))
                return error_set(planner->error, -EINVAL,
                                 "line %u: \"%.*s\" cannot be the name of a package; write NAME, or [NAME, VERSION]",
                                 one->line, (int)min_of(name.length, (size_t)64), name.data);
        return string_list_add_slice(packages, name);
}

static int read_packages(Planner *planner, const ConfigNode *list, StringList *packages);

/* {apt: [...], snap: [...]} */
static int add_by_manager(Planner *planner, const ConfigNode *managers, StringList *packages) {
        config_use_all(managers);
        for (size_t i = 0; i < managers->length; i++) {
                const ConfigEntry *entry = &managers->entries[i];
                int r = str_equals(entry->name, "apt")
                                ? read_packages(planner, entry->value, packages)
                                : planner_warn(
                                          planner,
                                          "line %u: packages of %s are not installed; run its own command in runcmd",
                                          entry->line, entry->written);

                if (r < 0)
                        return r;
        }
        return 0;
}

static int read_packages(Planner *planner, const ConfigNode *list, StringList *packages) {
        if (list->kind == CONFIG_MAP)
                return add_by_manager(planner, list, packages);
        if (list->kind == CONFIG_SCALAR)
                return config_is_null(list) ? 0 : planner_tolerate(planner, add_package(planner, list, packages), NULL);
        for (size_t i = 0; i < list->length; i++) {
                const ConfigNode *one = list->entries[i].value;
                int r = 0;

                if (one->kind == CONFIG_MAP)
                        r = add_by_manager(planner, one, packages);
                else if (!config_is_null(one))
                        r = planner_tolerate_item(planner, add_package(planner, one, packages), one, NULL);
                if (r < 0)
                        return r;
        }
        return 0;
}

int planner_read_switch(Planner *planner, const char *name, const char *old_name, unsigned *ret_line) {
        const char *const names[] = {name, old_name};

        *ret_line = 0;
        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
                bool on = false;
                int r = planner_tolerate(planner, value_bool(planner->root, names[i], &on, planner->error), NULL);

                if (r < 0)
                        return r;
                if (on)
                        *ret_line = config_peek(planner->root, names[i])->line;
        }
        return 0;
}

/* apt gets them all at once, as it then knows best what fits together; each alone only if that fails. */
static int plan_install(Planner *planner, unsigned line, const StringList *packages) {
        _cleanup_buffer_ Buffer names = BUFFER_INIT, together = BUFFER_INIT;

        (void)buffer_append_string(&together, "refresh; together=no; apt install --");
        for (size_t i = 0; i < packages->length; i++) {
                _cleanup_buffer_ Buffer commands = BUFFER_INIT;
                const Slice name = slice_from(packages->items[i]);
                int r;

                (void)shell_add_call("[ $together = yes ] || add_package", &name, 1, &commands);
                r = planner_add_late(planner,
                                     (LateStep){.stage = LATE_PACKAGES,
                                                .line = line,
                                                .order = strdup("2"),
                                                .commands = buffer_steal_string(&commands, NULL)},
                                     name.data);
                if (r < 0)
                        return r;
                if (r == 0)
                        continue;
                (void)buffer_printf(&names, " %s", name.data);
                (void)buffer_append_byte(&together, ' ');
                (void)shell_quote(name, &together);
        }
        if (buffer_length(&names) == 0)
                return buffer_failed(&names);
        (void)buffer_append_string(&together, " && together=yes\n");
        return planner_add_late(planner,
                                (LateStep){.stage = LATE_PACKAGES,
                                           .line = line,
                                           .order = strdup("1"),
                                           .what = str_printf("install the packages%s", buffer_string(&names)),
                                           .commands = buffer_steal_string(&together, NULL)},
                                NULL);
}

int plan_packages(Planner *planner) {
        const ConfigEntry *entry = config_entry(planner->root, "packages");
        _cleanup_string_list_ StringList packages = {0};
        unsigned update, upgrade = 0;
        int r = planner_read_switch(planner, "package_update", "apt_update", &update);

        if (r < 0)
                return r;
        r = planner_read_switch(planner, "package_upgrade", "apt_upgrade", &upgrade);
        if (r < 0)
                return r;
        r = entry ? read_packages(planner, entry->value, &packages) : 0;
        if (r < 0)
                return r;
        if (upgrade > 0)
                r = planner_add_late_text(planner, LATE_PACKAGES, upgrade, "upgrade all packages",
                                          strdup("refresh || problem 'cannot update the list of packages'\n"
                                                 "apt dist-upgrade || problem 'cannot upgrade the packages'\n"));
        else if (update > 0 && packages.length == 0)
                r = planner_add_late_text(planner, LATE_PACKAGES, update, "update the list of packages",
                                          strdup("refresh || problem 'cannot update the list of packages'\n"));
        return r < 0 || packages.length == 0 ? r : plan_install(planner, entry->line, &packages);
}
