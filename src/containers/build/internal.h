#pragma once
/* What the files of the builder share. */
#include "containers/build/build.h"
#include "containers/build/sources.h"
#include "containers/engine/files.h"
#include "containers/image/image-job.h"

/* Something that has returned 0 is over. It comes in a later turn of the loop. */
typedef void (*BuildDone)(Build *build, int r, const Error *error);

/* Takes a build through its Dockerfile, by one set of rules. */
typedef struct BuildDriver {
        /* 0: it goes on, and ends with a call of build->end. > 0: it is done, and build->result is set. */
        int (*start)(Build *build, Error *error);
        void (*free)(Build *build);
} BuildDriver;

typedef struct BuildMounts BuildMounts;

struct Build {
        Engine *engine;
        const BuildEvents *events;
        void *userdata;

        /* copies of the options */
        BuildRules rules;
        int archive;
        char *remote, *dockerfile_name, *text, *target, *platform, *host_name, *application;
        StringList given, labels, contexts, peers, cache_from, fresh_stages;
        json_t *host_config, *credentials;
        bool no_cache, pull, keep, keep_failed, files_only;
        bool is_confined;
        StringList allowed, aliases;
        StringList blocklist; /* of a confined build; it is listed again before each job that may connect */

        char *folder;  /* for all that is temporary */
        char *context; /* in that folder; NULL: the client is asked for it */
        Dockerfile dockerfile;
        unsigned faulty_line; /* where it could not be parsed; 0: nowhere */
        bool newest;          /* see BuildScope */
        const BuildDriver *driver;
        void *state; /* the driver's */
        BuildDone end;
        Image *result; /* the driver is one of its users */
        bool cancelled;

        /* what is under way on a thread, or with the client */
        ImageJob *job;
        BuildDone worked;
        Image *made;                  /* by the last job */
        char *pulled, *pull_platform; /* the image that a login is awaited for */
        bool pulls_anonymously;
        char *taken_folder; /* the client's last one */

        /* the step under way */
        const Step *step; /* NULL: none */
        Image *image;     /* the files before it; NULL: none */
        Sources *sources; /* one for each input */
        char *step_folder, *lower;
        unsigned steps_begun;
        int layer; /* what it has changed */
        StringList warnings;
        BuildDone performed;

        /* its command */
        char container[CONTAINER_ID_LENGTH + 1]; /* "": none */
        BuildMounts *mounts;                     /* NULL: none */
        int status;
        FilesCall files;
        EngineCall removal, ending;
        int failure; /* told once the container is gone */
        Error failure_text;
};
