#pragma once
/*
 * Where control groups are on a machine, read from /proc/self/mountinfo and /proc/self/cgroup. Pure. Knows version 1,
 * version 2, both side by side (hybrid), and cgroup namespaces, where paths begin at the namespace's root.
 */
#include "base/str.h"

typedef enum CgroupPart {
        CGROUP_TRACKING, /* which process belongs where: v1's name=systemd, or any other */
        CGROUP_MEMORY,
        CGROUP_PIDS,
        CGROUP_CPU,
        CGROUP_PARTS,
} CgroupPart;

/* One mounted hierarchy. Owns its strings. */
typedef struct CgroupPlace {
        bool unified; /* version 2 */
        char *top;    /* where it is mounted */
        char *own;    /* the group of the process that asks; `top` when that lies outside of what is mounted */
} CgroupPlace;

void cgroup_place_deinit(CgroupPlace *place);
#define _cleanup_cgroup_place_ _cleanup_(cgroup_place_deinit)

typedef struct CgroupPlaces {
        CgroupPlace legacy[CGROUP_PARTS]; /* top NULL: not mounted */
        CgroupPlace unified;
} CgroupPlaces;

void cgroup_places_deinit(CgroupPlaces *places);
#define _cleanup_cgroup_places_ _cleanup_(cgroup_places_deinit)

/* One line of /proc/self/mountinfo. */
typedef struct MountLine {
        Slice root, point, type, options;
        Slice device; /* as "98:0" */
} MountLine;

/* "36 35 98:0 /root /mount/point rw,noatime master:1 - cgroup cgroup rw,memory". Borrows `line`. */
bool mount_line_parse(Slice line, MountLine *ret);

/* The mount point as a path, on the heap. NULL without memory. */
char *mount_line_point(const MountLine *mount);

/* A group's path below a mount, which shows the hierarchy from `root` on. "" for the mount itself, also when the group lies outside of it:
 * then the path begins with "/..", or not with root. Borrows `path`. */
Slice cgroup_below_mount(Slice path, Slice root);

/* Lines that are not understood are passed over. Of several mounts of one hierarchy the last counts. -ENOMEM. */
int cgroup_places_read(Slice mountinfo, Slice self_cgroup, CgroupPlaces *ret);

/* The same for the one hierarchy of version 1 with this controller, or with NULL for version 2. `place` starts zeroed,
 * and stays so if there is none. -ENOMEM. */
int cgroup_place_read(Slice mountinfo, Slice self_cgroup, const char *controller, CgroupPlace *place);
