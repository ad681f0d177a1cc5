/*
 * A model of the store's members, after docs/formats/store-members.md. There is no log: a leader with a majority commits a change
 * to all members that are connected to it in one step, and without a majority nothing changes.
 */
#include "world.h"

#define EVEN_PATIENCE SECONDS(5)

enum { VOTERS_MAX = 5 };

bool store_is_member(const Host *host) {
        return host->store.runs && !host->store.is_proxy;
}

/* ---- connections ---- */

Host *store_dial(Host *from, const char *address, uint16_t port, bool tls) {
        Host *to = network_find(from, address);

        if (!to || port != PEER_PORT || !store_is_member(to) || !network_accepts(to, address, port))
                return NULL;
        if (!tls)
                return to->store.takes_plain && !to->store.data->tls_only ? to : NULL;
        if (!from->store.has_tls || !to->store.has_tls || !tls_connects(&from->credentials, &to->credentials))
                return NULL;
        return from->credentials.shown.identity.role == MACHINE_VOTER &&
                               str_equals(to->credentials.shown.identity.address, address)
                       ? to
                       : NULL;
}

/* Whether MACHINE_MOVED lists the member at the address that it has now. */
static bool is_listed_as_moved(Host *from, const Host *to) {
        Slice rest = slice_from(disk_read(from, MACHINE_MOVED) ?: ""), line;
        char wanted[MEMBER_URL_MAX];

        if (rest.length == 0)
                return false;
        (void)snprintf(wanted, sizeof(wanted),
                       world.uses_ipv6 ? "%" PRIx64 " https://[%s]:%d" : "%" PRIx64 " https://%s:%d", to->store.id,
                       to->address, PEER_PORT);
        while (slice_split(&rest, '\n', &line))
                if (slice_equals(line, slice_from(wanted)))
                        return true;
        return false;
}

bool store_dials(Host *from, Host *to) {
        const Seat *seat;

        if (!store_is_member(from) || !store_is_member(to) || from->store.data->cluster != to->store.data->cluster)
                return false;
        seat = data_seat(from->store.data, to->store.id);
        if (data_has_removed(from->store.data, to->store.id) && from->store.data->line != to->store.data->line)
                return false; /* "recover" has gone on without it */
        if (!seat) /* it has joined while `from` was off, unless it was removed, which makes its own data the older */
                return from->store.data->index < to->store.data->index && is_listed_as_moved(from, to) &&
                       store_dial(from, to->address, PEER_PORT, true) == to;
        return store_dial(from, seat->address, seat->port, seat->tls) == to ||
               (is_listed_as_moved(from, to) && store_dial(from, to->address, PEER_PORT, true) == to);
}

bool stores_are_connected(Host *a, Host *b) {
        return a == b ? store_is_member(a) : store_dials(a, b) && store_dials(b, a);
}

/* ---- leaders ---- */

static bool is_ahead(const Data *a, const Data *b) {
        return a->term != b->term ? a->term > b->term : a->index > b->index;
}

static bool votes(const Data *data, const Host *host) {
        const Seat *seat = data_seat(data, host->store.id);

        return seat && seat->votes;
}

/* Whether most of the voters that it knows would follow it. */
static bool has_majority(Host *leader) {
        const Data *data = leader->store.data;
        size_t count = 0;

        hosts_foreach (host)
                count += stores_are_connected(leader, host) && votes(data, host) && !is_ahead(host->store.data, data);
        return count > data_voters(data) / 2 && votes(data, leader);
}

Host *store_leader(Host *member) {
        Host *leader = member->store.leader;

        return leader && leader->store.leader == leader && stores_are_connected(member, leader) && has_majority(leader)
                       ? leader
                       : NULL;
}

Host *line_leader(const Line *line) {
        hosts_foreach (host)
                if (store_is_member(host) && host->store.data->line == line && host->store.leader == host &&
                    store_leader(host))
                        return host;
        return NULL;
}

void store_keep(Host *host, const Data *data) {
        File *log = disk_find(host, STORE_LOG) ?: disk_write(host, STORE_LOG, "log");

        host->store.data = log->data = data;
        log->member = host->store.id;
        if (data_has_removed(data, host->store.id) && !host->store.ends)
                host->store.ends = world.now + TICK;
}

void store_commit(Host *leader, Data *next) {
        bool follows[HOSTS_MAX] = {false};

        next->index++;
        next->line->latest = next;
        hosts_foreach (host)
                follows[host - world.hosts] = stores_are_connected(leader, host);
        hosts_foreach (host)
                if (follows[host - world.hosts]) {
                        host->store.leader = leader;
                        store_keep(host, next);
                }
}

static void hold_election(Host *candidate) {
        Data *next;

        hosts_foreach (host)
                if (host->store.leader && stores_are_connected(candidate, host))
                        return;
        if (!has_majority(candidate))
                return;
        next = data_copy(candidate->store.data);
        if (is_ahead(next->line->latest, next))
                violate("%s leads without all that was committed: two machines vote as one member", candidate->name);
        next->term++;
        world.counts[COUNT_ELECTIONS]++;
        tell("%s leads %zu voters among %zu members", candidate->name, data_voters(next), next->seat_count);
        store_commit(candidate, next);
}

/* ---- what a leader does by itself ---- */

static bool is_connected(Host *leader, uint64_t id) {
        hosts_foreach (host)
                if (host->store.id == id && stores_are_connected(leader, host))
                        return true;
        return false;
}

static void set_votes(Host *leader, const Seat *seat, bool has_vote) {
        Data *next = data_copy(leader->store.data);

        tell("member %" PRIx64 " (%s) %s", seat->id, seat->name, has_vote ? "votes" : "votes no more");
        next->seats[seat - leader->store.data->seats].votes = has_vote;
        store_commit(leader, next);
}

static void balance_voters(Host *leader) {
        const Data *data = leader->store.data;
        const size_t voters = data_voters(data);
        const Seat *ready = NULL, *surplus = NULL;
        size_t ready_count = 0;

        seats_foreach (seat, data) {
                const bool answers = is_connected(leader, seat->id);

                if (!seat->votes && answers) {
                        ready = seat;
                        ready_count++;
                }
                if (seat->votes && seat->id != leader->store.id && (!surplus || !answers))
                        surplus = seat;
        }
        if (voters % 2 == 1)
                leader->store.even_since = world.now;
        if (ready && (!leader->store.odd_voters || (voters < VOTERS_MAX && (voters % 2 == 0 || ready_count >= 2))))
                set_votes(leader, ready, true);
        else if (leader->store.odd_voters && surplus &&
                 (voters > VOTERS_MAX || world.now - leader->store.even_since >= EVEN_PATIENCE))
                set_votes(leader, surplus, false);
}

static void publish(Host *leader, Host *member) {
        const Seat *seat = data_seat(leader->store.data, member->store.id);
        const unsigned key = member->store.has_tls ? member->credentials.shown.key : 0;
        Data *next;
        Seat *own;

        if (!seat || (store_is_ready(member) && str_equals(seat->client, member->store.advertised) && seat->key == key))
                return;
        next = data_copy(leader->store.data);
        own = &next->seats[seat - leader->store.data->seats];
        own->name = member->store.name;
        own->client = member->store.advertised;
        own->key = key;
        store_commit(leader, next);
}

static void expire(Host *leader) {
        const Data *data = leader->store.data;

        for (size_t i = 0; i < data->entry_count; i++)
                if (data->entries[i].expires && data->entries[i].expires <= world.now) {
                        Data *next = data_copy(data);

                        data_expire(next);
                        store_commit(leader, next);
                        return;
                }
}

static void lead(Host *leader) {
        for (size_t i = 0; i < world.line_count; i++)
                if (world.lines[i]->origin == leader->store.data->line ||
                    (world.lines[i]->origin && world.lines[i]->origin->is_split))
                        world.lines[i]->is_split = true;
        hosts_foreach (host) {
                if (!stores_are_connected(leader, host))
                        continue;
                host->store.leader = leader;
                if (host->store.data != leader->store.data)
                        store_keep(host, leader->store.data);
                publish(leader, host);
        }
        expire(leader);
        balance_voters(leader);
}

/* A member that has missed its removal hears of it when it dials another. */
static void hear_of_removal(Host *member) {
        hosts_foreach (host)
                if (!member->store.ends && store_is_member(host) &&
                    data_has_removed(host->store.data, member->store.id) && store_dials(member, host))
                        member->store.ends = world.now + SECONDS(draw(10));
}

void stores_tick(void) {
        hosts_foreach (host) {
                Store *store = &host->store;

                if (!store_is_member(host))
                        continue;
                if (store->leader && !store_leader(host)) {
                        store->leader = NULL;
                        store->next_election = world.now + SECONDS(1) + draw(3) * TICK;
                }
                if (!store->leader)
                        hear_of_removal(host);
                if (store->ends && world.now >= store->ends) {
                        tell("%s: the store ends, as its member was removed", host->name);
                        unit_stop(host, UNIT_STORE);
                        host->units[UNIT_STORE].trouble = "this member was removed from its cluster";
                }
        }
        hosts_foreach (host) {
                if (store_is_member(host) && !host->store.leader && world.now >= host->store.next_election) {
                        host->store.even_since = world.now;
                        hold_election(host);
                }
                if (store_is_member(host) && host->store.leader == host && has_majority(host))
                        lead(host);
        }
}
