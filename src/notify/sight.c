/*
 * Picks the problems that deserve a message from the report of "faering status". A problem also leaves that report when the
 * facts behind it are missing, so this file lists what is unknown: that must not pass for being over.
 */
#include "notify/sight.h"

#include "base/json.h"

const NotifyTopic notify_topics[] = {
        {"majority", "", "", " has no majority", " had no majority"},
        {"recovered", "", "", " has recovered by itself", NULL},
        {"machine", "machine-down daemon", "", " is down", " was down"},
        {"disk", "disk-full", "A disk of ", " is nearly full", " was nearly full"},
        {"memory", "memory", "", " is short of memory", " was short of memory"},
        {"network", "network tunnel mtu links", "The network of containers on ", " is disturbed", " was disturbed"},
        {"entrance", "entrance", "The entrance", " needs attention", " needed attention"},
        {"backup", "backup", "The backup", " needs attention", " needed attention"},
        {"offsite", "offsite", "Off-site saving", " needs attention", " needed attention"},
        {"certificate", "certificate", "The certificate of ", " needs attention", " needed attention"},
        {"recovery", "recovery", "The recovery of ", " needs attention", " needed attention"},
        {"copy", "copy", "The copy of ", " needs attention", " needed attention"},
        {"drill", "drill", "The drill of ", " needs attention", " needed attention"},
        {"image", "image", "An image of ", " needs attention", " needed attention"},
        {"role", "role", "The role ", " does not work", " did not work"},
        {"unit", "failed ended unhealthy paused unplaced waiting", "", " does not work", " did not work"},
        {0},
};

const NotifyTopic *notify_topic_of(const char *key) {
        for (const NotifyTopic *topic = notify_topics; topic->name; topic++)
                if (str_starts_with(key, topic->name) && key[strlen(topic->name)] == '/')
                        return topic;
        return NULL;
}

bool notify_sight_knows(const json_t *sight, const char *key) {
        const json_t *unknown = json_object_get(sight, "unknown");
        const NotifyTopic *topic = notify_topic_of(key);

        return topic && !json_object_get(unknown, topic->name) && !json_object_get(unknown, key);
}

typedef struct Looking {
        const json_t *facts, *report;
        const char *machine;
        json_t *problems, *unknown;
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

/* A machine that reboots for an update is away, and so are the units that cannot run elsewhere. */
static bool is_planned(const Looking *looking, const char *kind, const char *id) {
        const json_t *machine;
        size_t i;

        json_array_foreach (fact(looking, "fleet", "machines"), i, machine)
                if (json_flag(machine, "rebooting") &&
                    (is_among("unplaced waiting copy recovery image entrance", kind) ||
                     (is_among("machine-down daemon", kind) && str_equals(json_text(machine, "id"), id))))
                        return true;
        return false;
}

static void add_problem(Looking *looking, const NotifyTopic *topic, const json_t *problem) {
        const char *kind = json_text(problem, "kind"), *subject = json_text(problem, "subject"), *id;
        _cleanup_free_ char *key = NULL;

        if (is_among("backup offsite entrance", kind)) /* it stays one problem, whichever machine has tried last */
                subject = "";
        if (str_equals(kind, "daemon") && str_equals(subject, "fleet"))
                subject = looking->machine;
        id = is_among("machine disk memory", topic->name) ? identify(looking, subject) : subject;
        if (str_equals(topic->name, "network"))
                subject = name_of(looking, id);
        if (*json_text(problem, "part")) /* a lasting failure to prune must not hide a new failure to save */
                id = json_text(problem, "part");
        key = str_printf("%s/%s", topic->name, id);
        if (json_object_get(looking->problems, key))
                return;
        looking->lacks_memory |=
                json_object_set_new(looking->problems, key,
                                    json_pack("{s:s, s:s, s:s, s:b}", "subject", subject, "text",
                                              json_text(problem, "text"), "next", json_text(problem, "next"), "planned",
                                              is_planned(looking, kind, id))) < 0;
}

static void add_recovery(Looking *looking, const json_t *recovery) {
        _cleanup_free_ char *key = str_printf("recovered/%s", json_text(recovery, "id"));
        json_t *news =
                json_pack("{s:s, s:s}", "subject", json_text(recovery, "volume"), "text", json_text(recovery, "text"));

        looking->lacks_memory |= json_object_set_new(looking->problems, key, news) < 0;
}

/* Without a subject, the whole topic is unknown. */
static void add_unknown(Looking *looking, const char *topic, const char *subject) {
        _cleanup_free_ char *key = subject ? str_printf("%s/%s", topic, subject) : strdup(topic);

        looking->lacks_memory |= json_object_set(looking->unknown, key, json_true()) < 0;
}

static void find_unknown(Looking *looking) {
        const char *host;
        json_t *item;
        size_t i;

        if (!json_flag(looking->report, "unitsCurrent"))
                for (const NotifyTopic *topic = notify_topics; topic->name; topic++)
                        add_unknown(looking, topic->name, NULL);
        if (!fact(looking, "volumes", "volumes")) {
                add_unknown(looking, "copy", NULL);
                add_unknown(looking, "recovery", NULL);
                add_unknown(looking, "recovered", NULL);
        }
        if (!fact(looking, "entrance", "certificates") || fact(looking, "entrance", "problem"))
                add_unknown(looking, "certificate", NULL);
        if (!json_object_get(looking->facts, "entrance"))
                add_unknown(looking, "entrance", NULL);
        if (json_flag(looking->facts, "applicationsUnknown"))
                add_unknown(looking, "image", NULL);
        if (json_flag(looking->facts, "drillsUnknown") || !fact(looking, "volumes", "volumes"))
                add_unknown(looking, "drill", NULL);
        if (json_object_get(looking->facts, "backupTrouble"))
                add_unknown(looking, "backup", NULL);
        if (fact(looking, "offsite", "unread"))
                add_unknown(looking, "offsite", NULL);
        json_array_foreach (json_object_get(looking->report, "machines"), i, item) {
                const char *id = identify(looking, json_text(item, "name"));

                if (!is_among("down unknown no-fleet", json_text(item, "state")))
                        continue;
                add_unknown(looking, "disk", id);
                add_unknown(looking, "memory", id);
                add_unknown(looking, "network", id);
        }
        json_array_foreach (fact(looking, "volumes", "volumes"), i, item)
                if (!json_flag(item, "present"))
                        add_unknown(looking, "copy", json_text(item, "name"));
        json_array_foreach (fact(looking, "fleet", "troubles"), i, item)
                if (str_equals(json_text(item, "condition"), "held"))
                        add_unknown(looking, "unit", json_text(item, "unit"));
        json_object_foreach (fact(looking, "entrance", "certificates"), host, item)
                if (str_equals(json_text(item, "order"), "due"))
                        add_unknown(looking, "certificate", host);
}

json_t *notify_sight_of_cluster(const json_t *facts, const json_t *report, const char *machine) {
        json_auto_t *problems = json_object(), *unknown = json_object();
        Looking looking = {facts, report, machine, problems, unknown, false};
        const json_t *problem;
        size_t i;

        json_array_foreach (json_object_get(report, "problems"), i, problem) {
                const char *kind = json_text(problem, "kind");

                /* Old facts raise no alarm, but the reason why they are old does. */
                if (!json_flag(report, "unitsCurrent") && !str_equals(kind, "daemon"))
                        continue;
                for (const NotifyTopic *topic = notify_topics; topic->name; topic++)
                        if (is_among(topic->kinds, kind))
                                add_problem(&looking, topic, problem);
        }
        json_array_foreach (json_object_get(report, "recoveries"), i, problem)
                add_recovery(&looking, problem);
        find_unknown(&looking);
        return looking.lacks_memory ? NULL : json_pack("{s:O, s:O}", "problems", problems, "unknown", unknown);
}

json_t *notify_sight_of_voter(const char *machine, const char *why) {
        _cleanup_free_ char *key = str_printf("majority/%s", machine);

        if (!why)
                return json_object();
        return json_pack(
                "{s:{s:{s:s, s:o, s:o}}}", "problems", key, "subject", machine, "text",
                json_sprintf("%s has no majority: %s. Unless the other voters have one, no unit is moved and no other "
                             "problem is reported.",
                             machine, why),
                "next", json_sprintf("\"faering status\" on %s says which voters are missing.", machine));
}
