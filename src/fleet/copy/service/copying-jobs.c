/* Composes jobs from the mirror. Without memory a job is missing, and the next round composes it again. */
#include "fleet/copy/service/copying-jobs.h"

#include <errno.h>

#include "base/json.h"
#include "base/text.h"
#include "fleet/copy/keep.h"
#include "fleet/registry/illness.h"
#include "fleet/registry/pairs.h"
#include "fleet/registry/same-data.h"
#include "fleet/unit/application-keys.h"

enum { CLOCK_SKEW_SEC = 60 };

static uint64_t generation_of(const JobView *view, const char *name) {
        const RegistryVolume *volume = registry_volume(view->registry, name);

        return volume ? volume->record.generation : 0;
}

/* ---- holders ---- */

/* `is_ordered`: a transfer needs this very machine. Whether it takes data was checked when that was ordered. */
static bool may_hold(const JobView *view, const CopyGroup *group, const RegistryMachine *machine, bool is_ordered) {
        CopyCandidate candidate = registry_copy_candidate(view->registry, group, view->machine, machine);

        /* The list of workers lags behind a join. faering-copy tells a worker by its certificate, and passes it over. */
        candidate.is_worker = false;
        if (is_ordered) {
                candidate.naming = COPY_NAMES_IT;
                candidate.only_votes = false;
        }
        return copy_find_obstacle(&candidate) == COPY_OBSTACLE_NONE;
}

/*
 * Whether the machine comes last because the group could not recover there. A person can recover a group elsewhere, so
 * one that is not guarded stays with the machine that has its copies.
 */
static bool is_unfit(const JobView *view, const CopyGroup *group, const RegistryMachine *machine, bool has_copy) {
        const bool is_home = str_equals(machine->id, view->machine);
        const RegistryPair *pair = registry_pair_of_any(view->registry, &group->volumes);
        _cleanup_buffer_ Buffer why = BUFFER_INIT;

        if (pair) /* a copy on a third machine outlasts the loss of both */
                return pair_record_member(&pair->record, machine->id);
        if (group->recover_after == 0)
                return !has_copy && (is_home || !copy_group_could_run(view->picture, group, machine->id));
        return machine->record.applications < APPLICATIONS_RECOVER || is_home ||
               copy_group_find_misfit(view->picture, group, machine->id, &why) != 0;
}

/* Only a machine that a person has named may be a worker. */
static int add_holder(const JobView *view, const RegistryMachine *machine, bool named, bool has_copy, json_t *holders) {
        return json_array_append_new(holders,
                                     json_pack("{ss,ss,ss,sb,sb}", "id", machine->id, "name",
                                               registry_hostname(view->registry, machine), "url",
                                               machine->record.logs ?: "", "named", named, "hasCopy", has_copy));
}

/* `or_home`: the copy need not outlive its home. */
static json_t *list_holders(const JobView *view, const CopyGroup *group, const char *chosen, bool or_home) {
        const RegistryNote *latest = NULL;
        json_auto_t *holders = json_array();

        for (size_t i = 0; !latest && i < group->volumes.length; i++) /* one may be new, or left out */
                latest = registry_best_copy(view->registry, group->volumes.items[i], false);
        map_foreach (registry_machines(view->registry), entry) {
                const RegistryMachine *machine = entry->value;
                const bool is_home = str_equals(machine->id, view->machine);
                const bool has_copy = latest && str_equals(latest->machine, machine->id);

                if (*chosen && !str_equals(machine->id, chosen))
                        continue;
                if (!may_hold(view, group, machine, *chosen || (or_home && is_home)))
                        continue;
                if (add_holder(view, machine, *chosen || group->to.length > 0, has_copy, holders) < 0)
                        return NULL;
        }
        return take_ptr(holders);
}

static bool is_ill(const JobView *view, const json_t *holder) {
        return registry_illness(registry_machine(view->registry, json_text(holder, "id")))->ill;
}

/* An ill machine is still a better holder than one on which the group could never recover. */
static int rank_ill_holders(const JobView *view, json_t *holders) {
        bool has_better = false;
        json_t *holder;
        size_t i;

        json_array_foreach (holders, i, holder)
                has_better |= !json_flag(holder, "unfit") && !is_ill(view, holder);
        json_array_foreach (holders, i, holder)
                if (has_better && is_ill(view, holder) && json_object_set(holder, "unfit", json_true()) < 0)
                        return -ENOMEM;
        return 0;
}

int job_rank_holders(const JobView *view, json_t *job) {
        const char *volume = json_object_iter_key(json_object_iter(json_object_get(job, "volumes")));
        json_t *holders = json_object_get(job, "holders"), *holder;
        _cleanup_copy_group_ CopyGroup group = {0};
        size_t i;

        if (!volume || json_array_size(holders) < 2 ||
            str_equals(json_text(job, "reason"), copy_reason_names[COPY_EXPORT]))
                return 0;
        if (copy_group_of(view->picture, volume, &group) < 0)
                return -ENOMEM;
        json_array_foreach (holders, i, holder) {
                const RegistryMachine *machine = registry_machine(view->registry, json_text(holder, "id"));
                const bool unfit = is_unfit(view, &group, machine, json_flag(holder, "hasCopy"));

                if (json_object_set_new(holder, "unfit", json_boolean(unfit)) < 0)
                        return -ENOMEM;
        }
        return group.recover_after > 0 ? rank_ill_holders(view, holders) : 0;
}

/* What the job fails with if it has no holders. */
static int explain_holders(const JobView *view, const CopyGroup *group, const char *chosen, json_t *job) {
        const char *why = *chosen ? "the machine that is to get the data is away, or runs an older release"
                          : group->to.length > 0
                                  ? "the machines that CopyTo= names are away, run an older release, or do not exist"
                                  : "all other machines are away, ill, cordoned, or run an older release";
        _cleanup_buffer_ Buffer named = BUFFER_INIT;
        const char *more = "";

        map_foreach (registry_machines(view->registry), entry)
                if (((const RegistryMachine *)entry->value)->record.only_votes)
                        more = "; a machine that only votes takes no copies";
        for (size_t i = 0; !*chosen && i < group->to.length; i++)
                (void)buffer_printf(&named, "%s%s", i == 0 ? ": " : ", ", group->to.items[i]);
        return json_object_set_new(job, "whyNoHolder", json_sprintf("%s%s%s", why, text_of(&named), more)) < 0 ? -ENOMEM
                                                                                                               : 0;
}

/* ---- copies ---- */

static int add_units(const JobView *view, const CopyGroup *group, json_t *job) {
        json_t *volumes = json_object_get(job, "volumes");

        for (size_t i = 0; i < group->users.length; i++) {
                const UnitRequirements *asks = group->users.items[i]->requirements;
                const char *name = picture_unit_name(group->users.items[i]);
                const RegistryState *state = registry_state(view->registry, view->machine, name);
                bool writes = false;

                for (size_t k = 0; k < asks->volumes.length; k++)
                        writes = writes || json_object_get(volumes, asks->volumes.items[k]);
                if (writes && json_array_append_new(json_object_get(job, "units"), json_string(name)) < 0)
                        return -ENOMEM;
                if (json_array_append_new(json_object_get(job, "affected"), json_string(name)) < 0)
                        return -ENOMEM;
                if (writes && asks->copying.before && state && str_equals(state->record.active, "active") &&
                    json_object_set_new(json_object_get(job, "hooks"), name, json_string(asks->copying.before)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static bool has_data_of(const JobView *view, const CopyManifest *copy, json_t *volumes) {
        const char *pattern = picture_same_data(view->picture, json_object_iter_key(json_object_iter(volumes)) ?: "");

        return fields_overlap(copy->volumes, volumes) || (pattern && replicas_name_in(copy, pattern));
}

/* A copy that was made while a clock was ahead must not pass for the newest until that time has come. */
static int add_rank(const JobView *view, json_t *job) {
        WallUsec highest = 0;

        map_foreach (registry_copies(view->registry), entry) {
                const CopyManifest *copy = &((const RegistryNote *)entry->value)->manifest;

                if (copy->json && copy_is_regular(copy) && copy_rank(copy) > view->now &&
                    has_data_of(view, copy, json_object_get(job, "volumes")))
                        highest = max_of(highest, copy_rank(copy));
        }
        return highest > view->now &&
                               json_object_set_new(job, "after", json_integer(highest / (WallUsec)USEC_PER_MSEC)) < 0
                       ? -ENOMEM
                       : 0;
}

/* Takes `volumes`. */
static json_t *copy_job(const JobView *view, const CopyGroup *group, json_t *volumes, const char *holder,
                        CopyReason reason) {
        json_auto_t *job =
                json_pack("{ss,so,so,ss,sI,sI,s[],s[],s{}}", "do", "send", "volumes", volumes, "holders",
                          list_holders(view, group, holder, reason == COPY_EXPORT), "reason", copy_reason_names[reason],
                          "keepSec", (json_int_t)(group->keep / USEC_PER_SEC), "pauseMsec",
                          (json_int_t)(group->pause / USEC_PER_MSEC), "units", "affected", "hooks");

        if (!job || add_units(view, group, job) < 0 || add_rank(view, job) < 0)
                return NULL;
        return explain_holders(view, group, holder, job) < 0 ? NULL : take_ptr(job);
}

bool job_group_is_here(const JobView *view, const CopyGroup *group) {
        for (size_t i = 0; i < group->volumes.length; i++) {
                const RegistryVolume *volume = registry_volume(view->registry, group->volumes.items[i]);

                if (!volume || !volume_is_settled_on(&volume->record, registry_epoch(view->registry), view->machine))
                        return false;
        }
        return true;
}

/* The home's registration may have lapsed for a moment, which makes no copy due. */
static bool belongs_on_home(const JobView *view, const CopyGroup *group, const RegistryMachine *home) {
        CopyCandidate candidate = registry_copy_candidate(view->registry, group, home->id, home);

        candidate.is_away = candidate.has_broken_disk = false;
        return copy_find_obstacle(&candidate) == COPY_OBSTACLE_NONE;
}

bool job_may_count(const JobView *view, const RegistryNote *copy) {
        return copy->manifest.json && copy_is_regular(&copy->manifest) &&
               registry_machine(view->registry, copy->machine) &&
               copy->manifest.at <= view->now + (WallUsec)(CLOCK_SKEW_SEC * USEC_PER_SEC);
}

/* Whether the copy is one of the group's present data. */
static bool counts_for(const JobView *view, const CopyGroup *group, const RegistryNote *copy) {
        const RegistryMachine *holder = registry_machine(view->registry, copy->machine);
        bool has_any = false;

        if (!job_may_count(view, copy))
                return false;
        for (size_t i = 0; i < group->volumes.length; i++) {
                const char *name = group->volumes.items[i];
                const bool has_it = json_amount(copy->manifest.volumes, name) == generation_of(view, name);

                if (!has_it && !json_object_get(json_object_get(copy->json, "leftOut"), name))
                        return false;
                has_any = has_any || has_it;
        }
        return has_any && (!str_equals(holder->id, view->machine) || belongs_on_home(view, group, holder));
}

const RegistryNote *job_current_copy(const JobView *view, const CopyGroup *group) {
        for (size_t i = 0; i < group->volumes.length; i++) { /* one may be new, or left out */
                const char *name = group->volumes.items[i];
                const RegistryNote *copy = registry_best_copy(view->registry, name, false);

                if (copy && json_amount(copy->manifest.volumes, name) == generation_of(view, name))
                        return copy;
        }
        return NULL;
}

Usec job_time_to_copy(const JobView *view, const CopyGroup *group, bool only_present) {
        Usec age = group->every;

        map_foreach (registry_copies(view->registry), entry) {
                const RegistryNote *copy = entry->value;

                if (counts_for(view, group, copy) &&
                    (!only_present || registry_can_use_copies(registry_machine(view->registry, copy->machine))))
                        age = min_of(age, copy_age(&copy->manifest, view->now));
        }
        return group->every - age;
}

json_t *job_for_schedule(const JobView *view, const CopyGroup *group) {
        json_auto_t *volumes = json_object();

        for (size_t i = 0; i < group->volumes.length; i++)
                if (json_object_set_new(volumes, group->volumes.items[i],
                                        json_integer((json_int_t)generation_of(view, group->volumes.items[i]))) < 0)
                        return NULL;
        return copy_job(view, group, take_ptr(volumes), "", COPY_SCHEDULE);
}

/* ---- transfers ---- */

static json_t *generations_before(const Transfer *transfer) {
        json_auto_t *volumes = json_object();
        const char *name;
        json_t *record;

        json_object_foreach (transfer->volumes, name, record)
                if (json_object_set_new(volumes, name, json_integer((json_int_t)json_amount(record, "generation"))) < 0)
                        return NULL;
        return take_ptr(volumes);
}

static int add_place(const Transfer *transfer, json_t *job) {
        return transfer_has_pair(transfer) && json_object_set_new(job, "into", transfer_describe_place(transfer)) < 0
                       ? -ENOMEM
                       : 0;
}

static json_t *sending_job(const JobView *view, const RegistryTransfer *known) {
        const Transfer *transfer = &known->record;
        _cleanup_copy_group_ CopyGroup group = {0};
        json_auto_t *job = NULL;

        if (copy_group_of(view->picture, json_object_iter_key(json_object_iter(transfer->volumes)), &group) < 0)
                return NULL;
        if (transfer->kind == TRANSFER_COPY)
                return copy_job(view, &group, generations_before(transfer), transfer->to, transfer->reason);
        job = json_pack("{ss,so,so,ss,ss,sI,sI,sb,sO*}", "do", "send", "volumes", generations_before(transfer),
                        "holders", list_holders(view, &group, transfer->to, false), "copy", transfer->copy, "transfer",
                        transfer->id, "generation", (json_int_t)transfer->generation, "asked", (json_int_t)known->index,
                        "final", transfer->step == STEP_FINISHING, "sources", transfer->sources);
        if (add_place(transfer, job) < 0)
                return NULL;
        return explain_holders(view, &group, transfer->to, job) < 0 ? NULL : take_ptr(job);
}

/* The sizes of what is to come from a stored copy, by the names of the volumes that get it. NULL: they are not known. */
static json_t *list_sizes(const JobView *view, const Transfer *transfer) {
        const RegistryNote *copy = registry_note(registry_copies(view->registry), transfer->from, transfer->copy);
        json_t *stored = copy ? json_object_get(copy->json, "sizes") : NULL, *sizes = json_copy(stored), *source;
        const char *name;

        json_object_foreach (transfer->sources, name, source) /* without it, only the check for room is left out */
                (void)json_object_set(sizes, name, json_object_get(stored, json_as_text(source)));
        return sizes;
}

static json_t *aside_job(const JobView *view, const Transfer *transfer) {
        const bool clears = transfer->step == STEP_CLEARING;
        const bool keeps = transfer_has_pair(transfer) && !transfer->leaves_pair;

        return json_pack("{ss,sI,so,ss+,ss,so*,sb}", "do", "aside", "generation", (json_int_t)transfer->generation,
                         "volumes", generations_before(transfer), "id", transfer->id,
                         clears ? COPY_REPLACED_SUFFIX : COPY_ASIDE_SUFFIX, "reason",
                         copy_reason_names[clears ? COPY_REPLACED : COPY_SET_ASIDE], "sizes",
                         clears && !keeps ? list_sizes(view, transfer) : NULL, "keeps", keeps);
}

/* Data goes back only where its volume's record is again what it was. */
static json_t *sweeping_job(const JobView *view, const Transfer *transfer) {
        json_auto_t *back = json_object(), *job = NULL;
        const char *name;
        json_t *before;

        json_object_foreach (transfer->volumes, name, before) {
                const RegistryVolume *volume = registry_volume(view->registry, name);

                if (volume && volume_is_settled_on(&volume->record, transfer->epoch, view->machine) &&
                    !registry_pair_of(view->registry, name) &&
                    json_object_set_new(back, name, json_integer((json_int_t)volume->record.generation)) < 0)
                        return NULL;
        }
        job = json_pack("{ss,so,ss,sI,sO}", "do", "sweep", "volumes", generations_before(transfer), "transfer",
                        transfer->id, "generation", (json_int_t)transfer->generation, "back", back);
        return add_place(transfer, job) < 0 ? NULL : take_ptr(job);
}

json_t *job_for_transfer(const JobView *view, const RegistryTransfer *known) {
        _cleanup_transfer_case_ TransferCase facts = {0};
        const Transfer *transfer = &known->record;

        if (!transfer->json || !str_equals(transfer_worker(transfer), view->machine) ||
            registry_transfer_case(view->registry, known, &facts) < 0 || !transfer_job_is_safe(&facts) ||
            transfer_waits_for_disk(&facts))
                return NULL;
        if (transfer->step == STEP_SENDING || transfer->step == STEP_FINISHING)
                return sending_job(view, known);
        if (transfer->step == STEP_CLEARING || transfer->step == STEP_SETTING_ASIDE)
                return aside_job(view, transfer);
        if (transfer->kind == TRANSFER_DISCARD)
                return json_pack("{ss,s[s]}", "do", "delete", "copies", transfer->copy);
        if (transfer->step == STEP_SWEEPING)
                return sweeping_job(view, transfer);
        return json_pack("{ss,so,sI}", "do", "drop", "volumes", generations_before(transfer), "generation",
                         (json_int_t)transfer->generation);
}

/* ---- thinning ---- */

/* The manifest without the volumes that were removed since. Later copies lack those, and must still replace this one. */
static json_t *without_removed(const JobView *view, json_t *manifest) {
        json_t *rest = json_deep_copy(manifest), *generation;
        json_t *volumes = json_object_get(manifest, "volumes");
        const char *name;

        if (str_equals(json_text(manifest, "reason"), copy_reason_names[COPY_IMPORT]))
                return rest;
        json_object_foreach (volumes, name, generation) {
                const RegistryVolume *volume = registry_volume(view->registry, name);

                if (volume && volume->record.state == VOLUME_REMOVED &&
                    volume->record.generation > json_amount(volumes, name))
                        (void)json_object_del(json_object_get(rest, "volumes"), name);
        }
        return rest;
}

/* The copies of instances that hold the same data are one history. So each of their volumes is listed by one name. */
static int unify_names(const JobView *view, json_t *manifest) {
        json_auto_t *unified = json_object();
        json_t *generation;
        const char *name;

        json_object_foreach (json_object_get(manifest, "volumes"), name, generation) {
                const char *pattern = picture_pattern_of_volume(view->picture, name);
                _cleanup_free_ char *common = strdup(pattern ?: name);

                if (common && pattern)
                        common[strcspn(common, SAME_DATA_ANY)] = '0';
                if (json_object_set(unified, common, generation) < 0)
                        return -ENOMEM;
        }
        return json_object_set(manifest, "volumes", unified) < 0 ? -ENOMEM : 0;
}

static bool is_in_use(const JobView *view, const CopyManifest *copy) {
        map_foreach (registry_transfers(view->registry), entry) {
                const Transfer *transfer = &((const RegistryTransfer *)entry->value)->record;

                if (transfer->json && transfer_is_under_way(transfer) && str_equals(transfer->copy, copy->id))
                        return true;
        }
        return false;
}

static bool is_replaced_by_any_instance(const JobView *view, const CopyManifest *copy, const char *pattern) {
        const RegistryNote *best = replicas_best_copy(view->registry, pattern);

        return best && registry_can_use_copies(registry_machine(view->registry, best->machine)) &&
               !str_equals(best->machine, view->machine) && copy_rank(&best->manifest) > copy_rank(copy) &&
               json_object_size(best->manifest.volumes) >= json_object_size(copy->volumes);
}

/* A copy on the volumes' own home is no replacement. */
static bool is_replaced_elsewhere(const JobView *view, const CopyManifest *copy) {
        const char *name = json_object_iter_key(json_object_iter(copy->volumes));
        const char *pattern = picture_pattern_of_volume(view->picture, name);
        const RegistryNote *best = registry_best_copy(view->registry, name, false);
        const RegistryMachine *holder = best ? registry_machine(view->registry, best->machine) : NULL;
        const RegistryVolume *volume = registry_volume(view->registry, name);

        if (pattern)
                return is_replaced_by_any_instance(view, copy, pattern);
        return holder && registry_can_use_copies(holder) && !str_equals(holder->id, view->machine) && volume &&
               !str_equals(holder->id, volume->record.machine) && copy_rank(&best->manifest) > copy_rank(copy) &&
               copy_covers(&best->manifest, copy);
}

json_t *job_for_thinning(const JobView *view, json_t *copies, const json_t *spared) {
        _cleanup_free_ CopyManifest *manifests = calloc(json_object_size(copies) + 1, sizeof(*manifests));
        json_auto_t *unneeded = json_array();
        size_t count = 0;
        const char *id;
        json_t *json;

        if (!manifests)
                return NULL;
        json_object_foreach (copies, id, json) {
                _cleanup_copy_manifest_ CopyManifest whole = {0};
                json_auto_t *rest = copy_manifest_read(json, &whole) < 0 ? NULL : without_removed(view, json);

                if (rest && json_object_size(json_object_get(rest, "volumes")) == 0 && !is_in_use(view, &whole))
                        (void)json_array_append_new(unneeded, json_string(whole.id));
                if (rest && unify_names(view, rest) == 0)
                        count += copy_manifest_read(rest, &manifests[count]) >= 0;
        }
        for (size_t i = 0; i < count; i++) {
                const CopyManifest *copy = &manifests[i];
                const bool is_old = copy_age(copy, view->now) > copy->keep;

                if (!is_in_use(view, copy) && !json_has_text(spared, copy->id) &&
                    !copy_is_kept(manifests, count, i, view->now, is_old && is_replaced_elsewhere(view, copy)))
                        (void)json_array_append_new(unneeded, json_string(copy->id));
        }
        for (size_t i = 0; i < count; i++)
                copy_manifest_deinit(&manifests[i]);
        return json_array_size(unneeded) > 0 ? json_pack("{ss,sO}", "do", "delete", "copies", unneeded) : NULL;
}
