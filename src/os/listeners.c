/* Compares the open files of a process with the kernel's tables of sockets; see proc_net(5). */
#include "os/listeners.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "os/folder.h"

#define LISTENS "0A" /* the column "st" */

enum { NAME_ROOM = 64, LINE_ROOM = 256 };

static int list_open_files(pid_t pid, StringList *names) {
        _cleanup_(closedirp) DIR *files = NULL;
        const struct dirent *entry;
        char path[PATH_MAX];

        (void)snprintf(path, sizeof(path), "/proc/%d/fd", (int)pid);
        files = opendir(path);
        while (files && (entry = readdir(files))) {
                char name[NAME_ROOM];
                const ssize_t length = readlinkat(dirfd(files), entry->d_name, name, sizeof(name));

                if (length > 0 && string_list_add_slice(names, (Slice){name, (size_t)length}) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* The table begins with the listeners, so the connections of a busy machine are not read. */
static int read_table(FILE *file, const StringList *held, StringList *names) {
        char line[LINE_ROOM];

        if (!fgets(line, sizeof(line), file)) /* the heading */
                return 0;
        while (fgets(line, sizeof(line), file)) {
                char state[3], inode[21], name[NAME_ROOM];

                if (sscanf(line, "%*s %*s %*s %2s %*s %*s %*s %*s %*s %20s", state, inode) != 2 ||
                    !str_equals(state, LISTENS))
                        return 0;
                (void)snprintf(name, sizeof(name), "socket:[%s]", inode);
                if (string_list_contains(held, name) && string_list_add(names, name) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int add_from_table(pid_t pid, const char *table, const StringList *held, StringList *names) {
        char path[PATH_MAX];
        FILE *file;
        int r;

        (void)snprintf(path, sizeof(path), "/proc/%d/net/%s", (int)pid, table);
        file = fopen(path, "re");
        if (!file)
                return 0;
        r = read_table(file, held, names);
        (void)fclose(file);
        return r;
}

int listeners_list(pid_t pid, StringList *names) {
        _cleanup_string_list_ StringList held = {0};

        if (list_open_files(pid, &held) < 0 || add_from_table(pid, "tcp", &held, names) < 0)
                return -ENOMEM;
        return add_from_table(pid, "tcp6", &held, names);
}
