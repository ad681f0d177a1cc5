#pragma once
/* Where the dashboard's commands run: on this computer with or without a context, in a local machine, or over ssh. */
#include "cli/fleet-ssh.h"
#include "monitoring/dashboard/server.h"

typedef struct Place {
        DashboardPlace base;
        FleetGroup *group;   /* has the options for ssh, and the tunnel */
        char *directory;     /* of local machines; owned. place_open() leaves it only if those are meant */
        const char *context; /* NULL: none */
        char machine[16];    /* the local machine that is used for as long as it runs */
} Place;

/* Chooses the place as "faering status" does, and opens the tunnel. 0, or the exit code after saying why. */
int place_open(Place *place);
void place_deinit(Place *place);
