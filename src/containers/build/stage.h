#pragma once
/*
 * A stage between two instructions: its image's settings and its variables. An instruction changes them and gives a step. All
 * rules for ARG and ENV are here, those of both builders. Pure.
 */
#include "containers/build/arguments.h"
#include "containers/build/step.h"

/* What holds for all stages of a Dockerfile. */
typedef struct BuildScope {
        BuildRules rules;
        bool newest; /* the Dockerfile asks for the current frontend, and not for the one that is built into Docker 26 */
        char escape;
        BuildArguments arguments;
} BuildScope;

typedef struct Stage {
        json_t *config;
        char *author;         /* NULL: none */
        StringList said;      /* its ARGs */
        StringList variables; /* BuildKit's: ARG and ENV alike, and the later one wins */
        bool command_set;
} Stage;

void stage_deinit(Stage *stage);

/* An ARG before the first FROM. */
int scope_add_argument(BuildScope *scope, const Instruction *instruction, Error *error);

/* A copy of a FROM with its variables filled in; the caller's to release, also after a failure. */
int scope_expand_from(const BuildScope *scope, const Instruction *instruction, Instruction *ret, Error *error);

/*
 * Begins with an image's "config" (NULL: none), or with what the stage `base` has ended with. *ret_triggers gets its ONBUILD
 * instructions, which come first; it is the caller's to release, also after a failure.
 */
int stage_begin(Stage *stage, const json_t *config, const Stage *base, Dockerfile *ret_triggers, Error *error);

/* Takes the next instruction, which is no FROM. *ret is the caller's to release, also after a failure. -EINVAL, -EOPNOTSUPP. */
int stage_take(Stage *stage, BuildScope *scope, const Instruction *instruction, Step *ret, Error *error);
