#include "host/update/rules/history.h"

#include <errno.h>
#include <stdio.h>

#include "base/json.h"

const char *const outcome_names[OUTCOMES] = {"bad", "untried", "rolled-back"};

static bool copy_text(const char *text, char to[static UPDATE_HISTORY_TEXT_MAX]) {
        return text && snprintf(to, UPDATE_HISTORY_TEXT_MAX, "%s", text) < UPDATE_HISTORY_TEXT_MAX;
}

static bool read_rollback(json_t *json, Rollback *rollback) {
        const char *outcome, *reason;
        json_int_t version, time;
        int reported;

        if (json_unpack(json, "{s:I,s:s,s:s,s:I,s:b}", "version", &version, "outcome", &outcome, "reason", &reason,
                        "time", &time, "reported", &reported) < 0 ||
            version <= 0 || time < 0)
                return false;
        *rollback = (Rollback){.version = (uint64_t)version, .time = time, .reported = reported};
        while (rollback->outcome < OUTCOMES && !str_equals(outcome, outcome_names[rollback->outcome]))
                rollback->outcome++;
        return rollback->outcome < OUTCOMES && copy_text(reason, rollback->reason);
}

static bool read_history(json_t *json, UpdateHistory *history) {
        Baseline *baseline = &history->baseline;
        json_t *versions, *daemons, *peers;
        json_int_t rebooted_for;
        int votes;

        if (json_unpack(json, "{s:o,s:o,s:o,s:b,s:I}", "versions", &versions, "daemons", &daemons, "peers", &peers,
                        "votes", &votes, "rebootedFor", &rebooted_for) < 0 ||
            !json_is_array(versions) || rebooted_for < 0)
                return false;
        history->rebooted_for = (uint64_t)rebooted_for;
        history->n_rollbacks = json_array_size(versions);
        baseline->votes = votes;
        baseline->n_peers = json_array_size(peers);
        if (history->n_rollbacks > UPDATE_HISTORY_ROLLBACKS_MAX || baseline->n_peers > UPDATE_HISTORY_PEERS_MAX)
                return false;
        for (size_t i = 0; i < history->n_rollbacks; i++)
                if (!read_rollback(json_array_get(versions, i), &history->rollbacks[i]))
                        return false;
        for (size_t i = 0; i < baseline->n_peers; i++)
                if (!copy_text(json_string_value(json_array_get(peers, i)), baseline->peers[i]))
                        return false;
        for (size_t i = 0; i < DAEMONS; i++) {
                const json_t *up = json_object_get(daemons, daemon_units[i]);

                baseline->daemons[i] = !up ? DAEMON_OFF : json_is_true(up) ? DAEMON_UP : DAEMON_FAILING;
        }
        return true;
}

int update_history_parse(Slice text, UpdateHistory *ret, Error *error) {
        json_auto_t *json = json_loadb(text.data, text.length, 0, NULL);
        json_int_t format = json_int(json, "format");
        UpdateHistory history = {0};

        if (format > 1)
                return error_set(error, -EPROTONOSUPPORT,
                                 "it has format %lld, and this version reads format 1; boot the version that wrote it, "
                                 "or remove it",
                                 (long long)format);
        if (format != 1 || !read_history(json, &history))
                return error_set(error, -EBADMSG,
                                 "it is damaged; if you remove it, the machine forgets which versions failed");
        *ret = history;
        return 0;
}

json_t *update_history_to_json(const UpdateHistory *history) {
        json_auto_t *versions = json_array(), *daemons = json_object(), *peers = json_array();
        const Baseline *baseline = &history->baseline;
        int failed = 0;

        for (size_t i = 0; i < history->n_rollbacks; i++) {
                const Rollback *rollback = &history->rollbacks[i];

                failed |= json_array_append_new(
                        versions, json_pack("{s:I,s:s,s:s,s:I,s:b}", "version", (json_int_t)rollback->version,
                                            "outcome", outcome_names[rollback->outcome], "reason", rollback->reason,
                                            "time", (json_int_t)rollback->time, "reported", rollback->reported));
        }
        for (size_t i = 0; i < DAEMONS; i++)
                if (baseline->daemons[i] == DAEMON_UP || baseline->daemons[i] == DAEMON_FAILING)
                        failed |= json_object_set_new(daemons, daemon_units[i],
                                                      json_boolean(baseline->daemons[i] == DAEMON_UP));
        for (size_t i = 0; i < baseline->n_peers; i++)
                failed |= json_array_append_new(peers, json_string(baseline->peers[i]));
        if (failed)
                return NULL;
        return json_pack("{s:i,s:O,s:O,s:O,s:b,s:I}", "format", 1, "versions", versions, "daemons", daemons, "peers",
                         peers, "votes", baseline->votes, "rebootedFor", (json_int_t)history->rebooted_for);
}

Rollback *update_history_find(UpdateHistory *history, uint64_t version) {
        for (size_t i = 0; i < history->n_rollbacks; i++)
                if (history->rollbacks[i].version == version)
                        return &history->rollbacks[i];
        return NULL;
}

void update_history_add(UpdateHistory *history, uint64_t version, Outcome outcome, const char *reason, WallUsec now) {
        Rollback *rollback = update_history_find(history, version);

        if (!rollback && history->n_rollbacks < UPDATE_HISTORY_ROLLBACKS_MAX)
                rollback = &history->rollbacks[history->n_rollbacks++];
        if (!rollback) {
                rollback = history->rollbacks;
                for (size_t i = 1; i < history->n_rollbacks; i++)
                        if (history->rollbacks[i].version < rollback->version)
                                rollback = &history->rollbacks[i];
        }
        *rollback = (Rollback){.version = version, .outcome = outcome, .time = now};
        (void)copy_text(reason, rollback->reason);
}

void update_history_forget(UpdateHistory *history, uint64_t version) {
        Rollback *rollback = update_history_find(history, version);

        if (rollback)
                *rollback = history->rollbacks[--history->n_rollbacks];
}
