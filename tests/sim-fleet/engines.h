#pragma once
/* The container engine of a machine in deploys.c. Its containers outlive it, and their files outlive the power. */
#include "world.h"

enum { CONTAINERS_MAX = 32 };

typedef struct Container {
        char unit[32]; /* "": this place is free */
        char id[16];
        bool runs;
        bool is_stale; /* the machine's daemon has seen the unit placed elsewhere, while it did not run here */
} Container;

typedef struct ContainerEngine {
        Machine *machine;
        bool is_away;
        bool has_files; /* that tell of its containers while it is away, as ours has and dockerd has not */
        Container containers[CONTAINERS_MAX];
        unsigned made;

        /* The agent's question: */
        Timer answer;
        ServicesListed listed;
        ServiceEnded ended;
        void *userdata;
        char id[16];
        bool removes;
} ContainerEngine;

void container_engine_init(ContainerEngine *engine, Machine *machine);

/* The unit's container, or with "" a free place. NULL: there is none. */
Container *container_engine_find(ContainerEngine *engine, const char *unit);

/* Starts the unit's container, which is made unless it is there. */
void container_engine_start(ContainerEngine *engine, const char *unit);

/* The slots of AgentMachine. */
int container_engine_list(ContainerEngine *engine, ServicesListed listed, void *userdata);
int container_engine_end(ContainerEngine *engine, const char *id, bool removes, ServiceEnded ended, void *userdata);
void container_engine_cancel(ContainerEngine *engine);
