/*
 * Asks all remembered voters at once, and finds the best one. The search ends with the first that is all that one could
 * wish, so a voter that is off, or drops packets, costs no time.
 */
#include <errno.h>

#include "base/json.h"
#include "base/store-refusals.h"
#include "client/context/context-internal.h"
#include "net/client.h"

#define CONNECT_TIMEOUT (4 * USEC_PER_SEC)
#define ANSWER_TIMEOUT (10 * USEC_PER_SEC)

enum {
        GRACE_MSEC = 1500, /* how long a better voter may take after the first one that would do */
        HTTP_OK = 200,
        HTTP_FORBIDDEN = 403,
        HTTP_UNAVAILABLE = 503,
};

typedef enum Question { ASK_MEMBERS, ASK_LEADER, ASK_FLEET, QUESTIONS } Question;

static const struct {
        uint16_t port;
        const char *target;
} questions[QUESTIONS] = {[ASK_MEMBERS] = {CLIENT_PORT, "/v2/members"},
                          [ASK_LEADER] = {CLIENT_PORT, "/v2/members/leader"},
                          [ASK_FLEET] = {FLEET_PORT, "/fleet/v1/machines?limit=10000"}};

typedef struct Answer {
        bool is_pending;
        int r;
        unsigned status;
        json_t *json;
        TlsFailure tls;
        Error error;
} Answer;

typedef struct Voter {
        const Machine *machine;
        Answer answers[QUESTIONS];
} Voter;

typedef struct Probe {
        Context *context;
        ContextService service;
        Voter *voters;
        size_t count;
        uv_timer_t grace;
        bool is_late;
} Probe;

void findings_deinit(Findings *findings) {
        string_list_deinit(&findings->strangers);
}

static void probe_deinit(Probe *probe) {
        for (size_t i = 0; i < probe->count; i++)
                for (Question question = 0; question < QUESTIONS; question++)
                        json_decref(probe->voters[i].answers[question].json);
        free(probe->voters);
}

/* ---- judging ---- */

static size_t count_in(const Answer *answer, const char *list) {
        return answer->status == HTTP_OK ? json_array_size(json_object_get(answer->json, list)) : 0;
}

static bool has_leader(const Voter *voter) {
        return voter->answers[ASK_LEADER].status == HTTP_OK;
}

/* Every fleet that works lists at least its own machine. */
static size_t count_machines(const Voter *voter) {
        return count_in(&voter->answers[ASK_FLEET], "machines");
}

static bool would_do(const Probe *probe, const Voter *voter) {
        if (probe->service == CONTEXT_FLEET)
                return count_machines(voter) > 0 || voter->answers[ASK_FLEET].status == HTTP_UNAVAILABLE;
        return count_in(&voter->answers[ASK_MEMBERS], "members") > 0;
}

static bool is_preferred(const Probe *probe, const Voter *voter) {
        if (probe->service == CONTEXT_FLEET) /* a fleet with another key prefix than the others sees only itself */
                return count_machines(voter) > probe->context->roster.count / 2;
        return probe->service != CONTEXT_LOGIN || str_equals(voter->machine->key, probe->context->machine) ||
               !roster_find_key(&probe->context->roster, probe->context->machine);
}

/* Higher is better. */
static size_t rank(const Probe *probe, const Voter *voter) {
        const size_t step = ROSTER_MAX + 1;

        if (!would_do(probe, voter))
                return 0;
        return 1 + (has_leader(voter) ? 2 * step : 0) + (is_preferred(probe, voter) ? step : 0) +
               min_of(count_machines(voter), (size_t)ROSTER_MAX);
}

static bool is_pending(const Voter *voter) {
        for (Question question = 0; question < QUESTIONS; question++)
                if (voter->answers[question].is_pending)
                        return true;
        return false;
}

static void on_late(uv_timer_t *timer) {
        ((Probe *)timer->data)->is_late = true;
        uv_stop(timer->loop);
}

static bool is_settled(Probe *probe) {
        bool waits = false;

        for (const Voter *voter = probe->voters; voter < probe->voters + probe->count; voter++) {
                waits = waits || is_pending(voter);
                if (!would_do(probe, voter))
                        continue;
                if (!is_pending(voter) && has_leader(voter) && is_preferred(probe, voter))
                        return true;
                if (!uv_is_active((uv_handle_t *)&probe->grace))
                        (void)uv_timer_start(&probe->grace, on_late, GRACE_MSEC, 0);
        }
        return !waits || probe->is_late;
}

/* ---- asking ---- */

static void on_done(HttpCall *call, int r, const Error *error) {
        Answer *answer = http_call_userdata(call);

        *answer = (Answer){.r = r, .tls = http_call_tls_failure(call)};
        if (r < 0) {
                answer->error = *error;
                return;
        }
        answer->status = http_call_status(call);
        answer->json = json_loads(http_call_body(call).data ?: "", 0, NULL);
        TEXT_COPY(answer->error.text, json_text(json_object_get(answer->json, "error") ?: answer->json, "message"));
}

static int ask_voter(const Probe *probe, HttpClient *http, Voter *voter) {
        static const HttpCallOps ops = {.done = on_done};

        for (Question question = 0; question < (probe->service == CONTEXT_FLEET ? QUESTIONS : ASK_FLEET); question++) {
                Url url = {.scheme = URL_HTTPS, .port = questions[question].port};
                const HttpCallSpec spec = {.url = &url,
                                           .target = questions[question].target,
                                           .connect_timeout = CONNECT_TIMEOUT,
                                           .head_timeout = ANSWER_TIMEOUT,
                                           .idle_timeout = ANSWER_TIMEOUT};
                HttpCall *call;
                int r;

                TEXT_COPY(url.host, voter->machine->address);
                r = http_client_call(http, &spec, &ops, &voter->answers[question], &call);
                if (r < 0)
                        return r;
                voter->answers[question].is_pending = true;
        }
        return 0;
}

static int ask_all(Probe *probe) {
        HttpClient *http;
        uv_loop_t loop;
        int r = uv_loop_init(&loop);

        if (r < 0)
                return r;
        (void)uv_timer_init(&loop, &probe->grace);
        probe->grace.data = probe;
        http = http_client_new(&loop,
                               &(HttpClientConfig){.tls = probe->context->tls, .server_name = AUTHORITY_VOTER_HOST});
        r = http ? 0 : -ENOMEM;
        for (size_t i = 0; r >= 0 && i < probe->count; i++)
                r = ask_voter(probe, http, &probe->voters[i]);
        while (r >= 0 && !is_settled(probe))
                (void)uv_run(&loop, UV_RUN_ONCE);
        if (http)
                http_client_close(http);
        uv_close((uv_handle_t *)&probe->grace, NULL);
        (void)uv_run(&loop, UV_RUN_DEFAULT);
        (void)uv_loop_close(&loop);
        return r;
}

/* ---- what was found ---- */

static bool members_differ(const Roster *roster, const Answer *answer) {
        const json_t *member;
        size_t i;

        json_array_foreach (json_object_get(answer->json, "members"), i, member) {
                const char *text = json_string_value(json_array_get(json_object_get(member, "peerURLs"), 0));
                const Machine *known;
                Url url;

                if (!text || url_parse(text, PEER_PORT, &url, NULL) < 0)
                        return true;
                known = roster_find_address(roster, url.host);
                if (!known || known->member != strtoull(json_text(member, "id"), NULL, 16))
                        return true;
        }
        return count_in(answer, "members") != roster_count_members(roster);
}

static bool has_failed(const Voter *voter, TlsFailure failure) {
        for (Question question = 0; question < QUESTIONS; question++)
                if (voter->answers[question].tls == failure)
                        return true;
        return false;
}

/* A connection that is older than the revocation gets a refusal instead. An older store says why only in words. */
static bool says_revoked(const Voter *voter) {
        const Answer *answer = &voter->answers[ASK_MEMBERS];
        const char *refusal = json_text(answer->json, "refusal");

        if (has_failed(voter, TLS_FAILURE_OWN_REVOKED))
                return true;
        return *refusal ? str_equals(refusal, STORE_REFUSAL_REVOKED)
                        : strstr(answer->error.text, CLIENT_REVOKED_TEXT) != NULL;
}

static void explain(const Probe *probe, const Voter *voter, Buffer *reasons) {
        const Answer *answer = &voter->answers[probe->service == CONTEXT_FLEET ? ASK_FLEET : ASK_MEMBERS];

        (void)buffer_printf(reasons, "%s%s: ", buffer_length(reasons) > 0 ? "; " : "", machine_label(voter->machine));
        if (probe->context->client.read_only && answer->r == -EPROTO && has_failed(voter, TLS_FAILURE_OWN_REFUSED))
                (void)buffer_append_string(reasons, "it refuses the read-only certificate, as version 0.2.0 does");
        else if (answer->r < 0)
                (void)buffer_append_string(reasons, answer->error.text);
        else if (answer->status == HTTP_FORBIDDEN && probe->service == CONTEXT_FLEET)
                (void)buffer_append_string(reasons, "its fleet does not serve clients, as in version 0.2.0");
        else
                (void)buffer_printf(reasons, "unexpected answer with HTTP status %u", answer->status);
}

/* Sorts the voters, the best first. */
static int conclude(Probe *probe, Findings *findings) {
        _cleanup_buffer_ Buffer reasons = BUFFER_INIT;
        Context *context = probe->context;

        for (size_t i = 0; i < probe->count; i++) {
                Voter *voter = &probe->voters[i];
                const Answer *members = &voter->answers[ASK_MEMBERS];

                for (Voter *other = voter + 1; other < probe->voters + probe->count; other++)
                        if (rank(probe, other) > rank(probe, voter)) {
                                const Voter better = *other;

                                *other = *voter;
                                *voter = better;
                        }
                if (i == 0 && would_do(probe, voter)) {
                        TEXT_COPY(context->voter, voter->machine->address);
                        findings->has_leader = has_leader(voter);
                        findings->members_differ = members_differ(&context->roster, members);
                }
                findings->is_revoked = findings->is_revoked || says_revoked(voter);
                if ((has_failed(voter, TLS_FAILURE_UNKNOWN_CA) || has_failed(voter, TLS_FAILURE_OWN_EXPIRED)) &&
                    string_list_add(&findings->strangers, voter->machine->address) < 0)
                        return -ENOMEM;
                /* one that had no time to answer is still worth a try after the others */
                if ((members->status == HTTP_OK || (members->is_pending && !probe->is_late)) &&
                    string_list_add(&context->alive, voter->machine->address) < 0)
                        return -ENOMEM;
                explain(probe, voter, &reasons);
        }
        if (!*context->voter)
                (void)error_set(&context->silence, -EHOSTUNREACH, "no voter of the context \"%s\" can be used (%s)",
                                context->name, text_of(&reasons));
        return 0;
}

int context_probe(Context *context, ContextService service, Findings *ret) {
        _cleanup_(probe_deinit) Probe probe = {.context = context, .service = service};
        int r;

        *context->voter = '\0';
        string_list_deinit(&context->alive);
        probe.voters = calloc(context->roster.count + 1, sizeof(*probe.voters));
        if (!probe.voters)
                return -ENOMEM;
        roster_foreach (machine, &context->roster)
                if (machine->role == MACHINE_VOTER)
                        probe.voters[probe.count++].machine = machine;
        r = ask_all(&probe);
        return r < 0 ? r : conclude(&probe, ret);
}
