#pragma once
/* What the files that make a draft share. */
#include "app/draft/copying.h"
#include "app/draft/draft.h"

#define APP_PLAIN_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

/* The service that is being drafted. All is borrowed. */
typedef struct Drafting {
        const AppInput *input;
        ComposeProject *project;
        const char *app, *name;
        Version *version;
        const json_t *published; /* name → target, for all services */
        json_t *model;           /* the service in Compose's model */
        Service *record;         /* in the version */
        json_t *work;            /* in AppDraft.work; the next two are its members */
        json_t *container, *unit;
        size_t bytes, entries; /* that its bundle has so far */
} Drafting;

/* mounts.c: looks at the relative binds of all services. *ret has a member for each source. */
int app_survey_sources(const AppInput *input, json_t **ret, Error *error);

/* mounts.c: appends the service's mounts, secrets and configs to `mounts`, with the sources that they have in the cluster. */
int app_draft_mounts(Drafting *service, const json_t *sources, json_t *mounts, Error *error);

/* engine-socket.c: gives those of `mounts` that are docker.sock the source that the service is to get. */
int app_draft_engine_socket(Drafting *service, json_t *mounts, Error *error);

/* mounts.c: notes a volume of each instance for that path. *ret_name has APP_INSTANCE in it, and is the caller's. */
int app_add_unnamed_volume(const char *app, Service *service, const char *target, json_t *work, char **ret_name);

typedef enum BindRole {
        BIND_NEEDED,    /* nobody writes it. The service runs wherever it exists */
        BIND_DATA,      /* it is a volume */
        BIND_OLD_DATA,  /* as in 0.3.0, where the directory stood for a path that was named like a file */
        BIND_UNDECIDED, /* it is a writable network share, so the file must say whether it is shared or data */
} BindRole;

/* binds.c: for a normalized path that is neither the system's nor under "shared". */
BindRole app_judge_bind(const Drafting *service, const char *path, bool is_read_only);

/*
 * binds.c: whether the engine makes a path that is BIND_NEEDED, as under Compose, because no machine had it when the service
 * got it. That stays so, since the container would otherwise change at the next deploy.
 */
bool app_path_is_made(const Drafting *service, const char *path);

/*
 * binds.c: notes the NeedsPath= for a path that is BIND_NEEDED, or under "shared". The unit's "paths" get the line that
 * fits what is known now, and its "oldPaths" the one that the service has so far. -ENOMEM.
 */
int app_note_needed_path(Drafting *service, const char *path, bool is_shared);

/* networks.c: if the project needs bridges, sets the version's "bound" to the reason. -ENOMEM. */
int app_find_bridge_need(const AppInput *input, Version *version);

/* networks.c: notes the service's bridges and its names in the cluster network, and changes the container's body to match. */
int app_draft_networks(Drafting *service, json_t *body, Error *error);

/* roles.c: reads the roles of a service that has its networks; once all are drafted, refuses a role that is another's name. */
int app_draft_roles(Drafting *service, Error *error);
int app_check_roles(const ComposeProject *project, const AppDraft *draft, Error *error);

/* store.c: lets the container reach its application's keys, if the service asks for that. */
int app_draft_store(Drafting *service, json_t *body, Error *error);

/* same-data.c: reads that key; once the groups are known, refuses it where it cannot hold. */
int app_read_same_data(Drafting *service, Error *error);
int app_check_same_data(const ComposeProject *project, const AppDraft *draft, Error *error);

/* placement.c: once all services are drafted, says which of them share a machine. -ENOMEM. */
int app_draft_groups(AppDraft *draft);

/* global.c: whether the service runs on each machine; sets that in its record. */
bool app_is_global(const AppInput *input, const char *service);
void app_draft_mode(Drafting *service);

/* global.c: looks for what such a service cannot have. -EAGAIN: one was added to `tied`, so the draft must be made again. */
int app_check_globals(const AppInput *input, AppDraft *draft, Error *error);

/* apart.c: reads the keys that keep a service apart; once the groups are known, finds those that it is kept from. */
int app_read_apart(Drafting *service, Error *error);
int app_draft_apart(ComposeProject *project, AppDraft *draft, Error *error);

/* apart.c: appends the service's Conflicts=. With `earlier`, those that it has there, if they still do the same. */
void app_write_conflicts(const Version *version, const Service *service, const Version *earlier, Buffer *to);

/* publish.c: sets the target of each name, or "", in `targets`; gives the service its names, and takes the ports out of its
 * body that the entrance replaces; says whether an entry of `ports` is such a one. */
int app_read_published(const AppInput *input, json_t *targets, Error *error);
int app_draft_published(Drafting *service, json_t *body, Error *error);
bool app_is_port_replaced(const Service *record, const char *published, const char *protocol);

/* build.c: reads `image`, `build` and the keys that go with them. */
int app_draft_image(Drafting *service, Error *error);

/* copying.c: read the keys of that x-faering which begin with copy_ into `settings`; give a service those that it lacks;
 * and read before_copy. */
int app_read_copy_keys(const ComposeProject *project, const json_t *own, CopySettings *settings, Error *error);
int app_keep_copy_keys(Service *service, const CopySettings *settings);
int app_read_before_copy(Drafting *service, const json_t *own, Error *error);

/* database-ports.c: warns of each entry of "ports" that opens a database to the whole network. -ENOMEM. */
int app_warn_of_database_ports(Drafting *service);

/* misplaced.c: warns of each x-faering that has no effect. -ENOMEM. */
int app_find_misplaced(ComposeProject *project);

/* schedule.c: appends the values of OnCalendar= for a calendar expression of systemd, or for a line of cron. */
int app_schedule_read(const char *text, json_t *calendars, Error *error);

/* schedule.c: whether one of those calendars has an event after `now`, in any time zone. */
bool app_schedule_comes(const json_t *calendars, WallUsec now);

/* unit-settings.c: read x-faering at the top and in a service, and the other keys that become settings of the unit. */
int app_check_top_keys(const ComposeProject *project, Error *error);
int app_draft_own_keys(Drafting *service, Error *error);
int app_draft_unit(Drafting *service, const json_t *body, Error *error);

/* unit-settings.c: the key of x-faering that is like this one, or NULL. */
const char *app_nearest_own_key(const char *key);
