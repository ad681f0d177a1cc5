/*
 * Each round compares the jobs that the mirror asks for with those that run, as the agent does with units. Two jobs
 * never work on one volume at once, and a job that is no longer asked for is ended first.
 *
 * Nothing but the pauses of failed copies is remembered over a restart of the daemon. Every job can be repeated from its beginning.
 */
#include "fleet/copy/service/copying.h"

#include <errno.h>

#include "base/json.h"
#include "fleet/copy/service/copying-jobs.h"
#include "fleet/copy/service/copying-pauses.h"
#include "fleet/copy/service/copying-replicas.h"
#include "fleet/copy/service/copying-standby.h"
#include "fleet/registry/recorder.h"
#include "fleet/schedule/homes.h"

#define THINNING_KEY "thinning"
#define STANDBY_KEY "standby"
#define DELAYED "; the next attempt is delayed, because retries may pause the units for only 30 s in ten minutes"
#define SHORTENED " (this was a retry, whose pause had less time than CopyPause= allows)"

enum {
        SCHEDULED_AT_ONCE = 2,
        TRIES_MAX = 4,      /* of a job that somebody waits for, while its failures are temporary */
        RETRY_MSEC = 250,   /* after the first failure; it doubles */
        RETRY_SEC_MAX = 30, /* of a transfer's job */
        SCHEDULE_RETRY_SEC = 10,
        ARRIVAL_SEC = 30,     /* within which a holder lists a new copy */
        WARM_UP_SEC = 120,    /* a scheduled copy waits so long for units that are starting */
        LOOK_SEC = 3,         /* at the copies on the disk */
        HOLDER_AWAY_SEC = 15, /* a guarded group's holder may restart its daemon before another gets a copy */
        STANDBY_RETRY_SEC_MAX = 60,
        THINNING_SEC = 600,
        PROGRESS_SEC = 1,
        WRITES_AT_ONCE = 16,
};

/* One job with all its attempts. It stays as long as its report is needed. */
typedef struct Task {
        ListNode link;
        Copying *copying;
        char *key;       /* of its report */
        uint64_t asked;  /* the index of its transfer's record; 0: it has none */
        bool wanted;     /* in this round */
        bool persists;   /* it is tried for ever while its failures are temporary */
        bool is_standby; /* it keeps this machine ready for a guarded group, and is repeated as a check */
        Usec every;      /* of a schedule */
        json_t *job;     /* of the last attempt */
        json_t *news;    /* all that the attempt has told */
        json_t *report;  /* NULL: there is nothing to say */
        CopierJob *running;
        bool cancelled, paused, ended;
        bool lost_holder; /* the attempt is being ended because of that */
        bool is_delayed;  /* the next attempt waits for its pause to be permitted */
        AttemptPause pause;
        WallUsec pause_ended;
        JobState state;
        unsigned failures;
        Usec not_before, due_since, reported;
        Usec holder_left;     /* of a schedule: since when the newest copy's machine is away; 0: it is not */
        Usec reluctant_since; /* of a schedule: since when it is due with TURN_RELUCTANT; 0: it is not */
} Task;

struct Copying {
        const char *machine, *instance;
        Cluster *cluster;
        Registry *registry;
        Copier *copier;
        const CopyingEvents *events;
        void *userdata;
        List tasks;
        json_t *book;           /* see copying-pauses.h; NULL before the first round */
        json_t *images;         /* of applications, by their bundles; NULL: they were not read */
        StoreCall *images_call; /* that reads them */
        Usec images_next;       /* before which they are not read again */
        Usec now, next, look_next, thin_next;
        bool dirty, closed;
        bool thin;        /* copies may have become unneeded */
        size_t writing;   /* notes under way */
        uint64_t written; /* index of the last that was taken */
};

static void wake(Copying *copying) {
        copying->dirty = true;
        copying->events->wake(copying->userdata);
}

static void wake_at(Copying *copying, Usec at) {
        copying->next = min_of(copying->next, at);
}

/* A write would list a machine again that was removed, or speak for another one with the same ID. */
static bool is_registered(const Copying *copying) {
        const RegistryMachine *self = registry_machine(copying->registry, copying->machine);

        return self && self->present && str_equals(self->record.instance, copying->instance);
}

/* ---- tasks ---- */

static void tell_pause(Task *task, bool paused) {
        const WallUsec now = task->copying->copier->wall(task->copying->copier);
        const json_t *unit;
        size_t i;

        if (task->paused == paused)
                return;
        task->paused = paused;
        if (paused)
                pause_book_begin(task->copying->book, task->job, &task->pause, now);
        else
                task->pause_ended = now;
        if (task->pause.is_booked)
                wake(task->copying);
        json_array_foreach (json_object_get(task->job, "affected"), i, unit)
                task->copying->events->pauses(task->copying->userdata, json_string_value(unit), paused);
}

static void task_free(Task *task) {
        if (task->running)
                task->copying->copier->cancel(task->running, true);
        list_unlink(&task->link);
        free(task->key);
        json_decref(task->job);
        json_decref(task->news);
        json_decref(task->report);
        free(task);
}

/* Marks it as wanted. NULL without memory. */
static Task *want_task(Copying *copying, const char *key, uint64_t asked) {
        Task *task;

        list_foreach (&copying->tasks, node) {
                task = container_of(node, Task, link);
                if (!task->cancelled && task->asked == asked && str_equals(task->key, key)) {
                        task->wanted = true;
                        return task;
                }
        }
        task = calloc(1, sizeof(*task));
        if (!task)
                return NULL;
        *task = (Task){.copying = copying, .key = strdup(key), .asked = asked, .wanted = true};
        list_append(&copying->tasks, &task->link);
        if (task->key)
                return task;
        task_free(task);
        return NULL;
}

/* A schedule reports only its failures, so that a healthy cluster writes nothing but the copies. */
static void compose_report(Task *task) {
        const char *problem = json_text(task->news, "problem");

        json_decref(take_ptr(task->report));
        if (!task->asked && !*problem)
                return;
        task->report = json_pack("{sI,ss,ss+,ss,sI,sI,ss,ss}", "asked", (json_int_t)task->asked, "state",
                                 job_state_names[task->asked ? task->state : JOB_FAILED], "problem", problem,
                                 task->is_delayed ? DELAYED : "", "doing", json_text(task->news, "doing"), "bytes",
                                 (json_int_t)json_amount(task->news, "bytes"), "total",
                                 (json_int_t)json_amount(task->news, "total"), "copy", json_text(task->news, "copy"),
                                 "holder", json_text(task->news, "holder"));
        task->reported = task->copying->now;
}

/* A holder reports also that it has the images, because a recovery waits for that. */
static void report_images(Task *task, const json_t *job, const char *image, const char *problem) {
        json_decref(task->report);
        task->report = json_pack("{sO,ss,ss}", "units", json_object_get(job, "units"), "image", *problem ? image : "",
                                 "problem", problem);
}

static void on_told(void *userdata, json_t *news) {
        Task *task = userdata;

        (void)json_object_update(task->news, news);
        tell_pause(task, json_flag(task->news, "paused"));
        if (*json_text(news, "image") && task->failures == 0)
                report_images(task, task->job, json_text(news, "image"), "it is being fetched");
        if (task->asked || task->is_standby)
                wake(task->copying);
}

static void on_ended(void *userdata, bool succeeded) {
        Task *task = userdata;

        task->running = NULL;
        task->ended = true;
        tell_pause(task, false);
        if (succeeded)
                (void)json_object_del(task->news, "problem");
        else if (task->lost_holder)
                (void)json_object_update_new(task->news, json_pack("{ss,sb}", "problem",
                                                                   "the machine that received the data has gone",
                                                                   "temporary", true));
        else if (!*json_text(task->news, "problem"))
                (void)json_object_set_new(task->news, "problem", json_string("out of memory"));
        if (!succeeded && task->pause.begun && task->pause.is_shortened)
                (void)json_object_set_new(task->news, "problem",
                                          json_sprintf("%s" SHORTENED, json_text(task->news, "problem")));
        if (task->pause.begun)
                pause_book_end(task->copying->book, task->job, &task->pause, task->pause_ended,
                               json_text(task->news, "problem"));
        task->copying->look_next = 0;
        wake(task->copying);
}

static Usec pause_after_failure(const Task *task) {
        const unsigned doublings = min_of(task->failures - 1, 20U);

        if (!task->asked)
                return min_of((SCHEDULE_RETRY_SEC * USEC_PER_SEC) << doublings, task->every);
        return min_of((RETRY_MSEC * USEC_PER_MSEC) << doublings, RETRY_SEC_MAX * USEC_PER_SEC);
}

/* The engine records the copies that somebody has ordered. */
static void record_scheduled(const Task *task) {
        const Copying *copying = task->copying;
        const char *problem = json_text(task->news, "problem"), *copy = json_text(task->news, "copy"), *volume;
        json_t *generation;

        json_object_foreach (json_object_get(task->job, "volumes"), volume, generation) {
                const ApplicationName application =
                        recorder_application_of_volume(copying->registry, &copying->cluster->picture, volume);
                Event event = {.type = "volume", .subject = volume, .application = application.text};

                if (*problem) {
                        event.phrase = "failed to be copied";
                        event.reason = problem;
                        recorder_add_failure(copying->registry, &event);
                } else if (*copy) {
                        event.action = "copied";
                        event.reason = "its scheduled copy was due";
                        event.machine = copying->machine;
                        event.other = json_text(task->news, "holder");
                        recorder_commit(copying->registry, recorder_draft(copying->registry, EVENT_CLASS_COPIES, &event,
                                                                          "was copied from %s to %s as %s",
                                                                          event.machine, event.other, copy));
                }
        }
}

static void conclude_standby(Task *task, const char *problem) {
        _cleanup_free_ char *note = str_printf("this machine is not ready for a recovery: %s", problem);

        if (note && task->failures == 1)
                task->copying->events->note(task->copying->userdata, note);
        if (str_equals(json_text(task->job, "do"), "images"))
                report_images(task, task->job, json_text(task->news, "image"), problem);
        else
                compose_report(task);
}

/* A job that sends a stored copy says nothing about the volumes. */
static void tell_unreadable(const Task *task) {
        const Copying *copying = task->copying;
        const char *volume;
        json_t *generation;

        if (!copying->events->unreadable || *json_text(task->job, "copy"))
                return;
        json_object_foreach (json_object_get(task->job, "volumes"), volume, generation)
                copying->events->unreadable(copying->userdata, volume);
}

/* The attempt has ended, and the round knows the time. */
static void conclude(Task *task) {
        Copying *copying = task->copying;
        const char *problem = json_text(task->news, "problem");
        const char *volume = json_object_iter_key(json_object_iter(json_object_get(task->job, "volumes")));
        _cleanup_free_ char *note = NULL;

        task->ended = task->lost_holder = false;
        task->due_since = 0;
        task->failures = *problem ? task->failures + 1 : 0;
        task->not_before =
                copying->now + (*problem ? pause_after_failure(task) : min_of(task->every, ARRIVAL_SEC * USEC_PER_SEC));
        if (task->is_standby) {
                conclude_standby(task, problem);
                return;
        }
        if (*problem && json_flag(task->news, "unreadable"))
                tell_unreadable(task);
        if (task->asked && !*problem)
                task->state = JOB_DONE;
        else if (task->asked && !(json_flag(task->news, "temporary") && (task->persists || task->failures < TRIES_MAX)))
                task->state = JOB_FAILED;
        if (*problem && volume)
                note = str_printf("the work on copies of volume %s has failed: %s", volume, problem);
        else if (*problem)
                note = str_printf("cannot delete old copies: %s", problem);
        else if (*json_text(task->news, "copy"))
                note = str_printf("volume %s has the new copy %s on machine %s", volume ?: "",
                                  json_text(task->news, "copy"), json_text(task->news, "holder"));
        if (note)
                copying->events->note(copying->userdata, note);
        if (!task->asked && !task->cancelled)
                record_scheduled(task);
        if (!str_equals(task->key, THINNING_KEY))
                compose_report(task);
}

/* The end of the job that is in the way brings the next round. */
static bool must_queue(const Copying *copying, const Task *task, json_t *job) {
        size_t scheduled = 0;

        list_foreach (&copying->tasks, node) {
                const Task *other = container_of(node, Task, link);

                if (other->running &&
                    fields_overlap(json_object_get(job, "volumes"), json_object_get(other->job, "volumes")))
                        return true;
                scheduled += other->running && !other->asked && !other->is_standby;
        }
        return !task->asked && !task->is_standby && scheduled >= SCHEDULED_AT_ONCE;
}

static bool may_try(Task *task) {
        if (task->running || task->state != JOB_RUNNING)
                return false;
        if (task->not_before > task->copying->now)
                wake_at(task->copying, task->not_before);
        return task->not_before <= task->copying->now;
}

/* The problem of the last attempt stays until this one has ended. */
static void try_job(Task *task, json_t *job) {
        static const CopierEvents events = {.told = on_told, .ended = on_ended};
        Copier *copier = task->copying->copier;
        Error error = ERROR_NONE;
        json_t *news;

        if (!job || must_queue(task->copying, task, job))
                return;
        news = json_pack("{ss}", "problem", json_text(task->news, "problem"));
        json_decref(task->news);
        task->news = news;
        json_decref(task->job);
        task->job = json_incref(job);
        if (copier->start(copier, job, &events, task, &task->running, &error) >= 0)
                return;
        (void)json_object_set_new(task->news, "problem", json_string(error.text));
        on_ended(task, false);
}

/* For a job that makes a copy. A person's order gets its first attempt in any case. Off-site saving repeats by itself. */
static void try_copy(Task *task, json_t *job, const JobView *view) {
        const Usec bound = json_amount(job, "pauseMsec") * USEC_PER_MSEC;
        const bool is_free = task->asked && task->failures == 0 &&
                             !str_equals(json_text(job, "reason"), copy_reason_names[COPY_EXPORT]);
        const PausePermit permit = is_free ? (PausePermit){.bound = bound}
                                           : pause_book_permit(task->copying->book, job, task->every, view->now);
        const bool was_delayed = task->is_delayed;

        task->is_delayed = permit.wait > 0;
        if (task->is_delayed) {
                json_decref(task->news);
                task->news = json_pack("{ss}", "problem", pause_book_problem(task->copying->book, job));
                task->state = task->asked ? JOB_FAILED : task->state;
                wake_at(task->copying, task->copying->now + permit.wait);
        }
        if (task->is_delayed || was_delayed)
                compose_report(task);
        if (task->is_delayed || !may_try(task) ||
            json_object_set_new(job, "pauseMsec", json_integer((json_int_t)(permit.bound / USEC_PER_MSEC))) < 0)
                return;
        task->pause = (AttemptPause){.bound = permit.bound, .is_shortened = permit.bound < bound};
        if (!must_queue(task->copying, task, job) && job_rank_holders(view, job) >= 0)
                try_job(task, job);
}

/* ---- what is wanted ---- */

/* A machine that was cut off hears of a recovery while its units still run. */
static bool waits_for_units(Copying *copying, const Transfer *transfer) {
        const char *name;
        json_t *record;

        if (transfer->step == STEP_SENDING || transfer->step == STEP_SWEEPING || transfer->kind == TRANSFER_DISCARD ||
            (transfer->step == STEP_FINISHING && !transfer_relocates(transfer)))
                return false;
        json_object_foreach (transfer->volumes, name, record)
                if (copying->events->is_in_use(copying->userdata, name)) {
                        wake_at(copying, copying->now + RETRY_MSEC * USEC_PER_MSEC);
                        return true;
                }
        return false;
}

static void tend_transfer(Copying *copying, const JobView *view, const RegistryTransfer *transfer) {
        json_auto_t *job = job_for_transfer(view, transfer);
        Task *task = job ? want_task(copying, transfer->id, transfer->index) : NULL;

        if (!task)
                return;
        /* A move that fails while its units are stopped lets them run again. */
        task->persists = transfer->record.kind != TRANSFER_COPY &&
                         !(transfer_relocates(&transfer->record) && transfer->record.step == STEP_FINISHING);
        if (may_try(task) && !waits_for_units(copying, &transfer->record)) {
                if (json_object_get(job, "pauseMsec"))
                        try_copy(task, job, view);
                else
                        try_job(task, job);
        }
        if (!task->running)
                return;
        if (task->report && task->reported + PROGRESS_SEC * USEC_PER_SEC > copying->now)
                wake_at(copying, task->reported + PROGRESS_SEC * USEC_PER_SEC);
        else if (*json_text(task->news, "doing"))
                compose_report(task);
}

static bool has_launched_user(const CopyGroup *group) {
        for (size_t i = 0; i < group->users.length; i++)
                if (group->users.items[i]->desired == UNIT_LAUNCHED)
                        return true;
        return false;
}

/* A database that is only placed, or still being set up, would miss its CopyBefore=, and the copy would be worth nothing.
 * A group also waits after a recovery or a rewind: a unit that starts during the pause makes the copy fail. */
static bool is_warming_up(Task *task, const JobView *view, const CopyGroup *group) {
        Copying *copying = task->copying;
        const RegistryVolume *first = registry_volume(view->registry, group->volumes.items[0]);
        const bool is_stopped_with_copy = group->recover_after == 0 && !has_launched_user(group) &&
                                          registry_best_copy(view->registry, first->name, true);

        task->due_since = task->due_since ?: copying->now;
        if (is_stopped_with_copy || job_current_copy(view, group) || task->failures > 0 ||
            copying->now >= task->due_since + WARM_UP_SEC * USEC_PER_SEC ||
            (has_launched_user(group) &&
             registry_prove(view->registry, group, view->machine, DEMAND_HEALTH) != PROOF_PENDING))
                return false;
        wake_at(copying, copying->now + USEC_PER_SEC);
        return true;
}

/* A guarded group cannot recover from a machine that is away, so that machine's copies soon cease to count. */
static Usec time_to_copy(Task *task, const JobView *view, const CopyGroup *group) {
        const Usec now = task->copying->now, left = job_time_to_copy(view, group, false);
        const Usec without = group->recover_after > 0 ? job_time_to_copy(view, group, true) : left;
        Usec due;

        if (without == left) {
                task->holder_left = 0;
                return left;
        }
        task->holder_left = task->holder_left ?: now;
        due = task->holder_left + HOLDER_AWAY_SEC * USEC_PER_SEC;
        return due > now ? min_of(left, due - now) : without;
}

static bool has_holder(const json_t *job) {
        return json_array_size(json_object_get(job, "holders")) > 0;
}

/* Changes of health and of roles bring no round, so an instance that waits for its turn looks again. */
static Usec time_to_copy_replica(Task *task, const JobView *view, const Replicas *replicas, ReplicaTurn turn) {
        const Usec now = task->copying->now, left = replica_time_to_copy(view, replicas, task->every);

        if (left > 0 || turn != TURN_RELUCTANT)
                task->reluctant_since = 0;
        if (left > 0 || turn == TURN_OF_THIS)
                return left;
        if (turn == TURN_OF_OTHER)
                return LOOK_SEC * USEC_PER_SEC;
        task->reluctant_since = task->reluctant_since ?: now;
        return now < task->reluctant_since + WARM_UP_SEC * USEC_PER_SEC ? LOOK_SEC * USEC_PER_SEC : 0;
}

/* `volume` is one of the group's, from a unit with CopyEvery=. */
static void tend_schedule(Copying *copying, const JobView *view, const CopyGroup *group, const char *volume) {
        _cleanup_free_ char *key = registry_group_key(REGISTRY_JOB_SCHEDULE, group);
        Task *task = key && job_group_is_here(view, group) ? want_task(copying, key, 0) : NULL;
        _cleanup_replicas_ Replicas replicas = {0};
        json_auto_t *job = NULL;
        ReplicaTurn turn;
        Usec left;

        if (!task || replicas_find(view->registry, view->picture, volume, &replicas) < 0)
                return;
        turn = replicas.pattern ? replica_turn(view, &replicas, volume) : TURN_OF_THIS;
        if (task->running && turn == TURN_OF_OTHER && replicas_of_volume(&replicas, volume)->roles > 0)
                task->wanted = false; /* it has taken over during its copy, and must not be paused now */
        if (task->running)
                return;
        task->every = group->every;
        left = replicas.pattern ? time_to_copy_replica(task, view, &replicas, turn) : time_to_copy(task, view, group);
        if (left > 0) { /* also after a copy that somebody has asked for */
                json_decref(take_ptr(task->report));
                task->failures = 0;
                task->is_delayed = false;
                wake_at(copying, copying->now + left);
                return;
        }
        job = job_for_schedule(view, group);
        if (task->failures > 0 && !has_holder(task->job) && has_holder(job)) /* the cause of the failure is gone */
                task->not_before = 0;
        if (may_try(task) && is_warming_up(task, view, group))
                return;
        if (job)
                try_copy(task, job, view);
}

static void tend_schedules(Copying *copying, const JobView *view) {
        _cleanup_string_list_ StringList seen = {0};

        for (size_t i = 0; i < view->picture->with_volumes.length; i++) {
                const UnitRequirements *asks = view->picture->with_volumes.items[i]->requirements;
                _cleanup_copy_group_ CopyGroup group = {0};
                const char *name = asks->volumes.items[0];

                if (asks->copying.every == 0 || !str_equals(picture_home(view->picture, name) ?: "", view->machine) ||
                    string_list_contains(&seen, name) || copy_group_of(view->picture, name, &group) < 0)
                        continue;
                (void)string_list_add_all(&seen, &group.volumes); /* at worst a group is looked at twice */
                if (group.every > 0)
                        tend_schedule(copying, view, &group, name);
        }
}

/* ---- standing ready ---- */

/* NULL without memory. */
static Task *want_standby_task(Copying *copying, const char *kind, const CopyGroup *group) {
        _cleanup_free_ char *key = group ? registry_group_key(kind, group) : strdup(kind);
        Task *task = key ? want_task(copying, key, 0) : NULL;

        if (!task)
                return NULL;
        task->is_standby = true;
        task->every = STANDBY_RETRY_SEC_MAX * USEC_PER_SEC;
        return task;
}

/* A job that differs from the last one starts as soon as that has ended. */
static void repeat_job(Task *task, json_t *job) {
        if (!json_equal(job, task->job))
                task->not_before = 0;
        if (may_try(task))
                try_job(task, job);
}

static void on_versions(void *userdata, const StoreReply *reply) {
        Copying *copying = userdata;

        copying->images_call = NULL;
        if (reply->r >= 0 && reply->node) {
                json_decref(copying->images);
                copying->images = standby_read_images(reply->node);
        }
        wake(copying);
}

static void read_versions(Copying *copying) {
        if (copying->images_call)
                return;
        if (copying->now >= copying->images_next) { /* after a failure, a later round tries again */
                copying->images_next = copying->now + LOOK_SEC * USEC_PER_SEC;
                (void)registry_read_versions(copying->registry, on_versions, copying, &copying->images_call);
        }
        wake_at(copying, copying->images_next);
}

/* Adds the images to `all`. */
static void tend_images(Copying *copying, const JobView *view, const CopyGroup *group, json_t *all) {
        Task *task = want_standby_task(copying, REGISTRY_JOB_IMAGES, group);
        json_auto_t *job = job_for_images(view, group, copying->images);

        if (!task || !job)
                return;
        (void)json_array_extend(all, json_object_get(job, "images")); /* one that is pruned is fetched again */
        if (task->running && !json_equal(job, task->job)) {
                task->wanted = false; /* a slow pull of an image that was replaced must not delay the next */
        } else if (json_flag(job, "unknown")) {
                json_decref(take_ptr(task->job));
                report_images(task, job, "", "it has not yet read the record of the application's version");
                read_versions(copying);
        } else {
                repeat_job(task, job);
        }
}

/* Runs the jobs of the groups for which this machine stands ready, and adds what these need to the job "standby". */
static int tend_held_groups(Copying *copying, const JobView *view, const Task *tidying, json_t *arriving, json_t *job) {
        _cleanup_string_list_ StringList seen = {0};

        for (size_t i = 0; i < view->picture->with_volumes.length; i++) {
                const UnitRequirements *asks = view->picture->with_volumes.items[i]->requirements;
                _cleanup_copy_group_ CopyGroup group = {0};
                json_auto_t *update = NULL;
                const RegistryNote *copy;
                Task *task;

                if (asks->copying.recover_after == 0 || string_list_contains(&seen, asks->volumes.items[0]))
                        continue;
                if (copy_group_of(view->picture, asks->volumes.items[0], &group) < 0 ||
                    string_list_add_all(&seen, &group.volumes) < 0)
                        return -ENOMEM;
                if (standby_is_partner(view, &group))
                        tend_images(copying, view, &group, json_object_get(job, "images"));
                copy = standby_find_copy(view, &group);
                if (!copy)
                        continue;
                if (!standby_is_partner(view, &group))
                        tend_images(copying, view, &group, json_object_get(job, "images"));
                task = want_standby_task(copying, REGISTRY_JOB_READY, &group);
                update = json_pack("{ss,ss,sO}", "do", "ready", "copy", copy->name, "volumes", copy->manifest.volumes);
                if (!task || json_object_update(json_object_get(job, "kept"), copy->manifest.volumes) < 0)
                        return -ENOMEM;
                if (fields_overlap(json_object_get(tidying->job, "kept"), copy->manifest.volumes) &&
                    !tidying->running && !fields_overlap(arriving, copy->manifest.volumes))
                        repeat_job(task, update);
        }
        return 0;
}

/* A transfer to this machine lets an update end, and then takes or deletes the trees itself. */
static void tend_standby(Copying *copying, const JobView *view) {
        json_auto_t *arriving = standby_list_arriving(view);
        json_auto_t *job = json_pack("{ss,s{},s[]}", "do", "standby", "kept", "images");
        const bool registered = is_registered(copying); /* until then, another machine's copy passes for the best */
        Task *task = want_standby_task(copying, STANDBY_KEY, NULL);

        list_foreach (&copying->tasks, node) {
                Task *other = container_of(node, Task, link);

                if (other->is_standby && !other->cancelled)
                        other->wanted |=
                                !registered || fields_overlap(arriving, json_object_get(other->job, "volumes"));
        }
        if (!registered || !task || !arriving || tend_held_groups(copying, view, task, arriving, job) < 0)
                return;
        if (json_object_size(json_object_get(job, "kept")) == 0 &&
            json_array_size(json_object_get(job, "images")) == 0 && !copying->copier->stands_by(copying->copier))
                return;
        if (json_object_update_missing(json_object_get(job, "kept"), arriving) == 0)
                repeat_job(task, job);
}

/* ---- what is no longer wanted ---- */

/* The next update of a ready tree compares with the copy of the last one. */
static json_t *list_ready_copies(const Copying *copying) {
        json_t *ids = json_array();

        list_foreach (&copying->tasks, node) {
                const Task *task = container_of(node, Task, link);

                if (task->is_standby) /* at worst the tree is made anew */
                        (void)json_array_append(ids, json_object_get(task->job, "copy"));
        }
        return ids;
}

static void tend_thinning(Copying *copying, const JobView *view, json_t *copies) {
        Task *task = want_task(copying, THINNING_KEY, 0);
        json_auto_t *job = NULL, *spared = NULL;

        if (!task || json_object_size(copies) == 0)
                return;
        task->every = USEC_PER_SEC;
        if (task->failures > 0)
                task->not_before = max_of(task->not_before, copying->thin_next);
        wake_at(copying, max_of(copying->thin_next, copying->now + USEC_PER_SEC));
        if ((!copying->thin && copying->now < copying->thin_next) || !may_try(task))
                return;
        spared = list_ready_copies(copying);
        job = job_for_thinning(view, copies, spared);
        try_job(task, job);
        if (job && !task->running)
                return;
        copying->thin = false;
        copying->thin_next = copying->now + THINNING_SEC * USEC_PER_SEC;
}

/* A connection to a machine without power would take minutes to fail. */
static void check_holder(Task *task) {
        const char *id = json_text(task->news, "holder");
        const RegistryMachine *holder = registry_machine(task->copying->registry, id);

        if (!task->running || task->lost_holder || !*id || (holder && holder->present) ||
            str_equals(id, task->copying->machine))
                return;
        task->lost_holder = true;
        task->copying->copier->cancel(task->running, false);
}

static void drop_unwanted(Copying *copying) {
        list_foreach (&copying->tasks, node) {
                Task *task = container_of(node, Task, link);

                if (task->wanted) {
                        check_holder(task);
                } else if (!task->running) {
                        task_free(task);
                } else if (!task->cancelled) {
                        task->cancelled = true;
                        copying->copier->cancel(task->running, false);
                }
        }
}

/* ---- the store ---- */

static void on_written(void *userdata, const StoreReply *reply) {
        Copying *copying = userdata;

        copying->writing--;
        if (copying->closed)
                return;
        if (reply->r < 0 || !reply->node) { /* the next look tries again */
                copying->thin = true;
                wake_at(copying, copying->look_next);
                return;
        }
        copying->written = max_of(copying->written, reply->node->modified);
        wake(copying);
}

static void write_note(Copying *copying, const char *folder, const char *name, const json_t *json) {
        if (copying->writing < WRITES_AT_ONCE &&
            registry_put_note(copying->registry, copying->machine, folder, name, json, on_written, copying) >= 0)
                copying->writing++;
}

/* Makes this machine's notes in the store what `own` has by name. Returns whether they were. */
static bool publish(Copying *copying, const char *folder, const Map *notes, json_t *own) {
        const size_t before = copying->writing;
        const char *name;
        json_t *json;

        json_object_foreach (own, name, json) {
                const RegistryNote *note = registry_note(notes, copying->machine, name);

                if (!note || !json_equal(note->json, json))
                        write_note(copying, folder, name, json);
        }
        map_foreach (notes, entry) {
                const RegistryNote *note = entry->value;

                if (str_equals(note->machine, copying->machine) && !json_object_get(own, note->name))
                        write_note(copying, folder, note->name, NULL);
        }
        return copying->writing == before;
}

/* While data cannot be read here, the leader notes among this machine's jobs when it will be recovered. */
static int keep_recovery_notes(const Copying *copying, json_t *reports) {
        const RegistryMachine *self = registry_machine(copying->registry, copying->machine);
        bool has_unreadable = false;

        map_foreach (&self->reports, entry)
                has_unreadable |= ((const RegistryReport *)entry->value)->report.harm == VOLUME_HARM_UNREADABLE;
        if (!has_unreadable)
                return 0;
        map_foreach (registry_jobs(copying->registry), entry) {
                const RegistryNote *note = entry->value;

                if (note->json && str_equals(note->machine, self->id) &&
                    str_starts_with(note->name, REGISTRY_JOB_RECOVERY ":") &&
                    json_object_set(reports, note->name, note->json) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Copies come first, so that who hears of a job's end finds what it has made here. */
static void publish_all(Copying *copying, json_t *copies) {
        json_auto_t *reports = json_object();

        /* Notes are compared with the mirror, so that must have the last ones. Their arrival brings the next round. */
        if (!reports || copying->writing > 0 || !registry_has_reached(copying->registry, copying->written))
                return;
        if (copies && !publish(copying, REGISTRY_COPIES, registry_copies(copying->registry), copies))
                return;
        list_foreach (&copying->tasks, node) {
                const Task *task = container_of(node, Task, link);

                if (task->wanted && task->report && json_object_set(reports, task->key, task->report) < 0)
                        return;
        }
        if (keep_recovery_notes(copying, reports) < 0)
                return;
        if (json_object_size(copying->book) > 0 && json_object_set(reports, PAUSE_BOOK_KEY, copying->book) < 0)
                return;
        (void)publish(copying, REGISTRY_JOBS, registry_jobs(copying->registry), reports);
}

/* ---- a round ---- */

static void do_round(Copying *copying, const Picture *picture, json_t *copies) {
        const JobView view = {copying->registry, picture, copying->machine, copying->copier->wall(copying->copier)};
        const RegistryNote *kept = registry_note(registry_jobs(copying->registry), copying->machine, PAUSE_BOOK_KEY);

        if (!copying->book)
                copying->book = kept && json_is_object(kept->json) ? json_deep_copy(kept->json) : json_object();
        pause_book_tidy(copying->book, &view);
        list_foreach (&copying->tasks, node) {
                Task *task = container_of(node, Task, link);

                task->wanted = false;
                if (task->ended && !task->cancelled)
                        conclude(task);
        }
        map_foreach (registry_transfers(copying->registry), entry)
                tend_transfer(copying, &view, entry->value);
        tend_schedules(copying, &view);
        tend_standby(copying, &view);
        tend_thinning(copying, &view, copies);
        drop_unwanted(copying);
        if (is_registered(copying))
                publish_all(copying, copies);
}

/* Until a cluster has volumes or this machine has copies, there is nothing to look at. */
static bool is_unused(const Copying *copying) {
        return registry_volumes(copying->registry)->length == 0 && registry_copies(copying->registry)->length == 0;
}

void copying_run(Copying *copying, Usec now) {
        const Picture *picture;
        bool changed = false;
        json_t *copies;

        copying->now = now;
        if (copying->closed || !registry_is_loaded(copying->registry) ||
            (!copying->dirty && now < copying_next(copying)))
                return;
        copying->look_next = now + LOOK_SEC * USEC_PER_SEC;
        copies = copying->copier->list(copying->copier, &changed);
        copying->thin |= changed;
        if (!changed && !copying->dirty && now < copying->next)
                return;
        copying->dirty = false;
        copying->next = USEC_INFINITY;
        picture = cluster_picture(copying->cluster);
        if (picture)
                do_round(copying, picture, copies);
        else
                wake_at(copying, copying->look_next);
}

Usec copying_next(const Copying *copying) {
        if (copying->closed || !registry_is_loaded(copying->registry)) /* its loading wakes everyone */
                return USEC_INFINITY;
        return is_unused(copying) ? copying->next : min_of(copying->next, copying->look_next);
}

void copying_registry_changed(Copying *copying, RegistryChange change) {
        if (change == REGISTRY_STATE || change == REGISTRY_LEASE || change == REGISTRY_PLACEMENT)
                return;
        if (change == REGISTRY_LOADED)
                copying->written = 0; /* a rewound store counts from an earlier index */
        copying->thin |= change == REGISTRY_VOLUME;
        copying->dirty |= change != REGISTRY_UNIT || !is_unused(copying);
}

void copying_touch(Copying *copying) {
        wake(copying);
}

Copying *copying_new(const char *machine, const char *instance, Cluster *cluster, Copier *copier,
                     const CopyingEvents *events, void *userdata) {
        Copying *copying = calloc(1, sizeof(*copying));

        if (!copying)
                return NULL;
        *copying = (Copying){.machine = machine,
                             .instance = instance,
                             .cluster = cluster,
                             .registry = cluster->registry,
                             .copier = copier,
                             .events = events,
                             .userdata = userdata,
                             .next = USEC_INFINITY,
                             .dirty = true};
        list_init(&copying->tasks);
        return copying;
}

void copying_close(Copying *copying) {
        if (!copying)
                return;
        copying->closed = true;
        copying->images_call = store_call_cancel(copying->images_call);
        json_decref(take_ptr(copying->images));
        list_foreach (&copying->tasks, node)
                task_free(container_of(node, Task, link));
}

Copying *copying_free(Copying *copying) {
        copying_close(copying);
        if (copying)
                json_decref(copying->book);
        free(copying);
        return NULL;
}
