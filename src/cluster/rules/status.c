/* "faering cluster status": the machines, and everything that keeps the cluster or this machine from working. It needs no majority. */
#include <errno.h>
#include <stdio.h>

#include "cluster/rules/census.h"
#include "cluster/rules/hello.h"
#include "cluster/rules/keys.h"

typedef struct Looking {
        System *system;
        Self self;
        Census census;
        uint64_t leader;
        Error store_trouble; /* "": this machine's store answers */
        ClusterStatus status;
        int failure; /* of memory */
} Looking;

void cluster_status_deinit(ClusterStatus *status) {
        free(take_ptr(status->machines));
        status->machine_count = 0;
        string_list_deinit(&status->notes);
}

static void looking_deinit(Looking *looking) {
        self_deinit(&looking->self);
        cluster_census_deinit(&looking->census);
        cluster_status_deinit(&looking->status);
}

static bool is_client(const Looking *looking) {
        return looking->self.own.role == MACHINE_CLIENT;
}

/* Takes `text`, which makes the cluster count as not healthy. */
static void add_trouble(Looking *looking, char *text) {
        looking->status.healthy = false;
        if (string_list_take(&looking->status.notes, text) < 0)
                looking->failure = -ENOMEM;
}

/* ---- unfinished commands ---- */

static void note_unfinished(Looking *looking) {
        _cleanup_keys_ Keys keys = {0};
        Error error = ERROR_NONE;
        bool is_renewing = false;

        if (unfinished_check_other(looking->system, "", &error) < 0) {
                looking->status.unfinished = true;
                add_trouble(looking, str_printf("%s.", error.text));
        }
        (void)system_get(looking->system, STORE_HERE, UNFINISHED_KEY,
                         looking->status.has_majority ? READ_QUORUM : READ_LOCAL, &keys, NULL);
        for (size_t i = 0; i < keys.values.length; i++) {
                looking->status.unfinished = is_renewing = true;
                add_trouble(looking, str_printf("\"faering cluster %s\" has not finished: run it again on a voter, "
                                                "unless it is still running.",
                                                keys.values.items[i]));
        }
        if (!is_renewing && !is_client(looking) && looking->self.trusted &&
            self_check_single_authority(&looking->self, &error) < 0) {
                looking->status.unfinished = true;
                add_trouble(looking, str_printf("On this machine %s.", error.text));
        }
}

/* ---- the machines ---- */

/* The store's roster if there is one, else the copy on disk. Without a majority the copy may know later addresses. */
static int find_roster(Looking *looking, Error *error) {
        System *system = looking->system;
        Roster *roster = &looking->census.roster;
        int r;

        looking->leader = system_leader(system, STORE_HERE);
        if (looking->leader != 0 && roster_read(system, STORE_HERE, READ_QUORUM, roster, NULL) >= 0) {
                looking->status.has_majority = true;
                return 0;
        }
        r = roster_read(system, STORE_HERE, READ_LOCAL, roster, &looking->store_trouble);
        if (r == -EACCES && !*looking->self.key)
                return error_set(error, r, "only root and the group faering may look at the cluster");
        if (r >= 0) {
                looking->store_trouble = ERROR_NONE;
                (void)roster_keep_moves(roster, &looking->self.roster);
                return 0;
        }
        roster_foreach (machine, &looking->self.roster) {
                machine->has_started = true;
                if (roster_add(roster, machine) < 0)
                        return -ENOMEM;
        }
        looking->self.own.has_started = true;
        return roster->count > 0 || is_client(looking) ? 0 : roster_add(roster, &looking->self.own);
}

static const char *describe_role(const Looking *looking, const Machine *machine) {
        const Presence *presence = census_of(&looking->census, machine);

        if (machine->role == MACHINE_WORKER)
                return "worker";
        if (looking->status.has_majority && machine->member == looking->leader)
                return "leader";
        if (!presence->answers && !looking->census.knows_votes)
                return "member";
        return presence->votes ? "voter" : "copy";
}

static int add_machines(Looking *looking) {
        ClusterStatus *status = &looking->status;

        status->machines = calloc(looking->census.roster.count + 1, sizeof(*status->machines));
        if (!status->machines)
                return -ENOMEM;
        roster_foreach (machine, &looking->census.roster) {
                const Presence *presence = census_of(&looking->census, machine);
                StatusMachine *row = &status->machines[status->machine_count++];

                *row = (StatusMachine){.role = describe_role(looking, machine),
                                       .answers = presence->answers,
                                       .absence = presence->absence,
                                       .votes = presence->votes};
                TEXT_COPY(row->name, machine->name);
                TEXT_COPY(row->id, machine->id);
                TEXT_COPY(row->address, machine->address);
                TEXT_COPY(row->state, presence->state);
                status->voters += presence->votes;
                status->voters_answering += presence->votes && presence->answers;
                status->healthy = status->healthy && presence->answers;
                if (!machine->has_started && *machine->name)
                        add_trouble(looking, str_printf("\"faering cluster join\" has not finished on %s: run it again "
                                                        "there, or run \"faering machine remove %s\".",
                                                        machine->name, machine->name));
        }
        return 0;
}

/* ---- why there is no majority ---- */

/* True if another member has explained it. */
static bool ask_others(Looking *looking) {
        _cleanup_replies_ Replies replies = {0};
        Error error = ERROR_NONE;
        const Reply *best = NULL;
        bool is_disputed = false;

        if (hello_ask(looking->system, &looking->self, true, &replies) >= 0)
                best = replies_find_best(&replies, &looking->self, &is_disputed);
        if (is_disputed)
                add_trouble(looking, strdup("The members that answer disown each other, and this machine cannot tell "
                                            "which of them was removed. It waits until another member runs, or the "
                                            "removed one is off."));
        else if (best && reply_check_standing(best, &looking->self, &error) < 0)
                add_trouble(looking, str_printf("%s.", error.text));
        else if (best && reply_is_ahead(best, &looking->self))
                add_trouble(looking,
                            strdup("This machine has missed a renewal of the certificates, and fetches them by "
                                   "itself. If it does not, \"journalctl -u faering-keeper\" says why."));
        else if (best)
                add_trouble(looking,
                            str_printf("%s has a majority and works, but this machine is not in touch with it. "
                                       "\"journalctl -u faering-store -u faering-keeper\" says why.",
                                       best->from->name));
        return best || is_disputed;
}

static void explain_silence(Looking *looking) {
        _cleanup_buffer_ Buffer absent = BUFFER_INIT;
        _cleanup_free_ char *refusal = NULL;
        const size_t voters = looking->status.voters, answering = looking->status.voters_answering;
        Error error = ERROR_NONE;

        if (is_client(looking) && *looking->store_trouble.text) {
                add_trouble(looking,
                            str_printf("The state of the cluster is unknown, and these are the machines that it had "
                                       "last: %s.",
                                       looking->store_trouble.text));
                return;
        }
        if (self_check_address(looking->system, &looking->self, &error) < 0) {
                add_trouble(looking, str_printf("%s.", error.text));
                return;
        }
        if (system_read(looking->system, MACHINE_REFUSED, &refusal, NULL) >= 0) {
                add_trouble(looking, str_printf("%.*s.", (int)strcspn(refusal, "\n"), refusal));
                return;
        }
        if (*looking->store_trouble.text)
                add_trouble(looking, str_printf("The store cannot be asked here: %s.", looking->store_trouble.text));
        if (!is_client(looking) && *looking->self.key && ask_others(looking))
                return;
        roster_foreach (machine, &looking->census.roster) {
                const Presence *presence = census_of(&looking->census, machine);

                if (presence->votes && !presence->answers)
                        text_list(&absent, machine_label(machine));
        }
        if (answering > voters / 2)
                add_trouble(looking,
                            strdup("The cluster has no leader just now. If that lasts, the members cannot reach "
                                   "each other's port 2380; \"journalctl -u faering-store\" says more."));
        else
                add_trouble(
                        looking,
                        str_printf("The cluster has no majority: %zu of its %zu voters answer, and it needs %zu. "
                                   "Units go on running, but nothing can be changed. Start these machines: %s. If "
                                   "they have new addresses, run \"faering cluster readdress\" on them. If they are "
                                   "lost for good, \"faering cluster recover\" on a member explains how to go on.",
                                   answering, voters, voters / 2 + 1, text_of(&absent)));
        if (!is_client(looking) && answering <= voters / 2 && answering < 2)
                add_trouble(looking,
                            strdup("Look at the other machines first: if all of these were replaced while this "
                                   "one was off, it knows no member any more, and has to be removed and to "
                                   "join again."));
}

/* ---- the command ---- */

static int look(Looking *looking, Error *failure) {
        const Self *self = &looking->self;
        Error error = ERROR_NONE;
        int r = find_roster(looking, failure);

        if (r < 0)
                return r;
        r = census_count(looking->system, self, &looking->census);
        if (r < 0)
                return r;
        (void)snprintf(looking->status.heading, sizeof(looking->status.heading), "Cluster \"%s\"; this %s is %s.",
                       self->cluster, is_client(looking) ? "client" : "machine", self->own.name);
        TEXT_COPY(looking->status.cluster, self->cluster);
        r = add_machines(looking);
        if (r < 0)
                return r;
        if (!looking->status.has_majority)
                explain_silence(looking);
        else if (self_check_address(looking->system, self, &error) < 0)
                add_trouble(looking, str_printf("%s.", error.text));
        note_unfinished(looking);
        if (authority_is_provisional(slice_from(self->trusted)))
                return string_list_add(&looking->status.notes,
                                       "The token of the cloud-configs still lets machines in; \"journalctl -u "
                                       "faering-assemble\" says what it waits for.");
        return 0;
}

int command_status(System *system, ClusterStatus *ret, Error *error) {
        _cleanup_(looking_deinit) Looking looking = {.system = system, .status = {.healthy = true}};
        int r = self_read(system, &looking.self, error);

        if (r < 0) {
                note_unfinished(&looking);
                if (!looking.status.unfinished)
                        return r;
                TEXT_COPY(looking.status.heading, "This machine has no certificate of a cluster.");
        } else {
                r = look(&looking, error);
                if (r < 0)
                        return r;
        }
        if (looking.failure < 0)
                return looking.failure;
        *ret = looking.status;
        looking.status = (ClusterStatus){0};
        return 0;
}
