#pragma once
/*
 * The projects that this program's release ships: each is a folder NAME in share/faering/examples, with its edition's number
 * in the file NAME.edition beside it. They are read once, and the process keeps them.
 */
#include "app/model/edition.h"

/* Reads them now, for a process that is about to lose sight of the machine's files. A failure is kept for the next function. */
void installed_editions_load(void);

/* *ret is borrowed. Errors come with `error`. -ENOENT: there is none of that name, and `error` lists the names. */
int installed_edition(const char *name, const Edition **ret, Error *error);
