#include "host/update/rules/versions.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

/* ---- the cluster's list ---- */

typedef struct FailedKey {
        char text[sizeof(VERSIONS_FAILED_FOLDER "/") + U64_DIGITS];
} FailedKey;

static FailedKey failed_key(uint64_t version) {
        FailedKey key;

        (void)snprintf(key.text, sizeof(key.text), VERSIONS_FAILED_FOLDER "/%" PRIu64, version);
        return key;
}

/* *ret_index is 0 unless the version is listed. */
static int find_failure(System *system, uint64_t version, uint64_t *ret_index, Error *error) {
        _cleanup_buffer_ Buffer value = BUFFER_INIT;
        FailedKey key = failed_key(version);

        *ret_index = 0;
        return system->has_cluster ? system->ops->get_key(system, key.text, &value, ret_index, error) : 0;
}

/* Each failure is reported once, so that a person can lift the bar. */
static int report_failures(System *system, UpdateHistory *history, bool *changed, Error *error) {
        for (size_t i = 0; system->has_cluster && i < history->n_rollbacks; i++) {
                Rollback *rollback = &history->rollbacks[i];
                char text[sizeof(system->name) + sizeof(": ") + UPDATE_HISTORY_TEXT_MAX];
                FailedKey key = failed_key(rollback->version);
                int r;

                if (rollback->outcome != OUTCOME_BAD || rollback->reported)
                        continue;
                (void)snprintf(text, sizeof(text), "%s: %s", system->name, rollback->reason);
                r = system->ops->swap_key(system, key.text, text, 0, error);
                if (r < 0)
                        return r;
                rollback->reported = *changed = true;
        }
        return 0;
}

/* ---- settling ---- */

static int load(System *system, Versions *versions, Error *error) {
        int r = system->ops->read_entries(system, &versions->entries, error);

        return r < 0 ? r : system->ops->read_history(system, &versions->history, error);
}

static int rename_entry(System *system, Entry *entry, Entry to, Error *error) {
        int r = str_equals(entry->name, to.name) ? 0 : system->ops->rename_entry(system, entry, &to, error);

        if (r >= 0)
                *entry = to;
        return r;
}

/* No tries left and none done: the loader passes it over, and it is not a sign of a failure. */
static int hold(System *system, Entry *entry, Error *error) {
        return rename_entry(system, entry, entry_counted(entry->version, 0, 0), error);
}

/* What the names of the entries tell of boots that left no record. Returns whether the history has changed. */
static bool note_boots(System *system, Versions *versions, WallUsec now) {
        UpdateHistory *history = &versions->history;
        bool rebooted = history->rebooted_for && system->ops->read_phase(system) != PHASE_REBOOT, changed = rebooted;

        for (size_t i = 0; i < versions->entries.length; i++) {
                const Entry *entry = &versions->entries.items[i];

                if (entry->version <= system->version || update_history_find(history, entry->version))
                        continue;
                if (entry->left == 0 && entry->done > 0) {
                        update_history_add(history, entry->version, OUTCOME_BAD, "it did not finish booting", now);
                        changed = true;
                } else if (rebooted && history->rebooted_for == entry->version && entry->left > 0) {
                        /* Rebooting again at once would never end. */
                        update_history_add(history, entry->version, OUTCOME_UNTRIED,
                                           "the boot loader chose another entry; see \"bootctl list\"", now);
                }
        }
        if (rebooted)
                history->rebooted_for = 0;
        return changed;
}

static int settle_entry(System *system, UpdateHistory *history, Entry *entry, WallUsec now, Usec retry_time,
                        Error *error) {
        const Rollback *rollback = update_history_find(history, entry->version);
        uint64_t failure;
        int r;

        if (rollback && rollback->outcome == OUTCOME_BAD) /* its name stays as evidence, should the history be lost */
                return entry_is_bootable(entry) ? hold(system, entry, error) : 0;
        if (rollback) {
                /* First the name: spent tries without a record would mean that it is bad. */
                r = hold(system, entry, error);
                if (r < 0 || rollback->outcome != OUTCOME_UNTRIED || (Usec)imaxabs(now - rollback->time) < retry_time)
                        return r;
                update_history_forget(history, entry->version);
                r = system->ops->write_history(system, history, error);
                if (r < 0)
                        return r;
        }
        if (find_failure(system, entry->version, &failure, error) < 0)
                return VERSIONS_NO_STORE;
        if (failure)
                return hold(system, entry, error);
        return entry_is_bootable(entry)
                       ? 0
                       : rename_entry(system, entry, entry_counted(entry->version, ENTRY_TRIES, 0), error);
}

int versions_settle(System *system, WallUsec now, Usec retry_time, Versions *ret, Error *error) {
        bool changed, no_store;
        int r = load(system, ret, error);

        if (r < 0 || entries_on_trial(&ret->entries, system->version))
                return r;
        changed = note_boots(system, ret, now);
        no_store = report_failures(system, &ret->history, &changed, error) < 0;
        if (changed)
                r = system->ops->write_history(system, &ret->history, error);
        for (size_t i = 0; r >= 0 && i < ret->entries.length; i++) {
                Entry *entry = &ret->entries.items[i];

                if (entry->version > system->version && entry->counted)
                        r = settle_entry(system, &ret->history, entry, now, retry_time, error);
                no_store |= r == VERSIONS_NO_STORE;
        }
        return r < 0 ? r : no_store ? VERSIONS_NO_STORE : 0;
}

/* ---- changes ---- */

/* The other slot may only be touched while the running version is certain to boot again. */
static int check_at_rest(System *system, Entries *entries, Error *error) {
        if (!entries_find(entries, system->version))
                return error_set(error, -ENOENT,
                                 "the running version %" PRIu64 " has no entry in /boot/EFI/Linux; only a machine that "
                                 "booted from the image's disk can change its version",
                                 system->version);
        if (entries_on_trial(entries, system->version))
                return error_set(error, -EBUSY,
                                 "version %" PRIu64
                                 " is still on trial; try again when faering-boot-check.service has finished",
                                 system->version);
        if (system->ops->read_phase(system) != PHASE_WAIT)
                return error_set(error, -EBUSY, "the machine is about to reboot; try again afterwards");
        return 0;
}

int versions_admit(System *system, Versions *versions, uint64_t version, bool allowed, Error *error) {
        const Rollback *rollback = update_history_find(&versions->history, version);
        uint64_t failure = 0;
        int r;

        if (rollback && rollback->outcome == OUTCOME_BAD)
                return error_set(error, -EPERM,
                                 "version %" PRIu64
                                 " failed on this machine (%s) and is not installed again; publish a newer one",
                                 version, rollback->reason);
        if (rollback && (rollback->outcome == OUTCOME_ROLLED_BACK || entries_find(&versions->entries, version)))
                return error_set(error, -EPERM,
                                 "version %" PRIu64
                                 " is held back on this machine (%s); \"faering host update --allow %" PRIu64
                                 "\" tries it again",
                                 version, rollback->reason, version);
        r = allowed ? 0 : find_failure(system, version, &failure, error);
        if (r < 0)
                return error_prefix(error, r,
                                    "cannot find out whether version %" PRIu64
                                    " failed on another machine (--allow %" PRIu64 " installs it anyway)",
                                    version, version);
        if (failure)
                return error_set(error, -EPERM,
                                 "version %" PRIu64 " failed on another machine; \"faering host status\" says why, and "
                                 "\"faering host update --allow %" PRIu64 "\" lets the others try it",
                                 version, version);
        if (entries_find(&versions->entries, version))
                return VERSIONS_INSTALLED;
        r = check_at_rest(system, &versions->entries, error);
        if (r >= 0 && entries_next(&versions->entries, 0) < system->version)
                return error_set(error, -EBUSY, "a rollback waits for its reboot; try again afterwards");
        return r;
}

int versions_conclude(System *system, Verdict verdict, const char *reason, WallUsec now, Error *error) {
        Versions versions;
        Entry *own;
        int r = load(system, &versions, error);

        if (r < 0)
                return r;
        if (verdict == VERDICT_GOOD)
                update_history_forget(&versions.history, system->version);
        else
                update_history_add(&versions.history, system->version,
                                   verdict == VERDICT_BAD ? OUTCOME_BAD : OUTCOME_UNTRIED, reason, now);
        r = system->ops->write_history(system, &versions.history, error);
        own = entries_find(&versions.entries, system->version);
        if (r < 0 || verdict == VERDICT_GOOD || !own)
                return r;
        return rename_entry(system, own, entry_counted(own->version, 0, own->done), error);
}

int versions_roll_back(System *system, WallUsec now, uint64_t *ret_version, Error *error) {
        Versions versions;
        uint64_t earlier;
        int r = load(system, &versions, error);

        if (r >= 0)
                r = check_at_rest(system, &versions.entries, error);
        if (r < 0)
                return r;
        earlier = entries_next(&versions.entries, system->version);
        if (earlier == 0 || earlier > system->version)
                return error_set(
                        error, -ENOENT,
                        "the disk has no version before %" PRIu64
                        ": the other slot is empty or holds a later one. Publish the earlier image under a new number",
                        system->version);
        update_history_add(&versions.history, system->version, OUTCOME_ROLLED_BACK, "a rollback was ordered", now);
        r = system->ops->write_history(system, &versions.history, error);
        if (r >= 0)
                r = hold(system, entries_find(&versions.entries, system->version), error);
        if (r >= 0)
                *ret_version = earlier;
        return r;
}

int versions_allow(System *system, uint64_t version, Error *error) {
        FailedKey key = failed_key(version);
        const Rollback *rollback;
        Versions versions;
        uint64_t failure;
        int r = load(system, &versions, error);

        if (r < 0)
                return r;
        rollback = update_history_find(&versions.history, version);
        if (rollback && rollback->outcome != OUTCOME_BAD) {
                Entry *entry = entries_find(&versions.entries, version);

                r = check_at_rest(system, &versions.entries, error);
                if (r >= 0 && entry)
                        r = rename_entry(system, entry,
                                         version > system->version ? entry_counted(version, 0, 0) : entry_good(version),
                                         error);
                update_history_forget(&versions.history, version);
                if (r >= 0)
                        r = system->ops->write_history(system, &versions.history, error);
                if (r < 0)
                        return r;
        }
        r = find_failure(system, version, &failure, error);
        if (r >= 0 && failure)
                r = system->ops->swap_key(system, key.text, NULL, failure, error);
        return r < 0 ? VERSIONS_NO_STORE : 0;
}
