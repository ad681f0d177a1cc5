/* Runs a program for each main process of the fake supervisor, and answers the agent's health checks and looks. */
#include "programs.h"

#include <stdio.h>

#include "app/model/names.h"
#include "base/json.h"
#include "base/text.h"
#include "engines.h"
#include "fleet/unit/verdict.h"
#include "network.h"
#include "transfers.h"

#define CHECK_GIVES_UP (20 * USEC_PER_SEC)
#define SLOW_STOP (180 * USEC_PER_SEC)
#define SLOW_START (150 * USEC_PER_SEC)

enum { PROGRAMS_MAX = 16 };

const char *const mood_names[MOODS] = {"good", "slow", "crashes", "ill", "quits"};

typedef struct Program {
        Machine *machine;
        char unit[32]; /* "": this place is free */
        char hash[UNIT_HASH_HEX_SIZE];
        Mood mood;
        bool is_job, stops_slowly;
        pid_t pid; /* 0: it does not run */
        bool is_stopping;
        bool waits;        /* for the engine */
        Usec began, ready; /* when it passes its check and listens */
        Timer end;
} Program;

typedef struct Host {
        AgentMachine base; /* first */
        Machine *machine;
        Program programs[PROGRAMS_MAX];
        ContainerEngine engine;
} Host;

struct Programs {
        Random chance;
        Host hosts[MACHINES_MAX];
        json_t *worked; /* "UNIT HASH" → when it last did */
        bool forbids_gaps;
        int first_home;
        Schedule schedule;
};

/* A health check or a look at a container. Each is answered a moment later. */
typedef struct Question {
        Timer timer;
        Host *host;
        const Program *program; /* may be NULL */
        HealthKind kind;
        HealthProbed probed;
        ContainersFound found;
        void *userdata;
} Question;

static Host *host_of(const Machine *machine) {
        return machine->world->programs ? &machine->world->programs->hosts[machine->index] : NULL;
}

static Program *find_program(Host *host, const char *unit) {
        for (size_t i = 0; host && i < PROGRAMS_MAX; i++)
                if (str_equals(host->programs[i].unit, unit))
                        return &host->programs[i];
        return NULL;
}

static bool is_of(const Program *program, const char *service) {
        return str_starts_with(program->unit + strlen("shop-"), service);
}

Mood mood_of_text(const char *text) {
        const char *files = strstr(text, "\nFiles=");

        for (Mood mood = 0; files && mood < MOODS; mood++)
                if (str_starts_with(strchr(files, '@') + 1, mood_names[mood]))
                        return mood;
        return MOOD_GOOD;
}

/* ---- what is true ---- */

static bool accepts(const Program *program) {
        return program && program->pid > 0 && !program->is_stopping && program->machine->world->now >= program->ready;
}

static bool works(const Program *program) {
        return accepts(program) && program->mood < MOOD_CRASHES && !program->is_job;
}

static void note_work(const Program *program) {
        const World *world = program->machine->world;
        _cleanup_free_ char *key = str_printf("%s %s", program->unit, program->hash);

        if (json_object_set_new(world->programs->worked, key, json_integer((json_int_t)world->now)) < 0)
                abort();
}

Usec programs_last_worked(const World *world, const char *name, const char *hash) {
        _cleanup_free_ char *key = str_printf("%s %s", name, hash);

        for (size_t i = 0; i < world->plan.machines; i++) {
                const Program *program = find_program(&world->programs->hosts[i], name);

                if (works(program) && str_equals(program->hash, hash))
                        return world->now;
        }
        return json_amount(world->programs->worked, key);
}

bool programs_accept(const Machine *machine, const char *unit) {
        return *unit && accepts(find_program(host_of(machine), unit));
}

bool programs_serve(const World *world) {
        for (size_t i = 0; i < world->plan.machines * PROGRAMS_MAX; i++) {
                const Program *program = &world->programs->hosts[i / PROGRAMS_MAX].programs[i % PROGRAMS_MAX];

                if (accepts(program) && is_of(program, "web"))
                        return true;
        }
        return false;
}

bool programs_are_slow(const World *world) {
        for (size_t i = 0; i < world->plan.machines * PROGRAMS_MAX; i++) {
                const Program *program = &world->programs->hosts[i / PROGRAMS_MAX].programs[i % PROGRAMS_MAX];

                if (program->pid > 0 && program->mood == MOOD_SLOW && world->now < program->ready)
                        return true;
                if (program->pid > 0 && program->stops_slowly && program->is_stopping)
                        return true;
        }
        return world->now < world->programs->schedule.last_end;
}

Schedule *programs_schedule(const World *world) {
        return &world->programs->schedule;
}

void programs_forbid_gaps(World *world, bool forbids) {
        world->programs->forbids_gaps = forbids;
}

int programs_first_home(const World *world) {
        return world->programs->first_home;
}

/* ---- a program's life ---- */

static void end_container(const Program *program) {
        Container *container = container_engine_find(&host_of(program->machine)->engine, program->unit);

        if (container)
                container->runs = false;
}

static void on_end(World *world, Timer *timer) {
        Program *program = container_of(timer, Program, end);
        const bool succeeds = program->mood == MOOD_QUITS || program->mood == MOOD_GOOD;

        end_container(program);
        world_tell(world, program->machine, "the program of %s exits with %d", program->unit, !succeeds);
        if (program->is_job && succeeds)
                note_work(program);
        if (is_of(program, "report"))
                schedule_run_ends(programs_schedule(world), program->machine, true);
        fake_supervisor_unit_exits(program->machine->fake, program->unit, !succeeds);
        machine_turn(program->machine);
}

static void write_data(Program *program) {
        World *world = program->machine->world;

        for (size_t i = 0; i < world->plan.machines * PROGRAMS_MAX; i++) {
                const Program *other = &world->programs->hosts[i / PROGRAMS_MAX].programs[i % PROGRAMS_MAX];

                if (other != program && other->pid > 0 && is_of(other, "db"))
                        world_violate(world, "%s and %s run on the same data", program->unit, other->unit);
        }
        for (size_t i = 0; i < world->plan.machines; i++) {
                const Container *other = container_engine_find(&world->programs->hosts[i].engine, program->unit);

                if (&world->machines[i] != program->machine && other && other->runs)
                        world_violate(world, "%s starts while its container still runs on %.4s", program->unit,
                                      world->machines[i].id);
        }
        for (size_t i = 0; i < GROUP_VOLUMES; i++) {
                FakeDirectory *directory = fake_volume_directory(&program->machine->disk, group_volumes[i]);

                directory->content = VOLUME_DATA;
                directory->data++;
        }
        if (world->programs->first_home == NOBODY)
                world->programs->first_home = program->machine->index;
}

/* A daemon that was not there to see the move cannot tell it from a reboot. */
static void outdate_containers(const Program *program) {
        World *world = program->machine->world;

        for (size_t i = 0; i < world->plan.machines; i++) {
                Host *host = &world->programs->hosts[i];
                Container *container = container_engine_find(&host->engine, program->unit);
                const Program *there = find_program(host, program->unit);
                const Machine *machine = host->machine;
                const RegistryUnit *seen = machine->alive ? registry_unit(machine->registry, program->unit) : NULL;

                if (container && !(there && there->pid > 0) && seen && !seen->source && seen->machine &&
                    !str_equals(seen->machine, machine->id) && !machine->leaving)
                        container->is_stale = true;
        }
}

/* A service with neither a check nor a port can only be judged by whether it keeps running. */
static void begin_program(Program *program, pid_t pid) {
        World *world = program->machine->world;
        Random *chance = &world->programs->chance;
        const Usec early = random_below(chance, VERDICT_STEADY * 9 / 10);

        program->pid = pid;
        program->is_stopping = false;
        program->began = program->ready = world->now;
        program->waits = host_of(program->machine)->engine.is_away;
        if (program->waits) {
                program->ready = USEC_INFINITY;
                return;
        }
        container_engine_start(&host_of(program->machine)->engine, program->unit);
        outdate_containers(program);
        if (program->mood == MOOD_ILL || (program->mood >= MOOD_CRASHES && random_chance(chance, 1, 2)))
                program->ready = USEC_INFINITY;
        else if (program->mood == MOOD_SLOW)
                program->ready += SLOW_START;
        else if (is_of(program, "report"))
                program->ready += schedule_run_begins(programs_schedule(world), program->machine);
        else if (program->mood == MOOD_GOOD && !is_of(program, "worker"))
                program->ready += random_below(chance, 8 * USEC_PER_SEC);
        world_tell(world, program->machine, "the program of %s begins, and is %s", program->unit,
                   mood_names[program->mood]);
        if (program->mood == MOOD_CRASHES || program->mood == MOOD_QUITS)
                world_schedule(world, &program->end, world->now + early);
        else if (program->is_job)
                world_schedule(world, &program->end, program->ready);
        if (is_of(program, "db"))
                write_data(program);
}

static void stop_program(Program *program, bool has_ended) {
        World *world = program->machine->world;

        if (works(program))
                note_work(program);
        if (is_of(program, "report"))
                schedule_run_ends(programs_schedule(world), program->machine, false);
        program->is_stopping = true;
        program->pid = has_ended ? 0 : program->pid;
        /* A client can stop its container without the engine, unless it is killed first. */
        if (has_ended && !program->waits &&
            (!host_of(program->machine)->engine.is_away || random_chance(&world->programs->chance, 1, 2)))
                end_container(program);
        outdate_containers(program);
        world_cancel(world, &program->end);
        if (world->programs->forbids_gaps && !programs_serve(world))
                world_violate(world, "%s ends, and no other instance serves", program->unit);
}

void programs_watch_load(Machine *machine, const char *name, Slice text, const char *hash) {
        _cleanup_free_ char *copy = slice_dup(text);
        Host *host = host_of(machine);
        Program *program = find_program(host, name);

        if (!host || str_ends_with(name, ".timer") || !str_starts_with(name, "shop-"))
                return;
        program = program ? program : find_program(host, "");
        if (!program || !copy)
                abort();
        if (program->pid > 0)
                return; /* it keeps the text that it was started with */
        *program = (Program){.machine = machine,
                             .mood = mood_of_text(copy),
                             .is_job = strstr(copy, "Type=oneshot"),
                             .stops_slowly = strstr(copy, "TimeoutStopSec=200"),
                             .end = TIMER_INIT(on_end)};
        TEXT_COPY(program->unit, name);
        TEXT_COPY(program->hash, hash);
        fake_supervisor_set_systemd(machine->fake, machine->index % 2 ? 257 : 252);
        (void)fake_supervisor_script(machine->fake, name, FAKE_FOLLOWS_TEXT, 0);
}

void programs_watch_unit(Machine *machine, const char *name, const SupervisorState *state) {
        Program *program = find_program(host_of(machine), name);

        if (!program)
                return;
        if (program->pid > 0 && (state->main_pid != program->pid || str_equals(state->active, "deactivating")))
                stop_program(program, state->main_pid != program->pid);
        if (program->pid == 0 && state->main_pid > 0 && !str_equals(state->active, "deactivating"))
                begin_program(program, state->main_pid);
}

Usec programs_stop_time(Machine *machine, const char *name) {
        const Program *program = find_program(host_of(machine), name);

        if (!program || program->pid == 0 || !program->stops_slowly || !programs_schedule(machine->world)->is_guarded)
                return 0;
        return SLOW_STOP;
}

void programs_watch_power_off(Machine *machine) {
        Host *host = host_of(machine);

        for (size_t i = 0; host && i < PROGRAMS_MAX; i++)
                if (host->programs[i].pid > 0)
                        stop_program(&host->programs[i], true);
        for (size_t i = 0; host && i < CONTAINERS_MAX; i++)
                host->engine.containers[i].runs = false;
}

void programs_set_engine(Machine *machine, bool is_away) {
        Host *host = host_of(machine);

        if (host->engine.is_away == is_away)
                return;
        world_tell(machine->world, machine, "its container engine %s", is_away ? "goes away" : "is back");
        machine->world->counts[COUNT_ENGINES_AWAY] += is_away;
        host->engine.is_away = is_away;
        for (size_t i = 0; i < PROGRAMS_MAX && !is_away; i++)
                if (host->programs[i].waits && host->programs[i].pid > 0 && !host->programs[i].is_stopping)
                        begin_program(&host->programs[i], host->programs[i].pid);
}

const char *programs_find_leftover(World *world) {
        for (size_t i = 0; i < world->plan.machines * CONTAINERS_MAX; i++) {
                Host *host = &world->programs->hosts[i / CONTAINERS_MAX];
                const Container *container = &host->engine.containers[i % CONTAINERS_MAX];
                const RegistryUnit *unit = registry_unit(world->seen, container->unit);
                const Program *program = find_program(host, container->unit);

                if (!*container->unit || (program && program->pid > 0))
                        continue;
                if (container->runs || !unit || !unit->hash ||
                    (unit->machine && !unit->source && !str_equals(unit->machine, host->machine->id)))
                        return container->unit;
        }
        return NULL;
}

void programs_crash_one(Machine *machine) {
        const Program *program = &host_of(machine)->programs[random_below(&machine->world->programs->chance, 4)];

        if (program->pid == 0)
                return;
        world_tell(machine->world, machine, "the program of %s crashes", program->unit);
        world_count(machine->world, COUNT_UNIT_ENDS);
        if (!program->waits)
                end_container(program);
        fake_supervisor_unit_exits(machine->fake, program->unit, 1);
        machine_turn(machine);
}

static void ignore(void *userdata, int r, const Error *error) {
        (void)userdata;
        (void)r;
        (void)error;
}

void programs_shut_down(Machine *machine) {
        const Host *host = host_of(machine);

        machine->troubled = machine->world->now; /* fleet has no part in these stops */
        for (size_t i = 0; i < PROGRAMS_MAX; i++)
                if (host->programs[i].pid > 0)
                        supervisor_stop(fake_supervisor_base(machine->fake), host->programs[i].unit, ignore, NULL);
        machine_turn(machine);
}

/* ---- what the agent asks ---- */

static HealthFinding examine(const Question *question) {
        const Program *program = question->program;

        if (accepts(program))
                return HEALTH_FOUND_WELL;
        if (question->kind == HEALTH_TCP)
                return HEALTH_FOUND_ILL;
        if (!program || program->pid == 0)
                return HEALTH_FOUND_ABSENT;
        return program->machine->world->now < program->began + CHECK_GIVES_UP ? HEALTH_FOUND_STARTING
                                                                              : HEALTH_FOUND_ILL;
}

static void on_answer(World *world, Timer *timer) {
        _cleanup_free_ Question *question = container_of(timer, Question, timer);
        const bool runs = question->program && question->program->pid > 0;
        const ContainerPhase phase = question->host->engine.is_away ? CONTAINER_NO_ENGINE : CONTAINER_RUNS;

        (void)world;
        if (question->probed)
                question->probed(question->userdata, examine(question), "no answer");
        else
                question->found(question->userdata, &(UnitContainer){.phase = phase}, runs);
        question->host->machine->awake = true;
        machine_turn(question->host->machine);
}

static Question *ask(Question wanted) {
        World *world = wanted.host->machine->world;
        Question *question = malloc(sizeof(*question));

        if (!question)
                abort();
        *question = wanted;
        question->timer = TIMER_INIT(on_answer);
        world_schedule(world, &question->timer, world->now + USEC_PER_MSEC);
        return question;
}

static void forget_question(Question *question) {
        world_cancel(question->host->machine->world, &question->timer);
        free(question);
}

static const Program *find_checked(Host *host, const HealthCheck *check) {
        if (check->kind == HEALTH_TCP)
                return find_program(host, network_unit_at(host->machine, check->host));
        for (size_t i = 0; i < PROGRAMS_MAX; i++) {
                const Program *program = &host->programs[i];

                if (program->pid > 0 && program->unit[strlen("shop-")] == check->what[strlen("shop.")] &&
                    program->unit[strlen("shop-") + 1] == check->what[strlen("shop.") + 1] &&
                    strchr(program->unit, '@')[1] == strrchr(check->what, '.')[1])
                        return program;
        }
        return NULL;
}

static int start_probe(void *prober, const HealthCheck *check, Usec timeout, HealthProbed done, void *userdata,
                       HealthProbe **ret) {
        (void)timeout;
        *ret = (HealthProbe *)ask((Question){.host = prober,
                                             .program = find_checked(prober, check),
                                             .kind = check->kind,
                                             .probed = done,
                                             .userdata = userdata});
        return 0;
}

static void cancel_probe(HealthProbe *probe) {
        forget_question((Question *)probe);
}

static ContainerLook *look(AgentMachine *base, pid_t main_pid, const StringList *names, ContainersFound found,
                           void *userdata) {
        Host *host = (Host *)base;

        (void)names;
        for (size_t i = 0; main_pid > 0 && i < PROGRAMS_MAX; i++)
                if (host->programs[i].pid == main_pid)
                        return (ContainerLook *)ask((Question){
                                .host = host, .program = &host->programs[i], .found = found, .userdata = userdata});
        return NULL;
}

static void cancel_look(ContainerLook *look) {
        forget_question((Question *)look);
}

static void list_disks(AgentMachine *base, Disks *ret) {
        (void)base;
        *ret = (Disks){0};
}

static Usec read_clock(AgentMachine *base) {
        return machine_clock(((Host *)base)->machine);
}

/* The fake supervisor stamps its states with the world's time. */
static WallUsec read_wall(AgentMachine *base) {
        return (WallUsec)((Host *)base)->machine->world->now;
}

static int remember(AgentMachine *base, const char *unit, Error *error) {
        (void)base;
        (void)unit;
        (void)error;
        return 0;
}

static bool engine_is_up(AgentMachine *base) {
        return !((Host *)base)->engine.is_away;
}

static int list_services(AgentMachine *base, ServicesListed listed, void *userdata) {
        return container_engine_list(&((Host *)base)->engine, listed, userdata);
}

static int end_service(AgentMachine *base, const char *id, bool removes, ServiceEnded ended, void *userdata) {
        return container_engine_end(&((Host *)base)->engine, id, removes, ended, userdata);
}

static void cancel_services(AgentMachine *base) {
        container_engine_cancel(&((Host *)base)->engine);
}

void programs_daemon_starts(Machine *machine) {
        static const HealthProbeOps probes = {start_probe, cancel_probe};
        Host *host = host_of(machine);

        if (!host)
                return;
        if (agent_enable_health(machine->agent, &probes, host) < 0)
                abort();
        agent_enable_healing(machine->agent, &host->base);
        agent_enable_containers(machine->agent);
}

void programs_daemon_ends(Machine *machine) {
        if (!host_of(machine))
                return;
        for (size_t i = 0; i < CONTAINERS_MAX; i++)
                host_of(machine)->engine.containers[i].is_stale = false;
        agent_disable_healing(machine->agent);
        agent_disable_health(machine->agent);
}

void programs_begin(World *world) {
        Programs *programs = world->programs = calloc(1, sizeof(*programs));

        if (!programs)
                abort();
        random_seed(&programs->chance, world->seed ^ (uint64_t)4 << 40);
        programs->worked = json_object();
        programs->first_home = NOBODY;
        schedule_begin(&programs->schedule, world);
        for (size_t i = 0; i < world->plan.machines; i++) {
                programs->hosts[i] = (Host){.base = {.disks = list_disks,
                                                     .now = read_clock,
                                                     .wall = read_wall,
                                                     .remember = remember,
                                                     .engine_is_up = engine_is_up,
                                                     .look = look,
                                                     .cancel = cancel_look,
                                                     .list_services = list_services,
                                                     .end_service = end_service,
                                                     .cancel_services = cancel_services},
                                            .machine = &world->machines[i]};
                container_engine_init(&programs->hosts[i].engine, &world->machines[i]);
        }
}

void programs_end(World *world) {
        json_decref(world->programs->worked);
        free(take_ptr(world->programs));
}
