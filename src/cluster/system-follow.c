/*
 * Follows directories of this machine's store, each in a thread that waits for the store's next event. So a process
 * that looks at them again and again causes no read while nothing changes.
 */
#include <assert.h>
#include <errno.h>
#include <pthread.h>

#include "base/log.h"
#include "cluster/rules/keys.h"
#include "cluster/system-internal.h"
#include "store/client/store-link.h"

#define PAUSE_AWAY USEC_PER_SEC          /* the store does not run, or has ended the watch */
#define PAUSE_FAILED (60 * USEC_PER_SEC) /* its roles do not allow the request, or `changed` has failed */

/* Its thread owns it, and lives as long as the process. */
struct Followed {
        const char *key;
        KeysChanged changed;
        pthread_mutex_t lock; /* of `keys` */
        const Keys *keys;     /* set only while a watch waits for their next change */
};

static void publish(Followed *followed, const Keys *keys) {
        (void)pthread_mutex_lock(&followed->lock);
        followed->keys = keys;
        (void)pthread_mutex_unlock(&followed->lock);
}

/* Reads the keys, and returns at their next change. The result is the pause before the next read. */
static Usec read_and_wait(Followed *followed, StoreLink *link) {
        StoreRequest request = {.verb = STORE_GET, .key = followed->key, .recursive = true};
        _cleanup_store_reply_ StoreReply reply = {0};
        _cleanup_keys_ Keys keys = {0};
        Error error = ERROR_NONE;
        int r = store_link_ask(link, &request, &reply, &error);

        if (r < 0 && reply.code != STORE_KEY_NOT_FOUND && reply.code != STORE_UNAUTHORIZED)
                return PAUSE_AWAY;
        if (reply.node && system_list_keys(reply.node, &keys) < 0)
                return PAUSE_AWAY;
        if (reply.code == STORE_UNAUTHORIZED || (followed->changed && followed->changed(&keys, &error) < 0)) {
                log_warning("cannot follow %s: %s", followed->key, error.text);
                return PAUSE_FAILED;
        }
        request.verb = STORE_WATCH;
        request.wait_index = reply.index + 1;
        publish(followed, &keys);
        r = store_link_ask(link, &request, NULL, NULL);
        publish(followed, NULL);
        return r < 0 ? PAUSE_AWAY : 0;
}

static void *follow(void *userdata) {
        for (;;) {
                _cleanup_store_link_ StoreLink link = {0};
                const int r = store_link_open(&link, "unix://" SYSTEM_STORE_SOCKET, NULL, NULL);

                system_sleep(NULL, r < 0 ? PAUSE_AWAY : read_and_wait(userdata, &link));
        }
        return NULL;
}

int system_follow(System *system, const char *key, KeysChanged changed, Error *error) {
        _cleanup_free_ Followed *followed = malloc(sizeof(*followed));
        pthread_t thread;
        int r;

        assert(system->followed_count < SYSTEM_FOLLOWED_MAX);
        if (!followed)
                return error_set_errno(error, -ENOMEM, "cannot follow %s", key);
        *followed = (Followed){.key = key, .changed = changed, .lock = PTHREAD_MUTEX_INITIALIZER};
        r = -pthread_create(&thread, NULL, follow, followed);
        if (r < 0)
                return error_set_errno(error, r, "cannot follow %s", key);
        (void)pthread_detach(thread);
        system->followed[system->followed_count++] = take_ptr(followed);
        return 0;
}

static bool copy_keys(const Keys *from, Keys *to) {
        for (size_t i = 0; i < from->paths.length; i++)
                if (string_list_add(&to->paths, from->paths.items[i]) < 0 ||
                    string_list_add(&to->values, from->values.items[i]) < 0) {
                        keys_deinit(to);
                        return false;
                }
        return true;
}

bool system_recall(System *system, const char *key, Keys *ret) {
        bool is_known = false;

        for (size_t i = 0; i < system->followed_count; i++) {
                Followed *followed = system->followed[i];

                if (!str_equals(followed->key, key))
                        continue;
                (void)pthread_mutex_lock(&followed->lock);
                is_known = followed->keys && copy_keys(followed->keys, ret);
                (void)pthread_mutex_unlock(&followed->lock);
        }
        return is_known;
}
