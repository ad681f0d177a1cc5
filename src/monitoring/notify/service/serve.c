/*
 * The service on each voter. The one that holds the sender's key looks at the cluster as "faering status" does: after a
 * change, when a ledger wants it, and once a minute for what becomes overdue by itself. All of them watch their own majority.
 *
 * fleet starts no unit on a machine that boots without a majority. So faering-notify-boot.service runs this with
 * --until-majority, and a lock on the directory keeps the two apart.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

#include "base/json.h"
#include "client/context/context.h"
#include "cluster/rules/self.h"
#include "monitoring/notify/select-problems.h"
#include "monitoring/notify/service/receiver.h"
#include "monitoring/notify/service/wake.h"
#include "monitoring/status/facts.h"
#include "monitoring/status/model/fact.h"
#include "monitoring/status/report.h"
#include "os/file.h"
#include "os/libcurl.h"

enum {
        LEASE_SEC = 30,
        RENEW_SEC = 10,
        ROUND_SEC = RENEW_SEC + 1, /* the sender's renewal wakes the other voters before that */
        AWAY_SEC = 2,              /* between two rounds without a majority */
        LOOK_SEC = 60,
        CHANGE_SEC = 3, /* a busy cluster changes all the time, and each look asks all machines */
        BLIND_SEC = 30, /* a sender whose fleet is away for so long lets another voter try */
        YIELD_SEC = 5,  /* a voter that has done so leaves a vacancy to the others for this long */
        SHY_SEC = 3600, /* and for this long it does that */
};

/* Times are in seconds of the monotonic clock, and 0 means never. */
typedef struct Server {
        const Ui *ui;
        NotifyStore store;
        Receiver *receivers;
        bool until_majority;
        char id[MACHINE_ID_MAX], name[HOST_TEXT_MAX], cluster[MACHINE_NAME_MAX + 1];
        int64_t started;
        int64_t majority_since, majority_seen;
        int64_t renewed; /* 0: this voter is not the sender */
        int64_t last_look, next_look;
        int64_t next_probe; /* a look before this time does not ask each machine */
        json_t *probed;     /* the facts of the last look that did */
        bool has_glimpsed;  /* the last look had failures that may have ended already */
        int64_t blind_since, yielded, vacant_since;
} Server;

static void server_deinit(Server *server) {
        while (server->receivers)
                server->receivers = receiver_free(server->receivers);
        notify_store_deinit(&server->store);
        json_decref(server->probed);
}

static int64_t uptime(void) {
        return (int64_t)(clock_monotonic() / USEC_PER_SEC) + 1;
}

static NotifyLook make_look(const Server *server, const json_t *selection, int64_t watched) {
        const int64_t now = notify_now();

        return (NotifyLook){.selection = selection,
                            .now = now,
                            .watched = now - (uptime() - watched),
                            .cluster = server->cluster,
                            .machine = server->name};
}

/* ---- the sender's key ---- */

/* Takes or renews the key. -EEXIST: this voter is not the sender. */
static int hold_key(Server *server, Error *error) {
        const json_t *sender = json_object_get(server->store.records, "sender");
        json_auto_t *own =
                json_pack("{s:s, s:s, s:i}", "id", server->id, "machine", server->name, "reads", NOTIFY_FORMAT);
        const int64_t now = uptime();
        int r;

        server->vacant_since = sender ? 0 : server->vacant_since ?: now;
        if (!server->receivers)
                return -EEXIST;
        /* A voter with an earlier release would leave the receivers that it does not know without their messages. */
        if (sender && !str_equals(json_text(sender, "id"), server->id) &&
            !notify_records_outdate_sender(server->store.records))
                return -EEXIST;
        if (!sender && server->yielded && now < server->yielded + SHY_SEC && now < server->vacant_since + YIELD_SEC)
                return -EEXIST;
        if (str_equals(json_text(sender, "id"), server->id) && server->renewed && now < server->renewed + RENEW_SEC)
                return 0;
        r = notify_store_swap(&server->store, NOTIFY_SENDER, own, LEASE_SEC, error);
        if (r < 0)
                return r;
        if (!server->renewed)
                ui_complain(server->ui, "%s sends the cluster's messages", server->name);
        server->renewed = now;
        return 0;
}

/* Another voter may see more, or have a way out of the network. */
static int yield_if_unfit(Server *server, Error *error) {
        const bool is_blind = server->blind_since && uptime() >= server->blind_since + BLIND_SEC;
        bool is_cut_off = false;

        for (const Receiver *receiver = server->receivers; receiver; receiver = receiver->next) {
                if (receiver->cluster_post || receiver->test_post)
                        return 0;
                is_cut_off |= receiver->unreached >= NOTIFY_FAILURES_MANY;
        }
        if (!is_blind && !is_cut_off)
                return 0;
        ui_complain(server->ui, "%s lets another voter send: %s", server->name,
                    is_blind ? "its fleet does not know the cluster's state" : "it cannot reach a receiver");
        for (Receiver *receiver = server->receivers; receiver; receiver = receiver->next)
                receiver->unreached = 0;
        server->yielded = uptime();
        server->blind_since = 0;
        return system_clear(server->store.system, STORE_HERE, NOTIFY_SENDER, error) ?: -EEXIST;
}

/* ---- the sender's work ---- */

/* Whether the report has a problem that only the machines' own answers have shown. */
static bool owes_to_probes(json_t *facts, const json_t *report) {
        json_auto_t *fewer = json_copy(facts), *other = NULL;

        facts_replace_probes(fewer, NULL);
        other = fewer ? report_make(fewer) : NULL;
        return json_array_size(json_object_get(other, "problems")) <
               json_array_size(json_object_get(report, "problems"));
}

/* Probes take seconds. So they come once a minute, and with each look for as long as they find something. */
static int see_cluster(Server *server, json_t **ret, Error *error) {
        json_auto_t *host = json_pack("{s:{s:b, s:b}}", "fleet", "answers", true, "wanted", true);
        json_auto_t *failures = wake_take_change(), *facts = NULL, *report = NULL;
        const int64_t began = uptime();
        const FactsProbes probes = began >= server->next_probe ? FACTS_ALL : 0;
        const int r = host ? facts_gather(host, probes, &facts, error) : -ENOMEM;
        const char *unit;
        json_t *trouble;

        if (r < 0)
                return r;
        server->last_look = uptime();
        server->has_glimpsed = json_object_size(failures) > 0;
        json_object_foreach (failures, unit, trouble)
                (void)json_array_append(json_object_get(json_object_get(facts, "fleet"), "troubles"), trouble);
        report = report_make(facts);
        if (probes && !owes_to_probes(facts, report))
                server->next_probe = began + LOOK_SEC;
        server->blind_since = json_flag(report, "unitsCurrent") ? 0 : server->blind_since ?: uptime();
        if (probes) {
                json_decref(server->probed);
                server->probed = json_incref(facts);
        } else { /* what a machine has not answered stays unknown until it is asked again */
                facts_replace_probes(facts, server->probed);
        }
        *ret = report ? notify_select_cluster_problems(facts, report, server->name) : NULL;
        return *ret ? 0 : -ENOMEM;
}

/* A call says that this voter has a majority, sees the cluster, and would get a message through. */
static int serve_heartbeats(Server *server, int64_t *next, Error *error) {
        NotifyStore *store = &server->store;

        for (Receiver *receiver = server->receivers; receiver; receiver = receiver->next) {
                int r;

                if (!notify_is_heartbeat(receiver->record))
                        continue;
                r = notify_store_read(store, READ_QUORUM, error); /* the look has changed the ledgers */
                if (r < 0)
                        return r;
                r = receiver_serve_heartbeat(receiver, store, make_look(server, NULL, 0),
                                             !server->blind_since && notify_records_can_deliver(store->records), next,
                                             error);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int look_at_cluster(Server *server, Error *error) {
        json_auto_t *selection = NULL;
        const char *id;
        json_t *ledger;
        int64_t next;
        int r = see_cluster(server, &selection, error);

        if (r < 0)
                return r;
        /* Machines that are off make a look take seconds, in which the key may have gone to another voter. */
        r = notify_store_read(&server->store, READ_QUORUM, error) ?: hold_key(server, error);
        if (r < 0)
                return r;
        if (receivers_update(&server->receivers, server->ui, server->store.records) < 0)
                return -ENOMEM;
        next = notify_now() + (server->has_glimpsed ? CHANGE_SEC : server->blind_since ? RENEW_SEC : LOOK_SEC);
        for (Receiver *receiver = server->receivers; receiver; receiver = receiver->next) {
                if (notify_is_heartbeat(receiver->record))
                        continue;
                r = receiver_serve_cluster(receiver, &server->store,
                                           make_look(server, selection, server->majority_since), &next, error);
                if (r < 0)
                        return r;
        }
        r = serve_heartbeats(server, &next, error);
        if (r < 0)
                return r;
        server->next_look = uptime() + min_of(next - notify_now(), (int64_t)LOOK_SEC);
        if (server->next_probe > uptime())
                server->next_look = min_of(server->next_look, server->next_probe);
        json_object_foreach (json_object_get(server->store.records, "ledgers"), id, ledger)
                if (notify_records_is_orphan(server->store.records, id))
                        (void)system_clear(server->store.system, STORE_HERE, key_in(NOTIFY_LEDGERS, id).text, NULL);
        return 0;
}

/* -EEXIST: this voter is not the sender, or not any more. */
static int act_as_sender(Server *server, Error *error) {
        int r = hold_key(server, error);
        bool must_look;

        if (r < 0)
                return r;
        if (wake_has_change())
                server->next_look = min_of(server->next_look, server->last_look + CHANGE_SEC);
        must_look = uptime() >= server->next_look;
        for (Receiver *receiver = server->receivers; receiver; receiver = receiver->next) {
                r = receiver_serve_tests(receiver, &server->store, make_look(server, NULL, 0), error);
                if (r < 0)
                        return r;
                must_look |= receiver->has_tested || post_outcome(receiver->cluster_post);
        }
        return must_look ? look_at_cluster(server, error) ?: yield_if_unfit(server, error) : 0;
}

/* ---- each voter's work ---- */

/* An error says why this voter cannot work with a majority. It then still learns the receivers from its own store. */
static int work_with_store(Server *server, Error *error) {
        NotifyStore *store = &server->store;
        int r = system_leader(store->system, STORE_HERE) == 0
                        ? error_set(error, -EREMOTEIO, "its store knows no leader")
                        : notify_store_read(store, READ_QUORUM, error);
        int has_new;

        if (r < 0)
                (void)notify_store_read(store, READ_LOCAL, error);
        has_new = receivers_update(&server->receivers, server->ui, store->records);
        if (r < 0 || has_new < 0)
                return r ?: has_new;
        if (has_new) {
                server->next_look = 0;
                receivers_sweep_files(store->records);
        }
        /* An election is no reason to begin all waiting again, but a long outage is. */
        if (!server->majority_seen || uptime() > server->majority_seen + LOOK_SEC)
                server->majority_since = uptime();
        server->majority_seen = uptime();
        return server->until_majority ? -EEXIST : act_as_sender(server, error);
}

/* Returns whether a message is under way. *pause is lowered to what the ledgers want. */
static bool watch_majority(Server *server, const char *why, int64_t *pause) {
        const bool is_explained = why && server->receivers && facts_is_own_illness_known();
        json_auto_t *selection =
                is_explained ? notify_select_ill_voter_problems() : notify_select_voter_problems(server->name, why);
        const NotifyLook look = make_look(server, selection, server->started);
        int64_t next = look.now + *pause;
        bool is_sending = false;

        for (Receiver *receiver = server->receivers; receiver; receiver = receiver->next) {
                if (!selection || receiver_serve_own(receiver, look, &next) < 0)
                        ui_complain(server->ui, "out of memory");
                is_sending |= receiver->own_post != NULL;
        }
        *pause = next - look.now;
        return is_sending;
}

/* Also learns the names. A cluster that was set up by hand has no roles, and each machine with secrets counts as a voter. */
static bool is_voter(Server *server) {
        _cleanup_self_ Self self = {0};
        char full[HOST_TEXT_MAX];

        if (self_read(server->store.system, &self, NULL) < 0) {
                (void)system_host_name(server->store.system, server->name, full);
                return true;
        }
        TEXT_COPY(server->name, self.own.name);
        TEXT_COPY(server->cluster, self.cluster);
        return self.own.role != MACHINE_WORKER;
}

static void run(Server *server) {
        for (bool had_majority = true;;) {
                Error error = {"out of memory"};
                const int r = is_voter(server) ? work_with_store(server, &error) : -EEXIST;
                const bool has_majority = r >= 0 || r == -EEXIST;
                int64_t pause = !has_majority || (server->receivers && server->vacant_since) ? AWAY_SEC : ROUND_SEC;

                wake_set_sender(r >= 0);
                if (r < 0)
                        server->renewed = server->next_look = 0;
                else
                        pause = min_of(server->renewed + RENEW_SEC, server->next_look) - uptime();
                if (had_majority && !has_majority)
                        ui_complain(server->ui, "%s waits for a majority: %s", server->name, error.text);
                had_majority = has_majority;
                if (!watch_majority(server, has_majority ? NULL : error.text, &pause) && has_majority &&
                    server->until_majority)
                        return;
                wake_sleep(pause);
        }
}

static int serve(Server *server, Error *error) {
        _cleanup_close_ int lock = -1;
        Context *context;
        int r = context_selected(&context, error);

        if (r < 0 || context)
                return r < 0 ? r
                             : error_set(error, -EINVAL,
                                         "serve takes no context: " NOTIFY_UNIT " runs it on each voter");
        server->store.system = system_new(&(SystemConfig){0});
        if (!server->store.system)
                return -ENOMEM;
        r = self_read_id(server->store.system, server->id, error) ?: file_make_folder(NOTIFY_DIRECTORY, 0700, error);
        if (r < 0)
                return r;
        lock = open(NOTIFY_DIRECTORY, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (lock < 0 || flock(lock, server->until_majority ? LOCK_EX | LOCK_NB : LOCK_EX) < 0)
                return errno == EWOULDBLOCK ? 0 : error_set_errno(error, -errno, "cannot lock " NOTIFY_DIRECTORY);
        r = libcurl_load(error) ?: wake_begin(error);
        if (r < 0)
                return r;
        r = server->until_majority ? 0 : wake_follow(server->store.system, error);
        if (r < 0)
                return r;
        server->started = uptime();
        run(server);
        return 0;
}

int notify_serve(const Ui *ui, bool until_majority, Error *error) {
        _cleanup_(server_deinit) Server server = {.ui = ui, .until_majority = until_majority};

        return serve(&server, error);
}
