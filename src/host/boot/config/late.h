#pragma once
/*
 * What a user-data wants done last, and takes its time: packages, the files that wait for them, scripts, the commands of
 * runcmd, and a restart. It becomes one script, run by a unit of its own (LATE_UNIT) without a limit of time, that nobody
 * waits for. The script enters each step that it has done into the record of steps.
 */
#include "base/buffer.h"
#include "base/str.h"

#define LATE_NAME "faering-boot-late"
#define LATE_UNIT LATE_NAME ".service"
#define LATE_FOLDER "/var/lib/faering/boot/late"
#define LATE_RESULT LATE_FOLDER "/result" /* "running", "done", or what could not be done, a line each */
#define LATE_BUSY "/run/" LATE_NAME       /* has the ID of the source whose script is yet to end in LATE_UNIT */
#define RECORD_FOLDER "/var/lib/faering/boot/steps"

/* In the order of the script, which is that of cloud-init. */
typedef enum LateStage {
        LATE_SOURCES,
        LATE_PACKAGES,
        LATE_FILES,
        LATE_VENDOR_SCRIPTS,
        LATE_TYPED_SCRIPTS, /* per-once, per-boot and per-instance */
        LATE_SCRIPTS,       /* runcmd is one of them */
        LATE_END,           /* behind the result */
} LateStage;

typedef struct LateStep {
        LateStage stage;
        unsigned line;
        char *order;    /* within the stage; NULL: as they were added */
        char *what;     /* for people; NULL: another step says it */
        char *commands; /* lines for the shell, which call problem() if something fails */
        char *record;   /* its name in the record; NULL: it has none */
        size_t number;
} LateStep;

typedef struct Late {
        LateStep *steps;
        size_t length, capacity;
        Buffer runcmd;      /* of all parts together */
        Buffer runcmd_done; /* lines for the shell that record them */
        size_t runcmd_length;
        unsigned runcmd_line;
        unsigned staged; /* files, so far */
} Late;

void late_deinit(Late *late);
