/*
 * The permissions of a file. A number without quotes and without a leading 0 has two readings: people write 644 and mean octal,
 * while a YAML library writes 0644 as 420, which cloud-init reads as decimal. The reading that gives a usual mode counts.
 */
#include <errno.h>

#include "host/boot/config/content.h"
#include "host/boot/config/planner.h"
#include "host/boot/config/values.h"

enum { READ = 4, WRITE = 2, EXECUTE = 1, ALL = 7, MODE_MAX = 07777, PLAIN_MODE_MAX = 0777 };

/* The owner can read, and nobody can write without reading. The group and the others can do no more than the owner. */
static bool is_sensible(mode_t mode) {
        mode_t owner = mode >> 6U & ALL, classes[] = {mode >> 3U & ALL, mode & ALL};

        for (size_t i = 0; i < ARRAY_SIZE(classes); i++)
                if ((classes[i] & ~owner) != 0 || (classes[i] & (READ | WRITE)) == WRITE ||
                    (classes[i] == EXECUTE && owner != ALL))
                        return false;
        return (owner & READ) != 0;
}

/* The others can also do no more than the group, and only programs and folders have the set-ID and sticky bits. */
static bool is_usual(mode_t mode) {
        return is_sensible(mode) && (mode & ALL & ~(mode >> 3U)) == 0 &&
               (mode <= PLAIN_MODE_MAX || (mode >> 6U & EXECUTE));
}

static int read_number(Planner *planner, const ConfigNode *node, const char *path, mode_t *ret) {
        mode_t octal = 0;
        bool is_octal = permissions_parse(node->text, &octal) >= 0, is_decimal;
        int64_t decimal = -1;

        (void)scalar_parse_int(node->text, &decimal);
        is_decimal = decimal >= 0 && decimal <= MODE_MAX;
        if (is_decimal && !(is_octal && is_usual(octal)) &&
            (is_usual((mode_t)decimal) || (decimal <= PLAIN_MODE_MAX && (!is_octal || is_sensible((mode_t)decimal))))) {
                *ret = (mode_t)decimal;
                return 0;
        }
        if (!is_octal || !is_sensible(octal))
                return error_set(planner->error, -EINVAL,
                                 "line %u: permissions %s of %s are not a usual mode, neither in octal nor in decimal; "
                                 "write them in octal and in quotes, as \"0644\"",
                                 node->line, node->text.data, path);
        *ret = octal;
        return planner_warn(planner,
                            "line %u: permissions %s of %s are read as octal, where cloud-init reads a decimal number; "
                            "write \"%04o\", in quotes",
                            node->line, node->text.data, path, octal);
}

/* Set-user-ID, set-group-ID and sticky bits count too: coreos-cloudinit loses them, and leaves a program that cannot do
 * what it was written for. */
int planner_read_mode(Planner *planner, const ConfigNode *file, const char *path, mode_t *ret) {
        const ConfigEntry *entry = config_entry(file, "permissions");
        const ConfigNode *node = entry ? entry->value : NULL;
        Slice text = config_is_null(node) || node->kind != CONFIG_SCALAR ? (Slice){"", 0} : slice_trim(node->text);

        if (node && !planner->coreos && node->kind != CONFIG_SCALAR)
                return value_refuse(entry, "an octal number such as \"0644\"", planner->error);
        if (text.length > 0 && !planner->coreos && node->type == SCALAR_INT &&
            (text.data[0] != '0' || (text.length > 1 && text.data[1] == 'x')))
                return read_number(planner, node, path, ret);
        if (text.length > 2 && text.data[0] == '0' && (text.data[1] == 'o' || text.data[1] == 'O'))
                text = (Slice){text.data + 2, text.length - 2};
        if (permissions_parse(text, ret) < 0)
                return error_set(planner->error, -EINVAL,
                                 "line %u: permissions \"%s\" of %s are not an octal number such as \"0644\"",
                                 file->line, text.data, path);
        return 0;
}
