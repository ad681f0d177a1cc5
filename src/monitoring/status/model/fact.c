/* The table of facts, and their marks. */
#include "monitoring/status/model/fact.h"

#include <assert.h>
#include <errno.h>

#include "base/json.h"
#include "base/service-names.h"

#define NAMED(text) .name = (text), .mark = text "Mark"

static const FactInfo table[FACT_COUNT] = {
        [FACT_FLEET] = {NAMED("fleet"), .what = "the units"},
        [FACT_VOLUMES] = {NAMED("volumes"), .what = "the volumes"},
        [FACT_EVENTS] = {NAMED("events"), .what = "the events"},
        [FACT_NAMES] = {NAMED("names"), .what = "removed machines"},
        [FACT_NETWORK] = {NAMED("network"), .what = "the cluster network"},
        [FACT_ENTRANCE] = {NAMED("entrance"), .what = "the entrance"},
        [FACT_IMAGE_HOLDERS] = {NAMED("image-holders"), .what = "the images"},
        [FACT_CHANGES] = {NAMED("changes"), .what = "the applications"},
        [FACT_SHARING] = {NAMED("sharing"), .what = "the search for second writers"},
        [FACT_ENDED] = {NAMED("ended"), .what = "the previews that have ended"},
        [FACT_DRILLS] = {NAMED("drills"), .what = "the drills"},
        [FACT_LOSSES] = {NAMED("losses"), .what = "the forecast of outages"},
        [FACT_BACKUP] = {NAMED("backup"), .what = "the regular backups"},
        [FACT_OFFSITE] = {NAMED("offsite"), .what = "off-site saving"},
        [FACT_NOTIFY] = {NAMED("notify"), .what = "the notifications"},
        [FACT_GATES] = {NAMED("gates"), .what = "the deploy keys"},
        [FACT_QUOTA] = {NAMED("quota"), .what = "the store's quota"},
        [FACT_USAGE] = {NAMED("usage"), .what = "the load, paused containers and next backup", .is_probe = true},
        [FACT_WRITERS] = {NAMED("writers"), .what = "the writers of volumes", .is_probe = true},
        [FACT_TUNNELS] = {NAMED("tunnels"), .what = "the tunnels", .is_probe = true},
        [FACT_LINKS] = {NAMED("links"), .what = "the links", .is_probe = true},
        [FACT_PORTS] = {NAMED("ports"), .what = "the published ports", .is_probe = true},
};

static_assert(FACT_COUNT <= sizeof(FactSet) * 8, "a FactSet has a bit for each fact");

static const char *const states[] = {
        [FACT_NOT_ASKED] = "",        [FACT_KNOWN] = "known",           [FACT_NOT_OFFERED] = "not-offered",
        [FACT_WITHHELD] = "withheld", [FACT_UNREADABLE] = "unreadable", [FACT_DAMAGED] = "damaged",
};

const FactInfo *fact_info(Fact fact) {
        assert(fact < FACT_COUNT && table[fact].name);
        return &table[fact];
}

static json_t *mark_of(const json_t *facts, Fact fact) {
        return json_object_get(facts, fact_info(fact)->mark);
}

FactState fact_state(const json_t *facts, Fact fact) {
        const size_t state = json_word(mark_of(facts, fact), "state", states, ARRAY_SIZE(states));

        if (state == FACT_NOT_ASKED && json_object_get(facts, fact_info(fact)->name))
                return FACT_KNOWN;
        return state < ARRAY_SIZE(states) ? (FactState)state : FACT_UNREADABLE;
}

const char *fact_reason(const json_t *facts, Fact fact) {
        return json_text(mark_of(facts, fact), "reason");
}

json_t *fact_failures(const json_t *facts, Fact fact) {
        return json_object_get(mark_of(facts, fact), "failures");
}

int fact_mark(json_t *facts, Fact fact, FactState state, const char *reason, json_t *failures) {
        json_t *text = json_string(reason ?: "") ?: json_string("the answer is not UTF-8");
        json_t *mark = json_pack("{s:s, s:o, s:O*}", "state", states[state], "reason", text, "failures", failures);

        return json_object_set_new(facts, fact_info(fact)->mark, mark) < 0 ? -ENOMEM : 0;
}

static void replace_member(json_t *facts, const json_t *from, const char *name) {
        if (json_object_set(facts, name, json_object_get(from, name)) < 0)
                (void)json_object_del(facts, name);
}

void facts_replace_probes(json_t *facts, const json_t *from) {
        for (Fact fact = 0; fact < FACT_COUNT; fact++) {
                if (!table[fact].is_probe)
                        continue;
                replace_member(facts, from, table[fact].name);
                replace_member(facts, from, table[fact].mark);
        }
}

/* Each row has "unit" and "application". */
static int add_services_of(const json_t *rows, StringList *services) {
        const json_t *item;
        size_t i;

        json_array_foreach (rows, i, item) {
                const char *application = json_text(item, "application"), *unit = json_text(item, "unit");
                const size_t start = strlen(application) + 1, end = strcspn(unit, "@");
                _cleanup_free_ char *service = NULL;

                if (!*application || end <= start)
                        continue;
                service = slice_dup((Slice){unit + start, end - start});
                if (!service || service_names_add(services, application, service) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* Without a majority no version can be read, but fleet still knows the application of a unit in trouble. */
int facts_list_services(const json_t *facts, StringList *services) {
        const json_t *fleet = json_object_get(facts, "fleet"), *item;
        size_t i;

        json_array_foreach (json_object_get(facts, "services"), i, item)
                if (string_list_add(services, json_as_text(item)) < 0)
                        return -ENOMEM;
        json_array_foreach (json_object_get(fleet, "machines"), i, item)
                if (add_services_of(json_object_get(json_object_get(item, "illness"), "work"), services) < 0)
                        return -ENOMEM;
        return add_services_of(json_object_get(fleet, "troubles"), services);
}

bool facts_are_expected(const json_t *facts) {
        const json_t *cluster = json_object_get(facts, "cluster");

        return (!cluster || json_flag(cluster, "majority")) && fact_state(facts, FACT_FLEET) == FACT_KNOWN &&
               json_flag(json_object_get(facts, "fleet"), "current");
}
