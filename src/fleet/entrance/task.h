#pragma once
/*
 * Work that waits for other programs: loading a configuration into HAProxy, and ordering a certificate. The daemon runs
 * its own program again for each task, with JSON on standard input and output. So the task can block, is of the daemon's
 * release, and gives its memory back.
 */
#include <jansson.h>

#include "base/buffer.h"
#include "base/own-units.h"
#include "fleet/entrance/rules/haproxy.h"
#include "os/process.h"

/* argv[0] of such a process; argv[1] is the task's name. */
#define ENTRANCE_TASK_PROGRAM "faering-entrance"

#define ENTRANCE_STATS_SOCKET ENTRANCE_HOME "/" HAPROXY_STATS_SOCKET

typedef struct EntranceTask EntranceTask;

/* `result` is borrowed. It has the member "problem" if the task has failed. */
typedef void EntranceTaskDone(void *userdata, const json_t *result);

/* `done` is never called from within. */
int entrance_task_start(uv_loop_t *loop, const char *name, const json_t *input, EntranceTaskDone *done, void *userdata,
                        EntranceTask **ret, Error *error);

/* Kills it, and `done` is not called. Takes NULL, and returns NULL. */
EntranceTask *entrance_task_cancel(EntranceTask *task);

/* The main function of the task's process. */
int entrance_task_main(const char *name);

/* "load" gets "state", "routes" and "reservedPorts". It reloads HAProxy unless that runs what they lead to, or can take it at run time.
 * It gives the TCP ports that it serves as "ports", and those that it had to leave out as "takenPorts".
 * It begins with all that "sshd" does, and ends HAProxy's master "pid" if sshd wants port 80 or 443. */
int entrance_task_load(const json_t *input, json_t *result, Error *error);

/* "sshd" gives "sshdPorts", as fleet/entrance/rules/sshd.h has them. It gets the last ones, which hold while systemd does not answer. */
int entrance_task_sshd(const json_t *input, json_t *result);

/* For a task that has given a port up: starts that unit of sshd if it has failed. Debian's does not try again. */
void entrance_task_revive_sshd(const char *unit);

/* "steer" gets "routes", and changes the instances of the running HAProxy. It never waits for a load, which takes
 * milliseconds for each certificate and would come too late for an instance that is about to stop.
 * It may also get "questions" about withdrawn instances. It then gives those whose instances have no requests as "finished". */
int entrance_task_steer(const json_t *input, json_t *result, Error *error);

/* For a task: sends a line to one of HAProxy's sockets, and appends the answer. It fails if HAProxy does not run. */
int entrance_task_command(const char *path, const char *line, Buffer *answer);

/* For a task: ends the requests of instances that were withdrawn and cannot be reached. The kernel would go on sending
 * for 15 minutes, and HAProxy lets no server that is added at run time have a shorter limit. -ENOMEM. */
int entrance_task_end_stuck(void);

/* "claim" gets "address" and "script". */
int entrance_task_claim(const json_t *input, Error *error);

/* "order" gets entrance_describe_order(), "account" and "addresses". It gives "certificate", or an AcmeWait as "wait" and "all". */
int entrance_task_acme(const json_t *input, json_t *result, Error *error);
