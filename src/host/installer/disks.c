/* lsblk gives a tree: disks, their partitions, and the devices that are built on either. A reason against any node
 * of a tree counts against its disk. */
#include "host/installer/disks.h"

#include <errno.h>
#include <stdio.h>
#include <strings.h>

#include "base/json.h"
#include "base/text.h"
#include "host/installer/printable.h"

enum { LINE_WIDTH = 79, GAP = 2, MODEL_WIDTH = 24, CONTENT_WIDTH_MIN = 12 };

/* What the nodes of one disk show. The texts are borrowed. */
typedef struct Findings {
        const char *booted;
        const char *mount, *holder;
        bool is_medium, is_ventoy, is_cloud_drive, is_read_at_boot;
        Buffer formats;
} Findings;

static bool is_one_of(const char *word, const char *list) {
        return slice_find_word(slice_from(list), ' ', slice_from(word)) >= 0;
}

static void look_at(const json_t *node, Findings *found) {
        const char *label = json_text(node, "label"), *format = json_text(node, "fstype");
        const json_t *child;
        size_t i;

        found->is_medium |= is_one_of(label, "FAERING_INSTALL FAERING_EFI") ||
                            (*found->booted && strcasecmp(json_text(node, "partuuid"), found->booted) == 0);
        found->is_ventoy |= is_one_of(label, "Ventoy VTOYEFI");
        if (is_one_of(label, "cidata CIDATA config-2 CONFIG-2")) {
                found->is_cloud_drive = true;
                /* as in 90-faering-boot.rules */
                found->is_read_at_boot |= is_one_of(format, strchr(label, '2') ? "iso9660 vfat udf" : "iso9660 vfat");
        }
        if (*json_text(node, "mountpoint"))
                found->mount = json_text(node, "mountpoint");
        if (*format)
                text_list(&found->formats, format);
        if (*format && *label)
                (void)buffer_printf(&found->formats, " \"%s\"", label);
        json_array_foreach (json_object_get(node, "children"), i, child) {
                if (!str_equals(json_text(child, "type"), "part"))
                        found->holder = json_text(child, "name");
                look_at(child, found);
        }
}

_printf_(2, 3) static void refuse(Disk *disk, const char *format, ...) {
        va_list arguments;

        va_start(arguments, format);
        (void)vsnprintf(disk->refusal, sizeof(disk->refusal), format, arguments);
        va_end(arguments);
        (void)printable(disk->refusal);
}

static void judge(Disk *disk, const Findings *found, uint64_t bytes) {
        const char *type = json_text(disk->node, "type"), *path = disk->path;
        const bool is_virtual =
                !is_one_of(type, "disk rom") || str_starts_with(path, "/dev/zram") || str_starts_with(path, "/dev/ram");
        const bool is_boot_area =
                str_starts_with(path, "/dev/mmcblk") && (strstr(path, "boot") || strstr(path, "rpmb"));

        disk->is_hidden = is_virtual || is_boot_area || bytes == 0;
        if (is_virtual)
                refuse(disk, "is not a disk that a machine can boot from");
        else if (is_boot_area)
                refuse(disk, "is a boot area of an eMMC, not its disk");
        else if (found->is_medium)
                refuse(disk, "holds the installer");
        else if (found->is_ventoy)
                refuse(disk, "is a Ventoy stick");
        else if (found->is_cloud_drive)
                refuse(disk, "is a cloud-init drive");
        else if (str_equals(type, "rom"))
                refuse(disk, "is a CD drive");
        else if (!json_is_false(json_object_get(disk->node, "ro")))
                refuse(disk, "is read-only");
        else if (bytes < DISK_SIZE_MIN)
                refuse(disk, "is too small: it has %u MiB, and Faering needs 2 GiB", (unsigned)(bytes >> 20));
        else if (found->mount && str_equals(found->mount, "[SWAP]"))
                refuse(disk, "is in use as swap; run \"swapoff -a\" first");
        else if (found->mount)
                refuse(disk, "is mounted at %s; unmount it first", found->mount);
        else if (found->holder)
                refuse(disk, "is in use by %s; stop that device first", found->holder);
}

static void take_text(char *to, size_t size, const char *from) {
        const Slice text = slice_trim(slice_from(from));

        (void)snprintf(to, size, "%.*s", (int)min_of(text.length, size), text.data);
        (void)printable(to);
}

/* In decimal units, as on the disk's sticker. */
static void format_size(uint64_t bytes, char text[static DISK_NAME_MAX]) {
        const double gigabytes = (double)bytes / 1e9;
        const bool is_large = gigabytes >= 999.5;

        (void)snprintf(text, DISK_NAME_MAX, "%.3g %s", is_large ? gigabytes / 1000 : gigabytes, is_large ? "TB" : "GB");
}

static int describe_content(Disk *disk, Buffer *formats) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        const size_t count = disk->partitions.length;

        if (buffer_length(formats) > 0)
                (void)buffer_printf(&text, "%s%s", text_of(formats), count > 0 ? "; " : "");
        if (count > 0)
                (void)buffer_printf(&text, "%zu partition%s", count, count == 1 ? "" : "s");
        if (buffer_length(&text) == 0 && *json_text(disk->node, "pttype"))
                (void)buffer_append_string(&text, "a partition table");
        take_text(disk->content, sizeof(disk->content), text_of(&text));
        return buffer_failed(formats) ?: buffer_failed(&text);
}

static void findings_deinit(Findings *found) {
        buffer_deinit(&found->formats);
}

/* Such a path needs no cleaning for the terminal, and no program takes it for an option. */
static bool is_device_path(const char *path) {
        char copy[DISK_NAME_MAX];

        TEXT_COPY(copy, path);
        return str_starts_with(path, "/dev/") && str_equals(printable(copy), path);
}

static int add_disk(Disks *disks, const json_t *node, const char *booted) {
        _cleanup_(findings_deinit) Findings found = {.booted = booted};
        const uint64_t bytes = (uint64_t)max_of(json_int(node, "size"), (json_int_t)0);
        Disk *disk = &disks->items[disks->count++];
        char model[DISK_TEXT_MAX];
        const json_t *child;
        size_t i;

        if (!is_device_path(json_text(node, "name")))
                return -EBADMSG;
        json_array_foreach (json_object_get(node, "children"), i, child) {
                if (!str_equals(json_text(child, "type"), "part"))
                        continue;
                if (!is_device_path(json_text(child, "name")))
                        return -EBADMSG;
                if (string_list_add(&disk->partitions, json_text(child, "name")) < 0)
                        return -ENOMEM;
        }
        disk->node = node;
        TEXT_COPY(disk->path, json_text(node, "name"));
        (void)snprintf(model, sizeof(model), "%s%s", str_equals(json_text(node, "tran"), "usb") ? "USB " : "",
                       json_text(node, "model"));
        take_text(disk->model, sizeof(disk->model), *model ? model : json_text(node, "tran"));
        take_text(disk->serial, sizeof(disk->serial), json_text(node, "serial"));
        format_size(bytes, disk->size);
        look_at(node, &found);
        judge(disk, &found, bytes);
        disks->offered += !*disk->refusal;
        disks->has_cloud_drive |= found.is_read_at_boot && !disk->is_hidden;
        return describe_content(disk, &found.formats);
}

int disks_parse(Slice listing, const char *booted, Disks *disks, Error *error) {
        _cleanup_free_ char *text = slice_dup(listing);
        const json_t *nodes, *node;
        size_t i;

        if (!text)
                return -ENOMEM;
        /* A label may be in any encoding, but jansson takes only UTF-8. */
        for (char *end = text; (end = strchr(end, '\n'));)
                *end = ' ';
        disks->listing = json_loads(printable(text), 0, NULL);
        nodes = json_object_get(disks->listing, "blockdevices");
        if (!json_is_array(nodes) && slice_trim(listing).length > 0)
                return error_set(error, -EBADMSG, "lsblk printed something other than a list of disks");
        disks->items = calloc(json_array_size(nodes) + 1, sizeof(Disk));
        if (!disks->items)
                return -ENOMEM;
        json_array_foreach (nodes, i, node) {
                int r = add_disk(disks, node, booted);

                if (r < 0)
                        return error_set_errno(error, r, "cannot read device %zu in the list of lsblk", i + 1);
        }
        return 0;
}

void disks_deinit(Disks *disks) {
        for (size_t i = 0; i < disks->count; i++)
                string_list_deinit(&disks->items[i].partitions);
        free(disks->items);
        json_decref(disks->listing);
        *disks = (Disks){0};
}

const Disk *disks_choose(const Disks *disks, const char *path, Error *error) {
        _cleanup_buffer_ Buffer offered = BUFFER_INIT;

        for (size_t i = 0; i < disks->count; i++) {
                const Disk *disk = &disks->items[i];

                if (string_list_contains(&disk->partitions, path)) {
                        (void)error_set(error, -EINVAL, "%s is a partition of %s, but Faering needs a whole disk", path,
                                        disk->path);
                        return NULL;
                }
                if (str_equals(disk->path, path) && *disk->refusal) {
                        (void)error_set(error, -EPERM, "%s %s", path, disk->refusal);
                        return NULL;
                }
                if (str_equals(disk->path, path))
                        return disk;
                if (!*disk->refusal)
                        text_list(&offered, disk->path);
        }
        (void)error_set(error, -ENOENT, "there is no disk %.200s; Faering can be installed on %s", path,
                        disks->offered > 0 ? text_of(&offered) : "no disk of this machine");
        return NULL;
}

bool disk_is_same(const Disk *a, const Disk *b) {
        return json_equal(a->node, b->node);
}

/* ---- the list for people ---- */

static bool has_twins(const Disks *disks) {
        for (size_t i = 0; i < disks->count; i++)
                for (size_t k = 0; k < i; k++) {
                        const Disk *a = &disks->items[i], *b = &disks->items[k];

                        if (!*a->refusal && !*b->refusal && str_equals(a->size, b->size) &&
                            strncmp(a->model, b->model, MODEL_WIDTH - 3) == 0 && !str_equals(a->serial, b->serial))
                                return true;
                }
        return false;
}

static int add_row(Table *table, const Disk *disk, bool with_serial) {
        char model[DISK_NAME_MAX];

        TEXT_COPY(model, *disk->model ? disk->model : "-");
        if (table_add(table, disk->path + strlen("/dev/")) < 0 || table_add(table, disk->size) < 0 ||
            table_add(table, printable_cut(model, MODEL_WIDTH)) < 0 ||
            (with_serial && table_add(table, *disk->serial ? disk->serial : "-") < 0))
                return -ENOMEM;
        return table_add(table, *disk->content ? disk->content : "nothing known");
}

int disks_tabulate(const Disks *disks, Table *table) {
        static const Disk heading = {
                .path = "/dev/DISK", .size = "SIZE", .model = "MODEL", .serial = "SERIAL", .content = "CONTENT"};
        const bool with_serial = has_twins(disks);
        const size_t columns = with_serial ? 5 : 4;
        size_t used = 0;

        table_init(table, columns);
        if (add_row(table, &heading, with_serial) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < disks->count; i++)
                if (!*disks->items[i].refusal && add_row(table, &disks->items[i], with_serial) < 0)
                        return -ENOMEM;
        for (size_t column = 0; column < columns - 1; column++) {
                size_t width = 0;

                for (size_t i = column; i < table->cells.length; i += columns)
                        width = max_of(width, str_width(table->cells.items[i]));
                used += width + GAP;
        }
        used = min_of(used, (size_t)(LINE_WIDTH - CONTENT_WIDTH_MIN));
        for (size_t i = columns - 1; i < table->cells.length; i += columns)
                (void)printable_cut(table->cells.items[i], LINE_WIDTH - used);
        return 0;
}
