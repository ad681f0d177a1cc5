#pragma once
/* What "run --from" does in a unit once its container exists: it stays until the container has ended by itself. */
#include "app/runner/waiter.h"
#include "client/docker/client.h"

/*
 * Both return the unit's exit code, unless they execute faering-waiter or end by SIGTERM. `path` is that of container.json.
 * The engine must be at a socket of this machine.
 */
int runner_start_instance(DockerClient *engine, const char *path, const char *id);
int runner_resume_instance(DockerClient *engine, const char *path, const Waiter *waiter);

/* Waits for as long as fleet has put off the restart of the instance. */
void runner_await_restart(DockerClient *engine, const char *path);
