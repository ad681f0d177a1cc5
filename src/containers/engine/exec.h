#pragma once
/* A command executed in a running container. Owned by the engine, known by its id. */
#include "containers/engine/container.h"

enum {
        EXECS_KEPT = 128, /* of a container; beyond, those that nobody needs any more are forgotten */
        EXECS_PER_CONTAINER_MAX = 16384,
};

typedef struct Exec Exec;
struct Exec {
        Container *container; /* NULL: that is gone */
        char id[CONTAINER_ID_LENGTH + 1];
        StringList command, environment;
        char *user, *working_directory;
        bool tty, wants_stdin, wants_stdout, wants_stderr, privileged;
        bool waits; /* for the end of a brief pause, after which it is started */
        bool started, running, over;
        pid_t pid;
        bool kill_wanted; /* also before there is a process */
        int exit_code;
        bool lacked_means; /* the machine had no room or memory to run it, so its exit code says nothing */
        Usec idle_since; /* when it was created, and then when it ended */
        ShimLink *link;
        Attachable attach;
        DetachKeys keys; /* of whoever is attached, at a terminal */
        char *keys_text;
        List calls;
        uint16_t rows, columns;

        /* NULL: nobody asks. It has ended, or could not be started; `output` (of both streams, its beginning; the callee's) may be
         * NULL. It may remove the exec. */
        void (*ended)(Exec *exec, char *output);
        void *owner;
};

/* `body`: Docker's. Its files go into `folder`, or with NULL beside the container's. -ENOTCONN: the container does not run. */
int exec_create(Container *container, const json_t *body, const char *folder, Exec **ret, Error *error);

/* Whether its client has had the time to start it, or to ask for its exit code. Pure. */
bool exec_is_stale(const Exec *exec, Usec now);

Exec *exec_find(Engine *engine, const char *id);

/* Starts those that have waited for the end of a brief pause, if that is over. */
void execs_start_waiting(Container *container);

/* Whether the runtime is about to start a client's command in the container. Health checks do not count. */
bool execs_are_launching(const Container *container);

/* `done` when it runs, or cannot. */
void exec_start(Exec *exec, EngineCall *call);
int exec_resize(Exec *exec, uint16_t rows, uint16_t columns);

void exec_kill(Exec *exec);

/* One that is over. */
void exec_remove(Exec *exec);

/* For the end of a container's run. The others stay, because their clients are yet to ask for the exit code. */
void execs_drop_unstarted(Container *container);

/* All of a container's: nothing more is heard of them. */
void execs_drop(Container *container);
void execs_close(Engine *engine);
