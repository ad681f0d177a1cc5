/*
 * A member that the cluster lists at 0.0.0.0 or [::] corrects its entry. Earlier versions recorded such peer URLs, and
 * "member add" takes them. Any other difference from the flags is only reported: the cluster decides where members are.
 */
#include <inttypes.h>

#include "base/log.h"
#include "store/server-internal.h"

#define RETRY (5 * USEC_PER_SEC)

bool server_is_listed_at_wildcard(const StoreMember *self) {
        for (size_t i = 0; i < self->peer_urls.length; i++) {
                Url url;

                if (url_parse(self->peer_urls.items[i], 0, &url, NULL) >= 0 && url_is_wildcard(&url))
                        return true;
        }
        return false;
}

static void on_corrected(void *userdata, const StoreOutcome *outcome) {
        Server *server = userdata;

        server->correcting = false;
        if (outcome->r == 0) {
                log_warning("the cluster listed this member at a wildcard address; it now lists it at %s",
                            server->settings->initial_advertise_peer_urls);
                return;
        }
        server->correct_retry = clock_monotonic() + RETRY;
        if (outcome->r < 0)
                return;
        server->correct_retry = USEC_INFINITY;
        log_warning("the cluster lists this member at a wildcard address, and refuses %s in its place. Choose a URL "
                    "that no "
                    "other member has with \"faering store member update %" PRIx64 " URL\"",
                    server->settings->initial_advertise_peer_urls, replica_id(server->replica));
}

void server_correct_peer_urls(Server *server) {
        _cleanup_string_list_ StringList urls = {0};
        StoreMemberChange change = {.kind = STORE_MEMBER_UPDATE, .id = replica_id(server->replica), .peer_urls = &urls};
        const UrlList *wanted = &server->settings->advertise_peer;

        if (!server->at_wildcard || server->correcting || !server->published || server->members_stale ||
            server->leader == RAFT_ID_NONE || clock_monotonic() < server->correct_retry)
                return;
        for (size_t i = 0; i < wanted->length; i++) {
                char text[URL_TEXT_MAX];

                url_format(&wanted->items[i], text);
                if (string_list_add(&urls, text) < 0)
                        return; /* tried again in the next turn */
        }
        string_list_sort(&urls);
        server->correcting = true;
        server_backend.change_member(server, &change, on_corrected, server);
}
