/* Watches this machine's disks, and tells the cluster while one is nearly full. The store hears only of changes. */
#include "fleet/agent/agent-internal.h"
#include "fleet/registry/disks.h"

enum { ROUND_SEC = 3 };

static void on_written(void *userdata, const StoreReply *reply) {
        AgentDisks *disks = userdata;

        (void)reply; /* the next round compares with the mirror again */
        disks->writing = false;
}

static void agent_measure_disks(Agent *agent) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        AgentDisks *disks = &agent->disks;
        Disks now;

        agent->host->disks(agent->host, &now);
        /* An earlier run of this program has seen a full disk: the higher threshold holds for this run, too. */
        if (disks->known.length == 0 && registry_disk_full(agent->registry, agent->machine)) {
                disks->known = now;
                for (size_t i = 0; i < now.length; i++)
                        disks->known.items[i].nearly_full = true;
        }
        disks_judge(&now, &disks->known);
        disks->known = now;
        (void)disks_describe(&now, &text);
        if (!buffer_string(&text) || str_equals(buffer_string(&text), disks->full ?: ""))
                return;
        free(disks->full);
        disks->full = buffer_length(&text) > 0 ? buffer_steal_string(&text, NULL) : NULL;
        agent_note(agent, "%s", disks->full ?: "the disks have room again, and the machine takes new units");
}

void agent_tend_disks(Agent *agent) {
        AgentDisks *disks = &agent->disks;
        const RegistryMachine *machine;

        if (!agent->host || agent->leaving || agent->now < disks->next)
                return;
        disks->next = agent->now + ROUND_SEC * USEC_PER_SEC;
        agent_measure_disks(agent);
        machine = registry_machine(agent->registry, agent->machine);
        /* A write would list a machine again that was removed from the cluster. */
        if (disks->writing || !machine || !machine->present ||
            str_equals(disks->full ?: "", registry_disk_full(agent->registry, agent->machine) ?: ""))
                return;
        disks->writing = true;
        if (registry_set_disk_full(agent->registry, agent->machine, disks->full, on_written, disks) < 0)
                disks->writing = false;
}

void agent_list_disks(const Agent *agent, Disks *ret) {
        *ret = (Disks){0};
        if (!agent->host)
                return;
        agent->host->disks(agent->host, ret);
        disks_judge(ret, &agent->disks.known);
}
