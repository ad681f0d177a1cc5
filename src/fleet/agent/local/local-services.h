#pragma once
/* The part of local-machine.h that concerns the containers of applications: the slots of AgentMachine for services. */
#include "fleet/agent/machine.h"
#include "net/http-client.h"

/* The question that is under way. */
typedef struct LocalServices {
        HttpCall *call;
        ServicesListed listed;
        ServiceEnded ended;
        void *userdata;
} LocalServices;

/* That of the engine. Applications run on Docker's only where ours is not used. */
const char *local_services_socket(void);

int local_services_list(AgentMachine *base, ServicesListed listed, void *userdata);
int local_services_end(AgentMachine *base, const char *id, bool removes, ServiceEnded ended, void *userdata);
void local_services_cancel(AgentMachine *base);
