/*
 * Picks the problems that deserve a message from the report of "faering status". A problem also leaves that report when the
 * facts behind it are missing, so this file lists what is unknown: that must not pass for being over.
 */
#include "monitoring/notify/select-problems.h"

#include "base/json.h"
#include "base/service-names.h"
#include "monitoring/status/model/problem.h"

const NotifyTopic notify_topics[] = {
        {NOTIFY_TOPIC_ILL, NOTIFY_ABOUT_MACHINE, "", " is ill", " was ill"},
        {"majority", NOTIFY_ABOUT_NAME, "", " has no majority", " had no majority"},
        {"recovered", NOTIFY_ABOUT_NAME, "", " has recovered by itself", NULL},
        {"machine", NOTIFY_ABOUT_MACHINE, "", " is down", " was down"},
        {"writer", NOTIFY_ABOUT_NAME, "Volume ", " has a second writer", " had a second writer"},
        {"quota", NOTIFY_ABOUT_ONE, "The store", " is nearly full", " was nearly full"},
        {"disk", NOTIFY_ABOUT_MACHINE, "A disk of ", " is nearly full", " was nearly full"},
        {"memory", NOTIFY_ABOUT_MACHINE, "", " is short of memory", " was short of memory"},
        {"network", NOTIFY_ABOUT_MACHINE_ID, "The network of containers on ", " is disturbed", " was disturbed"},
        {"entrance", NOTIFY_ABOUT_ONE, "The entrance", " needs attention", " needed attention"},
        {"backup", NOTIFY_ABOUT_ONE, "The backup", " needs attention", " needed attention"},
        {"offsite", NOTIFY_ABOUT_ONE, "Off-site saving", " needs attention", " needed attention"},
        {"certificate", NOTIFY_ABOUT_NAME, "The certificate of ", " needs attention", " needed attention"},
        {"recovery", NOTIFY_ABOUT_NAME, "The recovery of ", " needs attention", " needed attention"},
        {"mirror", NOTIFY_ABOUT_NAME, "The mirror of ", " needs attention", " needed attention"},
        {"transfer", NOTIFY_ABOUT_NAME, "The transfer of ", " is stuck", " was stuck"},
        {"copy", NOTIFY_ABOUT_NAME, "The copy of ", " needs attention", " needed attention"},
        {"drill", NOTIFY_ABOUT_NAME, "The drill of ", " needs attention", " needed attention"},
        {"image", NOTIFY_ABOUT_NAME, "An image of ", " needs attention", " needed attention"},
        {"role", NOTIFY_ABOUT_NAME, "The role ", " does not work", " did not work"},
        {"unit", NOTIFY_ABOUT_NAME, "", " does not work", " did not work"},
        {"instance", NOTIFY_ABOUT_NAME, "", " is missing", " was missing"},
        {"change", NOTIFY_ABOUT_NAME, "A change of ", " is unfinished", " was unfinished"},
        {"deploy-keys", NOTIFY_ABOUT_MACHINE, "", " admits no deploy keys", " admitted no deploy keys"},
        {"status", NOTIFY_ABOUT_ONE, "The status", " is incomplete", " was incomplete"},
        {"other", NOTIFY_ABOUT_NAME, "", " needs attention", " needed attention"},
        {0},
};

const NotifyTopic *notify_topic_of(const char *key) {
        for (const NotifyTopic *topic = notify_topics; topic->name; topic++)
                if (str_starts_with(key, topic->name) && key[strlen(topic->name)] == '/')
                        return topic;
        return NULL;
}

bool notify_selection_knows(const json_t *selection, const char *key) {
        const json_t *unknown = json_object_get(selection, "unknown");
        const NotifyTopic *topic = notify_topic_of(key);

        return topic && !json_object_get(unknown, topic->name) && !json_object_get(unknown, key);
}

typedef struct Looking {
        const json_t *facts, *report;
        const char *machine;
        json_t *problems, *unknown;
        const StringList *services;
        bool lacks_memory;
} Looking;

static bool is_among(const char *words, const char *word) {
        return slice_find_word(slice_from(words), ' ', slice_from(word)) >= 0;
}

/* Returns the array or object `member` of one of the facts. */
static json_t *fact(const Looking *looking, const char *name, const char *member) {
        return json_object_get(json_object_get(looking->facts, name), member);
}

/* A sender that has never seen a machine alive may not know its name, so the ID identifies it if there is one. */
static const char *identify(const Looking *looking, const char *name) {
        const json_t *machine;
        size_t i;

        json_array_foreach (json_object_get(looking->report, "machines"), i, machine)
                if (str_equals(json_text(machine, "name"), name) && *json_text(machine, "id"))
                        return json_text(machine, "id");
        return name;
}

/* The problems of networks have a machine's ID as their subject, or none. */
static const char *name_of(const Looking *looking, const char *id) {
        const json_t *machine = json_find(json_object_get(looking->report, "machines"), "id", id);

        if (!*id)
                return "all machines";
        return machine ? json_text(machine, "name") : id;
}

/* NULL: the receivers are not told of this kind. */
static const NotifyTopic *topic_of_kind(const ProblemInfo *kind) {
        if (kind->why_silent)
                return NULL;
        for (const NotifyTopic *topic = notify_topics; topic->name; topic++)
                if (str_equals(topic->name, kind->topic ?: "") || !topic[1].name) /* the last one takes all others */
                        return topic;
        return NULL;
}

/* A machine that reboots for an update is away, and so are the units that cannot run elsewhere. */
static bool is_planned(const Looking *looking, ProblemExcuse excuse, const char *id) {
        const json_t *machine;
        size_t i;

        if (excuse == EXCUSE_ITS_UPDATE)
                return json_has_text(fact(looking, "fleet", "updating"), id);
        json_array_foreach (fact(looking, "fleet", "machines"), i, machine)
                if (json_flag(machine, "rebooting") &&
                    (excuse == EXCUSE_ANY_REBOOT ||
                     (excuse == EXCUSE_ITS_REBOOT && str_equals(json_text(machine, "id"), id))))
                        return true;
        return excuse == EXCUSE_ALWAYS;
}

/*
 * Takes `selected`. Several problems may share a key. The first speaks for all, but a consequence must not hide one that
 * has another cause.
 */
static void put_problem(Looking *looking, const char *key, json_t *selected, Impact impact) {
        json_auto_t *taken = selected;
        const json_t *earlier = json_object_get(looking->problems, key);
        const bool follows = json_object_get(taken, "cause"), earlier_follows = json_object_get(earlier, "cause");

        if (earlier && follows && !earlier_follows)
                return;
        if (earlier && follows == earlier_follows)
                impact |= impact_read(earlier);
        else
                looking->lacks_memory |= json_object_set(looking->problems, key, taken) < 0;
        looking->lacks_memory |= impact_write(json_object_get(looking->problems, key), impact) < 0;
}

/* Lists the problem below its cause, and returns the key of that. NULL: it has none in the selection. */
static char *join_cause(Looking *looking, json_t *problem) {
        _cleanup_free_ char *key = str_printf(NOTIFY_TOPIC_ILL "/%s", identify(looking, json_text(problem, "cause")));
        json_t *consequences = json_object_get(json_object_get(looking->problems, key), "consequences");

        looking->lacks_memory |= !key;
        if (!*json_text(problem, "cause") || !consequences)
                return NULL;
        looking->lacks_memory |= json_array_append(consequences, problem) < 0;
        return take_ptr(key);
}

static void add_problem(Looking *looking, json_t *problem) {
        const ProblemInfo *kind = problem_info_of(problem);
        const NotifyTopic *topic = topic_of_kind(kind);
        const char *subject = json_text(problem, "subject"), *id;
        _cleanup_free_ char *key = NULL, *service = NULL, *cause = join_cause(looking, problem);
        json_t *selected;

        if (!topic)
                return;
        if (topic->subject == NOTIFY_ABOUT_ONE)
                subject = "";
        if (problem_is(problem, PROBLEM_DAEMON) && str_equals(subject, "fleet"))
                subject = looking->machine;
        id = topic->subject == NOTIFY_ABOUT_MACHINE ? identify(looking, subject) : subject;
        if (topic->subject == NOTIFY_ABOUT_MACHINE_ID)
                subject = name_of(looking, id);
        if (topic->subject == NOTIFY_ABOUT_NAME && !*subject)
                subject = "the cluster";
        if (*json_text(problem, "part")) /* a lasting failure to prune must not hide a new failure to save */
                id = json_text(problem, "part");
        key = str_printf("%s/%s", topic->name, id);
        service = service_names_apply(looking->services, subject);
        selected =
                json_pack("{s:s, s:s*, s:s, s:s, s:b, s:s*, s:O*, s:o*, s:o*}", "subject", subject, "service",
                          service && !str_equals(service, subject) ? service : NULL, "text", json_text(problem, "text"),
                          "next", json_text(problem, "next"), "planned", is_planned(looking, kind->excuse, id), "cause",
                          cause, "title", json_object_get(problem, "title"), "consequences",
                          problem_is(problem, PROBLEM_ILL) ? json_array() : NULL, "down",
                          problem_is(problem, PROBLEM_MACHINE_DOWN) ? json_true() : NULL);
        put_problem(looking, key, selected, impact_read(problem));
}

static void add_recovery(Looking *looking, const json_t *recovery) {
        _cleanup_free_ char *key = str_printf("recovered/%s", json_text(recovery, "id"));
        json_t *news =
                json_pack("{s:s, s:s}", "subject", json_text(recovery, "volume"), "text", json_text(recovery, "text"));

        put_problem(looking, key, news, IMPACT_NONE); /* what is left to do is a problem of its own */
}

/* Without a subject, the whole topic is unknown. */
static void add_unknown(Looking *looking, const char *topic, const char *subject) {
        _cleanup_free_ char *key = subject ? str_printf("%s/%s", topic, subject) : strdup(topic);

        looking->lacks_memory |= json_object_set(looking->unknown, key, json_true()) < 0;
}

/* Probes are left out of a look only while they find nothing. */
static void find_unknown_of_kind(Looking *looking, const ProblemInfo *kind) {
        const NotifyTopic *topic = topic_of_kind(kind);
        const char *id;
        json_t *why;

        for (Fact one = 0; topic && one < FACT_COUNT; one++) {
                if (!(kind->rests_on & FACT_BIT(one)))
                        continue;
                if (!fact_info(one)->is_probe && fact_state(looking->facts, one) != FACT_KNOWN)
                        add_unknown(looking, topic->name, NULL);
                json_object_foreach (fact_failures(looking->facts, one), id, why)
                        add_unknown(looking, topic->name, id);
        }
}

static void find_unknown_of_volume(Looking *looking, const json_t *volume) {
        const char *name = json_text(volume, "name"), *home = json_text(volume, "machine");

        if (!json_flag(volume, "present"))
                add_unknown(looking, "copy", name);
        if ((*home && !json_flag(volume, "present")) ||
            json_object_get(fact_failures(looking->facts, FACT_WRITERS), home) ||
            json_object_get(fact(looking, "writers", home), "problem"))
                add_unknown(looking, "writer", name);
}

static void find_unknown(Looking *looking) {
        const char *host;
        json_t *item;
        size_t i;

        if (!json_flag(looking->report, "unitsCurrent"))
                for (const NotifyTopic *topic = notify_topics; topic->name; topic++)
                        add_unknown(looking, topic->name, NULL);
        for (ProblemKind kind = 0; kind < PROBLEM_KIND_COUNT; kind++)
                find_unknown_of_kind(looking, problem_info(kind));
        if (fact_state(looking->facts, FACT_VOLUMES) != FACT_KNOWN)
                add_unknown(looking, "recovered", NULL);
        if (!fact(looking, "entrance", "certificates") || fact(looking, "entrance", "problem"))
                add_unknown(looking, "certificate", NULL);
        json_array_foreach (json_object_get(looking->report, "machines"), i, item) {
                const char *id = identify(looking, json_text(item, "name"));

                if (!is_among("down unknown no-fleet no-store", json_text(item, "state")))
                        continue;
                add_unknown(looking, NOTIFY_TOPIC_ILL, id);
                add_unknown(looking, "disk", id);
                add_unknown(looking, "memory", id);
                add_unknown(looking, "network", id);
                add_unknown(looking, "deploy-keys", id);
        }
        json_array_foreach (fact(looking, "volumes", "volumes"), i, item)
                find_unknown_of_volume(looking, item);
        json_object_foreach (fact(looking, "entrance", "certificates"), host, item)
                if (str_equals(json_text(item, "order"), "due"))
                        add_unknown(looking, "certificate", host);
}

json_t *notify_select_cluster_problems(const json_t *facts, const json_t *report, const char *machine) {
        json_auto_t *problems = json_object(), *unknown = json_object();
        _cleanup_string_list_ StringList services = {0};
        Looking looking = {facts, report, machine, problems, unknown, &services, false};
        json_t *problem;
        size_t i;

        if (facts_list_services(facts, &services) < 0)
                return NULL;
        /* Old facts raise no alarm, but the reason why they are old does. */
        json_array_foreach (json_object_get(report, "problems"), i, problem)
                if (json_flag(report, "unitsCurrent") || problem_is(problem, PROBLEM_DAEMON))
                        add_problem(&looking, problem);
        json_array_foreach (json_object_get(report, "recoveries"), i, problem)
                add_recovery(&looking, problem);
        find_unknown(&looking);
        return looking.lacks_memory ? NULL : json_pack("{s:O, s:O}", "problems", problems, "unknown", unknown);
}

/* A voter without a majority cannot know what ran on the missing machines, so it must assume that visitors miss it. */
json_t *notify_select_voter_problems(const char *machine, const char *why) {
        _cleanup_free_ char *key = str_printf("majority/%s", machine);
        json_auto_t *problem = NULL;

        if (!why)
                return json_object();
        problem = json_pack(
                "{s:s, s:o, s:o}", "subject", machine, "text",
                json_sprintf("%s has no majority: %s. Unless the other voters have one, no unit is moved and no other "
                             "problem is reported.",
                             machine, why),
                "next", json_sprintf("\"faering status\" on %s says which voters are missing.", machine));
        if (impact_write(problem, IMPACT_BOTH) < 0)
                return NULL;
        return json_pack("{s:{s:O}}", "problems", key, problem);
}

json_t *notify_select_ill_voter_problems(void) {
        return json_pack("{s:{s:b}}", "unknown", "majority", true);
}
