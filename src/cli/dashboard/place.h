#pragma once
/* Where the dashboard's commands run: on this computer with or without a context, in a local machine, or over ssh. */
#include "cli/fleet/ssh.h"

typedef struct Place {
        FleetGroup *group;   /* has the options for ssh, and the tunnel */
        char *directory;     /* of local machines; owned. place_open() leaves it only if those are meant */
        const char *context; /* NULL: none */
        bool is_read_only;
        char machine[16]; /* the local machine that is used for as long as it runs */
} Place;

/* Chooses the place as "faering status" does, and opens the tunnel. 0, or the exit code after saying why. */
int place_open(Place *place);
void place_deinit(Place *place);

/* The program and its arguments that run "faering WORDS…" there. Errors with `error`. */
int place_make_command(Place *place, const StringList *words, StringList *command, Error *error);

/* Appends what a person would type on this computer to do the same. */
void place_show_command(const Place *place, const StringList *words, Buffer *to);

/* What the page needs to know: "place" in words, "readOnly", and the "forwards" of local machines. NULL without memory. */
json_t *place_describe(const Place *place);
