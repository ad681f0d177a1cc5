#pragma once
/* Recognizes the data folder of a database by its files. */
#include <limits.h>

typedef struct DatabaseFinding {
        const char *name;                   /* as app/model/databases.c has it; NULL: there is none */
        char below[2 * (NAME_MAX + 1) + 1]; /* "", or such as "/17/main" */
} DatabaseFinding;

/* Looks at the folder and two levels below it. Errors are those of bounded_call(). */
int database_look(const char *path, DatabaseFinding *ret);
