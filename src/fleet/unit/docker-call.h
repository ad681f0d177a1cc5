#pragma once
/* Finds the calls of docker and its relatives in a command line, or in the commands that start a unit. Pure. */
#include "units/file/unitfile.h"

/* Borrows its strings from the words that it was read from. */
typedef struct DockerCall {
        const char *verb;  /* such as "run" or "pull" */
        size_t program;    /* position of the program among the words */
        size_t arguments;  /* position of the first word after the verb */
        const char *name;  /* of the container of run, create and start; NULL: it has none */
        const char *image; /* of run, create and pull; may be NULL */
        bool attached;     /* the client stays until the container ends */
        bool foreign;      /* it names another engine than the machine's own, or it is podman */
} DockerCall;

/* Whether such a call begins at words[at]. */
bool docker_call_read(const StringList *words, size_t at, DockerCall *ret);

/* Tells "cd /srv && docker run" from "echo docker run". */
bool docker_call_is_executed(const StringList *words, const DockerCall *call);

typedef struct DockerOption {
        Slice letters;     /* switches of one letter: "it" of -itv */
        Slice name;        /* "--volume", or "v" of -itv; may be empty */
        const char *value; /* NULL: a switch without one */
} DockerOption;

/* Reads the option at words[*at], and moves on. Begin at call->arguments. False: the options have ended. */
bool docker_call_next_option(const StringList *words, const DockerCall *call, size_t *at, DockerOption *ret);

/* Returns 0, or a negative errno that ends the search. */
typedef int (*DockerCallFound)(void *userdata, const UnitOption *option, const StringList *words,
                               const DockerCall *call);

/* Calls `each` for those in ExecStartPre=, ExecStart= and ExecStartPost=. Specifiers, and variables that Environment=
 * does not set, stay as they are written. A command line that cannot be read has no calls. -ENOMEM. */
int docker_calls_find(const UnitFile *file, DockerCallFound each, void *userdata);
