#pragma once
/*
 * Decides whether a deploy key may switch to a version: it may use nothing beyond what the last deploy with full access
 * has given to each service. Two lists say what is allowed, and all else is refused. keys.c has the keys of Compose, and
 * uses.c has the settings of containers, which also a stored version has. Pure.
 */
#include "app/compose/compose.h"
#include "app/deploy-key/refusals.h"
#include "app/model/application.h"
#include "app/model/deploy-key.h"

/* Without a bound on instances, a key may add so many services, with one instance each. */
enum { KEY_NEW_SERVICES = 5 };

/* A key may raise stop_grace_period so far. */
enum { KEY_STOP_SEC = 300 };

typedef struct KeyVersion {
        const Version *version;   /* may be NULL */
        const json_t *containers; /* service → its container.json */
} KeyVersion;

/* All is borrowed. */
typedef struct KeyCheck {
        const DeployKey *key;
        const Application *app;
        KeyVersion granted, running, wanted;
        const ComposeProject *project; /* that the wanted version is drafted from; NULL for a rollback */
        /* The networks that others are in, too. NULL: this is a first look at a draft, which lacks its images and units. */
        const StringList *shared;
        const StringList *images;  /* whose repositories the key may use; only a rollback needs them */
        const StringList *staying; /* may be NULL. The deploy will leave these services as they are, unlike `wanted` */
        KeyRefusals *refusals;     /* the checks add to them */
} KeyCheck;

/* Refuses the keys that are not on the list, and the paths that lie outside of the folder `archive`. */
void key_check_project(const ComposeProject *project, const char *archive, const DeployKey *key, KeyRefusals *refusals);

void key_check_version(const KeyCheck *check);

/* The lines of the check's refusals, which name the administrator's commands. -ENOMEM. */
int key_word_refusals(const KeyCheck *check, StringList *lines);

/* 1 if a service has something by which it can become root on its machine. `why` then says what. -ENOMEM. */
int key_find_root(KeyVersion version, Error *why);
