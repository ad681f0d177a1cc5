#pragma once
/* This machine's place in its cluster, for the console. */
#include "cluster/system.h"

typedef struct ConsoleCluster {
        System *system;
        Error outage; /* why there is no majority, as last found out */
        Usec next_census, census_interval;
} ConsoleCluster;

/* Appends the paragraphs. It may take some seconds while the cluster has no majority. */
void console_cluster_add(ConsoleCluster *cluster, Buffer *screen);
