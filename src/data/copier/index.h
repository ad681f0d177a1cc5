#pragma once
/* A set of 64-bit numbers: the digests of the files that a copy is known to have, or inodes. */
#include "base/cleanup.h"
#include "base/error.h"

typedef struct Index {
        uint64_t *items;
        size_t length, capacity;
} Index;

void index_deinit(Index *index);

/* -ENOMEM. */
int index_add(Index *index, uint64_t item);
void index_sort(Index *index);

/* For a sorted one. */
bool index_has(const Index *index, uint64_t item);

/* Their failures do no harm: without an index, or with an older one, more files are compared. An empty `id` has none. */
void index_load(const char *shelf, const char *id, Index *ret);
bool index_save(const char *shelf, const char *id, const Index *index);
void index_remove(const char *shelf, const char *id);
