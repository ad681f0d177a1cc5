/*
 * Pushes and people's commands arrive through three voters, and queue for the lock of one application. Each step of a
 * command is one request, as in app/deploy/lock.c and the gate, and the steps of all are mixed. Archives stall, laptops
 * sleep, and commands die with or without their machine. README.md lists what must hold.
 */
#include "queue.h"

#include "app/model/queue.h"
#include "base/json.h"

#define LOCKS "/locks"
#define LOCK LOCKS "/shop"
#define LOOK (250 * USEC_PER_MSEC)
#define RENEWAL (5 * USEC_PER_SEC)
#define LONGEST (3600 * USEC_PER_SEC)

enum { COMMANDS = 10, VOTERS = 3, KEYS = 2, TTL_SEC = 30, DELAY_MSEC = 60 };

static const char *const users[] = {"key:ci", "key:other", "root@m1", "root@laptop"};

typedef enum Stage {
        STAGE_COMING,
        STAGE_NUMBERING, /* it has written its ticket, and has yet to write its place into that */
        STAGE_BEFORE_SLOT,
        STAGE_AT_SLOT,
        STAGE_RECEIVING,
        STAGE_WAITING,
        STAGE_TRYING,
        STAGE_CHANGING,
        STAGE_GONE,
} Stage;

typedef struct Waiter {
        size_t user, voter;
        Stage stage, after_ticket;
        QueueWaiter memory;
        char *ticket; /* its key; NULL: it has none */
        uint64_t place;
        Usec next, renewed; /* its next step; when it last renewed its ticket or lock */
        Usec until;         /* the end of its archive or of its change */
        Usec arrived, queued;
        bool has_slot;
} Waiter;

typedef struct Scene {
        World *world;
        Random chance;
        FakeStore *store;
        Usec now;
        Waiter waiters[COMMANDS];
        bool has_faults;
        bool is_troubled[ARRAY_SIZE(users)]; /* a command of that user has stalled, slept or died */
        bool has_slept[COMMANDS];
} Scene;

/* ---- the store ---- */

typedef struct Answer {
        bool is_ok;
        uint64_t index;
        json_t *records; /* as fleet's API lists them; only for a directory */
} Answer;

static void on_reply(void *userdata, const StoreReply *reply) {
        Answer *answer = userdata;

        answer->is_ok = reply->r >= 0;
        answer->index = answer->is_ok ? reply->node->modified : 0;
        for (size_t i = 0; answer->is_ok && answer->records && i < reply->node->node_count; i++) {
                const StoreNode *node = &reply->node->nodes[i];

                if (json_array_append_new(answer->records,
                                          json_pack("{s:s, s:I, s:s}", "name", store_node_name(node), "index",
                                                    (json_int_t)node->modified, "value", node->value)) < 0)
                        abort();
        }
}

static Answer ask(Scene *scene, StoreRequest request, json_t *records) {
        Answer answer = {.records = records};

        request.has_ttl = request.verb == STORE_SET;
        request.ttl = TTL_SEC;
        if (storeclient_send(fake_store_client(scene->store), &request, on_reply, &answer, NULL) < 0)
                abort();
        while (fake_store_run(scene->store))
                ;
        return answer;
}

static uint64_t put_ticket(Scene *scene, Waiter *waiter, StoreExist exist) {
        _cleanup_free_ char *value = queue_ticket_value(users[waiter->user], waiter->place);

        waiter->renewed = scene->now;
        return ask(scene, (StoreRequest){.verb = STORE_SET, .key = waiter->ticket, .value = value, .exist = exist},
                   NULL)
                .index;
}

static void drop_ticket(Scene *scene, Waiter *waiter) {
        if (waiter->ticket)
                (void)ask(scene, (StoreRequest){.verb = STORE_DELETE, .key = waiter->ticket}, NULL);
        free(take_ptr(waiter->ticket));
        waiter->place = 0;
}

static bool put_lock(Scene *scene, Waiter *waiter, StoreExist exist) {
        _cleanup_free_ char *value = str_printf("%s token", users[waiter->user]);

        waiter->renewed = scene->now;
        return ask(scene, (StoreRequest){.verb = STORE_SET, .key = LOCK, .value = value, .exist = exist}, NULL).is_ok;
}

/* The view's texts are gone afterwards, and only their lengths count. */
static QueueView look(Scene *scene, Waiter *waiter) {
        json_auto_t *records = json_array();

        (void)ask(scene, (StoreRequest){.verb = STORE_GET, .key = LOCKS, .sorted = true}, records);
        waiter->memory.place = waiter->place;
        return queue_look(&waiter->memory, records, scene->now);
}

/* ---- what must hold ---- */

static size_t number_of(const Scene *scene, const Waiter *waiter) {
        return (size_t)(waiter - scene->waiters);
}

static void check_turn(Scene *scene, const Waiter *taker) {
        for (const Waiter *other = scene->waiters; other < scene->waiters + COMMANDS; other++) {
                const bool was_earlier = other->queued > 0 && other->queued < taker->arrived;

                if (other == taker || other->stage == STAGE_GONE || !was_earlier ||
                    scene->has_slept[number_of(scene, other)])
                        continue;
                if (other->user == taker->user || !scene->is_troubled[other->user])
                        world_violate(scene->world, "command %zu of %s has overtaken command %zu of %s",
                                      number_of(scene, taker), users[taker->user], number_of(scene, other),
                                      users[other->user]);
        }
}

/* ---- a command ---- */

static Usec draw_time(Scene *scene, Usec below) {
        return random_below(&scene->chance, below);
}

static bool strikes(Scene *scene, Waiter *waiter, uint64_t one_in) {
        if (!scene->has_faults || random_below(&scene->chance, one_in) > 0)
                return false;
        scene->is_troubled[waiter->user] = true;
        return true;
}

static void take_ticket(Scene *scene, Waiter *waiter, Stage then) {
        _cleanup_free_ char *name = queue_ticket_name("shop", random_below(&scene->chance, UINT64_MAX));

        drop_ticket(scene, waiter);
        waiter->ticket = str_printf(LOCKS "/%s", name);
        waiter->place = put_ticket(scene, waiter, STORE_EXIST_ANY);
        waiter->queued = scene->now;
        waiter->stage = STAGE_NUMBERING;
        waiter->after_ticket = then;
}

static bool is_slot_free(const Scene *scene, const Waiter *waiter) {
        for (const Waiter *other = scene->waiters; other < scene->waiters + COMMANDS; other++)
                if (other->has_slot && other->user == waiter->user && other->voter == waiter->voter)
                        return false;
        return true;
}

/* Without `tidies`, its machine is lost, and its keys stay until they run out. */
static void end(Scene *scene, Waiter *waiter, bool tidies) {
        if (tidies && waiter->stage == STAGE_CHANGING)
                (void)ask(scene, (StoreRequest){.verb = STORE_DELETE, .key = LOCK}, NULL);
        if (tidies)
                drop_ticket(scene, waiter);
        free(take_ptr(waiter->ticket));
        waiter->has_slot = false;
        waiter->stage = STAGE_GONE;
}

/* These return the time until the next step, beside the delay of a request. */
static Usec wait_for_front(Scene *scene, Waiter *waiter) {
        const QueueView view = look(scene, waiter);

        if (view.ahead > 0 && view.has_ticket)
                return LOOK;
        waiter->stage = STAGE_AT_SLOT;
        return 0;
}

static Usec take_slot(Scene *scene, Waiter *waiter) {
        if (!is_slot_free(scene, waiter))
                return LOOK;
        waiter->has_slot = true;
        waiter->until =
                scene->now + draw_time(scene, strikes(scene, waiter, 5) ? 100 * USEC_PER_SEC : QUEUE_PATIENCE / 2);
        waiter->stage = STAGE_RECEIVING;
        return 0;
}

static Usec wait_for_turn(Scene *scene, Waiter *waiter) {
        const QueueView view = look(scene, waiter);

        if (queue_is_turn(&view))
                waiter->stage = STAGE_TRYING;
        else if (!view.has_ticket)
                take_ticket(scene, waiter, STAGE_WAITING);
        return waiter->stage == STAGE_WAITING ? LOOK : 0;
}

static Usec try_lock(Scene *scene, Waiter *waiter) {
        waiter->stage = STAGE_WAITING;
        if (!put_lock(scene, waiter, STORE_EXIST_MUST_NOT)) {
                if (!waiter->ticket)
                        take_ticket(scene, waiter, STAGE_WAITING);
                return 0;
        }
        check_turn(scene, waiter);
        drop_ticket(scene, waiter);
        waiter->until = scene->now + draw_time(scene, 45 * USEC_PER_SEC);
        waiter->stage = STAGE_CHANGING;
        return 0;
}

static Usec step(Scene *scene, Waiter *waiter) {
        switch (waiter->stage) {
        case STAGE_COMING:
                waiter->arrived = scene->now;
                waiter->stage = STAGE_WAITING;
                if (waiter->user < KEYS)
                        take_ticket(scene, waiter, STAGE_BEFORE_SLOT);
                return 0;
        case STAGE_NUMBERING:
                (void)put_ticket(scene, waiter, STORE_EXIST_ANY);
                waiter->stage = waiter->after_ticket;
                return 0;
        case STAGE_BEFORE_SLOT:
                return wait_for_front(scene, waiter);
        case STAGE_AT_SLOT:
                return take_slot(scene, waiter);
        case STAGE_RECEIVING:
                waiter->stage = scene->now < waiter->until ? STAGE_RECEIVING : STAGE_WAITING;
                return LOOK;
        case STAGE_WAITING:
                return wait_for_turn(scene, waiter);
        case STAGE_TRYING:
                return try_lock(scene, waiter);
        default:
                if (scene->now >= waiter->until)
                        end(scene, waiter, true);
                return LOOK;
        }
}

static void run_waiter(Scene *scene, Waiter *waiter) {
        Usec pause;

        if (waiter->stage == STAGE_CHANGING && scene->now - waiter->renewed >= RENEWAL)
                (void)put_lock(scene, waiter, STORE_EXIST_MUST);
        else if (waiter->ticket && scene->now - waiter->renewed >= RENEWAL)
                (void)put_ticket(scene, waiter, STORE_EXIST_MUST);
        pause = step(scene, waiter);
        if (waiter->stage != STAGE_GONE && strikes(scene, waiter, 3000))
                end(scene, waiter, random_below(&scene->chance, 2));
        if (waiter->stage == STAGE_WAITING && waiter->user >= KEYS && strikes(scene, waiter, 500)) {
                scene->has_slept[number_of(scene, waiter)] = true;
                pause = draw_time(scene, 90 * USEC_PER_SEC);
        }
        waiter->next = scene->now + pause + 1 + draw_time(scene, DELAY_MSEC * USEC_PER_MSEC);
}

static Waiter *find_next(Scene *scene) {
        Waiter *next = NULL;

        for (Waiter *waiter = scene->waiters; waiter < scene->waiters + COMMANDS; waiter++)
                if (waiter->stage != STAGE_GONE && (!next || waiter->next < next->next))
                        next = waiter;
        return next;
}

void queue_run(World *world, uint64_t seed) {
        Scene scene = {.world = world, .store = fake_store_new(1), .has_faults = seed % 2 == 0};

        if (!scene.store)
                abort();
        random_seed(&scene.chance, seed);
        for (Waiter *waiter = scene.waiters; waiter < scene.waiters + COMMANDS; waiter++) {
                waiter->user = random_below(&scene.chance, 2) ? 0 : random_below(&scene.chance, ARRAY_SIZE(users));
                waiter->voter = random_below(&scene.chance, VOTERS);
                waiter->memory = (QueueWaiter){.application = "shop", .user = users[waiter->user]};
                waiter->next = 1 + draw_time(&scene, (seed % 3 == 0 ? 1 : 100) * USEC_PER_SEC);
        }
        for (Waiter *next = find_next(&scene); next && !world->failed; next = find_next(&scene)) {
                fake_store_advance(scene.store, next->next - scene.now);
                scene.now = next->next;
                if (scene.now > LONGEST)
                        world_violate(world, "command %zu of %s never gets the lock", number_of(&scene, next),
                                      users[next->user]);
                run_waiter(&scene, next);
        }
        for (Waiter *waiter = scene.waiters; waiter < scene.waiters + COMMANDS; waiter++)
                free(waiter->ticket);
        (void)fake_store_free(scene.store);
}
