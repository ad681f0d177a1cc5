/*
 * mounts, swap and growpart. The lines of /etc/fstab are added if they are missing; what is mounted for the first time is so at
 * once, and a disk that is not there holds nothing up (nofail).
 */
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <strings.h>

#include "host/boot/config/content.h"
#include "host/boot/config/keys.h"
#include "host/boot/config/planner.h"
#include "host/boot/config/shell.h"
#include "host/boot/config/values.h"

#define FSTAB "/etc/fstab"

enum { FSTAB_FIELDS = 6, MOUNTS_MAX = 2000 };

static int add_fstab(Planner *planner, unsigned line, char *text) {
        const Step step = {.kind = STEP_APPEND,
                           .line = line,
                           .path = strdup(FSTAB),
                           .text = text,
                           .text_length = text ? strlen(text) : 0,
                           .mode = PLAN_MODE_KEEP,
                           .unless_there = true};

        return planner_add(planner, step, step.path && text);
}

/* ---- mounts ---- */

static bool is_field(Slice text) {
        for (size_t i = 0; i < text.length; i++)
                if ((unsigned char)text.data[i] <= ' ')
                        return false;
        return text.length > 0;
}

static Slice text_of(const ConfigNode *list, size_t i) {
        const ConfigNode *node =
                list && list->kind == CONFIG_SEQUENCE && i < list->length ? list->entries[i].value : NULL;

        return node && node->kind == CONFIG_SCALAR && node->type != SCALAR_NULL ? node->text : (Slice){"", 0};
}

/* "sdb1", "xvdb", "sr0", "nvme0n1p2", and "sdb.1" for a partition. */
static bool is_short_name(const char *name) {
        static const char *const beginnings[] = {"sd", "vd", "hd", "xsd", "xvd", "xhd", "sr", "nvme", "mmcblk"};

        for (size_t i = 0; i < ARRAY_SIZE(beginnings); i++)
                if (str_starts_with(name, beginnings[i]) && name[strlen(beginnings[i])])
                        return !name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789.")];
        return false;
}

/* Names of a cloud's table of disks, which is not read. */
static bool is_cloud_name(const char *name) {
        return str_equals(name, "ami") || str_equals(name, "root") || str_equals(name, "swap") ||
               ((str_starts_with(name, "ephemeral") || str_starts_with(name, "ebs")) && !strchr(name, ':'));
}

/* As in cloud-init, a disk that has a first partition stands for that. "LABEL=data" and a server's path stay as they are. */
static char *device_of(const Planner *planner, const char *written) {
        const char *name = str_starts_with(written, "/dev/") ? written + strlen("/dev/") : written;
        const Slice known = planner->facts->partitions;
        _cleanup_free_ char *first = NULL;
        const char *joint;
        int length;

        if (!is_short_name(name))
                return strdup(written);
        length = (int)strcspn(name, ".");
        joint = isdigit((unsigned char)name[length - 1]) ? "p" : "";
        if (name[length])
                return str_printf("/dev/%.*s%s%s", length, name, joint, name + length + 1);
        first = str_printf(" %s%s1\n", name, joint);
        if (first && known.data && memmem(known.data, known.length, first, strlen(first)))
                return str_printf("/dev/%s%s1", name, joint);
        return first ? str_printf("/dev/%s", name) : NULL;
}

/* A blank ends a field of /etc/fstab, unless it is written as a number. */
static void add_field(Slice text, Buffer *to) {
        for (size_t i = 0; i < text.length; i++)
                if (text.data[i] == ' ' || text.data[i] == '\t')
                        (void)buffer_printf(to, "\\%03o", (unsigned)text.data[i]);
                else
                        (void)buffer_append_byte(to, text.data[i]);
}

/* An entry without a mount point takes back those before it for the same device. */
static bool is_taken_back(const ConfigNode *mounts, size_t at) {
        for (size_t i = at; i < mounts->length; i++)
                if (text_of(mounts->entries[i].value, 1).length == 0 &&
                    slice_equals(text_of(mounts->entries[i].value, 0), text_of(mounts->entries[at].value, 0)))
                        return true;
        return false;
}

static bool is_list_of_fields(const ConfigNode *list) {
        for (size_t i = 0; i < list->length; i++)
                if (list->entries[i].value->kind != CONFIG_SCALAR || strpbrk(text_of(list, i).data, "\n\r"))
                        return false;
        return list->kind == CONFIG_SEQUENCE && list->length <= FSTAB_FIELDS;
}

/* Appends the command that mounts it to `script`. */
static int plan_mount(Planner *planner, const ConfigNode *mounts, size_t at, const ConfigNode *defaults,
                      Buffer *script) {
        static const char *const usual[FSTAB_FIELDS] = {"", "", "auto", "defaults,nofail", "0", "2"};
        const ConfigNode *mount = mounts->entries[at].value;
        _cleanup_free_ char *device = device_of(planner, text_of(mount, 0).data);
        _cleanup_buffer_ Buffer line = BUFFER_INIT;
        Slice folder = text_of(mount, 1);

        if (!device)
                return -ENOMEM;
        if (!is_list_of_fields(mount) || !*device)
                return error_set(
                        planner->error, -EINVAL,
                        "line %u: an entry of mounts must be a list of up to six fields without line breaks, as "
                        "[/dev/sdb1, /srv, ext4]",
                        mount->line);
        if (is_taken_back(mounts, at))
                return folder.length > 0 || is_cloud_name(device)
                               ? 0
                               : planner_warn(planner, "line %u: %s has no mount point, and is not mounted",
                                              mount->line, device);
        if (is_cloud_name(device))
                return error_set(planner->error, -EINVAL,
                                 "line %u: write the device itself instead of %s, as /dev/disk/by-id/NAME", mount->line,
                                 device);
        add_field(slice_from(device), &line);
        for (size_t i = 1; i < FSTAB_FIELDS; i++) {
                Slice field = text_of(mount, i).length > 0 ? text_of(mount, i) : text_of(defaults, i);

                (void)buffer_append_byte(&line, ' ');
                add_field(field.length > 0 ? field : slice_from(usual[i]), &line);
        }
        (void)buffer_append_byte(&line, '\n');
        if (str_equals(text_of(mount, 2).data, "swap"))
                (void)buffer_append_string(script, "swapon -a || r=$?\n");
        else if (folder.data[0] == '/')
                (void)shell_add_call("use", &folder, 1, script);
        return add_fstab(planner, mount->line, buffer_steal_string(&line, NULL));
}

int plan_mounts(Planner *planner) {
        const ConfigEntry *entry = config_entry(planner->root, "mounts");
        const ConfigEntry *defaults = config_entry(planner->root, "mount_default_fields");
        _cleanup_buffer_ Buffer script = BUFFER_INIT;

        if (!entry || config_is_null(entry->value))
                return 0;
        config_use_all(entry->value); /* a mapping in it is reported as an error */
        if (entry->value->kind != CONFIG_SEQUENCE || entry->value->length > MOUNTS_MAX)
                return value_refuse(entry, "a list of up to 2000 lists, as [[/dev/sdb1, /srv, ext4]]", planner->error);
        if (defaults && !config_is_null(defaults->value) && !is_list_of_fields(defaults->value))
                return value_refuse(defaults, "a list of the six fields of /etc/fstab", planner->error);
        for (size_t i = 0; i < entry->value->length; i++) {
                int r = plan_mount(planner, entry->value, i, defaults ? defaults->value : NULL, &script);

                r = planner_tolerate(planner, r, NULL);
                if (r < 0)
                        return r;
        }
        if (buffer_length(&script) == 0)
                return buffer_failed(&script);
        return planner_add_run(planner, entry->line, "mount the file systems of mounts",
                               str_printf("r=0\n"
                                          "use() { mkdir -p \"$1\"; mountpoint -q \"$1\" || mount \"$1\" || r=$?; }\n"
                                          "%s"
                                          "! command -v systemctl >/dev/null || systemctl daemon-reload\n"
                                          "exit $r\n",
                                          buffer_string(&script) ?: ""));
}

/* ---- swap ---- */

/* Bytes, or "512M"; "auto" is 0. */
static int read_size(Planner *planner, const ConfigNode *swap, const char *key, uint64_t *ret) {
        Slice text = {"", 0};
        int r = value_text(swap, key, &text, planner->error);

        *ret = 0;
        if (r < 0 || text.length == 0 || strcasecmp(text.data, "auto") == 0 || str_parse_size(text, ret) >= 0)
                return r;
        return error_set(planner->error, -EINVAL, "line %u: %s of swap must be a size such as 2G or 1500M, not \"%s\"",
                         swap->line, key, text.data);
}

/* The automatic size is the memory's, up to 4 GiB or its square root in GiB, and at most a quarter of the free space. */
static const char make_swap[] =
        "folder=$(dirname \"$file\"); mkdir -p \"$folder\"\n"
        "if [ ! -e \"$file\" ]; then\n"
        "        if [ $size -eq 0 ]; then\n"
        "                size=$(($(sed -n 's/^MemTotal: *\\([0-9]*\\).*/\\1/p' /proc/meminfo) * 1024)) gib=4\n"
        "                while [ $((gib * gib + gib)) -lt $((size >> 30)) ]; do gib=$((gib + 1)); done\n"
        "                [ $size -le $((gib << 30)) ] || size=$((gib << 30))\n"
        "                free=$(($(stat -fc '%f * %S' \"$folder\")))\n"
        "                [ $most -gt 0 ] || most=$((free / 4))\n"
        "                [ $most -le $((free / 10 * 9)) ] || most=$((free / 10 * 9))\n"
        "                [ $size -le $most ] || size=$most\n"
        "        fi\n"
        "        trap 'rm -f \"$file\"' EXIT\n"
        "        (umask 077; : >\"$file\")\n"
        "        [ \"$(stat -fc %T \"$folder\")\" != btrfs ] || chattr +C \"$file\"\n"
        "        fallocate -l \"$size\" \"$file\" || dd if=/dev/zero of=\"$file\" bs=1M count=$((size >> 20))\n"
        "        mkswap \"$file\" >/dev/null\n"
        "        trap - EXIT\n"
        "fi\n"
        "grep -q \"^$file \" /proc/swaps || swapon \"$file\"\n";

static int plan_swap_file(Planner *planner, const ConfigEntry *entry) {
        const ConfigNode *swap = entry->value;
        Slice name = slice_from("/swap.img");
        _cleanup_free_ char *path = NULL;
        _cleanup_buffer_ Buffer script = BUFFER_INIT;
        uint64_t size, most;
        int r;

        if (swap->kind != CONFIG_MAP)
                return value_refuse(entry, "keys and values, as {size: 2G}", planner->error);
        if (value_text(swap, "filename", &name, planner->error) < 0 || read_size(planner, swap, "size", &size) < 0 ||
            read_size(planner, swap, "maxsize", &most) < 0)
                return -EINVAL;
        if (config_string(swap, "size").length == 0)
                return planner_warn(planner, "line %u: swap has no size, so no swap file is made; write size: auto",
                                    entry->line);
        if (name.length == 0 || (size == 0 && strcasecmp(config_string(swap, "size").data, "auto") != 0))
                return 0;
        path = path_clean(name);
        if (!path)
                return -ENOMEM;
        if (!is_field(slice_from(path)))
                return error_set(planner->error, -EINVAL, "line %u: the filename of swap has a blank", swap->line);
        (void)buffer_append_string(&script, "set -e\nfile=");
        (void)shell_quote(slice_from(path), &script);
        (void)buffer_printf(&script, "\nsize=%" PRIu64 " most=%" PRIu64 "\n%s", size, most, make_swap);
        r = planner_add_run(planner, entry->line, "make and use the swap file", buffer_steal_string(&script, NULL));
        return r < 0 ? r : add_fstab(planner, entry->line, str_printf("%s none swap sw,nofail 0 0\n", path));
}

int plan_swap(Planner *planner) {
        const ConfigEntry *entry = config_entry(planner->root, "swap");

        if (!entry || config_is_null(entry->value))
                return 0;
        return planner_tolerate_item(planner, plan_swap_file(planner, entry), entry->value, NULL);
}

/* ---- growpart ---- */

/* The partition first, then the file system in it. growpart ends with 1 when there is nothing to grow. */
static const char grow[] =
        "; do\n"
        "        part=$(findmnt -nvo SOURCE \"$folder\") type=$(findmnt -no FSTYPE \"$folder\")\n"
        "        disk=$(lsblk -no PKNAME \"$part\" | head -n 1)\n"
        "        number=$(cat \"/sys/class/block/$(basename \"$part\")/partition\" 2>/dev/null)\n"
        "        if [ $partition = yes ] && [ -n \"$disk\" ] && [ -n \"$number\" ]; then\n"
        "                command -v growpart >/dev/null || { echo 'growpart is missing: install cloud-guest-utils'; "
        "exit 1; }\n"
        "                growpart \"/dev/$disk\" \"$number\" || [ $? = 1 ] || r=1\n"
        "        fi\n"
        "        [ $resize = no ] || case $type in\n"
        "        ext[234]) resize2fs \"$part\" ;;\n"
        "        xfs) xfs_growfs \"$folder\" ;;\n"
        "        btrfs) btrfs filesystem resize max \"$folder\" ;;\n"
        "        esac || r=1\n"
        "done\n"
        "exit $r\n";

/* 1: partitions are to be grown. */
static int read_growpart(Planner *planner, const ConfigEntry *entry, StringList *devices, bool *ret_always) {
        const ConfigNode *mode = config_child(entry->value, "mode");
        bool on = true;

        if (entry->value->kind != CONFIG_MAP)
                return config_is_null(entry->value) || value_is_bool(entry->value, &on)
                               ? on
                               : value_refuse(entry, "keys and values, as {mode: auto}", planner->error);
        if (!config_is_null(mode) && !value_is_bool(mode, &on) &&
            !(mode->kind == CONFIG_SCALAR &&
              (str_equals(mode->text.data, "auto") || str_equals(mode->text.data, "growpart"))))
                return value_refuse(config_peek(entry->value, "mode"), "auto, growpart or off", planner->error);
        if (value_bool(entry->value, "ignore_growroot_disabled", ret_always, planner->error) < 0 ||
            value_texts(entry->value, "devices", devices, planner->error) < 0)
                return -EINVAL;
        return on && (devices->length > 0 || !config_peek(entry->value, "devices"));
}

/* Either key asks for both, as cloud-init does both unless one is turned off. */
int plan_grow(Planner *planner) {
        const ConfigEntry *growpart = config_entry(planner->root, "growpart");
        const ConfigEntry *resize = config_entry(planner->root, "resize_rootfs");
        _cleanup_string_list_ StringList devices = {0};
        _cleanup_buffer_ Buffer script = BUFFER_INIT;
        bool always = false, resizes = true;
        int grows = growpart ? read_growpart(planner, growpart, &devices, &always) : 1;

        if (grows < 0)
                return planner_tolerate_item(planner, grows, growpart->value, NULL);
        if (!str_equals(config_string(planner->root, "resize_rootfs").data, "noblock") &&
            value_bool(planner->root, "resize_rootfs", &resizes, planner->error) < 0)
                return -EINVAL;
        if (!(growpart && grows) && !(resize && resizes))
                return 0;
        (void)buffer_printf(&script, "r=0 partition=%s resize=%s\n%sfor folder in%s", grows ? "yes" : "no",
                            resizes ? "yes" : "no", always ? "" : "[ ! -e /etc/growroot-disabled ] || partition=no\n",
                            devices.length > 0 && grows ? "" : " /");
        for (size_t i = 0; i < devices.length && grows; i++) {
                (void)buffer_append_byte(&script, ' ');
                (void)shell_quote(slice_from(devices.items[i]), &script);
        }
        (void)buffer_append_string(&script, grow);
        return planner_add_run(planner, (growpart ?: resize)->line,
                               "grow the partition and its file system to the disk's size",
                               buffer_steal_string(&script, NULL));
}
