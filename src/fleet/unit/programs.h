#pragma once
/* The programs that a machine must have before a unit starts there. Pure. */
#include "units/file/unitfile.h"

enum { UNIT_PROGRAMS_MAX = 16 };

typedef struct UnitPrograms {
        StringList needed;                            /* paths and bare names, each once; further ones are dropped */
        const UnitOption *options[UNIT_PROGRAMS_MAX]; /* the first line of each; borrowed from the file */
        StringList spared; /* those that may be missing: the unit ignores their failure, or may install them */
} UnitPrograms;

void unit_programs_deinit(UnitPrograms *programs);
#define _cleanup_unit_programs_ _cleanup_(unit_programs_deinit)

/* Fills a zeroed `programs`. A path with a specifier is in neither list. -ENOMEM. */
int unit_programs_find(const UnitFile *file, UnitPrograms *programs);

/* The warning about a program that is on no machine, as a heap string. NULL without memory. */
char *unit_program_describe(const char *program);
