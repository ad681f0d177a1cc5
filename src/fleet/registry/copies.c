/* Reads the mirror for the decisions about copies and transfers, and writes their keys. */
#include "fleet/registry/copies.h"

#include <errno.h>

#include "base/app-labels.h"
#include "base/json.h"
#include "fleet/registry/illness.h"
#include "fleet/registry/internal.h"
#include "fleet/registry/pairs.h"
#include "fleet/registry/runs.h"
#include "fleet/unit/verdict.h"

enum { ENDED_SEC = 3600 };

const Map *registry_transfers(const Registry *registry) {
        return &registry->transfers;
}

const Map *registry_copies(const Registry *registry) {
        return &registry->copies;
}

const Map *registry_jobs(const Registry *registry) {
        return &registry->jobs;
}

const RegistryNote *registry_note(const Map *notes, const char *machine, const char *name) {
        _cleanup_free_ char *key = notes->length > 0 ? str_printf("%s/%s", machine, name) : NULL;

        return key ? map_get(notes, slice_from(key)) : NULL;
}

const RegistryTransfer *registry_transfer(const Registry *registry, const char *id) {
        const RegistryTransfer *known = map_get(&registry->transfers, slice_from(id));

        return known && known->record.json ? known : NULL;
}

char *registry_group_key(const char *kind, const CopyGroup *group) {
        _cleanup_free_ char *key = copy_volume_key(group->volumes.items[0]);

        return key ? str_printf("%s:%s", kind, key) : NULL;
}

/* ---- the case ---- */

/* One that has begun comes before all that are queued, whenever it was ordered. */
static bool precedes(const RegistryTransfer *a, const RegistryTransfer *b) {
        if ((a->record.step == STEP_QUEUED) != (b->record.step == STEP_QUEUED))
                return b->record.step == STEP_QUEUED;
        return a->created != b->created ? a->created < b->created : strcmp(a->id, b->id) < 0;
}

/* A home that sweeps may be putting the volumes' data back. */
static bool keeps_others_waiting(const Registry *registry, const Transfer *transfer) {
        const RegistryMachine *machine = registry_machine(registry, transfer->to);

        return transfer_is_under_way(transfer) ||
               (transfer->step == STEP_SWEEPING && machine && machine->present && !*transfer_former_home(transfer));
}

static void compare_with_others(const Registry *registry, const RegistryTransfer *known, TransferCase *found) {
        const Transfer *own = &known->record;

        map_foreach (&registry->transfers, entry) {
                const RegistryTransfer *other = entry->value;

                if (other == known || !other->record.json || !keeps_others_waiting(registry, &other->record) ||
                    !(fields_overlap(own->volumes, other->record.volumes) ||
                      (transfer_has_pair(own) && str_equals(own->pair, other->record.pair))))
                        continue;
                if (precedes(other, known) &&
                    (own->kind != TRANSFER_DISCARD || str_equals(own->copy, other->record.copy)))
                        found->earlier = &other->record;
                found->superseded |= other->record.kind == TRANSFER_RECOVER && other->record.step == STEP_QUEUED &&
                                     precedes(known, other);
                found->former_home_wanted |=
                        transfer_replaces_data(&other->record) && str_equals(other->record.to, transfer_worker(own));
        }
}

static TransferParts survey_parts(const Registry *registry, const Transfer *lead) {
        TransferParts parts = {0};
        json_t *entry;
        size_t i;

        json_array_foreach (lead->parts, i, entry) {
                const RegistryTransfer *known = registry_transfer(registry, json_text(entry, "id"));
                const Transfer *part = known ? &known->record : NULL;

                if (!part)
                        parts.unwritten = parts.unwritten ?: entry;
                else if (transfer_has_failed(part))
                        parts.failed = parts.failed ?: part;
                else if (part->step < STEP_WAITING)
                        parts.busy = parts.busy ?: part;
                else if (part->step <= STEP_SWITCHING)
                        parts.waiting = parts.waiting ?: part;
        }
        return parts;
}

/* A machine that is switched off for the repair has no verdict that counts, and its disk is no better. */
static bool had_broken_disk(const RegistryMachine *machine) {
        const Illness *last = machine && !machine->present ? &machine->illness : registry_illness(machine);

        return illness_has_broken(last, DISK_SYSTEM | DISK_VOLUMES);
}

static TransferPair survey_pair(const Registry *registry, const Transfer *transfer) {
        const RegistryPair *own = transfer_has_pair(transfer) ? registry_pair(registry, transfer->pair) : NULL;
        TransferPair pair = {0};
        const PairReport *partner;
        const char *name;
        json_t *value;

        json_object_foreach (transfer->volumes, name, value)
                pair.has_other |= registry_pair_of(registry, name) && registry_pair_of(registry, name) != own;
        if (!own || own->record.state > PAIR_PAIRED)
                return pair;
        partner = registry_pair_report(registry, own->record.partner.machine, own->name);
        pair.record = &own->record;
        pair.is_partner_intact = registry_partner_is_intact(registry, own);
        pair.has_broken_home =
                registry_illness(registry_machine(registry, own->record.home.machine))->ill & ILLNESSES_OF_BROKEN_DISK;
        pair.percent = partner ? pair_report_progress(partner) : 0;
        pair.problem = partner ? partner->problem : NULL;
        return pair;
}

int registry_transfer_case(const Registry *registry, const RegistryTransfer *known, TransferCase *ret) {
        static const VolumeRecord absent = {VOLUME_OPEN, "", 0, ""};
        const Transfer *transfer = &known->record;
        const RegistryNote *job = registry_note(&registry->jobs, transfer_worker(transfer), transfer->id);
        const RegistryMachine *worker = registry_machine(registry, transfer_worker(transfer));
        const RegistryTransfer *lead = transfer_follows(transfer) ? registry_transfer(registry, transfer->lead) : NULL;
        _cleanup_transfer_case_ TransferCase found = {
                .transfer = transfer,
                .epoch = registry_epoch(registry),
                .volumes = calloc(json_object_size(transfer->volumes), sizeof(*found.volumes)),
                .job = job && json_amount(job->json, "asked") == known->index ? job->json : NULL,
                .has_copy = registry_note(&registry->copies, transfer->from, transfer->copy),
                .has_broken_worker = had_broken_disk(worker),
                .lead = lead ? &lead->record : NULL,
                .parts = survey_parts(registry, transfer),
                .pair = survey_pair(registry, transfer),
        };
        const char *name;
        json_t *value;

        if (!found.volumes)
                return -ENOMEM;
        json_object_foreach (transfer->volumes, name, value) {
                const RegistryVolume *volume = registry_volume(registry, name);
                VolumeCase *one = &found.volumes[found.n_volumes];

                if (registry_volume_case(registry, volume ?: &(RegistryVolume){.name = (char *)(uintptr_t)name}, one) <
                    0)
                        return -ENOMEM;
                one->record = volume ? one->record : &absent;
                found.n_volumes++;
        }
        compare_with_others(registry, known, &found);
        *ret = found;
        found = (TransferCase){0};
        return 0;
}

/* ---- copies ---- */

typedef struct Merit {
        bool elsewhere, present;
        uint64_t generation;
        WallUsec rank;
} Merit;

static bool is_better(const Merit *a, const Merit *b) {
        if (a->elsewhere != b->elsewhere)
                return a->elsewhere;
        if (a->present != b->present)
                return a->present;
        return a->generation != b->generation ? a->generation > b->generation : a->rank > b->rank;
}

const RegistryNote *registry_best_copy(const Registry *registry, const char *volume, bool anywhere) {
        const RegistryVolume *known = registry_volume(registry, volume);
        const RegistryNote *best = NULL;
        Merit best_merit = {0};

        map_foreach (&registry->copies, entry) {
                const RegistryNote *note = entry->value;
                const RegistryMachine *holder = registry_machine(registry, note->machine);
                const Merit merit = {
                        .elsewhere = anywhere || !known || !str_equals(known->record.machine, note->machine),
                        .present = registry_can_use_copies(holder),
                        .generation = json_amount(note->manifest.volumes, volume),
                        .rank = copy_rank(&note->manifest),
                };

                if (!json_object_get(note->manifest.volumes, volume) || !copy_is_regular(&note->manifest) ||
                    (best && !is_better(&merit, &best_merit)))
                        continue;
                best = note;
                best_merit = merit;
        }
        return best;
}

/* ---- units ---- */

static bool is_well(const Registry *registry, const RegistryUnit *unit, const char *machine, ProofDemand demand) {
        const RegistryState *known = registry_live_state(registry, machine, unit);
        const StateRecord *state = known ? &known->record : NULL;
        UnitVerdict verdict;

        if (registry_is_done(registry, unit))
                return true;
        if (!state || !state->launched)
                return false;
        if (!str_equals(state->hash, registry_unit_hash_on(registry, unit, machine))) /* it is about to be replaced */
                return false;
        verdict = registry_verdict(unit, state);
        if (demand == DEMAND_PORTS && verdict.reason == REASON_PORT_CLOSED)
                return false;
        return verdict_is_ready(&verdict) && verdict.reason != REASON_EXITED;
}

Proof registry_prove(const Registry *registry, const CopyGroup *group, const char *machine, ProofDemand demand) {
        Proof proof = PROOF_NOBODY;

        for (size_t i = 0; i < group->users.length; i++) {
                const PictureUnit *user = group->users.items[i];
                const RegistryUnit *unit = registry_unit(registry, picture_unit_name(user));

                if (!unit || !registry_unit_is_complete(unit) || unit->desired != UNIT_LAUNCHED ||
                    (user->requirements->volumes.length == 0 && !user->team))
                        continue;
                if (!is_well(registry, unit, machine, demand))
                        return PROOF_PENDING;
                if (user->requirements->volumes.length > 0 && !registry_is_done(registry, unit))
                        proof = PROOF_PASSED;
        }
        return proof;
}

int registry_read_versions(Registry *registry, RegistryDone done, void *userdata, StoreCall **ret_call) {
        const StoreRequest request = {.verb = STORE_GET, .key = APPLICATION_RECORDS "/versions", .quorum = true};

        return storeclient_send(registry->client, &request, done, userdata, ret_call);
}

/* ---- writes ---- */

int registry_put_transfer(Registry *registry, const Transfer *transfer, RegistryDone done, void *userdata) {
        const RegistryTransfer *known = map_get(&registry->transfers, slice_from(transfer->id));
        _cleanup_buffer_ Buffer value = BUFFER_INIT;

        if (transfer_write(transfer, &value) < 0 || !buffer_string(&value))
                return -ENOMEM;
        return registry_write_key(registry,
                                  str_printf("%s" REGISTRY_TRANSFERS_KEY "/%s", registry->prefix, transfer->id),
                                  (StoreRequest){.verb = STORE_SET,
                                                 .value = buffer_string(&value),
                                                 .prev_index = known ? known->index : 0,
                                                 .exist = known ? STORE_EXIST_ANY : STORE_EXIST_MUST_NOT,
                                                 .has_ttl = transfer_has_ended(transfer),
                                                 .ttl = ENDED_SEC},
                                  done, userdata);
}

int registry_put_note(Registry *registry, const char *machine, const char *folder, const char *name, const json_t *json,
                      RegistryDone done, void *userdata) {
        _cleanup_free_ char *value = json ? json_dumps(json, JSON_COMPACT) : NULL;

        if (json && !value)
                return -ENOMEM;
        return registry_write_key(registry, str_printf("%smachines/%s/%s/%s", registry->prefix, machine, folder, name),
                                  (StoreRequest){.verb = json ? STORE_SET : STORE_DELETE, .value = value}, done,
                                  userdata);
}
