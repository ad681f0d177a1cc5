/* Keeps, reads and writes a machine's findings. There are few, so they are searched in order. */
#include "fleet/unit/path-findings.h"

#include <errno.h>
#include <stdio.h>

#include "base/json.h"

/* As /proc/self/mounts names them. */
#define SHARES                                                                                                         \
        "9p afs ceph cifs gfs2 lustre nfs nfs4 ocfs2 smb3 fuse.ceph-fuse fuse.gcsfuse fuse.glusterfs fuse.juicefs "    \
        "fuse.mfs fuse.rclone fuse.s3fs fuse.seaweedfs fuse.sshfs"

enum { FINDINGS_FORMAT = 1 };

static const char *const content_names[] = {
        [PATH_UNASKED] = "unasked",     [PATH_SILENT] = "silent", [PATH_MISSING] = "missing",
        [PATH_UNMOUNTED] = "unmounted", [PATH_EMPTY] = "empty",   [PATH_PRESENT] = "present"};

void path_findings_deinit(PathFindings *findings) {
        string_list_deinit(&findings->paths);
        free(take_ptr(findings->items));
}

static size_t find(const PathFindings *findings, const char *path) {
        size_t at = 0;

        while (at < findings->paths.length && !str_equals(findings->paths.items[at], path))
                at++;
        return at;
}

PathFinding path_findings_get(const PathFindings *findings, const char *path) {
        const size_t at = find(findings, path);

        return at < findings->paths.length ? findings->items[at] : (PathFinding){0};
}

int path_findings_put(PathFindings *findings, const char *path, PathFinding finding) {
        const size_t at = find(findings, path);

        if (at == PATH_FINDINGS_MAX)
                return 0;
        if (at == findings->paths.length) {
                PathFinding *larger = reallocarray(findings->items, at + 1, sizeof(*larger));

                if (!larger)
                        return -ENOMEM;
                findings->items = larger;
                if (string_list_add(&findings->paths, path) < 0)
                        return -ENOMEM;
        }
        findings->items[at] = finding;
        return 0;
}

int path_findings_put_all(PathFindings *findings, const PathFindings *from) {
        for (size_t i = 0; i < from->paths.length; i++)
                if (path_findings_put(findings, from->paths.items[i], from->items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

int path_findings_read(PathFindings *findings, const json_t *report) {
        const json_t *entry;
        const char *path;

        if (json_int(report, "format") != FINDINGS_FORMAT)
                return 0;
        json_object_foreach (json_object_get(report, "paths"), path, entry) {
                const size_t word = json_word(entry, "content", content_names, ARRAY_SIZE(content_names));
                const char *share = json_text(entry, "share");
                PathFinding finding = {.content = word < ARRAY_SIZE(content_names) ? (PathContent)word : PATH_SILENT,
                                       .inode = (uint64_t)json_int(entry, "inode")};

                (void)snprintf(finding.share, sizeof(finding.share), "%.*s",
                               (int)strspn(share, "abcdefghijklmnopqrstuvwxyz0123456789.-"), share);
                if (path_findings_put(findings, path, finding) < 0)
                        return -ENOMEM;
        }
        return 0;
}

json_t *path_findings_write(const PathFindings *findings) {
        json_auto_t *paths = json_object();

        for (size_t i = 0; i < findings->paths.length; i++) {
                const PathFinding *finding = &findings->items[i];

                if (json_object_set_new(paths, findings->paths.items[i],
                                        json_pack("{s:s, s:s, s:I}", "content", content_names[finding->content],
                                                  "share", finding->share, "inode", (json_int_t)finding->inode)) < 0)
                        return NULL;
        }
        return json_pack("{s:i, s:O}", "format", FINDINGS_FORMAT, "paths", paths);
}

PathFinding path_finding_follow(PathFinding earlier, PathFinding look) {
        if (look.content == PATH_EMPTY && look.inode == earlier.inode)
                look.content = PATH_PRESENT;
        if (look.content != PATH_PRESENT)
                look.inode = earlier.inode;
        return look;
}

bool path_type_is_share(const char *type) {
        return slice_find_word(slice_from(SHARES), ' ', slice_from(type)) >= 0;
}

const char *path_content_phrase(PathContent content) {
        static const char *const phrases[] = {
                [PATH_UNASKED] = "has not been looked at",
                [PATH_SILENT] = "cannot be read, or its machine or server does not answer",
                [PATH_MISSING] = "does not exist",
                [PATH_UNMOUNTED] = "is not mounted",
                [PATH_EMPTY] = "is an empty directory",
                [PATH_PRESENT] = "exists"};

        return phrases[content];
}
