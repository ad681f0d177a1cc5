#pragma once
/* The acts of fleet/pair/jobs.h on this machine. All of them block, and only faering-mirror calls them. */
#include "fleet/pair/local/site.h"

/* ---- files.c: the two files, and their loop devices ---- */

int pair_create_first(const PairSite *site, Error *error);
int pair_create_blank(const PairSite *site, Error *error);
int pair_read_meta(const PairSite *site, Error *error);
int pair_seize(const PairSite *site, Error *error);
int pair_enlarge(const PairSite *site, Error *error);
int pair_give_up(const PairSite *site, Error *error);

/* A loop device ends when its last user has closed it. */
typedef struct PairLoop {
        int fd;
        char path[32];
} PairLoop;

int pair_open_loop(const PairSite *site, PairFile file, PairLoop *ret, Error *error);

/* ---- dirty-pages.c ---- */

/* Also changes the settings of the disks that hold Faering's data, until the machine reboots. */
int pair_limit_dirty_pages(const PairSite *site, Error *error);

/* ---- drbd.c ---- */

/* A minor number or a port as an argument of a program. */
typedef struct NumberText {
        char text[U64_DIGITS + 1];
} NumberText;

NumberText pair_number_text(uint64_t number);

/* Writes a file of the run folder. */
int pair_note_number(const PairSite *site, const char *file, uint64_t number, Error *error);

int pair_new_attachment(const PairSite *site, Error *error);
int pair_attach(const PairSite *site, Error *error);
int pair_connect(const PairSite *site, Error *error);
int pair_connect_discarding(const PairSite *site, Error *error);
int pair_disconnect(const PairSite *site, Error *error);
int pair_promote(const PairSite *site, Error *error);
int pair_thaw(const PairSite *site, Error *error);
int pair_demote(const PairSite *site, Error *error);
int pair_detach(const PairSite *site, Error *error);
int pair_resize(const PairSite *site, Error *error);

/* ---- mounts.c ---- */

/* pair_hide() bars pair_mount() until this is called. It fails unless the device is Secondary, since an abort that has not
 * come to its end leaves a Primary that writes without any partner or handler. */
int pair_allow_mount(const PairSite *site, Error *error);
int pair_mount(const PairSite *site, Error *error);
int pair_fill(const PairSite *site, Error *error);
int pair_hide(const PairSite *site, Error *error);
int pair_unmount(const PairSite *site, Error *error);

/* Binds a directory of the file system over a volume's _data, unless pair_hide() has come first. */
int pair_bind(const PairSite *site, const char *inner, const char *files, Error *error);

/* Adds the places where a process has the device mounted. `process` is its open folder in /proc. */
int pair_list_mounts(const PairSite *site, int process, StringList *points);

/* ---- volumes.c ---- */

int pair_arrange(const PairSite *site, Error *error);
int pair_arrange_with(const PairSite *site, bool is_mounted, Error *error);
int pair_sweep(const PairSite *site, Error *error);

/* ---- users.c ---- */

int pair_kill_users(const PairSite *site, Error *error);

/* Takes the device out of all other mount namespaces. */
int pair_unmount_elsewhere(const PairSite *site, Error *error);
