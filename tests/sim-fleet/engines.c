/* Keeps a machine's containers, and answers the agent's questions about them a moment later. */
#include "engines.h"

#include <stdio.h>

#include "base/text.h"

#define AWAY "the container engine does not answer"

Container *container_engine_find(ContainerEngine *engine, const char *unit) {
        for (size_t i = 0; i < CONTAINERS_MAX; i++)
                if (str_equals(engine->containers[i].unit, unit))
                        return &engine->containers[i];
        return NULL;
}

void container_engine_start(ContainerEngine *engine, const char *unit) {
        Container *container = container_engine_find(engine, unit);

        if (!container) {
                container = container_engine_find(engine, "");
                if (!container)
                        abort();
                TEXT_COPY(container->unit, unit);
                (void)snprintf(container->id, sizeof(container->id), "%u", ++engine->made);
        }
        if (container->is_stale)
                world_violate(engine->machine->world, "%s starts with the files of an earlier stay", unit);
        container->runs = true;
}

static void answer_listing(ContainerEngine *engine) {
        ServiceContainer found[CONTAINERS_MAX];
        ServiceListing listing = {.containers = found,
                                  .is_whole = !engine->is_away || engine->has_files,
                                  .problem = engine->is_away ? AWAY : NULL};

        for (size_t i = 0; i < CONTAINERS_MAX && listing.is_whole; i++) {
                const Container *container = &engine->containers[i];

                if (*container->unit)
                        found[listing.count++] = (ServiceContainer){
                                .unit = container->unit, .id = container->id, .runs = container->runs};
        }
        engine->listed(engine->userdata, &listing);
}

static void end_container(ContainerEngine *engine, Container *container) {
        Machine *machine = engine->machine;
        SupervisorState state;

        world_tell(machine->world, machine, "%s the container of %s", engine->removes ? "removes" : "stops",
                   container->unit);
        if (supervisor_state(fake_supervisor_base(machine->fake), container->unit, &state) >= 0 && state.main_pid > 0)
                world_violate(machine->world, "the container of %s is ended while its unit runs", container->unit);
        if (engine->removes && container->runs)
                world_violate(machine->world, "the container of %s is removed while it runs", container->unit);
        machine->world->counts[COUNT_CONTAINERS_OUTLASTING] += container->runs;
        container->runs = false;
        if (engine->removes)
                *container = (Container){0};
}

static void on_answer(World *world, Timer *timer) {
        ContainerEngine *engine = container_of(timer, ContainerEngine, answer);

        (void)world;
        for (size_t i = 0; engine->ended && !engine->is_away && i < CONTAINERS_MAX; i++)
                if (str_equals(engine->containers[i].id, engine->id))
                        end_container(engine, &engine->containers[i]);
        if (engine->ended)
                engine->ended(engine->userdata, engine->is_away ? AWAY : NULL);
        else
                answer_listing(engine);
        machine_turn(engine->machine);
}

static int ask(ContainerEngine *engine, void *userdata, Usec time) {
        engine->userdata = userdata;
        world_schedule(engine->machine->world, &engine->answer, engine->machine->world->now + time);
        return 0;
}

int container_engine_list(ContainerEngine *engine, ServicesListed listed, void *userdata) {
        engine->listed = listed;
        engine->ended = NULL;
        return ask(engine, userdata, USEC_PER_MSEC);
}

int container_engine_end(ContainerEngine *engine, const char *id, bool removes, ServiceEnded ended, void *userdata) {
        TEXT_COPY(engine->id, id);
        engine->removes = removes;
        engine->ended = ended;
        return ask(engine, userdata, removes ? 50 * USEC_PER_MSEC : engine->machine->world->plan.stop);
}

void container_engine_cancel(ContainerEngine *engine) {
        world_cancel(engine->machine->world, &engine->answer);
}

void container_engine_init(ContainerEngine *engine, Machine *machine) {
        *engine = (ContainerEngine){
                .machine = machine, .has_files = machine->world->seed % 3 > 0, .answer = TIMER_INIT(on_answer)};
}
