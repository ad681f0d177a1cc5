#pragma once
/*
 * The record of steps of one source (config/record.h) as a file below RECORD_FOLDER. It is written before the first change,
 * and a line is appended for each step that is done, here and by the late script. The caller holds the lock for each change.
 */
#include "host/boot/config/plan.h"
#include "host/boot/instance.h"

typedef struct StepsFile {
        char id[17]; /* of the source: the file's name; "": no file is kept */
        bool found;  /* `before` is the record of earlier boots of this instance */
        StepRecord before;
        bool in_use;      /* this run has a file */
        bool late_beside; /* this run's late script has a unit of its own */
        Buffer unwritten; /* lines of steps that are done */
} StepsFile;

void steps_file_deinit(StepsFile *steps);

/* A file that `instance` does not vouch for is not read: it is of another instance, or the user wants everything done again. */
int steps_file_load(const RootFiles *files, const Instance *instance, const char *source, StepsFile *steps,
                    Error *error);

/* Whether the late script of another source waits or runs. */
bool steps_file_is_late_busy(const RootFiles *files, const StepsFile *steps);

/* Writes the record that a run starts with. A source without such steps gets no file. */
int steps_file_begin(RootFiles *files, StepsFile *steps, const StepRecord *record, Error *error);

/* Takes the outcome of each step. What cannot be written now is tried again by steps_file_note_end(). */
void steps_file_note(RootFiles *files, StepsFile *steps, const Step *step, int outcome);

/* Notes that the run has come to its commands. */
int steps_file_note_end(const RootFiles *files, StepsFile *steps, Error *error);

void steps_file_remove(const RootFiles *files, const char *source);
