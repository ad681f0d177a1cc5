#pragma once
/* `faering cluster`: what concerns all machines at once. */
#include "cli/group.h"
#include "client/context/context.h"
#include "cluster/rules/commands.h"
#include "net/json-call.h"

typedef struct ClusterGroup {
        const char *program;
        const Verb *verb; /* that runs */
        uv_loop_t loop;
        HttpClient *http;
        char *store; /* URLs of this machine's store */
        System *system;
        bool yes; /* of --yes */
} ClusterGroup;

extern const Verb cluster_verbs[];

int cluster_group_main(const char *program, int argc, char **argv);

/* For another group whose verbs get a ClusterGroup. */
int cluster_group_main_of(const Verb *verbs, const char *about, const char *program, int argc, char **argv);

/* If a context is selected, group->system becomes a client's of that cluster. */
int cluster_follow_context(ClusterGroup *group, Error *error);

/* True if a context is selected: the verb has then run on a voter other than `except`, or has failed, with call->exit_code. */
bool cluster_forward(VerbCall *call, const char *except);

/* Says what went wrong; returns the exit code. */
int cluster_fail(const ClusterGroup *group, const char *verb, const Error *error);

/* The same for what a function of commands.h has returned, which may also be success. */
int cluster_conclude(const ClusterGroup *group, const char *verb, int r, const Error *error);

/* Before a command changes this machine: checks that the caller is root, and waits for other commands and the keeper. */
int cluster_take_machine(const ClusterGroup *group, Error *error);

/* The same for a command that needs a cluster. A computer without one is told that first, since root would not help. */
int cluster_take_member(const ClusterGroup *group, Error *error);

/* Calls `step` until it returns 0 or an error, for as long as a board lives. It is what an errand's unit runs. */
int cluster_follow(System *system, int (*step)(System *system, void *userdata, Error *error), void *userdata,
                   Error *error);

/* Makes a token and prints how it is used. */
int cluster_print_token(const ClusterGroup *group, const char *verb, const TokenOffer *offer);

VerbRun cluster_verb_init;
VerbRun cluster_verb_join;
VerbRun cluster_verb_assemble;
/* It gets a FleetGroup. */
VerbRun cluster_verb_network;
VerbRun cluster_verb_status;
VerbRun cluster_verb_leave;
VerbRun cluster_verb_remove;
VerbRun cluster_verb_client_cert;
VerbRun cluster_verb_recover;
VerbRun cluster_verb_readdress;
VerbRun cluster_verb_keep;
VerbRun cluster_verb_renew;
VerbRun cluster_verb_restart;
VerbRun cluster_verb_token;
VerbRun cluster_verb_secure;
