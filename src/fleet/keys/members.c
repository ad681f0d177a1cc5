/* Sends the probes, and keeps the list of members. */
#include "fleet/keys/members.h"

#include <errno.h>

#include "base/app-keys.h"
#include "base/log.h"

#define ANSWER_TIME (3 * USEC_PER_SEC)
#define LISTING_INTERVAL (5 * USEC_PER_SEC)

enum {
        TICK_MSEC = 125,
        GATHER_MSEC = 2, /* the requests of this time share a probe; it also slows a flood down */
        IDLE_CONNECTIONS = 64,
};

static void on_tick(uv_timer_t *timer);

static void tick_soon(KeyMembers *members) {
        if (!uv_is_active((uv_handle_t *)&members->timer) || uv_timer_get_due_in(&members->timer) > GATHER_MSEC)
                (void)uv_timer_start(&members->timer, on_tick, GATHER_MSEC, TICK_MSEC);
}

static void on_listed(HttpCall *call, int r, _unused_ const Error *error) {
        KeyMembers *members = http_call_userdata(call);
        Slice rest = http_call_body(call), word;

        if (r < 0 || http_call_status(call) != 200)
                return;
        members->length = 1;
        while (members->length < KEY_MEMBERS_MAX && slice_split(&rest, ',', &word)) {
                _cleanup_free_ char *text = slice_dup(slice_trim(word));
                KeyMember *member = &members->items[members->length];
                Url url;

                if (!text || url_parse(text, 0, &url, NULL) < 0 || url.scheme == URL_UNIX)
                        continue;
                if (!str_equals(url.host, member->url.host) || url.port != member->url.port)
                        member->probe =
                                (Probe){.is_pending = member->probe.is_pending}; /* its answer confirms nothing */
                member->url = url;
                member->all = members;
                members->length++;
        }
}

/* A store of an older release does not know the route, and so is passed over. */
static void on_probed(HttpCall *call, int r, _unused_ const Error *error) {
        KeyMember *member = http_call_userdata(call);

        tick_soon(member->all);
        probe_end(&member->probe, r >= 0 && http_call_status(call) == 200, clock_monotonic());
}

static void send_probe(KeyMember *member, Usec now) {
        static const HttpCallOps ops = {.done = on_probed};
        const HttpCallSpec spec = {.url = &member->url,
                                   .target = APP_KEYS_ROUTE "/-?quorum=true", /* no application has that name */
                                   .headers = http_storeclient_credentials(member->all->store),
                                   .connect_timeout = ANSWER_TIME,
                                   .head_timeout = ANSWER_TIME,
                                   .idle_timeout = ANSWER_TIME};
        HttpCall *call;

        member->probe.asked = now;
        member->probe.is_pending = http_client_call(member->all->http, &spec, &ops, member, &call) >= 0;
        member->probe.has_failed |= !member->probe.is_pending;
}

/*
 * A detour costs the other member many TLS handshakes, which can keep a slow leader from ever catching up. So it does not
 * begin just because that member is the first to answer after an outage, and it ends when that member falls silent.
 */
static const KeyMember *choose_detour(const KeyMembers *members, Usec now) {
        if (probe_vouches(&members->items[0].probe, 0, now))
                return NULL;
        if (members->detour && probe_vouches(&members->detour->probe, 0, now))
                return members->detour;
        for (size_t i = 1; i < members->length; i++)
                if (probe_is_steady(&members->items[i].probe, now))
                        return &members->items[i];
        return NULL;
}

/* fleet takes the same way as its applications. Otherwise they would keep their locks on a machine that counts as dead. */
static void steer_fleet(KeyMembers *members, Usec now) {
        const KeyMember *detour = choose_detour(members, now);

        if (detour == members->detour)
                return;
        if (detour)
                log_warning("this machine's store does not work, so fleet and its applications use that of %s",
                            detour->url.host);
        else
                log_info("fleet uses this machine's store again");
        if (!members->detour)
                members->is_for_illness = members->users == 0;
        members->detour = detour;
        http_storeclient_set_tls(members->store, http_client_config(members->http)->tls);
        http_storeclient_set_detour(members->store, detour ? &detour->url : NULL);
}

void key_members_list(KeyMembers *members) {
        static const HttpCallOps ops = {.done = on_listed};

        if (http_storeclient_get(members->store, "/v2/machines", ANSWER_TIME, &ops, members) >= 0)
                members->next_listing = clock_monotonic() + (members->length > 1 ? LISTING_INTERVAL : USEC_PER_SEC);
}

bool key_members_note_disk(KeyMembers *members, bool is_ill) {
        if (is_ill && !members->has_ill_disk)
                tick_soon(members);
        members->has_ill_disk = is_ill;
        return members->detour && members->is_for_illness;
}

static void on_tick(uv_timer_t *timer) {
        KeyMembers *members = timer->data;
        const Usec now = clock_monotonic();

        if (members->users == 0 && !members->has_ill_disk &&
            !members->detour) { /* fleet must learn when it can leave a detour */
                (void)uv_timer_stop(timer);
                return;
        }
        if (now >= members->next_listing)
                key_members_list(members);
        for (size_t i = 0; i < members->length; i++)
                if (probe_is_due(&members->items[i].probe, &members->items[min_of(i, members->first)].probe,
                                 members->wanted, now))
                        send_probe(&members->items[i], now);
        members->tick(members, now);
        steer_fleet(members, now);
}

Usec key_members_wake(KeyMembers *members) {
        tick_soon(members);
        members->wanted = clock_monotonic();
        return members->wanted;
}

const KeyMember *key_members_choose(const KeyMembers *members, Usec since, Usec now) {
        for (size_t i = members->first; i < members->length; i++)
                if (probe_vouches(&members->items[i].probe, since, now))
                        return &members->items[i];
        return NULL;
}

int key_members_init(KeyMembers *members, uv_loop_t *loop, const Url *own, TlsContext *tls) {
        members->http = http_client_new(loop, &(HttpClientConfig){.tls = tls, .idle_connections = IDLE_CONNECTIONS});
        if (!members->http)
                return -ENOMEM;
        members->items[members->length++] = (KeyMember){.all = members, .url = *own};
        members->first = tls && tls_context_is_of_worker(tls);
        members->timer.data = members;
        return uv_timer_init(loop, &members->timer);
}

void key_members_close(KeyMembers *members) {
        http_client_close(members->http);
        uv_close((uv_handle_t *)&members->timer, NULL);
}
