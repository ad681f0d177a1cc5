/* The service sleeps on one eventfd, and threads that wait for the store and for fleet write to it. */
#include "monitoring/notify/service/wake.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/eventfd.h>

#include "base/json.h"
#include "client/fleet/client.h"
#include "monitoring/notify/service/notify.h"

#define IDLE_PAUSE (3 * USEC_PER_SEC) /* fleet is away, or another voter sends */
#define PATIENCE (10 * USEC_PER_SEC)

enum { WAIT_SEC = 60 };

/* The pause after a glimpse is so many times its length, which limits the load on a busy cluster. */
enum { GLIMPSE_PAUSES = 20 };

static int wake_fd = -1;
static atomic_bool has_changed, is_sender;
static _Atomic(json_t *) failures; /* a thread owns it while it has taken it out */

int wake_begin(Error *error) {
        wake_fd = eventfd(0, EFD_CLOEXEC);
        return wake_fd < 0 ? error_set_errno(error, -errno, "cannot wait for the store") : 0;
}

void wake_up(void) {
        (void)eventfd_write(wake_fd, 1);
}

void wake_sleep(int64_t seconds) {
        struct pollfd wanted = {.fd = wake_fd, .events = POLLIN};
        eventfd_t count;

        if (poll(&wanted, 1, seconds > 0 ? (int)seconds * 1000 : 0) > 0)
                (void)eventfd_read(wake_fd, &count);
}

void wake_set_sender(bool sends) {
        is_sender = sends;
}

bool wake_has_change(void) {
        return has_changed;
}

json_t *wake_take_change(void) {
        has_changed = false;
        return atomic_exchange(&failures, NULL);
}

static int on_keys(const Keys *keys, Error *error) {
        (void)keys;
        (void)error;
        wake_up();
        return 0;
}

/* Returns fleet's count of changes, or 0 if it does not answer. */
static uint64_t await_change(FleetClient *fleet, uint64_t number) {
        const FleetWait wait = {.since = number, .seconds = WAIT_SEC, .patience = PATIENCE};
        _cleanup_json_answer_ JsonAnswer answer = {0};

        return fleet_client_wait(fleet, &wait, &answer, NULL) < 0 ? 0 : json_amount(answer.json, "number");
}

/* A unit that keeps crashing is "failed" only between its attempts, which a whole look would miss. Returns the next pause. */
static Usec glimpse(FleetClient *fleet) {
        const Usec began = clock_monotonic();
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const json_t *trouble;
        json_t *found;
        size_t i;

        if (fleet_client_get(fleet, "/faering/v1/overview", NULL, fleet->request_timeout, &answer, NULL) < 0)
                return IDLE_PAUSE;
        found = atomic_exchange(&failures, NULL) ?: json_object();
        json_array_foreach (json_object_get(answer.json, "troubles"), i, trouble)
                if (str_equals(json_text(trouble, "condition"), "failed"))
                        (void)json_object_set_new(found, json_text(trouble, "unit"), json_deep_copy(trouble));
        failures = found;
        return min_of((clock_monotonic() - began) * GLIMPSE_PAUSES, IDLE_PAUSE);
}

static void *follow_fleet(void *fleet) {
        for (uint64_t known = 0;;) {
                const uint64_t number = await_change(fleet, known);
                const Usec pause = !is_sender || number == 0 ? IDLE_PAUSE : number != known ? glimpse(fleet) : 0;

                if (number != known && !atomic_exchange(&has_changed, true))
                        wake_up();
                known = number;
                system_sleep(NULL, pause);
        }
        return NULL;
}

int wake_follow(System *system, Error *error) {
        static FleetClient fleet;
        pthread_t thread;
        int r;

        r = fleet_client_open(&fleet, error);
        if (r < 0)
                return r;
        r = -pthread_create(&thread, NULL, follow_fleet, &fleet);
        if (r < 0)
                return error_set_errno(error, r, "cannot follow fleet");
        (void)pthread_detach(thread);
        return system_follow(system, NOTIFY_KEYS, on_keys, error);
}
