/* The table of the kinds of problems. */
#include "monitoring/status/model/problem.h"

#include <assert.h>

#include "base/json.h"

static const ProblemInfo table[PROBLEM_KIND_COUNT] = {
        [PROBLEM_NO_MAJORITY] = {"no-majority", .topic = "majority"},
        [PROBLEM_MACHINE_DOWN] = {"machine-down", .topic = "machine", .excuse = EXCUSE_ITS_REBOOT,
                                  .is_announced = true},
        [PROBLEM_DAEMON] = {"daemon", .topic = "machine", .excuse = EXCUSE_ITS_REBOOT},
        [PROBLEM_NO_MARGIN] = {"no-margin", .why_silent = "the message about the voter that is down is enough",
                               .is_announced = true},
        [PROBLEM_UNREADABLE] = {"unreadable", .topic = "status"},
        [PROBLEM_DISK_FULL] = {"disk-full", .topic = "disk", .is_announced = true},
        [PROBLEM_MEMORY] = {"memory", .topic = "memory", .rests_on = FACT_BIT(FACT_USAGE)},
        [PROBLEM_DEPLOY_KEYS] = {"deploy-keys", .topic = "deploy-keys", .rests_on = FACT_BIT(FACT_GATES)},
        [PROBLEM_QUOTA] = {"quota", .topic = "quota", .rests_on = FACT_BIT(FACT_QUOTA)},
        [PROBLEM_NETWORK] = {"network", .topic = "network",
                             .rests_on = FACT_BIT(FACT_NETWORK) | FACT_BIT(FACT_TUNNELS)},
        [PROBLEM_TUNNEL] = {"tunnel", .topic = "network", .rests_on = FACT_BIT(FACT_NETWORK) | FACT_BIT(FACT_TUNNELS)},
        [PROBLEM_MTU] = {"mtu", .topic = "network", .rests_on = FACT_BIT(FACT_NETWORK) | FACT_BIT(FACT_TUNNELS)},
        [PROBLEM_LINKS] = {"links", .topic = "network", .rests_on = FACT_BIT(FACT_LINKS)},
        [PROBLEM_HOME_AWAY] = {"home-away",
                               .why_silent = "the machine and the units that wait for the volume have messages",
                               .rests_on = FACT_BIT(FACT_VOLUMES), .is_announced = true},
        [PROBLEM_COPY] = {"copy", .topic = "copy", .rests_on = FACT_BIT(FACT_VOLUMES), .excuse = EXCUSE_ANY_REBOOT,
                          .is_announced = true},
        [PROBLEM_RECOVERY] = {"recovery", .topic = "recovery", .rests_on = FACT_BIT(FACT_VOLUMES),
                              .excuse = EXCUSE_ANY_REBOOT, .is_announced = true},
        [PROBLEM_TRANSFER] = {"transfer", .topic = "transfer", .rests_on = FACT_BIT(FACT_VOLUMES),
                              .excuse = EXCUSE_ANY_REBOOT, .is_announced = true},
        [PROBLEM_WRITER] = {"writer", .topic = "writer",
                            .rests_on = FACT_BIT(FACT_VOLUMES) | FACT_BIT(FACT_WRITERS) | FACT_BIT(FACT_SHARING)},
        [PROBLEM_DRILL] = {"drill", .topic = "drill", .rests_on = FACT_BIT(FACT_VOLUMES) | FACT_BIT(FACT_DRILLS)},
        [PROBLEM_ROLE] = {"role", .topic = "role", .rests_on = FACT_BIT(FACT_NETWORK) | FACT_BIT(FACT_TUNNELS)},
        [PROBLEM_IMAGE] = {"image", .topic = "image", .rests_on = FACT_BIT(FACT_IMAGE_HOLDERS),
                           .excuse = EXCUSE_ANY_REBOOT},
        [PROBLEM_FAILED] = {"failed", .topic = "unit", .is_announced = true},
        [PROBLEM_ENDED] = {"ended", .topic = "unit", .is_announced = true},
        [PROBLEM_UNHEALTHY] = {"unhealthy", .topic = "unit", .is_announced = true},
        [PROBLEM_PAUSED] = {"paused", .topic = "unit", .rests_on = FACT_BIT(FACT_USAGE)},
        [PROBLEM_UNPLACED] = {"unplaced", .topic = "unit", .excuse = EXCUSE_ANY_REBOOT, .is_announced = true},
        [PROBLEM_WAITING] = {"waiting", .topic = "unit", .excuse = EXCUSE_ANY_REBOOT, .is_announced = true},
        [PROBLEM_HELD] = {"held", .topic = "unit", .excuse = EXCUSE_ALWAYS, .is_announced = true},
        [PROBLEM_STARTING] = {"starting", .why_silent = "a start that takes too long becomes a problem of its unit",
                              .rests_on = FACT_BIT(FACT_ENTRANCE)},
        [PROBLEM_ENTRANCE] = {"entrance", .topic = "entrance", .rests_on = FACT_BIT(FACT_ENTRANCE),
                              .excuse = EXCUSE_ANY_REBOOT},
        [PROBLEM_FIREWALL] = {"firewall", .topic = "entrance",
                              .rests_on = FACT_BIT(FACT_ENTRANCE) | FACT_BIT(FACT_PORTS)},
        [PROBLEM_CERTIFICATE] = {"certificate", .topic = "certificate", .rests_on = FACT_BIT(FACT_ENTRANCE)},
        [PROBLEM_UNFINISHED] = {"unfinished", .topic = "change", .rests_on = FACT_BIT(FACT_CHANGES),
                                .excuse = EXCUSE_ITS_UPDATE},
        [PROBLEM_MIXED_VERSIONS] = {"mixed-versions",
                                    .why_silent = "two releases work together, and an upgrade may take days",
                                    .is_announced = true},
        [PROBLEM_BACKUP] = {"backup", .topic = "backup", .rests_on = FACT_BIT(FACT_BACKUP)},
        [PROBLEM_OFFSITE] = {"offsite", .topic = "offsite", .rests_on = FACT_BIT(FACT_OFFSITE)},
        [PROBLEM_NOTIFY] = {"notify", .why_silent = "messages do not get through, so the heartbeat stops instead",
                            .rests_on = FACT_BIT(FACT_NOTIFY)},
};

const ProblemInfo *problem_info(ProblemKind kind) {
        assert(kind < PROBLEM_KIND_COUNT && table[kind].name);
        return &table[kind];
}

bool problem_is(const json_t *problem, ProblemKind kind) {
        return str_equals(json_text(problem, "kind"), problem_info(kind)->name);
}

const ProblemInfo *problem_info_of(const json_t *problem) {
        static const ProblemInfo other = {.name = "other"};

        for (ProblemKind kind = 0; kind < PROBLEM_KIND_COUNT; kind++)
                if (problem_is(problem, kind))
                        return &table[kind];
        return &other;
}

json_t *problem_make(ProblemKind kind, const char *subject, json_t *text, json_t *next) {
        return json_pack("{s:s, s:s, s:o, s:o}", "kind", problem_info(kind)->name, "subject", subject, "text", text,
                         "next", next);
}
