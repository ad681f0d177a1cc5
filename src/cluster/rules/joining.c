/* "faering cluster join": the newcomer's side. admit.c has the voter's. */
#include <errno.h>

#include "base/json.h"
#include "base/secret.h"
#include "cluster/rules/admit.h"
#include "cluster/rules/founding.h"
#include "cluster/rules/hello.h"
#include "cluster/rules/port.h"

enum { HTTP_OK = 200, HTTP_UNAVAILABLE = 503 };

typedef struct Joining {
        System *system;
        const Invitation *invitation;
        Identity identity;
        JoinRequest request;
        Buffer authority, key;
        JoinAnswer answer;
        JoinRetry retry;
} Joining;

static void joining_deinit(Joining *joining) {
        join_request_deinit(&joining->request);
        buffer_deinit(&joining->authority);
        secret_deinit(&joining->key);
        join_answer_deinit(&joining->answer);
}

/* ---- with a voter ---- */

/* Anybody may have sent the CA's certificate: the token tells whether it is the right one. */
static int fetch_authority(Joining *joining, Error *error) {
        const Invitation *invitation = joining->invitation;
        const PortCall call = {.host = invitation->host, .port = invitation->port, .path = JOIN_AUTHORITY_PATH};
        _cleanup_free_ char *body = NULL;
        PortAnswer answer = {0};
        Error why = ERROR_NONE;
        int r = system_call(joining->system, &call, &answer, &why);

        joining->retry = r < 0 ? JOIN_RETRY_LATER : JOIN_RETRY_NEVER;
        if (r < 0)
                return error_set(error, r,
                                 "%s does not answer at port %u (%.300s). Is it a machine of the cluster, and does its "
                                 "firewall let other machines reach that port? They also need the TCP ports 2374, "
                                 "2379, 2380 and "
                                 "49154, and UDP port 2372",
                                 invitation->host, invitation->port, why.text);
        body = answer.body;
        if (authority_pick(slice_from(body ?: ""), invitation->token.authority, &joining->authority) >= 0)
                return 0;
        return error_set(
                error, -EPERM,
                "%s does not belong to the token's cluster; the secret was not sent. \"faering cluster token\" "
                "on a machine of the cluster prints address and token",
                invitation->host);
}

static int make_request(Joining *joining, Error *error) {
        JoinRequest *request = &joining->request;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = self_read_id(joining->system, request->machine, error);

        if (r < 0)
                return r;
        r = authority_make_request(&text, &joining->key, error);
        if (r < 0)
                return r;
        memcpy(request->secret, joining->invitation->token.secret, TOKEN_PART);
        TEXT_COPY(request->name, joining->identity.name);
        TEXT_COPY(request->address, joining->identity.address);
        TEXT_COPY(request->host, joining->identity.host);
        request->has_keeper = request->listens = true;
        request->only_votes = joining->invitation->newcomer.only_votes;
        request->request = buffer_steal_string(&text, NULL);
        return request->request ? 0 : -ENOMEM;
}

static int prepare(Joining *joining, Error *error) {
        const Invitation *invitation = joining->invitation;
        int r;

        if (token_is_founding(&invitation->token))
                return error_set(error, -EINVAL,
                                 "the token is for the cloud-configs of machines that create a cluster: \"faering "
                                 "cluster token\" on a machine of the cluster prints one for others");
        r = machine_identify(joining->system, &invitation->newcomer, invitation->host, &joining->identity, error);
        if (r < 0)
                return r;
        r = make_request(joining, error);
        return r < 0 ? r : fetch_authority(joining, error);
}

/* The voter tries these ports before it admits the machine. One that is taken is reported by the daemon that needs it. */
static void open_ports(const Joining *joining) {
        const char *address = joining->identity.address;

        for (size_t i = 0; i < ARRAY_SIZE(join_ports); i++)
                (void)system_listen(joining->system, system_has_address(joining->system, address) ? address : NULL,
                                    join_ports[i]);
}

/* COMMAND_REFUSED: the voter has said no. */
static int be_admitted(Joining *joining, Error *error) {
        _cleanup_secret_ Buffer question = BUFFER_INIT;
        _cleanup_secret_text_ char *body = NULL;
        PortCall call = {.host = joining->invitation->host,
                         .port = joining->invitation->port,
                         .path = JOIN_PATH,
                         .authority = text_of(&joining->authority)};
        json_auto_t *refusal = NULL;
        PortAnswer answer = {0};
        int r = join_request_format(&joining->request, &question);

        if (r < 0)
                return r;
        call.body = text_of(&question);
        open_ports(joining);
        r = system_call(joining->system, &call, &answer, error);
        system_stop_listening(joining->system);
        if (r < 0)
                return r;
        body = answer.body;
        if (answer.status == HTTP_OK)
                return join_answer_parse(slice_from(body ?: ""), &joining->answer, error);
        refusal = json_loads(body ?: "", 0, NULL);
        if (answer.status == HTTP_UNAVAILABLE)
                joining->retry = JOIN_RETRY_LATER;
        else if (str_equals(json_text(refusal, "cause"), ADMIT_CAUSE_NAME_TAKEN) ||
                 str_starts_with(json_text(refusal, "message"), ADMIT_NAME_TAKEN)) /* an older voter */
                joining->retry = JOIN_RETRY_RENAMED;
        return error_set(error, COMMAND_REFUSED, "%s",
                         *json_text(refusal, "message") ? json_text(refusal, "message") : "refused without a reason");
}

/* ---- on this machine ---- */

/* The cluster forgets this machine, which could not be set up. Its store still runs: it may have become a voter. */
static int take_back(const Joining *joining, Error *error) {
        Machine own = {.role = joining->answer.role, .member = joining->answer.id};
        int r = -EHOSTUNREACH;

        TEXT_COPY(own.name, joining->identity.name);
        roster_foreach (machine, &joining->answer.roster)
                if (r < 0 && machine->role == MACHINE_VOTER && machine->member != own.member)
                        r = admission_undo(joining->system, machine->address, &own, error);
        if (joining->answer.roster.count == 0) /* the voter runs version 0.2.0 */
                r = admission_undo(joining->system, joining->invitation->host, &own, error);
        return r;
}

static int set_up(Joining *joining, Error *error) {
        System *system = joining->system;
        const JoinAnswer *answer = &joining->answer;
        const MachineSetup setup = {.trusted = text_of(&joining->authority),
                                    .authority_key = answer->authority_key ?: "",
                                    .certificate = answer->certificate,
                                    .key = text_of(&joining->key),
                                    .members = answer->members,
                                    .failover = answer->failover,
                                    .roster = answer->roster.count > 0 ? &answer->roster : NULL,
                                    .joins = true,
                                    .only_votes = joining->request.only_votes};
        Error after = ERROR_NONE;
        int r = machine_write(system, &setup, error);

        /* A voter of 0.3.0 lets that pass. Taking it back needs the certificate that was just written. */
        if (r >= 0 && setup.only_votes && answer->role == MACHINE_WORKER)
                r = error_set(error, -EACCES, JOIN_WORKER_CANNOT_VOTE);
        if (r >= 0 && answer->role == MACHINE_VOTER)
                r = arrival_check_address(system, &joining->identity, error);
        if (r >= 0)
                r = machine_start(system, error);
        if (r >= 0)
                return arrival_end(system, error);
        if (take_back(joining, &after) < 0) {
                system_say(system, "The cluster still lists this machine (%s). Run \"faering cluster join\" again.",
                           after.text);
                if (system_has(system, MACHINE_CERTIFICATE))
                        return r;
        }
        (void)arrival_undo(system, false, NULL);
        return r;
}

/* 1: the cluster has removed this machine since the attempt that was cut short. Otherwise it may have missed a renewal. */
static int catch_up(System *system, bool *ret_is_heard, Error *error) {
        _cleanup_replies_ Replies replies = {0};
        _cleanup_self_ Self self = {0};
        const Reply *best;
        bool is_disputed;
        int r = self_read(system, &self, error);

        if (r < 0)
                return r;
        r = hello_ask(system, &self, true, &replies);
        if (r < 0)
                return r;
        *ret_is_heard = replies.count > 0;
        best = replies_find_best(&replies, &self, &is_disputed);
        if (best && best->standing == STANDING_REMOVED)
                return 1;
        if (best && reply_is_ahead(best, &self))
                arrival_run_keeper(system);
        return self_check_address(system, &self, error);
}

/* The attempt that was cut short may have lacked the option. */
static int add_vote_only(System *system, Error *error) {
        _cleanup_self_ Self self = {0};
        const int r = self_read(system, &self, error);

        if (r < 0)
                return r;
        if (self.own.role == MACHINE_WORKER)
                return error_set(error, -EINVAL,
                                 "the earlier attempt has made this machine a worker, which cannot vote. \"faering "
                                 "cluster leave --force\" gives it up");
        return settings_set_vote_only(system, error);
}

/* 1: the machine is free again, and joins as a new one. */
static int finish_earlier(System *system, bool only_votes, Error *error) {
        bool is_heard = false;
        int r = catch_up(system, &is_heard, error);

        if (r < 0)
                return r;
        if (r > 0) {
                r = arrival_undo(system, true, error);
                return r < 0 ? r : 1;
        }
        r = only_votes ? add_vote_only(system, error) : 0;
        if (r < 0)
                return r;
        system_say(system, "Finishing the earlier attempt, with its name and address.");
        r = machine_start(system, error);
        if (r < 0)
                return error_prefix(error, r, "cannot finish it (\"faering cluster leave --force\" gives it up)");
        if (!is_heard)
                return error_set(error, -EHOSTUNREACH,
                                 "this machine is set up, but no member answers. Run the command again when one does; "
                                 "\"faering cluster status\" says more");
        return arrival_end(system, error);
}

static int join_anew(Joining *joining, Arrival arrival, Error *error) {
        System *system = joining->system;
        int r;

        if (prepare(joining, error) < 0)
                return COMMAND_REFUSED;
        r = arrival_begin(system, "join", arrival, error);
        if (r < 0)
                return r;
        r = be_admitted(joining, error);
        if (r == 0) {
                if (joining->answer.warning)
                        system_say(system, "%s", joining->answer.warning);
                return set_up(joining, error);
        }
        /* without an answer the cluster may list this machine, so the command stays unfinished */
        if (r == COMMAND_REFUSED || r == -EPROTO)
                return unfinished_end(system, NULL) < 0 || arrival != ARRIVAL_FREE ? -EACCES : COMMAND_REFUSED;
        joining->retry = JOIN_RETRY_LATER;
        return r;
}

int command_join(System *system, const Invitation *invitation, JoinRetry *ret_retry, Error *error) {
        _cleanup_(joining_deinit) Joining joining = {.system = system, .invitation = invitation};
        bool has_changed = false;
        Arrival arrival;
        int r;

        *ret_retry = JOIN_RETRY_NEVER;
        if (arrival_check(system, "join", &arrival, error) < 0)
                return COMMAND_REFUSED;
        if (arrival == ARRIVAL_WRITTEN) {
                r = finish_earlier(system, invitation->newcomer.only_votes, error);
                if (r <= 0)
                        return r;
                arrival = ARRIVAL_FREE;
                has_changed = true;
        }
        r = join_anew(&joining, arrival, error);
        *ret_retry = joining.retry;
        return r == COMMAND_REFUSED && has_changed ? -EACCES : r;
}
