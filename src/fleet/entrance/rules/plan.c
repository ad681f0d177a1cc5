/* Decides about certificates; see plan.h. */
#include "fleet/entrance/rules/plan.h"

#include <errno.h>

#include "base/crc32c.h"
#include "base/json.h"
#include "base/time-text.h"
#include "fleet/entrance/rules/domain.h"

enum {
        DAY = 24 * 3600,
        WARNING_SECONDS = 14 * DAY, /* before the end of an own certificate */
        /* The pause doubles with each failure. That makes five in the first hour, as many as Let's Encrypt allows. */
        PAUSE_SECONDS_MIN = 120,
        PAUSE_DOUBLINGS = 7,
        SKEW_SECONDS = 600, /* by which the clocks of machines and CAs may differ */
        /* The longest waits that a CA can ask for. Let's Encrypt counts the certificates of a name by the week. */
        NAME_WAIT_SECONDS_MAX = 7 * DAY,
        SERVER_WAIT_SECONDS_MAX = DAY,
};

#define NEVER INT64_MAX
#define TIME_FORM "%F %T UTC"
#define NEEDS_DNS "a CA issues a wildcard only by DNS; see \"faering entrance dns\""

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

static bool covers(const json_t *certificate, const char *host) {
        const json_t *names = json_object_get(certificate, "names");

        for (size_t i = 0; i < json_array_size(names); i++)
                if (entrance_host_matches(json_item(names, i), host))
                        return true;
        return false;
}

/* Of those that cover the host, the valid one that lasts longest. Without a valid one, another. */
static const json_t *find_own(const json_t *state, const char *host, int64_t now) {
        const json_t *best = NULL, *certificate;
        const char *id;

        json_object_foreach (json_object_get(state, "own"), id, certificate)
                if (covers(certificate, host) && is_better(certificate, best, now))
                        best = certificate;
        return best;
}

/* Browsers trust Let's Encrypt, even if this cluster's list of roots is too old to know its newest one. */
static bool is_trusted(const json_t *certificate) {
        return json_flag(certificate, "trusted") || str_equals(json_text(certificate, "server"), ENTRANCE_ACME_DEFAULT);
}

/* Trust counts most. `is_current`: it is of the record that today's orders for the host renew. */
static unsigned rank_of(const json_t *certificate, bool is_current, int64_t now) {
        const bool is_welcome = is_trusted(certificate) || json_flag(certificate, "forced");

        return 1U + (is_welcome ? 4U : 0U) + (is_valid(certificate, now) ? 2U : 0U) + (is_current ? 1U : 0U);
}

/* A certificate by DNS lies in the record of a wildcard. It stays in use after its domain was removed, and vice versa. */
static const json_t *find_ordered(const json_t *state, const char *host, int64_t now) {
        static const char *const members[] = {"acme", "held"};
        const json_t *current = record_of(state, entrance_domain_subject(state, host).name), *best = NULL;
        EntranceSubject places[3];
        unsigned best_rank = 0;

        (void)snprintf(places[0].name, sizeof(places[0].name), "%s", host);
        (void)snprintf(places[1].name, sizeof(places[1].name), "*%s", strchrnul(host, '.'));
        (void)snprintf(places[2].name, sizeof(places[2].name), "*.%s", host);
        for (size_t i = 0; i < ARRAY_SIZE(places); i++)
                for (size_t k = 0; k < ARRAY_SIZE(members); k++) {
                        const json_t *record = record_of(state, places[i].name),
                                     *one = json_object_get(record, members[k]);
                        const unsigned rank = rank_of(one, record == current, now);

                        if (time_of(one, "until") > now && (i == 0 || covers(one, host)) && rank > best_rank) {
                                best = one;
                                best_rank = rank;
                        }
                }
        return best;
}

/* An early one still comes before the local CA, which few visitors trust: it may be this machine's clock that is wrong. */
EntranceChoice entrance_choose(const json_t *state, const char *host, int64_t now) {
        const json_t *own = find_own(state, host, now), *acme = find_ordered(state, host, now);
        const json_t *local = json_object_get(record_of(state, host), "local");

        if (is_valid(own, now) || (time_of(own, "until") > now && !is_valid(acme, now)))
                return (EntranceChoice){"own", own};
        if (acme)
                return (EntranceChoice){"acme", acme};
        return (EntranceChoice){local ? "local" : "none", local};
}

static bool displaces(const json_t *state, const json_t *certificate, const char *host, int64_t now) {
        return covers(certificate, host) && is_trusted(entrance_choose(state, host, now).certificate);
}

const char *entrance_find_displaced(const json_t *state, const json_t *certificate, int64_t now) {
        const json_t *names = json_object_get(certificate, "names"), *record;
        const char *host;

        if (is_trusted(certificate))
                return NULL;
        for (size_t i = 0; i < json_array_size(names); i++)
                if (displaces(state, certificate, json_item(names, i), now))
                        return json_item(names, i);
        json_object_foreach (json_object_get(state, "names"), host, record)
                if (displaces(state, certificate, host, now))
                        return host;
        return NULL;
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
        return is_wanted(state, host, now) && (!entrance_host_is_wildcard(host) || entrance_domain_find(state, host));
}

/* The setting of the host's domain. NULL if it is ordered by HTTP. */
static const json_t *dns_of(const json_t *state, const char *host) {
        return json_object_get(json_object_get(state, "domains"), entrance_domain_find(state, host));
}

/* A failure counts only while the settings are the same. */
static json_int_t mark_of(const json_t *acme, const json_t *dns) {
        _cleanup_free_ char *text = json_dumps(acme, JSON_COMPACT | JSON_SORT_KEYS);

        return text ? crc32c((uint32_t)json_int(dns, "id"), text, strlen(text)) : 0;
}

static const json_t *find_failure(const json_t *record, const json_t *acme, const json_t *dns) {
        const json_t *failure = json_object_get(record, "failure");

        return failure && json_int(failure, "setting") == mark_of(acme, dns) ? failure : NULL;
}

static bool has_server(const json_t *object, const json_t *acme) {
        return object && str_equals(json_text(object, "server"), json_text(acme, "server"));
}

/* What the chosen server has issued last, or NULL. */
static const json_t *find_issued(const json_t *record, const json_t *acme) {
        const json_t *held = json_object_get(record, "held"), *used = json_object_get(record, "acme");

        if (has_server(held, acme))
                return held;
        return has_server(used, acme) ? used : NULL;
}

/* The time in that member of the record's wait, if the chosen server has asked for it and it is not over. Else 0. */
static int64_t wait_of(const json_t *state, const json_t *record, const char *member, int64_t now) {
        const json_t *wait = json_object_get(record, "wait");

        return has_server(wait, acme_of(state)) && !is_early(wait, now) && time_of(wait, member) > now
                       ? time_of(wait, member)
                       : 0;
}

/* Until when the server wants no orders at all, or 0. */
static int64_t find_server_wait(const json_t *state, int64_t now) {
        const json_t *record;
        const char *host;
        int64_t until = 0;

        json_object_foreach (json_object_get(state, "names"), host, record)
                until = max_of(until, wait_of(state, record, "all", now));
        return until;
}

static int64_t pause_after(unsigned failures) {
        return (int64_t)PAUSE_SECONDS_MIN << min_of(max_of(failures, 1U) - 1, (unsigned)PAUSE_DOUBLINGS);
}

/* A pause that has not even begun was set by a clock that was ahead. */
static int64_t retry_of(const json_t *failure, int64_t now) {
        const int64_t retry = time_of(failure, "retry");

        return retry - pause_after(json_count(failure, "count")) > now + SKEW_SECONDS ? 0 : retry;
}

/* How it stands with the next order for a host. */
typedef struct Order {
        EntranceSubject subject;
        const json_t *issued, *failure; /* either may be NULL */
        int64_t due;                    /* if the CA had not asked to wait; NEVER: nothing is ordered */
        int64_t wait;                   /* 0: it has not */
        int64_t time;                   /* the later of the two */
} Order;

static Order find_order(const json_t *state, const char *host, int64_t server_wait, int64_t now) {
        Order order = {.subject = entrance_domain_subject(state, host), .due = NEVER, .time = NEVER};
        const json_t *record = record_of(state, order.subject.name), *dns = dns_of(state, host);
        const bool is_asked = json_object_get(record, "renew");

        if (!is_ordered(state, host, now))
                return order;
        order.issued = find_issued(record, acme_of(state));
        order.failure = is_asked ? NULL : find_failure(record, acme_of(state), dns);
        if (is_asked) /* a person waits for it, so it comes before all others */
                order.due = -1;
        else if (order.failure)
                order.due = retry_of(order.failure, now);
        else
                order.due = dns && !covers(order.issued, host) ? 0 : renewal_of(order.issued, now);
        order.wait = max_of(server_wait, wait_of(state, record, "until", now));
        order.time = order.wait > 0 ? max_of(order.due, order.wait) : order.due;
        return order;
}

json_t *entrance_describe_order(const json_t *state, const char *subject) {
        const char *domain = entrance_domain_find(state, subject);
        const bool has_bare_name = domain && entrance_host_is_wildcard(subject) && domain == subject + strlen("*.");

        return json_pack("{ss,s[ss*],sO,sO*}", "host", subject, "names", subject, has_bare_name ? domain : NULL, "acme",
                         acme_of(state), "dns", dns_of(state, subject));
}

int entrance_note_success(json_t *record, const json_t *order, const json_t *certificate, int64_t now) {
        const json_t *acme = json_object_get(order, "acme"), *before = json_object_get(record, "acme");
        const bool is_forced = json_flag(record, "force") || (json_flag(before, "forced") && has_server(before, acme));
        json_auto_t *copy = json_deep_copy(certificate);
        bool is_held;

        if (json_object_set_new(copy, "server", json_string(json_text(acme, "server"))) < 0 ||
            (is_forced && !is_trusted(copy) && json_object_set_new(copy, "forced", json_true()) < 0))
                return -ENOMEM;
        is_held = !is_forced && !is_trusted(copy) && is_trusted(before) && time_of(before, "until") > now;
        (void)json_object_del(record, "renew");
        (void)json_object_del(record, "force");
        (void)json_object_del(record, "failure");
        (void)json_object_del(record, "held");
        return json_object_set(record, is_held ? "held" : "acme", copy) < 0 ? -ENOMEM : 0;
}

int entrance_note_failure(json_t *record, const json_t *order, const char *problem, int64_t now) {
        const json_t *acme = json_object_get(order, "acme"), *dns = json_object_get(order, "dns");
        const unsigned before = json_count(find_failure(record, acme, dns), "count");
        const json_int_t retry = now + pause_after(before + 1);
        json_t *failure = json_pack("{sI,sI,sI,ss}", "setting", mark_of(acme, dns), "count", (json_int_t)before + 1,
                                    "retry", retry, "problem", problem);

        (void)json_object_del(record, "renew");
        (void)json_object_del(record, "force");
        return json_object_set_new(record, "failure", failure) < 0 ? -ENOMEM : 0;
}

int entrance_note_wait(json_t *record, const json_t *order, AcmeWait wait, int64_t now) {
        const json_int_t until = now + min_of(wait.seconds, (int64_t)NAME_WAIT_SECONDS_MAX);
        const json_int_t all = wait.is_for_all ? now + min_of(wait.seconds, (int64_t)SERVER_WAIT_SECONDS_MAX) : 0;
        const char *server = json_text(json_object_get(order, "acme"), "server");

        if (wait.seconds <= 0)
                return 0;
        return json_object_set_new(record, "wait",
                                   json_pack("{ss,sI,sI,sI}", "server", server, "from", (json_int_t)now, "until", until,
                                             "all", all)) < 0
                       ? -ENOMEM
                       : 0;
}

int entrance_note_renewal(json_t *record, const json_t *state, const char *host, bool forces, int64_t now,
                          Error *error) {
        const Order order = find_order(state, host, find_server_wait(state, now), now);

        if (order.due == NEVER && is_wanted(state, host, now))
                return error_set(error, -EINVAL, "nothing is ordered for %s: " NEEDS_DNS, host);
        if (order.due == NEVER)
                return error_set(
                        error, -EINVAL,
                        "nothing is ordered for %s: it has an own certificate, its name is not public, or no ACME "
                        "server is set (\"faering entrance acme\")",
                        host);
        if (order.wait > 0)
                return error_set(error, -EBUSY, "nothing is ordered for %s now: the CA has asked to wait until %s",
                                 host, time_text_utc(order.wait, TIME_FORM).text);
        if (forces && json_object_set_new(record, "force", json_true()) < 0)
                return -ENOMEM;
        return json_object_set_new(record, "renew", json_true()) < 0 ? -ENOMEM : 0;
}

/* ---- the plan ---- */

void entrance_plan_deinit(EntrancePlan *plan) {
        string_list_deinit(&plan->sign);
        string_list_deinit(&plan->drop);
        string_list_deinit(&plan->judge);
        free(plan->order);
}

/* Whether the time has come. If not, the plan is made again then. */
static bool is_due(EntrancePlan *plan, int64_t when, int64_t now) {
        if (when > now)
                plan->next = min_of(plan->next, when);
        return when <= now;
}

/* An object with a member for each host. A TCP port has no certificate, and a name with passthrough has its service's. */
static json_t *list_hosts(const json_t *routes) {
        json_auto_t *hosts = json_object();
        const json_t *route;
        size_t i;

        json_array_foreach (routes, i, route)
                if (entrance_host_port(json_text(route, "host")) == 0 && !json_flag(route, "passthrough") &&
                    json_object_set_new(hosts, json_text(route, "host"), json_null()) < 0)
                        return NULL;
        return json_incref(hosts);
}

/* A name that is published again must not cost another order: CAs limit those. */
static int64_t end_of_use(const json_t *record, int64_t now) {
        const json_t *wait = json_object_get(record, "wait");
        int64_t end = retry_of(json_object_get(record, "failure"), now);

        end = max_of(end, time_of(json_object_get(record, "acme"), "until"));
        end = max_of(end, time_of(json_object_get(record, "held"), "until"));
        return is_early(wait, now) ? end : max_of(end, time_of(wait, "until"));
}

/* Release 0.3.0 does not note whether browsers trust a certificate. */
static bool is_unjudged(const json_t *certificate) {
        return certificate && !json_object_get(certificate, "trusted") && !is_trusted(certificate);
}

static int list_unjudged(const json_t *state, StringList *keys) {
        const json_t *record;
        const char *name;

        json_object_foreach (json_object_get(state, "names"), name, record)
                if (is_unjudged(json_object_get(record, "acme")) &&
                    string_list_take(keys, str_printf("names/%s", name)) < 0)
                        return -ENOMEM;
        json_object_foreach (json_object_get(state, "own"), name, record)
                if (is_unjudged(record) && string_list_take(keys, str_printf("own/%s", name)) < 0)
                        return -ENOMEM;
        return 0;
}

int entrance_plan(const json_t *state, const json_t *routes, int64_t now, EntrancePlan *plan) {
        json_auto_t *hosts = list_hosts(routes), *subjects = json_object();
        const int64_t server_wait = find_server_wait(state, now);
        const char *host, *first = NULL;
        int64_t earliest = NEVER;
        const json_t *authority = json_object_get(state, "authority"), *record;

        plan->next = NEVER;
        plan->redates = json_object_get(authority, "ca") && (!is_valid(json_object_get(authority, "ca"), now) ||
                                                             !is_valid(json_object_get(authority, "fallback"), now));
        json_object_foreach (hosts, host, record) {
                const Order order = find_order(state, host, server_wait, now);

                if (json_object_set_new_nocheck(subjects, order.subject.name, json_null()) < 0)
                        return -ENOMEM;
                if (is_due(plan, renewal_of(json_object_get(record_of(state, host), "local"), now), now) &&
                    string_list_add(&plan->sign, host) < 0)
                        return -ENOMEM;
                (void)is_due(plan, time_of(entrance_choose(state, host, now).certificate, "until"), now);
                (void)is_due(plan, time_of(find_own(state, host, now), "from") - SKEW_SECONDS, now);
                if (is_due(plan, order.time, now) && order.time < earliest) {
                        earliest = order.time;
                        first = host;
                }
        }
        json_object_foreach (json_object_get(state, "names"), host, record)
                if (!json_object_get(hosts, host) && !json_object_get(subjects, host) &&
                    is_due(plan, end_of_use(record, now), now) && string_list_add(&plan->drop, host) < 0)
                        return -ENOMEM;
        plan->order = first ? strdup(entrance_domain_subject(state, first).name) : NULL;
        return !hosts || (first && !plan->order) ? -ENOMEM : list_unjudged(state, &plan->judge);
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

static json_t *explain_failure(const Order *order) {
        const char *problem = order->failure ? json_text(order->failure, "problem") : "the order is put off";

        if (order->wait == 0)
                return json_string(problem);
        return json_sprintf("%s; the CA has asked to wait until %s", problem,
                            time_text_utc(order->wait, TIME_FORM).text);
}

/* The members of a host's summary that tell of its order and of what is wrong. */
static json_t *summarize_trouble(const json_t *state, const char *host, EntranceChoice choice, const Order *order,
                                 int64_t now) {
        const char *dates = judge_dates(state, choice, find_own(state, host, now), now);
        const char *due = order->time <= now ? "due" : NULL;

        if (order->failure || (order->due <= now && order->wait > 0))
                return json_pack("{ss,so,sI,so*}", "order", "failed", "problem", explain_failure(order), "retry",
                                 (json_int_t)max_of(time_of(order->failure, "retry"), order->wait), "waits",
                                 order->wait > 0 ? json_true() : NULL);
        if (!dates && order->issued && !is_trusted(order->issued) && is_trusted(choice.certificate))
                return json_pack(
                        "{ss*,sb,so}", "order", due, "held", true, "problem",
                        json_sprintf("browsers distrust the new certificate from %s, so it is held back. The present "
                                     "one stays until %s, and nothing renews it",
                                     json_text(order->issued, "server"),
                                     time_text_utc(time_of(choice.certificate, "until"), "%F").text));
        if (!dates && order->due == NEVER && is_wanted(state, host, now))
                return json_pack("{sb,ss}", "needsDNS", true, "problem", NEEDS_DNS);
        return json_pack("{ss*,ss*}", "order", due, "problem", dates);
}

static json_t *summarize_host(const json_t *state, const char *host, int64_t server_wait, int64_t now) {
        const EntranceChoice choice = entrance_choose(state, host, now);
        const Order order = find_order(state, host, server_wait, now);
        json_auto_t *summary = json_pack(
                "{ss,sO*,sO*,sO*,so*}", "source", choice.source, "issuer",
                json_object_get(choice.certificate, "issuer"), "expires", json_object_get(choice.certificate, "until"),
                "begins", is_early(choice.certificate, now) ? json_object_get(choice.certificate, "from") : NULL,
                "unsigned", awaits_signing(state, choice, now) ? json_true() : NULL);

        return json_object_update_new(summary, summarize_trouble(state, host, choice, &order, now)) < 0
                       ? NULL
                       : take_ptr(summary);
}

json_t *entrance_summarize(const json_t *state, const json_t *routes, int64_t now) {
        json_auto_t *hosts = list_hosts(routes), *own = json_object();
        json_auto_t *settings = json_deep_copy(json_object_get(state, "settings")) ?: json_object();
        json_auto_t *domains = json_deep_copy(json_object_get(state, "domains"));
        const int64_t server_wait = find_server_wait(state, now);
        const char *name, *user;
        json_t *value, *hash;

        json_object_foreach (hosts, name, value)
                if (json_object_set_new(hosts, name, summarize_host(state, name, server_wait, now)) < 0)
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
        json_object_foreach (domains, name, value) {
                (void)json_object_del(value, "variables");
                (void)json_object_del(value, "id");
                (void)json_object_del(value, "format");
        }
        (void)json_object_del(settings, "format");
        return json_pack("{sO,sO*,sO,sO,sO,sO*}", "settings", settings, "domains", domains, "routes", routes,
                         "certificates", hosts, "own", own, "localCA",
                         json_object_get(json_object_get(json_object_get(state, "authority"), "ca"), "chain"));
}
