#pragma once
/*
 * Which instance of its cloud this machine was when a user-data was last applied, and what was done for it that is done only once.
 * Kept in INSTANCE_PATH (docs/formats/boot-instance.md) below the root.
 */
#include "host/boot/apply/root-files.h"

#define INSTANCE_PATH "/var/lib/faering/boot/instance.json"
#define INSTANCE_FILE_MAX ((size_t)64 * 1024)
#define INSTANCE_SOURCES_MAX 100 /* the oldest is forgotten */

typedef struct Instance {
        char *id;         /* NULL: no cloud has said */
        char *machine;    /* the firmware's UUID; NULL: not known */
        StringList begun; /* sources whose user-data was begun with */
        StringList once;  /* those whose commands, packages and passwords were seen to */
        StringList done;  /* those of which nothing is left to do */
} Instance;

void instance_deinit(Instance *instance);
#define _cleanup_instance_ _cleanup_(instance_deinit)

/* Reads the text of the file into a zeroed `instance`. -EINVAL: it is damaged. */
int instance_parse(Slice text, Instance *instance, Error *error);

/* The machine is another instance now: nothing was done for it. `id` may be NULL: no cloud says so. 1: it was one before, with
 * another ID. */
int instance_take_id(Instance *instance, const char *id);

/* The same of the firmware's UUID: 1: the disk was in another machine before, and nothing was done for this one. */
int instance_take_machine(Instance *instance, const char *uuid);

/* Notes a source, once. */
int instance_note(StringList *list, const char *source);

/* Of a file that is not there, all is empty. */
int instance_load(const RootFiles *files, Instance *instance, Error *error);
int instance_save(RootFiles *files, const Instance *instance, Error *error);
