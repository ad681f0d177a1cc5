#pragma once
/* A step is an instruction with all its variables filled in: everything that is needed to carry it out. Pure. */
#include <jansson.h>

#include "base/buffer.h"
#include "containers/build/rules.h"
#include "containers/dockerfile/dockerfile.h"
#include "containers/dockerfile/mount.h"

/* Where RUN finds a here-document that begins with "#!". */
#define STEP_SCRIPT_FOLDER "/dev/pipes"

/* Files that a step reads: the sources of a COPY, or what one mount shows. */
typedef struct StepInput {
        char *from;       /* a stage, an image or a named context; NULL: the context */
        StringList paths; /* as they are written */
        size_t mount;     /* of a RUN: which of its mounts shows them */
        bool in_folder;   /* these two are for the plan: whether `origin` counts its folders or its stages */
        size_t origin;
} StepInput;

/* Texts are NULL where the instruction says nothing. */
typedef struct Step {
        InstructionKind kind;
        BuildRules rules;
        unsigned line;
        char *title; /* the instruction as it is written */
        char *note;  /* what `docker history` shows */
        bool changes_files;
        StepInput *inputs;
        size_t n_inputs;
        StringList documents; /* names and texts in turn; of a RUN only its script */

        /* RUN */
        json_t *command;
        char *command_line;
        char *directory, *user, *network;
        StringList environment;
        StringList proxies; /* more variables, whose values make it no other step */
        RunMount *mounts;   /* their targets are absolute */
        size_t n_mounts;

        /* COPY, ADD and WORKDIR */
        char *target; /* absolute; a '/' at its end says that it is a folder */
        char *owner, *mode, *checksum;
        StringList excludes;  /* as ignore_parse() gives them */
        bool ends_with_slash; /* as the target is written */
        bool parents, unpacks_files, unpacks_urls;
} Step;

void step_deinit(Step *step);

/*
 * These fill in what an expanded instruction says. `step` has its rules and its directory already; `config` is the image's, and
 * `variables` are for here-documents. -EINVAL, -EOPNOTSUPP.
 */
int step_read_command(Step *step, const Instruction *instruction, const json_t *config, Error *error);
int step_read_copy(Step *step, const Instruction *instruction, const StringList *variables, Error *error);

/* Adds an input, and gives it; NULL without memory. */
StepInput *step_add_input(Step *step, const char *from);

/* Appends all that the step's result depends on, but for the files before it and those of its inputs. */
void step_describe(const Step *step, Buffer *to);
