#pragma once
/* One program of the system, run to its end. */
#include "base/buffer.h"
#include "base/error.h"
#include "base/str.h"

/* What a user's script needs that runs as root: providers' tools are installed in /usr/local, and keep their settings in HOME. */
#define SCRIPT_PATH_VARIABLE "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
#define SCRIPT_HOME_VARIABLE "HOME=/root"

#define RUN_PROGRAM_SECONDS 60
#define RUN_PROGRAM_OUTPUT_MAX ((size_t)4096)

/*
 * Looks for argv[0], unless it is a path, in the folders that programs of the system lie in, gives it `input`, and waits for its end.
 * -ENOENT: it is nowhere; -EIO: it ended with another status than 0, and `error` has what it said; -ETIMEDOUT: it took
 * longer than RUN_PROGRAM_SECONDS, and was ended.
 */
int run_program(const char *const *argv, Slice input, Error *error);

/* The same with another time limit. */
int run_program_within(const char *const *argv, Slice input, unsigned seconds, Error *error);

/* The same; appends what it wrote to its standard output, at most `max` bytes (-EMSGSIZE). */
int run_program_output(const char *const *argv, Slice input, size_t max, Buffer *to, Error *error);

/* For a program that needs more than the functions above give it. All is borrowed. */
typedef struct RunProgram {
        const char *const *argv;
        const char *path;               /* NULL: argv[0] is looked for */
        const char *const *environment; /* ends with NULL. NULL: only PATH and LC_ALL */
        const char *directory;          /* NULL: / */
        Slice input;
        int out;          /* gets its standard output; -1: nothing does */
        unsigned seconds; /* the time limit */
        int stop_signal;  /* what it gets if this process ends first; 0: SIGKILL */
        bool new_session;
        const int *cgroup_fds; /* open cgroup.procs files of a group that it enters */
        size_t n_cgroup_fds;
        /* Is called every `tick_seconds` while the program runs. May be NULL. */
        void (*tick)(void *userdata);
        void *userdata;
        unsigned tick_seconds;
        /* Is asked ten times a second. After a yes the program gets `stop_signal`, and the result is -ECANCELED. May be NULL. */
        bool (*must_stop)(void);
        Error *warnings; /* gets what it wrote to its standard error, even if it succeeds. May be NULL */
} RunProgram;

/* Returns as run_program() does. With `to`, the output is appended to that instead of going to `out`, up to its limit. */
int run_program_with(const RunProgram *program, Buffer *to, Error *error);

bool run_program_is_there(const char *name);
