#pragma once
/* Reads a database of Go's library bbolt, in which dockerd stores its networks. Pure. */
#include "base/str.h"

/* Both slices point into the file. A result below zero ends the walk. */
typedef int (*BoltVisitor)(void *userdata, Slice key, Slice value);

/* Visits the keys of all buckets as the last transaction has left them. -EBADMSG: the file is damaged, or is no such database.
 * Some keys may have been visited by then. */
int bolt_walk(Slice file, BoltVisitor visit, void *userdata);
