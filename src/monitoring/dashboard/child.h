#pragma once
/* A program that runs beside the event loop, and whose output is read line by line. */
#include <uv.h>

#include "base/str.h"

typedef struct Child Child;

typedef struct ChildOps {
        /* Gets one or more whole lines, without the last line end. */
        void (*lines)(void *userdata, bool is_error, Slice lines);
        /* The program has ended, and all its output was given. 128 + N stands for signal N. The child then frees itself. */
        void (*ended)(void *userdata, int code);
} ChildOps;

/*
 * The first word "faering" stands for this very program. The child has no input, and a session of its own, so that Ctrl-C
 * does not reach it. No callback comes before this returns.
 */
int child_start(uv_loop_t *loop, const StringList *words, const ChildOps *ops, void *userdata, Child **ret);

/* Stops or resumes reading, which holds the program up once its pipe is full. */
void child_pause(Child *child, bool pause);

/* Ends the program. No callback follows. It may be called in `lines`, takes NULL, and returns NULL. */
Child *child_cancel(Child *child);
