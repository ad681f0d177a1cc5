/*
 * Visits the names of a project's own proxy through each entrance, and warns of answers that no visitor can use.
 *
 * Such a proxy runs and looks healthy even if its settings do not fit the way in which it is published. Other services get
 * no request, since their users would see it in logs and counters.
 */
#include <errno.h>

#include "app/draft/publish.h"
#include "base/json.h"
#include "base/text.h"
#include "cli/app/change.h"
#include "client/fleet/names.h"

enum { ANSWER_SEC = 3, SETTLE_SEC = 5, PAUSE_MSEC = 500, HTTPS_PORT = 443 };

typedef enum VisitResult {
        VISIT_FINE, /* also if the entrance was not reached, which the trial of its ports reports */
        VISIT_NO_TLS,
        VISIT_LOOP,
        VISIT_ERROR,
} VisitResult;

typedef struct Visit {
        const Service *service;
        const char *name;      /* HOST or HOST/PATH */
        const json_t *machine; /* of the entrance */
        HttpClient *http;      /* its own, for the name in the handshake. NULL between two attempts */
        HttpCall *call;        /* NULL: it is over */
        VisitResult result;
        unsigned status;
} Visit;

typedef struct Visits {
        Visit *items;
        size_t count;
        TlsContext *tls;
} Visits;

static void visits_deinit(Visits *visits) {
        free(visits->items);
        tls_context_free(visits->tls);
}

static bool has_passthrough(const Service *service, const char *name) {
        return app_publish_passes_through(pairs_get(&service->publish_options, name));
}

static bool is_of_a_proxy(const Service *service, const char *name) {
        if (app_publish_is_tcp(name) || name[0] == '*')
                return false;
        return has_passthrough(service, name) || string_list_contains(&service->replaced, "443");
}

/* ---- one visit ---- */

static const char *path_of(const char *name) {
        return strchr(name, '/') ?: "/";
}

/* A redirect that sets a cookie may get another answer the next time. */
static bool leads_to_itself(const Visit *visit, const HttpCall *call) {
        _cleanup_free_ char *url = str_printf("https://%s%s", visit->name, strchr(visit->name, '/') ? "" : "/");

        return url && visit->status / 100 == 3 && !http_call_header(call, "Set-Cookie").data &&
               slice_equals(http_call_header(call, "Location"), slice_from(url));
}

/* A service that asks for a client's certificate is meant to refuse this visit. */
static bool has_failed_handshake(const HttpCall *call, int r) {
        if (http_call_may_have_arrived(call) || http_call_tls_failure(call) != TLS_FAILURE_OTHER)
                return false;
        return r == -EPROTO || r == -EBADMSG || r == -ECONNRESET || r == -EPIPE;
}

static VisitResult judge(const Visit *visit, const HttpCall *call, int r) {
        if (has_passthrough(visit->service, visit->name) && has_failed_handshake(call, r))
                return VISIT_NO_TLS;
        if (r < 0)
                return VISIT_FINE;
        if (leads_to_itself(visit, call))
                return VISIT_LOOP;
        return visit->status == 400 || (visit->status >= 502 && visit->status <= 504) ? VISIT_ERROR : VISIT_FINE;
}

static void on_done(HttpCall *call, int r, _unused_ const Error *error) {
        Visit *visit = http_call_userdata(call);

        visit->call = NULL;
        visit->status = http_call_status(call);
        visit->result = judge(visit, call, r);
}

static int begin_visit(Visit *visit, uv_loop_t *loop, TlsContext *tls, const char *host) {
        static const HttpCallOps ops = {.done = on_done};
        Url entrance = {.scheme = URL_HTTPS, .port = HTTPS_PORT};
        const HttpCallSpec spec = {.url = &entrance,
                                   .host = host,
                                   .method = "HEAD",
                                   .target = path_of(visit->name),
                                   .headers = "User-Agent: faering-deploy\r\n",
                                   .connect_timeout = ANSWER_SEC * USEC_PER_SEC,
                                   .head_timeout = ANSWER_SEC * USEC_PER_SEC};

        TEXT_COPY(entrance.host, json_text(visit->machine, "address"));
        visit->http = http_client_new(loop, &(HttpClientConfig){.tls = tls, .server_name = host});
        if (!visit->http)
                return -ENOMEM;
        return http_client_call(visit->http, &spec, &ops, visit, &visit->call);
}

static void end_visit(Visit *visit, uv_loop_t *loop) {
        while (visit->call)
                (void)uv_run(loop, UV_RUN_ONCE);
        if (visit->http)
                http_client_close(visit->http);
        visit->http = NULL;
}

/* ---- all of them ---- */

static int add_visits(Visits *visits, const Service *service, const char *name, const json_t *entrance) {
        const json_t *machine;
        size_t i;

        json_array_foreach (json_object_get(entrance, "machines"), i, machine) {
                Visit *items;

                if (!str_equals(json_text(machine, "state"), "serving"))
                        continue;
                items = reallocarray(visits->items, visits->count + 1, sizeof(*items));
                if (!items)
                        return -ENOMEM;
                visits->items = items;
                items[visits->count++] = (Visit){.service = service, .name = name, .machine = machine};
        }
        return 0;
}

static int plan_visits(const App *app, const json_t *entrance, Visits *visits) {
        version_foreach (app->state.current, service)
                for (size_t i = 0; i < service->publish.keys.length; i++) {
                        const char *name = service->publish.keys.items[i];

                        if (is_of_a_proxy(service, name) && app_replicas(app, service) > 0 &&
                            add_visits(visits, service, name, entrance) < 0)
                                return -ENOMEM;
                }
        return 0;
}

/* Makes all visits at once. Afterwards only those remain that have failed. */
static int make_visits(Visits *visits, uv_loop_t *loop) {
        _cleanup_string_list_ StringList hosts = {0};
        size_t failed = 0;
        int r = 0;

        for (size_t i = 0; i < visits->count && r >= 0; i++) {
                const char *name = visits->items[i].name;

                r = string_list_take(&hosts, strndup(name, strcspn(name, "/")));
                if (r >= 0)
                        r = begin_visit(&visits->items[i], loop, visits->tls, hosts.items[i]);
        }
        for (size_t i = 0; i < visits->count; i++)
                end_visit(&visits->items[i], loop);
        for (size_t i = 0; i < visits->count; i++)
                if (visits->items[i].result != VISIT_FINE)
                        visits->items[failed++] = visits->items[i];
        visits->count = failed;
        return r;
}

/* An entrance may still have its earlier routes, and a proxy needs a moment for its certificates. */
static int visit_until_settled(App *app, Visits *visits, Error *error) {
        const Usec end = clock_monotonic() + SETTLE_SEC * USEC_PER_SEC;
        int r = tls_context_new(&(TlsSettings){.trust_any_server = true}, &visits->tls, error);

        while (r >= 0) {
                r = make_visits(visits, &app->fleet->loop);
                if (r < 0)
                        return error_set_errno(error, r, "cannot send a request");
                if (visits->count == 0 || clock_monotonic() >= end)
                        return 0;
                uv_sleep(PAUSE_MSEC);
        }
        return r;
}

static void warn_of_visit(const App *app, const Visit *visit) {
        const char *name = visit->name, *service = visit->service->name;
        const MachineLabel machine = fleet_machine_label(json_text(visit->machine, "id"));

        switch (visit->result) {
        case VISIT_NO_TLS:
                ui_complain(
                        app->ui,
                        "warning: https://%s does not work at %s, since the TLS handshake with %s fails. It may still "
                        "be ordering its certificate. Otherwise it does not serve that name by TLS, or only one side "
                        "has the PROXY protocol. \"faering app logs %s %s\" may say why",
                        name, machine.text, service, app->name, service);
                return;
        case VISIT_LOOP:
                ui_complain(app->ui,
                            "warning: https://%s does not work at %s, since %s redirects each visitor to that same "
                            "URL. If it has its own certificates, publish its port for TLS with the word passthrough",
                            name, machine.text, service);
                return;
        case VISIT_ERROR:
                ui_complain(app->ui,
                            "warning: https://%s answers with the status %u at %s. \"faering app logs %s\" may say why",
                            name, visit->status, machine.text, app->name);
                return;
        case VISIT_FINE:
                return;
        }
}

void app_warn_of_own_proxies(App *app, const json_t *entrance) {
        _cleanup_(visits_deinit) Visits visits = {0};
        Error error = {"out of memory"};

        /* Through ssh the machines' addresses may mean other hosts. With the PROXY protocol, the entrance may expect it of us. */
        if ((!fleet_client_is_local(app->fleet) && !app->fleet->has_context) ||
            json_flag(json_object_get(entrance, "settings"), "proxyProtocol"))
                return;
        if (plan_visits(app, entrance, &visits) < 0 ||
            (visits.count > 0 && visit_until_settled(app, &visits, &error) < 0)) {
                ui_complain(app->ui, "warning: it is not known whether the proxy of %s works: %s", app->name,
                            error.text);
                return;
        }
        for (size_t i = 0; i < visits.count; i++)
                if (i == 0 || visits.items[i].name != visits.items[i - 1].name)
                        warn_of_visit(app, &visits.items[i]);
}
