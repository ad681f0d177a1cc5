/*
 * A healthy machine only asks its own store, at the local socket, which the store makes itself and which so starts nothing.
 * The other machines are asked only to explain a missing majority.
 */
#include "monitoring/status/console/console-cluster.h"

#include <errno.h>

#include "cluster/assemble/assemble.h"
#include "cluster/rules/commands.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/self.h"
#include "monitoring/status/console/console-text.h"

/* A census costs a TLS handshake with each machine, and a line in the journal of workers. So the interval grows. */
#define CENSUS_STEP (15 * USEC_PER_SEC)
#define CENSUS_INTERVAL_MAX (180 * USEC_PER_SEC)

enum { SHORT_REASON_MAX = 200 }; /* behind a longer one, another note would not fit on the screen */

static void add_state(Buffer *screen, const char *state, const char *reason) {
        console_text_add(screen, "Cluster:", state);
        if (*reason)
                console_text_add(screen, "", reason);
}

static bool store_runs(System *system) {
        _cleanup_keys_ Keys keys = {0};
        const int r = system_get(system, STORE_HERE, UNFINISHED_KEY, READ_LOCAL, &keys, NULL);

        return r != -ENOENT && r != -ECONNREFUSED;
}

static bool has_majority(System *system) {
        _cleanup_keys_ Keys keys = {0};

        return system_leader(system, STORE_HERE) != 0 &&
               system_get(system, STORE_HERE, UNFINISHED_KEY, READ_QUORUM, &keys, NULL) >= 0;
}

/* False if faering-assemble has nothing to say. */
static bool add_assembly(System *system, Buffer *screen) {
        _cleanup_free_ char *note = NULL;

        if (system_read(system, ASSEMBLE_NOTE, &note, NULL) < 0 && system_has(system, ASSEMBLE_SETTINGS))
                add_state(screen, "not joined yet: waiting for the network", "");
        else if (note && *note)
                add_state(screen, note, "");
        else
                return false;
        return true;
}

static const char *explain_outage(ConsoleCluster *cluster) {
        _cleanup_(cluster_status_deinit) ClusterStatus status = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (system_now(cluster->system) < cluster->next_census)
                return cluster->outage.text;
        if (command_status(cluster->system, &status, &cluster->outage) == 0) {
                for (size_t i = 0; i < status.notes.length && buffer_length(&text) < SHORT_REASON_MAX; i++)
                        (void)buffer_printf(&text, "%s ", status.notes.items[i]);
                (void)error_set(&cluster->outage, -EREMOTEIO, "%s", buffer_string(&text) ?: "");
        }
        cluster->census_interval = min_of(cluster->census_interval + CENSUS_STEP, CENSUS_INTERVAL_MAX);
        cluster->next_census = system_now(cluster->system) + cluster->census_interval;
        return cluster->outage.text;
}

static void add_membership(ConsoleCluster *cluster, const Self *self, Buffer *screen) {
        System *system = cluster->system;
        _cleanup_free_ char *text = NULL;
        Error error = ERROR_NONE;

        if (self_check_address(system, self, &error) < 0) {
                add_state(screen, "cut off", error.text);
        } else if (has_majority(system)) {
                cluster->next_census = cluster->census_interval = 0;
                text = str_printf("member of \"%s\" as %s%s", self->cluster,
                                  self->own.role == MACHINE_WORKER ? "the worker " : "", self->own.name);
                add_state(screen, text ?: "member", "");
        } else if (system_read(system, MACHINE_REFUSED, &text, NULL) >= 0) {
                add_state(screen, "refused by the others", text);
        } else if (!store_runs(system)) {
                add_state(screen, "this machine's store does not run",
                          "If that lasts, \"systemctl status faering-store\" over ssh says why.");
        } else {
                add_state(screen, "no majority in reach", explain_outage(cluster));
        }
}

void console_cluster_add(ConsoleCluster *cluster, Buffer *screen) {
        System *system = cluster->system;
        _cleanup_self_ Self self = {0};
        Error error = ERROR_NONE;
        const int r = self_read(system, &self, &error);
        /* Founders have certificates while they still wait for each other. */
        const bool is_new = r == -ENOENT || !system_has(system, MACHINE_STORE_DATA) ||
                            str_equals(unfinished_read(system).verb, "join");

        if (is_new && add_assembly(system, screen))
                return;
        if (unfinished_check_other(system, "", &error) < 0)
                add_state(screen, "a change is under way, or was interrupted", error.text);
        else if (r >= 0)
                add_membership(cluster, &self, screen);
        else if (r != -ENOENT)
                add_state(screen, "unknown", error.text);
        else if (store_runs(system))
                add_state(screen,
                          has_majority(system) ? "member of a cluster without certificates" : "no majority in reach",
                          "");
        else
                add_state(screen, "not in a cluster",
                          "Log in over ssh. Start one with \"sudo faering cluster init\", or run the command that "
                          "\"faering cluster token\" prints on a machine of yours.");
}
