#pragma once
/*
 * Looks at a file system without hanging with it. A call to a network share whose server is gone may never return, so
 * it is made by a thread of its own, and the daemon waits for that only briefly. libuv's few workers would all get stuck.
 *
 * Only the daemon's main thread may use this.
 */
#include <stddef.h>

/* Runs in the thread. It may use nothing but its arguments, since it can outlive everything else. */
typedef void BoundedFunction(const char *path, void *result);

/*
 * Has `function` fill `size` zeroed bytes, and copies them to `ret`. At most one call of a function runs for each path.
 * A result that came too late for its caller serves those of the next seconds, so a slow server is still heard.
 * -EAGAIN: there is no result yet. -ETIMEDOUT: the call hangs. -ENOMEM, or -EBUSY for too many paths.
 */
int bounded_call(BoundedFunction *function, const char *path, void *ret, size_t size);
