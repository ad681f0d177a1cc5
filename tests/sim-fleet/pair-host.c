/* What faering-mirror does on a machine: the acts of each job, one after the other, and the fence handler. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/text.h"
#include "fleet/pair/handler.h"
#include "pairs.h"

#define POLL (50 * USEC_PER_MSEC) /* of an act that is blocked */

typedef enum Outcome {
        OUTCOME_DONE,
        OUTCOME_FAILED,
        OUTCOME_BLOCKED,
} Outcome;

typedef struct Handler {
        PairHandler base; /* first */
        ListNode link;
        Timer timer;
        Side *side;
        Usec begun;
        unsigned connections; /* of the node when it was called */
        bool is_for_promotion;
} Handler;

typedef struct Job {
        ListNode link;
        Timer timer;
        Side *side;
        PairJob kind;
        const PairAct *act;
        Machine *machine; /* the side may be another's if the job needs no DRBD */
        PairRecord record;
        char name[PAIR_NAME_MAX + 1];
        bool has_asked;     /* its promotion has called the handler */
        PairJobEnded ended; /* NULL: a handler runs it */
        void *userdata;
} Job;

static World *world_of(const Side *side) {
        return side->machine->world;
}

/* How long a process takes for its next step. */
static Usec draw_moment(const Side *side) {
        World *world = world_of(side);
        Random *chance = &world->pairs->chance;

        if (world->pairs->is_flaky && random_chance(chance, 1, 12))
                return world->now + random_below(chance, 6 * USEC_PER_SEC);
        return world->now + 5 * USEC_PER_MSEC + random_below(chance, 150 * USEC_PER_MSEC);
}

static bool is_aborting(const Side *side) {
        for (const ListNode *node = side->jobs.next; node != &side->jobs; node = node->next)
                if (container_of(node, Job, link)->kind == PAIR_JOB_ABORT)
                        return true;
        return false;
}

void side_look(const Side *side, PairDevice *ret) {
        *ret = (PairDevice){.drbd = side->node->state,
                            .mounted = side->shown,
                            .has_files = side->node->has_files,
                            .since = side->node->has_files ? side->since : 0,
                            .is_aborting = is_aborting(side)};
        TEXT_COPY(ret->attachment, side->attachment);
        if (side->node->state.role == PAIR_ROLE_NONE)
                return;
        ret->file_size = side->file_size;
        ret->size = world_of(side)->pairs->size;
        ret->filled = side->filled;
}

/* ---- acts ---- */

static Outcome outcome_of(bool has_succeeded) {
        return has_succeeded ? OUTCOME_DONE : OUTCOME_FAILED;
}

static void hide(Side *side) {
        side->shown = 0;
        place_hide(side->machine);
}

static PairPlace *place_for(const Job *job) {
        PairPlace *place = &job->machine->world->pairs->places[job->machine->index];

        if (!str_equals(place->name, job->name))
                place->progress = (PairProgress){0};
        TEXT_COPY(place->name, job->name);
        return place;
}

static bool has_own_files(const Job *job) {
        return job->side->machine == job->machine && job->side->node->has_files &&
               str_equals(job->side->name, job->name);
}

static Outcome create(const Job *job) {
        Side *side = job->side;
        PairWorld *pairs = world_of(side)->pairs;

        if (side->node->has_files)
                return outcome_of(has_own_files(job));
        if (!drbd_create(&pairs->drbd, side->node, *job->act == PAIR_ACT_CREATE_FIRST))
                return OUTCOME_FAILED;
        TEXT_COPY(side->name, job->name);
        side->since = pair_record_member(&job->record, side->machine->id)->since;
        side->file_size = job->record.size;
        if (*job->act == PAIR_ACT_CREATE_FIRST) {
                pairs->size = job->record.size;
                pairs->confirmed = (WriteSet){0};
        }
        return OUTCOME_DONE;
}

/* The acts on volumes wait for a frozen file system. */
static Outcome tend_volumes(const Job *job) {
        const bool is_mounted = has_own_files(job) && job->side->shown > 0;

        if (is_mounted && (job->side->node->state.is_frozen || job->side->node->is_stale))
                return OUTCOME_BLOCKED;
        (void)place_for(job);
        if (*job->act == PAIR_ACT_ARRANGE)
                return outcome_of(place_arrange(job->machine, &job->record, is_mounted));
        place_sweep(job->machine, &job->record, is_mounted);
        return OUTCOME_DONE;
}

static Outcome seize(const Job *job) {
        DrbdNode *node = job->side->node;

        if (!drbd_read_meta(node) || !node->stored.is_consistent)
                return OUTCOME_FAILED;
        node->stored.was_up_to_date = node->stored.peer_is_outdated = true;
        job->side->since = job->record.home.since;
        return OUTCOME_DONE;
}

static Outcome give_up(const Job *job) {
        if (job->record.state == PAIR_ENDED)
                memset(place_for(job)->arrivals, 0, sizeof(place_for(job)->arrivals));
        if (!has_own_files(job))
                return OUTCOME_DONE;
        if (job->side->node->is_broken)
                return OUTCOME_FAILED;
        if (job->record.state == PAIR_ENDED && job->side->since > job->record.spared)
                place_check_deletion(job->machine, job->record.switched, "the mirror");
        job->side->node->has_files = false;
        return OUTCOME_DONE;
}

static bool promotion_waits(const Side *side) {
        for (const ListNode *node = side->handlers.next; node != &side->handlers; node = node->next)
                if (container_of(node, Handler, link)->is_for_promotion)
                        return true;
        return false;
}

static Outcome promote(Job *job) {
        Side *side = job->side;

        if (side->node->state.role != PAIR_ROLE_SECONDARY || is_aborting(side))
                return OUTCOME_FAILED;
        if (!job->has_asked && drbd_promotion_asks(side->node)) {
                job->has_asked = true;
                side_call_handler(side);
        }
        if (promotion_waits(side))
                return OUTCOME_BLOCKED;
        side->is_barred = false;
        side->node->suspends = true;
        return outcome_of(drbd_promote(&world_of(side)->pairs->drbd, side->node));
}

static Outcome mount(const Job *job) {
        Side *side = job->side;
        const DrbdState *state = &side->node->state;

        if (state->is_frozen || side->node->is_stale)
                return OUTCOME_BLOCKED;
        if (state->role != PAIR_ROLE_PRIMARY || max_of(state->disk, state->peer_disk) != PAIR_DISK_UP_TO_DATE)
                return OUTCOME_FAILED;
        side->is_mounted = true;
        if (side->is_barred)
                return OUTCOME_FAILED;
        pairs_check_has_all(side, "is mounted");
        place_for(job)->progress.swept = 0;
        if (!place_arrange(side->machine, &job->record, true))
                return OUTCOME_FAILED;
        side->shown = job->record.generation;
        return OUTCOME_DONE;
}

static Outcome unmount(Side *side) {
        if (side->has_user)
                return OUTCOME_FAILED;
        if (side->is_mounted && (side->node->state.is_frozen || side->node->is_stale))
                return OUTCOME_BLOCKED;
        side->is_mounted = false;
        return OUTCOME_DONE;
}

static Outcome do_act(Job *job) {
        Side *side = job->side;
        PairWorld *pairs = world_of(side)->pairs;
        DrbdNode *node = side->node;

        switch (*job->act) {
        case PAIR_ACT_CREATE_FIRST:
        case PAIR_ACT_CREATE_BLANK:
                return create(job);
        case PAIR_ACT_NEW_ATTACHMENT:
                (void)snprintf(side->attachment, sizeof(side->attachment), "t%" PRIu64, ++pairs->attachments);
                side->was_in_step = false;
                return OUTCOME_DONE;
        case PAIR_ACT_READ_META:
                return outcome_of(drbd_read_meta(node));
        case PAIR_ACT_ATTACH:
                return outcome_of(drbd_attach(node));
        case PAIR_ACT_CONNECT:
        case PAIR_ACT_CONNECT_DISCARDING:
                return outcome_of(drbd_connect(node, *job->act == PAIR_ACT_CONNECT_DISCARDING));
        case PAIR_ACT_DISCONNECT:
                drbd_disconnect(&pairs->drbd, node);
                if (!pairs->drbd.is_cut)
                        drbd_notice(&pairs->drbd, pairs->sides[side == pairs->sides].node);
                return OUTCOME_DONE;
        case PAIR_ACT_PROMOTE:
                return promote(job);
        case PAIR_ACT_MOUNT:
                return mount(job);
        case PAIR_ACT_HIDE:
                side->is_barred = true;
                hide(side);
                return OUTCOME_DONE;
        case PAIR_ACT_KILL:
                side->kills += side->has_user;
                side->has_user = false;
                return OUTCOME_DONE;
        case PAIR_ACT_THAW:
                node->suspends = false;
                drbd_resume(&pairs->drbd, node);
                return OUTCOME_DONE;
        case PAIR_ACT_UNMOUNT:
                return unmount(side);
        case PAIR_ACT_DEMOTE:
                return outcome_of(!side->is_mounted && drbd_demote(&pairs->drbd, node));
        case PAIR_ACT_DETACH:
                return outcome_of(drbd_down(node));
        case PAIR_ACT_ARRANGE:
        case PAIR_ACT_SWEEP:
                return tend_volumes(job);
        case PAIR_ACT_ENLARGE:
                side->file_size = job->record.size;
                return OUTCOME_DONE;
        case PAIR_ACT_RESIZE:
                if (node->state.link == PAIR_LINK_CONNECTED)
                        pairs->size = min_of(pairs->sides[0].file_size, pairs->sides[1].file_size);
                return OUTCOME_DONE;
        case PAIR_ACT_FILL:
                side->filled = pairs->size;
                return OUTCOME_DONE;
        case PAIR_ACT_SEIZE:
                return seize(job);
        case PAIR_ACT_GIVE_UP:
                return give_up(job);
        default: /* the process ends */
                return OUTCOME_DONE;
        }
}

/* ---- jobs ---- */

static void job_free(Job *job) {
        world_cancel(world_of(job->side), &job->timer);
        list_unlink(&job->link);
        pair_record_deinit(&job->record);
        free(job);
}

static void on_job(World *world, Timer *timer) {
        Job *job = container_of(timer, Job, timer);
        const Job was = *job;
        const Outcome outcome = do_act(job);

        pairs_follow(world);
        if (outcome == OUTCOME_BLOCKED) {
                world_schedule(world, timer, world->now + POLL);
                return;
        }
        if (outcome == OUTCOME_DONE && *job->act++ != PAIR_ACT_END) {
                world_schedule(world, timer, draw_moment(job->side));
                return;
        }
        world_tell(world, was.machine, "the job %s %s", pair_jobs[was.kind].name,
                   outcome == OUTCOME_DONE ? "is done" : "has failed");
        job_free(job);
        if (!was.ended)
                return;
        was.ended(was.userdata, outcome == OUTCOME_DONE ? NULL : "an act has failed");
        machine_turn(was.machine);
}

static Job *job_new(Side *side, PairJob kind) {
        Job *job = calloc(1, sizeof(*job));

        if (!job)
                abort();
        *job = (Job){.timer = TIMER_INIT(on_job),
                     .side = side,
                     .machine = side->machine,
                     .kind = kind,
                     .act = pair_jobs[kind].acts};
        list_append(&side->jobs, &job->link);
        world_schedule(world_of(side), &job->timer, draw_moment(side));
        return job;
}

static Machine *machine_of(PairHost *host) {
        return ((PairPlace *)host)->machine;
}

/* A machine without DRBD borrows the list of jobs of a side. */
static int start(PairHost *host, const PairOrder *order, PairJobEnded ended, void *userdata, Error *error) {
        Machine *machine = machine_of(host);
        const bool needs_drbd =
                order->job != PAIR_JOB_ARRANGE && order->job != PAIR_JOB_SWEEP && order->job != PAIR_JOB_GIVE_UP;
        Side *side = pairs_side(machine);
        Job *job;

        if (!side && needs_drbd)
                return error_set(error, -ENODEV, "the kernel has no DRBD");
        if (order->job == PAIR_JOB_ABORT && is_aborting(side))
                return error_set(error, -EBUSY, "it is being aborted already");
        job = job_new(side ?: machine->world->pairs->sides, order->job);
        job->machine = machine;
        TEXT_COPY(job->name, order->name);
        job->ended = ended;
        job->userdata = userdata;
        return pair_record_duplicate(order->record, &job->record);
}

static int look(PairHost *host, const char *name, _unused_ const PairRecord *record, PairDevice *ret,
                _unused_ Error *error) {
        const PairPlace *place = (PairPlace *)host;
        const Side *side = pairs_side(place->machine);

        *ret = (PairDevice){0};
        if (side && str_equals(side->name, name))
                side_look(side, ret);
        ret->has_arrivals = place_has_arrivals(place->machine);
        if (str_equals(place->name, name))
                ret->progress = place->progress;
        return 0;
}

/* The model has one device, so a machine with files has room only for their growth. */
static int offer(PairHost *host, PairOffer *ret) {
        const Side *side = pairs_side(machine_of(host));
        const RegistryPair *pair =
                side && side->node->has_files ? registry_pair(world_of(side)->seen, side->name) : NULL;

        *ret = (PairOffer){.room = pair && pair->record.volumes.length == 0 ? 0 : UNIT_MIRROR_MAX};
        if (!side)
                TEXT_COPY(ret->problem, "its kernel has no DRBD");
        return 0;
}

static void draw_secret(_unused_ PairHost *host, char ret[static PAIR_TEXT_SIZE]) {
        text_copy(ret, PAIR_TEXT_SIZE, "secret");
}

static WallUsec read_wall(PairHost *host) {
        return world_wall(machine_of(host)->world);
}

/* ---- fence handlers ---- */

static void handler_free(Handler *handler) {
        pair_handler_deinit(&handler->base);
        world_cancel(world_of(handler->side), &handler->timer);
        list_unlink(&handler->link);
        free(handler);
}

/* The kernel hears the exit code a moment after the handler's last look. */
static void on_agreed(World *world, Timer *timer) {
        Handler *handler = container_of(timer, Handler, timer);

        world_tell(world, handler->side->machine, "a handler agrees");
        drbd_outdate_peer(&world->pairs->drbd, handler->side->node, handler->connections);
        handler_free(handler);
        pairs_follow(world);
}

static void on_handler(World *world, Timer *timer) {
        Handler *handler = container_of(timer, Handler, timer);
        const PairHandlerStep step = pair_handler_next(&handler->base, world->now - handler->begun);

        if (step == PAIR_HANDLER_PAUSES) {
                world_schedule(world, timer, world->now + PAIR_HANDLER_PAUSE);
        } else if (step == PAIR_HANDLER_AGREES) {
                timer->fire = on_agreed;
                world_schedule(world, timer, draw_moment(handler->side));
        } else if (step != PAIR_HANDLER_ASKS) {
                world_tell(world, handler->side->machine, "a handler %s: %s",
                           step == PAIR_HANDLER_ABORTS ? "aborts" : "refuses", handler->base.why ?: "it is too late");
                if (step == PAIR_HANDLER_ABORTS)
                        (void)job_new(handler->side, PAIR_JOB_ABORT);
                handler_free(handler);
        }
}

static void look_for_handler(PairHandler *base, PairDevice *ret) {
        side_look(((Handler *)base)->side, ret);
}

static void on_answered(PairHandler *base) {
        Handler *handler = (Handler *)base;

        world_schedule(world_of(handler->side), &handler->timer, world_of(handler->side)->now);
}

void side_call_handler(Side *side) {
        Handler *handler = calloc(1, sizeof(*handler));
        World *world = world_of(side);

        if (!handler)
                abort();
        *handler = (Handler){.base = {.client = &side->link.base,
                                      .prefix = REGISTRY_PREFIX_DEFAULT,
                                      .name = side->name,
                                      .machine = side->machine->id,
                                      .look = look_for_handler,
                                      .answered = on_answered},
                             .timer = TIMER_INIT(on_handler),
                             .side = side,
                             .begun = world->now,
                             .connections = side->node->connections,
                             .is_for_promotion = side->node->state.role == PAIR_ROLE_SECONDARY};
        list_append(&side->handlers, &handler->link);
        world_schedule(world, &handler->timer, draw_moment(side));
}

/* ---- lives ---- */

static void end_jobs(Side *side, const Machine *machine, bool of_daemon) {
        list_foreach (&side->jobs, node) {
                Job *job = container_of(node, Job, link);

                if ((!machine || job->machine == machine) && (job->ended != NULL) == of_daemon)
                        job_free(job);
        }
}

void side_kill_handlers(Side *side) {
        list_foreach (&side->handlers, node)
                handler_free(container_of(node, Handler, link));
        end_jobs(side, NULL, false);
}

void pairs_daemon_ends(Machine *machine) {
        for (size_t i = 0; machine->world->pairs && i < 2; i++)
                end_jobs(&machine->world->pairs->sides[i], machine, true);
}

void pairs_watch_power_off(Machine *machine) {
        Side *side = pairs_side(machine);
        PairWorld *pairs = machine->world->pairs;
        unsigned cached;

        if (!pairs)
                return;
        pairs->places[machine->index].progress = (PairProgress){0};
        if (!side)
                return;
        cached = side->node->cached;
        side_kill_handlers(side);
        drbd_power_off(&pairs->drbd, side->node);
        /* The home's disk had failed, so this is the loss of both. */
        if (cached > 0 && !write_set_has(&pairs->sides[side == pairs->sides].node->data, cached))
                write_set_remove(&pairs->confirmed, cached);
        side->attachment[0] = '\0';
        side->is_mounted = side->is_barred = side->has_user = false;
        side->filled = 0;
        hide(side);
}

PairHost *pairs_host(Machine *machine) {
        return machine->world->pairs ? &machine->world->pairs->places[machine->index].host : NULL;
}

/* ---- the daemon's looks at the disk ---- */

static VolumeDisk *own_disk(VolumeDisk *disk) {
        return &container_of(disk, PairPlace, disk)->machine->disk.base;
}

/* As the real one, it goes no further than the note. */
static int look_at_volume(VolumeDisk *disk, const char *name, VolumeFinding *ret, Error *error) {
        if (pairs_is_noted(container_of(disk, PairPlace, disk)->machine, name))
                return error_set(error, -EXDEV, "its files are in a mirror");
        return own_disk(disk)->ops->look(own_disk(disk), name, ret, error);
}

static int mark_volume(VolumeDisk *disk, const char *name, uint64_t generation, Error *error) {
        const Machine *machine = container_of(disk, PairPlace, disk)->machine;

        if (pairs_is_noted(machine, name))
                world_violate(machine->world, "the daemon of %.4s touches a volume that may be frozen", machine->id);
        return own_disk(disk)->ops->mark(own_disk(disk), name, generation, error);
}

static int remember_volume(VolumeDisk *disk, const char *name, uint64_t generation, Error *error) {
        return own_disk(disk)->ops->remember(own_disk(disk), name, generation, error);
}

VolumeDisk *pairs_disk(Machine *machine) {
        return &machine->world->pairs->places[machine->index].disk;
}

void place_init(PairPlace *place, Machine *machine) {
        static const VolumeDiskOps ops = {look_at_volume, mark_volume, remember_volume};

        *place =
                (PairPlace){.host = {look, start, offer, draw_secret, read_wall}, .machine = machine, .disk.ops = &ops};
}

void side_init(Side *side, Machine *machine, DrbdNode *node) {
        *side = (Side){.machine = machine, .node = node};
        link_init(&side->link, machine->world, NULL);
        list_init(&side->jobs);
        list_init(&side->handlers);
}

void side_deinit(Side *side) {
        side_kill_handlers(side);
        end_jobs(side, NULL, true);
        link_deinit(&side->link);
}
