/* Carries the directory's changes out on this machine; see networking.h. */
#include "fleet/network/networking.h"

#include <assert.h>
#include <errno.h>

#include "base/json.h"
#include "fleet/network/document.h"
#include "fleet/network/ipam.h"
#include "fleet/network/questions.h"
#include "fleet/network/role-report.h"
#include "fleet/network/routes.h"
#include "fleet/network/tunnel-mtu.h"

#define GATHER (50 * USEC_PER_MSEC) /* a burst of events makes one document in this time */
#define RETRY (2 * USEC_PER_SEC)
#define MEASURE (5 * USEC_PER_SEC) /* no event says that the kernel has learnt of a narrow path */

typedef enum AnswerWrite {
        ANSWER_AT_REST,
        ANSWER_UNDER_WAY,
        ANSWER_FAILED, /* it is written again at the next retry */
} AnswerWrite;

struct Networking {
        const MachineRecord *self;
        Registry *registry;
        NetworkHost *host;
        const NetworkingEvents *events;
        void *userdata;
        Directory directory;
        RoleChecks roles;
        Usec now;
        bool changed; /* routes and document are to be derived again */
        Usec not_before;
        json_t *routes;
        Questions questions;
        AnswerWrite answering;
        uint64_t answered; /* the index of the last write of machines/ID/finished */

        Ipam ipam;
        bool ipam_read;
        char *ipam_problem;
        Map members; /* unit → OwnMember */

        Buffer sent; /* the engine has that document, or is getting it. Empty: it is not known what it has */
        bool unsent, applying, lacks_names;
        uint64_t asked, sending, served; /* tickets */
        Usec retry;                      /* of the document or the key; 0: none is due */
        bool failed;                     /* `retry` is to be set */
        char *key, *problem;
        unsigned mtu; /* that this machine's routes allow the tunnel; 0: it is not known */
        Usec measure; /* when to look at them again; 0: at the next run */
        bool telling;
        uint64_t told; /* the index of the last write of machines/ID/tunnel */
        bool advanced;
};

Networking *networking_new(const MachineRecord *self, Registry *registry, NetworkHost *host, Usec grace,
                           const NetworkingEvents *events, void *userdata) {
        Networking *networking = calloc(1, sizeof(*networking));

        /* A machine that was only cut off has the engine's grace to register, and as long again for its states. */
        if (networking)
                *networking =
                        (Networking){.self = self,
                                     .registry = registry,
                                     .host = host,
                                     .events = events,
                                     .userdata = userdata,
                                     .directory = {.registry = registry, .machine = self->id, .grace = 2 * grace}};
        return networking;
}

static void member_free(OwnMember *member) {
        if (!member)
                return;
        unit_networking_deinit(&member->networking);
        free(member->unit);
        free(member);
}

CLEANUP_DEFINE(OwnMember, member_free)

Networking *networking_free(Networking *networking) {
        if (!networking)
                return NULL;
        map_foreach (&networking->members, entry)
                member_free(entry->value);
        map_deinit(&networking->members);
        role_checks_deinit(&networking->roles);
        directory_deinit(&networking->directory);
        ipam_deinit(&networking->ipam);
        json_decref(networking->routes);
        questions_deinit(&networking->questions);
        buffer_deinit(&networking->sent);
        free(networking->ipam_problem);
        free(networking->key);
        free(networking->problem);
        free(networking);
        return NULL;
}

void networking_touch(Networking *networking) {
        networking->changed = true;
        networking->events->wake(networking->userdata);
}

/* `text` NULL: the problem is over. */
static void set_problem(Networking *networking, char **problem, const char *text) {
        _cleanup_free_ char *line = NULL;

        if (str_equals(*problem ?: "", text ?: ""))
                return;
        free(*problem);
        *problem = text ? strdup(text) : NULL;
        networking->advanced = true;
        line = text ? str_printf("the cluster network does not work: %s", text) : strdup("the cluster network works");
        if (line)
                networking->events->note(networking->userdata, line);
}

/* ---- members ---- */

/* A damaged address table is as none: the units that run are then started again. One of a later release is left alone. */
static bool read_ipam(Networking *networking) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error error = {"out of memory"};
        int r;

        if (networking->ipam_read)
                return true;
        r = networking->host->read_ipam(networking->host, &text, &error);
        if (r == 0 && buffer_length(&text) > 0)
                r = ipam_read(&networking->ipam, buffer_slice(&text), &error);
        if (r < 0)
                (void)error_prefix(&error, r, "cannot read addresses.json in fleet's state directory");
        if (r == -EBADMSG)
                networking->events->note(networking->userdata, error.text);
        networking->ipam_read = r == 0 || r == -EBADMSG;
        set_problem(networking, &networking->ipam_problem, networking->ipam_read ? NULL : error.text);
        networking->failed |= !networking->ipam_read;
        return networking->ipam_read;
}

static bool write_ipam(Networking *networking) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error error = {"out of memory"};
        const int r = ipam_write(&networking->ipam, &text)
                              ?: networking->host->write_ipam(networking->host, buffer_slice(&text), &error);

        set_problem(networking, &networking->ipam_problem, r < 0 ? error.text : NULL);
        networking->failed |= r < 0;
        return r == 0;
}

/*
 * Other machines list an address while its state is in the store, or its unit is placed here. Only an address that this
 * mirror shows as given up goes to another unit. So of two machines that talk, at least one knows better than to mistake it.
 */
static bool is_in_use(void *userdata, uint32_t address, const char *unit) {
        const Networking *networking = userdata;
        const RegistryMachine *self = registry_machine(networking->registry, networking->self->id);

        if (unit && (map_get(&networking->members, slice_from(unit)) ||
                     directory_is_placed(&networking->directory, unit, networking->self->id)))
                return true;
        if (!self)
                return false;
        map_foreach (&self->states, entry)
                if (address_from_text(((const RegistryState *)entry->value)->record.address) == address)
                        return true;
        return false;
}

static uint32_t add_member(Networking *networking, const char *unit, const UnitNetworking *keys, uint32_t address) {
        _cleanup_(member_freep) OwnMember *member = calloc(1, sizeof(*member));
        void *earlier;

        if (member)
                *member = (OwnMember){.unit = strdup(unit), .address = address};
        if (!member || !member->unit || unit_networking_copy(keys, &member->networking) < 0 ||
            map_put(&networking->members, slice_from(member->unit), member, &earlier) < 0) {
                networking->failed = true;
                return 0;
        }
        member = earlier;
        networking_touch(networking);
        return address;
}

uint32_t networking_join(Networking *networking, const char *unit, const UnitNetworking *keys) {
        const OwnMember *member = map_get(&networking->members, slice_from(unit));
        IpamChoice choice = {.is_in_use = is_in_use, .userdata = networking};
        const char *machine = networking->self->id;
        _cleanup_free_ uint32_t *blocks = NULL;
        uint32_t address;
        int r;

        assert(keys->n_networks > 0);
        if (member && registry_machine_owns(networking->registry, machine, member->address))
                return member->address;
        if (registry_network(networking->registry)->unreadable || !read_ipam(networking) ||
            document_list_blocks(networking->registry, machine, &blocks, &choice.n_blocks) < 0)
                return member ? member->address : 0;
        if (choice.n_blocks == 0) /* the engine's document stays as it is, too */
                return member ? member->address : 0;
        choice.blocks = blocks;
        r = ipam_take(&networking->ipam, unit, &choice, &address);
        if (r < 0 || ((r > 0 || networking->ipam_problem) && !write_ipam(networking)))
                return 0;
        return add_member(networking, unit, keys, address);
}

uint32_t networking_rejoin(Networking *networking, const char *unit, const UnitNetworking *keys) {
        const uint32_t address = read_ipam(networking) ? ipam_find(&networking->ipam, unit) : 0;

        return address ? add_member(networking, unit, keys, address) : 0;
}

void networking_part(Networking *networking, const char *unit) {
        OwnMember *member = map_remove(&networking->members, slice_from(unit));

        if (!member)
                return;
        ipam_give_up(&networking->ipam, unit);
        member_free(member);
        networking_touch(networking);
}

/* ---- the machine's key ---- */

static const json_t *own_tunnel(const Networking *networking) {
        const RegistryTunnel *tunnel =
                map_get(&registry_network(networking->registry)->tunnels, slice_from(networking->self->id));

        return tunnel ? tunnel->json : NULL;
}

static void on_told(void *userdata, const StoreReply *reply) {
        Networking *networking = userdata;

        networking->telling = false;
        networking->failed |= reply->r < 0;
        if (reply->r >= 0 && reply->node)
                networking->told = reply->node->modified;
        networking->events->wake(networking->userdata);
}

/* The last known value holds while there is no route. */
static void measure_mtu(Networking *networking) {
        unsigned mtu;

        if (!networking->key || !networking->host->find_mtu || networking->now < networking->measure)
                return;
        mtu = tunnel_mtu_measure(registry_network(networking->registry), networking->self->id, networking->host);
        networking->mtu = mtu > 0 ? mtu : networking->mtu;
        networking->measure = networking->now + MEASURE;
}

/* A machine that is not registered may have been removed, and must not bring its directory back. */
static void tell_key(Networking *networking) {
        const RegistryMachine *self = registry_machine(networking->registry, networking->self->id);
        const char *problem = networking_problem(networking);
        const unsigned mtu = networking->key ? networking->mtu : tunnel_mtu_told(own_tunnel(networking));
        json_auto_t *tunnel = NULL;

        if ((!networking->key && !problem) || networking->telling || networking->retry || !self || !self->present ||
            !registry_has_reached(networking->registry, networking->told))
                return;
        tunnel = json_pack("{s:i, s:s, s:s, s:o*}", "format", NETWORK_FORMAT, "key",
                           networking->key ?: json_text(own_tunnel(networking), "key"), "address",
                           networking->self->address, "problem", problem ? json_string(problem) : NULL);
        if (mtu > 0 && mtu < registry_network(networking->registry)->plan.mtu)
                (void)json_object_set_new(tunnel, "mtu", json_integer(mtu));
        if (json_equal(tunnel, own_tunnel(networking)))
                return;
        networking->telling = registry_put_tunnel(networking->registry, self->id, tunnel, on_told, networking) == 0;
        networking->failed |= !networking->telling;
}

/* ---- the entrance's answers ---- */

json_t *networking_list_questions(const Networking *networking) {
        return questions_list(&networking->questions, false);
}

void networking_note_finished(Networking *networking, const char *question) {
        questions_note_finished(&networking->questions, question);
        networking->events->wake(networking->userdata);
}

static void on_answered(void *userdata, const StoreReply *reply) {
        Networking *networking = userdata;

        networking->answering = reply->r < 0 ? ANSWER_FAILED : ANSWER_AT_REST;
        networking->failed |= reply->r < 0;
        if (reply->r >= 0 && reply->node)
                networking->answered = reply->node->modified;
        networking->events->wake(networking->userdata);
}

static void tell_answers(Networking *networking) {
        const RegistryMachine *self = registry_machine(networking->registry, networking->self->id);
        json_auto_t *finished = NULL;

        if (networking->answering != ANSWER_AT_REST || !self || !self->present ||
            !registry_has_reached(networking->registry, networking->answered) ||
            !questions_have_untold_answer(&networking->questions, networking->registry, self->id))
                return;
        finished = questions_list(&networking->questions, true);
        networking->answering = ANSWER_UNDER_WAY;
        if (registry_put_finished(networking->registry, self->id, finished, on_answered, networking) < 0) {
                networking->answering = ANSWER_FAILED;
                networking->failed = true;
        }
}

/* ---- the document ---- */

static void on_applied(void *userdata, const char *key, const char *problem) {
        Networking *networking = userdata;

        networking->applying = false;
        set_problem(networking, &networking->problem, problem);
        networking->events->wake(networking->userdata);
        if (problem) {
                buffer_clear(&networking->sent);
                networking->unsent = true;
                if (!networking->retry)
                        tell_key(networking);
                networking->failed = true;
                return;
        }
        if (!str_equals(networking->key ?: "", key)) {
                free(networking->key);
                networking->key = strdup(key);
        }
        if (networking->lacks_names)
                return;
        networking->advanced |= networking->served != networking->sending;
        networking->served = networking->sending;
}

static bool has_block(const Networking *networking) {
        map_foreach (&registry_network(networking->registry)->grants[GRANT_BLOCK], entry) {
                const RegistryGrant *grant = entry->value;

                if (registry_grant_is_valid(networking->registry, GRANT_BLOCK, grant) &&
                    str_equals(grant->holder, networking->self->id))
                        return true;
        }
        return false;
}

/* Names beyond the range's capacity stay without an address, and must not hold all units back. */
static bool has_room_for_names(const Networking *networking) {
        const RegistryNetwork *network = registry_network(networking->registry);

        return network->grants[GRANT_SERVICE].length < address_plan_services(&network->plan);
}

static int send_document(Networking *networking) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r;

        if (registry_network(networking->registry)->unreadable || !has_block(networking))
                return 0;
        r = document_write(&networking->directory, &networking->roles, networking->self->id, &networking->members,
                           &text);
        if (r < 0)
                return r;
        networking->lacks_names = r > 0 && has_room_for_names(networking);
        /* A unit that is about to start has it sent all the same: the engine may have lost its files. */
        if (slice_equals(buffer_text(&text), buffer_text(&networking->sent)) &&
            (networking->asked == networking->served || networking->lacks_names))
                return 0;
        r = networking->host->apply(networking->host, buffer_slice(&text), on_applied, networking);
        if (r < 0)
                return r;
        networking->applying = true;
        networking->sending = networking->asked;
        buffer_deinit(&networking->sent);
        networking->sent = text;
        text = (Buffer)BUFFER_INIT;
        return 0;
}

static int follow_routes(Networking *networking) {
        json_auto_t *routes = routes_derive(&networking->directory);
        const int has_new_question = routes ? questions_follow(&networking->questions, networking->registry) : -ENOMEM;

        if (has_new_question < 0)
                return has_new_question;
        if (!has_new_question && json_equal(routes, networking->routes))
                return 0;
        json_decref(networking->routes);
        networking->routes = take_ptr(routes);
        if (networking->events->routes_changed)
                networking->events->routes_changed(networking->userdata);
        return 0;
}

/* ---- running ---- */

void networking_registry_changed(Networking *networking, RegistryChange change, const char *subject) {
        const bool is_in_use_before = networking->directory.units.length > 0;

        if (change == REGISTRY_LOADED) /* a rewound store counts from an earlier index */
                networking->told = networking->answered = 0;
        if (change == REGISTRY_LOADED || change == REGISTRY_NETWORK) /* a machine may have come */
                networking->measure = 0;
        /* These two decide which addresses are outdated. */
        networking->changed |= is_in_use_before && (change == REGISTRY_VOLUME || change == REGISTRY_REPORT);
        /* The directory lacks a destroyed unit that has no address of its own. */
        networking->changed |=
                change == REGISTRY_STATE && questions_may_change(&networking->questions, networking->registry, subject);
        if (!directory_update(&networking->directory, change, subject))
                return;
        networking->changed |= change != REGISTRY_MACHINE || is_in_use_before;
        /* An address may have become free. */
        networking->advanced |= change == REGISTRY_LOADED || change == REGISTRY_NETWORK ||
                                (change == REGISTRY_STATE && networking->ipam.length >= BLOCK_UNITS);
}

static void follow_changes(Networking *networking) {
        if (!networking->changed || networking->now < networking->not_before)
                return;
        networking->changed = false;
        networking->unsent = true;
        if (directory_settle(&networking->directory, networking->now) < 0 || follow_routes(networking) < 0 ||
            role_checks_follow(&networking->roles, &networking->directory, &networking->members) < 0)
                networking->failed = true;
        if (networking->directory.units.length > 0)
                networking->not_before = networking->now + GATHER;
}

void networking_run(Networking *networking, Usec now) {
        networking->now = now;
        if (networking->retry && now >= networking->retry) {
                networking->retry = 0;
                networking->changed = networking->advanced = true;
                if (networking->answering == ANSWER_FAILED)
                        networking->answering = ANSWER_AT_REST;
        }
        if (networking->directory.next && now >= networking->directory.next) {
                networking->directory.next = 0;
                networking->changed = true;
        }
        if (networking->failed && !networking->retry)
                networking->retry = now + RETRY;
        networking->failed = false;
        follow_changes(networking);
        /* Changes that came since are settled first, so that no document shows an instance without its doubt. */
        if (networking->unsent && !networking->changed && !networking->applying &&
            !(networking->retry && networking->problem)) {
                networking->unsent = false;
                networking->failed |= send_document(networking) < 0;
        }
        measure_mtu(networking);
        tell_key(networking);
        tell_answers(networking);
        if (networking->failed && !networking->retry)
                networking->retry = now + RETRY;
        if (networking->advanced)
                networking->events->wake(networking->userdata);
}

Usec networking_next(const Networking *networking) {
        Usec next = min_of(networking->retry ?: USEC_INFINITY, networking->directory.next ?: USEC_INFINITY);

        if (networking->measure > 0)
                next = min_of(next, networking->measure);
        return networking->changed ? min_of(next, networking->not_before) : next;
}

const json_t *networking_routes(const Networking *networking) {
        return networking->routes;
}

const Directory *networking_directory(const Networking *networking) {
        return &networking->directory;
}

json_t *networking_report_roles(const Networking *networking) {
        return role_report(&networking->directory, &networking->roles);
}

size_t networking_count_peers(const Networking *networking) {
        const Slice text = buffer_text(&networking->sent);
        json_auto_t *document = networking->applying ? NULL : json_loadb(text.data, text.length, 0, NULL);

        return json_array_size(json_object_get(document, "peers"));
}

RoleChecks *networking_role_checks(Networking *networking) {
        return &networking->roles;
}

uint64_t networking_ask(Networking *networking) {
        networking_touch(networking);
        return ++networking->asked;
}

bool networking_has_served(const Networking *networking, uint64_t ticket) {
        return networking->served >= ticket && networking->key &&
               str_equals(json_text(own_tunnel(networking), "key"), networking->key);
}

const char *networking_problem(const Networking *networking) {
        return registry_network(networking->registry)->unreadable ?: networking->ipam_problem ?: networking->problem;
}

bool networking_has_advanced(Networking *networking) {
        const bool advanced = networking->advanced;

        networking->advanced = false;
        return advanced;
}
