/*
 * Keeps nothing that matters: the record, the kernel and the attachment are read again for each decision, so a daemon
 * may end at any moment. One step of a pair is under way at a time. Only an abort may begin beside it.
 */
#include <assert.h>
#include <errno.h>

#include "base/text.h"
#include "fleet/network/document.h"
#include "fleet/pair/service/internal.h"
#include "fleet/registry/recorder.h"

#define LOOK_EVERY USEC_PER_SEC
#define SWAP_PAUSE (500 * USEC_PER_MSEC) /* after one that has failed */

/* For a group that has no units now. */
#define RECOVER_AFTER_DEFAULT (20 * USEC_PER_SEC)

void pairing_wake(Pairing *pairing) {
        pairing->has_changed = true;
        pairing->config.events->wake(pairing->config.userdata);
}

static void note(const Pair *pair, const char *text) {
        const PairingConfig *config = &pair->pairing->config;
        _cleanup_free_ char *line = str_printf("mirror %s: %s", pair->name, text);

        if (line)
                config->events->note(config->userdata, line);
}

/* `job` is PAIR_JOBS for a look. */
static void note_problem(Pair *pair, PairJob job, const char *problem) {
        pair->failed = job;
        if (str_equals(pair->problem.text, problem))
                return;
        TEXT_COPY(pair->problem.text, problem);
        note(pair, problem);
}

static void forget_problem(Pair *pair) {
        pair->problem = ERROR_NONE;
}

/* ---- steps ---- */

static void on_job_ended(void *userdata, const char *problem) {
        Pair *pair = userdata;

        pair->activity = ACTIVITY_NONE;
        if (problem)
                note_problem(pair, pair->step.job, problem);
        else if (pair->failed == pair->step.job)
                forget_problem(pair);
        if (!problem && pair->step.job >= PAIR_JOB_ARRANGE) /* it is needed again only after another change */
                pair->paces[pair->step.job].pause /= 2;
        pairing_wake(pair->pairing);
}

static void on_abort_ended(void *userdata, const char *problem) {
        Pair *pair = userdata;

        pair->is_aborting = false;
        if (problem)
                note_problem(pair, PAIR_JOB_ABORT, problem);
        pairing_wake(pair->pairing);
}

static bool is_due(const Pair *pair, PairJob job) {
        return job == PAIR_JOB_NONE || pair->pairing->now >= pair->paces[job].begun + pair->paces[job].pause;
}

static bool start_job(Pair *pair, const PairRecord *record, PairJob job, PairJobEnded ended) {
        const Pairing *pairing = pair->pairing;
        const PairMember *peer = pair_record_peer(record, pairing->config.machine);
        const PairOrder order = {.name = pair->name,
                                 .record = record,
                                 .job = job,
                                 .address = document_tunnel_address(pairing->registry, pairing->config.machine),
                                 .peer_address = peer ? document_tunnel_address(pairing->registry, peer->machine) : 0};
        JobPace *pace = &pair->paces[job];
        Error error = ERROR_NONE;

        if (pace->pause == 0 || pairing->now >= pace->begun + JOB_PAUSE_FORGOTTEN)
                pace->pause = JOB_PAUSE_MIN;
        else
                pace->pause = min_of(2 * pace->pause, JOB_PAUSE_MAX);
        pace->begun = pairing->now;
        if (pairing->config.host->start(pairing->config.host, &order, ended, pair, &error) >= 0)
                return true;
        note_problem(pair, job, error.text);
        return false;
}

/* Each volume gets the event. The sentence follows its name. */
static _printf_(4, 5) void record_event(const Pair *pair, const PairRecord *record, Event event, const char *format,
                                        ...) {
        Registry *registry = pair->pairing->registry;
        const Picture *picture = cluster_picture(pair->pairing->config.cluster);
        _cleanup_buffer_ Buffer sentence = BUFFER_INIT;
        va_list args;

        va_start(args, format);
        (void)buffer_vprintf(&sentence, format, args);
        va_end(args);
        for (size_t i = 0; picture && i < record->volumes.length; i++) {
                const char *volume = record->volumes.items[i].name;
                const ApplicationName application = recorder_application_of_volume(registry, picture, volume);

                event.type = "volume";
                event.subject = volume;
                event.machine = record->home.machine;
                event.other = record->partner.machine;
                event.application = application.text;
                recorder_commit(registry,
                                recorder_draft(registry, EVENT_CLASS_CHANGES, &event, "%s", text_of(&sentence)));
        }
}

static void record_takeover(Pair *pair, const PairRecord *record) {
        const char *reason = pair->step.was_handed_over ? "its home has handed it over" : "its home was lost";

        pair->seen = PAIR_ALONE; /* this event says enough */
        record_event(pair, record, (Event){.action = "taken-over", .reason = reason},
                     "was taken over by %s from %s, with all its writes", record->home.machine,
                     record->partner.machine);
}

/* Who must choose between the partner's data and a copy needs to know since when the partner lacks writes. */
static void record_pairing(Pair *pair, const PairRecord *record) {
        const PairState before = pair->seen;

        pair->seen = record->state;
        if (!str_equals(record->home.machine, pair->pairing->config.machine) || before == PAIR_FILLING ||
            before == record->state || record->state == PAIR_FILLING || record->state > PAIR_PAIRED)
                return;
        if (record->state == PAIR_ALONE)
                record_event(pair, record, (Event){.action = "alone", .reason = "the two are no longer in step"},
                             "is alone on %s, so %s lacks its later writes", record->home.machine,
                             record->partner.machine);
        else
                record_event(pair, record, (Event){.action = "paired", .reason = "the partner has caught up"},
                             "is on %s and on %s again", record->home.machine, record->partner.machine);
}

static void begin_work(Pair *pair, const PairRecord *record) {
        if (pair->step.job == PAIR_JOB_CREATE_FIRST || pair->step.job == PAIR_JOB_CREATE_BLANK)
                pair->unused = pair_record_member(record, pair->pairing->config.machine)->since;
        if (pair->step.takes_over)
                record_takeover(pair, record);
        if (pair->step.news)
                note(pair, pair->step.news);
        if (pair->step.job != PAIR_JOB_NONE && start_job(pair, record, pair->step.job, on_job_ended))
                pair->activity = ACTIVITY_WORKING;
}

/* The job goes by the record as it was written. The mirror may not have that yet. */
static void on_swapped(void *userdata, const StoreReply *reply) {
        Pair *pair = userdata;
        _cleanup_pair_record_ PairRecord record = {0};

        assert(pair->activity == ACTIVITY_SWAPPING);
        pair->activity = ACTIVITY_NONE;
        if (reply->r < 0 || !reply->node || !reply->node->value || pair_record_read(reply->node->value, &record) < 0) {
                pair->swaps_from = pair->pairing->now + SWAP_PAUSE;
                return;
        }
        pair->written = max_of(pair->written, reply->node->modified);
        begin_work(pair, &record);
        pairing_wake(pair->pairing);
}

/* Returns whether it has begun. */
static bool take_step(Pair *pair, const RegistryPair *known, const PairStep *step) {
        if (!is_due(pair, step->job) || (step->swaps && pair->pairing->now < pair->swaps_from))
                return false;
        pair->step = *step;
        pair->step.next = (PairRecord){0};
        if (!step->swaps)
                begin_work(pair, &known->record);
        else if (registry_swap_pair(pair->pairing->registry, known, &step->next, on_swapped, pair) >= 0)
                pair->activity = ACTIVITY_SWAPPING;
        return pair->activity != ACTIVITY_NONE;
}

/* ---- the facts ---- */

/* USEC_INFINITY: the home is there. */
static Usec find_takeover_time(const Pairing *pairing, const PairRecord *record) {
        const Absence *absence = map_get(&pairing->absences.all, slice_from(record->home.machine));
        const Picture *picture = absence ? cluster_picture(pairing->config.cluster) : NULL;
        RecoveryTerms terms = {.regained = pairing->regained, .drift = pairing->config.drift, .is_lossless = true};

        if (!picture)
                return USEC_INFINITY;
        for (size_t i = 0; i < record->volumes.length; i++) { /* some may have no users any more */
                const char *name = record->volumes.items[i].name;
                const VolumeFence *fence = registry_fence(pairing->registry, registry_volume(pairing->registry, name));
                _cleanup_copy_group_ CopyGroup group = {0};

                if (copy_group_of(picture, name, &group) < 0)
                        return USEC_INFINITY;
                terms.after = max_of(terms.after, group.recover_after);
                terms.ttl = max_of(terms.ttl, fence ? fence->ttl_sec * USEC_PER_SEC : 0);
        }
        terms.after = terms.after ?: RECOVER_AFTER_DEFAULT;
        return absence_due(absence, &terms).at;
}

/* The restored record may name a machine that another has replaced since. */
static bool is_undisputed(const Pairing *pairing, const PairRecord *record) {
        const RegistryVolume *first =
                record->volumes.length > 0 ? registry_volume(pairing->registry, record->volumes.items[0].name) : NULL;
        _cleanup_volume_case_ VolumeCase volume = {0};

        if (!first)
                return true;
        if (registry_volume_case(pairing->registry, first, &volume) < 0 || volume.incomplete)
                return false;
        for (size_t i = 0; i < volume.n_witnesses; i++) {
                const VolumeWitness *witness = &volume.witnesses[i];

                if (!volume_witness_is_heard(witness))
                        return false;
                if (!pair_record_peer(record, witness->id) && volume_finding_has_data(&witness->found))
                        return false;
        }
        return true;
}

static bool is_in_use(const Pairing *pairing, const PairRecord *record) {
        for (size_t i = 0; i < record->volumes.length; i++)
                if (pairing->config.events->has_unit_on(pairing->config.userdata, record->volumes.items[i].name))
                        return true;
        return false;
}

static bool look_at_device(Pair *pair, const PairRecord *record) {
        const PairingConfig *config = &pair->pairing->config;
        const PairDevice before = pair->device;
        Error error = ERROR_NONE;

        if (config->host->look(config->host, pair->name, record, &pair->device, &error) < 0) {
                note_problem(pair, PAIR_JOBS, error.text);
                return false;
        }
        if (pair->device.since >= pair->unused)
                pair->unused = 0;
        if (!pair->device.drbd.is_frozen)
                pair->frozen_since = 0;
        else if (pair->frozen_since == 0)
                pair->frozen_since = pair->pairing->now;
        if (before.mounted != pair->device.mounted || before.has_files != pair->device.has_files ||
            before.progress.switched != pair->device.progress.switched)
                config->events->volumes_changed(config->userdata);
        return true;
}

static PairCase gather_facts(Pair *pair, const PairRecord *record) {
        Pairing *pairing = pair->pairing;
        const char *machine = pairing->config.machine, *epoch = registry_epoch(pairing->registry);
        const PairMember *peer = pair_record_peer(record, machine);
        const Usec takeover = peer == &record->home ? find_takeover_time(pairing, record) : USEC_INFINITY;
        PairCase facts;

        if (takeover > pairing->now)
                pairing->next = min_of(pairing->next, takeover);
        facts = (PairCase){
                .record = record,
                .epoch = epoch,
                .machine = machine,
                .own_report = registry_pair_report(pairing->registry, machine, pair->name),
                .peer_report = peer ? registry_pair_report(pairing->registry, peer->machine, pair->name) : NULL,
                .device = pair->device,
                .frozen_for = pair->frozen_since > 0 ? pairing->now - pair->frozen_since : 0,
                .home_is_lost = pairing->now >= takeover,
                .is_leaving = pairing->is_leaving,
                .is_in_use = is_in_use(pairing, record),
                .is_undisputed = !str_equals(record->epoch, epoch) && is_undisputed(pairing, record),
                .unused = pair->unused,
                .wall_msec = (uint64_t)pairing->config.host->wall(pairing->config.host) / USEC_PER_MSEC,
        };
        if (record->state == PAIR_FILLING)
                pairing->config.host->draw_secret(pairing->config.host, facts.secret);
        return facts;
}

/* ---- a round ---- */

static void pair_free(Pair *pair) {
        free(pair->name);
        free(pair);
}

static Pair *provide_pair(Pairing *pairing, const char *name) {
        Pair *pair = map_get(&pairing->pairs, slice_from(name));

        if (pair)
                return pair;
        pair = calloc(1, sizeof(*pair));
        if (!pair)
                return NULL;
        *pair = (Pair){.pairing = pairing, .name = strdup(name)};
        if (pair->name && map_put(&pairing->pairs, slice_from(pair->name), pair, NULL) >= 0)
                return pair;
        pair_free(pair);
        return NULL;
}

/* A step of the protocol that has to wait for its turn lets the upkeep go first. */
static void take_next_step(Pair *pair, const RegistryPair *known, const PairCase *facts, const PairStep *step) {
        const PairStep upkeep = {.job = pair_decide_upkeep(facts)};

        if (pair->failed != step->job && pair->failed != upkeep.job)
                forget_problem(pair);
        if (!take_step(pair, known, step))
                (void)take_step(pair, known, &upkeep);
}

/* Most machines have nothing of most pairs, and only a change of the record can alter that. */
static bool has_no_part(const Pair *pair, const RegistryPair *known) {
        const char *machine = pair->pairing->config.machine;
        const PairReport *told = registry_pair_report(pair->pairing->registry, machine, pair->name);

        return !pair_record_member(&known->record, machine) && !pair->device.has_files && !pair->device.has_arrivals &&
               pair->activity == ACTIVITY_NONE && !pair->is_reporting && !(told && told->has_files) &&
               registry_has_reached(pair->pairing->registry, pair->reported);
}

static void tend_pair(Pairing *pairing, const RegistryPair *known) {
        Pair *pair = provide_pair(pairing, known->name);
        bool has_looked;
        PairCase facts;
        PairStep step;

        if (pair && pair->idle_at == known->index && has_no_part(pair, known))
                return;
        has_looked = pair && look_at_device(pair, &known->record);
        if (has_looked && has_no_part(pair, known))
                pair->idle_at = known->index;
        else
                pairing->next = min_of(pairing->next, pairing->now + LOOK_EVERY);
        if (!has_looked)
                return;
        if (pair->activity != ACTIVITY_SWAPPING && registry_has_reached(pairing->registry, pair->written))
                record_pairing(pair, &known->record);
        facts = gather_facts(pair, &known->record);
        pairing_tell_report(pair, &facts);
        if (pair->is_aborting)
                return;
        step = pair_decide(&facts);
        if (pair->activity == ACTIVITY_NONE && registry_has_reached(pairing->registry, pair->written)) {
                take_next_step(pair, known, &facts, &step);
        } else if (facts.frozen_for >= PAIR_FROZEN_MAX_FOR_FLEET && step.job == PAIR_JOB_ABORT &&
                   is_due(pair, step.job)) {
                note(pair, step.news);
                pair->is_aborting = start_job(pair, &known->record, step.job, on_abort_ended);
        }
}

/* The next round takes the next one. */
static void forget_a_deleted_pair(Pairing *pairing) {
        map_foreach (&pairing->pairs, entry) {
                const Pair *pair = entry->value;

                if (registry_pair(pairing->registry, pair->name) || pair->activity != ACTIVITY_NONE ||
                    pair->is_aborting || pair->is_reporting)
                        continue;
                pair_free(map_remove(&pairing->pairs, slice_from(pair->name)));
                return;
        }
}

void pairing_run(Pairing *pairing, Usec now, Usec regained) {
        const bool is_needed = pairing->has_changed || now >= pairing->next;

        pairing->now = now;
        pairing->regained = regained;
        if (!is_needed || !registry_is_loaded(pairing->registry))
                return;
        pairing->has_changed = false;
        pairing->next = USEC_INFINITY;
        pairing_tell_machine(pairing);
        forget_a_deleted_pair(pairing);
        if (registry_pairs(pairing->registry)->length == 0)
                return;
        absences_follow(&pairing->absences, pairing->registry, now);
        map_foreach (registry_pairs(pairing->registry), entry) {
                const RegistryPair *known = entry->value;

                if (pair_record_is_readable(&known->record) && !registry_pair_has_rival(pairing->registry, known))
                        tend_pair(pairing, known);
        }
}

Usec pairing_next(const Pairing *pairing) {
        return registry_is_loaded(pairing->registry) ? pairing->next : USEC_INFINITY;
}

void pairing_registry_changed(Pairing *pairing, RegistryChange change) {
        if (change == REGISTRY_LOADED) /* a rewound store counts from an earlier index */
                map_foreach (&pairing->pairs, entry) {
                        Pair *pair = entry->value;

                        pair->written = pair->reported = pair->idle_at = 0;
                }
        pairing->has_changed |= change == REGISTRY_LOADED || change == REGISTRY_MACHINE || change == REGISTRY_VOLUME ||
                                change == REGISTRY_REPORT || change == REGISTRY_UNIT;
}

VolumeDisk *pairing_disk(Pairing *pairing) {
        return &pairing->disk;
}

/* ---- beginning and end ---- */

void pairing_leave(Pairing *pairing) {
        pairing->is_leaving = pairing->has_changed = true;
}

bool pairing_is_down(const Pairing *pairing) {
        map_foreach (&pairing->pairs, entry) {
                const Pair *pair = entry->value;

                if (pair->device.drbd.role != PAIR_ROLE_NONE || pair->activity == ACTIVITY_WORKING)
                        return false;
        }
        return true;
}

bool pairing_has_left(const Pairing *pairing) {
        map_foreach (&pairing->pairs, entry)
                if (!((const Pair *)entry->value)->is_reported)
                        return false;
        return pairing_is_down(pairing);
}

Pairing *pairing_new(const PairingConfig *config) {
        Pairing *pairing = calloc(1, sizeof(*pairing));

        if (!pairing)
                return NULL;
        *pairing = (Pairing){.config = *config,
                             .disk.ops = &pairing_disk_ops,
                             .registry = config->cluster->registry,
                             .next = USEC_INFINITY};
        return pairing;
}

Pairing *pairing_free(Pairing *pairing) {
        if (!pairing)
                return NULL;
        map_foreach (&pairing->pairs, entry)
                pair_free(entry->value);
        map_deinit(&pairing->pairs);
        absences_deinit(&pairing->absences);
        free(pairing);
        return NULL;
}
