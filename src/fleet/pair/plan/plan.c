/*
 * The life of a pair:
 *
 *   made empty - paired - a transfer brings the volumes in - swept - ... - a transfer brings them out - swept - ended
 *
 * A transfer fills a new place, and one swap of the record then switches to it. That swap is made only if the home is still
 * the one that the transfer began with. Old data is swept when the units have worked with the new.
 *
 * Each rule below returns 1 if it has made the plan, 0 if the next may, or -ENOMEM.
 */
#include "fleet/pair/plan/plan.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/pair-ports.h"
#include "base/text.h"
#include "fleet/pair/changes.h"
#include "fleet/pair/plan/partners.h"
#include "fleet/registry/illness.h"

#define WELL_FOR (10 * USEC_PER_SEC)  /* a program that cannot use its data may still run for a moment */
#define ENDED_FOR (60 * USEC_PER_SEC) /* a machine may be making files that it has not reported yet */

/* After a transfer that has failed. Each attempt may stop the services. */
#define RETRY_FIRST (30 * USEC_PER_SEC)
#define RETRY_MAX (10 * 60 * USEC_PER_SEC)

enum { PLANNED = 1, NAME_PART_MAX = 60 };

typedef struct Planning {
        const PairView *view;
        const Registry *registry;
        const RegistryPair *pair;
        const PairRecord *record;
        PairClocks *clocks;
        CopyGroup owner;
        const Transfer *transfer; /* of the pair, which has begun and is under way; NULL: none */
        PairPlan *plan;
} Planning;

void pair_plan_deinit(PairPlan *plan) {
        pair_record_deinit(&plan->next);
        string_list_deinit(&plan->volumes);
}

static void planning_deinit(Planning *planning) {
        copy_group_deinit(&planning->owner);
}

static int write_next(Planning *planning, const char *news) {
        planning->plan->kind = PAIR_PLAN_WRITE;
        planning->plan->news = news;
        return PLANNED;
}

/* `plan->why` has the reason. Returns 0. */
static int note_obstacle(PairPlan *plan) {
        plan->is_stuck = true;
        return 0;
}

static void look_again(const Planning *planning, Usec at) {
        planning->plan->look_again = min_of(planning->plan->look_again ?: at, at);
}

/* Whether something has held for so long. */
static bool has_lasted(const Planning *planning, Usec *since, bool holds, Usec time) {
        *since = holds ? *since ?: planning->view->now : 0;
        if (holds && planning->view->now < *since + time)
                look_again(planning, *since + time);
        return holds && planning->view->now >= *since + time;
}

static bool is_current(const Planning *planning) {
        return str_equals(planning->record->epoch, registry_epoch(planning->registry));
}

static const PairReport *report_of(const Planning *planning, const PairMember *member) {
        static const PairReport none = {0};

        return registry_pair_report(planning->registry, member->machine, planning->pair->name) ?: &none;
}

/* ---- switches ---- */

/* Only a recovery gives data up. What a rewind replaces is kept as a copy. */
static int switch_for_transfer(Planning *planning) {
        const Transfer *transfer = planning->transfer;
        PairRecord *next = &planning->plan->next;
        const char *name;
        json_t *before;

        if (!transfer || transfer->step != STEP_SWITCHING || transfer_hands_over(transfer) ||
            transfer->pair_generation != next->generation || transfer->generation < pair_next_generation(next))
                return 0;
        pair_begin_switch(next, transfer->generation, json_object_iter_key(json_object_iter(transfer->volumes)),
                          transfer->kind == TRANSFER_MIRROR || transfer->kind == TRANSFER_UNMIRROR);
        json_object_foreach (transfer->volumes, name, before) {
                const PairParting parting =
                        transfer->kind == TRANSFER_UNMIRROR ? PAIR_PARTING_DELETED : PAIR_PARTING_GIVEN_UP;

                if ((transfer->leaves_pair ? pair_let_go(next, name, parting)
                                           : pair_take_in(next, name, json_amount(before, "generation"))) < 0)
                        return -ENOMEM;
        }
        return write_next(planning, NULL);
}

/*
 * A person has removed or abandoned the volume, or has adopted plain data of it. A backup may have a volume's
 * record from after a takeover, and the pair's from before, so only this epoch counts.
 */
static int follow_orders(Planning *planning) {
        PairRecord *next = &planning->plan->next;

        for (size_t i = 0; !planning->transfer && i < planning->record->volumes.length; i++) {
                const PairVolume *entry = &planning->record->volumes.items[i];
                const RegistryVolume *volume = registry_volume(planning->registry, entry->name);
                bool is_removed;

                if (!volume || volume->record.state >= VOLUME_UNREADABLE ||
                    !str_equals(volume->record.epoch, registry_epoch(planning->registry)) ||
                    volume->record.generation <= pair_volume_generation(planning->record, entry))
                        continue;
                is_removed = volume->record.state == VOLUME_REMOVING || volume->record.state == VOLUME_REMOVED;
                pair_begin_switch(next, pair_next_generation(next), entry->name, false);
                if (pair_let_go(next, entry->name, is_removed ? PAIR_PARTING_DELETED : PAIR_PARTING_GIVEN_UP) < 0)
                        return -ENOMEM;
                return write_next(planning, "a person's order takes a volume out of it");
        }
        return 0;
}

static int sweep(Planning *planning) {
        const PairRecord *record = planning->record;
        const RegistryVolume *subject = registry_volume(planning->registry, record->subject);
        const bool is_removed = !subject || subject->record.state == VOLUME_REMOVED;
        _cleanup_copy_group_ CopyGroup group = {0};
        bool is_well;

        if (record->swept == record->switched) {
                planning->clocks->well = 0;
                if (record->obsolete.length == 0 || report_of(planning, &record->home)->swept < record->swept)
                        return 0;
                planning->plan->next.obsolete.length = 0;
                return write_next(planning, NULL);
        }
        if (copy_group_of(planning->view->picture, record->subject, &group) < 0)
                return -ENOMEM;
        is_well = !is_removed && !planning->transfer && pair_check_steady(planning->registry, &group, NULL) >= 0 &&
                  registry_prove(planning->registry, &group, subject->record.machine, DEMAND_PORTS) == PROOF_PASSED;
        if (!has_lasted(planning, &planning->clocks->well, is_well, WELL_FOR) && !is_removed)
                return 0;
        /* The volumes have left, and have got yet other data since, as from a recovery. */
        if (record->volumes.length == 0 && !is_removed && subject->record.generation != record->switched)
                pair_spare_files(&planning->plan->next);
        planning->plan->next.swept = record->switched;
        return write_next(planning, "the old data is no longer needed");
}

/* ---- the end ---- */

static bool has_arriving_volume(const Planning *planning) {
        map_foreach (registry_volumes(planning->registry), entry) {
                const VolumeRecord *volume = &((const RegistryVolume *)entry->value)->record;

                if (volume->state == VOLUME_ARRIVING && volume->generation == planning->record->switched)
                        return true;
        }
        return false;
}

/* 1: a pair that has never had volumes can still become its group's. */
static int is_awaited(const Planning *planning) {
        const RegistryVolume *subject = registry_volume(planning->registry, planning->record->subject);
        const RegistryPair *chosen = NULL;

        if (planning->owner.volumes.length == 0 || !is_current(planning) || !subject ||
            !str_equals(subject->record.machine, planning->record->home.machine) ||
            registry_pair_has_rival(planning->registry, planning->pair))
                return 0;
        if (pair_find_for_group(planning->registry, planning->view->picture, &planning->owner, &chosen) < 0)
                return -ENOMEM;
        return chosen == planning->pair;
}

static int end(Planning *planning) {
        const PairRecord *record = planning->record;
        int r;

        if (planning->transfer || record->volumes.length > 0 || record->swept != record->switched ||
            has_arriving_volume(planning))
                return 0;
        r = is_awaited(planning);
        if (r != 0)
                return min_of(r, 0);
        planning->plan->next.state = PAIR_ENDED;
        return write_next(planning, "it has no volumes, and ends");
}

static void plan_for_ended(Planning *planning) {
        bool is_gone = true;

        map_foreach (registry_machines(planning->registry), entry) {
                const RegistryMachine *machine = entry->value;
                const PairReport *report = registry_pair_report(planning->registry, machine->id, planning->pair->name);

                is_gone = is_gone && !(report && report->has_files);
        }
        if (has_lasted(planning, &planning->clocks->ended, is_gone, ENDED_FOR))
                planning->plan->kind = PAIR_PLAN_DELETE;
}

/* ---- the two machines ---- */

static int hand_over(Planning *planning) {
        const Transfer *transfer = planning->transfer;
        const RegistryMachine *home = registry_machine(planning->registry, planning->record->home.machine);
        PairHandover handover = PAIR_HANDOVER_NONE;

        if (transfer && transfer_hands_over(transfer) && transfer->step == STEP_FINISHING &&
            str_equals(transfer->to, planning->record->partner.machine) &&
            registry_partner_is_intact(planning->registry, planning->pair))
                handover = registry_illness(home)->ill & ILLNESSES_OF_BROKEN_DISK ? PAIR_HANDOVER_NOW
                                                                                  : PAIR_HANDOVER_GENTLE;
        if (handover == planning->record->handover)
                return 0;
        planning->plan->next.handover = handover;
        return write_next(planning, NULL);
}

/* Finds the machine that should replace the partner now, or "". */
static int find_successor(Planning *planning, const char **ret) {
        const PairRecord *record = planning->record;
        const RegistryMachine *partner = registry_machine(planning->registry, record->partner.machine);
        const PartnerSearch search = {planning->registry, planning->view->picture, &planning->owner,
                                      record->size,       record->home.machine,    record->partner.machine};
        const int fit = partner_check_fit(&search, record->partner.machine, NULL);
        const PairReport *report = report_of(planning, &record->partner);
        const bool is_useful = fit >= 0 && report->is_connected && *report->standing.attachment;
        /* Nothing is lost by replacing one that has never had the volumes. */
        const bool is_hopeless = !partner || !partner->listed || (record->switched == 0 && !partner->present);
        int r;

        *ret = "";
        if (fit == -ENOMEM)
                return fit;
        if (!has_lasted(planning, &planning->clocks->unfit, !is_useful, PAIR_PARTNER_PATIENCE) && !is_hopeless)
                return 0;
        r = partner_choose(&search, ret, &planning->plan->why);
        if (r == -EAGAIN && fit >= 0 && report_of(planning, &record->home)->is_refused)
                *ret = record->partner.machine; /* it begins again with blank files */
        return r == -EAGAIN ? 0 : r;
}

static int replace_partner(Planning *planning) {
        const Transfer *transfer = planning->transfer;
        const char *successor = "";

        if (planning->record->volumes.length == 0 && planning->record->switched > 0)
                return 0;
        if (planning->clocks->partner != planning->record->partner.since)
                planning->clocks->unfit = 0;
        planning->clocks->partner = planning->record->partner.since;
        if (!transfer || !transfer_hands_over(transfer)) {
                if (find_successor(planning, &successor) < 0)
                        return -ENOMEM;
        } else if (transfer->step == STEP_SENDING && !pair_record_member(planning->record, transfer->to)) {
                successor = transfer->to;
        }
        if (str_equals(successor, planning->record->successor))
                return 0;
        TEXT_COPY(planning->plan->next.successor, successor);
        return write_next(planning, NULL);
}

static int grow(Planning *planning) {
        const PairMember *members[] = {&planning->record->home, &planning->record->partner};
        const uint64_t size = planning->owner.mirror;

        if (size <= planning->record->size)
                return 0;
        for (size_t i = 0; i < ARRAY_SIZE(members); i++) {
                const uint64_t has = min_of(report_of(planning, members[i])->file_size, size);

                if (registry_check_offer(planning->registry, members[i]->machine, size - has, &planning->plan->why) < 0)
                        return error_prefix(&planning->plan->why, note_obstacle(planning->plan), "it cannot grow");
        }
        planning->plan->next.size = size;
        return write_next(planning, "it grows");
}

/* ---- transfers ---- */

/* IDs begin with their time, so a new leader finds the same as the last. The pause doubles with each recent failure. */
static bool may_try(Planning *planning) {
        const RegistryTransfer *last = pair_find_last_transfer(planning->registry, planning->pair->name);
        char oldest[COPY_ID_SIZE];
        Usec pause = RETRY_FIRST / 2;

        if (!last || !transfer_has_failed(&last->record) || !transfer_changes_mirroring(&last->record))
                return !last || !transfer_is_under_way(&last->record);
        map_foreach (registry_transfers(planning->registry), entry) {
                const Transfer *other = &((const RegistryTransfer *)entry->value)->record;

                if (other->json && transfer_has_failed(other) && str_equals(other->pair, planning->pair->name))
                        pause = min_of(2 * pause, RETRY_MAX);
        }
        copy_id_make(planning->view->wall - (WallUsec)pause, 0, oldest);
        if (strcmp(last->id, oldest) < 0)
                return true;
        look_again(planning, planning->view->now + RETRY_FIRST / 2);
        (void)note_obstacle(planning->plan);
        (void)error_set(&planning->plan->why, 0, "it will try again; the last attempt has failed: %s",
                        last->record.problem);
        return false;
}

static int order(Planning *planning, PairPlanKind kind, const CopyGroup *group) {
        if (!may_try(planning) || pair_check_steady(planning->registry, group, &planning->plan->why) < 0) {
                string_list_deinit(&planning->plan->volumes);
                return 0;
        }
        planning->plan->kind = kind;
        return PLANNED;
}

/* 1: the volume has users, and they want no mirror or have another one. */
static int is_stray(const Planning *planning, const char *volume, CopyGroup *group) {
        const RegistryPair *chosen = NULL;

        if (copy_group_of(planning->view->picture, volume, group) < 0)
                return -ENOMEM;
        if (group->mirror == 0)
                return group->users.length > 0;
        if (pair_find_for_group(planning->registry, planning->view->picture, group, &chosen) < 0)
                return -ENOMEM;
        return chosen != planning->pair;
}

/* A volume without users stays for as long as nobody asks for the end of the mirror. */
static int bring_out(Planning *planning) {
        const PairVolumes *volumes = &planning->record->volumes;

        for (size_t i = 0; i < volumes->length; i++) {
                _cleanup_copy_group_ CopyGroup group = {0};
                const int r = is_stray(planning, volumes->items[i].name, &group);

                if (r < 0)
                        return r;
                if (r == 0)
                        continue;
                for (size_t k = 0; k < volumes->length; k++)
                        if ((planning->owner.volumes.length == 0 ||
                             string_list_contains(&group.volumes, volumes->items[k].name)) &&
                            string_list_add(&planning->plan->volumes, volumes->items[k].name) < 0)
                                return -ENOMEM;
                return order(planning, PAIR_PLAN_UNMIRROR, &group);
        }
        return 0;
}

/* The data goes in only while the partner has everything, so it is never less safe than before. */
static int bring_in(Planning *planning) {
        const CopyGroup *group = &planning->owner;
        const PairReport *home = report_of(planning, &planning->record->home);

        if (group->volumes.length > 0 && pair_check_wish(group, &planning->plan->why) < 0)
                return note_obstacle(planning->plan);
        if (!registry_partner_is_intact(planning->registry, planning->pair) || home->size < group->mirror)
                return 0;
        for (size_t i = 0; i < group->volumes.length; i++)
                if (!registry_pair_of(planning->registry, group->volumes.items[i]) &&
                    string_list_add(&planning->plan->volumes, group->volumes.items[i]) < 0)
                        return -ENOMEM;
        return planning->plan->volumes.length > 0 ? order(planning, PAIR_PLAN_MIRROR, group) : 0;
}

static const Transfer *find_transfer(const Registry *registry, const char *name) {
        map_foreach (registry_transfers(registry), entry) {
                const Transfer *transfer = &((const RegistryTransfer *)entry->value)->record;

                if (transfer->json && str_equals(transfer->pair, name) && transfer->step != STEP_QUEUED &&
                    transfer_is_under_way(transfer) && str_equals(transfer->epoch, registry_epoch(registry)))
                        return transfer;
        }
        return NULL;
}

int pair_plan(const PairView *view, const RegistryPair *pair, PairClocks *clocks, PairPlan *ret) {
        static int (*const in_any_epoch[])(Planning *) = {switch_for_transfer, follow_orders, sweep, end};
        static int (*const in_this_epoch[])(Planning *) = {hand_over, replace_partner, grow, bring_out, bring_in};
        _cleanup_(planning_deinit) Planning planning = {.view = view,
                                                        .registry = view->registry,
                                                        .pair = pair,
                                                        .record = &pair->record,
                                                        .clocks = clocks,
                                                        .transfer = find_transfer(view->registry, pair->name),
                                                        .plan = ret};
        int r = 0;

        if (pair->record.state == PAIR_ENDED)
                plan_for_ended(&planning);
        if (pair->record.state > PAIR_PAIRED)
                return 0;
        if (pair_record_duplicate(&pair->record, &ret->next) < 0 ||
            pair_find_owner(view->picture, pair, &planning.owner) < 0)
                return -ENOMEM;
        for (size_t i = 0; r == 0 && i < ARRAY_SIZE(in_any_epoch); i++)
                r = in_any_epoch[i](&planning);
        for (size_t i = 0; r == 0 && is_current(&planning) && i < ARRAY_SIZE(in_this_epoch); i++)
                r = in_this_epoch[i](&planning);
        return min_of(r, 0);
}

/* ---- a new pair ---- */

/* The search begins anywhere, since a machine may still have a device that a restored store has forgotten. -1: all are taken. */
static int choose_minor(const PairView *view) {
        bool is_taken[PAIR_PORTS] = {false};

        map_foreach (registry_pairs(view->registry), entry)
                is_taken[((const RegistryPair *)entry->value)->record.minor] = true;
        for (uint64_t i = 0; i < PAIR_PORTS; i++) {
                const uint64_t minor = ((uint64_t)view->wall / USEC_PER_MSEC + i) % PAIR_PORTS;

                if (!is_taken[minor])
                        return (int)minor;
        }
        return -1;
}

/* Volumes of another pair leave that first. */
static const char *find_plain_volume(const Registry *registry, const CopyGroup *group) {
        for (size_t i = 0; i < group->volumes.length; i++)
                if (!registry_pair_of(registry, group->volumes.items[i]))
                        return group->volumes.items[i];
        return NULL;
}

/* The first to answer need not be the best partner. A machine whose disk hangs is ill, and never answers. */
static bool have_all_offered(const Registry *registry) {
        map_foreach (registry_machines(registry), entry) {
                const RegistryMachine *machine = entry->value;

                if (machine->present && !machine->pair_offer && !machine->record.only_votes &&
                    !registry_illness(machine)->ill && machine->record.applications >= APPLICATIONS_MIRROR &&
                    string_list_contains(&registry_roles(registry)->trusted, machine->id))
                        return false;
        }
        return true;
}

int pair_plan_first(const PairView *view, const CopyGroup *group, PairPlan *ret) {
        const char *subject = find_plain_volume(view->registry, group), *partner = "";
        PartnerSearch search = {view->registry, view->picture, group, group->mirror, "", ""};
        const int minor = choose_minor(view);
        int r;

        if (!subject)
                return error_set(&ret->why, 0, "its volumes have yet to leave another mirror");
        if (pair_check_wish(group, &ret->why) < 0)
                return note_obstacle(ret);
        if (pair_check_steady(view->registry, group, &ret->why) < 0)
                return 0;
        if (!have_all_offered(view->registry))
                return error_set(&ret->why, 0, "the machines are asked for room");
        if (minor < 0)
                return error_set(&ret->why, note_obstacle(ret), "the cluster has %d mirrors, which is the limit",
                                 PAIR_PORTS);
        search.home = registry_volume(view->registry, subject)->record.machine;
        if (registry_check_offer(view->registry, search.home, group->mirror, &ret->why) < 0)
                return note_obstacle(ret);
        r = partner_choose(&search, &partner, &ret->why);
        if (r < 0)
                return r == -EAGAIN ? note_obstacle(ret) : r;
        ret->kind = PAIR_PLAN_WRITE;
        ret->news = "it is made";
        ret->next = (PairRecord){.state = PAIR_FILLING,
                                 .generation = 1,
                                 .size = group->mirror,
                                 .minor = (unsigned)minor,
                                 .home.since = 1,
                                 .partner.since = 1};
        TEXT_COPY(ret->next.epoch, registry_epoch(view->registry));
        TEXT_COPY(ret->next.home.machine, search.home);
        TEXT_COPY(ret->next.partner.machine, partner);
        TEXT_COPY(ret->next.subject, subject);
        (void)snprintf(ret->name, sizeof(ret->name), "%.*s-%" PRIx64, NAME_PART_MAX, subject,
                       (uint64_t)view->wall / USEC_PER_SEC);
        return 0;
}
