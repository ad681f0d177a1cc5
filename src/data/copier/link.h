#pragma once
/*
 * A request to the holder's intake (data/copier/intake.h): through its daemon's TLS port, or directly if this machine is the
 * holder. The holder's certificate must be a voter's, unless a person has named the machine; then it must have that name.
 */
#include "data/copier/job.h"

/* The answer is the caller's. A problem in it becomes the error. -EPERM: the holder is a worker. */
int link_ask(Job *job, const json_t *holder, json_t *request, json_t **ret, Error *error);

/* Joins standard input and output with the holder's rsync. */
int link_pipe(Job *job, const json_t *holder, json_t *request, Error *error);

bool link_is_local(const Job *job, const json_t *holder);
