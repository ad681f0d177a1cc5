#pragma once
/* The files of data/dashboard. The script "embed" makes the table during the build. */
#include "base/str.h"

typedef struct DashboardFile {
        const char *path; /* NULL ends the table */
        const char *type;
        Slice bytes;
} DashboardFile;

extern const DashboardFile dashboard_files[];
