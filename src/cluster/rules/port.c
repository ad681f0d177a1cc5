/* The answers of faering-join. Anybody may ask, so a request changes nothing unless it has a token or a machine's signature. */
#include "cluster/rules/port.h"

#include <errno.h>

#include "base/json.h"
#include "base/secret.h"
#include "cluster/rules/admit.h"
#include "cluster/rules/hello.h"

enum {
        HTTP_OK = 200,
        HTTP_BAD_REQUEST = 400,
        HTTP_FORBIDDEN = 403,
        HTTP_CONFLICT = 409,
        HTTP_UNAVAILABLE = 503,
        CALLERS_MAX = MEMBERS_MAX,
        NONCE_TEXT_MAX = 64,
};

void port_deinit(Port *port) {
        string_list_deinit(&port->callers);
}

static Authority authority_of(const Port *port) {
        return (Authority){slice_from(port->trusted), slice_from(port->authority_key)};
}

/* ---- newcomers ---- */

static int answer_join(System *system, Port *port, Slice body, char **ret, Error *error) {
        const Authority authority = authority_of(port);
        _cleanup_join_request_ JoinRequest request = {0};
        _cleanup_join_answer_ JoinAnswer answer = {0};
        _cleanup_secret_ Buffer text = BUFFER_INIT;
        int r = join_request_parse(body, &request, error);

        if (r < 0)
                return r;
        if (authority_generations(authority.certificate).count > 1)
                r = error_set(error, -EBUSY,
                              "the cluster's certificates are being replaced: try again in a minute, or run \"faering "
                              "cluster renew\" on a voter if that has stopped");
        else
                r = admit(system, &authority, &request, &answer, error);
        if (r < 0) {
                system_say(system, "%s at %s was not admitted: %s", request.name, request.address, error->text);
                return r;
        }
        system_say(system, "%s at %s was admitted as a %s", request.name, request.address,
                   machine_role_name(answer.role));
        TEXT_COPY(port->admitted, request.name);
        r = join_answer_format(&answer, &text);
        *ret = r < 0 ? NULL : buffer_steal_string(&text, NULL);
        return *ret ? 0 : -ENOMEM;
}

void port_take_back(System *system, Port *port) {
        _cleanup_roster_ Roster roster = {0};
        Error error = ERROR_NONE;
        const Machine *machine;
        int r;

        if (!*port->admitted)
                return;
        r = roster_read(system, STORE_HERE, READ_QUORUM, &roster, &error);
        machine = roster_find(&roster, port->admitted);
        if (machine)
                r = admission_undo(system, STORE_HERE, machine, &error);
        system_say(system, "%s hung up while it was admitted, and was %sremoved again%s%s", port->admitted,
                   r < 0 ? "not " : "", r < 0 ? ": " : "", r < 0 ? error.text : "");
        *port->admitted = '\0';
}

/* ---- machines of the cluster ---- */

typedef struct Hello {
        System *system;
        Port *port;
        Opened question;
        unsigned moves, generation; /* the first is the caller's, the second this machine's */
        bool is_trial;
        Roster saved, roster; /* on disk, and the best one there is */
        bool has_majority;
        Machine *caller; /* in `roster`; NULL: its key is not there */
        json_t *reply;
} Hello;

static void hello_deinit(Hello *hello) {
        opened_deinit(&hello->question);
        roster_deinit(&hello->saved);
        roster_deinit(&hello->roster);
        json_decref(hello->reply);
}

/* Without a majority the copy on disk decides, so that machines can come back and make one. It must not be older than the CA, or
 * a removed voter would get that CA's key. */
static bool find_roster(Hello *hello) {
        System *system = hello->system;

        (void)roster_load(system, &hello->saved, NULL);
        hello->has_majority = system_leader(system, STORE_HERE) != 0 &&
                              roster_read(system, STORE_HERE, READ_QUORUM, &hello->roster, NULL) >= 0;
        if (hello->has_majority) {
                hello->roster.generation = hello->generation;
                return true;
        }
        (void)roster_load(system, &hello->roster, NULL);
        string_list_deinit(&hello->roster.hints);
        return hello->roster.count > 0 && hello->roster.generation >= hello->generation;
}

/* A member that has joined with version 0.2.0 has no record. While there is only one CA, its certificate proves who it is. */
static bool may_record_key(const Hello *hello) {
        const Slice trusted = slice_from(hello->port->trusted);

        return hello->has_majority && hello->question.identity.role == MACHINE_VOTER &&
               machine_id_is_valid(json_text(hello->question.content, "id")) &&
               authority_generations(trusted).count == 1 &&
               authority_trusts(trusted, slice_from(hello->question.certificate));
}

static Standing judge(Hello *hello) {
        const Opened *question = &hello->question;
        Machine *caller = roster_find_key(&hello->roster, question->key);

        if (!caller) {
                caller = roster_find(&hello->roster, question->identity.name);
                if (!caller || *caller->key)
                        return STANDING_REMOVED;
                if (!may_record_key(hello))
                        return STANDING_UNSURE;
                TEXT_COPY(caller->key, question->key);
                TEXT_COPY(caller->id, json_text(question->content, "id"));
        }
        hello->caller = caller;
        if (str_equals(caller->address, question->address))
                return STANDING_MEMBER;
        if (hello->moves == 0 && caller->moves == 0) /* somebody has changed its URL in the store by hand */
                return STANDING_MEMBER;
        if (hello->moves <= caller->moves)
                return STANDING_SUPERSEDED;
        return system_runs_with_key(hello->system, caller->address, caller->key) ? STANDING_COPY : STANDING_MEMBER;
}

static void remember_caller(Port *port, const char *address) {
        if (string_list_contains(&port->callers, address))
                return;
        if (port->callers.length >= CALLERS_MAX) /* those that still need it call again */
                string_list_deinit(&port->callers);
        (void)string_list_add(&port->callers, address);
}

/* A machine that speaks for itself has a keeper. If a write fails, the caller notices and calls again. */
static void take_note(Hello *hello) {
        Machine *caller = hello->caller;
        const bool has_moved = hello->moves > caller->moves;
        Error error = ERROR_NONE;

        if (has_moved) {
                if (hello->has_majority)
                        system_say(hello->system, "%s has moved from %s to %s", caller->name, caller->address,
                                   hello->question.address);
                caller->moves = hello->moves;
                TEXT_COPY(caller->address, hello->question.address);
        }
        if (!hello->has_majority)
                return;
        if (has_moved || !caller->returns ||
            (caller->role == MACHINE_WORKER && !str_equals(caller->listed, caller->address))) {
                caller->returns = true;
                if (roster_record(hello->system, caller, &error) < 0) {
                        system_say(hello->system, "cannot record %s: %s", caller->name, error.text);
                        return;
                }
        }
        if (roster_update_members(hello->system, &hello->roster, &error) < 0)
                system_say(hello->system, "%s", error.text);
}

static int add_certificate(Hello *hello, Error *error) {
        const Authority authority = authority_of(hello->port);
        const Slice earlier = slice_from(hello->question.certificate);
        _cleanup_buffer_ Buffer certificate = BUFFER_INIT, sealed = BUFFER_INIT;
        Identity identity = {.role = hello->caller->role};
        int r;

        if (authority_generation_of(earlier) >= hello->generation && authority_trusts(authority.certificate, earlier) &&
            str_equals(hello->question.identity.address, hello->question.address))
                return 0;
        TEXT_COPY(identity.name, hello->caller->name);
        TEXT_COPY(identity.address, hello->caller->address);
        admit_host(&identity, json_text(hello->question.content, "host"));
        r = authority_sign_again(&authority, earlier, &identity, &certificate, error);
        if (r < 0)
                return r;
        r = identity.role == MACHINE_VOTER ? authority_seal(buffer_slice(&certificate), authority.key, &sealed, error)
                                           : 0;
        if (r < 0)
                return r;
        if (json_object_set_new(hello->reply, "certificate", json_string(text_of(&certificate))) < 0 ||
            json_object_set_new(hello->reply, "authorityKey", json_string(text_of(&sealed))) < 0)
                return -ENOMEM;
        return 0;
}

/* Strangers get the digests of the members' keys and nothing else: by them a removed machine tells whom to believe. */
static int begin_reply(Hello *hello, Standing standing) {
        const Port *port = hello->port;
        json_auto_t *keys = json_array();
        char own_key[KEY_DIGEST_MAX];
        const Machine *own;
        Identity identity;

        if (identity_read(slice_from(port->certificate), &identity, NULL) < 0 ||
            authority_key_digest(slice_from(port->certificate), own_key, NULL) < 0)
                return -EIO;
        own = roster_find_key(&hello->saved, own_key);
        roster_foreach (machine, &hello->roster)
                if (machine->role == MACHINE_VOTER && *machine->key &&
                    json_array_append_new(keys, json_string(machine->key)) < 0)
                        return -ENOMEM;
        hello->reply = json_pack(
                "{ss ss ss si sb sb ss ss sO}", "kind", "reply", "nonce", json_text(hello->question.content, "nonce"),
                "address", own && own->moves > 0 ? own->address : identity.address, "moves", own ? (int)own->moves : 0,
                "trustsOlder", authority_generations(slice_from(port->trusted)).lowest < hello->generation, "majority",
                hello->has_majority, "standing", standing_name(standing), "listed",
                hello->caller ? hello->caller->address : "", "keys", keys);
        return hello->reply ? 0 : -ENOMEM;
}

static int add_news(Hello *hello, Error *error) {
        json_t *callers = json_array();

        if (json_object_set_new(hello->reply, "callers", callers) < 0 ||
            json_object_set_new(hello->reply, "roster", roster_to_json(&hello->roster)) < 0 ||
            json_object_set_new(hello->reply, "trust", json_string(hello->port->trusted)) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < hello->port->callers.length; i++)
                if (json_array_append_new(callers, json_string(hello->port->callers.items[i])) < 0)
                        return -ENOMEM;
        return hello->is_trial ? 0 : add_certificate(hello, error);
}

/* This machine's keeper then asks at that address, and judges for itself. */
static bool is_worth_calling_back(const Hello *hello, Standing standing) {
        const Opened *question = &hello->question;

        if (hello->is_trial || hello->moves == 0 || question->identity.role != MACHINE_VOTER)
                return false;
        return standing == STANDING_MEMBER ||
               (standing == STANDING_UNSURE &&
                authority_trusts(slice_from(hello->port->trusted), slice_from(question->certificate)));
}

static int answer_hello(System *system, Port *port, Slice body, char **ret, Error *error) {
        _cleanup_(hello_deinit) Hello hello = {.system = system, .port = port};
        Standing standing;
        int r;

        if (hello_open(body, "hello", &hello.question) < 0 ||
            strlen(json_text(hello.question.content, "nonce")) > NONCE_TEXT_MAX)
                return error_set(error, -EINVAL, "the request is not signed by the key of a machine");
        hello.moves = json_count(hello.question.content, "moves");
        hello.is_trial = json_flag(hello.question.content, "trial");
        hello.generation = authority_generation_of(slice_from(port->certificate));
        standing = find_roster(&hello) ? judge(&hello) : STANDING_UNSURE;
        if (is_worth_calling_back(&hello, standing))
                remember_caller(port, hello.question.address);
        if (standing == STANDING_MEMBER && !hello.is_trial)
                take_note(&hello);
        r = begin_reply(&hello, standing);
        if (r < 0)
                return r;
        r = standing == STANDING_MEMBER ? add_news(&hello, error) : 0;
        if (r < 0)
                return r;
        *ret = hello_seal(hello.reply, port->certificate, port->key);
        return *ret ? 0 : -ENOMEM;
}

/* ---- both ---- */

static unsigned status_of(int r) {
        switch (r) {
        case -EACCES:
                return HTTP_FORBIDDEN;
        case -EEXIST:
        case -ENOTUNIQ:
        case -EHOSTUNREACH:
                return HTTP_CONFLICT;
        case -EINVAL:
                return HTTP_BAD_REQUEST;
        default:
                return HTTP_UNAVAILABLE;
        }
}

void port_answer(System *system, Port *port, const char *path, Slice body, PortAnswer *ret) {
        json_auto_t *refusal = NULL;
        Error error = ERROR_NONE;
        int r;

        *port->admitted = '\0';
        *ret = (PortAnswer){.status = HTTP_OK};
        r = str_equals(path, JOIN_PATH) ? answer_join(system, port, body, &ret->body, &error)
                                        : answer_hello(system, port, body, &ret->body, &error);
        if (r >= 0)
                return;
        if (!*error.text)
                (void)error_set_errno(&error, r, "cannot answer");
        refusal = json_pack("{ss,ss*}", "message", error.text, "cause", r == -ENOTUNIQ ? ADMIT_CAUSE_NAME_TAKEN : NULL)
                          ?: json_pack("{ss}", "message", "the request is invalid");
        *ret = (PortAnswer){.status = status_of(r), .body = refusal ? json_dumps(refusal, JSON_COMPACT) : NULL};
}
