#pragma once
/* The part of local-machine.h that concerns containers: the slots of AgentMachine with these names. */
#include "fleet/agent/machine.h"

#define OWN_SOCKET "/run/faering/containers.sock"
#define DOCKER_SOCKET "/run/docker.sock"

bool local_engine_is_up(AgentMachine *base);
ContainerLook *local_containers_look(AgentMachine *base, pid_t main_pid, const StringList *names, ContainersFound found,
                                     void *userdata);
void local_containers_cancel(ContainerLook *look);
