/*
 * The agent's part of NeedsPath=: it tells the cluster what this machine has at the paths that units name, and keeps a
 * unit from starting without them. Mounts change without telling anyone, so it looks every few seconds.
 */
#include <errno.h>

#include "fleet/agent/agent-internal.h"
#include "fleet/disk/path-look.h"
#include "fleet/registry/paths.h"

#define SOON (200 * USEC_PER_MSEC)

static PathFinding look(const Agent *agent, const char *path) {
        return path_finding_follow(path_findings_get(registry_paths(agent->registry, agent->machine), path),
                                   path_look(path));
}

bool agent_paths_hold(Agent *agent, const UnitRequirements *asks, char **ret_progress) {
        const StringList *paths = &asks->paths;

        for (size_t i = 0; i < paths->length; i++) {
                const PathContent content = look(agent, paths->items[i]).content;

                if (content == PATH_PRESENT ||
                    (content == PATH_EMPTY && string_list_contains(&asks->empty_paths, paths->items[i])))
                        continue;
                agent->paths.refused = true;
                *ret_progress = str_printf(PROGRESS_WAITING "the path %s, which %s", paths->items[i],
                                           path_content_phrase(content));
                return true;
        }
        return false;
}

static void on_written(void *userdata, const StoreReply *reply) {
        AgentPaths *paths = userdata;

        (void)reply; /* the next round compares with the mirror again */
        paths->writing = false;
}

/* An editor takes a file away for a moment. So a path that was there must be lacking in two rounds to count as that. */
static int survey(Agent *agent, const StringList *wanted, const PathFindings *told, PathFindings *report) {
        _cleanup_string_list_ StringList doubted = {0};

        for (size_t i = 0; i < wanted->length; i++) {
                const char *path = wanted->items[i];
                const PathFinding earlier = path_findings_get(told, path);
                PathFinding found = look(agent, path);
                const bool vanishes = earlier.content == PATH_PRESENT && path_is_lacking(found.content);

                if (vanishes && string_list_add(&doubted, path) < 0)
                        return -ENOMEM;
                if (found.content == PATH_UNASKED)
                        agent->paths.next = agent->now + SOON;
                if (found.content == PATH_UNASKED || (vanishes && !string_list_contains(&agent->paths.doubted, path)))
                        found = earlier;
                if (path_findings_put(report, path, found) < 0)
                        return -ENOMEM;
        }
        string_list_swap(&doubted, &agent->paths.doubted);
        return 0;
}

/* Without memory, the next round tries again. */
void agent_tend_paths(Agent *agent) {
        const RegistryMachine *self = registry_machine(agent->registry, agent->machine);
        const PathFindings *told = registry_paths(agent->registry, agent->machine);
        _cleanup_path_findings_ PathFindings report = {0};
        _cleanup_string_list_ StringList wanted = {0};
        json_auto_t *before = NULL, *after = NULL;
        AgentPaths *paths = &agent->paths;

        if (agent->leaving || agent->now < paths->next)
                return;
        paths->next = agent->now + AGENT_VOLUME_ROUND;
        if (paths->refused)
                agent_touch_all(agent);
        paths->refused = false;
        if (registry_needed_paths(agent->registry, &wanted) < 0 || survey(agent, &wanted, told, &report) < 0)
                return;
        if (wanted.length == 0 && told->paths.length == 0) {
                paths->next = USEC_INFINITY;
                return;
        }
        before = path_findings_write(told);
        after = path_findings_write(&report);
        /* A write would list a machine again that was removed from the cluster. */
        if (paths->writing || !self || !self->present || json_equal(before, after))
                return;
        paths->writing = true;
        if (registry_put_paths(agent->registry, agent->machine, &report, on_written, paths) < 0)
                paths->writing = false;
}

void agent_paths_unit_changed(Agent *agent, const char *name) {
        const RegistryUnit *unit = name ? registry_unit(agent->registry, name) : NULL;

        if (!name || (unit && registry_text_has_paths(unit)))
                agent->paths.next = min_of(agent->paths.next, agent->now + SOON);
}
