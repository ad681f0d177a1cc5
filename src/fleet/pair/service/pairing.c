/*
 * Keeps nothing that matters: the record, the kernel and the attachment are read again for each decision, so a daemon
 * may end at any moment. One step of a pair is under way at a time. Only an abort may begin beside it.
 */
#include "fleet/pair/service/pairing.h"

#include <assert.h>
#include <errno.h>

#include "base/text.h"
#include "fleet/network/document.h"
#include "fleet/pair/rules.h"
#include "fleet/recovery/absence.h"
#include "fleet/registry/pairs.h"

#define LOOK_EVERY USEC_PER_SEC
#define SWAP_PAUSE (500 * USEC_PER_MSEC) /* after one that has failed */

/* A job that is needed again and again gets ever longer pauses. */
#define JOB_PAUSE_MIN USEC_PER_SEC
#define JOB_PAUSE_MAX (16 * USEC_PER_SEC)
#define JOB_PAUSE_FORGOTTEN (60 * USEC_PER_SEC)

/* For a group that has no units now. */
#define RECOVER_AFTER_DEFAULT (20 * USEC_PER_SEC)

typedef enum Activity {
        ACTIVITY_NONE,
        ACTIVITY_SWAPPING,
        ACTIVITY_WORKING,
} Activity;

typedef struct JobPace {
        Usec begun, pause;
} JobPace;

typedef struct Pair {
        Pairing *pairing;
        char *name;
        PairDevice device; /* at the last look */
        Usec frozen_since; /* 0: it was not frozen then */
        Activity activity;
        PairStep step; /* that is under way. Its record has no volumes */
        JobPace paces[PAIR_JOBS];
        Usec swaps_from;
        uint64_t written;  /* the index of its last write that the store has taken */
        bool is_aborting;  /* beside the step */
        PairReport sent;   /* last */
        uint64_t reported; /* the index at which the store has taken that; 0: it has not */
        bool is_reporting, is_reported;
        Error problem; /* the last one that was logged */
} Pair;

struct Pairing {
        PairingConfig config;
        VolumeDisk disk;
        Registry *registry;
        Map pairs; /* name → Pair */
        Absences absences;
        Usec now, regained, next;
        bool has_changed, is_leaving;
};

static void wake(Pairing *pairing) {
        pairing->has_changed = true;
        pairing->config.events->wake(pairing->config.userdata);
}

static void note(const Pair *pair, const char *text) {
        const PairingConfig *config = &pair->pairing->config;
        _cleanup_free_ char *line = str_printf("mirror %s: %s", pair->name, text);

        if (line)
                config->events->note(config->userdata, line);
}

static void note_problem(Pair *pair, const char *problem) {
        if (str_equals(pair->problem.text, problem))
                return;
        TEXT_COPY(pair->problem.text, problem);
        note(pair, problem);
}

/* ---- steps ---- */

static void on_job_ended(void *userdata, const char *problem) {
        Pair *pair = userdata;

        pair->activity = ACTIVITY_NONE;
        if (problem)
                note_problem(pair, problem);
        wake(pair->pairing);
}

static void on_abort_ended(void *userdata, const char *problem) {
        Pair *pair = userdata;

        pair->is_aborting = false;
        if (problem)
                note_problem(pair, problem);
        wake(pair->pairing);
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
        note_problem(pair, error.text);
        return false;
}

static void begin_work(Pair *pair, const PairRecord *record) {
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
        wake(pair->pairing);
}

static void take_step(Pair *pair, const RegistryPair *known, const PairStep *step) {
        if (!is_due(pair, step->job) || (step->swaps && pair->pairing->now < pair->swaps_from))
                return;
        pair->step = (PairStep){.job = step->job, .news = step->news};
        if (!step->swaps)
                begin_work(pair, &known->record);
        else if (registry_swap_pair(pair->pairing->registry, known, &step->next, on_swapped, pair) >= 0)
                pair->activity = ACTIVITY_SWAPPING;
}

/* ---- reports ---- */

static void on_reported(void *userdata, const StoreReply *reply) {
        Pair *pair = userdata;

        pair->is_reporting = false;
        if (reply->r < 0 || !reply->node) /* the next look tries again */
                return;
        pair->reported = reply->node->modified;
        wake(pair->pairing);
}

/* A write would list a machine again that was removed from the cluster. */
static void tell_report(Pair *pair, const PairCase *facts) {
        Registry *registry = pair->pairing->registry;
        const RegistryMachine *self = registry_machine(registry, facts->machine);
        const PairReport report = pair_describe(facts);
        PairReport told = facts->own_report ? *facts->own_report : (PairReport){0};

        if (!registry_has_reached(registry, pair->reported))
                told = pair->sent;
        pair->is_reported = pair_report_equals(&told, &report);
        if (pair->is_reported || pair->is_reporting || !self || !self->has_key)
                return;
        pair->sent = report;
        pair->reported = 0;
        pair->is_reporting =
                registry_put_pair_report(registry, facts->machine, pair->name, &report, on_reported, pair) >= 0;
}

/* ---- the facts ---- */

/* USEC_INFINITY: the home is there. */
static Usec find_takeover_time(const Pairing *pairing, const PairRecord *record) {
        const Absence *absence = map_get(&pairing->absences.all, slice_from(record->home.machine));
        const Picture *picture = absence ? cluster_picture(pairing->config.cluster) : NULL;
        RecoveryTerms terms = {.regained = pairing->regained, .drift = pairing->config.drift, .is_lossless = true};
        _cleanup_copy_group_ CopyGroup group = {0};
        const VolumeFence *fence;

        if (!picture || copy_group_of(picture, record->volumes.items[0], &group) < 0)
                return USEC_INFINITY;
        fence = registry_fence(pairing->registry, registry_volume(pairing->registry, record->volumes.items[0]));
        terms.after = group.recover_after > 0 ? group.recover_after : RECOVER_AFTER_DEFAULT;
        terms.ttl = fence ? fence->ttl_sec * USEC_PER_SEC : 0;
        return absence_due(absence, &terms).at;
}

/* The restored record may name a machine that another has replaced since. */
static bool is_undisputed(const Pairing *pairing, const PairRecord *record) {
        const RegistryVolume *first = registry_volume(pairing->registry, record->volumes.items[0]);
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
                if (pairing->config.events->has_unit_on(pairing->config.userdata, record->volumes.items[i]))
                        return true;
        return false;
}

static bool look_at_device(Pair *pair, const PairRecord *record) {
        const PairingConfig *config = &pair->pairing->config;
        const PairDevice before = pair->device;
        Error error = ERROR_NONE;

        if (config->host->look(config->host, pair->name, record, &pair->device, &error) < 0) {
                note_problem(pair, error.text);
                return false;
        }
        if (!pair->device.drbd.is_frozen)
                pair->frozen_since = 0;
        else if (pair->frozen_since == 0)
                pair->frozen_since = pair->pairing->now;
        if (before.mounted != pair->device.mounted || before.has_files != pair->device.has_files)
                config->events->volumes_changed(config->userdata);
        return true;
}

static PairCase gather_facts(Pair *pair, const PairRecord *record) {
        Pairing *pairing = pair->pairing;
        const char *machine = pairing->config.machine, *epoch = registry_epoch(pairing->registry);
        const PairMember *peer = pair_record_peer(record, machine);
        const Usec takeover = peer == &record->home ? find_takeover_time(pairing, record) : USEC_INFINITY;

        if (takeover > pairing->now)
                pairing->next = min_of(pairing->next, takeover);
        return (PairCase){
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
                .wall_msec = (uint64_t)pairing->config.host->wall(pairing->config.host) / USEC_PER_MSEC,
        };
}

/* ---- a round ---- */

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
        free(pair->name);
        free(pair);
        return NULL;
}

static void tend_pair(Pairing *pairing, const RegistryPair *known) {
        Pair *pair = provide_pair(pairing, known->name);
        const bool has_looked = pair && look_at_device(pair, &known->record);
        PairCase facts;
        PairStep step;

        if (!has_looked || pair->device.drbd.role != PAIR_ROLE_NONE ||
            pair_record_peer(&known->record, pairing->config.machine))
                pairing->next = min_of(pairing->next, pairing->now + LOOK_EVERY);
        if (!has_looked)
                return;
        facts = gather_facts(pair, &known->record);
        tell_report(pair, &facts);
        if (pair->is_aborting)
                return;
        step = pair_decide(&facts);
        if (pair->activity == ACTIVITY_NONE && registry_has_reached(pairing->registry, pair->written)) {
                take_step(pair, known, &step);
        } else if (facts.frozen_for >= PAIR_FROZEN_MAX_FOR_FLEET && step.job == PAIR_JOB_ABORT &&
                   is_due(pair, step.job)) {
                note(pair, step.news);
                pair->is_aborting = start_job(pair, &known->record, step.job, on_abort_ended);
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
        if (registry_pairs(pairing->registry)->length == 0)
                return;
        absences_follow(&pairing->absences, pairing->registry, now);
        map_foreach (registry_pairs(pairing->registry), entry) {
                const RegistryPair *known = entry->value;

                if (known->record.state <= PAIR_PAIRED)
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

                        pair->written = pair->reported = 0;
                }
        pairing->has_changed |= change == REGISTRY_LOADED || change == REGISTRY_MACHINE || change == REGISTRY_VOLUME ||
                                change == REGISTRY_REPORT;
}

/* ---- the agent's disk ---- */

static int look_for_agent(VolumeDisk *disk, const char *name, VolumeFinding *ret, Error *error) {
        const Pairing *pairing = container_of(disk, Pairing, disk);
        const RegistryPair *known = registry_pair_of(pairing->registry, name);
        const RegistryVolume *volume = registry_volume(pairing->registry, name);
        const Pair *pair = known ? map_get(&pairing->pairs, slice_from(known->name)) : NULL;
        VolumeFinding found = {.seen = volume ? volume->record.generation : 0};

        if (!known)
                return pairing->config.disk->ops->look(pairing->config.disk, name, ret, error);
        if (known->record.state > PAIR_PAIRED)
                return error_set(error, -EPROTONOSUPPORT, "%s the record of its mirror %s",
                                 known->record.state == PAIR_NEWER ? "a later release wrote" : "something has damaged",
                                 known->name);
        if (!pair)
                return -EAGAIN;
        if (str_equals(known->record.home.machine, pairing->config.machine) &&
            pair->device.mounted == known->record.generation)
                found.mark = known->record.generation;
        if (found.mark > 0 || (pair->device.has_files && !pair_record_peer(&known->record, pairing->config.machine)))
                found.content = VOLUME_DATA;
        *ret = found;
        return 0;
}

static int mark_for_agent(VolumeDisk *disk, const char *name, uint64_t generation, Error *error) {
        const Pairing *pairing = container_of(disk, Pairing, disk);

        if (registry_pair_of(pairing->registry, name))
                return error_set(error, -EBUSY, "it is mirrored, so its mirror decides where its data is");
        return pairing->config.disk->ops->mark(pairing->config.disk, name, generation, error);
}

static int remember_for_agent(VolumeDisk *disk, const char *name, uint64_t generation, Error *error) {
        const Pairing *pairing = container_of(disk, Pairing, disk);

        return pairing->config.disk->ops->remember(pairing->config.disk, name, generation, error);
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
        static const VolumeDiskOps ops = {
                .look = look_for_agent, .mark = mark_for_agent, .remember = remember_for_agent};
        Pairing *pairing = calloc(1, sizeof(*pairing));

        if (!pairing)
                return NULL;
        *pairing = (Pairing){
                .config = *config, .disk.ops = &ops, .registry = config->cluster->registry, .next = USEC_INFINITY};
        return pairing;
}

Pairing *pairing_free(Pairing *pairing) {
        if (!pairing)
                return NULL;
        map_foreach (&pairing->pairs, entry) {
                free(((Pair *)entry->value)->name);
                free(entry->value);
        }
        map_deinit(&pairing->pairs);
        absences_deinit(&pairing->absences);
        free(pairing);
        return NULL;
}
