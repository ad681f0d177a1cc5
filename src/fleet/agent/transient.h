#pragma once
/*
 * Tells a failure that waiting may cure from a program that simply fails, by what the unit's commands wrote during the
 * attempt. It knows the words of Faering's docker command and of Docker's. Pure.
 */
#include "fleet/unit/container-use.h"
#include "units/supervisor/supervisor.h"

typedef enum TransientKind {
        TRANSIENT_NONE,
        TRANSIENT_PULL,   /* an image could not be pulled */
        TRANSIENT_ENGINE, /* the container engine did not answer */
} TransientKind;

enum { TRANSIENT_DETAIL_MAX = 400, DOCKER_RUN_FAILED = 125 /* an exit status */ };

/* Zeroed: nothing was read. */
typedef struct Transient {
        TransientKind kind;
        bool pulling;                      /* a pull has begun, and has not succeeded */
        bool waiting;                      /* the last line says that the client waits for the engine */
        bool followed;                     /* other output came after the lines that `kind` rests on */
        bool lacked_memory;                /* the client has reported a kill for lack of memory */
        char detail[TRANSIENT_DETAIL_MAX]; /* the client's reason; may be empty */
} Transient;

/* Takes the next line of output. */
void transient_read(Transient *transient, const ContainerUse *use, Slice line);

/* The main program has ended with the status by which "docker run" reports a failure of its own. */
bool docker_run_has_failed(const SupervisorState *state);

/* What ended the attempt, given the state in which it ended. */
TransientKind transient_judge(const Transient *transient, const ContainerUse *use, const SupervisorState *end);

/* How long to wait after so many attempts in a row have failed, counted from 1. */
Usec transient_delay(unsigned attempts);
