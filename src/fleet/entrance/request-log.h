#pragma once
/* Takes the records of this machine's HAProxy, writes the entrance's log, and finds the names that keep failing. */
#include "fleet/entrance/entrance.h"

typedef struct RequestLog RequestLog;

/* Makes its sockets and opens the log. `config` is borrowed. */
int request_log_new(const EntranceConfig *config, RequestLog **ret, Error *error);

/* Takes NULL, and returns NULL. The loop frees the rest in its next turn. */
RequestLog *request_log_free(RequestLog *request_log);

/* False: somebody has deleted a socket. */
bool request_log_is_reachable(void);

/* Takes NULL. */
void request_log_routes_changed(RequestLog *request_log);

/* Does what is due, and lowers *next to when more will be. Returns the borrowed result of entrance_faults_judge(). */
json_t *request_log_run(RequestLog *request_log, Usec now, Usec *next);
