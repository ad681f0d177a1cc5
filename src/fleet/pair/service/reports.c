/* Keeps this machine's keys about pairs current. A cluster without mirrors has none. */
#include "base/text.h"
#include "fleet/pair/service/internal.h"

#define OFFER_EVERY (10 * USEC_PER_SEC)

enum { ROOM_STEPS = 20 }; /* a smaller change of the room is not worth a write */

/* A write would list a machine again that was removed from the cluster. */
static const RegistryMachine *find_self(const Pairing *pairing) {
        const RegistryMachine *self = registry_machine(pairing->registry, pairing->config.machine);

        return self && self->has_key ? self : NULL;
}

static void on_reported(void *userdata, const StoreReply *reply) {
        Pair *pair = userdata;

        pair->is_reporting = false;
        if (reply->r < 0 || !reply->node) /* the next look tries again */
                return;
        pair->reported = reply->node->modified;
        pairing_wake(pair->pairing);
}

/* DRBD keeps searching for a peer that it cannot reach. It stands alone only after one that it does not accept. */
static bool is_refused(const Pair *pair) {
        const JobPace *pace = &pair->paces[PAIR_JOB_CONNECT];

        return pace->pause == JOB_PAUSE_MAX && pair->pairing->now < pace->begun + JOB_PAUSE_FORGOTTEN &&
               !drbd_state_is_connected(&pair->device.drbd);
}

void pairing_tell_report(Pair *pair, const PairCase *facts) {
        Registry *registry = pair->pairing->registry;
        PairReport told = facts->own_report ? *facts->own_report : (PairReport){0};
        PairReport report = pair_describe(facts);

        report.is_refused = is_refused(pair);
        report.has_files |= pair->activity == ACTIVITY_WORKING;
        TEXT_COPY(report.problem, pair->problem.text);
        if (!registry_has_reached(registry, pair->reported))
                told = pair->sent;
        pair->is_reported = pair_standing_equals(&told.standing, &report.standing);
        if (pair_report_equals(&told, &report) || pair->is_reporting || !find_self(pair->pairing))
                return;
        pair->sent = report;
        pair->reported = 0;
        pair->is_reporting =
                registry_put_pair_report(registry, facts->machine, pair->name, &report, on_reported, pair) >= 0;
}

static bool is_worth_a_write(const PairOffer *told, const PairOffer *offer) {
        if (!told || !str_equals(told->problem, offer->problem))
                return true;
        return max_of(told->room, offer->room) - min_of(told->room, offer->room) > offer->room / ROOM_STEPS;
}

/* A write that fails is repeated in the next round. */
void pairing_tell_machine(Pairing *pairing) {
        const RegistryMachine *self = find_self(pairing);
        const bool is_asked =
                registry_pairs(pairing->registry)->length > 0 || pairing->config.cluster->picture.with_mirrors > 0;
        PairOffer offer;

        if (!self || pairing->is_leaving || !(is_asked || self->pair_offer || self->pair_reports.length > 0))
                return;
        if (pairing->now >= pairing->next_offer) {
                pairing->next_offer = pairing->now + OFFER_EVERY;
                map_foreach (&self->pair_reports, entry) {
                        const RegistryPairReport *told = entry->value;

                        if (!registry_pair(pairing->registry, told->name))
                                (void)registry_put_pair_report(pairing->registry, self->id, told->name, NULL, NULL,
                                                               NULL);
                }
                if (!is_asked && self->pair_offer)
                        (void)registry_put_pair_offer(pairing->registry, self->id, NULL, NULL, NULL);
                else if (is_asked && pairing->config.host->offer(pairing->config.host, &offer) >= 0 &&
                         is_worth_a_write(self->pair_offer, &offer))
                        (void)registry_put_pair_offer(pairing->registry, self->id, &offer, NULL, NULL);
        }
        pairing->next = min_of(pairing->next, pairing->next_offer);
}
