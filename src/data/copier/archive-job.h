#pragma once
/* The job "archive": its "request" comes from the route copy-archive, and the client is at standard input and output. */
#include "data/copier/job.h"

int archive_job_run(Job *job, Error *error);
