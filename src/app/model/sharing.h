#pragma once
/*
 * Finds the data that several containers of applications can write to, and judges whether that surely does harm. Most
 * sharing is meant, such as a folder of uploads, so all that is in doubt counts as harmless. Pure.
 */
#include "app/model/head.h"

/* A version as it runs, or as it would. An application has two during a change. All is borrowed. */
typedef struct Deployment {
        const Version *version;
        const AppOptions *options;
} Deployment;

typedef struct Writer {
        Deployment of;
        const Service *service;
        const ServiceWrite *write;
        unsigned instances;
} Writer;

typedef enum Harm {
        HARM_NONE,
        HARM_SAME_PROJECT, /* one project runs under two names, and nothing says that they share the data */
        HARM_DATABASE,     /* two servers run on the same files */
} Harm;

/* For the instances of one service, both writers are the same. */
typedef struct Sharing {
        Writer first, second;
        Harm harm;
        const char *found; /* the name of a database that only its files have shown, or NULL */
} Sharing;

/* Zeroed is empty. It borrows from the deployments. */
typedef struct Sharings {
        Sharing *items;
        size_t length, capacity;
} Sharings;

void sharings_deinit(Sharings *sharings);
#define _cleanup_sharings_ _cleanup_(sharings_deinit)

#define sharings_foreach(sharings, sharing)                                                                            \
        for (const Sharing *sharing = (sharings)->items; sharing && sharing < (sharings)->items + (sharings)->length;  \
             sharing++)

/* Adds what `own` shares within itself, and with those of `others` that have another name. It has each first writer. -ENOMEM. */
int sharings_add(Sharings *sharings, Deployment own, const Deployment *others, size_t count);

/* Adds what a one-off container would share with the instances of its service. -ENOMEM. */
int sharings_add_one_off(Sharings *sharings, Deployment own, const Service *service);

/* Whether it seems harmless, but has one image twice on the same files. The services' commands matter then. */
bool sharing_has_one_image(const Sharing *sharing);

/* Whether it seems harmless, but would be a second server if the first writer's source had a database's files. */
bool sharing_depends_on_files(const Sharing *sharing);

/* Judges again, now that a machine has found that database at `files`, which is `source` or a folder in it. */
void sharings_note_database(Sharings *sharings, const char *source, const char *name, const char *files);

/* Whether it does harm, and neither service has "several_writers". */
bool sharing_is_harmful(const Sharing *sharing);

/* Whether a sharing that is harmful, or depends on files, goes beyond those that its first application had before. */
bool sharing_is_new(const Sharing *sharing, const Sharings *before);

/* Appends the data's name for people, such as "volume shop_db" or "./uploads". */
void sharing_name_data(const Sharing *sharing, Buffer *to);

/* Appends a clause that says who does what harm. `verb` is "write" or "would write". */
void sharing_describe(const Sharing *sharing, const char *verb, Buffer *to);

/* Appends the ways out as sentences, of which the last has no full stop. */
void sharing_advise(const Sharing *sharing, Buffer *to);
