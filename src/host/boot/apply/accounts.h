#pragma once
/* The users of a root, changed by the system's own useradd and chpasswd; their SSH keys by ourselves. */
#include "host/boot/apply/root-files.h"
#include "host/boot/config/logins.h"

#define AUTHORIZED_KEYS_MAX ((size_t)1024 * 1024)

typedef struct RootAccounts {
        BootAccounts base;
        const RootFiles *files; /* borrowed */
        const char *root;       /* the path to it; borrowed */
        const char *source;     /* of the user-data, to keep its keys apart from those of others; borrowed, may be NULL */
} RootAccounts;

void root_accounts_init(RootAccounts *accounts, const RootFiles *files, const char *root);

/* Fills zeroed `logins` with the root's accounts; with none if it has no /etc/passwd. -ENOMEM. */
int root_files_read_logins(const RootFiles *files, Logins *logins);

/* Adds the names in an open folder that do not start with a dot, sorted. -errno. */
int folder_list_names(int folder, StringList *names);

/*
 * The keys go to ~/.ssh/authorized_keys.d/NAME, as update-ssh-keys has it, and all files of that folder together make
 * ~/.ssh/authorized_keys. Lines that somebody else has put into that file stay: the folder's "old_authorized_keys" follows
 * them. No link below the home is followed: the home's owner may have put it there. BOOT_SAME.
 */
int authorized_keys_write(const RootFiles *files, const RootUser *user, const char *key_name, Slice keys, Error *error);
