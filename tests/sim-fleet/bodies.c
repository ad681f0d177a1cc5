/*
 * The seam of fleet/illness/probes.h in memory. An ailment also has its real effects: volumes cannot be read or marked,
 * the copier's jobs fail, containers on a disk that hangs do not stop, and a machine that stalls gets no turns.
 */
#include <errno.h>

#include "base/text.h"
#include "illness.h"
#include "stage.h"

#define GIB ((uint64_t)1 << 30)
#define STALL (3 * SEC)
#define STALL_EVERY (4 * SEC)
#define STUCK_STOP (200 * SEC)
#define VERDICT_LAGS (5 * SEC) /* a tick, and the ways to the store and to the leader */

enum { SYSTEM_DISK = 1, DATA_DISK, ECHO_REQUESTS = 10, SLOW_WRITE_SEC = 8 };

typedef struct Body {
        Probes base; /* first */
        Machine *machine;
        Ailment ailment;
        Usec since;
        Usec unreadable_since, unreadable_until; /* the last such time; 0: there was none */
        Usec stalled;                            /* since the daemon last asked */
        Usec probed; /* on the machine's clock: the last probe of the data disk that ended */
        Timer stall;
} Body;

struct Bodies {
        Body each[MACHINES_MAX];
        Random chance;
        bool only_reports;
};

static Body *body_of(const Machine *machine) {
        return machine->world->bodies ? &machine->world->bodies->each[machine->index] : NULL;
}

static Ailment ailment_of(const Machine *machine) {
        return body_of(machine) ? body_of(machine)->ailment : AILMENT_NONE;
}

static bool is_between(Ailment ailment, Ailment first, Ailment last) {
        return ailment >= first && ailment <= last;
}

/* ---- effects ---- */

bool bodies_can_send(const Machine *machine) {
        return !is_between(ailment_of(machine), AILMENT_DATA_FAILS, AILMENT_DATA_ROTS);
}

bool bodies_can_receive(const Machine *machine) {
        return !is_between(ailment_of(machine), AILMENT_DATA_FAILS, AILMENT_SYSTEM_READ_ONLY);
}

bool bodies_can_tidy(const Machine *machine) {
        return bodies_can_receive(machine) || ailment_of(machine) == AILMENT_DATA_FULL;
}

Usec bodies_stop_time(const Machine *machine, const char *unit) {
        const PictureUnit *known = picture_unit(cluster_picture(&machine->world->cluster), unit);

        return ailment_of(machine) == AILMENT_DATA_HANGS && known && known->requirements->volumes.length > 0
                       ? STUCK_STOP
                       : 0;
}

static void on_stall(World *world, Timer *timer) {
        Body *body = container_of(timer, Body, stall);

        hang(body->machine, STALL);
        body->stalled += STALL;
        world_schedule(world, timer, world->now + STALL_EVERY);
}

void bodies_afflict(Machine *machine, Ailment ailment) {
        World *world = machine->world;
        Body *body = body_of(machine);
        const bool was_readable = bodies_can_send(machine);

        if (ailment == body->ailment)
                return;
        world_tell(world, machine, "has the ailment %d", (int)ailment);
        if (ailment != AILMENT_NONE)
                world_count(world, COUNT_AILMENTS);
        body->ailment = ailment;
        body->since = world->now;
        if (was_readable && !bodies_can_send(machine) && world->now >= body->unreadable_until + VERDICT_LAGS)
                body->unreadable_since = world->now;
        if (!was_readable)
                body->unreadable_until = world->now;
        machine->disk.broken = is_between(ailment, AILMENT_DATA_FAILS, AILMENT_DATA_HANGS);
        machine->disk.read_only = is_between(ailment, AILMENT_DATA_ROTS, AILMENT_DATA_READ_ONLY);
        world_cancel(world, &body->stall);
        if (ailment == AILMENT_STALLS)
                world_schedule(world, &body->stall, world->now);
}

/* Once files have turned out to be unreadable, they count as such for as long as the disk is broken. */
void bodies_check_recovery(const Machine *home, Usec recover_after) {
        const Body *body = body_of(home);
        World *world = home->world;

        if (body->unreadable_since == 0)
                world_violate(world, "data that can be read is recovered from its copy");
        else if (world->now < body->unreadable_since + recover_after &&
                 world->now > body->unreadable_until + 2 * recover_after)
                world_violate(world, "a recovery comes %.1f s after the disk has failed",
                              (double)(world->now - body->unreadable_since) / 1e6);
}

/* ---- probes ---- */

static void probe_disks(Probes *probes, _unused_ const ProbedVolumes *volumes, Usec now, DiskSamples *ret) {
        Body *body = (Body *)probes;
        const DiskSample usual = {.probed = now, .free = GIB, .size = 10 * GIB, .counts_writes = true};
        DiskSample *system = &ret->items[0], *data = &ret->items[1];

        *ret = (DiskSamples){.items = {usual, usual}, .length = 2};
        system->device = SYSTEM_DISK;
        system->uses = DISK_STORE | DISK_SYSTEM;
        system->has_shelf = true;
        system->write_error = body->ailment == AILMENT_SYSTEM_READ_ONLY ? EROFS : 0;
        data->device = DATA_DISK;
        data->uses = DISK_VOLUMES;
        data->read_error = body->ailment == AILMENT_DATA_FAILS ? EIO : 0;
        data->write_error = body->machine->disk.read_only ? EROFS : 0;
        data->free = body->ailment == AILMENT_DATA_FULL ? 0 : GIB;
        data->is_pending = body->ailment == AILMENT_DATA_HANGS || body->ailment == AILMENT_BUSY;
        data->writes = body->ailment == AILMENT_BUSY ? now / SEC / SLOW_WRITE_SEC : 0;
        if (!data->is_pending)
                body->probed = now;
        data->probed = body->probed;
}

static uint64_t find_disk(_unused_ Probes *probes, _unused_ const char *volume) {
        return DATA_DISK;
}

static EngineAnswer probe_engine(Probes *probes, _unused_ Usec now, Error *problem) {
        const Ailment ailment = ((Body *)probes)->ailment;

        if (ailment == AILMENT_ENGINE_SILENT)
                return ENGINE_UNREACHED;
        if (ailment != AILMENT_ENGINE_FAILS)
                return ENGINE_WORKS;
        (void)error_set(problem, 0, "the runtime is missing");
        return ENGINE_CANNOT_START;
}

/* Of a hundred. */
static unsigned loss_of(const Machine *machine) {
        const Ailment ailment = ailment_of(machine);

        if (!machine->up || machine->link.cut || ailment == AILMENT_TUNNEL)
                return 100;
        if (ailment == AILMENT_LOSS)
                return 20;
        return ailment == AILMENT_BUSY ? 1 : 0;
}

/* Which machine has which address does not matter, so the peers are the first of the others. */
static EchoRound probe_tunnel(Probes *probes, const EchoPeers *peers, Usec now) {
        const Machine *machine = ((Body *)probes)->machine;
        World *world = machine->world;
        EchoRound round = {.sent_at = now, .peers = peers->length, .sent = ECHO_REQUESTS};

        for (size_t i = 0; i < round.peers; i++) {
                const Machine *peer = &world->machines[((size_t)machine->index + 1 + i) % world->plan.machines];
                const unsigned lost = max_of(loss_of(machine), loss_of(peer));

                for (unsigned request = 0; request < round.sent; request++)
                        round.answered[i] += lost == 0 || random_below(&world->bodies->chance, 100) >= lost;
        }
        return round;
}

static Usec probe_stall(Probes *probes) {
        Body *body = (Body *)probes;
        const Usec stalled = body->stalled;

        body->stalled = 0;
        return stalled;
}

static bool is_storeless(Probes *probes, bool has_ill_store) {
        const Body *body = (Body *)probes;

        return has_ill_store && body->ailment == AILMENT_SYSTEM_READ_ONLY;
}

/* No write of the simulation waits. */
static void spare_shelf(_unused_ Probes *probes, _unused_ bool hangs) {
}

/* ---- beginning and end ---- */

void bodies_daemon_starts(Machine *machine) {
        Body *body = body_of(machine);

        if (!body)
                return;
        body->stalled = 0;
        agent_enable_illness(machine->agent, &body->base, presence_registration(machine->presence), &machine->cluster,
                             machine->world->bodies->only_reports);
}

void bodies_begin(World *world, bool only_reports) {
        static const Probes probes = {probe_disks, find_disk,    probe_engine, probe_tunnel,
                                      probe_stall, is_storeless, spare_shelf};

        world->bodies = calloc(1, sizeof(*world->bodies));
        if (!world->bodies)
                abort();
        world->bodies->only_reports = only_reports;
        random_seed(&world->bodies->chance, world->seed);
        for (size_t i = 0; i < world->plan.machines; i++)
                world->bodies->each[i] =
                        (Body){.base = probes, .machine = &world->machines[i], .stall = TIMER_INIT(on_stall)};
}

void bodies_end(World *world) {
        free(take_ptr(world->bodies));
}
