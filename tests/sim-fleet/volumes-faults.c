/* What happens to volumes: disks and releases change, the store is rewound, and a person gives orders, good and bad. */
#include <inttypes.h>
#include <stdio.h>

#include "base/fleet-keys.h"
#include "store/client/node-walk.h"
#include "volumes.h"

const char *const volume_names[VOLUMES] = {"v0", "/srv/v1", "v2"};

typedef enum Mishap {
        MISHAP_REINSTALL,
        MISHAP_UNMOUNT,
        MISHAP_BREAK,
        MISHAP_DOWNGRADE,
        MISHAP_OUTAGE, /* long enough for people to lose patience */
        MISHAP_REWIND,
        MISHAP_RASH_ORDER,
        MISHAPS,
} Mishap;

static uint64_t draw(World *world, uint64_t bound) {
        return random_below(&world->volumes.chance, bound);
}

static Machine *draw_machine(World *world) {
        return &world->machines[draw(world, world->plan.machines)];
}

/* Mostly one that matters. */
static Machine *draw_home(World *world) {
        const RegistryVolume *volume = registry_volume(world->seen, volume_names[draw(world, VOLUMES)]);
        int home = volume && draw(world, 4) > 0 ? world_machine(world, volume->record.machine) : NOBODY;

        return home == NOBODY ? draw_machine(world) : &world->machines[home];
}

/* ---- machines ---- */

static void switch_off(World *world, Machine *machine, Usec most) {
        machine_power_off(machine);
        machine->troubled = machine->at_fault = world->now;
        world_schedule(world, &machine->mend, world->now + 1 + draw(world, most));
}

/* It keeps its ID, which is the worse case. */
static void reinstall(World *world, Machine *machine) {
        world_tell(world, machine, "is reinstalled");
        world_count(world, COUNT_REINSTALLS);
        switch_off(world, machine, 2 * world->plan.ttl);
        fake_volume_disk_init(&machine->disk);
        machine->unwitnessed = machine->disk_changed = world->now;
}

static void mount(World *world, Machine *machine, bool mounted) {
        world_tell(world, machine, mounted ? "has its data disk" : "is without its data disk");
        machine->disk.unmounted = !mounted;
        machine->disk_changed = world->now;
}

static void change_release(World *world, Machine *machine, bool old, bool reboot) {
        if (machine->old == old)
                return;
        world_tell(world, machine, old ? "falls back to an old release" : "is upgraded");
        if (reboot)
                switch_off(world, machine, world->plan.ttl);
        machine_crash(machine);
        machine->old = old;
        machine->record.applications = old ? 0 : APPLICATIONS_NEWEST;
        machine->was_old = world->now;
        machine_start_daemon(machine);
}

/* ---- the store ---- */

static void ignore(void *userdata, const StoreReply *reply) {
        (void)userdata;
        (void)reply;
}

static void send_now(World *world, const StoreRequest *request, StoreReplied replied, void *userdata) {
        if (storeclient_send(fake_store_client(world->store), request, replied, userdata, NULL) < 0)
                abort();
        store_run(world);
}

/* Appends key and value of all that is about volumes. */
static void on_keys(void *userdata, const StoreReply *reply) {
        const StoreNode *node;
        StoreNodeWalk walk;

        store_node_walk_begin(&walk, reply->node ?: &(StoreNode){0});
        while ((node = store_node_walk_next(&walk)))
                if (node->value && (strstr(node->key, "/volume") || str_ends_with(node->key, "/census")) &&
                    (string_list_add(userdata, node->key) < 0 || string_list_add(userdata, node->value) < 0))
                        abort();
}

static void read_keys(World *world, StringList *keys) {
        string_list_deinit(keys);
        send_now(world,
                 &(StoreRequest){.verb = STORE_GET, .key = REGISTRY_PREFIX_DEFAULT, .recursive = true, .sorted = true},
                 on_keys, keys);
}

/* The backup may be from before the machine was known, and then nobody can miss it. */
static void drop_machine(World *world, Machine *machine) {
        const StringList *backup = &world->volumes.backup;

        for (size_t i = 0; i < backup->length; i += 2)
                if (str_ends_with(backup->items[i], "/census") && !strstr(backup->items[i + 1], machine->id))
                        machine->unwitnessed = world->now;
        switch_off(world, machine, 90 * USEC_PER_SEC);
        if (registry_forget_machine(world->seen, machine->id, NULL, NULL) < 0)
                abort();
        store_run(world);
}

/* The restore is hardest when just these machines are missing. Asked after it. */
static bool knows_more_than_backup(World *world, Machine *machine) {
        for (size_t i = 0; i < VOLUMES; i++) {
                const RegistryVolume *volume = registry_volume(world->seen, volume_names[i]);

                if (fake_volume(&machine->disk, volume_names[i])->seen > (volume ? volume->record.generation : 0))
                        return true;
        }
        return false;
}

/* Only the keys of volumes go back, so that all else can still be judged. A restore also drops machines, which join
 * again later; after a recovery they still have their directories. */
static void rewind_store(World *world) {
        const StringList *backup = &world->volumes.backup;
        _cleanup_string_list_ StringList now = {0};
        char epoch[U64_DIGITS + 1];
        bool restore = draw(world, 2);

        world_tell(world, NULL, "the store is %s", restore ? "restored" : "recovered");
        world_count(world, COUNT_REWINDS);
        (void)snprintf(epoch, sizeof(epoch), "%" PRIu64, world->counts[COUNT_REWINDS]);
        send_now(world,
                 &(StoreRequest){.verb = STORE_SET, .key = REGISTRY_PREFIX_DEFAULT FLEET_REWOUND_KEY, .value = epoch},
                 ignore, NULL);
        read_keys(world, &now);
        for (size_t i = 0; i < now.length; i += 2)
                send_now(world, &(StoreRequest){.verb = STORE_DELETE, .key = now.items[i]}, ignore, NULL);
        for (size_t i = 0; i < backup->length; i += 2)
                send_now(world,
                         &(StoreRequest){.verb = STORE_SET, .key = backup->items[i], .value = backup->items[i + 1]},
                         ignore, NULL);
        for (size_t i = 0; restore && i < world->plan.machines; i++)
                if (knows_more_than_backup(world, &world->machines[i]) ? draw(world, 8) > 0 : draw(world, 4) == 0)
                        drop_machine(world, &world->machines[i]);
}

static void strike(World *world, Mishap mishap) {
        Machine *machine = draw_home(world), *other = draw_machine(world);

        /* What lasts must end more often than it begins, or soon no machine could run anything. */
        if (other->disk.unmounted || other->disk.broken)
                mount(world, other, true);
        other->disk.broken = false;
        if (draw(world, 2))
                change_release(world, other, false, false);
        switch (mishap) {
        case MISHAP_REINSTALL:
                reinstall(world, machine);
                break;
        case MISHAP_UNMOUNT:
                if (draw(world, 2))
                        switch_off(world, machine, world->plan.ttl);
                mount(world, machine, machine->disk.unmounted);
                break;
        case MISHAP_BREAK:
                machine->disk.broken = !machine->disk.broken;
                machine->disk_changed = world->now;
                world_tell(world, machine, machine->disk.broken ? "cannot read its disk" : "can read its disk again");
                break;
        case MISHAP_DOWNGRADE:
                world_count(world, COUNT_DOWNGRADES);
                machine = draw(world, 2) ? machine : draw_machine(world);
                change_release(world, machine, !machine->old, draw(world, 2));
                break;
        case MISHAP_OUTAGE:
                if (draw(world, 2) || !machine->up) {
                        switch_off(world, machine, 4 * world->plan.ttl);
                        break;
                }
                world_tell(world, machine, "is cut off");
                link_set_cut(&machine->link, true);
                world_schedule(world, &machine->mend, world->now + 1 + draw(world, 4 * world->plan.ttl));
                break;
        case MISHAP_REWIND:
                if (draw(world, 3) == 0)
                        read_keys(world, &world->volumes.backup);
                else
                        rewind_store(world);
                break;
        default:
                break;
        }
}

static void on_mishap(World *world, Timer *timer) {
        Mishap mishap = (Mishap)draw(world, MISHAPS);

        if ((world->volumes.mishaps >> mishap & 1) && world->store_state == STORE_WELL)
                strike(world, mishap);
        world_schedule(world, timer, world->now + world_draw_time(&world->volumes.chance, 5 * USEC_PER_SEC));
}

/* ---- a person ---- */

/* As the API does it. False: it was refused. */
static bool order(World *world, size_t index, VolumeOrder kind, const Machine *machine) {
        static const char *const verbs[] = {"abandons", "adopts", "confirms"};
        const RegistryVolume *known = registry_volume(world->seen, volume_names[index]);
        _cleanup_volume_case_ VolumeCase volume = {0};
        Volume *watched = &world->volumes.each[index];
        VolumeRecord next;

        if (registry_volume_case(world->seen, known, &volume) < 0)
                abort();
        if (watched->n_orders == ARRAY_SIZE(watched->orders) ||
            volume_order(&volume, kind, machine->id, world->now / USEC_PER_MSEC, &next, NULL) < 0)
                return false;
        world_tell(world, NULL, "somebody %s %s: generation %" PRIu64 " on %.4s", verbs[kind], known->name,
                   next.generation, *next.machine ? next.machine : "none");
        world_count(world, COUNT_VOLUME_ORDERS);
        watched->orders[watched->n_orders++] = (VolumeOrderGiven){next.generation, world_machine(world, next.machine)};
        if (registry_put_volume(world->seen, known->name, &next, NULL, NULL) < 0)
                abort();
        store_run(world);
        return true;
}

static void forget(World *world, Machine *machine) {
        const RegistryMachine *known = registry_machine(world->seen, machine->id);

        if (!known || known->present)
                return;
        world_tell(world, NULL, "somebody removes %.4s", machine->id);
        machine->unwitnessed = world->now;
        if (registry_forget_machine(world->seen, machine->id, NULL, NULL) < 0)
                abort();
        store_run(world);
}

static VolumeVerdictKind verdict_on(World *world, size_t index) {
        _cleanup_volume_case_ VolumeCase volume = {0};

        if (registry_volume_case(world->seen, registry_volume(world->seen, volume_names[index]), &volume) < 0)
                abort();
        return volume_judge(&volume).kind;
}

static void meddle(World *world, size_t index) {
        VolumeVerdictKind kind = verdict_on(world, index);
        bool rash = world->volumes.mishaps >> MISHAP_RASH_ORDER & 1;
        Machine *machine;

        if (draw(world, volume_verdict_needs_person(kind) || kind == VERDICT_HOME_AWAY ? 2 : 6) != 0 ||
            (kind < VERDICT_HOME_AWAY && !rash))
                return;
        if (draw(world, 16) == 0) {
                forget(world, draw_machine(world));
                return;
        }
        machine = draw_machine(world);
        if (!order(world, index, draw(world, 2) ? VOLUME_ORDER_CONFIRM : VOLUME_ORDER_ADOPT, machine) && draw(world, 2))
                (void)order(world, index, VOLUME_ORDER_ABANDON, world->machines);
}

/* When all has calmed down: every wait that is left must have a way out. */
static void resolve(World *world, size_t index) {
        VolumeVerdictKind kind = verdict_on(world, index);

        if (kind < VERDICT_HOME_AWAY || order(world, index, VOLUME_ORDER_CONFIRM, world->machines))
                return;
        for (size_t i = 0; i < world->plan.machines; i++)
                if (order(world, index, VOLUME_ORDER_ADOPT, &world->machines[i]))
                        return;
        (void)order(world, index, VOLUME_ORDER_ABANDON, world->machines);
}

static void on_person(World *world, Timer *timer) {
        store_run(world);
        for (size_t i = 0; i < VOLUMES && world->store_state == STORE_WELL; i++) {
                if (!registry_volume(world->seen, volume_names[i]))
                        continue;
                if (world->healed)
                        resolve(world, i);
                else
                        meddle(world, i);
        }
        world_schedule(world, timer, world->now + world_draw_time(&world->volumes.chance, 5 * USEC_PER_SEC));
}

/* ---- the run ---- */

/* Data from before anybody wrote Volume=, and places that were prepared. */
static void scatter_data(World *world, size_t index) {
        for (uint64_t count = draw(world, 3); count > 0; count--) {
                Machine *machine = draw_machine(world);
                FakeDirectory *directory = fake_volume_directory(&machine->disk, volume_names[index]);

                if (draw(world, 4) == 0 && directory->data == 0) {
                        directory->content = VOLUME_EMPTY;
                        continue;
                }
                *directory = (FakeDirectory){.content = VOLUME_DATA, .data = ++world->volumes.stamp};
                world->volumes.each[index].had_data |= (uint32_t)1 << machine->index;
                world_tell(world, machine, "has data of %s", volume_names[index]);
        }
}

void volumes_init(World *world) {
        Volumes *volumes = &world->volumes;

        random_seed(&volumes->chance, world->seed ^ (uint64_t)3 << 40);
        if (!world->plan.volumes)
                return;
        volumes->mishaps = (uint32_t)draw(world, 1 << MISHAPS);
        for (size_t i = 0; i < VOLUMES; i++)
                scatter_data(world, i);
        volumes->mishap = TIMER_INIT(on_mishap);
        volumes->person = TIMER_INIT(on_person);
        world_schedule(world, &volumes->mishap, world->now + USEC_PER_SEC);
        world_schedule(world, &volumes->person, world->now + USEC_PER_SEC);
}

void volumes_heal(World *world) {
        if (!world->plan.volumes)
                return;
        world_cancel(world, &world->volumes.mishap);
        world_schedule(world, &world->volumes.person, world->now + 2 * world->plan.ttl + 10 * USEC_PER_SEC);
        for (size_t i = 0; i < world->plan.machines; i++) {
                Machine *machine = &world->machines[i];

                if (machine->disk.unmounted || machine->disk.broken)
                        mount(world, machine, true);
                machine->disk.broken = false;
                change_release(world, machine, false, false);
        }
}

void volumes_deinit(World *world) {
        string_list_deinit(&world->volumes.backup);
}
