/* Keeps a record of each call. One whose thread still runs is never freed, so a thread that returns late finds it. */
#include "fleet/disk/bounded-call.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>

#include "base/clock.h"
#include "base/str.h"

enum { CALLS_MAX = 1024 };

#define PATIENCE (250 * USEC_PER_MSEC) /* for a call that has just begun */
#define HANGS_AFTER (5 * USEC_PER_SEC)
#define RESULT_LASTS (10 * USEC_PER_SEC)

typedef struct Call {
        BoundedFunction *function;
        char *path;
        void *filling; /* the thread's while it runs */
        void *result;
        pthread_t thread;
        bool runs;
        Usec begun;    /* of the latest thread */
        Usec valid_to; /* of `result` */
} Call;

static Call *calls[CALLS_MAX];
static size_t n_calls;
static Usec impatient_until; /* many paths may lie on one server, and the waits for them must not add up */

static void call_free(Call *call) {
        free(call->path);
        free(call->filling);
        free(call->result);
        free(call);
}

static void *run(void *userdata) {
        const Call *call = userdata;

        call->function(call->path, call->filling);
        return NULL;
}

/* Takes the result if the thread ends by `until`. */
static void collect(Call *call, Usec until) {
        const struct timespec deadline = {(time_t)(until / USEC_PER_SEC), (long)(until % USEC_PER_SEC * 1000)};
        void *filled = call->filling;

        if (!call->runs || pthread_clockjoin_np(call->thread, NULL, CLOCK_MONOTONIC, &deadline) != 0)
                return;
        call->runs = false;
        call->filling = call->result;
        call->result = filled;
        call->valid_to = call->begun + RESULT_LASTS;
}

/* Also forgets the calls that nobody repeats. */
static Call *find(BoundedFunction *function, const char *path, Usec now) {
        Call *found = NULL;

        for (size_t i = n_calls; i-- > 0;) {
                Call *call = calls[i];

                collect(call, 0);
                if (call->function == function && str_equals(call->path, path)) {
                        found = call;
                } else if (!call->runs && now > call->valid_to) {
                        calls[i] = calls[--n_calls];
                        call_free(call);
                }
        }
        return found;
}

static Call *add(BoundedFunction *function, const char *path, size_t size) {
        Call *call = calloc(1, sizeof(*call));

        if (!call)
                return NULL;
        *call = (Call){.function = function, .path = strdup(path), .filling = malloc(size), .result = malloc(size)};
        if (!call->path || !call->filling || !call->result) {
                call_free(call);
                return NULL;
        }
        calls[n_calls++] = call;
        return call;
}

/* Signals are for the main thread. */
static int begin(Call *call, size_t size, Usec now) {
        sigset_t all, before;

        memset(call->filling, 0, size);
        call->begun = now;
        (void)sigfillset(&all);
        (void)pthread_sigmask(SIG_SETMASK, &all, &before);
        call->runs = pthread_create(&call->thread, NULL, run, call) == 0;
        (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
        return call->runs ? 0 : -ENOMEM;
}

int bounded_call(BoundedFunction *function, const char *path, void *ret, size_t size) {
        const Usec now = clock_monotonic();
        Call *call = find(function, path, now);

        if (!call && n_calls == CALLS_MAX)
                return -EBUSY;
        if (!call)
                call = add(function, path, size);
        if (!call)
                return -ENOMEM;
        if (!call->runs) {
                const bool waits = now >= impatient_until;

                if (begin(call, size, now) < 0)
                        return -ENOMEM;
                collect(call, waits ? now + PATIENCE : 0);
                if (!call->runs) { /* its server is quick, so a slow answer next time is news */
                        call->valid_to = 0;
                        memcpy(ret, call->result, size);
                        return 0;
                }
                if (waits)
                        impatient_until = now + USEC_PER_SEC;
        }
        if (call->runs && now >= call->begun + HANGS_AFTER)
                return -ETIMEDOUT;
        if (now > call->valid_to)
                return -EAGAIN;
        memcpy(ret, call->result, size);
        return 0;
}
