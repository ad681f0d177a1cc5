#include "host/update/members.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/json.h"
#include "store/client/http-storeclient.h"
#include "store/client/store-link.h"

typedef struct View {
        json_t *members; /* NULL: no store runs here */
        uint64_t own_id; /* 0 on a proxy */
        char *metrics;   /* NULL on a proxy */
} View;

static void view_deinit(View *view) {
        json_decref(view->members);
        free(view->metrics);
}

static int view_read_at(View *view, const char *url, Error *error) {
        _cleanup_store_link_ StoreLink store = {0};
        int r = store_link_open(&store, url, NULL, error);

        if (r < 0)
                return r;
        r = store_link_is_proxy(&store, error);
        if (r == 0) { /* a proxy would pass these on to some member */
                r = store_link_identify(&store, &view->own_id, error);
                if (r >= 0)
                        r = store_link_get_metrics(&store, &view->metrics, error);
        }
        return r < 0 ? r : store_link_list_members(&store, &view->members, error);
}

static int view_read(View *view, Error *error) {
        Slice rest = slice_from(STORECLIENT_LOCAL), part;

        while (slice_split(&rest, ',', &part)) {
                _cleanup_free_ char *url = slice_dup(part);
                int r = url ? view_read_at(view, url, error) : -ENOMEM;

                if (r >= 0)
                        return 0;
                if (view->own_id || (r != -ENOENT && r != -ECONNREFUSED))
                        return error_prefix(error, r, "cannot ask this machine's store for its members");
        }
        return 0;
}

static bool has_metric(const View *view, const char *line) {
        return view->metrics && strstr(view->metrics, line);
}

static bool votes(const View *view) {
        return view->own_id && !has_metric(view, "\netcd_server_is_learner 1\n");
}

static bool is_other_voter(const View *view, const json_t *member) {
        char line[96];

        (void)snprintf(line, sizeof(line), "\nfaering_store_peer_is_learner{Remote=\"%" PRIx64 "\"} 1\n",
                       store_member_id(member));
        return store_member_id(member) != view->own_id && !has_metric(view, line);
}

static const char *first_url(const json_t *member, const char *kind) {
        return json_item(json_object_get(member, kind), 0);
}

static bool is_healthy(const View *view, const json_t *member, TlsContext *tls) {
        _cleanup_store_link_ StoreLink store = {0};
        uint64_t id = 0;
        char line[128];
        int r = store_link_open(&store, first_url(member, "clientURLs"), tls, NULL);

        if (r >= 0)
                r = store_link_identify(&store, &id, NULL);
        if (r >= 0 && id == store_member_id(member))
                return store_link_check_health(&store, NULL) >= 0;
        if (r < 0 && r != -EREMOTEIO && r != -EPROTO && r != -ECONNREFUSED && r != -EPROTONOSUPPORT)
                return false;
        /* It advertises localhost, or wants a certificate that we lack. The link between the two stores must do. */
        (void)snprintf(line, sizeof(line),
                       "\netcd_network_active_peers{Local=\"%" PRIx64 "\",Remote=\"%" PRIx64 "\"} 1\n", view->own_id,
                       store_member_id(member));
        return has_metric(view, line);
}

int members_count_voters(TlsContext *tls, Voters *ret, Error *error) {
        _cleanup_(view_deinit) View view = {0};
        const json_t *member;
        size_t i;
        int r = view_read(&view, error);

        if (r < 0)
                return r;
        *ret = (Voters){.votes = votes(&view), .count = 1};
        json_array_foreach (view.members, i, member)
                if (ret->votes && is_other_voter(&view, member)) {
                        ret->count++;
                        ret->others_healthy += is_healthy(&view, member, tls);
                }
        return 0;
}

void members_survey(Baseline *baseline) {
        _cleanup_(view_deinit) View view = {0};
        const json_t *member;
        size_t i;

        if (view_read(&view, NULL) < 0)
                return;
        baseline->votes = votes(&view);
        baseline->n_peers = 0;
        json_array_foreach (view.members, i, member)
                if (is_other_voter(&view, member) && baseline->n_peers < UPDATE_HISTORY_PEERS_MAX)
                        (void)snprintf(baseline->peers[baseline->n_peers++], UPDATE_HISTORY_TEXT_MAX, "%s",
                                       first_url(member, "peerURLs"));
}
