#pragma once
/*
 * What a machine that joins and a voter say to each other at the join port, as JSON over TLS (docs/formats/cluster-join.md). The
 * newcomer knows the authority by its token and speaks first. Pure.
 */
#include "cluster/rules/authority.h"

#define JOIN_PORT 2378
#define JOIN_AUTHORITY_PATH "/v1/authority" /* GET: the authority's certificate, which is public */
#define JOIN_PATH "/v1/join"
#define JOIN_BODY_MAX ((size_t)64 << 10)

#define MACHINE_ID_MAX 33

typedef struct JoinRequest {
        uint8_t secret[TOKEN_PART];
        char name[MACHINE_NAME_MAX + 1];
        char address[MACHINE_ADDRESS_MAX];
        char machine[MACHINE_ID_MAX]; /* of /etc/machine-id */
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
} JoinAnswer;

void join_answer_deinit(JoinAnswer *answer);
#define _cleanup_join_answer_ _cleanup_(join_answer_deinit)

int join_answer_format(const JoinAnswer *answer, Buffer *to);
int join_answer_parse(Slice text, JoinAnswer *ret, Error *error);
