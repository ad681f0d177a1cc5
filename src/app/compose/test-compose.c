/* What a comparison with Compose cannot show: places, encodings, limits, and the requests that differ on purpose. The
 * meaning of files is tested with tests/data/compose/cases.txt. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/compose/loader.h"
#include "app/compose/test-disk.h"
#include "app/compose/test-requests.h"
#include "base/json.h"

static void load(Slice bundle, ComposeProject *project) {
        Error error = ERROR_NONE;
        const int r = load_bundle(bundle, project, &error);

        assert_string_equal(error.text, "");
        assert_int_equal(r, 0);
}

static void refuse(Slice bundle, const char *why) {
        _cleanup_compose_project_ ComposeProject project = {0};
        Error error = ERROR_NONE;

        assert_int_equal(load_bundle(bundle, &project, &error), -EINVAL);
        if (!strstr(error.text, why))
                assert_string_equal(error.text, why);
        assert_null(project.places);
}

static void assert_json(const json_t *value, const char *expected) {
        _cleanup_free_ char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);

        assert_string_equal(text ?: "nothing", expected);
}

/* The requests, or NULL. */
static json_t *request(const char *bundle, ComposeProject *project) {
        json_t *result = json_object();

        if (load_bundle(slice_from(bundle), project, NULL) >= 0 && make_requests(project, NULL, result, NULL) >= 0)
                return result;
        json_decref(result);
        return NULL;
}

static void test_values_keep_their_places_through_merging(void **state) {
        static const char *const rows[][3] = {
                {"services", "a", "compose.yaml:2:3: x"},
                {"services.a", "image", "base.yaml:1:16: x"},
                {"services.a", "tty", "compose.yaml:4:5: x"},
                {"services.a", "init", "compose.override.yml:3:5: x"},
                {"services.a", "absent", "compose.yaml:2:3: x"},
                {"services.a.environment", "A", "compose.yaml:5:19: x"},
                {"services.a.environment", "B", "vars:2:1: x"},
        };
        _cleanup_compose_project_ ComposeProject project = {0};
        Error error;

        (void)state;
        load(slice_from("services:\n  a:\n    extends: {file: base.yaml, service: b}\n    tty: true\n    environment: "
                        "[A]\n"
                        "== base.yaml\nservices: {b: {image: x, env_file: vars}}\n== vars\n\nB=1\n"
                        "== compose.override.yml\nservices:\n  a:\n    init: false\n"),
             &project);
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                assert_int_equal(compose_refuse(&project, model_at(project.model, rows[i][0]), rows[i][1], &error, "x"),
                                 -EINVAL);
                assert_string_equal(error.text, rows[i][2]);
        }
        for (int i = 0; i < 2 * COMPOSE_WARNINGS_MAX; i++)
                assert_int_equal(compose_warn(&project, project.model, NULL, "%d", max_of(i - 1, 0)), 0);
        assert_string_equal(project.warnings.items[1], "compose.yaml:1:1: 1");
        assert_int_equal(project.warnings.length, COMPOSE_WARNINGS_MAX + 1);
}

static void test_a_bind_knows_whether_it_was_relative(void **state) {
        _cleanup_compose_project_ ComposeProject project = {0};
        const json_t *volume;
        size_t i;

        (void)state;
        load(slice_from(
                     "services: {a: {image: x, volumes: ['./a:/y1', '~/a:/y2', '$PWD/a:/y3', '${PWD}:/y4', "
                     "'${U:-../a}:/y5',\n"
                     "  {type: bind, source: a, target: /y6}, '/project/a:/n1', '$HOME/a:/n2', '${PWDX:-/a}:/n3']}}"),
             &project);
        json_array_foreach (model_at(project.model, "services.a.volumes"), i, volume)
                assert_int_equal(compose_bind_is_relative(&project, volume), json_text(volume, "target")[1] == 'y');
}

static void test_x_keys_are_interpolated_and_merged(void **state) {
        _cleanup_compose_project_ ComposeProject project = {0};

        (void)state;
        load(slice_from("services: {a: {image: x, x-faering: {machines: [$SET], n: 1, at: 2030-01-01 10:00:00}}}\n---\n"
                        "services: {a: {x-faering: {machines: [b, set], n: 2.5, on: true, off: }}}"),
             &project);
        assert_json(model_at(project.model, "services.a.x-faering"),
                    "{\"machines\":[\"set\",\"b\"],\"n\":2.5,\"at\":\"2030-01-01 10:00:00\",\"on\":true,\"off\":null}");
}

/* Kinds: 0 has CRLF, 1 a byte order mark as well, and 2 and 3 are UTF-16 in both byte orders. */
static void append_as_windows(Buffer *to, const char *text, int kind) {
        static const char *const marks[] = {"", "\xef\xbb\xbf", "\xff\xfe", "\xfe\xff"};

        (void)buffer_append_string(to, marks[kind]);
        for (; *text; text++)
                for (const char *at = *text == '\n' ? "\r\n" : (const char[]){*text, 0}; *at; at++)
                        (void)buffer_append(to, (const char[]){0, *at, 0} + (kind != 3), kind >= 2 ? 2 : 1);
}

static void test_files_from_windows_mean_the_same(void **state) {
        (void)state;
        for (int kind = 0; kind < 4; kind++) {
                _cleanup_compose_project_ ComposeProject project = {0};
                _cleanup_buffer_ Buffer text = BUFFER_INIT;

                append_as_windows(&text,
                                  "services:\n  a:\n    image: $A$B\n    command:\n      - |\n        a\n        b\n"
                                  "    env_file: [{path: raw, format: raw}]\n",
                                  kind);
                (void)buffer_append_string(&text, "\n== .env\n");
                append_as_windows(&text, "A=a\n\nSET\nB=\"b\"\n", kind);
                (void)buffer_append_string(&text, "\n== raw\n");
                append_as_windows(&text, "C=c\n\nSET\n", kind);
                load(buffer_text(&text), &project);
                assert_json(model_at(project.model, "services.a.image"), "\"ab\"");
                assert_json(model_at(project.model, "services.a.command"), "[\"a\\nb\\n\"]");
                assert_json(model_at(project.model, "services.a.environment"), "{\"C\":\"c\",\"SET\":\"set\"}");
        }
}

static void test_what_is_not_text_is_refused_with_its_place(void **state) {
        (void)state;
        refuse(slice_from("services:\n  a: {image: caf\xe9}"),
               "compose.yaml:2:1: invalid YAML: this character is not UTF-8");
        refuse(slice_from("services:\n  a: {image: \x01}"), "compose.yaml:2:14: invalid YAML: control characters");
        refuse(slice_from("services:\n  a: {image: \"\\0\"}"), "compose.yaml:2:7: this value has a NUL");
        refuse(slice_from("services:\n  a: {image: $LATIN}"),
               "compose.yaml:2:7: this value has a NUL, or bytes that are not UTF-8");
        refuse(slice_from("services:\n  a: {\"x-\\0\": 1}"), "the key of a mapping must be plain text");
        refuse(slice_from("services:\n  a: *b"), "compose.yaml:2:6: invalid YAML: unknown anchor");
}

/* The row gets the numbers i and i - 1. */
static Slice repeat(Buffer *text, const char *head, const char *row, int count) {
        buffer_clear(text);
        (void)buffer_append_string(text, head);
        for (int i = 1; i <= count; i++)
                for (const char *at = row; *at; at++)
                        (void)(strchr("@^", *at) ? buffer_append_u64(text, (uint64_t)(i - (*at == '^')))
                                                 : buffer_append_byte(text, *at));
        return buffer_text(text);
}

static void test_files_that_multiply_themselves_end_early(void **state) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)state;
        refuse(repeat(&text, "x-0: &a0 [x]\n", "x-@: &a@ [*a^, *a^, *a^]\n", 25), "aliases counted each time");
        refuse(repeat(&text, "services: {}\n== .env\nA0=x\n", "A@=$A^$A^\n", 60), ".env:25:1: this value grows");
        refuse(repeat(&text, "include: [f0]", "\n== f^\ninclude: [f@]", 200), "nested deeper than 100 levels");
        refuse(repeat(&text, "services:\n", "  s^: {extends: s@}\n", 200), "nested deeper than 100 levels");
        repeat(&text, "x-a: ", "${U:-a", 200);
        for (int i = 0; i < 200; i++)
                (void)buffer_append_byte(&text, '}');
        refuse(buffer_text(&text), "variables are nested deeper");
        repeat(&text, "include: [f0]", "\n== f^\ninclude: [f@, f@]", 40);
        (void)buffer_append_string(&text, "\n== f40\nservices: {}\n#");
        for (int i = 0; i < 100000; i++)
                (void)buffer_append_byte(&text, 'x');
        refuse(buffer_text(&text), "the project grows");
}

static void test_thousands_of_services_and_variables_are_read(void **state) {
        _cleanup_compose_project_ ComposeProject chain = {0}, variables = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        (void)state;
        repeat(&text, "services:\n", "  s^: &a@ {image: x, depends_on: [s@]}\n", 5000);
        (void)buffer_append_string(&text, "  s5000: {image: x}\n");
        load(buffer_text(&text), &chain);
        assert_int_equal(json_object_size(model_at(chain.model, "services")), 5001);
        load(repeat(&text, "services:\n a:\n  image: x\n  environment:\n", "   V@: ${U:-@}\n", 20000), &variables);
        assert_string_equal(json_as_text(model_at(variables.model, "services.a.environment.V20000")), "20000");
}

static void test_other_services_are_named_as_faering_names_them(void **state) {
        _cleanup_compose_project_ ComposeProject project = {0};
        json_t *result = request(
                "name: app\nservices:\n  a: {build: ., container_name: own, restart: always, environment: [B=1, A=2]}\n"
                "  b: {image: x, links: ['a:alias'], ipc: 'container:own', pid: 'container:foreign',\n"
                "      volumes_from: ['a:ro', 'container:own']}\n",
                &project);

        (void)state;
        assert_json(model_at(result, "services.a"),
                    "{\"AttachStderr\":true,\"AttachStdout\":true,\"Env\":[\"A=2\",\"B=1\"],"
                    "\"HostConfig\":{\"NetworkMode\":\"app_default\",\"OomKillDisable\":false},\"Image\":\"app-a\","
                    "\"Labels\":{\"com.docker.compose.oneoff\":\"False\",\"com.docker.compose.project\":\"app\","
                    "\"com.docker.compose.service\":\"a\"},"
                    "\"NetworkingConfig\":{\"EndpointsConfig\":{\"app_default\":{\"Aliases\":[\"a\",\"alias\",\"own\"]}"
                    "}}}");
        assert_json(model_at(result, "services.b.HostConfig"),
                    "{\"IpcMode\":\"container:app.a.1\",\"NetworkMode\":\"app_default\",\"OomKillDisable\":false,"
                    "\"PidMode\":\"container:foreign\",\"VolumesFrom\":[\"app.a.1:ro\",\"app.a.1\"]}");
        json_decref(result);
}

static void test_values_that_the_engine_would_refuse_are_refused_here(void **state) {
        static const char *const rows[][3] = {
                {"cpuset", "'0-3,7'", "'0-'"},
                {"stop_signal", "SIGRTMIN+3", "SIGNOPE"},
                {"stop_signal", "quit", "'0'"},
                {"mac_address", "'02:42:AC:11:00:02'", "'02:42:ac:11:00'"},
                {"mem_swappiness", "100", "101"},
                {"mem_limit", "6m", "512"},
                {"working_dir", "/a", "a"},
                {"cap_add", "[all, cap_kill]", "[KIL]"},
                {"ulimits", "{memlock: -1}", "{files: 1}"},
                {"device_cgroup_rules", "['c 189:* rmw']", "['c 189 rmw']"},
                {"logging", "{options: {max-size: 1.5MB, max-file: 10}}", "{options: {max-size: big}}"},
                {"expose", "[1-2/udp]", "['80:80']"},
                {"ports", "[1/udp]", "[1/sctp]"},
                {"extra_hosts", "['a:::1']", "['a:b']"},
                {"volumes", "[./a:/a]", "[./a:a]"},
                {"security_opt", "['apparmor:unconfined']", "[writable-cgroups=true]"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                for (size_t k = 1; k <= 2; k++) {
                        _cleanup_compose_project_ ComposeProject project = {0};
                        _cleanup_free_ char *text =
                                str_printf("services: {a: {image: x, %s: %s}}", rows[i][0], rows[i][k]);
                        json_t *result = request(text, &project);

                        if (!project.model || (result != NULL) != (k == 1))
                                fail_msg("%s", text);
                        json_decref(result);
                }
}

static const char *sample_of(const Field *field) {
        static const char *const samples[] = {
                [FIELD_BOOL] = "true",   [FIELD_INTEGER] = "1000", [FIELD_NUMBER] = "1", [FIELD_BYTES] = "1g",
                [FIELD_DURATION] = "1s", [FIELD_PAIRS] = "{a: b}", [FIELD_ANY] = NULL};

        return samples[field->kind] ?: "v";
}

/* `text` is the YAML that leads to a value of `field`, and `closing` its brackets in reverse. */
static void try_every_key(const Field *field, const char *text, const char *closing, const json_t *plain) {
        _cleanup_compose_project_ ComposeProject project = {0};
        _cleanup_free_ char *whole = str_printf("%s%s%s", text, sample_of(field), closing);
        json_t *result;

        for (const Field *row = field->below; field->kind == FIELD_OBJECT && row->name; row++) {
                _cleanup_free_ char *longer =
                        str_printf("%s{%s%s: ", text, field == &schema_service ? "image: x, " : "", row->name);
                _cleanup_free_ char *more = str_printf("}%s", closing);

                /* The caller of compose_container() handles these. */
                if (!is_one_of(row->name, "image build platform pull_policy depends_on restart scale profiles secrets "
                                          "configs replicas restart_policy") &&
                    !(str_ends_with(text, "reservations: ") && str_equals(row->name, "cpus")))
                        try_every_key(row, longer, more, plain);
        }
        if (field->kind == FIELD_OBJECT)
                return;
        if (field->kind == FIELD_LIST || field->kind == FIELD_NAMED) {
                _cleanup_free_ char *longer = str_printf("%s%s", text, field->kind == FIELD_LIST ? "[" : "{default: ");
                _cleanup_free_ char *more = str_printf("%s%s", field->kind == FIELD_LIST ? "]" : "}", closing);

                try_every_key(field->below, longer, more, plain);
                return;
        }
        result = request(whole, &project);
        /* A priority only counts among several networks. */
        if (json_equal(result, plain) && project.warnings.length == 0 && !str_ends_with(text, "{priority: "))
                fail_msg("ignored in silence: %s", whole);
        json_decref(result);
}

static void test_no_key_of_a_service_is_ignored_in_silence(void **state) {
        _cleanup_compose_project_ ComposeProject project = {0};
        json_t *plain = request("services: {a: {image: x}}", &project);

        (void)state;
        assert_non_null(plain);
        try_every_key(&schema_service, "services: {a: ", "}", plain);
        json_decref(plain);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_values_keep_their_places_through_merging),
                cmocka_unit_test(test_a_bind_knows_whether_it_was_relative),
                cmocka_unit_test(test_x_keys_are_interpolated_and_merged),
                cmocka_unit_test(test_files_from_windows_mean_the_same),
                cmocka_unit_test(test_what_is_not_text_is_refused_with_its_place),
                cmocka_unit_test(test_files_that_multiply_themselves_end_early),
                cmocka_unit_test(test_thousands_of_services_and_variables_are_read),
                cmocka_unit_test(test_other_services_are_named_as_faering_names_them),
                cmocka_unit_test(test_values_that_the_engine_would_refuse_are_refused_here),
                cmocka_unit_test(test_no_key_of_a_service_is_ignored_in_silence),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
