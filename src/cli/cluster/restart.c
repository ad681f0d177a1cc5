/* restart: of this machine's store, while no other member restarts. Packages do this after an upgrade, which may come to
 * all machines at once. */
#include <errno.h>
#include <stdio.h>

#include "base/clock.h"
#include "cli/cluster/cluster.h"
#include "cli/this-machine.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/paths.h"
#include "os/run-program.h"

/* The machine that wrote it restarts. It expires, since that machine may be switched off meanwhile. */
#define LOCK "/_faering/restart"

enum {
        LOCK_SECONDS = 240,
        PATIENCE_SECONDS = 300, /* longer than any lock */
        ELECTION_SECONDS = 30,  /* after which a cluster without a leader has lost its majority */
};

enum { STATUS_SERVER = 500 };

static bool is_over(Usec since, Usec seconds) {
        return clock_monotonic() - since > seconds * USEC_PER_SEC;
}

/* *ret_mine: the lock's index, for its release. 0: there is none, as the cluster has no majority that a restart could take away, or this
 * machine is a worker, whose store keeps nothing. */
static int wait_for_turn(System *system, const char *name, uint64_t *ret_mine, Error *error) {
        const StoreRequest take = {.verb = STORE_SET,
                                   .key = LOCK,
                                   .value = name,
                                   .exist = STORE_EXIST_MUST_NOT,
                                   .has_ttl = true,
                                   .ttl = LOCK_SECONDS};
        Usec begin = clock_monotonic();
        bool told = false;

        *ret_mine = 0;
        while (!is_over(begin, PATIENCE_SECONDS)) {
                _cleanup_store_link_ StoreLink store = {0};
                _cleanup_store_reply_ StoreReply reply = {0};
                int r = this_machine_store(&store, error);
                bool held;

                if (r < 0)
                        return r;
                (void)store_link_ask(&store, &take, &reply, NULL);
                held = reply.code == STORE_KEY_EXISTS;
                if (!held && reply.status > 0 && reply.status < STATUS_SERVER) {
                        *ret_mine = reply.node ? reply.node->created : 0;
                        return 0;
                }
                if (!held && is_over(begin, ELECTION_SECONDS))
                        return 0;
                if (held && !told) {
                        printf("Waiting until the store of another machine has restarted.\n");
                        cli_flush();
                        told = true;
                }
                system_sleep(system, BOARD_PAUSE);
        }
        return error_set(error, -EBUSY,
                         "stores of other machines have been restarting for %d minutes, so this one still runs as it "
                         "was. Run \"faering "
                         "cluster restart\" again when \"faering cluster status\" shows no problem",
                         PATIENCE_SECONDS / 60);
}

/* Until a majority has it again: from then on another may restart. */
static int wait_until_back(System *system, Error *error) {
        Usec begin = clock_monotonic();

        while (!is_over(begin, LOCK_SECONDS)) {
                _cleanup_store_link_ StoreLink store = {0};

                if (this_machine_store(&store, NULL) >= 0 && store_link_has_majority(&store))
                        return 0;
                system_sleep(system, BOARD_PAUSE);
        }
        return error_set(error, -ETIMEDOUT,
                         "the store has restarted, but does not reach a majority of the cluster. \"journalctl "
                         "-u " MACHINE_STORE_UNIT "\" says why");
}

static void release(uint64_t mine) {
        const StoreRequest request = {.verb = STORE_DELETE, .key = LOCK, .prev_index = mine};
        _cleanup_store_link_ StoreLink store = {0};

        if (this_machine_store(&store, NULL) >= 0)
                (void)store_link_ask(&store, &request, NULL, NULL);
}

static int restart_in_turn(System *system, Error *error) {
        const char *const restart[] = {"systemctl", "restart", MACHINE_STORE_UNIT, NULL};
        char name[HOST_NAME_MAX + 1] = "";
        uint64_t mine;
        int r;

        (void)gethostname(name, sizeof(name) - 1);
        r = wait_for_turn(system, name, &mine, error);
        if (r < 0)
                return r;
        r = run_program(restart, (Slice){"", 0}, error);
        if (mine && (r >= 0 || r == -ETIMEDOUT)) /* a large store takes longer, and goes on starting */
                r = wait_until_back(system, error);
        if (mine)
                release(mine);
        return r;
}

int cluster_verb_restart(void *userdata, VerbCall *call) {
        const ClusterGroup *group = userdata;
        Error error = ERROR_NONE;

        if (!verb_read(call, NULL))
                return call->exit_code;
        return restart_in_turn(group->system, &error) < 0 ? cluster_fail(group, "restart", &error) : CLI_OK;
}
