#pragma once
/* The caller's side of user-file.h, which is what commands use. All functions need a caller, and take its paths. */
#include "os/user-file.h"

/* The path seen from the caller's folder. The caller of this function frees it. NULL without memory. */
char *caller_path(const char *path);

/* Asks for what caller_look() will say, without waiting. */
void caller_look_ahead(const char *path);

/* As user_file_look(). *ret_real is borrowed, and has no links. */
int caller_look(const char *path, UserFile *ret, const char **ret_real);

/* As user_file_read_repeatably(). */
int caller_read(const char *path, size_t max, Buffer *to, Error *error);

/* Returns a pipe that a child fills with the file, or a negative errno. The link is the child's from then on. */
int caller_open_stream(const char *path);

/* As user_file_fetch(). */
int caller_fetch(const char *path, const UserFileFilter *filter, char **ret, Error *error);

/* Where fetched files are put. */
typedef struct CallerStage {
        const char *root;
        /* All files lie at their own paths below the root, and stay there for another process. Otherwise each fetch has a folder. */
        bool is_mirror;
        /* Called before each use of the root. May be NULL. */
        int (*prepare)(Error *error);
        /* Unpacks the tar archive that caller_link_read() gives into a folder that exists. */
        int (*unpack)(const char *folder, Error *error);
} CallerStage;

/* A stage calls this while it unpacks, so that the user hears of a fetch that takes long. */
void caller_note_progress(void);

/* Borrows it. */
void caller_set_stage(const CallerStage *stage);

/* Whether the path is one of this machine, as caller_fetch() has returned it. */
bool caller_is_staged(const char *path);

/* The stage's root, ready for files. NULL with `error`. */
const char *caller_stage_root(Error *error);

/* Takes the stage out of the paths in a message. */
void caller_name_paths(Error *error);

/* In a mirror: adds the files that were only read. */
int caller_complete_mirror(Error *error);
