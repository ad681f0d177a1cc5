#pragma once
/* Answers a request for the log of a unit of this machine (docs/formats/applications.md). */
#include "fleet/api/api.h"

typedef struct LogQuery {
        uint64_t lines;
        bool follow;
        bool is_span; /* all lines from `since` to `until` are wanted, and `lines` does not count */
        WallUsec since, until;
} LogQuery;

void fleet_log_answer(FleetApi *api, HttpRequest *request, const char *unit, const LogQuery *query);
