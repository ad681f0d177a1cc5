/* The input is read as the output of dehydrated, and as an object with a "state", "routes", a "patch" of the
 * settings, and HAProxy's "servers". */
#include <assert.h>

#include "base/json.h"
#include "base/text.h"
#include "entrance/acme-failure.h"
#include "entrance/haproxy.h"
#include "entrance/plan.h"
#include "entrance/settings.h"

enum { NOW = 1800000000 };

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static void check_failure(const char *output) {
        _cleanup_string_list_ StringList addresses = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        assert(string_list_add(&addresses, "192.0.2.1") == 0);
        acme_explain_failure(output, &addresses, &text);
        for (const char *at = text_of(&text); *at; at++)
                assert(*at >= ' ' && *at <= '~');
}

/* Users' texts appear only after the frontend. Each line there has a known keyword, and its number of words. */
static void check_backends(const char *text) {
        static const struct {
                const char *start;
                size_t blanks;
        } forms[] = {{"backend ", 1},
                     {"userlist ", 1},
                     {"  user ", 5},
                     {"  server ", 4},
                     {"  acl admitted ", 7},
                     {"  http-request auth ", 9},
                     {"  http-request del-header ", 4},
                     {"  http-request return ", 18},
                     {"  default-server ", 13}};
        Slice rest = slice_from(strchr(strstr(text, "  use_backend "), '\n')), line;

        while (slice_split(&rest, '\n', &line)) {
                bool is_known = line.length == 0;
                size_t blanks = 0;

                for (size_t i = 0; i < line.length; i++) {
                        assert(line.data[i] >= ' ' && line.data[i] <= '~' && line.data[i] != '#');
                        blanks += line.data[i] == ' ';
                }
                for (size_t i = 0; i < ARRAY_SIZE(forms); i++)
                        is_known |= str_starts_with(line.data, forms[i].start) && blanks == forms[i].blanks;
                assert(is_known);
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_free_ char *text = slice_dup((Slice){(const char *)bytes, length});
        json_auto_t *input = json_loads(text, 0, NULL), *files = NULL;
        json_t *state = json_object_get(input, "state"), *routes = json_object_get(input, "routes");
        const HaproxySite site = {
                .state = state, .routes = routes, .now = NOW, .home = "/h", .folder = "/f", .mark = "m"};
        _cleanup_(entrance_plan_deinit) EntrancePlan plan = {0};
        _cleanup_string_list_ StringList commands = {0};

        check_failure(text);
        (void)haproxy_steer(routes, json_text(input, "servers"), &commands, NULL);
        (void)entrance_settings_patch(json_object_get(state, "settings"), json_object_get(input, "patch"), NULL);
        assert(entrance_plan(state, routes, NOW, &plan) == 0 && plan.next > NOW);
        json_decref(entrance_summarize(state, routes, NOW));
        if (haproxy_configure(&site, &files, NULL) >= 0)
                check_backends(json_text(files, HAPROXY_MAIN_FILE));
        return 0;
}
