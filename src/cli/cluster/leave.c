/* leave and remove: a machine stops belonging to its cluster. */
#include <errno.h>
#include <stdio.h>

#include "cli/cluster/this-machine.h"

static json_t *find_member(const json_t *members, const char *name_or_address) {
        json_t *member;
        size_t i;

        json_array_foreach (members, i, member) {
                const char *peer = json_string_value(json_array_get(json_object_get(member, "peerURLs"), 0)) ?: "";
                Url url = {0};

                (void)url_parse(peer, 0, &url, NULL);
                if (strcasecmp(json_text(member, "name"), name_or_address) == 0 ||
                    str_equals(url.host, name_or_address))
                        return member;
        }
        return NULL;
}

/* ---- leave ---- */

/* Its units go to other machines before the store does. Without `store` the cluster hears nothing. */
static int leave(const MachineHost *host, StoreLink *store, const char *name, const JoinAnswer *place, Error *error) {
        int r = machine_stop_units(host, error);

        if (r >= 0 && store)
                r = admission_undo(store, name, place, error);
        if (r < 0) {
                (void)machine_start_units(host, NULL);
                return r;
        }
        r = machine_take_down(host, error);
        return r < 0 ? r : machine_release_engine(host, error);
}

static int refuse_last(const ThisMachine *machine, Error *error) {
        return error_set(
                error, -EBUSY,
                "%s is the last machine of cluster \"%s\": leaving deletes all keys and units. \"faering cluster "
                "leave --end-cluster\" ends it",
                machine->identity.name, machine->cluster);
}

static int leave_orderly(const MachineHost *host, const ThisMachine *machine, bool end_cluster, Error *error) {
        JoinAnswer place = {.role = machine->identity.role};
        json_auto_t *members = NULL;
        _cleanup_store_link_ StoreLink store = {0};
        bool last;
        int r = this_machine_store(&store, error);

        if (r >= 0)
                r = store_link_list_members(&store, &members, error);
        if (r < 0)
                return error_prefix(
                        error, r,
                        "the cluster cannot be reached (\"faering cluster leave --force\" leaves anyway; then run "
                        "\"faering cluster remove %s\" on another machine)",
                        machine->identity.name);
        last = place.role == MACHINE_VOTER && json_array_size(members) < 2;
        if (last && !end_cluster)
                return refuse_last(machine, error);
        place.id = store_member_id(find_member(members, machine->identity.address));
        return leave(host, last ? NULL : &store, machine->identity.name, &place, error);
}

int cluster_verb_leave(void *userdata, int argc, char **argv) {
        const ClusterGroup *group = userdata;
        _cleanup_string_list_ StringList arguments = {0};
        bool force = false, end_cluster = false;
        const Option options[] = {
                {"force", 0, OPTION_SWITCH, NULL, NULL, "leave without telling the cluster, when it cannot be reached",
                 &force, NULL},
                {"end-cluster", 0, OPTION_SWITCH, NULL, NULL,
                 "on the last machine: delete the cluster's keys and units", &end_cluster, NULL},
                {0},
        };
        Error error = ERROR_NONE;
        ThisMachine machine;
        MachineHost host;
        int code, r;

        if (cluster_parse(group, "leave", options, argc, argv, &arguments, 0, &code) < 0)
                return code;
        r = this_machine_host(&host, &error);
        if (r >= 0)
                r = this_machine_read(&machine, &error);
        if (r >= 0) /* it would found the cluster again */
                r = host.services->stop(host.services->userdata, MACHINE_ASSEMBLE_UNIT, &error);
        if (r >= 0)
                r = force ? leave(&host, NULL, NULL, NULL, &error)
                          : leave_orderly(&host, &machine, end_cluster, &error);
        if (r < 0)
                return cluster_fail(group, "leave", &error);
        printf("%s does not belong to cluster \"%s\" any more. Its containers and images stay.\n",
               machine.identity.name, machine.cluster);
        return CLI_OK;
}

/* ---- remove ---- */

typedef struct Removal {
        char name[MACHINE_NAME_MAX + 1];
        MachineRole role;
} Removal;

static int remove_worker(StoreLink *store, const char *name, Removal *removal, Error *error) {
        _cleanup_store_node_ StoreNode *workers = NULL;
        int r = workers_list(store, &workers, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < workers->node_count; i++) {
                const StoreNode *worker = &workers->nodes[i];

                if (strcasecmp(store_node_name(worker), name) == 0 || str_equals(worker_address(worker), name)) {
                        *removal = (Removal){.role = MACHINE_WORKER};
                        (void)snprintf(removal->name, sizeof(removal->name), "%s", store_node_name(worker));
                        return worker_remove(store, removal->name, error);
                }
        }
        return error_set(error, -ENOENT,
                         "no machine of the cluster has the name or address %s; \"faering cluster status\" lists them",
                         name);
}

static int remove_machine(const char *name, const ThisMachine *machine, Removal *removal, Error *error) {
        _cleanup_store_link_ StoreLink store = {0};
        json_auto_t *members = NULL;
        json_t *member;
        int r = this_machine_store(&store, error);

        if (r >= 0)
                r = store_link_list_members(&store, &members, error);
        if (r < 0)
                return r;
        member = find_member(members, name);
        if (!member)
                return remove_worker(&store, name, removal, error);
        if (member == find_member(members, machine->identity.address))
                return error_set(error, -EINVAL, "that is this machine: use \"faering cluster leave\"");
        removal->role = MACHINE_VOTER;
        (void)snprintf(removal->name, sizeof(removal->name), "%s",
                       *json_text(member, "name") ? json_text(member, "name") : name);
        return store_link_remove_member(&store, store_member_id(member), error);
}

/* It has the authority's key, with which it could let itself in again. */
static int lock_out(const ClusterGroup *group, const char *name) {
        Error error = ERROR_NONE;

        printf("%s is removed. As it has the key of the cluster's CA, all machines get new certificates now.\n", name);
        cli_flush();
        if (cluster_renew(&error) >= 0)
                return CLI_OK;
        cli_complain(group->program, "remove: the certificates of %s are still valid: %s", name, error.text);
        return CLI_FAILED;
}

int cluster_verb_remove(void *userdata, int argc, char **argv) {
        const ClusterGroup *group = userdata;
        _cleanup_string_list_ StringList arguments = {0};
        Removal removal = {0};
        Error error = ERROR_NONE;
        ThisMachine machine;
        MachineHost host;
        int code, r;

        if (cluster_parse(group, "remove", NULL, argc, argv, &arguments, 1, &code) < 0)
                return code;
        r = this_machine_host(&host, &error);
        if (r >= 0)
                r = this_machine_read(&machine, &error);
        if (r >= 0)
                r = remove_machine(arguments.items[0], &machine, &removal, &error);
        if (r < 0)
                return cluster_fail(group, "remove", &error);
        if (removal.role == MACHINE_VOTER)
                return lock_out(group, removal.name);
        printf("%s is removed, and the cluster refuses it.\n", removal.name);
        return CLI_OK;
}
