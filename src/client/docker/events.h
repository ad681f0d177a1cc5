#pragma once
/* Finds out from an engine's past events what an exit status does not say. */
#include "client/docker/client.h"

/* Whether the engine has had such an event of the container since that time. */
bool docker_has_event(DockerClient *client, const char *id, WallUsec since, const char *action);

/* The time from which events can be the reason why a run has just ended. */
WallUsec docker_lately(WallUsec begun);
