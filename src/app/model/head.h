#pragma once
/*
 * The head of an application: which of its versions count, what the command line has added to them, and which change is
 * under way. It is one record, so all of this changes at once (docs/formats/applications.md). Pure.
 */
#include "app/model/origin.h"
#include "app/model/version.h"

typedef struct Numbers {
        unsigned *items;
        size_t length, capacity;
} Numbers;

bool numbers_have(const Numbers *numbers, unsigned number);
int numbers_add(Numbers *numbers, unsigned number);

/* It holds while the version's own number of instances is `instead`. */
typedef struct ScaleOption {
        char *service;
        unsigned replicas, instead;
} ScaleOption;

/* It holds while the version's services have just the values in `instead`. */
typedef struct CopyOption {
        char *value; /* NULL: it was not given */
        StringList instead;
} CopyOption;

/* What a command sets beside the version. A change that fails takes it back. Zeroed is empty. */
typedef struct AppOptions {
        ScaleOption *scale;
        size_t n_scale, scale_capacity;
        CopyOption copies[COPY_KEYS];
        Pairs publish;         /* name → its target as in app/draft/publish.h, or "" to take it back */
        Pairs publish_instead; /* the file's own target for each; the option holds as long as that stays */
        /* These change no unit: */
        Pairs orders; /* service → update_config.order, as the latest Compose file has it */
        Origin origin;
} AppOptions;

void app_options_deinit(AppOptions *options);

/* Replaces all of `to`. -ENOMEM. */
int app_options_copy(AppOptions *to, const AppOptions *from);

/* `only_units` leaves out those that change no unit. */
bool app_options_equal(const AppOptions *a, const AppOptions *b, bool only_units);

/* NULL: none was given. */
const ScaleOption *app_options_scale(const AppOptions *options, const char *service);
int app_options_set_scale(AppOptions *options, const Service *service, unsigned replicas);

/* How many instances the service has. 0 if it is NULL. */
unsigned app_options_replicas(const AppOptions *options, const Service *service);

typedef enum ChangeVerb {
        CHANGE_NONE,
        CHANGE_DEPLOY,
        CHANGE_ROLLBACK,
        CHANGE_SCALE,
        CHANGE_START,
        CHANGE_RESTART,
        CHANGE_STOP,
        CHANGE_REMOVE,
} ChangeVerb;

/* "deploy", "rollback" and so on. */
const char *change_verb_name(ChangeVerb verb);

/* All that another command needs to finish the change. Zeroed is none. */
typedef struct Change {
        ChangeVerb verb;
        StringList services;   /* that it concerns; empty: all */
        StringList restarts;   /* those of them that it restarts */
        StringList unselected; /* these stay stopped if they are, because their profile was not selected */
        Numbers superseded;    /* the versions that were pending before the present one */
        Pairs copies;          /* volume → the ID of the copy that was made before the change */
        Pairs homes;           /* unit with data → the machine that the plan has named for it */
        bool is_sending;       /* it still needs files that only the project's folder has */
        bool goes_back;        /* to the current version */
        bool has_failed;       /* its command has ended, and has left it as it was */
} Change;

void change_deinit(Change *change);

/* Fills the zeroed `to`, but for what a later change inherits. -ENOMEM. */
int change_copy(Change *to, const Change *from);

/* It says that a key has created the application as its preview. Zeroed is none. */
typedef struct PreviewMark {
        char *pattern, *key; /* of that key's permission, and the key's name */
        int64_t expires;     /* seconds since 1970 */
        bool is_ending;      /* its removal has begun */
        char *epoch;         /* of the store, at the last push or order to remove it */
} PreviewMark;

void preview_mark_deinit(PreviewMark *mark);

/* Zeroed is that of a new application. */
typedef struct Head {
        unsigned current, pending, last; /* 0: none */
        unsigned granted;       /* the last version with full access, once a deploy key has changed something */
        unsigned granted_until; /* what `last` was when that was noted */
        Numbers versions, abandoned;
        AppOptions options;
        AppOptions before; /* those that go with the current version; they differ only during a change */
        Change change;
        StringList volumes;
        Pairs renamed;
        json_t *networks;  /* as in a version; may be NULL */
        char *builder;     /* may be NULL */
        bool starts_first; /* by default. An application from before this rule has to ask for it */
        bool is_removed;
        PreviewMark preview;
        json_t *unknown; /* the members that a later release has added; may be NULL */
} Head;

void head_deinit(Head *head);
#define _cleanup_head_ _cleanup_(head_deinit)

static inline bool head_is_preview(const Head *head) {
        return head->preview.pattern != NULL;
}

/* Fills the zeroed `head`. -ENOMEM. */
int head_read(const json_t *record, Head *head);

/* NULL without memory. */
json_t *head_write(const Head *head);

/* The command whose change has begun and has not ended well. */
ChangeVerb head_unfinished(const Head *head);
