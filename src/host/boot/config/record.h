#pragma once
/*
 * The record of the steps that are done once for each instance (docs/formats/boot-steps.md), as a plan reads and writes
 * it. A step's name is its section, a blank, and what it changes. A section is open while one of its steps is still to do,
 * and a later boot looks only at open sections: it carries out those of their steps that are not done. Pure.
 */
#include "base/buffer.h"
#include "base/error.h"
#include "base/map.h"

#define RECORD_EVERYTHING "* missing parts" /* while this is to do, every section is open */
#define RECORD_VENDOR_DATA "vendor-data used"
#define RECORD_ENDED "run ended"

/* A set of names, each with a number. Zeroed is empty. */
typedef struct Names {
        StringList list; /* in the order in which they came */
        Map numbers;
} Names;

void names_deinit(Names *names);

/* Adds the name, and returns how often that has happened now. -ENOMEM. */
int names_add(Names *names, Slice name);
bool names_contain(const Names *names, const char *name);

typedef struct StepRecord {
        Names todo, done;
        Names open; /* sections; record_parse() finds them */
} StepRecord;

void record_deinit(StepRecord *record);
#define _cleanup_record_ _cleanup_(record_deinit)

/* Reads into a zeroed record. -EINVAL: the text is no record; -EPROTONOSUPPORT: a later version wrote it; -ENOMEM. */
int record_parse(Slice text, StepRecord *record, Error *error);
int record_format(const StepRecord *record, Buffer *to);

/* The line that is appended to the record when a step is done. */
int record_format_done(const char *name, Buffer *to);

bool record_is_open(const StepRecord *record, const char *section);
