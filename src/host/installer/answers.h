#pragma once
/* The answers to the installer's questions, and the cloud-config that they stand for. Pure. */
#include "base/buffer.h"
#include "cluster/invitation/address.h"
#include "cluster/invitation/token.h"
#include "cluster/rules/authority.h"

typedef enum ClusterChoice {
        CLUSTER_CHOICE_NONE,
        CLUSTER_CHOICE_NEW,
        CLUSTER_CHOICE_JOIN,
} ClusterChoice;

typedef struct ClusterAnswer {
        ClusterChoice choice;
        char address[MACHINE_ADDRESS_MAX]; /* of a member, for joining */
        bool has_token;
        Token token;
} ClusterAnswer;

typedef struct Answers {
        bool has_cloud_drive;            /* the machine will apply that, too */
        char name[MACHINE_NAME_MAX + 1]; /* "": the drive gives it */
        StringList keys;                 /* printable lines for authorized_keys */
        ClusterAnswer cluster;
} Answers;

void answers_deinit(Answers *answers);

/* Reads "new", "none", "ADDRESS", "ADDRESS TOKEN", or the command that "faering cluster token" prints.
 * -EINVAL with `error`. */
int answers_parse_cluster(const char *line, ClusterAnswer *cluster, Error *error);

/* Reads a token for joining, in either case and with blanks anywhere. -EINVAL with `error`. */
int answers_parse_token(const char *line, ClusterAnswer *cluster, Error *error);

/* Appends the cloud-config. -ENOMEM. */
int answers_format(const Answers *answers, Buffer *to);
