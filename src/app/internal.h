#pragma once
/* What the files that make a draft share. */
#include "app/draft.h"

#define APP_PLAIN_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

/* The service that is being drafted. All JSON is borrowed. */
typedef struct Drafting {
        const AppInput *input;
        ComposeProject *project;
        const char *app, *name;
        json_t *model;  /* the service in Compose's model */
        json_t *record; /* in the version */
        json_t *work;   /* in AppDraft.work; the next two are its members */
        json_t *container, *unit;
        size_t bytes, entries; /* that its bundle has so far */
} Drafting;

/* mounts.c: looks at the relative binds of all services. *ret has a member for each source. */
int app_survey_sources(const AppInput *input, json_t **ret, Error *error);

/* mounts.c: appends the service's mounts, secrets and configs to `mounts`, with the sources that they have in the cluster. */
int app_draft_mounts(Drafting *service, const json_t *sources, json_t *mounts, Error *error);

/* mounts.c: notes a volume of each instance for that path. *ret_name has APP_INSTANCE in it, and is the caller's. */
int app_add_unnamed_volume(const char *app, const char *service, const char *target, json_t *record, json_t *work,
                           char **ret_name);

/* build.c: reads `image`, `build` and the keys that go with them. */
int app_draft_image(Drafting *service, Error *error);

/* copying.c: read the keys of that x-faering which begin with copy_ into the object `settings`, and before_copy. */
int app_read_copy_keys(const ComposeProject *project, const json_t *own, json_t *settings, Error *error);
int app_read_before_copy(Drafting *service, const json_t *own, Error *error);

/* schedule.c: appends the values of OnCalendar= for a calendar expression of systemd, or for a line of cron. */
int app_schedule_read(const char *text, json_t *calendars, Error *error);

/* unit-settings.c: read x-faering at the top and in a service, and the other keys that become settings of the unit. */
int app_check_top_keys(const ComposeProject *project, Error *error);
int app_draft_own_keys(Drafting *service, Error *error);
int app_draft_unit(Drafting *service, const json_t *body, Error *error);
