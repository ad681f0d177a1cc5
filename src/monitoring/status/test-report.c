/* What the report makes of facts: which problems it finds, in which order, and what it says of machines that are off. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/json.h"
#include "data/offsite/notes.h"
#include "monitoring/status/backup-record.h"
#include "monitoring/status/model/fact.h"
#include "monitoring/status/offsite.h"
#include "monitoring/status/report.h"

enum { NOW = 1800000000, HOUR = 3600 };

static const char *const ids[] = {"c4a86e72333333333333333333333333", "7be3d015222222222222222222222222",
                                  "2c1f9a40111111111111111111111111", "e90b5d13444444444444444444444444",
                                  "f00b5d13555555555555555555555555"};

static json_t *part(const json_t *facts, const char *first, const char *second) {
        return json_object_get(json_object_get(facts, first), second);
}

static json_t *member(const json_t *facts, size_t i) {
        return json_array_get(part(facts, "cluster", "machines"), i);
}

static json_t *registration(const json_t *facts, size_t i) {
        return json_array_get(part(facts, "fleet", "machines"), i);
}

static void set(json_t *object, const char *key, json_t *value) {
        assert_int_equal(json_object_set_new(object, key, value), 0);
}

/* Voters m1, m2, … of which the first leads. Their host names are all the same. */
static json_t *healthy(size_t count) {
        json_t *facts =
                json_pack("{s:i, s:{s:s, s:b, s:b, s:[], s:[]}, s:{s:b, s:[], s:[], s:[], s:{s:i}}, s:{}}", "now", NOW,
                          "cluster", "name", "c", "certificates", true, "majority", true, "machines", "notes", "fleet",
                          "current", true, "machines", "troubles", "updating", "units", "running", 2, "usage");

        for (size_t i = 0; i < count; i++) {
                json_auto_t *name = json_sprintf("m%zu", i + 1), *address = json_sprintf("10.0.0.%zu", i + 1);

                (void)json_array_append_new(part(facts, "cluster", "machines"),
                                            json_pack("{s:O, s:s, s:O, s:s, s:s, s:b, s:b}", "name", name, "id", ids[i],
                                                      "address", address, "role", i ? "voter" : "leader", "state",
                                                      "answers", "answers", true, "votes", true));
                (void)json_array_append_new(part(facts, "fleet", "machines"),
                                            json_pack("{s:s, s:s, s:O, s:s, s:b, s:s, s:i}", "id", ids[i], "hostname",
                                                      "debian", "ip", address, "version", "0.2.0", "present", true,
                                                      "state", "active", "units", 1));
                set(json_object_get(facts, "usage"), ids[i],
                    json_pack("{s:f, s:[{s:s, s:i, s:i, s:b}]}", "load", 0.5, "disks", "path", "/var", "free", 1 << 30,
                              "size", 1 << 30, "nearlyFull", false));
        }
        return facts;
}

/* As it is seen right after a power cut: fleet's registration has not expired yet. */
static void unplug(json_t *facts, size_t i) {
        set(member(facts, i), "answers", json_false());
        set(member(facts, i), "state", json_string("does not answer"));
        set(member(facts, i), "absence", json_string("silent"));
        assert_int_equal(json_object_del(json_object_get(facts, "usage"), ids[i]), 0);
}

/* `wanted`: the kinds of the problems with their subjects. Returns the report. */
static json_t *expect(const json_t *facts, const char *wanted) {
        json_t *report = report_make(facts), *problem;
        _cleanup_buffer_ Buffer found = BUFFER_INIT;
        size_t i;

        assert_non_null(report);
        json_array_foreach (json_object_get(report, "problems"), i, problem)
                (void)buffer_printf(&found, "%s%s(%s)", i ? " " : "", json_text(problem, "kind"),
                                    json_text(problem, "subject"));
        assert_string_equal(buffer_string(&found), wanted);
        assert_int_equal(json_is_true(json_object_get(report, "ok")), !*wanted);
        return report;
}

static void expect_only(const json_t *facts, const char *wanted) {
        json_decref(expect(facts, wanted));
}

static const json_t *item(const json_t *report, const char *list, size_t i) {
        return json_array_get(json_object_get(report, list), i);
}

static void test_a_healthy_cluster_of_any_size_has_no_problem(void **state) {
        (void)state;
        for (size_t count = 1; count <= ARRAY_SIZE(ids); count++) {
                json_auto_t *facts = healthy(count), *report = expect(facts, "");

                assert_int_equal(json_array_size(json_object_get(report, "machines")), count);
                assert_string_equal(json_text(item(report, "machines", 0), "name"), "m1");
                assert_int_equal(json_array_size(json_object_get(report, "notes")), count < 3);
        }
}

static void test_nothing_stale_is_said_of_a_machine_that_is_off(void **state) {
        json_auto_t *facts = healthy(3), *report = NULL;
        const json_t *row;

        (void)state;
        unplug(facts, 0);
        report = expect(facts, "machine-down(m1) no-margin()");
        row = item(report, "machines", 0);
        assert_string_equal(json_text(row, "state"), "down");
        assert_string_equal(json_text(row, "role"), "voter");
        assert_true(json_is_null(json_object_get(row, "version")) && json_is_null(json_object_get(row, "units")) &&
                    json_is_null(json_object_get(row, "load")));
        assert_non_null(strstr(json_text(item(report, "problems", 0), "next"), "\"faering machine remove m1\""));
}

static void test_a_running_voter_that_admits_no_deploy_keys_is_a_problem(void **state) {
        json_auto_t *facts = healthy(5), *report = NULL;

        (void)state;
        set(facts, "gates",
            json_pack("{s:{s:i, s:s}, s:{s:i, s:s}, s:{s:i, s:s}}", "m1", "format", 1, "problem", "", "m2", "format", 1,
                      "problem", "it has no sshd", "removed", "format", 1, "problem", "it has no sshd"));
        report = expect(facts, "deploy-keys(m2)");
        assert_string_equal(json_text(item(report, "problems", 0), "text"),
                            "m2 admits no deploy keys: it has no sshd.");
        unplug(facts, 1);
        expect_only(facts, "machine-down(m2)");
}

static void test_five_voters_have_a_margin_after_one_failure(void **state) {
        json_auto_t *facts = healthy(5);

        (void)state;
        unplug(facts, 4);
        expect_only(facts, "machine-down(m5)");
        unplug(facts, 3);
        expect_only(facts, "machine-down(m4) machine-down(m5) no-margin()");
}

static void test_without_a_majority_nobody_is_told_to_remove_a_machine(void **state) {
        json_auto_t *facts = healthy(3), *report = NULL;
        _cleanup_free_ char *text = NULL;

        (void)state;
        unplug(facts, 1);
        unplug(facts, 2);
        set(json_object_get(facts, "cluster"), "majority", json_false());
        report = expect(facts, "no-majority()");
        text = json_dumps(report, 0);
        assert_non_null(strstr(text, "1 of its 3 voters answer, and it needs 2"));
        assert_null(strstr(text, "remove"));
        assert_true(json_is_false(json_object_get(report, "unitsCurrent")));
        assert_string_equal(json_text(item(report, "machines", 0), "state"), "up");
        assert_string_equal(json_text(item(report, "machines", 2), "state"), "down");
}

static void test_one_daemon_that_is_down_is_not_a_machine_that_is_off(void **state) {
        json_auto_t *facts = healthy(5), *report = NULL;

        (void)state;
        set(member(facts, 1), "answers", json_false());
        set(registration(facts, 2), "present", json_false());
        report = expect(facts, "daemon(m2) daemon(m3)");
        assert_string_equal(json_text(item(report, "machines", 1), "state"), "no-store");
        assert_string_equal(json_text(item(report, "machines", 2), "state"), "no-fleet");
}

static void test_a_voter_whose_fleet_listens_is_not_off(void **state) {
        json_auto_t *facts = healthy(3);

        (void)state;
        unplug(facts, 2);
        set(registration(facts, 2), "present", json_false());
        set(member(facts, 2), "fleetListens", json_true());
        expect_only(facts, "daemon(m3) no-margin()");
}

static void test_a_worker_behind_nat_is_up_while_it_is_registered(void **state) {
        json_auto_t *facts = healthy(4);

        (void)state;
        unplug(facts, 3);
        set(member(facts, 3), "role", json_string("worker"));
        set(member(facts, 3), "votes", json_false());
        expect_only(facts, "");
        set(registration(facts, 3), "present", json_false());
        expect_only(facts, "machine-down(m4)");
}

static void test_members_without_recorded_ids_are_found_by_address(void **state) {
        json_auto_t *facts = healthy(3), *report = NULL;

        (void)state;
        for (size_t i = 0; i < 3; i++)
                set(member(facts, i), "id", json_string(""));
        report = expect(facts, "");
        assert_int_equal(json_array_size(json_object_get(report, "machines")), 3);
        assert_string_equal(json_text(item(report, "machines", 1), "id"), ids[1]);
}

static void test_a_fleet_on_a_foreign_store_is_judged_by_its_registration(void **state) {
        json_auto_t *facts = healthy(3);

        (void)state;
        assert_int_equal(json_object_del(facts, "cluster"), 0);
        set(facts, "usage", json_object());
        expect_only(facts, "");
        set(registration(facts, 0), "diskFull", json_string("the disk of /var is nearly full"));
        set(registration(facts, 1), "present", json_false());
        expect_only(facts, "machine-down(7be3d015...) disk-full(c4a86e72...)");
        set(json_object_get(facts, "fleet"), "current", json_false());
        expect_only(facts, "daemon(fleet)");
}

static void test_an_unfinished_change_names_the_command_that_ends_it(void **state) {
        json_auto_t *facts = healthy(3), *report = NULL;

        (void)state;
        set(facts, "changes",
            json_pack("[{s:s, s:s, s:b}, {s:s, s:s, s:b}]", "application", "shop", "verb", "deploy", "canGoBack", true,
                      "application", "blog", "verb", "remove", "failed", false));
        report = expect(facts, "unfinished(shop) unfinished(blog)");
        assert_string_equal(json_text(item(report, "problems", 0), "next"),
                            "\"faering app resume shop\" finishes it, and \"faering app rollback shop\" goes back.");
        assert_string_equal(json_text(item(report, "problems", 1), "text"), "The removal of blog was interrupted.");

        (void)json_array_append_new(part(facts, "fleet", "troubles"),
                                    json_pack("{s:s, s:s, s:s}", "unit", "shop-db@1.service", "application", "shop",
                                              "condition", "waiting"));
        json_decref(report);
        report = expect(facts, "waiting(shop-db@1.service) unfinished(shop) unfinished(blog)");
        assert_true(str_starts_with(json_text(item(report, "problems", 1), "next"), "First bring back the data"));
}

static void test_a_machine_that_only_votes_is_a_problem_only_beside_an_older_release(void **state) {
        json_auto_t *facts = healthy(3), *report = NULL;

        (void)state;
        for (size_t i = 0; i < 3; i++)
                set(registration(facts, i), "version", json_string("0.4.0~dev+1234567"));
        set(registration(facts, 2), "voteOnly", json_true());
        report = expect(facts, "");
        assert_null(json_object_get(item(report, "machines", 1), "voteOnly"));
        assert_true(json_flag(item(report, "machines", 2), "voteOnly"));
        set(registration(facts, 0), "version", json_string("0.3.0+2f99462"));
        json_decref(expect(facts, "mixed-versions() mixed-versions(m3)"));
        set(registration(facts, 2), "state", json_string("draining"));
        json_decref(expect(facts, "mixed-versions()"));
}

static void test_units_disks_updates_and_versions(void **state) {
        json_auto_t *facts = healthy(3), *report = NULL;

        (void)state;
        (void)json_array_append_new(part(facts, "fleet", "troubles"),
                                    json_pack("{s:s, s:s, s:s, s:i, s:s}", "unit", "a%s.service", "condition", "failed",
                                              "machine", ids[1], "machines", 2, "why", "exited with status 1"));
        (void)json_array_append_new(part(facts, "fleet", "troubles"),
                                    json_pack("{s:s, s:s, s:s+}", "unit", "b.service", "condition", "unplaced", "why",
                                              "it conflicts on ", ids[2]));
        (void)json_array_append_new(part(facts, "fleet", "updating"), json_string("c.service"));
        (void)json_array_append_new(json_object_get(part(facts, "usage", ids[0]), "disks"),
                                    json_pack("{s:s, s:I, s:I, s:b}", "path", "/srv", "free", 2LL << 30, "size",
                                              1LL << 40, "nearlyFull", true));
        set(registration(facts, 2), "version", json_string("0.3.0"));
        report = expect(facts,
                        "disk-full(m1) failed(a%s.service) unplaced(b.service) unfinished(c.service) mixed-versions()");
        assert_non_null(strstr(json_text(item(report, "problems", 0), "text"), "2G of 1T are free for /srv"));
        assert_string_equal(json_text(item(report, "problems", 1), "text"),
                            "a%s.service has failed on m2 and 1 more machine: exited with status 1.");
        assert_string_equal(json_text(item(report, "problems", 2), "text"),
                            "b.service is not placed: it conflicts on m3.");
        assert_non_null(strstr(json_text(item(report, "problems", 4), "text"), "0.2.0 on m1, m2; 0.3.0 on m3"));
}

static void add_trouble(json_t *facts, const char *text) {
        json_t *trouble = json_loads(text, 0, NULL);

        set(trouble, "machine", json_string(ids[1]));
        assert_int_equal(json_array_append_new(part(facts, "fleet", "troubles"), trouble), 0);
}

static void test_the_first_problem_is_the_cause_of_the_others(void **state) {
        json_auto_t *facts = healthy(3);
        json_t *usage = part(facts, "usage", ids[1]);

        (void)state;
        set(usage, "memoryTotal", json_integer(1 << 30));
        set(usage, "memoryAvailable", json_integer(1 << 20));
        expect_only(facts, "");
        add_trouble(facts, "{\"unit\":\"a.service\",\"condition\":\"held\",\"needs\":[\"b@.service\"]}");
        add_trouble(facts, "{\"unit\":\"b@1.service\",\"condition\":\"failed\",\"needs\":[\"c.service\"]}");
        add_trouble(facts, "{\"unit\":\"c.service\",\"condition\":\"failed\",\"needs\":[\"well.service\"]}");
        add_trouble(facts, "{\"unit\":\"d.service\",\"condition\":\"held\",\"needs\":[\"d.service\"]}");
        expect_only(facts, "memory(m2) failed(c.service) failed(b@1.service) held(a.service) held(d.service)");

        assert_int_equal(json_array_clear(part(facts, "fleet", "troubles")), 0);
        set(json_array_get(json_object_get(usage, "disks"), 0), "nearlyFull", json_true());
        set(member(facts, 1), "answers", json_false());
        expect_only(facts, "disk-full(m2) daemon(m2) no-margin()");
}

static void test_a_kill_for_lack_of_memory_is_a_problem_for_an_hour(void **state) {
        json_auto_t *facts = healthy(3), *report = NULL;
        json_t *kill = json_pack("{s:s, s:s, s:s, s:i, s:i}", "unit", "php.service", "application", "", "machine",
                                 ids[1], "count", 3, "time", NOW - 3599);

        (void)state;
        set(json_object_get(facts, "fleet"), "memoryKills", json_pack("[o]", kill));
        report = expect(facts, "memory(php.service)");
        assert_string_equal(json_text(item(report, "problems", 0), "text"),
                            "The kernel has killed a process of php.service on m2 for lack of memory 3 times, last 59 "
                            "minutes ago.");
        set(kill, "time", json_integer(NOW - 3600));
        expect_only(facts, "");
}

static void test_a_name_whose_instances_are_starting_is_a_problem(void **state) {
        json_auto_t *facts = healthy(3), *report = NULL;
        json_t *fleet = json_object_get(facts, "fleet");

        (void)state;
        set(fleet, "unserved",
            json_pack("[{s:s, s:s, s:s, s:s}, {s:s, s:s}]", "name", "a.test/api", "unit", "api.service", "machine",
                      ids[1], "why", "pulling image a", "name", ":2222", "unit", "git.service"));
        report = expect(facts, "starting(api.service) starting(git.service)");
        assert_string_equal(
                json_text(item(report, "problems", 0), "text"),
                "The name a.test/api is not served yet, since api.service is still starting on m2: pulling image a.");
        assert_string_equal(json_text(item(report, "problems", 1), "text"),
                            "The published port 2222 is not served yet, since git.service is still starting.");
        set(fleet, "current", json_false());
        expect_only(facts, "daemon(fleet)");
}

static void test_a_starting_entrance_is_a_problem_until_one_serves(void **state) {
        json_auto_t *facts = healthy(3);
        json_t *other = json_pack("{s:s, s:s}", "name", "m2", "state", "starting");

        (void)state;
        set(facts, "entrance",
            json_pack("{s:[{s:s}], s:[{s:s, s:s}, o]}", "routes", "host", "a.test", "machines", "name", "m1", "state",
                      "starting", other));
        expect_only(facts, "starting(faering-entrance.service)");
        set(other, "state", json_string("serving"));
        expect_only(facts, "");
}

static void test_advice_on_units_can_be_typed(void **state) {
        static const struct {
                const char *trouble, *text, *next;
        } cases[] = {
                {"{\"unit\":\"a\\\\x2db.service\",\"condition\":\"waiting\",\"why\":\"pulling image a\"}",
                 "a\\x2db.service has been starting for over two minutes on m2: pulling image a.",
                 "\"faering fleet status 'a\\x2db.service'\" says more."},
                {"{\"unit\":\"shop.my-db@2.service\",\"application\":\"shop\",\"condition\":\"failed\",\"crashes\":7,"
                 "\"why\":\"it was killed for lack of memory\"}",
                 "my-db 2 of shop keeps crashing on m2, and was restarted 7 times. The last time, it was killed "
                 "for "
                 "lack of memory.",
                 "\"faering app logs shop my-db\" shows its log. This problem ends when it has run steadily."},
                {"{\"unit\":\"shop-web@1.service\",\"application\":\"shop\",\"condition\":\"held\","
                 "\"why\":\"it needs shop-db@.service and shop-own@1.service\"}",
                 "web of shop has not been started on m2: it needs db of shop and shop-own@1.service.",
                 "\"faering app ps shop\" shows what it needs."},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *facts = healthy(3), *report = NULL;

                set(facts, "services", json_pack("[s]", "shop/db"));
                add_trouble(facts, cases[i].trouble);
                report = report_make(facts);
                assert_string_equal(json_text(item(report, "problems", 0), "text"), cases[i].text);
                assert_string_equal(json_text(item(report, "problems", 0), "next"), cases[i].next);
        }
}

static void test_a_backup_is_overdue_once_the_timer_cannot_explain_it(void **state) {
        static const struct {
                int hours;
                const char *wanted;
        } cases[] = {{-5, ""}, {0, ""}, {26, ""}, {27, "backup(m2)"}, {2400, "backup(m2)"}};
        json_auto_t *facts = healthy(3);

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                set(facts, "backup",
                    json_pack("{s:i, s:i, s:s}", "time", NOW - cases[i].hours * HOUR, "every", 24 * HOUR, "machine",
                              "m2"));
                expect_only(facts, cases[i].wanted);
        }
        set(facts, "backup", json_pack("{s:i, s:s, s:s}", "every", 24 * HOUR, "failure", "no space", "failedOn", "m3"));
        expect_only(facts, "backup(m3)");
}

static void test_a_later_note_on_backups_is_refused_by_name(void **state) {
        json_auto_t *record = NULL;
        Error error = ERROR_NONE;

        (void)state;
        assert_int_equal(backup_record_parse("{\"version\":2}", &record, &error), -ENOTSUP);
        assert_non_null(strstr(error.text, "version 2"));
        assert_int_equal(backup_record_parse("yesterday", &record, &error), -EBADMSG);
        assert_int_equal(backup_record_parse("{\"version\":1,\"every\":60,\"time\":5}", &record, &error), 0);
}

/* Adds the volume "db" on m2, which has a copy on m3 unless `copy_state` is "none". */
static json_t *add_volume(json_t *facts, const char *copy_state) {
        json_t *volume = json_pack("{s:s, s:s, s:b, s:s, s:s, s:i, s:[s], s:[], s:[]}", "name", "db", "machine", ids[1],
                                   "present", true, "state", "ready", "copyState", copy_state, "copyEverySec", HOUR,
                                   "users", "db.service", "copies", "transfers");

        if (!str_equals(copy_state, "none")) {
                set(volume, "copy",
                    json_pack("{s:s, s:s, s:b, s:i}", "id", "c", "machine", ids[2], "present", true, "ageSec", 720));
                (void)json_array_append(json_object_get(volume, "copies"), json_object_get(volume, "copy"));
        }
        set(facts, "volumes", json_pack("{s:[o]}", "volumes", volume));
        return volume;
}

static void expect_note(const json_t *facts, const char *wanted) {
        json_auto_t *report = expect(facts, "");

        assert_string_equal(json_string_value(item(report, "notes", 0)), wanted);
}

static void test_only_a_copy_that_was_asked_for_can_need_attention(void **state) {
        json_auto_t *facts = healthy(3), *report = NULL;
        json_t *volume;

        (void)state;
        (void)add_volume(facts, "none");
        expect_note(facts, "Data without a copy on another machine: db on m2.");
        volume = add_volume(facts, "fresh");
        expect_note(facts, "Losing m2 would cost the last 12 min of db, whose copy is on m3.");
        set(volume, "copyProblem", json_string("the pause was too long"));
        expect_only(facts, "copy(db)");
        volume = add_volume(facts, "overdue");
        expect_only(facts, "copy(db)");

        /* A volume that copies leave out does not speak for its group. */
        set(volume, "group", json_pack("[s,s]", "cache", "db"));
        (void)json_array_insert_new(part(facts, "volumes", "volumes"), 0,
                                    json_pack("{s:s, s:s, s:b, s:s, s:O}", "name", "cache", "machine", ids[1],
                                              "present", true, "copyState", "none", "group",
                                              json_object_get(volume, "group")));
        expect_only(facts, "copy(db)");

        set(volume, "present", json_false());
        unplug(facts, 1);
        report = expect(facts, "machine-down(m2) no-margin() home-away(db)");
        assert_non_null(strstr(json_text(item(report, "problems", 2), "next"), "\"faering volume recover db\""));
}

/* Gives "db" a mirror of 1000 MiB with m1 as the partner. */
static json_t *add_mirror(json_t *facts, const char *state, const char *why) {
        json_t *mirror = json_pack("{s:s, s:s, s:s, s:s, s:s, s:b, s:i, s:i}", "name", "db-1", "state", state, "why",
                                   why, "home", ids[1], "partner", ids[0], "partnerHasAll", str_equals(state, "paired"),
                                   "bytes", 1000 << 20, "usedBytes", 100 << 20);

        set(add_volume(facts, "fresh"), "mirror", mirror);
        return mirror;
}

static void expect_mirror(const json_t *facts, const char *problems, const char *also_on, const char *note) {
        json_auto_t *report = expect(facts, problems);

        assert_string_equal(json_text(json_object_get(item(report, "volumes", 0), "mirror"), "alsoOn"), also_on);
        assert_int_equal(json_array_size(json_object_get(report, "notes")), *note ? 1 : 0);
        assert_string_equal(json_item(json_object_get(report, "notes"), 0), note);
}

static void test_a_mirror_promises_no_loss_only_while_that_is_true(void **state) {
        static const char safe[] =
                "The data of volume db is mirrored on m2 and m1, so losing either costs no synced write.";
        static const char cost[] = "Losing m2 would cost the last 12 min of db, whose copy is on m3.";
        json_auto_t *facts = healthy(3);

        (void)state;
        (void)add_mirror(facts, "paired", "");
        expect_mirror(facts, "", "m1", safe);
        set(add_mirror(facts, "paired", ""), "usedBytes", json_integer(860 << 20));
        expect_mirror(facts, "mirror-full(db)", "m1", safe);
        (void)add_mirror(facts, "paired", "its services could not go on there: m1 is drained");
        expect_mirror(facts, "mirror(db)", "m1", "");
        (void)add_mirror(facts, "alone", "m1 catches up, and is at 5%");
        expect_mirror(facts, "mirror(db)", "", cost);
        (void)add_mirror(facts, "preparing", "its data is being copied");
        expect_mirror(facts, "mirror(db)", "", cost);
}

static void test_a_half_of_a_mirror_that_was_given_up_is_named(_unused_ void **state) {
        json_auto_t *facts = healthy(3), *report = NULL;

        set(part(facts, "usage", ids[1]), "mirror", json_pack("{s:s, s:i}", "aside", "/v/db+aside-1", "asideCount", 1));
        report = expect(facts, "");
        assert_non_null(strstr(json_item(json_object_get(report, "notes"), 0),
                               "m2 keeps a half of a mirror that was given up, in /v/db+aside-1. "));
}

/* The home of "db" is away, its unit waits, and the cluster saves off-site. */
static json_t *lose_home(json_t *facts, const char *copy_state) {
        json_t *volume = add_volume(facts, copy_state);

        set(volume, "present", json_false());
        set(volume, "state", json_string("away"));
        unplug(facts, 1);
        (void)json_array_append_new(part(facts, "fleet", "troubles"),
                                    json_pack("{s:s, s:s, s:s}", "unit", "db.service", "condition", "waiting", "why",
                                              "\"faering volume recover db\" starts from a copy"));
        set(facts, "offsite",
            json_pack("{s:{s:i, s:i}, s:{s:s}, s:{s:s, s:i, s:i}}", "settings", "format", 1, "every", HOUR, "request",
                      "settings", "s", "cluster", "settings", "s", "began", NOW, "time", NOW));
        return volume;
}

static bool mentions(const json_t *facts, const char *words) {
        json_auto_t *report = report_make(facts);
        _cleanup_free_ char *text = json_dumps(json_object_get(report, "problems"), 0);

        return strstr(text, words);
}

static void test_the_data_of_an_ended_preview_is_not_worth_a_recovery(void **state) {
        static const char *const copy_states[] = {"none", "fresh"};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(copy_states); i++) {
                json_auto_t *facts = healthy(3);

                set(lose_home(facts, copy_states[i]), "recovery", json_pack("{s:s}", "state", "held"));
                assert_true(mentions(facts, "volume recover") && mentions(facts, "offsite restore") == (i == 0));
                set(facts, "ended", json_pack("{s:s}", "db", "pr-1"));
                assert_false(mentions(facts, "volume recover") || mentions(facts, "offsite restore"));
                assert_true(mentions(facts, "The preview pr-1 has ended") && mentions(facts, "volume abandon db"));
        }
}

static void test_the_repository_is_advised_unless_it_is_known_to_lack_the_volume(void **state) {
        json_auto_t *facts = healthy(3);
        json_t *volume = lose_home(facts, "none"), *notes = json_object_get(facts, "offsite");
        json_t *cluster = json_object_get(notes, "cluster");
        const char *advice = "may have a copy of db";

        (void)state;
        assert_true(mentions(facts, advice));
        set(cluster, "contents", json_pack("{s:i, s:[s]}", "began", NOW, "volumes", "db"));
        assert_true(mentions(facts, advice));
        set(cluster, "contents", json_pack("{s:i, s:[]}", "began", NOW - HOUR, "volumes"));
        assert_true(mentions(facts, advice));
        set(cluster, "contents", json_pack("{s:i, s:[]}", "began", NOW, "volumes"));
        assert_false(mentions(facts, "offsite restore"));

        /* A machine may have saved it since. */
        set(notes, "machines", json_pack("{s:{s:[s]}}", ids[1], "volumes", "db"));
        assert_true(mentions(facts, advice));
        set(notes, "machines", json_object());
        set(volume, "copies", json_pack("[{s:s}]", "machine", ids[1]));
        assert_true(mentions(facts, advice));

        /* After a restore of the cluster, only "offsite restore" has looked. */
        assert_false(mentions(facts, "restore --all"));
        assert_int_equal(json_object_del(notes, "request"), 0);
        assert_true(mentions(facts, advice) && mentions(facts, "restore --all\\\" may bring back"));
        set(notes, "restored", json_pack("{s:[s]}", "volumes", "db"));
        assert_true(mentions(facts, advice));
        set(notes, "restored", json_pack("{s:[s]}", "volumes", "other"));
        assert_false(mentions(facts, advice));
}

static void test_a_transfer_is_a_problem_only_while_it_is_stuck(void **state) {
        json_auto_t *facts = healthy(3);
        json_t *transfer = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:[s]}", "id", "t", "kind", "move", "step",
                                     "proving", "from", ids[0], "to", ids[1], "why", "it waits", "volumes", "db");

        (void)state;
        (void)json_array_append_new(json_object_get(add_volume(facts, "fresh"), "transfers"), transfer);
        expect_note(facts, "The move of db to m2 is under way: it waits.");
        (void)json_array_append_new(part(facts, "fleet", "troubles"),
                                    json_pack("{s:s, s:s}", "unit", "db.service", "condition", "unhealthy"));
        expect_only(facts, "transfer(db) unhealthy(db.service)");
        (void)json_array_clear(part(facts, "fleet", "troubles"));
        unplug(facts, 0);
        set(transfer, "step", json_string("sending"));
        expect_only(facts, "machine-down(m1) no-margin() transfer(db)");
        set(transfer, "step", json_string("setting-aside"));
        expect_only(facts, "machine-down(m1) no-margin()");
}

static void expect_among_notes(const json_t *facts, const char *text) {
        json_auto_t *report = report_make(facts);

        assert_true(json_has_text(json_object_get(report, "notes"), text));
}

static void announce(json_t *facts, size_t i, const char *images) {
        if (!json_object_get(facts, "image-holders"))
                set(facts, "image-holders", json_pack("{s:[]}", "records"));
        (void)json_array_append_new(
                part(facts, "image-holders", "records"),
                json_pack("{s:s, s:s++}", "name", ids[i], "value", "{\"format\":1,\"images\":{", images, "}}"));
}

#define HAS "\"faering.invalid/app:shop.1\":{\"has\":true,\"services\":[\"web\",\"worker\"]}"
#define LACKS "\"faering.invalid/app:shop.1\":{\"problem\":\"no room\",\"services\":[\"web\",\"worker\"]}"
#define LACKS_EARLIER "\"faering.invalid/app:shop.0\":{\"problem\":\"nobody has it\",\"services\":[]}"

static void test_an_image_is_a_problem_once_a_machine_has_failed_to_fetch_it(void **state) {
        json_auto_t *facts = healthy(3), *report = NULL;

        (void)state;
        announce(facts, 0, HAS);
        expect_among_notes(facts,
                           "Images that are in no registry, and on only one machine: web and worker of shop on m1.");
        expect_only(facts, "");
        announce(facts, 1, LACKS "," LACKS_EARLIER);
        report = expect(facts, "image(shop)");
        assert_string_equal(json_text(item(report, "problems", 0), "text"),
                            "Only m1 has the image of web and worker of shop, and m2 fails to take a copy: no room.");
        announce(facts, 2, HAS);
        expect_only(facts, "");
        expect_among_notes(facts,
                           "Applications with an earlier version whose image no machine that is on offers: shop.");
        unplug(facts, 2); /* its record has not run out yet */
        expect_only(facts, "machine-down(m3) no-margin() image(shop)");
}

static void test_another_writer_is_named_and_silence_is_not_taken_for_none(void **state) {
        json_auto_t *facts = healthy(3);
        const char *home = json_text(add_volume(facts, "fresh"), "machine");
        json_t *answer =
                json_pack("{s:[{s:s, s:s, s:b}]}", "writers", "volume", "db", "container", "old", "dockerd", true);

        (void)state;
        set(facts, "writers", json_object());
        expect_among_notes(facts,
                           "It is not known whether other containers on m2 write to its volumes: it does not say.");
        set(json_object_get(facts, "writers"), home, answer);
        expect_only(facts, "writer(db)");
        set(answer, "declared", json_pack("{s:b}", "db", true));
        expect_only(facts, "");
        expect_among_notes(facts,
                           "The container old of dockerd on m2 writes to volume db, which an application shares with "
                           "another unit.");
}

static void test_errors_of_a_name_are_reported_once(void **state) {
        json_auto_t *facts = healthy(1);
        json_t *machine = json_pack("{ss,s{ss}}", "state", "serving", "errors", "*.a.test", "it fails");
        json_auto_t *report = NULL;

        (void)state;
        set(facts, "entrance",
            json_pack("{s[Oo],s[{ss,s[{ss}]}]}", "machines", machine, machine, "routes", "host", "*.a.test", "backends",
                      "unit", "a.service"));
        report = expect(facts, "entrance(*.a.test)");
        assert_string_equal(json_text(json_array_get(json_object_get(report, "problems"), 0), "next"),
                            "\"faering entrance logs '*.a.test'\" shows them.");
        (void)json_array_append_new(part(facts, "fleet", "troubles"),
                                    json_pack("{ss,ss}", "unit", "a.service", "condition", "unhealthy"));
        expect_only(facts, "unhealthy(a.service)");
}

static json_t *role_db(bool is_held) {
        return json_pack("{s:{s:s, s:s, s:o, s:o}}", "db of shop", "unit", "pg@1.service", "check", "tcp://:1",
                         "holders", is_held ? json_pack("[s]", "pg@1.service") : json_array(), "vacantIn",
                         is_held ? json_array() : json_pack("[s]", "shop"));
}

/* The store has a holder. `reached` has a digit for each machine. */
static void expect_role(const char *reached, const char *text, size_t asked_again) {
        json_auto_t *facts = healthy(3), *report = NULL, *missing = NULL;

        set(json_object_get(facts, "fleet"), "roles", role_db(true));
        set(facts, "network", json_pack("{s:O}", "machines", part(facts, "fleet", "machines")));
        set(facts, "tunnels", json_object());
        for (size_t i = 0; reached[i]; i++)
                set(json_object_get(facts, "tunnels"), ids[i], json_pack("{s:o}", "roles", role_db(reached[i] == '1')));
        report = expect(facts, *text ? "role(db of shop)" : "");
        assert_true(str_starts_with(json_text(item(report, "problems", 0), "text"), text));
        missing = report_list_missing_a_holder(facts);
        assert_int_equal(json_array_size(missing), asked_again);
}

static void test_each_machine_must_reach_the_holder_of_a_role(_unused_ void **state) {
        expect_role("111", "", 0);
        expect_role("", "", 0);
        expect_role("010", "Containers on m1, m3 cannot reach the role db of shop", 2);
        expect_role("00", "No instance holds the role db of shop, so", 0);
}

static void test_each_fact_that_cannot_be_read_is_named(void **state) {
        static const char *const problems[FACT_COUNT] = {
                [FACT_FLEET] = "daemon(fleet)",
                [FACT_ENTRANCE] = "entrance()",
                [FACT_BACKUP] = "backup()",
                [FACT_OFFSITE] = "offsite()",
                [FACT_EVENTS] = "",
                [FACT_NAMES] = "",
                [FACT_LOSSES] = "",
                [FACT_ENDED] = "",
        };

        (void)state;
        for (Fact fact = 0; fact < FACT_COUNT; fact++) {
                _cleanup_free_ char *usual = str_printf("unreadable(%s)", fact_info(fact)->name), *text = NULL;
                json_auto_t *facts = healthy(3), *failures = json_pack("{s:s}", ids[1], "timed out"), *report = NULL;

                assert_int_equal(fact_mark(facts, fact, FACT_NOT_OFFERED, NULL, NULL), 0);
                expect_only(facts, "");
                assert_int_equal(fact_mark(facts, fact, FACT_WITHHELD, "is secret", NULL), 0);
                expect_only(facts, "");
                if (fact_info(fact)->is_probe) {
                        assert_int_equal(fact_mark(facts, fact, FACT_KNOWN, NULL, failures), 0);
                        report = expect(facts, "");
                } else {
                        assert_int_equal(fact_mark(facts, fact, FACT_UNREADABLE, "timed out", NULL), 0);
                        report = expect(facts, problems[fact] ?: usual);
                }
                text = json_dumps(report, 0);
                assert_non_null(strcasestr(text, fact_info(fact)->what));
                assert_non_null(strstr(text, ": timed out."));
        }
}

#define GOOD "{\"settings\":\"s\",\"machine\":\"m1\",\"time\":9000,\"began\":9000"
#define M2_KEY OFFSITE_MACHINE_KEYS "/id2/" OFFSITE_NOTE_NAME

static void test_what_needs_attention_off_site(void **state) {
        static const struct {
                const char *cluster, *m2, *wanted;
                size_t problems;
        } cases[] = {
                {GOOD "}", NULL, "The last off-site run was 16 min ago", 0},
                {GOOD ",\"uncopied\":[\"a\",\"b\"]}", NULL, "for lack of a copy: a, b", 0},
                {NULL, NULL, "for the cluster's backup is overdue", 1},
                {GOOD ",\"failure\":\"no space\"}", NULL, "has failed on m1: no space.", 1},
                {GOOD ",\"holders\":{\"id2\":\"m2\"}}", NULL, "for the copies on m2 is overdue", 1},
                {GOOD ",\"holders\":{\"id2\":\"m2\"}}", GOOD "}", "The last off-site run", 0},
                {GOOD ",\"check\":{\"since\":9000}}", NULL, "no off-site proof yet", 0},
                {GOOD ",\"check\":{\"since\":1,\"time\":9400}}", NULL, "proof was 10 min ago", 0},
                {GOOD ",\"check\":{\"time\":9400,\"failure\":\"away\"}}", NULL, "could not run: away", 0},
                {GOOD ",\"check\":{\"since\":1,\"ended\":9999,\"failure\":\"away\"}}", NULL, "proof is overdue", 1},
                {GOOD ",\"check\":{\"since\":1,\"time\":99999,\"failure\":\"away\"}}", NULL, "proof is overdue", 1},
                {GOOD ",\"check\":{\"time\":9400,\"damage\":\"a pack\"}}", NULL, "is damaged: a pack", 1},
                {"{\"settings\":\"old\",\"check\":{\"damage\":\"a pack\"}}", NULL, "is damaged: a pack", 2},
                {GOOD "}", GOOD ",\"verify\":{\"request\":6,\"damage\":\"it differs\"}}", "has failed: it differs", 1},
                {GOOD "}", GOOD ",\"verify\":{\"request\":4,\"damage\":\"before a pass\"}}", "The last", 0},
                {"[]", NULL, "state/cluster is damaged", 1},
                {GOOD "}", "rubbish", "id2/offsite is damaged", 1},
                {GOOD ",\"untrusted\":{\"w 1\":[\"db\"]}}", NULL, "allow-secrets 'w 1'", 1},
                {GOOD ",\"away\":[\"a\"]}", NULL, "was away: a", 0},
                {GOOD ",\"writer\":2,\"rival\":{\"writer\":1,\"machine\":\"m0\",\"seen\":1000}}", NULL,
                 "If m0 is an old server", 1},
                {GOOD ",\"writer\":2,\"rival\":{\"writer\":3,\"machine\":\"m4\",\"seen\":1000}}", NULL,
                 "If m4 has replaced", 1},
                {GOOD ",\"writer\":2,\"rival\":{\"writer\":1,\"machine\":\"m0\",\"seen\":999}}", NULL, "The last", 0},
                {GOOD ",\"refused\":true}", NULL, "is append-only", 0},
                {GOOD ",\"pruneFailure\":\"stuck\"}", NULL, "The last off-site run was", 1},
                {GOOD ",\"pruneFailure\":\"stuck\",\"failure\":\"no space\"}", NULL, "has failed on m1: no space.", 2},
                {GOOD ",\"refused\":true,\"failure\":\"no space\"}", NULL, "has failed on m1: no space.", 1},
                {GOOD ",\"failure\":\"repository is already locked\"}", NULL, "waits, because", 0},
                {"{\"settings\":\"s\",\"time\":1,\"failure\":\"repository is already locked\"}", NULL, "has failed", 1},
                {GOOD "}", GOOD ",\"failure\":\"denied\"}", "denied", 1},
                {GOOD "}", "{\"settings\":\"s\",\"began\":1,\"failure\":\"of a removed machine\"}", "The last", 0},
                {GOOD ",\"untrusted\":{\"w1\":[\"db\"]}}", NULL, "copies of db are not saved off-site: they are on w1",
                 1},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_auto_t *notes = json_object(), *verdict = json_pack("[[], []]");
                _cleanup_free_ char *text = NULL;

                assert_int_equal(offsite_notes_add(notes, OFFSITE_SETTINGS_KEY,
                                                   "{\"format\":1,\"every\":3600,\"checkEvery\":3600}"),
                                 0);
                assert_int_equal(offsite_notes_add(notes, OFFSITE_REQUEST_KEY, "{\"settings\":\"s\",\"since\":1}"), 0);
                assert_int_equal(offsite_notes_add(notes, OFFSITE_VERIFIED_KEY,
                                                   "{\"settings\":\"old\",\"request\":5,\"time\":9999}"),
                                 0);
                assert_true(!cases[i].cluster || offsite_notes_add(notes, OFFSITE_CLUSTER_KEY, cases[i].cluster) == 0);
                assert_true(!cases[i].m2 || offsite_notes_add(notes, M2_KEY, cases[i].m2) == 0);
                assert_int_equal(offsite_judge(notes, 10000, json_array_get(verdict, 0), json_array_get(verdict, 1)),
                                 0);
                text = json_dumps(verdict, 0);
                if (!strstr(text, cases[i].wanted) || json_array_size(json_array_get(verdict, 0)) != cases[i].problems)
                        fail_msg("case %zu: %s", i, text);
        }
}

static void test_a_failed_question_about_off_site_saving_is_a_problem(void **state) {
        json_auto_t *notes = json_pack("{s:s}", "unread", "timed out"), *problems = json_array();

        (void)state;
        assert_int_equal(offsite_judge(notes, 10000, problems, NULL), 0);
        assert_non_null(strstr(json_text(json_array_get(problems, 0), "text"), "is not known: timed out"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_each_fact_that_cannot_be_read_is_named),
                cmocka_unit_test(test_a_healthy_cluster_of_any_size_has_no_problem),
                cmocka_unit_test(test_nothing_stale_is_said_of_a_machine_that_is_off),
                cmocka_unit_test(test_a_running_voter_that_admits_no_deploy_keys_is_a_problem),
                cmocka_unit_test(test_five_voters_have_a_margin_after_one_failure),
                cmocka_unit_test(test_without_a_majority_nobody_is_told_to_remove_a_machine),
                cmocka_unit_test(test_one_daemon_that_is_down_is_not_a_machine_that_is_off),
                cmocka_unit_test(test_a_voter_whose_fleet_listens_is_not_off),
                cmocka_unit_test(test_a_worker_behind_nat_is_up_while_it_is_registered),
                cmocka_unit_test(test_members_without_recorded_ids_are_found_by_address),
                cmocka_unit_test(test_a_fleet_on_a_foreign_store_is_judged_by_its_registration),
                cmocka_unit_test(test_an_unfinished_change_names_the_command_that_ends_it),
                cmocka_unit_test(test_a_machine_that_only_votes_is_a_problem_only_beside_an_older_release),
                cmocka_unit_test(test_units_disks_updates_and_versions),
                cmocka_unit_test(test_the_first_problem_is_the_cause_of_the_others),
                cmocka_unit_test(test_a_kill_for_lack_of_memory_is_a_problem_for_an_hour),
                cmocka_unit_test(test_a_name_whose_instances_are_starting_is_a_problem),
                cmocka_unit_test(test_a_starting_entrance_is_a_problem_until_one_serves),
                cmocka_unit_test(test_advice_on_units_can_be_typed),
                cmocka_unit_test(test_a_backup_is_overdue_once_the_timer_cannot_explain_it),
                cmocka_unit_test(test_only_a_copy_that_was_asked_for_can_need_attention),
                cmocka_unit_test(test_a_mirror_promises_no_loss_only_while_that_is_true),
                cmocka_unit_test(test_a_half_of_a_mirror_that_was_given_up_is_named),
                cmocka_unit_test(test_the_data_of_an_ended_preview_is_not_worth_a_recovery),
                cmocka_unit_test(test_the_repository_is_advised_unless_it_is_known_to_lack_the_volume),
                cmocka_unit_test(test_a_transfer_is_a_problem_only_while_it_is_stuck),
                cmocka_unit_test(test_an_image_is_a_problem_once_a_machine_has_failed_to_fetch_it),
                cmocka_unit_test(test_another_writer_is_named_and_silence_is_not_taken_for_none),
                cmocka_unit_test(test_errors_of_a_name_are_reported_once),
                cmocka_unit_test(test_a_later_note_on_backups_is_refused_by_name),
                cmocka_unit_test(test_each_machine_must_reach_the_holder_of_a_role),
                cmocka_unit_test(test_what_needs_attention_off_site),
                cmocka_unit_test(test_a_failed_question_about_off_site_saving_is_a_problem),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
