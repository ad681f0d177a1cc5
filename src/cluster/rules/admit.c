/* Checks everything about a newcomer first, and then changes the store. */
#include "cluster/rules/admit.h"

#include <errno.h>
#include <strings.h>

#include "base/json.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/machine.h"
#include "cluster/rules/renewal.h"
#include "cluster/rules/self.h"
#include "net/worker.h"

static int check_token(System *system, const JoinRequest *request, MachineRole *ret_role, Error *error) {
        _cleanup_keys_ Keys token = {0};
        char hash[TOKEN_HASH_MAX];
        int r;

        token_hash(request->secret, hash);
        r = system_get(system, STORE_HERE, key_in(TOKENS_KEY, hash).text, READ_QUORUM, &token, error);
        if (r < 0)
                return error_prefix(error, r, "cannot look up the token in the cluster's store");
        if (token.values.length == 0)
                return error_set(error, -EACCES,
                                 "the token has expired or was revoked: \"faering cluster token\" on a machine of the "
                                 "cluster prints a new one");
        if (machine_role_parse(token.values.items[0], ret_role) < 0)
                return error_set(error, -EREMOTEIO, "the token is for a role that this version does not know");
        return 0;
}

/* A renewal lists the machines after it has said that it is under way. One that was added later would get the old CA. */
static int check_renewal(System *system, Error *error) {
        _cleanup_keys_ Keys trust = {0};
        int r = unfinished_check(system, error);

        if (r < 0)
                return r;
        r = system_get(system, STORE_HERE, RENEWAL_KEY "/trust", READ_QUORUM, &trust, error);
        if (r < 0 || trust.values.length == 0)
                return r;
        return error_set(error, -EBUSY, "the cluster's certificates are being replaced: try again in a minute");
}

/* ---- other machines ---- */

static int refuse_copy(const char *name, const char *address, Error *error) {
        if (!*name)
                return error_set(error, -EEXIST,
                                 "the machine at %s has the same /etc/machine-id. If this machine is a copy of "
                                 "it, " ADVICE_NEW_ID ". If it is the same one, try again in a minute",
                                 address);
        return error_set(
                error, -EEXIST,
                "the machine at %s has the same /etc/machine-id. If this machine is a copy of it, " ADVICE_NEW_ID
                ". If it is the same one, run \"faering machine remove %s\" on a voter first",
                address, name);
}

/* An attempt that was cut short leaves a member that has never started, or a worker at the same address. */
static bool is_left_over(const Machine *machine, const JoinRequest *request) {
        const bool same_id = str_equals(machine->id, request->machine);
        const bool same_address = str_equals(machine->address, request->address);

        return machine->role == MACHINE_WORKER ? same_id && same_address : !machine->has_started && same_address;
}

static int check_against(const Machine *machine, const JoinRequest *request, MachineRole role, Error *error) {
        if (is_left_over(machine, request))
                return 0;
        /* workers behind one NAT have the same address */
        if (str_equals(machine->address, request->address) && (role == MACHINE_VOTER || machine->role == MACHINE_VOTER))
                return error_set(error, -EEXIST,
                                 "%s belongs to the cluster already, as %s: if that machine was reinstalled, run "
                                 "\"faering machine remove %s\" on another one first",
                                 request->address, machine->name, machine->name);
        if (str_equals(machine->id, request->machine))
                return refuse_copy(machine->name, machine->address, error);
        if (strcasecmp(machine->name, request->name) == 0)
                return error_set(error, -ENOTUNIQ, ADMIT_NAME_TAKEN " %s: choose a name with --name", machine->name);
        return 0;
}

/* What the machine's fleet has registered, below any prefix. *ret is NULL if it is not registered, or with nothing that is JSON. */
static int read_registration(System *system, const char *id, json_t **ret, Error *error) {
        _cleanup_string_list_ StringList prefixes = {0};
        int r = keys_fleet_prefixes(system, STORE_HERE, READ_QUORUM, &prefixes, error);

        if (r < 0)
                return r;
        *ret = NULL;
        for (size_t i = 0; !*ret && i < prefixes.length; i++) {
                _cleanup_free_ char *key = str_printf("%s/machines/%s/object", prefixes.items[i], id);
                _cleanup_keys_ Keys presence = {0};

                r = key ? system_get(system, STORE_HERE, key, READ_QUORUM, &presence, error) : -ENOMEM;
                if (r < 0)
                        return r;
                if (presence.values.length > 0)
                        *ret = json_loads(presence.values.items[0], 0, NULL);
        }
        return 0;
}

/* The newcomer gets the timing that this machine's fleet runs with, wherever that was set. While it does not run, its file counts. */
static int find_failover(System *system, char **ret, Error *error) {
        json_auto_t *machine = NULL;
        char id[MACHINE_ID_MAX];
        int r = self_read_id(system, id, error);

        if (r < 0)
                return r;
        r = read_registration(system, id, &machine, error);
        if (r < 0)
                return r;
        if (!machine)
                return settings_read_failover(system, ret, error);
        if (!*json_text(machine, "Failover"))
                return 0;
        *ret = strdup(json_text(machine, "Failover"));
        return *ret ? 0 : -ENOMEM;
}

/* Two machines with one ID would overwrite each other's state. Members of version 0.2.0 have no record, but fleet knows them. */
static int check_fleets(System *system, const JoinRequest *request, Error *error) {
        json_auto_t *machine = NULL;
        int r = read_registration(system, request->machine, &machine, error);

        if (r < 0 || !machine || str_equals(json_text(machine, "PublicIP"), request->address))
                return r;
        return refuse_copy("", json_text(machine, "PublicIP"), error);
}

/* A member that the others cannot dial never gets the log. Without its other ports a machine works, but lacks something. */
static int check_ports(System *system, const JoinRequest *request, JoinAnswer *answer, Error *error) {
        const size_t count = request->listens ? JOIN_PORTS_OF(answer->role) : 0;
        _cleanup_buffer_ Buffer closed = BUFFER_INIT;
        Knock knocks[ARRAY_SIZE(join_ports)];
        bool is_fatal = false;

        for (size_t i = 0; i < count; i++)
                knocks[i] = (Knock){.address = request->address, .port = join_ports[i]};
        system_knock(system, NULL, knocks, count);
        for (size_t i = 0; i < count; i++) {
                if (knocks[i].is_open)
                        continue;
                (void)buffer_printf(&closed, "%s%u", buffer_length(&closed) > 0 ? ", " : "", knocks[i].port);
                is_fatal = is_fatal || knocks[i].port == PEER_PORT;
        }
        if (is_fatal)
                return error_set(error, -EHOSTUNREACH,
                                 "the cluster cannot reach this machine at %s (TCP ports: %s). Open these ports in its "
                                 "firewall, or name another address with --address. A machine behind NAT can only join "
                                 "as a worker (\"faering cluster token --worker\")",
                                 request->address, text_of(&closed));
        if (buffer_length(&closed) == 0)
                return 0;
        answer->warning = str_printf(
                "The cluster cannot reach this machine at %s (TCP ports: %s), because of a firewall or NAT. It runs "
                "units, but other machines cannot %s, and their status says that it does not answer.",
                request->address, text_of(&closed),
                answer->role == MACHINE_WORKER ? "read its logs" : "use what it serves at these ports");
        return answer->warning ? 0 : -ENOMEM;
}

/* ---- adding it ---- */

int admission_undo(System *system, const char *at, const Machine *machine, Error *error) {
        return machine->role == MACHINE_VOTER
                       ? system_remove_member(system, at, machine->member, error)
                       : system_clear(system, at, key_in(WORKERS_KEY, machine->name).text, error);
}

void admit_host(Identity *identity, const char *host) {
        const size_t length = strlen(identity->name);
        const bool is_own = strncasecmp(host, identity->name, length) == 0 && host[length] == '.';

        TEXT_COPY(identity->host,
                  machine_host_is_valid(host) && (is_own || identity->role == MACHINE_VOTER) ? host : "");
}

/* "m1=URL,m2=URL", without members that have not started. A worker gets the URLs for clients, and learns at /v2/members there who
 * the members are. */
static char *describe_members(const Roster *roster, const Machine *newcomer) {
        const bool votes = newcomer->role == MACHINE_VOTER;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        roster_foreach (machine, roster)
                if (machine->role == MACHINE_VOTER && (machine->has_started || machine->member == newcomer->member))
                        (void)buffer_printf(&text, "%s%s=%s%s", buffer_length(&text) > 0 ? "," : "", machine->name,
                                            address_url(machine->address, votes ? PEER_PORT : CLIENT_PORT).text,
                                            votes ? "" : "/v2");
        return buffer_steal_string(&text, NULL);
}

static int finish(System *system, const Machine *newcomer, JoinAnswer *answer, Error *error) {
        int r = roster_record(system, newcomer, error);

        if (r < 0)
                return r;
        r = check_renewal(system, error);
        if (r < 0)
                return r;
        r = roster_read(system, STORE_HERE, READ_QUORUM, &answer->roster, error);
        if (r < 0)
                return r;
        answer->roster.generation = authority_generation_of(slice_from(answer->certificate));
        answer->id = newcomer->member;
        answer->members = describe_members(&answer->roster, newcomer);
        return answer->members ? 0 : -ENOMEM;
}

/* The store may have added the member although its answer was lost. The newcomer is told no, and will not start it. */
static void undo_unanswered(System *system, const JoinRequest *request) {
        _cleanup_roster_ Roster roster = {0};

        if (roster_read(system, STORE_HERE, READ_QUORUM, &roster, NULL) < 0)
                return;
        roster_foreach (machine, &roster)
                if (is_left_over(machine, request))
                        (void)admission_undo(system, STORE_HERE, machine, NULL);
}

static int add(System *system, const Roster *roster, const JoinRequest *request, JoinAnswer *answer, Error *error) {
        Machine newcomer = {.role = answer->role, .returns = request->has_keeper};
        int r = authority_key_digest(slice_from(answer->certificate), newcomer.key, error);

        if (r < 0)
                return r;
        TEXT_COPY(newcomer.name, request->name);
        TEXT_COPY(newcomer.id, request->machine);
        TEXT_COPY(newcomer.address, request->address);
        roster_foreach (machine, roster) {
                r = is_left_over(machine, request) ? admission_undo(system, STORE_HERE, machine, error) : 0;
                if (r < 0)
                        return r;
        }
        if (newcomer.role == MACHINE_VOTER) {
                r = system_add_member(system, address_url(request->address, PEER_PORT).text, &newcomer.member, error);
                if (r < 0) {
                        undo_unanswered(system, request);
                        return r;
                }
        }
        r = finish(system, &newcomer, answer, error);
        if (r < 0)
                (void)admission_undo(system, STORE_HERE, &newcomer, NULL); /* otherwise the next attempt does it */
        return r;
}

static int sign(const Authority *authority, const JoinRequest *request, JoinAnswer *answer, Error *error) {
        _cleanup_buffer_ Buffer certificate = BUFFER_INIT;
        Identity identity = {.role = answer->role};
        int r;

        TEXT_COPY(identity.name, request->name);
        TEXT_COPY(identity.address, request->address);
        admit_host(&identity, request->host);
        r = authority_sign(authority, slice_from(request->request), &identity, 0, &certificate, error);
        if (r < 0)
                return r;
        answer->certificate = buffer_steal_string(&certificate, NULL);
        answer->authority_key = answer->role == MACHINE_VOTER ? slice_dup(authority->key) : NULL;
        return answer->certificate && (answer->authority_key || answer->role != MACHINE_VOTER) ? 0 : -ENOMEM;
}

static int check(System *system, const Roster *roster, const JoinRequest *request, JoinAnswer *answer, Error *error) {
        int r = check_renewal(system, error);

        if (r < 0)
                return r;
        roster_foreach (machine, roster) {
                r = check_against(machine, request, answer->role, error);
                if (r < 0)
                        return r;
        }
        if (roster_has_stale_members(roster))
                return error_set(error, -EBUSY, "a member is just getting its new address: try again in a minute");
        r = check_fleets(system, request, error);
        return r < 0 ? r : check_ports(system, request, answer, error);
}

int admit(System *system, const Authority *authority, const JoinRequest *request, JoinAnswer *ret, Error *error) {
        _cleanup_join_answer_ JoinAnswer answer = {0};
        _cleanup_roster_ Roster roster = {0};
        int r = check_token(system, request, &answer.role, error);

        if (r < 0)
                return r;
        if (request->only_votes && answer.role == MACHINE_WORKER)
                return error_set(error, -EACCES, JOIN_WORKER_CANNOT_VOTE);
        r = sign(authority, request, &answer, error);
        if (r < 0)
                return r;
        r = roster_read(system, STORE_HERE, READ_QUORUM, &roster, error);
        if (r < 0)
                return r;
        r = check(system, &roster, request, &answer, error);
        if (r < 0)
                return r;
        r = find_failover(system, &answer.failover, error);
        if (r < 0)
                return r;
        r = add(system, &roster, request, &answer, error);
        if (r < 0)
                return r;
        *ret = answer;
        answer = (JoinAnswer){0};
        return 0;
}
