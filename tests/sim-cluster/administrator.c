/* The administrator: founds a cluster, gives commands at random, answers questions at random, and follows advice. */
#include "base/fleet-keys.h"
#include "world.h"

enum { ADVICE_MAX = 8, USER_KEYS_MAX = 64 };

/* The machine does not forget another unfinished command over "readdress", so the administrator must not either. */
static bool is_to_repeat(const Order *order) {
        const char *noted = disk_read(order->host, MACHINE_UNFINISHED);

        if (order->verb == VERB_TOKEN || (!order->outcome.was_interrupted && order->outcome.r >= 0))
                return false;
        return order->verb != VERB_READDRESS || !order->host->unfinished || !noted ||
               str_starts_with(noted, "readdress");
}

void administrator_give(Order *order) {
        Host *host = order->host;
        const struct Outcome *outcome = &order->outcome;
        Before before;

        if (world.failed || !host_is_on(host))
                return;
        check_before(order, &before);
        order_run(order);
        if (!host->has_power) {
                world_pass(SECONDS(1 + draw(20)));
                host_power_on(host);
        }
        world.counts[outcome->was_interrupted ? COUNT_INTERRUPTED
                     : outcome->r < 0         ? COUNT_FAILED
                     : outcome->r > 0         ? COUNT_REFUSED
                                              : COUNT_DONE + order->verb]++;
        world.counts[COUNT_ANSWERS_LOST] += outcome->has_lost_answer;
        if (is_to_repeat(order))
                host->unfinished = order;
        else if (outcome->r == 0 && host->unfinished &&
                 (host->unfinished->verb == order->verb || order->verb == VERB_LEAVE))
                host->unfinished = NULL;
        if (outcome->r == 0 && order->new_hardware && !host->is_copy)
                host->has_new_hardware = false;
        if (!disk_find(host, MACHINE_KEY))
                host->is_copy = host->has_new_hardware = false;
        if (!world.failed)
                check_after(order, &before);
}

Order *administrator_invite(Host *host, Host *voter, MachineRole role) {
        Order *token = order_new(voter, VERB_TOKEN), *join = order_new(host, VERB_JOIN);

        token->offer.role = join->offer.role = role;
        administrator_give(token);
        join->token = token->token;
        join->target = voter->address;
        return token->outcome.has_ended && token->outcome.r == 0 ? join : NULL;
}

Order *administrator_repeat(const Order *order) {
        Order *again = order_new(order->host, order->verb);

        *again = *order;
        again->interrupt_at = again->lose_answer_at = 0;
        again->outcome = (struct Outcome){.said = ""};
        return again;
}

/* Gives a command, perhaps with a fault. */
static void give_in_trouble(Order *order) {
        const unsigned at = 1 + draw(chance(50) ? 8 : 30);

        order->says_yes = chance(60);
        order->reboots = chance(40);
        if (chance(25))
                order->interrupt_at = at;
        else if (chance(15))
                order->lose_answer_at = at;
        administrator_give(order);
}

/* ---- advice ---- */

/* The option says that the original is gone. It is given on a copy only while the rules can find out that this is a lie. */
static bool may_claim_new_hardware(Host *host) {
        if (!host->is_copy)
                return true;
        hosts_foreach (original)
                if (!original->is_copy && original->credentials.shown.key == host->credentials.shown.key &&
                    host_is_back(original) && network_find(host, host->credentials.shown.identity.address) == original)
                        return true;
        return false;
}

/* `words`: what follows "faering cluster ". NULL: it is no command that can be typed as it stands. */
static Order *parse_advice(Host *host, const char *words) {
        Verb verb = VERB_KINDS;
        Order *order;

        for (Verb one = 0; one < VERB_KINDS; one++)
                if (str_starts_with(words, verb_name(one)))
                        verb = one;
        if (verb == VERB_KINDS || verb == VERB_JOIN || verb == VERB_STATUS || verb == VERB_TOKEN ||
            str_equals(words, "remove"))
                return NULL;
        order = order_new(host, verb);
        order->leaving = (Leaving){strstr(words, "--force"), strstr(words, "--end-cluster"), strstr(words, "--yes")};
        order->others_are_lost = strstr(words, "--others-are-lost");
        order->new_hardware = strstr(words, "--new-hardware") && may_claim_new_hardware(host);
        order->names_others = verb == VERB_READDRESS;
        if (verb == VERB_REMOVE)
                order->target = words + strlen("remove ");
        order->says_yes = chance(70);
        return order;
}

static bool is_working_voter(Host *host) {
        return host_is_voter(host) && host_is_back(host);
}

/* The next command of either group, whose names are of the same length. */
static const char *find_advice(const char *said) {
        const char *cluster = strstr(said, "\"faering cluster "), *machine = strstr(said, "\"faering machine remove");

        return machine && (!cluster || machine < cluster) ? machine : cluster;
}

void administrator_follow(const Order *earlier) {
        static const char start[] = "\"faering cluster ";
        Order *advised[ADVICE_MAX];
        Host *host = earlier->host;
        size_t count = 0;

        if (strstr(earlier->outcome.said, "systemd-id128 new") && (host->is_copy || host_is_free(host)) && chance(60)) {
                tell("%s gets a new machine ID, and reboots", host->name);
                host_new_id(host);
                host_power_off(host);
                world_pass(SECONDS(1));
                host_power_on(host);
                if (earlier->verb == VERB_JOIN)
                        administrator_give(administrator_repeat(earlier));
                return;
        }
        for (const char *at = earlier->outcome.said; count < ADVICE_MAX && (at = find_advice(at)); at++) {
                const char *words = at + strlen(start), *sentence = text("%.*s", (int)strcspn(words, ".\n"), words);
                const bool is_elsewhere = strstr(sentence, " on a") || strstr(sentence, " on another");
                Host *place = is_elsewhere ? host_pick(is_working_voter) : host;

                /* after "recover" there may be two clusters, and the advice is about the one that gave it */
                if (place && host_line(place) != host_line(host) && is_working_voter(host))
                        place = host;
                advised[count] = place ? parse_advice(place, text("%.*s", (int)strcspn(words, "\""), words)) : NULL;
                count += advised[count] != NULL;
        }
        if (count == 0)
                return;
        world.counts[COUNT_ADVICE]++;
        administrator_give(advised[draw(count)]);
}

/* ---- the beginning ---- */

static void found_by_hand(size_t count) {
        const char *members = "";

        for (size_t i = 0; i < count; i++)
                members = text("%s%s%s=%s", members, i > 0 ? "," : "", world.hosts[i].name,
                               address_url_of("http", world.hosts[i].address, PEER_PORT));
        tell("%zu machines are set up by hand, without certificates", count);
        for (Host *host = world.hosts; host < world.hosts + count; host++) {
                const char *client = address_url_of("http", host->address, CLIENT_PORT),
                           *peer = address_url_of("http", host->address, PEER_PORT);

                (void)disk_write(
                        host, MACHINE_STORE_SETTINGS,
                        text("ETCD_NAME=%s\nETCD_INITIAL_CLUSTER=%s\nETCD_LISTEN_PEER_URLS=%s\nETCD_INITIAL_ADVERTISE_"
                             "PEER_URLS=%s\n"
                             "ETCD_LISTEN_CLIENT_URLS=%s,http://127.0.0.1:2379\nETCD_ADVERTISE_CLIENT_URLS=%s\n",
                             host->name, members, peer, peer, client, client));
                host->units[UNIT_STORE].enabled = host->units[UNIT_FLEET].enabled = true;
                unit_start(host, UNIT_STORE);
                unit_start(host, UNIT_FLEET);
        }
        world_pass(SECONDS(15));
        if (chance(30))
                return;
        give_in_trouble(order_new(world.hosts, VERB_SECURE));
        if (chance(70))
                give_in_trouble(order_new(&world.hosts[draw(count)], VERB_FINISH));
}

void administrator_found(void) {
        const size_t count = world.host_count - draw(min_of(world.host_count, (size_t)3));
        const unsigned workers = draw(3) * 25;

        if (chance(15)) {
                found_by_hand(count);
                return;
        }
        administrator_give(order_new(world.hosts, VERB_INIT));
        for (size_t i = 1; i < count; i++) {
                Order *join = administrator_invite(&world.hosts[i], world.hosts,
                                                   chance(workers) ? MACHINE_WORKER : MACHINE_VOTER);

                if (join)
                        administrator_give(join);
                if (!join || join->outcome.r != 0)
                        violate("%s cannot join although nothing is wrong", world.hosts[i].name);
        }
        world_pass(SECONDS(draw(20)));
}

/* ---- a step ---- */

/* An application writes a key. Now and then fleet records a volume. */
static void write_keys(void) {
        for (size_t i = 0; i < world.line_count && world.user_keys < USER_KEYS_MAX; i++) {
                Host *leader = line_leader(world.lines[i]), *home = &world.hosts[draw(world.host_count)];
                Data *next = leader ? data_copy(leader->store.data) : NULL;

                if (!next)
                        continue;
                data_set(next, text(USER_KEYS "/%u", world.user_keys), text("%u", world.user_keys), 0);
                if (chance(10) && host_line(home) == next->line)
                        data_set(next, text(FLEET_PREFIX_DEFAULT "/" FLEET_VOLUMES_KEY "/v%u", world.user_keys),
                                 text("{\"name\":\"v%u\",\"machine\":\"%.32s\"}", world.user_keys,
                                      disk_read(home, MACHINE_ID)),
                                 0);
                next->line->acknowledged |= (uint64_t)1 << world.user_keys++;
                store_commit(leader, next);
        }
}

static void make_backup(Host *host) {
        if (!store_is_member(host))
                return;
        tell("%s makes a backup", host->name);
        world.backup =
                (Backup){host->store.data,
                         {disk_read(host, MACHINE_AUTHORITY) ?: "", disk_read(host, MACHINE_AUTHORITY_KEY) ?: ""}};
        if (chance(10)) /* version 0.2.0 could save a key that belongs to none of the CAs */
                world.backup.authority.key = "secret 0\n";
}

static bool has_unfinished(Host *host) {
        return host_is_on(host) && host->unfinished;
}

static bool needs_readdress(Host *host) {
        return host_is_on(host) && (host_has_moved(host) || host->has_new_hardware);
}

static bool lacks_certificates(Host *host) {
        return host_is_voter(host) &&
               (!host->credentials.shown.key || (host->store.takes_plain && !host->store.data->tls_only));
}

static bool lacks_majority(Host *host) {
        return host_is_voter(host) && !(store_is_member(host) && store_leader(host));
}

/* Mostly a host where the command makes sense. */
static Host *place_for(bool (*fits)(Host *host)) {
        return chance(90) ? host_pick(fits) : host_pick(host_is_on);
}

static Order *choose_join(void) {
        Host *host = place_for(host_is_free), *voter = place_for(host_is_voter);
        Order *join =
                host && voter ? administrator_invite(host, voter, chance(30) ? MACHINE_WORKER : MACHINE_VOTER) : NULL;

        if (join && chance(5))
                join->newcomer.name = world.hosts[draw(world.host_count)].name;
        return join;
}

static Order *choose_plain(Verb verb, bool (*fits)(Host *host)) {
        Host *host = place_for(fits), *other = &world.hosts[draw(world.host_count)];
        Order *order = host ? order_new(host, verb) : NULL;

        if (!order)
                return NULL;
        if (verb == VERB_LEAVE)
                order->leaving = (Leaving){.force = chance(30), .end_cluster = chance(15), .yes = chance(15)};
        if (verb == VERB_REMOVE) {
                hosts_foreach (absent)
                        if (!host_is_back(absent) && !host_is_free(absent) && chance(40))
                                other = absent;
                order->target = chance(80) ? other->name : other->address;
        }
        order->others_are_lost = verb == VERB_RECOVER && chance(85);
        order->names_others = verb == VERB_READDRESS && chance(75);
        order->new_hardware = verb == VERB_READDRESS && chance(host->has_new_hardware || host->is_copy ? 70 : 5) &&
                              may_claim_new_hardware(host);
        order->backup = world.backup;
        return order;
}

static Order *choose(void) {
        const unsigned lot = draw(100);

        if (host_pick(has_unfinished) && chance(40))
                return administrator_repeat(host_pick(has_unfinished)->unfinished);
        if (host_pick(needs_readdress) && chance(55))
                return choose_plain(VERB_READDRESS, needs_readdress);
        if (host_pick(lacks_certificates) && chance(40))
                return choose_plain(chance(50) ? VERB_SECURE : VERB_FINISH, lacks_certificates);
        if (lot < 32)
                return choose_join();
        if (lot < 48)
                return choose_plain(VERB_LEAVE, host_is_on);
        if (lot < 68)
                return choose_plain(VERB_REMOVE, host_is_voter);
        if (lot < 80)
                return choose_plain(VERB_RENEW, host_is_voter);
        if (lot < 89)
                return choose_plain(VERB_RECOVER, lacks_majority);
        if (lot < 94)
                return world.backup.data ? choose_plain(VERB_RESTORE, host_is_free) : NULL;
        if (lot < 96 || !host_pick(host_is_voter))
                return choose_plain(VERB_INIT, host_is_free);
        return choose_plain(lot < 98 ? VERB_READDRESS : lot < 99 ? VERB_SECURE : VERB_FINISH, host_is_voter);
}

void administrator_step(void) {
        Host *host = host_pick(host_is_on);
        Order *order;

        write_keys();
        if (host && chance(20))
                make_backup(host);
        if (host && chance(15)) {
                administrator_follow(status_of(host));
                return;
        }
        order = choose();
        if (!order)
                return;
        give_in_trouble(order);
        if (order->outcome.r != 0 && chance(50))
                administrator_follow(order);
        world_pass(SECONDS(chance(50) ? 0 : draw(25)));
}
