/* What a member writes into the tree by itself: its name and client URLs; and while it leads, what holds for the whole cluster: how strictly it
 * guards its keys, its founding number and its level of commands. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "store/server-internal.h"

enum { PUBLISH_RETRY_MSEC = 1000, PUBLISH_ELECTIONS = 3 };

static bool any_member_is_published(const Server *server) {
        for (size_t i = 0; i < server->members.length; i++)
                if (server->members.items[i].name[0])
                        return true;
        return false;
}

/* Nobody has said anything in it yet, or this very process founded it. */
static bool server_is_new(const Server *server) {
        return !any_member_is_published(server) || (!server->beginning.has_data && server->beginning.view.count == 0);
}

static GuardMode founding_mode(const Server *server) {
        return flag_is_given(server->settings->client_tls.files.ca_file) ? GUARD_CLOSED : GUARD_MACHINES;
}

void server_set_guard_fallback(Server *server) {
        guard_set_fallback(&server->api.guard, server_is_new(server) ? founding_mode(server) : GUARD_OPEN);
}

static void on_guarded(void *userdata, const StoreOutcome *outcome) {
        Server *server = userdata;

        server->guard_proposed = false;
        if (outcome->r < 0)
                server->guarding = false;
}

void server_begin_guarded(Server *server) {
        const char *mode = guard_mode_name(founding_mode(server));
        const Command command = {.kind = COMMAND_CREATE, /* a client may just be setting a stricter one */
                                 .path = slice_from(GUARD_MODE_PATH),
                                 .value = slice_from(mode),
                                 .time = clock_wall()};
        const Node *node;

        if (server->guarding || server->members_stale || server->members.length == 0 ||
            server->leader != replica_id(server->replica) ||
            replica_counts(server->replica).applied_term <
                    raft_basic_status(replica_raft(server->replica)).hard_state.term)
                return; /* before it leads, and has applied all that came before, a member does not know what the cluster says */
        server->guarding = true;
        if (!server_is_new(server) ||
            tree_find(replica_tree(server->replica), command.path, &node, NULL) != TREE_KEY_NOT_FOUND)
                return;
        server->guard_proposed = replica_propose(server->replica, &command, on_guarded, server) >= 0;
        server->guarding = server->guard_proposed;
}

static void on_level_written(void *userdata, const StoreOutcome *outcome) {
        (void)outcome; /* whatever became of it, the tree says what is true */
        ((Server *)userdata)->level_proposed = false;
}

void server_raise_level(Server *server) {
        unsigned level = members_level(replica_tree(server->replica)), common = members_common_level(&server->members);
        char room[32];
        Command command;

        if (server->leader != replica_id(server->replica) || server->level_proposed || server->members_stale ||
            common <= level || replica_level_wanted(server->replica) <= level)
                return;
        command = members_raise_level(level, common, room);
        command.time = replica_time(server->replica);
        server->level_proposed = replica_propose(server->replica, &command, on_level_written, server) >= 0;
}

static void on_founding_written(void *userdata, const StoreOutcome *outcome) {
        (void)outcome; /* whatever became of it, the tree says what is true */
        ((Server *)userdata)->founding_proposed = false;
}

void server_note_founding(Server *server) {
        char text[20];
        Command command = {
                .kind = COMMAND_CREATE, .path = slice_from(MEMBERS_FOUNDING), .time = replica_time(server->replica)};
        uint64_t number;

        if (server->founding != 0)
                return;
        server->founding = members_founding(replica_tree(server->replica));
        peers_set_founding(server->peers, server->founding);
        if (server->founding != 0 || server->founding_proposed || server->leader != replica_id(server->replica))
                return;
        random_secret(&number, sizeof(number));
        (void)snprintf(text, sizeof(text), "%" PRIx64, number | 1);
        command.value = slice_from(text);
        server->founding_proposed = replica_propose(server->replica, &command, on_founding_written, server) >= 0;
}

bool server_is_tls_only(Server *server) {
        guard_refresh(&server->api.guard, replica_tree(server->replica));
        return server->api.guard.mode == GUARD_TLS;
}

int server_advertise(Server *server, bool tls) {
        const UrlList *urls = &server->settings->advertise_client;
        _cleanup_string_list_ StringList list = {0};
        char text[URL_TEXT_MAX];
        int r = 0;

        for (size_t i = 0; r >= 0 && i < urls->length; i++) {
                Url url = urls->items[i];

                if (tls && url.scheme == URL_HTTP && !url_is_loopback(&url))
                        url.scheme = URL_HTTPS;
                url_format(&url, text);
                r = string_list_add(&list, text);
        }
        if (r < 0)
                return r;
        string_list_swap(&server->advertised, &list);
        return 0;
}

void server_follow_guard(Server *server) {
        if (!server->api.takes_both || server->advertises_tls || !server_is_tls_only(server) ||
            server_advertise(server, true) < 0)
                return;
        server->advertises_tls = true;
        server->published = false;
}

static bool server_is_published(const Server *server) {
        const StoreMember *self = members_find(&server->members, replica_id(server->replica));

        if (!self || !str_equals(self->name, server->settings->name) || self->level != COMMAND_LEVEL ||
            self->client_urls.length != server->advertised.length)
                return false;
        for (size_t i = 0; i < server->advertised.length; i++)
                if (!str_equals(self->client_urls.items[i], server->advertised.items[i]))
                        return false;
        return true;
}

/* When all members have new addresses, the first of them would otherwise hold up its machine's boot until the others run. */
bool server_waits_to_publish(const Server *server) {
        const StoreMember *self = members_find(&server->members, replica_id(server->replica));

        return self && str_equals(self->name, server->settings->name) && server->leader == RAFT_ID_NONE &&
               clock_wall() - server->started >
                       (WallUsec)(PUBLISH_ELECTIONS * server->settings->election_msec * USEC_PER_MSEC);
}

static void on_published(void *userdata, const StoreOutcome *outcome) {
        Server *server = userdata;

        server->publishing = false;
        if (outcome->r < 0)
                server->publish_retry = clock_monotonic() + PUBLISH_RETRY_MSEC * USEC_PER_MSEC;
}

/* What a leader writes for the cluster comes first: who finds the URLs of a new cluster finds it complete, and no index moves by itself any more. */
static bool founding_is_unfinished(const Server *server) {
        if (server->leader != replica_id(server->replica))
                return !any_member_is_published(server);
        return !server->guarding || server->guard_proposed || server->founding == 0;
}

void server_publish(Server *server) {
        _cleanup_buffer_ Buffer path = BUFFER_INIT, value = BUFFER_INIT;
        Command command = {.kind = COMMAND_SET};

        if (server->publishing || server->published || server->members_stale || server->members.length == 0 ||
            clock_monotonic() < server->publish_retry)
                return;
        server->published = server_is_published(server);
        if (server->published || server->leader == RAFT_ID_NONE || founding_is_unfinished(server))
                return;
        if (members_attributes_path(&path, replica_id(server->replica)) < 0 ||
            members_format_attributes(&value, server->settings->name, &server->advertised) < 0)
                return;
        command.path = buffer_slice(&path);
        command.value = buffer_slice(&value);
        command.time = replica_time(server->replica);
        if (replica_propose(server->replica, &command, on_published, server) >= 0)
                server->publishing = true;
}
