/* What the server knows of the members, by the tree. */
#include <errno.h>
#include <inttypes.h>

#include "base/log.h"
#include "store/server-internal.h"

int server_parse_urls(const StringList *texts, Url **ret_urls) {
        Url *urls = calloc(texts->length + 1, sizeof(*urls));
        size_t count = 0;

        if (!urls)
                return -ENOMEM;
        for (size_t i = 0; i < texts->length; i++)
                if (url_parse(texts->items[i], 0, &urls[count], NULL) >= 0)
                        count++;
        *ret_urls = urls;
        return (int)count;
}

static void server_update_peers(Server *server) {
        uint64_t ids[RAFT_MEMBERS_MAX];
        size_t count = 0;

        for (size_t i = 0; i < server->members.length && count < RAFT_MEMBERS_MAX; i++) {
                const StoreMember *member = &server->members.items[i];
                _cleanup_free_ Url *urls = NULL;
                int n = server_parse_urls(&member->peer_urls, &urls);

                ids[count++] = member->id;
                if (n > 0)
                        (void)peers_set(server->peers, member->id, urls,
                                        (size_t)n); /* tried again at the next change */
        }
        if (count > 0)
                peers_keep_only(server->peers, ids, count);
}

static void on_members_event(Watcher *watcher, void *userdata) {
        Server *server = userdata;
        Event *event;

        while ((event = watcher_take(watcher)))
                event_unref(event);
        server->members_stale = true;
        if (watcher_state(watcher) != WATCHER_WAITING)
                server->members_watch = watcher_free(server->members_watch);
}

static void server_watch_members(Server *server) {
        const WatchOptions options = {
                .path = slice_from(TREE_SYSTEM "/members"),
                .recursive = true,
                .stream = true,
                .own = true,
                .ready = on_members_event,
                .userdata = server,
        };

        if (!server->members_watch &&
            tree_watch(replica_tree(server->replica), &options, &server->members_watch, NULL) != 0)
                server->members_watch = NULL;
}

/* The cluster decides where a member is found; it can only be told. */
static void server_check_urls(Server *server) {
        const StoreMember *self = members_find(&server->members, replica_id(server->replica));
        char text[URL_TEXT_MAX];

        server->at_wildcard = self && server_is_listed_at_wildcard(self);
        if (!self || server->at_wildcard || server->urls_checked)
                return;
        server->urls_checked = true;
        for (size_t i = 0; i < server->settings->advertise_peer.length; i++) {
                url_format(&server->settings->advertise_peer.items[i], text);
                if (!string_list_contains(&self->peer_urls, text))
                        log_warning("--initial-advertise-peer-urls has %s, but the cluster finds this member at %s: "
                                    "tell it with "
                                    "\"faering store member update %" PRIx64 " %s\", or correct the option",
                                    text, self->peer_urls.length ? self->peer_urls.items[0] : "no URL", self->id, text);
        }
}

static void server_log_members(Server *server) {
        const RaftConfState *state = replica_configuration(server->replica);

        if (state->voters.length == server->voters && state->learners.length == server->standbys)
                return;
        server->voters = state->voters.length;
        server->standbys = state->learners.length;
        log_info("the cluster has %zu voting member%s%s", server->voters, server->voters == 1 ? "" : "s",
                 !server->standbys               ? ""
                 : server->settings->odd_voters ? ", and non-voting members"
                                                : ", and others that will vote once they have caught up");
}

void server_refresh_members(Server *server) {
        server_watch_members(server);
        server_follow_moved(server);
        if (!server->members_stale)
                return;
        if (members_read(&server->members, replica_tree(server->replica)) < 0)
                return;
        server->members_stale = false;
        if (server->members.length > 0)
                server_update_peers(server);
        server_set_guard_fallback(server);
        server_log_members(server);
        server_check_urls(server);
}
