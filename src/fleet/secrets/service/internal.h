#pragma once
/* What sealing.c and sealing-follow.c share. */
#include "fleet/secrets/service/service.h"

typedef struct SealingWatch {
        Sealing *sealing;
        StoreCall *call; /* NULL: nobody listens */
} SealingWatch;

struct Sealing {
        SealingConfig config;
        Registry *registry;
        uv_loop_t *loop;
        uv_timer_t timer; /* of jobs that pause */
        List waiting;     /* SealingJob */
        size_t n_running;
        atomic_bool closed;

        StoreClient *client;
        SealingWatch watches[2];
        uv_fs_event_t certificates; /* tells of a new CA */
        SealingJob *look;           /* at the keys and log-ins; one at a time */
        bool looks_again;           /* something has changed since it began */
        bool is_starting, was_allowed;
        unsigned failures; /* of looks in a row */
};

/* Ends the pauses of all jobs. */
void sealing_hurry(Sealing *sealing);

void sealing_unfollow(Sealing *sealing);
