/* The values are those that dockerd 26.1.5 gives through buildx, and with "newest" those of its current frontend. */
#include "containers/build/plan.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <errno.h>

typedef struct Trial {
        const char *target, *argument, *context[2], *fresh;
        bool newest;
        Plan plan;
        Error error;
} Trial;

/* The images "base" and "hooked" are known. */
static int plan(Trial *trial, const char *text) {
        static char names[][8] = {"base", "hooked"};
        json_auto_t *base = json_loads("{\"config\":{\"Env\":[\"PATH=/bin\",\"DIR=lib\"]}}", 0, NULL);
        json_auto_t *hooked =
                json_loads("{\"config\":{\"OnBuild\":[\"COPY --from=tools /t /\",\"ADD h /\"]}}", 0, NULL);
        const PlanImage images[] = {{.name = names[0], .root = base}, {.name = names[1], .root = hooked}};
        _cleanup_string_list_ StringList arguments = {0}, contexts = {0}, fresh = {0}, labels = {0};
        _cleanup_dockerfile_ Dockerfile dockerfile = {0};

        assert_int_equal(dockerfile_parse(slice_from(text), &dockerfile, NULL), 0);
        if (trial->argument)
                assert_int_equal(string_list_add(&arguments, trial->argument), 0);
        if (trial->fresh)
                assert_int_equal(string_list_add(&fresh, trial->fresh), 0);
        for (size_t i = 0; i < 2 && trial->context[i]; i++)
                assert_int_equal(string_list_add(&contexts, trial->context[i]), 0);
        return plan_make(&(PlanRequest){.dockerfile = &dockerfile,
                                        .newest = trial->newest,
                                        .target = trial->target,
                                        .arguments = &arguments,
                                        .labels = &labels,
                                        .contexts = &contexts,
                                        .fresh_stages = &fresh,
                                        .images = images,
                                        .n_images = ARRAY_SIZE(images)},
                         &trial->plan, &trial->error);
}

static void trial_deinit(Trial *trial) {
        build_plan_deinit(&trial->plan);
}

#define _cleanup_trial_ _cleanup_(trial_deinit)

static const Step *last_step(const Trial *trial) {
        const PlanStage *stage = &trial->plan.stages[trial->plan.n_stages - 1];

        return &stage->steps[stage->n_steps - 1];
}

static void assert_list(const StringList *list, const char *wanted) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        for (size_t i = 0; i < list->length; i++)
                (void)buffer_printf(&text, "%s%s", i ? " " : "", list->items[i]);
        assert_string_equal(buffer_string(&text), wanted);
}

static void test_only_needed_stages_and_files_are_planned(void **state) {
        _cleanup_trial_ Trial trial = {.fresh = "TOOL"};

        (void)state;
        assert_int_equal(plan(&trial, "FROM unknown AS unused\nCOPY large /\n"
                                      "FROM base AS tool\nCOPY ../a ./$DIR/*.c /\n"
                                      "FROM base\nRUN --mount=source=m,target=/m --mount=from=tool,target=/t true\n"),
                         1);
        assert_int_equal(trial.plan.n_stages, 2);
        assert_string_equal(trial.plan.stages[0].label, "tool ");
        assert_true(trial.plan.stages[0].is_fresh && !trial.plan.stages[1].is_fresh);
        assert_true(trial.plan.n_folders == 1 && !trial.plan.folders[0].is_whole);
        assert_list(&trial.plan.folders[0].paths, "m a lib/*.c");
        assert_true(last_step(&trial)->inputs[0].in_folder && !last_step(&trial)->inputs[1].in_folder);
}

static void test_texts_and_urls_need_no_context(void **state) {
        _cleanup_trial_ Trial trial = {0};

        (void)state;
        assert_int_equal(plan(&trial, "FROM scratch\nADD https://host/f /\nCOPY <<END /t\nx\nEND\n"), 1);
        assert_int_equal(trial.plan.n_folders, 0);
        assert_string_equal(json_string_value(json_object_get(trial.plan.stages[trial.plan.n_stages - 1].state.config,
                                                              "WorkingDir")),
                            "/");
}

static void test_an_unknown_image_is_asked_for(void **state) {
        _cleanup_trial_ Trial trial = {.argument = "V=2"};

        (void)state;
        assert_int_equal(plan(&trial, "ARG V=1\nFROM --platform=linux/arm64 other:$V\n"), 0);
        assert_string_equal(trial.plan.wanted.name, "other:2");
        assert_string_equal(trial.plan.wanted.platform, "arm64");
        assert_int_equal(trial.plan.line, 2);
}

static void test_triggers_may_need_stages_and_files(void **state) {
        _cleanup_trial_ Trial trial = {0};

        (void)state;
        assert_int_equal(plan(&trial, "FROM base AS tools\nFROM hooked\n"), 1);
        assert_int_equal(trial.plan.n_stages, 2);
        assert_list(&trial.plan.folders[0].paths, "h");
        assert_null(json_object_get(trial.plan.stages[1].state.config, "OnBuild"));
}

static void test_a_context_stands_for_an_image_or_a_whole_stage(void **state) {
        _cleanup_trial_ Trial image = {.context = {"other", "docker-image://base"}};
        _cleanup_trial_ Trial folder = {.context = {"assets", "local:there"}};

        (void)state;
        assert_int_equal(plan(&image, "FROM docker.io/library/other:latest\n"), 1);
        assert_int_equal(image.plan.stages[0].base, PLAN_IMAGE);
        assert_int_equal(plan(&folder, "FROM unknown AS assets\nRUN make\nFROM base\nCOPY --from=assets /out /\n"), 1);
        assert_int_equal(folder.plan.n_stages, 1);
        assert_string_equal(folder.plan.folders[0].name, "there");
        assert_list(&folder.plan.folders[0].paths, "out");
}

static void test_variables_that_a_command_sees(void **state) {
        static const struct {
                const char *text, *argument, *seen;
                bool newest;
        } cases[] = {
                {"FROM base\nENV A=env\nARG A=arg\nRUN x", NULL, "A=arg", false},
                {"FROM base\nARG A=arg\nENV A=env\nRUN x", "A=given", "A=env", false},
                {"FROM base\nENV A=env\nARG A\nRUN x", NULL, "A=env", false},
                {"ARG A=first\nFROM base\nRUN x", NULL, NULL, false},
                {"ARG A=first\nFROM base\nARG A\nRUN x", NULL, "A=first", false},
                {"FROM base AS a\nARG A=kept\nFROM a\nRUN x", NULL, "A=kept", false},
                {"FROM base AS a\nENV A=env\nARG A=arg\nFROM a\nRUN x", NULL, "A=env", false},
                {"FROM base\nARG B=1 A=$B\nRUN x", NULL, "A=", false},
                {"FROM base\nARG B=1 A=$B\nRUN x", NULL, "A=1", true},
                {"ARG TARGETOS\nARG A=$TARGETOS\nFROM base\nARG A\nRUN x", NULL, "A=", false},
                {"ARG TARGETOS\nARG A=$TARGETOS\nFROM base\nARG A\nRUN x", NULL, "A=linux", true},
                {"ARG A=$TARGETSTAGE\nFROM base AS last\nARG A\nRUN x", NULL, "A=last", true},
                {"FROM base\nARG A=$http_proxy\nRUN x", "http_proxy=p", "A=", false},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_trial_ Trial trial = {.argument = cases[i].argument, .newest = cases[i].newest};
                const char *seen;

                assert_int_equal(plan(&trial, cases[i].text), 1);
                seen = variables_find(&last_step(&trial)->environment, "A");
                if (!str_equals(seen ?: "nothing", cases[i].seen ?: "nothing"))
                        fail_msg("%s\nsees %s", cases[i].text, seen ?: "nothing");
        }
}

static void test_a_proxy_makes_no_other_step(void **state) {
        _cleanup_trial_ Trial plain = {0}, proxied = {.argument = "https_proxy=p"}, other = {.argument = "A=1"};
        _cleanup_buffer_ Buffer first = BUFFER_INIT, second = BUFFER_INIT, third = BUFFER_INIT;
        const char *text = "FROM base\nARG A\nRUN x";

        (void)state;
        assert_true(plan(&plain, text) == 1 && plan(&proxied, text) == 1 && plan(&other, text) == 1);
        assert_list(&last_step(&proxied)->proxies, "HTTPS_PROXY=p https_proxy=p");
        step_describe(last_step(&plain), &first);
        step_describe(last_step(&proxied), &second);
        step_describe(last_step(&other), &third);
        assert_string_equal(buffer_string(&first), buffer_string(&second));
        assert_string_not_equal(buffer_string(&first), buffer_string(&third));
        assert_string_equal(last_step(&other)->note, "RUN |1 A=1 /bin/sh -c x # buildkit");
}

static void test_targets_of_files(void **state) {
        static const char *const cases[][3] = {{"COPY a .", "/w/", NULL},
                                               {"COPY a b", "/w/b", NULL},
                                               {"COPY a /b/.", "/b/", NULL},
                                               {"COPY a b/.", "/w/b", NULL},
                                               {"COPY a ../../", "/", NULL},
                                               {"WORKDIR x/", "/w/x", "app"},
                                               {"ADD --chown=$DIR a /b", "/b", "lib"}};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *text = str_printf("FROM base\nWORKDIR /w\nUSER app\n%s", cases[i][0]);
                _cleanup_trial_ Trial trial = {0};

                assert_int_equal(plan(&trial, text), 1);
                assert_string_equal(last_step(&trial)->target, cases[i][1]);
                assert_string_equal(last_step(&trial)->owner ?: "", cases[i][2] ?: "");
        }
}

static void test_mounts_and_scripts(void **state) {
        _cleanup_trial_ Trial trial = {0};
        const Step *step;

        (void)state;
        assert_int_equal(plan(&trial,
                              "FROM base\nWORKDIR /w\nRUN --mount=type=bind --mount=type=ssh --mount=type=ssh,id=b "
                              "--mount=type=cache,target=$DIR <<END\n#!/bin/awk -f\nEND\n"),
                         1);
        step = last_step(&trial);
        assert_string_equal(step->mounts[0].target, "/w");
        assert_string_equal(step->mounts[2].target, "/run/buildkit/ssh_agent.1");
        assert_string_equal(step->mounts[3].target, "/w/lib");
        assert_string_equal(step->command_line, "/bin/sh -c /dev/pipes/END");
        assert_true(trial.plan.folders[0].is_whole);
}

static void test_the_epoch(void **state) {
        _cleanup_trial_ Trial given = {.argument = "SOURCE_DATE_EPOCH=5"}, old = {0}, newest = {.newest = true};
        const char *text = "ARG SOURCE_DATE_EPOCH=7\nFROM scratch";

        (void)state;
        assert_true(plan(&given, text) == 1 && plan(&old, text) == 1 && plan(&newest, text) == 1);
        assert_true(given.plan.epoch == 5000000 && old.plan.epoch < 0 && newest.plan.epoch == 7000000);
}

static void test_faults_are_found_before_anything_runs(void **state) {
        static const char *const cases[][2] = {
                {"COPY --from=later a b\nFROM base AS later\nCOPY --from=0 a b", "must stand before"},
                {"COPY --from=7 a b", "must stand before"},
                {"ADD https://host/a.git#main /", "docker-container"},
                {"ADD git@host:a/b /", "docker-container"},
                {"RUN --security=insecure x", "docker-container"},
                {"COPY --from=remote a b", "--build-context remote=https://host/c.tar"},
                {"COPY https://host/a /", "URL for COPY"},
                {"COPY --chmod=rw a /", "--chmod=rw"},
                {"COPY --link=maybe a /", "--link=maybe"},
                {"ADD --checksum=md5:0 https://host/a /", "--checksum=md5:0"},
                {"RUN --mount=type=tmpfs x", "other than /"},
                {"VOLUME $NONE", "empty string"},
                {"ENV A=${B:?needed}", "B: needed"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *text = str_printf("FROM base\nRUN slow\n%s", cases[i][0]);
                _cleanup_trial_ Trial trial = {.context = {"remote", "https://host/c.tar"}};

                assert_true(plan(&trial, text) < 0);
                if (!strstr(trial.error.text, cases[i][1]) || trial.plan.line != 3)
                        fail_msg("%s: line %u: %s", cases[i][0], trial.plan.line, trial.error.text);
        }
}

static void test_names_of_urls(void **state) {
        static const char *const cases[][2] = {{"https://host/a/b%20c.tar?x=/y", "b c.tar"},
                                               {"https://host/a/", "a"},
                                               {"https://host", "__unnamed__"},
                                               {"https://host/%2e%2e", "__unnamed__"}};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *name = build_url_name(cases[i][0]);

                assert_string_equal(name, cases[i][1]);
        }
        assert_false(build_is_git("node_modules/@scope/a:b") || build_is_git("a.git") || build_is_git("logo@2x.png"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_needed_stages_and_files_are_planned),
                cmocka_unit_test(test_texts_and_urls_need_no_context),
                cmocka_unit_test(test_an_unknown_image_is_asked_for),
                cmocka_unit_test(test_triggers_may_need_stages_and_files),
                cmocka_unit_test(test_a_context_stands_for_an_image_or_a_whole_stage),
                cmocka_unit_test(test_variables_that_a_command_sees),
                cmocka_unit_test(test_a_proxy_makes_no_other_step),
                cmocka_unit_test(test_targets_of_files),
                cmocka_unit_test(test_mounts_and_scripts),
                cmocka_unit_test(test_the_epoch),
                cmocka_unit_test(test_faults_are_found_before_anything_runs),
                cmocka_unit_test(test_names_of_urls),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
