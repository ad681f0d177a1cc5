#pragma once
/* Asks the machines whether data on which one program runs twice has the files of a database. */
#include "app/deploy/app.h"
#include "app/model/sharing.h"

/* For a change: judges those again that go beyond `before`, and warns if a machine does not answer. 0 or UI_FAILED. */
int app_find_new_databases(App *app, Sharings *sharings, const Sharings *before);

/* For what runs: asks only the machines that volumes are on, and passes over one that does not answer. */
int app_find_databases(FleetClient *fleet, Sharings *sharings, Error *error);

typedef enum OverlapNews { OVERLAP_QUIET, OVERLAP_WARN } OverlapNews;

/* Takes `may_overlap` from each service whose data turns out to be a database's: in `version`, and in those that it would replace. */
void app_keep_databases_alone(const App *app, const Version *version, OverlapNews news);
