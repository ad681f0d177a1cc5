#include "host/update/rules/lock.h"

#include <ctype.h>
#include <errno.h>

#include "base/shell-word.h"
#include "host/update/rules/semaphore.h"

#define VOTERS_KEY LOCK_FOLDER "/voters/semaphore"

enum { SWAPS_MAX = 8 };

/* The group's name is escaped as in the query of a URL. */
static char *group_key(const char *group) {
        _cleanup_buffer_ Buffer key = BUFFER_INIT;

        (void)buffer_append_string(&key, *group ? LOCK_FOLDER "/groups/" : LOCK_FOLDER);
        for (const char *at = group; *at; at++)
                if (isalnum((unsigned char)*at) || strchr("-_.~ ", *at))
                        (void)buffer_append_byte(&key, *at == ' ' ? '+' : *at);
                else
                        (void)buffer_printf(&key, "%%%02X", (unsigned char)*at);
        (void)buffer_append_string(&key, "/semaphore");
        return buffer_steal_string(&key, NULL);
}

static int explain_full(const json_t *semaphore, const char *key, Error *error) {
        const char *holder = semaphore_holder(semaphore, 0);

        if (!holder)
                return error_set(error, LOCK_BUSY, "%s admits no machine; raise its \"max\" and \"semaphore\"", key);
        holder = semaphore_name(semaphore, holder);
        return error_set(error, LOCK_BUSY,
                         "%s holds the reboot lock; if that machine is gone, run \"faering host unlock %s\"", holder,
                         shell_word(holder).text);
}

/* `key`: NULL when there was no memory for it. */
static int change(System *system, const char *key, const char *id, bool take, Error *error) {
        if (!key)
                return error_set_errno(error, -ENOMEM, "cannot change the reboot lock");
        for (int i = 0; i < SWAPS_MAX; i++) {
                _cleanup_buffer_ Buffer before = BUFFER_INIT;
                _cleanup_free_ char *after = NULL;
                json_auto_t *semaphore = NULL;
                uint64_t index;
                int r = system->ops->get_key(system, key, &before, &index, error);

                if (r < 0)
                        return r;
                semaphore = semaphore_parse(buffer_slice(&before));
                if (!semaphore)
                        return error_set(error, -EBADMSG,
                                         "the key %s is not a semaphore; remove it while no machine reboots", key);
                r = take ? semaphore_take(semaphore, id, system->name) : semaphore_release(semaphore, id);
                if (r == SEMAPHORE_UNCHANGED)
                        return 0;
                if (r == SEMAPHORE_FULL)
                        return explain_full(semaphore, key, error);
                if (r < 0 || !(after = json_dumps(semaphore, JSON_COMPACT)))
                        return error_set_errno(error, -ENOMEM, "cannot change %s", key);
                r = system->ops->swap_key(system, key, after, index, error);
                if (r != SYSTEM_KEY_CHANGED)
                        return r;
        }
        return error_set(error, -EAGAIN, "other machines keep changing %s; try again", key);
}

static int check_majority(System *system, Voters *voters, Error *error) {
        int r = system->ops->count_voters(system, voters, error);

        if (r >= 0 && *voters->lone_mirror)
                return error_set(error, LOCK_NO_MAJORITY,
                                 "the mirror of volume %s is alone on this machine; \"faering status\" says why",
                                 voters->lone_mirror);
        /* A single voter could never reboot otherwise. */
        if (r < 0 || !voters->votes || voters->count == 1 || voters->others_healthy > voters->count / 2)
                return r;
        return error_set(error, LOCK_NO_MAJORITY,
                         "without this machine only %zu of %zu voters would be left, which is not a majority; %s",
                         voters->others_healthy, voters->count,
                         voters->count == 2 ? "add a third member, or reboot by hand"
                                            : "\"faering status\" shows which are missing");
}

int lock_take(System *system, const char *group, Error *error) {
        _cleanup_free_ char *key = group_key(group);
        Voters voters;
        int r = check_majority(system, &voters, error); /* so as not to keep others waiting in vain */

        if (r == 0)
                r = change(system, key, system->id, true, error);
        if (r != 0 || !voters.votes)
                return r;
        r = change(system, VOTERS_KEY, system->id, true, error);
        return r != 0 ? r : check_majority(system, &voters, error); /* only a count under the lock is binding */
}

int lock_release(System *system, const char *group, Error *error) {
        _cleanup_free_ char *key = group_key(group);
        int r = lock_remove_holder(system, VOTERS_KEY, system->id, error);

        return r < 0 ? r : lock_remove_holder(system, key, system->id, error);
}

int lock_remove_holder(System *system, const char *key, const char *id, Error *error) {
        return change(system, key, id, false, error);
}
