#pragma once
/*
 * The quota of ordinary keys, which are all but the guarded ones. The member that a client asks decides, before it
 * proposes the write. So the log has nothing of it, and members may differ in their quotas and their releases. Pure.
 */
#include "base/error.h"
#include "store/api/guard.h"

#define QUOTA_DEFAULT ((uint64_t)256 << 20)
#define QUOTA_OF_APPLICATION ((size_t)4 << 20)

/* The weight (store/tree/weight.h) of the ordinary keys. */
uint64_t quota_used(const Guard *guard, const Tree *tree);

/* -EDQUOT with `error` unless the ordinary keys may grow by `growth`. A quota of 0 is none. */
int quota_check(const Guard *guard, const Tree *tree, uint64_t quota, uint64_t growth, Error *error);

/* The same for the directory of an application, which is guarded and so has a quota of its own. */
int quota_check_application(const Tree *tree, Slice directory, size_t growth, Error *error);

/* The history keeps the values of its events, so one large key that is overwritten again and again would take a thousand
 * times its size. -EDQUOT with `error` for a large value while the history has too many of them. */
int quota_check_history(const Tree *tree, uint64_t quota, size_t value_length, Error *error);
