#pragma once
/* What the verbs of `faering containers` (and docker) share: the engine's address, requests, how things are shown. */
#include "base/json.h"
#include "cli/table.h"
#include "cli/verb.h"
#include "cluster/tls-files.h"
#include "net/json-call.h"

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
        uv_loop_t loop;
        HttpClient *http;
        Url endpoint;
        char *endpoint_text;
        const char *kind; /* "container", "image", "system" or "builder" before the verb; NULL: none */
        TlsFiles tls;
        bool uses_tls; /* for an address at tcp:// */
        bool keeps_signals;  /* --sig-proxy=false */
        bool stops_container, was_stopped; /* by SIGTERM, in "run --from" */
        bool absent_is_fine; /* for containers_each() */
        bool passes_status;  /* the exit code is that of a command in a container */
        bool asks_again;     /* an engine that cannot be reached is no failure, and is not reported */
        bool waited;         /* for the engine: has been said */
} ContainersGroup;

#define ENDPOINT_DEFAULT "unix:///run/faering/containers.sock"

enum { CONTAINERS_PAUSE_MSEC = 200 }; /* between two looks whether the engine is back */

extern const Verb containers_verbs[];

int containers_group_main(const char *program, int argc, char **argv);

/* Makes the client for the address that was given, or for this machine's engine. Errors with `error`. */
int containers_connect(ContainersGroup *group, Error *error);

/* 0 with an answer below 400; else the exit code, after what went wrong was said. `body`: JSON, or NULL. */
int containers_request(ContainersGroup *group, const char *method, const char *target, json_t *body, JsonAnswer *ret);

/* As above, but says nothing: the caller does with containers_complain(). -errno: nobody answered. */
int containers_ask(ContainersGroup *group, const char *method, const char *target, json_t *body, JsonAnswer *ret,
                   Error *error);

/*
 * Whether a service manager has started this program as a part of a unit that is to run. Then an engine that is away for a
 * moment, as for an update, is waited for: a unit that failed meanwhile would soon be one that is not started any more.
 */
bool containers_in_unit(void);

/* Runs the loop for that long. */
void containers_pause(ContainersGroup *group, unsigned milliseconds);

/* "PROGRAM: Error response from daemon: …". Returns CLI_FAILED. */
int containers_complain(const ContainersGroup *group, const JsonAnswer *answer);
int containers_complain_unreachable(const ContainersGroup *group, const Error *error);

/* "/containers/NAME/ACTION", encoded; the caller frees. NULL without memory. */
char *containers_target(const char *kind, const char *name, const char *action);

/* A request for such a target, whose answer replaces the one in `ret`. The statuses 404 and 409 are left to the caller. 0 or the exit code. */
int containers_ask_about(ContainersGroup *group, const char *method, const char *kind, const char *name, const char *action,
                         json_t *body, JsonAnswer *ret);

/* Does the same to each of the arguments and prints those that it was done to. The exit code. */
int containers_each(ContainersGroup *group, const StringList *names, const char *method, const char *kind,
                    const char *action);

/* The same with a body: JSON, or NULL. */
int containers_each_with(ContainersGroup *group, const StringList *names, const char *method, const char *kind,
                         const char *action, json_t *body);

/* --filter NAME=VALUE … and a moment or duration ago, as the API wants them; both begin with '&'. -EINVAL with `error`. */
int containers_add_filters(const StringList *filters, Buffer *target, Error *error);
int containers_add_time(Buffer *target, const char *name, const char *text);

/* The body of an answer goes to a file, which gets its name when it is whole (NULL: standard output), or to an open one. The exit code. */
int containers_download(ContainersGroup *group, const char *target, const char *path);
int containers_download_to(ContainersGroup *group, const char *target, int file);

/* Writes a file or folder as an archive. `name`: what the topmost one is called there; NULL: what is in the folder comes alone. The exit code. */
int containers_pack(const ContainersGroup *group, const char *path, const char *name, bool follow, int file);

/* Sends an archive. The exit code. */
int containers_upload(ContainersGroup *group, const char *method, const char *target, int file);

/* "&NAME=VALUE"; nothing when `value` is NULL. */
void containers_add_query(Buffer *target, const char *name, const char *value);

/* Asks whether to go on with removing what `warning` names. */
bool containers_confirm(const char *warning);

/* network prune and volume prune. The exit code. */
int containers_prune_networks(ContainersGroup *group, const StringList *filters);
int containers_prune_volumes(ContainersGroup *group, const StringList *filters, bool all);

/* Starts a container that is there, or only attaches to it, and follows it to its end. The exit code. */
int containers_follow(ContainersGroup *group, const char *name, bool starts, bool input, const char *keys);

/* Gets an image; its progress goes to `out`. 0 or the exit code. */
int containers_pull(ContainersGroup *group, const char *name, const char *platform, bool quiet, FILE *out);

/* A label of a container, network or volume, as listed or as inspected; "" when it has none of that name. Borrowed. */
static inline const char *containers_label(const json_t *thing, const char *label) {
        return json_text(json_object_get(json_object_get(thing, "Config") ?: thing, "Labels"), label);
}

int containers_verb_attach(void *group, int argc, char **argv);
int containers_verb_build(void *group, int argc, char **argv);
int containers_verb_commit(void *group, int argc, char **argv);
int containers_verb_cp(void *group, int argc, char **argv);
int containers_verb_create(void *group, int argc, char **argv);
int containers_verb_df(void *group, int argc, char **argv);
int containers_verb_diff(void *group, int argc, char **argv);
int containers_verb_events(void *group, int argc, char **argv);
int containers_verb_exec(void *group, int argc, char **argv);
int containers_verb_export(void *group, int argc, char **argv);
int containers_verb_history(void *group, int argc, char **argv);
int containers_verb_images(void *group, int argc, char **argv);
int containers_verb_import(void *group, int argc, char **argv);
int containers_verb_info(void *group, int argc, char **argv);
int containers_verb_inspect(void *group, int argc, char **argv);
int containers_verb_kill(void *group, int argc, char **argv);
int containers_verb_load(void *group, int argc, char **argv);
int containers_verb_login(void *group, int argc, char **argv);
int containers_verb_logout(void *group, int argc, char **argv);
int containers_verb_logs(void *group, int argc, char **argv);
int containers_verb_network(void *group, int argc, char **argv);
int containers_verb_pause(void *group, int argc, char **argv);
int containers_verb_port(void *group, int argc, char **argv);
int containers_verb_prune(void *group, int argc, char **argv);
int containers_verb_ps(void *group, int argc, char **argv);
int containers_verb_pull(void *group, int argc, char **argv);
int containers_verb_push(void *group, int argc, char **argv);
int containers_verb_rename(void *group, int argc, char **argv);
int containers_verb_restart(void *group, int argc, char **argv);
int containers_verb_rm(void *group, int argc, char **argv);
int containers_verb_rmi(void *group, int argc, char **argv);
int containers_verb_run(void *group, int argc, char **argv);
int containers_verb_save(void *group, int argc, char **argv);
int containers_verb_start(void *group, int argc, char **argv);
int containers_verb_stats(void *group, int argc, char **argv);
int containers_verb_stop(void *group, int argc, char **argv);
int containers_verb_tag(void *group, int argc, char **argv);
int containers_verb_top(void *group, int argc, char **argv);
int containers_verb_unpause(void *group, int argc, char **argv);
int containers_verb_update(void *group, int argc, char **argv);
int containers_verb_version(void *group, int argc, char **argv);
int containers_verb_volume(void *group, int argc, char **argv);
int containers_verb_wait(void *group, int argc, char **argv);
