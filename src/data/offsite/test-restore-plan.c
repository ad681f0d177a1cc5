/* The plan of a restore and its steps, with a small scheduler in place of fleet's. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json.h"
#include "base/text.h"
#include "data/offsite/restore-plan.h"
#include "data/offsite/snapshots.h"

/* Each volume has one user with the same name. Its unit may have "on", the only machine for it, and "apart", a word. */
typedef struct World {
        RestoreFacts facts;
        RestorePlan plan;
        json_t *repository; /* the newest snapshot first */
        Buffer text;
} World;

/* Reads JSON that has single quotes. */
static json_t *parse(const char *text) {
        _cleanup_free_ char *quoted = strdup(text);
        json_t *json;

        for (char *byte = quoted; *byte; byte++)
                *byte = *byte == '\'' ? '"' : *byte;
        json = json_loads(quoted, 0, NULL);
        assert_non_null(json);
        return json;
}

static bool can_run(const World *world, const RestoreGuess *guess, const json_t *places, const char *name,
                    const char *machine) {
        const json_t *unit = json_object_get(world->facts.units, name), *place;
        const char *other;

        if (*json_text(unit, "on") && !str_equals(json_text(unit, "on"), machine) &&
            !string_list_contains(&guess->unbound, name))
                return false;
        json_object_foreach ((json_t *)places, other, place)
                if (*json_text(unit, "apart") && str_equals(json_as_text(place), machine) &&
                    str_equals(json_text(json_object_get(world->facts.units, other), "apart"),
                               json_text(unit, "apart")))
                        return false;
        return true;
}

/* Units whose volumes have homes come first. The others take the first machine that can run them. */
static int forecast(void *userdata, const RestoreGuess *guess, json_t **ret_rows) {
        const World *world = userdata;
        json_auto_t *places = json_object();
        const char *name, *machine;
        const json_t *unit, *look;

        *ret_rows = json_array();
        for (int round = 0; round < 2; round++)
                json_object_foreach (world->facts.units, name, unit) {
                        const char *home = json_text(guess->homes, name), *to = NULL;

                        if ((round == 0) != (*home != '\0') ||
                            !(json_flag(unit, "launched") || string_list_contains(&guess->started, name)))
                                continue;
                        json_object_foreach (world->facts.looks, machine, look)
                                if (!to && (!*home || str_equals(home, machine)) &&
                                    can_run(world, guess, places, name, machine))
                                        to = machine;
                        if (to)
                                (void)json_object_set_new(places, name, json_string(to));
                        (void)json_array_append_new(*ret_rows, json_pack("{s:s, s:s*, s:b, s:s}", "unit", name, "to",
                                                                         to, "homeless", !to, "why", "no"));
                }
        return 0;
}

static int world_begin(void **state) {
        World *world = calloc(1, sizeof(*world));

        world->facts = (RestoreFacts){.all = parse("{'volumes':[]}"),
                                      .units = json_object(),
                                      .previews = json_array(),
                                      .snapshots = json_object(),
                                      .looks = json_object(),
                                      .at = INT64_MAX,
                                      .has_images = true,
                                      .forecast = forecast,
                                      .userdata = world};
        world->repository = json_array();
        *state = world;
        return 0;
}

static int world_end(void **state) {
        World *world = *state;

        restore_plan_deinit(&world->plan);
        json_decref(world->facts.all);
        json_decref(world->facts.units);
        json_decref(world->facts.previews);
        json_decref(world->facts.snapshots);
        json_decref(world->facts.looks);
        json_decref(world->repository);
        buffer_deinit(&world->text);
        free(world);
        return 0;
}

/* It has one disk. */
static json_t *add_machine(World *world, const char *name, json_int_t room) {
        json_t *look = json_pack("{s:{s:I}, s:{s:s}}", "disks", "1", room, "places", "", "1");

        (void)json_object_set_new(world->facts.looks, name, look);
        return look;
}

/* `volume` and `unit` have the members that differ from those of a waiting volume with a launched unit. */
static void add_volume(World *world, const char *name, const char *volume, const char *unit) {
        json_t *entry = json_pack("{s:s, s:s, s:b, s:s, s:[s]}", "name", name, "machine", "old", "earlierEpoch", true,
                                  "state", "missing", "users", name);
        json_t *user = parse("{'application':'shop','launched':true}");

        (void)json_object_update_new(entry, parse(volume));
        (void)json_object_update_new(user, parse(unit));
        (void)json_array_append_new(json_object_get(world->facts.all, "volumes"), entry);
        (void)json_object_set_new(world->facts.units, name, user);
}

/* Each is older than those before it. `volumes` is an object. */
static void add_snapshot(World *world, const char *copy, json_int_t bytes, const char *volumes) {
        const json_int_t at = 1000 - (json_int_t)json_array_size(world->repository);

        (void)json_array_append_new(world->repository,
                                    json_pack("{s:s, s:s, s:I, s:I, s:o}", "kind", "copy", "copy", copy, "at", at,
                                              "bytes", bytes, "volumes", parse(volumes)));
}

static void add_saved(World *world, const char *name, json_int_t bytes, const char *unit) {
        _cleanup_free_ char *volumes = str_printf("{'%s':1}", name);

        add_volume(world, name, "{}", unit);
        add_snapshot(world, name, bytes, volumes);
}

static void describe(const RestorePart *part, Buffer *to) {
        static const char *const hindrances[] = {"", "no copy", "other data", "no room", "no machine"};

        (void)buffer_printf(to, "%s%s", buffer_length(to) > 0 ? "; " : "", part->volumes.items[0]);
        for (size_t i = 1; i < part->volumes.length; i++)
                (void)buffer_printf(to, "+%s", part->volumes.items[i]);
        (void)buffer_printf(to, " %s%s", part->home ?: hindrances[part->hindrance], part->is_unbound ? " unbound" : "");
        if (part->home && !str_equals(part->holder, part->home))
                (void)buffer_printf(to, " from %s", part->holder);
}

static const char *make_plan(World *world) {
        const json_t *volumes = json_object_get(world->facts.all, "volumes"), *volume;
        const char *machine;
        json_t *look;
        size_t i;

        restore_plan_deinit(&world->plan);
        buffer_clear(&world->text);
        assert_int_equal(snapshots_add_same_data(world->repository, volumes), 0);
        json_array_foreach (volumes, i, volume) {
                const char *name = json_text(volume, "name");

                (void)json_object_set(world->facts.snapshots, name,
                                      snapshots_find(world->repository, "copy", name, world->facts.at));
                json_object_foreach (world->facts.looks, machine, look)
                        (void)json_object_update_missing_new(json_object_get(look, "places"),
                                                             json_pack("{s:s}", name, "1"));
        }
        assert_int_equal(restore_plan_make(&world->facts, &world->plan), 0);
        restore_foreach (&world->plan, part)
                describe(part, &world->text);
        return text_of(&world->text);
}

/* Takes all steps that are possible now, as the command does. */
static const char *take_steps(World *world) {
        buffer_clear(&world->text);
        for (;;) {
                const RestoreStep step = restore_plan_next(&world->plan);

                if (step.kind == RESTORE_WAIT || step.kind == RESTORE_FINISH) {
                        text_list(&world->text, step.kind == RESTORE_WAIT ? "wait" : "finish");
                        return text_of(&world->text);
                }
                if (step.kind == RESTORE_LOAD_IMAGES) {
                        text_list(&world->text, "images");
                        world->plan.images = PART_FETCHING;
                        continue;
                }
                text_list(&world->text, step.kind == RESTORE_FETCH ? "fetch " : "recover ");
                (void)buffer_append_string(&world->text, step.part->volumes.items[0]);
                step.part->state = step.kind == RESTORE_FETCH ? PART_FETCHING : PART_RECOVERING;
        }
}

static void test_data_that_fits_on_no_single_machine_is_spread(void **state) {
        World *world = *state;

        add_machine(world, "m1", 100);
        add_machine(world, "m2", 100);
        add_saved(world, "a", 10, "{}");
        add_saved(world, "b", 45, "{}");
        add_saved(world, "c", 40, "{}");
        assert_string_equal(make_plan(world), "a m1 from m2; b m1; c m2");
}

static void test_a_copy_lies_elsewhere_if_its_home_has_room_only_once(void **state) {
        World *world = *state;

        add_machine(world, "m1", 100);
        add_machine(world, "m2", 100);
        add_saved(world, "a", 80, "{}");
        add_saved(world, "b", 30, "{}");
        assert_string_equal(make_plan(world), "a m1 from m2; b no room");
}

static void test_a_separate_disk_for_copies_counts_by_itself(void **state) {
        World *world = *state;

        (void)json_object_update_new(add_machine(world, "m1", 0), parse("{'disks':{'1':80,'2':80},'places':{'':'2'}}"));
        add_saved(world, "a", 80, "{}");
        assert_string_equal(make_plan(world), "a m1");
}

static void test_another_order_is_tried_if_room_is_short(void **state) {
        World *world = *state;

        add_machine(world, "m1", 100);
        add_machine(world, "m2", 300);
        add_saved(world, "a", 50, "{}");
        add_saved(world, "b", 40, "{'on':'m1'}");
        assert_string_equal(make_plan(world), "a m2; b m1");
}

static void test_a_machine_without_the_repository_gets_its_data_from_another(void **state) {
        World *world = *state;

        (void)json_object_set_new(add_machine(world, "m1", 900), "failure", json_string("no restic"));
        add_machine(world, "m2", 100);
        add_saved(world, "a", 10, "{'on':'m1'}");
        world->facts.has_images = false;
        assert_string_equal(make_plan(world), "a m1 from m2");
        assert_string_equal(world->plan.loader, "m2");
}

static void test_a_large_volume_leaves_the_only_machine_of_another_free(void **state) {
        World *world = *state;

        add_machine(world, "m1", 900);
        add_machine(world, "m2", 100);
        add_saved(world, "a", 10, "{'apart':'x','on':'m1'}");
        add_saved(world, "b", 20, "{'apart':'x'}");
        assert_string_equal(make_plan(world), "a m1; b m2");
}

static void test_fewer_machines_than_instances_that_are_kept_apart(void **state) {
        World *world = *state;

        add_machine(world, "m1", 100);
        add_machine(world, "m2", 100);
        add_saved(world, "a", 1, "{'apart':'x'}");
        add_saved(world, "b", 1, "{'apart':'x'}");
        add_saved(world, "c", 1, "{'apart':'x'}");
        assert_string_equal(make_plan(world), "a m1; b m2; c no machine");
        (void)json_object_set(json_object_get(world->facts.units, "a"), "launched", json_false());
        assert_string_equal(make_plan(world), "a m1; b m1; c m2");
}

static void test_services_that_name_old_machines_keep_their_other_demands(void **state) {
        World *world = *state;

        add_machine(world, "m1", 100);
        add_machine(world, "m2", 100);
        add_saved(world, "a", 1, "{'apart':'x','on':'old'}");
        add_saved(world, "b", 1, "{'apart':'x','on':'old'}");
        assert_string_equal(make_plan(world), "a m1 unbound; b m2 unbound");
}

static void test_a_volume_that_has_had_a_home_is_never_restored(void **state) {
        World *world = *state;

        add_machine(world, "m1", 100);
        add_volume(world, "a", "{'earlierEpoch':false,'state':'ready'}", "{}");
        add_volume(world, "b", "{'earlierEpoch':false,'state':'away'}", "{}");
        add_volume(world, "c", "{'earlierEpoch':false,'state':'missing'}", "{}");
        add_snapshot(world, "old", 1, "{'a':1,'b':1,'c':1}");
        assert_string_equal(make_plan(world), "");
        assert_string_equal(take_steps(world), "finish");
        add_volume(world, "d", "{}", "{}");
        (void)json_object_set(json_object_get(json_array_get(world->repository, 0), "volumes"), "d", json_true());
        assert_string_equal(make_plan(world), "d m1");
        assert_false(world->plan.parts[0].is_whole);
}

static void test_what_is_left_alone(void **state) {
        World *world = *state;

        add_machine(world, "m1", 100);
        add_volume(world, "a", "{}", "{}");
        add_volume(world, "b", "{'dataOn':[{'machine':'m1'}]}", "{}");
        add_volume(world, "c", "{}", "{'application':'pr-1'}");
        add_snapshot(world, "bc", 1, "{'b':1,'c':1}");
        (void)json_array_append_new(world->facts.previews, json_string("pr-1"));
        assert_string_equal(make_plan(world), "a no copy; b other data");
        assert_string_equal(take_steps(world), "finish");
        assert_false(restore_must_remember(world->facts.all));
        add_volume(world, "new", "{'earlierEpoch':false,'state':'unconfirmed','machine':''}", "{}");
        assert_true(restore_must_remember(world->facts.all));
}

static void test_the_cluster_has_a_fetched_or_a_newer_copy(void **state) {
        World *world = *state;

        add_machine(world, "m1", 100);
        add_machine(world, "m2", 100);
        add_volume(world, "a",
                   "{'copies':[{'id':'away','at':3000000,'reason':'schedule','machine':'old','volumes':{'a':1}},"
                   "{'id':'newer','at':2000000,'reason':'schedule','present':true,'machine':'m1','volumes':{'a':1}},"
                   "{'id':'saved-offsite','at':1000000,'reason':'set-aside','present':true,'machine':'m2','volumes':{'"
                   "a':1}}]}",
                   "{}");
        add_snapshot(world, "saved", 1, "{'a':1}");
        assert_string_equal(make_plan(world), "a m1");
        assert_string_equal(world->plan.parts[0].copy, "newer");
        world->facts.at = 1500;
        assert_string_equal(make_plan(world), "a m2");
        assert_string_equal(world->plan.parts[0].copy, "saved-offsite");
        assert_string_equal(take_steps(world), "recover a, wait");
}

static void test_volumes_with_the_same_data_take_one_copy_and_one_order(void **state) {
        static const char *const names[] = {"db1", "db2", "db3"};
        World *world = *state;

        add_machine(world, "m1", 100);
        add_machine(world, "m2", 100);
        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                add_volume(world, names[i], "{'sameData':['db1','db2','db3'],'sameDataPattern':'db*'}",
                           "{'apart':'x'}");
        add_snapshot(world, "newest", 10, "{'db4':1}");
        add_snapshot(world, "older", 10, "{'db1':1}");
        assert_string_equal(make_plan(world), "db1 no machine; db2 no machine; db3 no machine");
        add_machine(world, "m3", 100);
        assert_string_equal(make_plan(world), "db1 m1; db2 m2; db3 m3");
        assert_string_equal(take_steps(world), "fetch db1, wait");
        assert_string_equal(json_text(world->plan.parts[0].source, "copy"), "newest");
        world->plan.parts[0].state = PART_FETCHED;
        assert_string_equal(take_steps(world), "recover db1, wait");
        world->plan.parts[0].state = PART_DONE;
        assert_string_equal(take_steps(world), "finish");
        (void)json_object_del(json_array_get(json_object_get(world->facts.all, "volumes"), 0), "earlierEpoch");
        assert_string_equal(make_plan(world), "db2 other data; db3 other data");
}

static void test_a_client_waits_for_its_database_and_all_for_the_images(void **state) {
        World *world = *state;

        add_machine(world, "m1", 900);
        add_machine(world, "m2", 100);
        add_machine(world, "m3", 100);
        add_volume(world, "web", "{'fewestNeeds':2}", "{'on':'m2'}");
        add_volume(world, "blog", "{'fewestNeeds':3}", "{'on':'m3','application':'blog'}");
        add_snapshot(world, "web", 1, "{'web':1}");
        add_snapshot(world, "blog", 1, "{'blog':1}");
        add_saved(world, "db", 1, "{'on':'m1'}");
        world->facts.has_images = false;
        assert_string_equal(make_plan(world), "db m1; web m2; blog m3");
        assert_string_equal(take_steps(world), "images, fetch web, fetch blog, wait");
        world->plan.parts[1].state = world->plan.parts[2].state = PART_FETCHED;
        assert_string_equal(take_steps(world), "wait");
        world->plan.images = PART_DONE;
        assert_string_equal(take_steps(world), "fetch db, recover blog, wait");
        world->plan.parts[0].state = PART_FAILED;
        assert_string_equal(take_steps(world), "recover web, wait");
}

#define WORLD_TEST(test) cmocka_unit_test_setup_teardown(test, world_begin, world_end)

int main(void) {
        const struct CMUnitTest tests[] = {
                WORLD_TEST(test_data_that_fits_on_no_single_machine_is_spread),
                WORLD_TEST(test_a_copy_lies_elsewhere_if_its_home_has_room_only_once),
                WORLD_TEST(test_a_separate_disk_for_copies_counts_by_itself),
                WORLD_TEST(test_another_order_is_tried_if_room_is_short),
                WORLD_TEST(test_a_machine_without_the_repository_gets_its_data_from_another),
                WORLD_TEST(test_a_large_volume_leaves_the_only_machine_of_another_free),
                WORLD_TEST(test_fewer_machines_than_instances_that_are_kept_apart),
                WORLD_TEST(test_services_that_name_old_machines_keep_their_other_demands),
                WORLD_TEST(test_a_volume_that_has_had_a_home_is_never_restored),
                WORLD_TEST(test_what_is_left_alone),
                WORLD_TEST(test_the_cluster_has_a_fetched_or_a_newer_copy),
                WORLD_TEST(test_volumes_with_the_same_data_take_one_copy_and_one_order),
                WORLD_TEST(test_a_client_waits_for_its_database_and_all_for_the_images),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
