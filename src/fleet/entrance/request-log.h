#pragma once
/* Takes the records of this machine's HAProxy, writes the entrance's log, and finds the names that keep failing. */
#include "fleet/entrance/entrance.h"

typedef struct Logbook Logbook;

/* Makes its sockets and opens the log. `config` is borrowed. */
int logbook_new(const EntranceConfig *config, Logbook **ret, Error *error);

/* Takes NULL, and returns NULL. The loop frees the rest in its next turn. */
Logbook *logbook_free(Logbook *logbook);

/* False: somebody has deleted a socket. */
bool logbook_is_reachable(void);

/* Takes NULL. */
void logbook_routes_changed(Logbook *logbook);

/* Does what is due, and lowers *next to when more will be. Returns the borrowed result of entrance_faults_judge(). */
json_t *logbook_run(Logbook *logbook, Usec now, Usec *next);
