/* Searches level by level, and gives up early in a large tree. It follows no link below the folder, and opens no file. */
#include "fleet/agent/database-look.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/str.h"
#include "fleet/disk/bounded-call.h"
#include "os/folder.h"

enum { LEVELS_BELOW = 2, ENTRIES_MAX = 256, FOLDERS_MAX = 128 };

/* One file alone may be an upload. pg_basebackup leaves out both of the postmaster's files. */
static const struct {
        const char *name, *first, *second;
} signs[] = {
        {"PostgreSQL", "PG_VERSION", "postmaster.opts"},
        {"PostgreSQL", "PG_VERSION", "postmaster.pid"},
        {"MySQL", "ibdata1", "mysql"},
        {"MongoDB", "WiredTiger", "mongod.lock"},
        {"Redis", "appendonlydir", "dump.rdb"},
        {"SQL Server", "master.mdf", "mastlog.ldf"},
        {"Elasticsearch", "node.lock", "_state"},
};

static mode_t mode_of(DIR *folder, const char *name) {
        struct stat status;

        return fstatat(dirfd(folder), name, &status, AT_SYMLINK_NOFOLLOW) < 0 ? 0 : status.st_mode;
}

/* Returns the database in the folder, or else appends its subdirectories. */
static const char *visit(const char *path, StringList *folders) {
        _cleanup_(closedirp) DIR *folder = opendir(path);
        const struct dirent *entry;

        if (!folder)
                return NULL;
        for (size_t i = 0; i < ARRAY_SIZE(signs); i++)
                if (mode_of(folder, signs[i].first) != 0 && mode_of(folder, signs[i].second) != 0)
                        return signs[i].name;
        for (size_t i = 0; folders && i < ENTRIES_MAX && folders->length < FOLDERS_MAX && (entry = readdir(folder));
             i++)
                if (!str_equals(entry->d_name, ".") && !str_equals(entry->d_name, "..") &&
                    S_ISDIR(mode_of(folder, entry->d_name)))
                        (void)string_list_take(folders, str_printf("%s/%s", path, entry->d_name));
        return NULL;
}

static void look_slowly(const char *path, void *result) {
        _cleanup_string_list_ StringList folders = {0};
        DatabaseFinding *found = result;
        size_t at = 0;

        found->name = visit(path, &folders);
        for (unsigned level = 1; level <= LEVELS_BELOW; level++)
                for (const size_t end = folders.length; !found->name && at < end; at++)
                        found->name = visit(folders.items[at], level < LEVELS_BELOW ? &folders : NULL);
        if (found->name && at > 0)
                (void)snprintf(found->below, sizeof(found->below), "%s", folders.items[at - 1] + strlen(path));
}

int database_look(const char *path, DatabaseFinding *ret) {
        return bounded_call(look_slowly, path, ret, sizeof(*ret));
}
