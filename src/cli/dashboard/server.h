#pragma once
/* The dashboard's web server. docs/decisions/dashboard.md has its routes. */
#include "cli/dashboard/place.h"

/* Serves on 127.0.0.1 until a signal comes. Port 0 takes a free one. Returns the exit code. */
int dashboard_serve(Place *place, uint16_t port);
