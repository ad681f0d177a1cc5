#pragma once
/*
 * Reads a Dockerfile into its instructions, after Docker's "Dockerfile reference": comments, the directive "escape", lines that go
 * on, here-documents, lists in JSON. Variables are filled in later (words.h), when it is known what they are. Pure.
 */
#include "base/error.h"
#include "base/str.h"

enum { DOCKERFILE_SIZE_MAX = 4 * 1024 * 1024, DOCKERFILE_INSTRUCTIONS_MAX = 16384, DOCKERFILE_DOCUMENTS_MAX = 64 };
enum { DOCKERFILE_LIST_MAX = 65536 }; /* values in the JSON form of one instruction */

typedef enum InstructionKind {
        INSTRUCTION_ADD,
        INSTRUCTION_ARG,
        INSTRUCTION_CMD,
        INSTRUCTION_COPY,
        INSTRUCTION_ENTRYPOINT,
        INSTRUCTION_ENV,
        INSTRUCTION_EXPOSE,
        INSTRUCTION_FROM,
        INSTRUCTION_HEALTHCHECK,
        INSTRUCTION_LABEL,
        INSTRUCTION_MAINTAINER,
        INSTRUCTION_ONBUILD,
        INSTRUCTION_RUN,
        INSTRUCTION_SHELL,
        INSTRUCTION_STOPSIGNAL,
        INSTRUCTION_USER,
        INSTRUCTION_VOLUME,
        INSTRUCTION_WORKDIR,
} InstructionKind;

typedef struct HereDocument {
        char *name;
        char *text;   /* its tabs are gone where "<<-" says so */
        bool expands; /* variables in it count */
} HereDocument;

typedef struct Instruction {
        InstructionKind kind;
        unsigned line;    /* where it begins, from 1 */
        char *original;   /* all of it, in one line */
        StringList flags; /* "from=base", as they stand, without "--" */
        /*
         * ENV, LABEL: name, value, name, value …; ARG, FROM, EXPOSE: words; ADD, COPY, VOLUME: words or the items of a list; CMD,
         * ENTRYPOINT, RUN, SHELL: the items of a list, or one line; HEALTHCHECK: "CMD" or "NONE" before the same; others: one text.
         */
        StringList arguments;
        bool is_list; /* the arguments came as a list in JSON */
        bool literal; /* it has no variables */
        HereDocument *documents;
        size_t n_documents;
} Instruction;

typedef struct Dockerfile {
        Instruction *instructions;
        size_t length, capacity;
        char escape;
        StringList warnings;
} Dockerfile;

void dockerfile_deinit(Dockerfile *dockerfile);
#define _cleanup_dockerfile_ _cleanup_(dockerfile_deinit)

/* -EINVAL with `error`: "dockerfile parse error on line 2: unknown instruction: NOSUCH". */
int dockerfile_parse(Slice text, Dockerfile *ret, Error *error);

/* The same. If the error names a line, it also writes that. */
int dockerfile_parse_or_locate(Slice text, Dockerfile *ret, unsigned *ret_line, Error *error);

/* The frontend that a line "# syntax=NAME" at the top names, also in a text that is no Dockerfile. Empty: there is none. */
Slice dockerfile_find_syntax(Slice text);

/* Adds a LABEL before the instruction `at`, taken as it stands. -ENOMEM. */
int dockerfile_insert_label(Dockerfile *dockerfile, size_t at, const char *name, const char *value);

/* A copy, which can be expanded while the original stays. It is the caller's to release, also after -ENOMEM. */
int instruction_copy(const Instruction *instruction, Instruction *ret);
void instruction_deinit(Instruction *instruction);

const char *instruction_name(InstructionKind kind);

/* The value of a flag "name=value"; "" of one without a value; NULL: not given. */
const char *instruction_flag(const Instruction *instruction, const char *name);

/* The document that an argument "<<NAME" stands for; NULL: it stands for none. */
const HereDocument *instruction_document(const Instruction *instruction, const char *argument);
