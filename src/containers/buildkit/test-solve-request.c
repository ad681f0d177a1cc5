#include "containers/buildkit/solve-request.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>
#include <errno.h>

/* A request of the frontend, with names and values in turn. */
static int read_options(const char *const *attributes, size_t n, SolveRequest *request, SolveOptions *options,
                        Error *error) {
        _cleanup_buffer_ Buffer message = BUFFER_INIT;

        proto_add_text(&message, 2, "dockerfile.v0");
        for (size_t i = 0; i < n; i += 2)
                proto_add_pair(&message, 3, attributes[i], attributes[i + 1]);
        assert_int_equal(solve_request_read(buffer_slice(&message), true, request), 0);
        return solve_options_read(request, options, error);
}

static void test_attributes_reach_the_builder(void **state) {
        static const char *const attributes[] = {"filename",
                                                 "Other",
                                                 "build-arg:A",
                                                 "b=c",
                                                 "build-arg:BUILDKIT_X",
                                                 "1",
                                                 "label:l",
                                                 "v",
                                                 "no-cache",
                                                 "",
                                                 "image-resolve-mode",
                                                 "pull",
                                                 "add-hosts",
                                                 "a=1.2.3.4",
                                                 "ulimit",
                                                 "nofile=5:6",
                                                 "shm-size",
                                                 "4096",
                                                 "platform",
                                                 "linux/arm",
                                                 "context:base",
                                                 "docker-image://bb:1",
                                                 "force-network-mode",
                                                 "none"};
        SolveRequest request = {0};
        SolveOptions options = {0};
        Error error = ERROR_NONE;
        char *host;

        (void)state;
        assert_int_equal(read_options(attributes, ARRAY_SIZE(attributes), &request, &options, &error), 0);
        assert_string_equal(options.filename, "Other");
        assert_int_equal(options.arguments.length, 2);
        assert_string_equal(options.arguments.items[0], "A=b=c");
        assert_string_equal(options.labels.items[0], "l=v");
        assert_string_equal(attribute_find(&options.contexts, "base"), "docker-image://bb:1");
        assert_true(options.no_cache && options.pull && !options.own_dockerfile && !options.url);
        assert_string_equal(options.platform, "linux/arm");
        host = json_dumps(options.host_config, JSON_COMPACT | JSON_SORT_KEYS);
        assert_string_equal(host, "{\"ExtraHosts\":[\"a:1.2.3.4\"],\"NetworkMode\":\"none\",\"ShmSize\":4096,"
                                  "\"Ulimits\":[{\"Hard\":6,\"Name\":\"nofile\",\"Soft\":5}]}");
        free(host);
        solve_options_deinit(&options);
        solve_request_deinit(&request);
}

static void test_what_the_builder_does_not_do_is_refused_by_name(void **state) {
        static const char *const cases[][3] = {
                {"attest:sbom", "x", "--sbom"},
                {"requestid", "frontend.outline", "--call"},
                {"platform", "linux/amd64,linux/arm64", "several platforms"},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                SolveRequest request = {0};
                SolveOptions options = {0};
                Error error = ERROR_NONE;

                assert_int_equal(read_options(cases[i], 2, &request, &options, &error), -EOPNOTSUPP);
                assert_true(strstr(error.text, cases[i][2]) && strstr(error.text, "docker-container"));
                solve_options_deinit(&options);
                solve_request_deinit(&request);
        }
}

static void test_exporters_of_old_and_new_clients(void **state) {
        _cleanup_buffer_ Buffer message = BUFFER_INIT, exporter = BUFFER_INIT;

        (void)state;
        proto_add_text(&message, 1, "ref");
        proto_add_text(&message, 3, "moby");
        proto_add_pair(&message, 4, "name", "a,b");
        for (int i = 0; i < 2; i++) {
                _cleanup_solve_request_ SolveRequest request = {0};

                assert_int_equal(solve_request_read(buffer_slice(&message), false, &request), 0);
                assert_int_equal(request.exporters.length, 1);
                assert_string_equal(request.exporters.items[0], i ? "local" : "moby");
                assert_string_equal(attribute_find(&request.exporter_attributes, "name"), i ? "c" : "a,b");
                proto_add_text(&exporter, 1, "local");
                proto_add_pair(&exporter, 2, "name", "c");
                proto_add_bytes(&message, 13, buffer_slice(&exporter));
        }
}

static void test_other_definitions_are_refused(void **state) {
        _cleanup_buffer_ Buffer message = BUFFER_INIT;
        _cleanup_solve_request_ SolveRequest request = {0};
        SolveOptions options = {0};
        Error error = ERROR_NONE;

        (void)state;
        proto_add_text(&message, 2, "gateway.v0");
        assert_int_equal(solve_request_read(buffer_slice(&message), true, &request), 0);
        assert_int_equal(solve_options_read(&request, &options, &error), -EOPNOTSUPP);
        assert_non_null(strstr(error.text, "gateway.v0"));
        solve_options_deinit(&options);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_attributes_reach_the_builder),
                cmocka_unit_test(test_what_the_builder_does_not_do_is_refused_by_name),
                cmocka_unit_test(test_exporters_of_old_and_new_clients),
                cmocka_unit_test(test_other_definitions_are_refused),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
