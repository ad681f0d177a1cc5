/*
 * Visitors send slow requests to the web service, through the entrance of any machine. An entrance is its last routes and its
 * open requests. As in the daemon, a task that takes some time brings it new routes and then answers the questions.
 *
 * While no machine is in trouble, no instance gets its signal with a request open, unless that is a stream. No instance waits
 * without a request. And none waits on a machine that has lost the store.
 */
#include "visitors.h"

#include "base/json.h"
#include "base/own-units.h"
#include "base/text.h"
#include "network.h"
#include "programs.h"

#define ENTRANCE_TEXT "[Service]\nExecStart=/bin/true\n[X-Fleet]\nGlobal=true\n"
#define REQUEST_MAX (8 * USEC_PER_SEC)
#define TASK_PAUSE (200 * USEC_PER_MSEC)
#define NEEDLESS_WAIT (6 * USEC_PER_SEC) /* well below the bound, and above the two seconds of any withdrawal */
#define RECOVERY (40 * USEC_PER_SEC)     /* after trouble, until all machines agree again */

enum { REQUESTS_MAX = 64, STREAM_CHANCE = 40 };

typedef struct Request {
        const Machine *via, *at;
        AddressText address;
        char unit[32];
        Usec end; /* it is open until then */
} Request;

typedef struct Entrance {
        Machine *machine;
        bool runs;
        json_t *backends;
        json_t *next_backends, *questions; /* that the task has got */
        bool needs_task;
        uint64_t life; /* of the daemon that has started the task; 0: there is no task */
        Timer task;

        /* Of the machine's own web instances: */
        char waiting[32];   /* one that has asked, and has not got its signal yet */
        Usec last_reasoned; /* when that last had a reason to wait */
} Entrance;

struct Visitors {
        Random chance;
        bool has_streams;
        Entrance entrances[MACHINES_MAX];
        Request requests[REQUESTS_MAX];
        Timer visit;
};

static Entrance *entrance_of(const Machine *machine) {
        return machine->world->visitors ? &machine->world->visitors->entrances[machine->index] : NULL;
}

#define requests_foreach(world, request)                                                                               \
        for (Request *request = (world)->visitors->requests; request < (world)->visitors->requests + REQUESTS_MAX;     \
             request++)                                                                                                \
                if (request->end > (world)->now)

/* ---- an entrance ---- */

static bool is_finished(const Entrance *entrance, const char *question) {
        const Slice words = slice_from(question);
        const json_t *backend;
        size_t i;

        json_array_foreach (entrance->backends, i, backend)
                if (slice_find_word(words, ' ', slice_from(json_text(backend, "address"))) >= 0)
                        return false;
        requests_foreach(entrance->machine->world,
                         request) if (request->via == entrance->machine &&
                                      slice_find_word(words, ' ', slice_from(request->address.text)) >= 0) return false;
        return true;
}

static void start_task(Entrance *entrance) {
        World *world = entrance->machine->world;
        const Networking *networking = network_of(entrance->machine);
        const json_t *routes = networking ? networking_routes(networking) : NULL;

        if (entrance->life > 0 || !entrance->runs || !routes)
                return;
        json_decref(entrance->questions);
        entrance->questions = networking_list_questions(networking);
        if (!entrance->questions && !entrance->needs_task)
                return;
        json_decref(entrance->next_backends);
        entrance->next_backends = json_incref(json_object_get(json_array_get(routes, 0), "backends"));
        entrance->life = entrance->machine->life;
        world_schedule(world, &entrance->task,
                       world->now + USEC_PER_MSEC + random_below(&world->visitors->chance, TASK_PAUSE));
        entrance->needs_task = false;
}

static void on_task(World *world, Timer *timer) {
        Entrance *entrance = container_of(timer, Entrance, task);
        Machine *machine = entrance->machine;
        const bool has_daemon = machine->alive && machine->life == entrance->life;

        (void)world;
        entrance->life = 0;
        if (has_daemon) {
                json_decref(entrance->backends);
                entrance->backends = take_ptr(entrance->next_backends);
                for (size_t i = 0; i < json_array_size(entrance->questions); i++)
                        if (is_finished(entrance, json_item(entrance->questions, i)))
                                networking_note_finished(network_of(machine), json_item(entrance->questions, i));
                machine_turn(machine);
        }
        start_task(entrance);
}

void visitors_routes_changed(Machine *machine) {
        Entrance *entrance = entrance_of(machine);

        if (!entrance)
                return;
        entrance->needs_task = true;
        start_task(entrance);
}

/* ---- what must hold ---- */

static bool is_all_well(const World *world) {
        for (size_t i = 0; i < world->plan.machines; i++)
                if (machine_is_troubled(&world->machines[i], RECOVERY) || !world->visitors->entrances[i].runs)
                        return false;
        return world->store_state == STORE_WELL && world->now > world->store_troubled + RECOVERY;
}

void visitors_watch_stop(Machine *machine, const char *name) {
        World *world = machine->world;
        Entrance *entrance = entrance_of(machine);

        if (!entrance)
                return;
        if (str_equals(entrance->waiting, name))
                *entrance->waiting = '\0';
        requests_foreach(world, request) if (request->at == machine && str_equals(request->unit, name) &&
                                             request->end != USEC_INFINITY && is_all_well(world))
                world_violate(world, "%s gets its signal while a request through %.4s is open", name, request->via->id);
}

static bool has_requests(World *world, const Machine *machine) {
        requests_foreach(world, request) if (request->at == machine) return true;
        return false;
}

static const char *find_waiting(World *world, const Machine *machine) {
        const RegistryMachine *known = registry_machine(world->seen, machine->id);

        if (!known)
                return "";
        map_foreach (&known->states, entry) {
                const RegistryState *state = entry->value;

                if (*state->record.question && programs_accept(machine, state->unit))
                        return state->unit;
        }
        return "";
}

/* The store does not hear from a machine that is cut off, so what it last said counts until the signal. */
static void check_wait(World *world, Entrance *entrance) {
        const Machine *machine = entrance->machine;
        bool has_reason = !machine->alive || world->now < machine->stalled_until;

        if (!machine->partitioned) {
                TEXT_COPY(entrance->waiting, find_waiting(world, machine));
                has_reason |= !is_all_well(world) || has_requests(world, machine);
        }
        if (has_reason || !programs_accept(machine, entrance->waiting))
                entrance->last_reasoned = world->now;
        else if (world->now > entrance->last_reasoned + NEEDLESS_WAIT)
                world_violate(world, "%s waits for requests, although %s", entrance->waiting,
                              machine->partitioned ? "its machine has lost the store" : "it has none");
}

/* ---- requests ---- */

static void begin_request(World *world, const Entrance *via, const json_t *backend, Request *request) {
        Visitors *visitors = world->visitors;
        const char *address = json_text(backend, "address");

        for (size_t i = 0; i < world->plan.machines; i++) {
                const Machine *at = &world->machines[i];
                const char *unit = network_unit_at(at, address);

                if (!programs_accept(at, unit))
                        continue;
                *request = (Request){.via = via->machine,
                                     .at = at,
                                     .address = address_text(address_from_text(address), 0),
                                     .end = world->now + random_below(&visitors->chance, REQUEST_MAX)};
                if (visitors->has_streams && random_chance(&visitors->chance, 1, STREAM_CHANCE))
                        request->end = USEC_INFINITY;
                TEXT_COPY(request->unit, unit);
                world_count(world, COUNT_VISITS);
        }
}

/* Streams leave room for other requests. */
static Request *find_room(World *world) {
        Request *room = NULL;
        size_t streams = 0;

        for (Request *request = world->visitors->requests; request < world->visitors->requests + REQUESTS_MAX;
             request++) {
                if (request->end == USEC_INFINITY && ++streams > 2)
                        request->end = 0;
                if (request->end <= world->now)
                        room = request;
        }
        return room;
}

static void on_visit(World *world, Timer *timer) {
        Visitors *visitors = world->visitors;
        const Entrance *via = &visitors->entrances[random_below(&visitors->chance, world->plan.machines)];
        const size_t count = via->runs ? json_array_size(via->backends) : 0;
        Request *room = find_room(world);

        if (count > 0 && room)
                begin_request(world, via, json_array_get(via->backends, random_below(&visitors->chance, count)), room);
        for (size_t i = 0; i < world->plan.machines; i++)
                check_wait(world, &visitors->entrances[i]);
        world_schedule(world, timer, world->now + 1 + random_below(&visitors->chance, 3 * USEC_PER_SEC));
}

void visitors_watch_unit(Machine *machine, const char *name, const SupervisorState *state) {
        const bool is_entrance = str_equals(name, ENTRANCE_UNIT), runs = str_equals(state->active, "active");
        Entrance *entrance = entrance_of(machine);

        if (!entrance)
                return;
        if (is_entrance) {
                entrance->runs = runs;
                visitors_routes_changed(machine);
        }
        if (runs)
                return;
        if (is_entrance)
                json_decref(take_ptr(entrance->backends));
        if (str_equals(entrance->waiting, name))
                *entrance->waiting = '\0';
        requests_foreach(machine->world,
                         request) if (is_entrance ? request->via == machine
                                                  : request->at == machine && str_equals(request->unit, name))
                request->end = 0;
}

void visitors_watch_power_off(Machine *machine) {
        if (!entrance_of(machine))
                return;
        visitors_watch_unit(machine, ENTRANCE_UNIT, &(SupervisorState){.active = "inactive"});
        *entrance_of(machine)->waiting = '\0';
        requests_foreach(machine->world, request) if (request->at == machine) request->end = 0;
}

/* ---- the whole ---- */

static void submit_entrance(World *world) {
        _cleanup_unitfile_ UnitFile file = {0};
        char hash[UNIT_HASH_HEX_SIZE];
        UnitHash digest;

        if (unitfile_parse(&file, slice_from(ENTRANCE_TEXT), NULL, NULL) < 0 || unit_hash(&file, &digest) < 0)
                abort();
        unit_hash_to_hex(&digest, hash);
        (void)registry_put_text(world->seen, hash, ENTRANCE_TEXT, NULL, NULL);
        (void)registry_create_unit(world->seen, ENTRANCE_UNIT, hash, NULL, NULL);
        (void)registry_set_desired(world->seen, ENTRANCE_UNIT, UNIT_LAUNCHED, NULL, NULL);
}

void visitors_begin(World *world, bool has_streams) {
        Visitors *visitors = world->visitors = calloc(1, sizeof(*visitors));

        if (!visitors)
                abort();
        random_seed(&visitors->chance, world->seed ^ (uint64_t)6 << 40);
        visitors->has_streams = has_streams;
        for (size_t i = 0; i < world->plan.machines; i++)
                visitors->entrances[i] = (Entrance){.machine = &world->machines[i], .task = TIMER_INIT(on_task)};
        visitors->visit = TIMER_INIT(on_visit);
        world_schedule(world, &visitors->visit, world->now);
        submit_entrance(world);
}

void visitors_end(World *world) {
        for (size_t i = 0; world->visitors && i < world->plan.machines; i++) {
                json_decref(world->visitors->entrances[i].backends);
                json_decref(world->visitors->entrances[i].next_backends);
                json_decref(world->visitors->entrances[i].questions);
        }
        free(take_ptr(world->visitors));
}
