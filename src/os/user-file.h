#pragma once
/*
 * Reads the files that a user names to a command. Each may be a pipe, as with /dev/stdin or <(…), so these functions wait
 * for its writer. Daemons must not wait, and use file_read() instead. If the command has a caller (caller.h), the files are
 * those of that computer.
 */
#include "os/file.h"

typedef enum UserFileKind { USER_FILE_REGULAR, USER_FILE_FOLDER, USER_FILE_SPECIAL } UserFileKind;

typedef struct UserFile {
        UserFileKind kind; /* of what a link leads to */
        bool is_link;
} UserFile;

/* Returns a negative errno, such as -ENOENT. `ret` may be NULL. */
int user_file_look(const char *path, UserFile *ret);

/* As realpath() and get_current_dir_name(): the result must be freed, and NULL comes with errno. */
char *user_file_resolve(const char *path);
char *user_file_folder(void);

/* Which entries of a folder are needed. Their names are relative, as in "a/b". */
typedef struct UserFileFilter {
        const StringList *rules; /* borrowed */
        bool (*wants)(const StringList *rules, const char *name);
        StringList skips; /* what need not even be listed: "PATTERN TAB EXCEPTION", both as for find's -path */
} UserFileFilter;

/*
 * For code that walks a tree: a path of this machine that has the file or folder, which the caller frees. That is the path
 * itself, or a copy of the caller's files, which belong to root there. `filter` may be NULL, and only spares the transfer.
 */
int user_file_fetch(const char *path, const UserFileFilter *filter, char **ret, Error *error);

/* Whether the path leads to a pipe, a socket or a terminal, which can be read only once. */
bool user_file_is_stream(const char *path);

/* Opens it for reading. Like open(), it returns the descriptor, or -1 with errno. */
int user_file_open(const char *path);

/* Appends the contents. -EMSGSIZE: there are more than `max` bytes. After a failure, the buffer is as it was. */
int user_file_read(const char *path, size_t max, Buffer *to, Error *error);

/* The same for a file that is read several times. The process keeps what a stream has given. Only for one thread at a time. */
int user_file_read_repeatably(const char *path, size_t max, Buffer *to, Error *error);

/* The same for a program that also runs at boot. It waits only for a pipe that its caller has opened, as with /dev/stdin or <(…). */
int user_file_read_unattended(const char *path, size_t max, Buffer *to, Error *error);

/* For libraries that open a file by its name: replaces the heap string *path, if it names a stream, by the name of such a copy. */
int user_file_settle(char **path, size_t max, Error *error);
