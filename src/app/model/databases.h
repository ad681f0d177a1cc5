#pragma once
/* The databases that are known to lose data if two servers run on the same files. Pure. */
#include <jansson.h>
#include <stdbool.h>

#include "base/str.h"

/* The lists have blanks between their words. */
typedef struct Database {
        const char *name;
        const char *images;
        const char *folders;       /* where no other program keeps its data, so the image does not matter */
        const char *image_folders; /* where it keeps its data in those images */
        const char *setting;       /* the variable or option that names another folder */
} Database;

/* A row without a name ends the table. */
extern const Database known_databases[];

/* "postgres" of "docker.io/library/postgres:17@sha256:…", and of "/usr/bin/postgres". */
Slice database_short_name(const char *image);

/* The database of an image, or NULL. */
const Database *database_find(const char *image);

/* Whether an image or a service is named like a tool that works on the files of a running database. */
bool database_is_helper(const char *name);

/* Whether the command starts the server of one of them, also behind a usual entry point or in a shell's script. */
bool database_starts_server(const json_t *words);

/* Whether one of the words is an option such as --version, with which a server does not start. */
bool database_is_question(const json_t *words);

typedef struct ServerCommand {
        const char *database; /* its name, or "" if the command starts no server */
        Slice folder;         /* the absolute path that its options name, or empty */
} ServerCommand;

/* Finds a server in "Entrypoint" and "Cmd" of a container, also within a shell's script. It borrows from `body`. */
ServerCommand database_read_command(const json_t *body);

/* Whether the `words` start the program of that container, with whichever options. A shell's script must be the same. */
bool database_repeats_program(const json_t *body, const json_t *words);
