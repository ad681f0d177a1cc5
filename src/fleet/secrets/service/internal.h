#pragma once
/* What service.c and follow.c share. */
#include "fleet/secrets/service/service.h"

typedef struct SecretWatch {
        SecretService *service;
        StoreCall *call; /* NULL: nobody listens */
} SecretWatch;

struct SecretService {
        SecretServiceConfig config;
        Registry *registry;
        uv_loop_t *loop;
        uv_timer_t timer; /* of jobs that pause */
        List waiting;     /* SecretJob */
        size_t n_running;
        atomic_bool closed;

        StoreClient *client;
        SecretWatch watches[2];
        uv_fs_event_t certificates; /* tells of a new CA */
        SecretJob *look;            /* at the keys and log-ins; one at a time */
        bool looks_again;           /* something has changed since it began */
        bool is_starting, was_allowed;
        unsigned failures; /* of looks in a row */
};

/* Ends the pauses of all jobs. */
void secret_service_hurry(SecretService *service);

void secret_service_unfollow(SecretService *service);
