#pragma once
/*
 * Gives an application copies of the volumes that "docker compose" has made for its project. A deploy calls the functions
 * in this order. They return 0 or UI_FAILED.
 */
#include "app/deploy/app.h"
#include "app/deploy/project.h"

/* Zeroed but for the first three, it is ready. Owns `from` and its JSON. */
typedef struct Takeover {
        App *app;
        Project *project;
        char *from;      /* --takeover: the name of a site, "none" or NULL */
        json_t *volumes; /* fleet's; NULL: it was not asked */
        json_t *sites;   /* of takeover-sites.h; NULL: nobody was asked */
        json_t *site;    /* borrowed: the one to copy from */
        json_t *copies;  /* new volume → what takeover-files.h needs for it */
} Takeover;

void takeover_deinit(Takeover *takeover);

/* Before app_settle_claims(): gives other names to the volumes that Compose has, so that fleet never uses an original. */
int takeover_rename(Takeover *takeover);

/* Once the images are known, and before files are read: chooses what to copy, and refuses while old containers run. */
int takeover_plan(Takeover *takeover);

/* Only with a `site`, and with a machine in the plan. */
int takeover_print_offer(const Takeover *takeover);

/* After the plan: adds the offer to it, and asks whether to deploy. With neither `changes` nor an offer it asks nothing. */
int takeover_confirm(Takeover *takeover, bool changes, bool yes);

/* Before any unit is submitted. */
int takeover_copy(Takeover *takeover);
