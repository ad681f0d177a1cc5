#pragma once
/* The seam of fleet/copy/copier.h on this machine: it starts the program faering-copy, and lists the stored copies. */
#include <uv.h>

#include "daemon/tls-flags.h"
#include "fleet/copy/copier.h"

typedef struct LocalCopier LocalCopier;

/* All is borrowed. */
typedef struct LocalCopierConfig {
        const char *machine, *hostname;
        const char *state_dir, *run_dir, *volumes_dir;
        const TlsFlags *tls;
        void (*changed)(void *userdata); /* a connection has ended that may have changed the copies */
        void *userdata;
} LocalCopierConfig;

/* It also ends the pauses that an earlier run of the daemon has left. NULL without memory. */
LocalCopier *local_copier_new(uv_loop_t *loop, const LocalCopierConfig *config);

/* Kills all its processes. Free it once the loop has ended. Both take NULL. */
void local_copier_close(LocalCopier *copier);
LocalCopier *local_copier_free(LocalCopier *copier);

/* Once it is closed, its jobs are gone without a word, and must not be cancelled. */
bool local_copier_is_closed(const LocalCopier *copier);

Copier *local_copier_seam(LocalCopier *copier);

/*
 * Starts a job that talks to a client, and returns the other end of its standard input and output, or -errno. An
 * earlier one of the same `session` is killed, unless that is "".
 */
int local_copier_serve(LocalCopier *copier, json_t *job, const char *session, Error *error);
