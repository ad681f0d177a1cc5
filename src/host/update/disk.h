#pragma once
/* The files of updating: the boot loader's entries, the history, and what lasts for one boot. */
#include "host/update/rules/system.h"

#define DISK_STATE "/var/lib/faering/update"

/* IMAGE_VERSION of os-release; 0: this is not the host image. */
uint64_t disk_read_version(void);

/* Slots of SystemOps; none looks at `system`. */
int disk_read_entries(System *system, Entries *ret, Error *error);
int disk_rename_entry(System *system, const Entry *from, const Entry *to, Error *error);
int disk_read_history(System *system, UpdateHistory *ret, Error *error);
int disk_write_history(System *system, const UpdateHistory *history, Error *error);
Phase disk_read_phase(System *system);
int disk_write_phase(System *system, Phase phase, Error *error);

int disk_remove_entry(const Entry *entry, Error *error);
int disk_sync_entries(Error *error);

/* Whoever needs both takes them in this order. */
typedef enum DiskLock {
        DISK_LOCK_DOWNLOAD,
        DISK_LOCK_VERSIONS, /* entries, history and phase */
} DiskLock;

/* Waits until no other process has it. Returns a descriptor, whose closing unlocks. */
int disk_lock(DiskLock lock, Error *error);

/* The latest message of each service, for `faering host status`. */
typedef enum DiskNote { DISK_NOTE_DOWNLOAD, DISK_NOTE_REBOOT } DiskNote;

/* Returns whether it differs from the one before. */
bool disk_write_note(DiskNote note, const char *text);

/* NULL: none. The caller frees it. */
char *disk_read_note(DiskNote note);
