#pragma once
/* Finds out whether the disk of some files has failed, by reading them. fleet gives up recent writes on that word. */
#include "base/error.h"

/* Whether that negative errno is one by which a disk or a file system says that it is damaged. */
bool unreadable_may_explain(int r);

/*
 * Reads all that is at and below `path`, until something fails with such an errno. It returns that, with a text in
 * which `path` is called `name`. Otherwise it returns 0 and leaves `error` alone, also if files have vanished.
 */
int unreadable_find(const char *path, const char *name, Error *error);
