/* Starts that take long, fail or must not happen, from the agent to the condition that is reported. Time is virtual. */
#include "base/app-labels.h"
#include "fleet/agent/agent.h"
#include "fleet/api/conditions.h"
#include "fleet/registry/cluster.h"
#include "fleet/test/bench.h"
#include "units/supervisor/fake/fake-supervisor.h"

#define TICK (100 * USEC_PER_MSEC)

typedef struct Stage {
        AgentMachine host;
        Bench bench;
        Cluster cluster;
        Agent *agent;
        FakeSupervisor *supervisor;
        Usec now;
        unsigned texts; /* each has a hash of its own */
        UnitContainer container;
        ContainersFound found; /* of the look that is under way, or NULL */
        void *asker;
        bool has_leftover;     /* a container of a.service runs, which its client has not started */
        ServicesListed listed; /* of the question that is under way, or NULL */
        ServiceEnded ended;    /* likewise */
} Stage;

/* ---- the machine ---- */

static void list_disks(AgentMachine *host, Disks *ret) {
        (void)host;
        *ret = (Disks){0};
}

static Usec read_clock(AgentMachine *host) {
        return container_of(host, Stage, host)->now;
}

static WallUsec read_wall(AgentMachine *host) {
        return (WallUsec)read_clock(host);
}

static ContainerLook *look(AgentMachine *host, pid_t pid, const StringList *names, ContainersFound found,
                           void *userdata) {
        Stage *stage = container_of(host, Stage, host);

        (void)pid;
        (void)names;
        stage->found = found;
        stage->asker = userdata;
        return (ContainerLook *)stage;
}

static void cancel(ContainerLook *stage) {
        ((Stage *)stage)->found = NULL;
}

static int remember(AgentMachine *host, const char *unit, Error *error) {
        (void)host;
        (void)unit;
        (void)error;
        return 0;
}

static int list_services(AgentMachine *host, ServicesListed listed, void *userdata) {
        (void)userdata; /* the agent */
        container_of(host, Stage, host)->listed = listed;
        return 0;
}

static int end_service(AgentMachine *host, const char *id, bool removes, ServiceEnded ended, void *userdata) {
        (void)userdata; /* the agent */
        assert_string_equal(id, "1");
        assert_false(removes);
        container_of(host, Stage, host)->ended = ended;
        return 0;
}

static void answer(Stage *stage) {
        const ServiceContainer container = {.unit = "a.service", .id = "1", .runs = true};
        const ContainersFound found = stage->found;
        const ServicesListed listed = stage->listed;
        const ServiceEnded ended = stage->ended;

        stage->found = NULL;
        stage->listed = NULL;
        stage->ended = NULL;
        if (found)
                found(stage->asker, &stage->container, 1);
        if (listed)
                listed(stage->agent,
                       &(ServiceListing){.containers = &container, .count = stage->has_leftover, .is_whole = true});
        if (ended) {
                stage->has_leftover = false;
                ended(stage->agent, NULL);
        }
}

/* ---- the daemon ---- */

static void on_changed(void *userdata, RegistryChange change, const char *subject) {
        Stage *stage = userdata;

        if (!stage->agent)
                return;
        assert_int_equal(cluster_update(&stage->cluster, change, subject), 0);
        agent_registry_changed(stage->agent, change, subject);
}

static void on_reachable(void *userdata, int r, const Error *error) {
        (void)userdata;
        (void)error;
        assert_true(r >= 0);
}

static void on_note(void *userdata, const char *text) {
        (void)userdata;
        (void)text;
}

static void on_wake(void *userdata) {
        (void)userdata; /* the agent runs at every tick */
}

static bool runs_global(void *userdata, const char *unit, bool is_here) {
        return cluster_runs_global(&((Stage *)userdata)->cluster, "m1", unit, is_here);
}

static bool is_misplaced(void *userdata, const char *unit) {
        return cluster_is_misplaced(&((Stage *)userdata)->cluster, "m1", unit);
}

static void pass(Stage *stage, unsigned seconds) {
        for (const Usec end = stage->now + seconds * USEC_PER_SEC; stage->now < end; stage->now += TICK) {
                answer(stage);
                agent_run(stage->agent, stage->now);
                (void)fake_supervisor_run(stage->supervisor, stage->now);
                bench_settle(&stage->bench);
        }
}

static int stage_begin(void **state) {
        static const RegistryEvents registry_events = {on_changed, on_reachable};
        static const AgentEvents events = {.note = on_note, .wake = on_wake, .is_misplaced = is_misplaced};
        static Stage stage;

        stage = (Stage){.host = {.disks = list_disks,
                                 .now = read_clock,
                                 .wall = read_wall,
                                 .look = look,
                                 .cancel = cancel,
                                 .remember = remember,
                                 .list_services = list_services,
                                 .end_service = end_service},
                        .now = USEC_PER_SEC,
                        .container = {.phase = CONTAINER_ABSENT, .image = "large"}};
        bench_init(&stage.bench, &registry_events, &stage, 0);
        cluster_init(&stage.cluster, stage.bench.registry);
        assert_int_equal(agent_new("m1", stage.bench.registry, &events, runs_global, &stage, &stage.agent), 0);
        agent_enable_healing(stage.agent, &stage.host);
        agent_enable_containers(stage.agent);
        stage.supervisor = fake_supervisor_new(&agent_supervisor_events, stage.agent);
        assert_non_null(stage.supervisor);
        agent_start(stage.agent, fake_supervisor_base(stage.supervisor));
        bench_put_machine(&stage.bench, "m1", 30 * USEC_PER_SEC);
        *state = &stage;
        return 0;
}

static int stage_end(void **state) {
        Stage *stage = *state;

        agent_disable_healing(stage->agent);
        supervisor_close(fake_supervisor_base(stage->supervisor), NULL, NULL);
        (void)fake_supervisor_run(stage->supervisor, stage->now); /* frees it */
        bench_deinit(&stage->bench);
        (void)agent_free(stage->agent);
        cluster_deinit(&stage->cluster);
        return 0;
}

static void start(Stage *stage, const char *text) {
        Registry *registry = stage->bench.registry;
        _cleanup_free_ char *hash = str_printf("%040u", ++stage->texts);

        assert_int_equal(registry_put_text(registry, hash, text, NULL, NULL), 0);
        assert_int_equal(registry_create_unit(registry, "a.service", hash, NULL, NULL), 0);
        assert_int_equal(registry_set_desired(registry, "a.service", UNIT_LAUNCHED, NULL, NULL), 0);
        assert_int_equal(registry_place(registry, "a.service", "m1", "test", NULL, NULL), 0);
}

static void expect(Stage *stage, const char *condition, const char *why) {
        const Registry *registry = stage->bench.registry;
        _cleanup_(unit_condition_deinit) UnitCondition found = {0};

        assert_int_equal(unit_condition_find(registry, cluster_picture(&stage->cluster),
                                             registry_unit(registry, "a.service"), &found),
                         0);
        assert_string_equal(condition_name(found.condition), condition);
        assert_string_equal(found.why, why);
}

static void test_a_pull_is_a_problem_from_two_minutes_on_until_the_container_runs(void **state) {
        Stage *stage = *state;

        start(stage, "[Service]\nExecStart=docker run large\n");
        pass(stage, 119);
        expect(stage, "starting", "");
        pass(stage, 5);
        expect(stage, "waiting", "pulling image large");
        stage->container.phase = CONTAINER_RUNS;
        pass(stage, 3);
        expect(stage, "running", "");
}

static void test_a_oneshot_may_work_for_longer(void **state) {
        Stage *stage = *state;

        assert_int_equal(fake_supervisor_script(stage->supervisor, "a.service", FAKE_FOLLOWS_TEXT, 0), 0);
        start(stage, "[Service]\nType=oneshot\nExecStart=docker run large\n");
        pass(stage, 124);
        expect(stage, "waiting", "pulling image large");
        stage->container.phase = CONTAINER_RUNS;
        pass(stage, 600);
        expect(stage, "starting", "");
}

static void test_a_container_is_stopped_once_its_unit_has_failed(void **state) {
        Stage *stage = *state;

        start(stage, "[Service]\nExecStart=/bin/true" APPLICATION_UNIT_MARK "shop\n");
        pass(stage, 5);
        stage->has_leftover = true;
        pass(stage, 5);
        assert_true(stage->has_leftover);
        fake_supervisor_unit_exits(stage->supervisor, "a.service", 1);
        pass(stage, 5);
        assert_false(stage->has_leftover);
}

/* As after a rollback while the engine was away, which has left the container of the bad version. */
static void test_a_container_is_stopped_while_its_unit_waits_for_another(void **state) {
        Stage *stage = *state;

        pass(stage, 1);
        stage->has_leftover = true;
        start(stage, "[Service]\nExecStart=/bin/true\n[X-Fleet]\nNeeds=b.service" APPLICATION_UNIT_MARK "shop\n");
        pass(stage, 5);
        assert_int_equal(fake_supervisor_count(stage->supervisor, FAKE_START), 0);
        assert_false(stage->has_leftover);
}

/* No engine runs here, so the placement stays. */
static void test_a_text_is_not_loaded_on_a_machine_that_it_forbids(void **state) {
        static const char *const lines[] = {"MachineID=m2", "MachineMetadata=disk=ssd", "MachineName=other",
                                            "MachineOf=absent.service", "Conflicts=b.service"};
        Stage *stage = *state;
        Registry *registry = stage->bench.registry;

        bench_put_unit(&stage->bench, "b.service", BENCH_HASH, UNIT_LOADED);
        assert_int_equal(registry_place(registry, "b.service", "m1", "test", NULL, NULL), 0);
        pass(stage, 1);
        for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
                _cleanup_free_ char *text = str_printf("[Service]\nExecStart=/bin/true\n[X-Fleet]\n%s\n", lines[i]);

                assert_int_equal(registry_destroy_unit(registry, "a.service", NULL, NULL), 0);
                start(stage, text);
                pass(stage, 1);
                assert_int_equal(fake_supervisor_count(stage->supervisor, FAKE_LOAD), 1);
        }
        assert_int_equal(registry_unplace(registry, "b.service", "m1", NULL, NULL), 0);
        pass(stage, 1);
        assert_int_equal(fake_supervisor_count(stage->supervisor, FAKE_START), 1);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_a_pull_is_a_problem_from_two_minutes_on_until_the_container_runs,
                                                stage_begin, stage_end),
                cmocka_unit_test_setup_teardown(test_a_oneshot_may_work_for_longer, stage_begin, stage_end),
                cmocka_unit_test_setup_teardown(test_a_container_is_stopped_once_its_unit_has_failed, stage_begin,
                                                stage_end),
                cmocka_unit_test_setup_teardown(test_a_container_is_stopped_while_its_unit_waits_for_another,
                                                stage_begin, stage_end),
                cmocka_unit_test_setup_teardown(test_a_text_is_not_loaded_on_a_machine_that_it_forbids, stage_begin,
                                                stage_end),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
