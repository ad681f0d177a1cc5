/* Decides about certificates; see plan.h. */
#include "entrance/plan.h"

#include <errno.h>

#include "base/crc32c.h"
#include "base/json.h"
#include "entrance/host.h"

enum {
        DAY = 24 * 3600,
        WARNING_SECONDS = 14 * DAY, /* before the end of an own certificate */
        /* The pause doubles with each failure. That makes five in the first hour, as many as Let's Encrypt allows. */
        PAUSE_SECONDS_MIN = 120,
        PAUSE_DOUBLINGS = 7,
        SKEW_SECONDS = 600, /* by which the clocks of machines and CAs may differ */
};

#define NEVER INT64_MAX

static int64_t time_of(const json_t *object, const char *key) {
        return json_int_up_to(object, key, (json_int_t)1 << 48);
}

static const json_t *record_of(const json_t *state, const char *host) {
        return json_object_get(json_object_get(state, "names"), host);
}

static const json_t *acme_of(const json_t *state) {
        return json_object_get(json_object_get(state, "settings"), "acme");
}

/* It was made or accepted while a clock was ahead, or this machine's clock is behind. */
static bool is_early(const json_t *certificate, int64_t now) {
        return time_of(certificate, "from") > now + SKEW_SECONDS;
}

static bool is_valid(const json_t *certificate, int64_t now) {
        return !is_early(certificate, now) && time_of(certificate, "until") > now;
}

/* After two thirds of its life. 0 if there is no certificate, or an early one. */
static int64_t renewal_of(const json_t *certificate, int64_t now) {
        if (is_early(certificate, now))
                return 0;
        return time_of(certificate, "until") - (time_of(certificate, "until") - time_of(certificate, "from")) / 3;
}

static bool is_better(const json_t *one, const json_t *other, int64_t now) {
        if (is_valid(one, now) != is_valid(other, now))
                return is_valid(one, now);
        return time_of(one, "until") > time_of(other, "until");
}

/* Of those that cover the host, the valid one that lasts longest. Without a valid one, another. */
static const json_t *find_own(const json_t *state, const char *host, int64_t now) {
        const json_t *best = NULL, *certificate, *name;
        const char *id;
        size_t i;

        json_object_foreach (json_object_get(state, "own"), id, certificate)
                json_array_foreach (json_object_get(certificate, "names"), i, name)
                        if (entrance_host_matches(json_as_text(name), host) && is_better(certificate, best, now))
                                best = certificate;
        return best;
}

/* An early one still comes before the local CA, which few visitors trust: it may be this machine's clock that is wrong. */
EntranceChoice entrance_choose(const json_t *state, const char *host, int64_t now) {
        const json_t *own = find_own(state, host, now), *acme = json_object_get(record_of(state, host), "acme");
        const json_t *local = json_object_get(record_of(state, host), "local");

        if (is_valid(own, now) || (time_of(own, "until") > now && !is_valid(acme, now)))
                return (EntranceChoice){"own", own};
        if (time_of(acme, "until") > now)
                return (EntranceChoice){"acme", acme};
        return (EntranceChoice){local ? "local" : "none", local};
}

/* ---- orders ---- */

static bool is_wanted(const json_t *state, const char *host, int64_t now) {
        const char *server = json_text(acme_of(state), "server");

        if (!*server || str_equals(server, ENTRANCE_ACME_NONE) || is_valid(find_own(state, host, now), now))
                return false;
        return !strstr(server, ".letsencrypt.org/") || entrance_host_is_public(host);
}

/* CAs issue wildcards only after a challenge by DNS. */
static bool is_ordered(const json_t *state, const char *host, int64_t now) {
        return is_wanted(state, host, now) && !entrance_host_is_wildcard(host);
}

/* A failure counts only while the setting is the same. */
static json_int_t mark_of(const json_t *acme) {
        _cleanup_free_ char *text = json_dumps(acme, JSON_COMPACT | JSON_SORT_KEYS);

        return text ? crc32c(0, text, strlen(text)) : 0;
}

static const json_t *find_failure(const json_t *record, const json_t *acme) {
        const json_t *failure = json_object_get(record, "failure");

        return failure && json_int(failure, "setting") == mark_of(acme) ? failure : NULL;
}

static int64_t pause_after(unsigned failures) {
        return (int64_t)PAUSE_SECONDS_MIN << min_of(max_of(failures, 1U) - 1, (unsigned)PAUSE_DOUBLINGS);
}

/* A pause that has not even begun was set by a clock that was ahead. */
static int64_t retry_of(const json_t *failure, int64_t now) {
        const int64_t retry = time_of(failure, "retry");

        return retry - pause_after(json_count(failure, "count")) > now + SKEW_SECONDS ? 0 : retry;
}

static int64_t order_time(const json_t *state, const char *host, int64_t now) {
        const json_t *record = record_of(state, host), *certificate = json_object_get(record, "acme");
        const json_t *failure = find_failure(record, acme_of(state));

        if (!is_ordered(state, host, now))
                return NEVER;
        if (json_object_get(record, "renew")) /* a person waits for it, so it comes before all others */
                return -1;
        if (failure)
                return retry_of(failure, now);
        if (!str_equals(json_text(certificate, "server"), json_text(acme_of(state), "server")))
                return 0;
        return renewal_of(certificate, now);
}

int entrance_note_success(json_t *record, const json_t *acme, const json_t *certificate) {
        (void)json_object_del(record, "renew");
        (void)json_object_del(record, "failure");
        if (json_object_set_new(record, "acme", json_deep_copy(certificate)) < 0 ||
            json_object_set_new(json_object_get(record, "acme"), "server", json_string(json_text(acme, "server"))) < 0)
                return -ENOMEM;
        return 0;
}

int entrance_note_failure(json_t *record, const json_t *acme, const char *problem, int64_t now) {
        const unsigned before = json_count(find_failure(record, acme), "count");
        const json_int_t retry = now + pause_after(before + 1);
        json_t *failure = json_pack("{sI,sI,sI,ss}", "setting", mark_of(acme), "count", (json_int_t)before + 1, "retry",
                                    retry, "problem", problem);

        (void)json_object_del(record, "renew");
        return json_object_set_new(record, "failure", failure) < 0 ? -ENOMEM : 0;
}

int entrance_note_renewal(json_t *record, const json_t *state, const char *host, int64_t now) {
        if (!is_ordered(state, host, now))
                return -ENOENT;
        return json_object_set_new(record, "renew", json_true()) < 0 ? -ENOMEM : 0;
}

/* ---- the plan ---- */

void entrance_plan_deinit(EntrancePlan *plan) {
        string_list_deinit(&plan->sign);
        string_list_deinit(&plan->drop);
        free(plan->order);
}

/* Whether the time has come. If not, the plan is made again then. */
static bool is_due(EntrancePlan *plan, int64_t when, int64_t now) {
        if (when > now)
                plan->next = min_of(plan->next, when);
        return when <= now;
}

/* An object with a member for each host. A TCP port has no certificate. */
static json_t *list_hosts(const json_t *routes) {
        json_auto_t *hosts = json_object();
        const json_t *route;
        size_t i;

        json_array_foreach (routes, i, route)
                if (entrance_host_port(json_text(route, "host")) == 0 &&
                    json_object_set_new(hosts, json_text(route, "host"), json_null()) < 0)
                        return NULL;
        return json_incref(hosts);
}

int entrance_plan(const json_t *state, const json_t *routes, int64_t now, EntrancePlan *plan) {
        json_auto_t *hosts = list_hosts(routes);
        const char *host, *first = NULL;
        int64_t earliest = NEVER;
        const json_t *authority = json_object_get(state, "authority"), *record;

        plan->next = NEVER;
        plan->redates = json_object_get(authority, "ca") && (!is_valid(json_object_get(authority, "ca"), now) ||
                                                             !is_valid(json_object_get(authority, "fallback"), now));
        json_object_foreach (hosts, host, record) {
                const int64_t order = order_time(state, host, now);

                if (is_due(plan, renewal_of(json_object_get(record_of(state, host), "local"), now), now) &&
                    string_list_add(&plan->sign, host) < 0)
                        return -ENOMEM;
                (void)is_due(plan, time_of(entrance_choose(state, host, now).certificate, "until"), now);
                (void)is_due(plan, time_of(find_own(state, host, now), "from") - SKEW_SECONDS, now);
                if (is_due(plan, order, now) && order < earliest) {
                        earliest = order;
                        first = host;
                }
        }
        /* A name that is published again must not cost another order: CAs limit those. */
        json_object_foreach (json_object_get(state, "names"), host, record)
                if (!json_object_get(hosts, host) &&
                    is_due(plan, time_of(json_object_get(record, "acme"), "until"), now) &&
                    is_due(plan, retry_of(json_object_get(record, "failure"), now), now) &&
                    string_list_add(&plan->drop, host) < 0)
                        return -ENOMEM;
        plan->order = first ? strdup(first) : NULL;
        return !hosts || (first && !plan->order) ? -ENOMEM : 0;
}

/* ---- the summary ---- */

/* The leader mends this within moments, unless it cannot sign, or has another time. */
static bool awaits_signing(const json_t *state, EntranceChoice choice, int64_t now) {
        const json_t *ca = json_object_get(json_object_get(state, "authority"), "ca");

        return str_equals(choice.source, "local") && (!is_valid(choice.certificate, now) || (ca && !is_valid(ca, now)));
}

/* NULL: its dates are fine. */
static const char *judge_dates(const json_t *state, EntranceChoice choice, const json_t *own, int64_t now) {
        if (is_early(choice.certificate, now))
                return "its certificate is not valid yet";
        if (awaits_signing(state, choice, now))
                return "the local CA or its certificate is not valid at this time";
        if (!own || str_equals(choice.source, "acme") || time_of(own, "until") >= now + WARNING_SECONDS)
                return NULL;
        return time_of(own, "until") > now ? "its own certificate expires within 14 days"
                                           : "its own certificate has expired";
}

static json_t *summarize_host(const json_t *state, const char *host, int64_t now) {
        const EntranceChoice choice = entrance_choose(state, host, now);
        const json_t *record = record_of(state, host), *own = find_own(state, host, now);
        const int64_t when = order_time(state, host, now);
        const json_t *failure =
                when == NEVER || json_object_get(record, "renew") ? NULL : find_failure(record, acme_of(state));
        const char *problem = failure ? json_text(failure, "problem") : judge_dates(state, choice, own, now);
        const char *order = when <= now ? "due" : NULL;
        const bool needs_dns = when == NEVER && is_wanted(state, host, now) && !problem;

        if (needs_dns)
                problem = "a CA issues a wildcard only by DNS; see \"faering entrance dns\"";
        return json_pack("{ss,sO*,sO*,ss*,ss*,sO*,sO*,so*,so*}", "source", choice.source, "issuer",
                         json_object_get(choice.certificate, "issuer"), "expires",
                         json_object_get(choice.certificate, "until"), "order", failure ? "failed" : order, "problem",
                         problem, "retry", json_object_get(failure, "retry"), "begins",
                         is_early(choice.certificate, now) ? json_object_get(choice.certificate, "from") : NULL,
                         "unsigned", awaits_signing(state, choice, now) ? json_true() : NULL, "needsDNS",
                         needs_dns ? json_true() : NULL);
}

json_t *entrance_summarize(const json_t *state, const json_t *routes, int64_t now) {
        json_auto_t *hosts = list_hosts(routes), *own = json_object();
        json_auto_t *settings = json_deep_copy(json_object_get(state, "settings")) ?: json_object();
        const char *name, *user;
        json_t *value, *hash;

        json_object_foreach (hosts, name, value)
                if (json_object_set_new(hosts, name, summarize_host(state, name, now)) < 0)
                        return NULL;
        json_object_foreach (json_object_get(state, "own"), name, value)
                if (json_object_set_new(own, name,
                                        json_pack("{sO,sO,sO}", "names", json_object_get(value, "names"), "issuer",
                                                  json_object_get(value, "issuer"), "expires",
                                                  json_object_get(value, "until"))) < 0)
                        return NULL;
        json_object_foreach (json_object_get(settings, "limits"), name, value)
                json_object_foreach (json_object_get(value, "users"), user, hash)
                        (void)json_object_set_new(json_object_get(value, "users"), user, json_true());
        (void)json_object_del(settings, "format");
        return json_pack("{sO,sO,sO,sO,sO*}", "settings", settings, "routes", routes, "certificates", hosts, "own", own,
                         "localCA",
                         json_object_get(json_object_get(json_object_get(state, "authority"), "ca"), "chain"));
}
