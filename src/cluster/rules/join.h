#pragma once
/*
 * What a machine that joins and a voter say to each other at the join port, as JSON over TLS (docs/formats/cluster-join.md). The
 * newcomer knows the authority by its token and speaks first. Pure.
 */
#include "cluster/rules/roster.h"

#define JOIN_BODY_MAX ((size_t)64 << 10)
#define JOIN_ANSWER_MAX ((size_t)4 << 20) /* it has the roster */

/* The ports at which a newcomer listens while it asks, so that the voter can try them. */
extern const uint16_t join_ports[5];
#define JOIN_PORTS_OF(role) ((role) == MACHINE_VOTER ? ARRAY_SIZE(join_ports) : 1) /* a worker needs only the first */

#define JOIN_WORKER_CANNOT_VOTE                                                                                        \
        "the token is for a worker, which cannot vote: --vote-only needs one of \"faering cluster token\" without "    \
        "--worker"

typedef struct JoinRequest {
        uint8_t secret[TOKEN_PART];
        char name[MACHINE_NAME_MAX + 1];
        char address[MACHINE_ADDRESS_MAX];
        char machine[MACHINE_ID_MAX]; /* of /etc/machine-id */
        char host[HOST_TEXT_MAX];     /* its full DNS name; "": none */
        bool listens;                 /* at join_ports */
        bool has_keeper;              /* version 0.2.0 has none */
        bool only_votes;              /* so a worker's token will not do. Version 0.3.0 ignores it */
        char *request;                /* for a certificate; owned */
} JoinRequest;

void join_request_deinit(JoinRequest *request);
#define _cleanup_join_request_ _cleanup_(join_request_deinit)

int join_request_format(const JoinRequest *request, Buffer *to);

/* -EINVAL with `error`, for the one who has sent it. */
int join_request_parse(Slice text, JoinRequest *ret, Error *error);

/* Owns its parts. */
typedef struct JoinAnswer {
        MachineRole role;
        char *certificate;
        char *authority_key; /* of voters; else NULL */
        char *members;       /* "m1=https://10.0.0.1:2380,…", a new voter among them */
        uint64_t id;         /* of the new member; 0: a worker */
        Roster roster;       /* with the newcomer; empty from version 0.2.0 */
        char *failover;      /* the cluster's FLEET_FAILOVER; NULL: the default */
        char *warning;       /* for the user; NULL: none */
} JoinAnswer;

void join_answer_deinit(JoinAnswer *answer);
#define _cleanup_join_answer_ _cleanup_(join_answer_deinit)

int join_answer_format(const JoinAnswer *answer, Buffer *to);
int join_answer_parse(Slice text, JoinAnswer *ret, Error *error);
