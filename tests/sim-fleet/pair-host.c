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
        uint64_t generation;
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
                            .is_aborting = is_aborting(side)};
        TEXT_COPY(ret->attachment, side->attachment);
}

/* ---- acts ---- */

static Outcome outcome_of(bool has_succeeded) {
        return has_succeeded ? OUTCOME_DONE : OUTCOME_FAILED;
}

static void show(Side *side, uint64_t generation) {
        side->shown = generation;
        for (size_t i = 0; i < GROUP_VOLUMES; i++)
                *fake_volume_directory(&side->machine->disk, group_volumes[i]) = (FakeDirectory){
                        .content = generation > 0 ? VOLUME_DATA : VOLUME_EMPTY, .mark = generation, .data = generation};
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
        show(side, job->generation);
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
                return outcome_of(node->has_files ||
                                  drbd_create(&pairs->drbd, node, *job->act == PAIR_ACT_CREATE_FIRST));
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
                show(side, 0);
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
        default: /* the process ends */
                return OUTCOME_DONE;
        }
}

/* ---- jobs ---- */

static void job_free(Job *job) {
        world_cancel(world_of(job->side), &job->timer);
        list_unlink(&job->link);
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
        world_tell(world, was.side->machine, "the job %s %s", pair_jobs[was.kind].name,
                   outcome == OUTCOME_DONE ? "is done" : "has failed");
        job_free(job);
        if (!was.ended)
                return;
        was.ended(was.userdata, outcome == OUTCOME_DONE ? NULL : "an act has failed");
        machine_turn(was.side->machine);
}

static Job *job_new(Side *side, PairJob kind) {
        Job *job = calloc(1, sizeof(*job));

        if (!job)
                abort();
        *job = (Job){.timer = TIMER_INIT(on_job), .side = side, .kind = kind, .act = pair_jobs[kind].acts};
        list_append(&side->jobs, &job->link);
        world_schedule(world_of(side), &job->timer, draw_moment(side));
        return job;
}

static int start(PairHost *host, const PairOrder *order, PairJobEnded ended, void *userdata, Error *error) {
        Side *side = (Side *)host;
        Job *job;

        if (order->job == PAIR_JOB_ABORT && is_aborting(side))
                return error_set(error, -EBUSY, "it is being aborted already");
        job = job_new(side, order->job);
        job->generation = order->record->generation;
        job->ended = ended;
        job->userdata = userdata;
        return 0;
}

static int look(PairHost *host, _unused_ const char *name, _unused_ const PairRecord *record, PairDevice *ret,
                _unused_ Error *error) {
        side_look((Side *)host, ret);
        return 0;
}

static WallUsec read_wall(PairHost *host) {
        return world_wall(world_of((Side *)host));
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
                                      .name = PAIR_NAME,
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

static void end_jobs(Side *side, bool of_daemon) {
        list_foreach (&side->jobs, node) {
                Job *job = container_of(node, Job, link);

                if ((job->ended != NULL) == of_daemon)
                        job_free(job);
        }
}

void side_kill_handlers(Side *side) {
        list_foreach (&side->handlers, node)
                handler_free(container_of(node, Handler, link));
        end_jobs(side, false);
}

void pairs_daemon_ends(Machine *machine) {
        if (pairs_side(machine))
                end_jobs(pairs_side(machine), true);
}

void pairs_watch_power_off(Machine *machine) {
        Side *side = pairs_side(machine);
        PairWorld *pairs = machine->world->pairs;
        unsigned cached;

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
        show(side, 0);
}

static int look_outside(_unused_ PairHost *host, _unused_ const char *name, _unused_ const PairRecord *record,
                        PairDevice *ret, _unused_ Error *error) {
        *ret = (PairDevice){0};
        return 0;
}

static int start_outside(PairHost *host, const PairOrder *order, _unused_ PairJobEnded ended, _unused_ void *userdata,
                         Error *error) {
        world_violate(world_of(container_of(host, PairWorld, outside)->sides), "a third machine starts the job %s",
                      pair_jobs[order->job].name);
        return error_set(error, -EINVAL, "it is not of the pair");
}

static WallUsec read_wall_outside(PairHost *host) {
        return read_wall(&container_of(host, PairWorld, outside)->sides[0].host);
}

PairHost *pairs_host(Machine *machine) {
        PairWorld *pairs = machine->world->pairs;

        if (!pairs)
                return NULL;
        pairs->outside = (PairHost){look_outside, start_outside, read_wall_outside};
        return pairs_side(machine) ? &pairs_side(machine)->host : &pairs->outside;
}

/* ---- the daemon's looks at the disk ---- */

static VolumeDisk *touch_disk(VolumeDisk *disk) {
        const Side *side = container_of(disk, Side, disk);

        if (side->shown > 0 && side->node->state.is_frozen)
                world_violate(world_of(side), "the daemon of %.4s hangs in a frozen volume", side->machine->id);
        return &side->machine->disk.base;
}

static int look_at_volume(VolumeDisk *disk, const char *name, VolumeFinding *ret, Error *error) {
        VolumeDisk *own = touch_disk(disk);

        return own->ops->look(own, name, ret, error);
}

static int mark_volume(VolumeDisk *disk, const char *name, uint64_t generation, Error *error) {
        VolumeDisk *own = touch_disk(disk);

        return own->ops->mark(own, name, generation, error);
}

static int remember_volume(VolumeDisk *disk, const char *name, uint64_t generation, Error *error) {
        VolumeDisk *own = &container_of(disk, Side, disk)->machine->disk.base;

        return own->ops->remember(own, name, generation, error);
}

VolumeDisk *pairs_disk(Machine *machine) {
        return pairs_side(machine) ? &pairs_side(machine)->disk : &machine->disk.base;
}

void side_init(Side *side, Machine *machine, DrbdNode *node) {
        static const VolumeDiskOps ops = {look_at_volume, mark_volume, remember_volume};

        *side = (Side){.host = {look, start, read_wall}, .machine = machine, .node = node, .disk.ops = &ops};
        link_init(&side->link, machine->world, NULL);
        list_init(&side->jobs);
        list_init(&side->handlers);
}

void side_deinit(Side *side) {
        side_kill_handlers(side);
        end_jobs(side, true);
        link_deinit(&side->link);
}
