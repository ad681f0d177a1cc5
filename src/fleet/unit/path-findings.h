#pragma once
/*
 * What one machine finds at the paths that units name in NeedsPath=, and the JSON form in which it tells others
 * (docs/formats/fleet-volumes.md). Pure.
 */
#include <jansson.h>

#include "base/str.h"

enum { PATH_FINDINGS_MAX = 256, PATH_SHARE_SIZE = 32 };

typedef enum PathContent {
        PATH_UNASKED, /* the machine has not looked yet */
        PATH_SILENT,  /* its file system hangs, or answers with an error */
        PATH_MISSING,
        PATH_UNMOUNTED, /* it has no files, and /etc/fstab has a file system for it that is not mounted */
        PATH_EMPTY,     /* a directory without files, as a mount point is while nothing is mounted on it */
        PATH_PRESENT,
} PathContent;

typedef struct PathFinding {
        PathContent content;
        char share[PATH_SHARE_SIZE]; /* the type of the network file system that it lies on; "": a local one */
        uint64_t inode;              /* of the directory that was last present; 0: none */
} PathFinding;

/* Zeroed is empty. */
typedef struct PathFindings {
        StringList paths;
        PathFinding *items;
} PathFindings;

void path_findings_deinit(PathFindings *findings);
#define _cleanup_path_findings_ _cleanup_(path_findings_deinit)

/* PATH_UNASKED for a path that it lacks. */
PathFinding path_findings_get(const PathFindings *findings, const char *path);

/* These add or replace. More than PATH_FINDINGS_MAX paths stay unasked, as do all of an unknown format. -ENOMEM. */
int path_findings_put(PathFindings *findings, const char *path, PathFinding finding);
int path_findings_put_all(PathFindings *findings, const PathFindings *from);
int path_findings_read(PathFindings *findings, const json_t *report);

/* NULL without memory. */
json_t *path_findings_write(const PathFindings *findings);

/* What follows from a new look. A directory that was only emptied is still the right one, and so stays present. */
PathFinding path_finding_follow(PathFinding earlier, PathFinding look);

/* Whether the machine knows that the path is not there. */
static inline bool path_is_lacking(PathContent content) {
        return content == PATH_MISSING || content == PATH_UNMOUNTED || content == PATH_EMPTY;
}

/* Whether a file system of that type is one that several machines mount. */
bool path_type_is_share(const char *type);

/* What follows the path in a sentence, such as "does not exist". */
const char *path_content_phrase(PathContent content);
