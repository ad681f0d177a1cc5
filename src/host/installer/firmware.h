#pragma once
/* What the installer reads from the UEFI firmware, and the boot entry that it leaves there. */
#include "base/buffer.h"
#include "base/error.h"

#define FIRMWARE_LOADER "\\EFI\\BOOT\\BOOTX64.EFI"

/* Appends the UUID of the partition that the installer was started from; nothing after a boot from CD or network. */
int firmware_read_booted(Buffer *uuid, Error *error);

/* Adds the numbers of the entries called "Faering" in the output of efibootmgr. Pure. -ENOMEM. */
int firmware_find_entries(Slice listing, StringList *numbers);

/* Removes all entries called "Faering". */
int firmware_remove_entries(Error *error);

/* Adds such an entry for the disk, first in the boot order. */
int firmware_add_entry(const char *disk, Error *error);
