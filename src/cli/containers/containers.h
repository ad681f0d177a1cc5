#pragma once
/* What the verbs of `faering containers` (and docker) share: the engine's address, requests, how things are shown. */
#include "cli/table.h"
#include "cli/verb.h"
#include "client/docker/client.h"

/* docker's exit codes of run, exec and start; else a container's own. */
enum {
        CONTAINERS_EXIT_ENGINE = 125,     /* the engine, or the command line, failed */
        CONTAINERS_EXIT_CANNOT_RUN = 126, /* the command is there but cannot be run */
        CONTAINERS_EXIT_NOT_FOUND = 127,  /* the command is not there */
};

/* Returned by verbs, and never an exit code: docker exits with 1, faering containers with CLI_USAGE. */
enum { CONTAINERS_BAD_ARGUMENTS = 256 };

typedef struct ContainersGroup {
        const char *program; /* "faering containers" or "docker" */
        DockerClient *docker;
        const char *kind; /* "container", "image", "system" or "builder" before the verb; NULL: none */
        bool keeps_signals;  /* --sig-proxy=false */
        bool stops_container, was_stopped; /* by SIGTERM, in "run --from" */
        bool absent_is_fine; /* for containers_each() */
        bool passes_status;  /* the exit code is that of a command in a container */
} ContainersGroup;

static inline bool containers_is_docker(const ContainersGroup *group) {
        return str_equals(group->program, "docker");
}

extern const Verb containers_verbs[];

int containers_group_main(const char *program, int argc, char **argv);

/* For another command that has an engine: runs the verb that the first of `words` names. The exit code. */
int containers_run_verb(const char *program, DockerClient *docker, const StringList *words);

/* Does the same to each of the arguments and prints those that it was done to. The exit code. */
int containers_each(ContainersGroup *group, const StringList *names, const char *method, const char *kind,
                    const char *action);

/* The same with a body: JSON, or NULL. */
int containers_each_with(ContainersGroup *group, const StringList *names, const char *method, const char *kind,
                         const char *action, json_t *body);

/* --filter NAME=VALUE … and a moment or duration ago, as the API wants them; both begin with '&'. -EINVAL with `error`. */
int containers_add_filters(const StringList *filters, Buffer *target, Error *error);
int containers_add_time(const ContainersGroup *group, Buffer *target, const char *name, const char *text);

/* The body of an answer goes to a file, which gets its name when it is whole (NULL: standard output), or to an open one. The exit code. */
int containers_download(ContainersGroup *group, const char *target, const char *path);
int containers_download_to(ContainersGroup *group, const char *target, int file);

/* Asks whether to go on with removing what `warning` names. */
bool containers_confirm(const char *warning);

/* network prune and volume prune. The exit code. */
int containers_prune_networks(ContainersGroup *group, const StringList *filters);
int containers_prune_volumes(ContainersGroup *group, const StringList *filters, bool all);

/* Starts a container that is there, or only attaches to it, and follows it to its end. The exit code. */
int containers_follow(ContainersGroup *group, const char *name, bool starts, bool input, const char *keys);

VerbRun containers_verb_attach;
VerbRun containers_verb_build;
VerbRun containers_verb_commit;
VerbRun containers_verb_cp;
VerbRun containers_verb_create;
VerbRun containers_verb_df;
VerbRun containers_verb_diff;
VerbRun containers_verb_events;
VerbRun containers_verb_exec;
VerbRun containers_verb_export;
VerbRun containers_verb_history;
VerbRun containers_verb_images;
VerbRun containers_verb_import;
VerbRun containers_verb_info;
VerbRun containers_verb_inspect;
VerbRun containers_verb_kill;
VerbRun containers_verb_load;
VerbRun containers_verb_login;
VerbRun containers_verb_logout;
VerbRun containers_verb_logs;
VerbRun containers_verb_network;
VerbRun containers_verb_pause_or_unpause;
VerbRun containers_verb_port;
VerbRun containers_verb_prune;
VerbRun containers_verb_ps;
VerbRun containers_verb_pull;
VerbRun containers_verb_push;
VerbRun containers_verb_rename;
VerbRun containers_verb_rm;
VerbRun containers_verb_rmi;
VerbRun containers_verb_run;
VerbRun containers_verb_save;
VerbRun containers_verb_start;
VerbRun containers_verb_stats;
VerbRun containers_verb_stop_or_restart;
VerbRun containers_verb_tag;
VerbRun containers_verb_top;
VerbRun containers_verb_update;
VerbRun containers_verb_version;
VerbRun containers_verb_volume;
VerbRun containers_verb_wait;
