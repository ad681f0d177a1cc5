#pragma once
/* The dashboard's web server. docs/decisions/dashboard.md has its routes. */
#include <jansson.h>
#include <uv.h>

#include "base/buffer.h"
#include "base/ui.h"

/* Where the commands of the page run. The command line chooses that from its options (cli/dashboard/place.c). */
typedef struct DashboardPlace DashboardPlace;

struct DashboardPlace {
        bool is_read_only;
        /* Adds the program and its arguments that run "faering WORDS…" there. Errors come with `error`. */
        int (*make_command)(DashboardPlace *place, const StringList *words, StringList *command, Error *error);
        /* Appends what a person would type on this computer to do the same. */
        void (*show_command)(const DashboardPlace *place, const StringList *words, Buffer *to);
        /* What the page needs to know: "place" in words, "readOnly", and the "forwards" of local machines. NULL without memory. */
        json_t *(*describe)(const DashboardPlace *place);
};

/* Serves on 127.0.0.1 until a signal comes. Port 0 takes a free one. Returns 0, or UI_FAILED after saying why. */
int dashboard_serve(uv_loop_t *loop, DashboardPlace *place, const Ui *ui, uint16_t port);
