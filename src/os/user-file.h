#pragma once
/*
 * Reads the files that a user names to a command. Each may be a pipe, as with /dev/stdin or <(…), so these functions wait
 * for its writer. Daemons must not wait, and use file_read() instead.
 */
#include "os/file.h"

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
