/* The table of the kinds of problems. */
#include "monitoring/status/model/problem.h"

#include <assert.h>
#include <errno.h>

#include "base/json.h"

static const ProblemInfo table[PROBLEM_KIND_COUNT] = {
        [PROBLEM_ILL] = {"ill", .topic = "ill", .impact = IMPACT_PERSON},
        [PROBLEM_NO_MAJORITY] = {"no-majority", .topic = "majority", .impact = IMPACT_PERSON},
        [PROBLEM_MACHINE_DOWN] = {"machine-down", .topic = "machine", .excuse = EXCUSE_ITS_REBOOT, .is_announced = true,
                                  .impact = IMPACT_PERSON},
        [PROBLEM_DAEMON] = {"daemon", .topic = "machine", .excuse = EXCUSE_ITS_REBOOT, .impact = IMPACT_PERSON},
        [PROBLEM_NO_MARGIN] = {"no-margin", .why_silent = "the message about the voter that is down is enough",
                               .is_announced = true, .impact = IMPACT_PERSON},
        [PROBLEM_UNREADABLE] = {"unreadable", .topic = "status", .impact = IMPACT_PERSON},
        [PROBLEM_DISK_FULL] = {"disk-full", .topic = "disk", .is_announced = true, .impact = IMPACT_PERSON},
        [PROBLEM_MEMORY] = {"memory", .topic = "memory", .rests_on = FACT_BIT(FACT_USAGE), .impact = IMPACT_PERSON},
        [PROBLEM_DEPLOY_KEYS] = {"deploy-keys", .topic = "deploy-keys", .rests_on = FACT_BIT(FACT_GATES),
                                 .impact = IMPACT_PERSON},
        [PROBLEM_QUOTA] = {"quota", .topic = "quota", .rests_on = FACT_BIT(FACT_QUOTA), .impact = IMPACT_PERSON},
        [PROBLEM_NETWORK] = {"network", .topic = "network", .rests_on = FACT_BIT(FACT_NETWORK) | FACT_BIT(FACT_TUNNELS),
                             .impact = IMPACT_BOTH},
        [PROBLEM_TUNNEL] = {"tunnel", .topic = "network", .rests_on = FACT_BIT(FACT_NETWORK) | FACT_BIT(FACT_TUNNELS),
                            .impact = IMPACT_BOTH},
        [PROBLEM_MTU] = {"mtu", .topic = "network", .rests_on = FACT_BIT(FACT_NETWORK) | FACT_BIT(FACT_TUNNELS),
                         .impact = IMPACT_BOTH},
        [PROBLEM_LINKS] = {"links", .topic = "network", .rests_on = FACT_BIT(FACT_LINKS), .impact = IMPACT_BOTH},
        [PROBLEM_HOME_AWAY] = {"home-away",
                               .why_silent = "the machine and the units that wait for the volume have messages",
                               .rests_on = FACT_BIT(FACT_VOLUMES), .is_announced = true, .impact = IMPACT_PERSON},
        [PROBLEM_COPY] = {"copy", .topic = "copy", .rests_on = FACT_BIT(FACT_VOLUMES), .excuse = EXCUSE_ANY_REBOOT,
                          .is_announced = true, .impact = IMPACT_PERSON},
        [PROBLEM_RECOVERY] = {"recovery", .topic = "recovery", .rests_on = FACT_BIT(FACT_VOLUMES),
                              .excuse = EXCUSE_ANY_REBOOT, .is_announced = true, .impact = IMPACT_PERSON},
        [PROBLEM_MIRROR] = {"mirror", .topic = "mirror", .rests_on = FACT_BIT(FACT_VOLUMES),
                            .excuse = EXCUSE_ANY_REBOOT, .is_announced = true, .impact = IMPACT_PERSON},
        [PROBLEM_MIRROR_FULL] = {"mirror-full", .topic = "mirror", .rests_on = FACT_BIT(FACT_VOLUMES),
                                 .is_announced = true, .impact = IMPACT_PERSON},
        [PROBLEM_TRANSFER] = {"transfer", .topic = "transfer", .rests_on = FACT_BIT(FACT_VOLUMES),
                              .excuse = EXCUSE_ANY_REBOOT, .is_announced = true, .impact = IMPACT_PERSON},
        [PROBLEM_WRITER] = {"writer", .topic = "writer",
                            .rests_on = FACT_BIT(FACT_VOLUMES) | FACT_BIT(FACT_WRITERS) | FACT_BIT(FACT_SHARING),
                            .impact = IMPACT_PERSON},
        [PROBLEM_DRILL] = {"drill", .topic = "drill", .rests_on = FACT_BIT(FACT_VOLUMES) | FACT_BIT(FACT_DRILLS),
                           .impact = IMPACT_PERSON},
        [PROBLEM_ROLE] = {"role", .topic = "role", .rests_on = FACT_BIT(FACT_NETWORK) | FACT_BIT(FACT_TUNNELS),
                          .impact = IMPACT_BOTH},
        [PROBLEM_IMAGE] = {"image", .topic = "image", .rests_on = FACT_BIT(FACT_IMAGE_HOLDERS),
                           .excuse = EXCUSE_ANY_REBOOT, .impact = IMPACT_PERSON},
        [PROBLEM_FAILED] = {"failed", .topic = "unit", .is_announced = true, .impact = IMPACT_PERSON},
        [PROBLEM_ENDED] = {"ended", .topic = "unit", .is_announced = true, .impact = IMPACT_PERSON},
        [PROBLEM_UNHEALTHY] = {"unhealthy", .topic = "unit", .is_announced = true, .impact = IMPACT_PERSON},
        [PROBLEM_PAUSED] = {"paused", .topic = "unit", .rests_on = FACT_BIT(FACT_USAGE), .impact = IMPACT_PERSON},
        [PROBLEM_UNPLACED] = {"unplaced", .topic = "unit", .excuse = EXCUSE_ANY_REBOOT, .is_announced = true,
                              .impact = IMPACT_PERSON},
        [PROBLEM_WAITING] = {"waiting", .topic = "unit", .excuse = EXCUSE_ANY_REBOOT, .is_announced = true,
                             .impact = IMPACT_PERSON},
        [PROBLEM_INSTANCE] = {"instance-missing", .topic = "instance", .rests_on = FACT_BIT(FACT_VOLUMES),
                              .excuse = EXCUSE_ANY_REBOOT, .is_announced = true, .impact = IMPACT_PERSON},
        [PROBLEM_HELD] = {"held", .topic = "unit", .excuse = EXCUSE_ALWAYS, .is_announced = true,
                          .impact = IMPACT_PERSON},
        [PROBLEM_STARTING] = {"starting", .why_silent = "a start that takes too long becomes a problem of its unit",
                              .rests_on = FACT_BIT(FACT_ENTRANCE), .impact = IMPACT_VISITORS},
        [PROBLEM_ENTRANCE] = {"entrance", .topic = "entrance", .rests_on = FACT_BIT(FACT_ENTRANCE),
                              .excuse = EXCUSE_ANY_REBOOT, .impact = IMPACT_BOTH},
        [PROBLEM_FIREWALL] = {"firewall", .topic = "entrance",
                              .rests_on = FACT_BIT(FACT_ENTRANCE) | FACT_BIT(FACT_PORTS), .impact = IMPACT_BOTH},
        [PROBLEM_CERTIFICATE] = {"certificate", .topic = "certificate", .rests_on = FACT_BIT(FACT_ENTRANCE),
                                 .impact = IMPACT_PERSON},
        [PROBLEM_UNFINISHED] = {"unfinished", .topic = "change", .rests_on = FACT_BIT(FACT_CHANGES),
                                .excuse = EXCUSE_ITS_UPDATE, .impact = IMPACT_PERSON},
        [PROBLEM_MIXED_VERSIONS] = {"mixed-versions",
                                    .why_silent = "two releases work together, and an upgrade may take days",
                                    .is_announced = true, .impact = IMPACT_PERSON},
        [PROBLEM_BACKUP] = {"backup", .topic = "backup", .rests_on = FACT_BIT(FACT_BACKUP), .impact = IMPACT_PERSON},
        [PROBLEM_OFFSITE] = {"offsite", .topic = "offsite", .rests_on = FACT_BIT(FACT_OFFSITE),
                             .impact = IMPACT_PERSON},
        [PROBLEM_NOTIFY] = {"notify", .why_silent = "messages do not get through, so the heartbeat stops instead",
                            .rests_on = FACT_BIT(FACT_NOTIFY), .impact = IMPACT_PERSON},
};

const ProblemInfo *problem_info(ProblemKind kind) {
        assert(kind < PROBLEM_KIND_COUNT && table[kind].name);
        return &table[kind];
}

bool problem_is(const json_t *problem, ProblemKind kind) {
        return str_equals(json_text(problem, "kind"), problem_info(kind)->name);
}

ProblemKind problem_kind(const json_t *problem) {
        ProblemKind kind = 0;

        while (kind < PROBLEM_KIND_COUNT && !problem_is(problem, kind))
                kind++;
        return kind;
}

const ProblemInfo *problem_info_of(const json_t *problem) {
        static const ProblemInfo other = {.name = "other", .impact = IMPACT_PERSON};
        const ProblemKind kind = problem_kind(problem);

        return kind < PROBLEM_KIND_COUNT ? &table[kind] : &other;
}

json_t *problem_make(ProblemKind kind, const char *subject, json_t *text, json_t *next) {
        json_auto_t *problem = json_pack("{s:s, s:s, s:o, s:o}", "kind", problem_info(kind)->name, "subject", subject,
                                         "text", text, "next", next);

        return impact_write(problem, problem_info(kind)->impact) < 0 ? NULL : take_ptr(problem);
}

Impact impact_read(const json_t *object) {
        return (json_flag(object, "visitorsAffected") ? IMPACT_VISITORS : IMPACT_NONE) |
               (json_flag(object, "needsPerson") ? IMPACT_PERSON : IMPACT_NONE);
}

int impact_write(json_t *object, Impact impact) {
        if (json_object_set_new(object, "visitorsAffected", json_boolean(impact & IMPACT_VISITORS)) < 0)
                return -ENOMEM;
        return json_object_set_new(object, "needsPerson", json_boolean(impact & IMPACT_PERSON)) < 0 ? -ENOMEM : 0;
}

bool impact_is_stated(const json_t *object) {
        return json_object_get(object, "needsPerson");
}
