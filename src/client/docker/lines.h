#pragma once
/* Requests whose answer is lines of JSON that tell how the work goes on: pull, load, build, push. They are shown as they come. */
#include "client/docker/client.h"

typedef struct Lines {
        /* Set by the caller; zero is ready but for `file`. */
        DockerClient *client;
        FILE *out;
        bool quiet, terminal;
        int file;           /* that is sent; -1: none */
        const char *method; /* NULL: POST */
        Slice before;       /* what is sent before it; borrowed */
        bool announces;     /* says how much was sent, as docker build does */

        /* What came. */
        char *failure; /* what an "error" line said */
        int code;      /* the exit code of what failed; 0: none */
        char last_status[1024];
        char id[128]; /* that of the image that was built last */
        uint64_t sent;

        HttpCall *call;
        Buffer rest; /* of a line */
        bool finished, done, unreadable;
        int r;
        unsigned status;
        Error error;
        bool hides_id; /* a first line with an image ID goes to `id`, not to `out` */
} Lines;

void lines_deinit(Lines *lines);
#define _cleanup_lines_ _cleanup_(lines_deinit)

/* Sends the file, if there is one, and shows the answer. The exit code, after what went wrong was said. `headers` may be NULL. */
int lines_post(Lines *lines, const char *target, const char *headers);
