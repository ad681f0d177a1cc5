#pragma once
/*
 * Reads a Compose project into the model that `docker compose config --format json` prints, with "$" unescaped and the
 * x- keys kept. It remembers where each value was written, so that callers can refuse or report a key with its place.
 * All files are read through ComposeDisk. docs/compose.md describes the rules and the limits.
 */
#include <jansson.h>

#include "base/buffer.h"
#include "base/error.h"
#include "base/str.h"

enum { COMPOSE_FILE_MAX = 8 * 1024 * 1024 };

/* `include` and `extends` name a project that Faering ships as "faering:NAME". Its files have the paths /faering:NAME/…. */
#define COMPOSE_SHIPPED "faering:"
#define COMPOSE_SHIPPED_FILE "compose.yaml"

typedef struct ComposeDisk {
        /* Appends the file at the absolute `path` to `content`, which has a limit. -errno, such as -ENOENT or -EISDIR. */
        int (*read)(void *userdata, const char *path, Buffer *content);
        void *userdata;
} ComposeDisk;

struct ComposeProject;
struct Editions;

typedef struct ComposeRequest {
        const char *directory;                 /* the absolute working directory */
        const char *name;                      /* --name; NULL: as Compose chooses */
        StringList files, env_files, profiles; /* -f, --env-file, --profile; borrowed. "-" is read as /dev/stdin */
        char *const *environment;              /* like environ */
        json_t *stored;         /* name → text: the cluster's variables, which lie over .env; borrowed, may be NULL */
        const char *if_missing; /* advice that follows the error about a missing file or variable; may be NULL */
        const char *if_unset;   /* the same, only for a variable, and only without `if_missing` */
        /* Gives the value of a variable that is interpolated and set nowhere, or NULL. It is borrowed. May be NULL. */
        const char *(*supply)(void *userdata, Slice name);
        void *userdata;
        /* Hears of each variable that is looked up, set or not. May be NULL. */
        void (*note_lookup)(const struct ComposeRequest *request, Slice name);
        /* Changes the model at the end of compose_load(), and gets `adaptation`. -ENOMEM. May be NULL. */
        int (*adapt)(struct ComposeProject *project, const void *adaptation);
        const void *adaptation;
        /* Is called before the disk is asked for the files of a shipped project. `name` is as it was written. May be NULL. */
        int (*open_shipped)(struct Editions *editions, const char *name, Error *error);
        struct Editions *editions;
} ComposeRequest;

typedef enum ComposeInputKind {
        COMPOSE_VARIABLE,    /* a setting is made with this variable */
        COMPOSE_LINE,        /* env_file gives this variable to the container */
        COMPOSE_ABSENT_FILE, /* env_file names this file, and does without it */
} ComposeInputKind;

typedef enum ComposeOrigin {
        COMPOSE_FROM_NOWHERE,
        COMPOSE_FROM_CALLER, /* the request's environment */
        COMPOSE_FROM_CLUSTER,
        COMPOSE_FROM_FILE,
} ComposeOrigin;

/* Something outside of the Compose files that a setting depends on. It never has a value. A text that does not apply is "". */
typedef struct ComposeInput {
        ComposeInputKind kind;
        const char *service;     /* "": the key stands at the top of the file */
        const char *key, *entry; /* such as "environment" and a name in that */
        const char *variable;
        ComposeOrigin origin;
        const char *file;  /* relative to the project's folder if it lies in that */
        bool is_default;   /* the setting would be the same without the variable */
        bool may_be_named; /* also if it is not set: its name cannot be a part of a password */
} ComposeInput;

#define compose_inputs_foreach(project, input)                                                                         \
        for (const ComposeInput *input = (project)->inputs;                                                            \
             (input) && (input) < (project)->inputs + (project)->n_inputs; (input)++)

typedef struct ComposePlaces ComposePlaces;

typedef struct ComposeProject {
        char *name, *directory;
        bool is_named;           /* by an option, a variable or the file, and not after its folder */
        json_t *model;           /* services of inactive profiles are left out */
        json_t *variables;       /* name → value: the shell's and those of .env */
        bool overrules_file;     /* a stored variable has another value in .env */
        StringList disabled;     /* names of the services of inactive profiles */
        StringList warnings;     /* each "FILE:LINE:COLUMN: text" */
        StringList exposures;    /* those of them that are about a port which is open to all */
        json_t *container_names; /* container_name → service */
        json_t *link_aliases;    /* service → an object whose keys are the names that `links` give it */
        json_t *covered; /* service → name → what env_file gives without the stored variables, or null, where that differs */
        StringList overrides; /* the Compose files after the first, named as in an input */
        StringList files;     /* all that were read, likewise */
        json_t *shipped;      /* its keys are the names of the shipped projects that were opened */
        json_t *shipped_for;  /* service → an object whose keys are those of them that it comes from */
        ComposeInput *inputs;
        size_t n_inputs, inputs_capacity;
        ComposePlaces *places;
} ComposeProject;

/* Fills the zeroed `ret`, which stays zeroed on failure. -EINVAL and -EMSGSIZE come with "FILE:LINE:COLUMN: reason". */
int compose_load(const ComposeRequest *request, const ComposeDisk *disk, ComposeProject *ret, Error *error);

/* The same for `name`, `is_named` and `directory` alone, so mistakes in the services do not matter. The name is "" if the
 * folder gives none. -ENOENT: there is no Compose file. */
int compose_find_name(const ComposeRequest *request, const ComposeDisk *disk, ComposeProject *ret, Error *error);

/* Which value ${NAME} has in a file that sets a variable which is stored, too. */
typedef enum IfStored { STORED_IS_REPLACED, STORED_IS_KEPT } IfStored;

/* Reads only the request's `env_files`, into `variables` and `warnings` of the zeroed `ret`. They may refer to `stored`. */
int compose_read_variables(const ComposeRequest *request, IfStored if_stored, const ComposeDisk *disk,
                           ComposeProject *ret, Error *error);

/* Exchanges the service's variables with those in `covered`. A second call undoes that. -ENOMEM. */
int compose_swap_covered(ComposeProject *project, const char *service);

void compose_project_deinit(ComposeProject *project);
#define _cleanup_compose_project_ _cleanup_(compose_project_deinit)

/*
 * `node` is any value in project->model, found by identity. True, false and null are singletons in jansson, so pass
 * their object and the key. With a `key`, the place is that of this key of the object `node`, or else the object's own.
 * compose_refuse() returns -EINVAL with "FILE:LINE:COLUMN: text". compose_warn() adds such a line to the warnings, unless
 * it is there already; -ENOMEM.
 */
int compose_refuse(const ComposeProject *project, const json_t *node, const char *key, Error *error, const char *format,
                   ...) _printf_(5, 6);
int compose_warn(ComposeProject *project, const json_t *node, const char *key, const char *format, ...) _printf_(4, 5);

/* Whether the source of this entry of a service's `volumes` was written relative to the project, with ~, or starting with
 * $PWD or ${PWD}. */
bool compose_bind_is_relative(const ComposeProject *project, const json_t *volume);

/* Whether it was written with ~. */
bool compose_bind_is_in_home(const ComposeProject *project, const json_t *volume);

/* Whether the absolute path lies in a shipped project that was opened. No disk has such a file. */
bool compose_is_shipped(const ComposeProject *project, const char *path);
