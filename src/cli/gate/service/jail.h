#pragma once
/*
 * The tree in which a key's command runs, and the way into it. The service builds it as root in namespaces of its own,
 * and stays outside. Functions return a negative errno with `error`.
 */
#include <sys/stat.h>

#include "base/error.h"

typedef struct JailUser {
        uid_t uid;
        gid_t gid;
        gid_t fleet_group;
} JailUser;

/* Whoever can use fleet's socket amounts to root, so the code that parses an archive cannot. */
typedef enum JailRights { JAIL_WITHOUT_FLEET, JAIL_WITH_FLEET } JailRights;

int jail_find_user(JailUser *ret, Error *error);

/* Gives up root for good, and with it all capabilities. */
int jail_become(const JailUser *user, JailRights rights, Error *error);

/* Zeroed, it can be deinitialized. */
typedef struct Jail {
        JailUser user;
        char *disk;        /* the folder that is mounted as the project; NULL: the command takes no archive */
        struct stat fleet; /* the socket that is mounted in it */
} Jail;

/* Builds the tree. This process loses its network, and its /tmp. */
int jail_build(Jail *jail, bool takes_archive, Error *error);

/* Removes the project from the disk. */
void jail_deinit(Jail *jail);

/* Returns the descriptor of a file without a name, on the project's disk. */
int jail_open_spool(Error *error);

/* Mounts fleet's socket in the tree, unless it is there already. A restart of fleet makes a new one. */
int jail_follow_fleet(Jail *jail, Error *error);

/* Confines the calling child. It must have closed the descriptors that it is not to keep. */
int jail_enter(const Jail *jail, JailRights rights, Error *error);
