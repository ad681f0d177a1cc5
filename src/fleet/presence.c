/*
 * Keeps this machine's registration, and with quick failover its pulse, in the store.
 *
 * Several writes of one key can be under way, and their answers come in any order. An answer counts only if no later write was
 * confirmed, and if it fits the state: a renewal while the machine is registered, a creation while it is not.
 */
#include "fleet/presence.h"

#include <errno.h>

#include "fleet/renewal.h"
#include "fleet/timing.h"

enum { SLOW_MSEC = 1000 };

struct Presence {
        const MachineRecord *record;
        PartitionRule rule;
        Registry *registry;
        const PresenceEvents *events;
        void *userdata;
        Renewal key, pulse;
        Registration registration;
        Usec regained;
        Usec now;
        bool quick; /* it has a pulse */
        bool registered, duplicate, leaving;
        bool takes_over; /* the key in the store is our own, and the next write replaces it */
        bool pulse_lost; /* the store said that the pulse has expired */
        bool failed;     /* the last request was not answered */
        bool arrived;    /* see presence_has_arrived() */
        bool behind;     /* the key had run out: what has been decided since is not known here yet */
};

int presence_new(const MachineRecord *record, const PartitionRule *rule, Registry *registry, const PresenceEvents *events, void *userdata,
                 Presence **ret_presence) {
        const bool quick = machine_record_has_pulse(record);
        Presence *presence = calloc(1, sizeof(*presence));

        if (!presence)
                return -ENOMEM;
        *presence = (Presence){
                .record = record,
                .rule = *rule,
                .registry = registry,
                .events = events,
                .userdata = userdata,
                .key = {.interval = quick ? QUICK_RENEWAL_INTERVAL : rule->ttl / 2, .overlaps = quick},
                .pulse = {.interval = PULSE_INTERVAL, .overlaps = true},
                .quick = quick,
        };
        if (quick)
                registry_set_patience(registry, QUICK_PATIENCE);
        *ret_presence = presence;
        return 0;
}

Presence *presence_free(Presence *presence) {
        free(presence);
        return NULL;
}

static void presence_note(Presence *presence, const char *format, const char *id) {
        _cleanup_free_ char *text = str_printf("%s %s", format, id);

        if (text)
                presence->events->note(presence->userdata, text);
}

static bool has_outage(const Renewal *renewal, Usec now) {
        return !renewal->confirmed || now > renewal->confirmed + renewal->interval + ELECTION_MAX;
}

static void confirm(Presence *presence, Renewal *renewal, Usec sent) {
        if (has_outage(renewal, sent))
                presence->regained = presence->now;
        presence_renewal_confirm(renewal, sent);
}

/* ---- the pulse ---- */

static bool pulse_stands(const Presence *presence) {
        return presence->pulse.confirmed && !presence->pulse_lost && presence->now < presence->pulse.confirmed + PULSE_TTL;
}

static void on_pulse(void *userdata, const StoreReply *reply) {
        Usec sent;
        Presence *presence = renewal_end(userdata, &sent);

        if (sent <= presence->pulse.confirmed)
                return;
        if (reply->r >= 0) {
                confirm(presence, &presence->pulse, sent);
                presence->pulse_lost = false;
        } else if (reply->code == STORE_KEY_NOT_FOUND) {
                presence->pulse_lost = true;
                presence->pulse.next = 0;
        }
}

static void presence_send_pulse(Presence *presence) {
        RenewalAttempt *attempt = renewal_begin(&presence->pulse, presence, presence->now);
        Usec sent;

        if (attempt && registry_pulse(presence->registry, presence->record->id, pulse_stands(presence), PULSE_TTL, on_pulse, attempt) < 0)
                (void)renewal_end(attempt, &sent);
}

/* ---- the registration ---- */

static void presence_succeed(Presence *presence, const StoreReply *reply, Usec sent) {
        const PartitionRule lease = {presence->rule.ttl, presence->rule.drift, 0};

        if (!presence->registered)
                presence_note(presence, "registered as machine", presence->record->id);
        presence->registered = true;
        presence->duplicate = presence->failed = presence->takes_over = false;
        confirm(presence, &presence->key, sent);
        presence->registration = (Registration){.created = reply->node ? reply->node->created : 0,
                                                .sent = sent,
                                                .ttl = lease.ttl,
                                                .lasts = partition_deadline(&lease, 0)};
        presence->events->wake(presence->userdata);
}

static void on_caught_up(void *userdata, int r) {
        Presence *presence = userdata;

        if (r < 0) /* the registry ends */
                return;
        presence->behind = false;
        presence->arrived = true;
        presence->events->wake(presence->userdata);
}

/* A key made anew: before the mirror has it, it may lack that our units were given to others. */
static void presence_catch_up(Presence *presence, const StoreReply *reply) {
        presence->behind = presence->key.confirmed != 0;
        if (registry_reach(presence->registry, reply->node ? reply->node->modified : 0, on_caught_up, presence) < 0)
                on_caught_up(presence, 0);
}

static void on_renewed(void *userdata, const StoreReply *reply) {
        Usec sent;
        Presence *presence = renewal_end(userdata, &sent);

        if (sent <= presence->key.confirmed || !presence->registered)
                return;
        if (reply->r >= 0) {
                presence_succeed(presence, reply, sent);
                return;
        }
        if (reply->code == STORE_KEY_NOT_FOUND) { /* the store thinks that we were gone */
                presence_note(presence, "the registration has expired; registering again as "
                                        "machine", presence->record->id);
                presence->registered = false;
                presence->registration.has_ended = true;
                presence->events->wake(presence->userdata);
        }
        presence->failed = true;
}

/* The key that is there may be our own: from before a restart, or of a write that was taken and not answered. While the mirror does
 * not show it, nothing is known. */
static void presence_judge_key(Presence *presence) {
        const RegistryMachine *machine = registry_machine(presence->registry, presence->record->id);

        if (!machine || !machine->has_key)
                return;
        if (str_equals(machine->record.instance, presence->record->instance)) {
                presence->takes_over = true;
                presence->key.next = 0;
        } else if (!presence->duplicate) {
                presence->duplicate = true;
                presence_note(presence, "another machine is registered with the same ID: each machine needs "
                                        "its own /etc/machine-id. Waiting for that registration to expire:",
                              presence->record->id);
        }
}

static void on_registered(void *userdata, const StoreReply *reply) {
        Usec sent;
        Presence *presence = renewal_end(userdata, &sent);

        if (sent <= presence->key.confirmed || presence->registered)
                return;
        presence->failed = reply->r < 0 && reply->code != STORE_KEY_EXISTS; /* a store without a leader refuses, too */
        if (reply->r >= 0) {
                presence_catch_up(presence, reply);
                presence_succeed(presence, reply, sent);
        } else if (reply->code == STORE_KEY_EXISTS) {
                presence_judge_key(presence);
        }
}

/* The first registration waits for the mirror. It also waits for the pulse, without which others would take the machine for dead. */
static bool presence_may_write(const Presence *presence) {
        if (presence->key.confirmed)
                return true;
        return registry_is_loaded(presence->registry) && (!presence->quick || presence->pulse.confirmed);
}

static void presence_send_key(Presence *presence) {
        RenewalAttempt *attempt = renewal_begin(&presence->key, presence, presence->now);
        const Usec ttl = presence->rule.ttl;
        Usec sent;
        int r;

        if (!attempt)
                return;
        if (presence->registered)
                r = registry_renew_machine(presence->registry, presence->record->id, ttl, on_renewed, attempt);
        else if (presence->takes_over)
                r = registry_put_machine(presence->registry, presence->record, ttl, on_registered, attempt);
        else
                r = registry_create_machine(presence->registry, presence->record, ttl, on_registered, attempt);
        presence->takes_over = false;
        if (r < 0)
                (void)renewal_end(attempt, &sent);
}

void presence_run(Presence *presence, Usec now) {
        presence->now = now;
        if (presence->registered && now > presence->key.confirmed + presence->rule.ttl)
                presence->registered = false;
        if (presence->leaving)
                return;
        if (presence->quick)
                presence_send_pulse(presence);
        if (presence_may_write(presence))
                presence_send_key(presence);
}

Usec presence_next(const Presence *presence) {
        Usec deadline = partition_deadline(&presence->rule, presence->key.confirmed);
        Usec next = presence->key.confirmed && presence->now < deadline ? deadline : USEC_INFINITY;

        if (presence->leaving)
                return next;
        if (presence->quick)
                next = min_of(next, renewal_next(&presence->pulse));
        return presence_may_write(presence) ? min_of(next, renewal_next(&presence->key)) : next;
}

bool presence_is_partitioned(const Presence *presence, Usec now) {
        return presence->key.confirmed && (presence->behind || partition_must_stop(&presence->rule, presence->key.confirmed, now));
}

/* With a write every second, a single slow or lost one says nothing of what became of other machines' keys. */
bool presence_is_troubled(const Presence *presence, Usec now) {
        const Usec oldest = renewal_oldest(&presence->key);

        if (presence->quick)
                return !presence->pulse.confirmed || now > presence->pulse.confirmed + PULSE_DOUBT;
        return presence->failed || (oldest != USEC_INFINITY && now - oldest > SLOW_MSEC * USEC_PER_MSEC);
}

const Registration *presence_registration(const Presence *presence) {
        return &presence->registration;
}

Usec presence_regained(const Presence *presence, Usec now) {
        return has_outage(presence->quick ? &presence->pulse : &presence->key, now) ? now : presence->regained;
}

bool presence_has_arrived(const Presence *presence) {
        return presence->arrived;
}

bool presence_is_registered(const Presence *presence) {
        return presence->registered;
}

/* The pulse means nothing without the registration, and expires by itself. */
int presence_leave(Presence *presence, RegistryDone done, void *userdata) {
        bool registered = presence->registered;

        presence->leaving = true;
        presence->registered = false;
        return registered ? registry_remove_machine(presence->registry, presence->record->id, done, userdata) : -ENOENT;
}
