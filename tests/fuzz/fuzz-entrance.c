/* The input is read as the output of dehydrated, as HAProxy's answers, and as an object with a "state", "routes", a "patch" of the
 * settings, and HAProxy's "servers". */
#include <assert.h>

#include "base/json.h"
#include "base/text.h"
#include "fleet/entrance/rules/acme-failure.h"
#include "fleet/entrance/rules/haproxy.h"
#include "fleet/entrance/rules/open-requests.h"
#include "fleet/entrance/rules/plan.h"
#include "fleet/entrance/rules/settings.h"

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

static void check_uses(const char *answer) {
        _cleanup_string_list_ StringList workers = {0};
        _cleanup_free_ char *stats = str_printf("# pxname,\n%s", answer);
        json_auto_t *uses = json_object();
        const char *endpoint;
        const json_t *count;

        (void)haproxy_list_old_workers(answer, &workers);
        assert(haproxy_count_uses(stats, true, uses) == 0);
        haproxy_discount_tunnels(answer, uses);
        json_object_foreach (uses, endpoint, count)
                assert(json_integer_value(count) >= 0);
        (void)haproxy_is_in_use(uses, answer);
}

/* A rule for a name below a wildcard has a condition of six words, and the wildcard's own one of one word. */
static size_t count_blanks(Slice line) {
        size_t blanks = 0;

        for (size_t i = 0; i < line.length; i++) {
                assert(line.data[i] >= ' ' && line.data[i] <= '~' && line.data[i] != '#');
                blanks += line.data[i] == ' ';
        }
        if (memmem(line.data, line.length, " if { var(txn.host) ", strlen(" if { var(txn.host) ")))
                return blanks - 6;
        return blanks - (memmem(line.data, line.length, " if !has-", strlen(" if !has-")) != NULL);
}

/* `start` may be NULL. */
static bool is_within(Slice line, const char *start, const char *end) {
        return start && line.data > start && line.data < strstr(start, end);
}

/* Users' texts appear only after the frontend. Each line there has a known beginning, and its number of words. */
static void check_backends(const char *text) {
        static const struct {
                const char *start;
                size_t blanks;
        } forms[] = {{"backend ", 1},
                     {"userlist ", 1},
                     {"listen ", 1},
                     {"  user ", 5},
                     {"  acl admitted-", 7},
                     {"  acl has-", 7},
                     {"  http-request return", 18},
                     {"  http-request return", 19},
                     {"  http-request return", 30},
                     {"  tcp-request content reject", 4},
                     {"  tcp-request content set-var", 5},
                     {"  http-request track-sc2", 12},
                     {"  http-request set-var", 8},
                     {"  http-request sc-inc-gpc0", 9},
                     {"  http-request auth", 11},
                     {"  http-request del-header", 6},
                     {"  http-request redirect", 7},
                     {"  http-request replace-path", 5},
                     {"  http-request add-header", 5},
                     {"  http-after-response set-var", 10},
                     {"  http-after-response add-header", 11},
                     {"  bind ", 3},
                     {"  tcp-request connection", 11},
                     {"  tcp-request session", 6},
                     {"  tcp-request inspect-delay", 4},
                     {"  tcp-request content set-var(txn.route)", 5},
                     {"  tcp-request content lua.await", 15},
                     {".if ", 1},
                     {".endif", 0},
                     {"  log ring", 6},
                     {"  log unix", 8},
                     {"  log-format ", 12},
                     {"  option ", 3},
                     {"  server ", 4},
                     {"  server ", 15},
                     {"  server ", 5},
                     {"  server ", 16},
                     {"  server ", 6},
                     {"  server ", 17},
                     {"  server ", 11},
                     {"  server ", 22}};
        const char *defaults = strstr(text, "\ndefaults ports\n"), *tls = strstr(text, "\nfrontend tls\n");
        Slice rest = slice_from(strchr(strstr(text, "  use_backend %"), '\n')), line;

        while (slice_split(&rest, '\n', &line)) {
                const size_t blanks = count_blanks(line);
                bool is_known = line.length == 0 || is_within(line, defaults, "\n\n") ||
                                is_within(line, tls, "\nbackend closed\n");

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
        check_uses(text);
        (void)haproxy_steer(routes, json_text(input, "servers"), &commands, NULL);
        (void)haproxy_list_lingering(text, &commands);
        (void)entrance_settings_patch(json_object_get(state, "settings"), json_object_get(input, "patch"), NULL);
        assert(entrance_plan(state, routes, NOW, &plan) == 0 && plan.next > NOW);
        json_decref(entrance_summarize(state, routes, NOW));
        if (haproxy_configure(&site, &files, NULL) >= 0)
                check_backends(json_text(files, HAPROXY_MAIN_FILE));
        return 0;
}
