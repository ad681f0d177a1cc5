#pragma once
/* Lists, reads, erases and writes the real disks. disks.h decides which of them may be touched. */
#include "base/buffer.h"
#include "host/installer/disks.h"

/* Only the installer has this folder. Its repart.d describes the new disk, whose / gets the files of its state/. */
#define INSTALLER_FOLDER "/run/faering/installer"

/* Fills a zeroed `disks`. */
int devices_list(Disks *disks, Error *error);

/* disks_choose() for what a user has typed: "sda", "/dev/sda", or a link such as those in /dev/disk/by-id. */
const Disk *devices_choose(const Disks *disks, const char *name, Error *error);

/* Appends what the disk holds, for people, and nothing if it is empty. Only reading the disk can show the latter. */
int device_find_data(const Disk *disk, Buffer *content, Error *error);

/* Does all that can fail before the disk is changed: makes state/, and tries the definitions. */
int device_prepare(const Disk *disk, Slice user_data, Error *error);

/* Fails unless the disk is still the one that was listed, and nothing uses it. */
int device_check_again(const Disk *disk, Error *error);

/* Erases the disk and installs on it. */
int device_install(const Disk *disk, Error *error);
