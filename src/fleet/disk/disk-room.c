/* The thresholds of a nearly full disk. docs/decisions/fleet-healing.md has the reasons. */
#include "fleet/disk/disk-room.h"

#include "fleet/unit/resources.h"

static uint64_t to_recover(uint64_t reserve) {
        return reserve + reserve / 4;
}

static bool was_nearly_full(const Disks *before, uint64_t device) {
        for (size_t i = 0; i < before->length; i++)
                if (before->items[i].device == device)
                        return before->items[i].nearly_full;
        return false;
}

void disks_judge(Disks *disks, const Disks *before) {
        for (size_t i = 0; i < disks->length; i++) {
                DiskRoom *disk = &disks->items[i];
                uint64_t bytes = disk_reserve(disk->size), files = disk_reserve_files(disk->files);

                if (was_nearly_full(before, disk->device)) {
                        bytes = to_recover(bytes);
                        files = to_recover(files);
                }
                disk->nearly_full = disk->free < bytes || disk->free_files < files;
        }
}

bool disks_describe(const Disks *disks, Buffer *to) {
        for (size_t i = 0; i < disks->length; i++) {
                const DiskRoom *disk = &disks->items[i];
                uint64_t bytes = to_recover(disk_reserve(disk->size));

                if (!disk->nearly_full)
                        continue;
                (void)buffer_printf(to, "the disk of %s is nearly full, and the machine takes no new units until ",
                                    disk->path);
                if (disk->free < bytes) {
                        unit_format_memory(bytes, to);
                        (void)buffer_append_string(to, " are free");
                } else {
                        (void)buffer_append_u64(to, to_recover(disk_reserve_files(disk->files)));
                        (void)buffer_append_string(to, " inodes are free");
                }
                return true;
        }
        return false;
}
