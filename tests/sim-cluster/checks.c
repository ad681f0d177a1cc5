/* What must hold after each command, after each step, and at every moment. README.md says it in words. */
#include "world.h"

#define SETTLING SECONDS(40)
#define ROUND_MAX SECONDS(30) /* of a keeper */

/* ---- what the model knows ---- */

Line *host_line(Host *host) {
        const File *log = disk_find(host, STORE_LOG);

        if (host->is_copy || host->is_rogue)
                return NULL;
        if (log)
                return data_seat(log->data->line->latest, log->member) ? log->data->line : NULL;
        for (size_t i = world.line_count; i-- > 0 && host->credentials.shown.identity.role == MACHINE_WORKER;)
                if (data_lists_worker(world.lines[i]->latest, &host->credentials.shown))
                        return world.lines[i];
        return NULL;
}

/* Whether it does its work in its cluster. */
bool host_is_back(Host *host) {
        Host *member = store_behind(host), *leader = member ? store_leader(member) : NULL;

        return leader && host_line(host) == leader->store.data->line && host->units[UNIT_FLEET].state == UNIT_ACTIVE &&
               (!disk_find(host, MACHINE_AUTHORITY_KEY) || host->units[UNIT_JOIN].state == UNIT_ACTIVE);
}

static uint64_t keys_on_disks(void) {
        uint64_t keys = 0;

        hosts_foreach (host)
                for (size_t i = 0; i < host->disk.count; i++)
                        if (host->disk.files[i].data)
                                keys |= data_user_keys(host->disk.files[i].data);
        return keys;
}

/* The record of a machine counts only while the machine is a member or a worker. */
static const Touch *find_change(const Order *order) {
        for (const Touch *touch = order->outcome.touches; touch < order->outcome.touches + order->outcome.touch_count;
             touch++)
                if (!path_is_below(touch->name, "/_faering/machines") &&
                    (touch->before && touch->after ? !str_equals(touch->before, touch->after)
                                                   : touch->before != touch->after))
                        return touch;
        return NULL;
}

/* ---- around a command ---- */

void check_before(Order *order, Before *ret) {
        *ret = (Before){.copies = keys_on_disks(), .line = host_line(order->host), .key_pairs = world.key_pair_count};
        ret->was_deciding = str_equals(disk_read(order->host, MACHINE_UNFINISHED) ?: "", "leave\n");
        ret->had_moved = host_has_moved(order->host);
        ret->was_recovering = disk_find(order->host, MACHINE_RECOVERY_SETTINGS);
        ret->was_leaving = str_starts_with(disk_read(order->host, MACHINE_UNFINISHED) ?: "", "leave ");
        hosts_foreach (host)
                order->was_begun = order->was_begun || host->unfinished || host->credentials.trusted_count > 1;
        for (size_t i = 0; i < world.line_count; i++)
                ret->could_write[i] = line_leader(world.lines[i]);
        hosts_foreach (host) {
                const Identity *identity = &host->credentials.shown.identity;

                ret->lines[host - world.hosts] = host_line(host);
                if (order->verb == VERB_REMOVE && ret->line && host_line(host) == ret->line &&
                    str_equals(order->target, identity->name))
                        ret->target = host;
        }
}

static bool may_end_writes(const Order *order, const Before *before, const Line *line) {
        if (line != before->line)
                return false;
        if (order->outcome.was_interrupted && order->reboots && host_has_moved(order->host))
                return true; /* its store only ran on because it had started at the old address */
        if (order->verb == VERB_LEAVE && order->leaving.force && before->had_moved && data_voters(line->latest) == 1)
                return true; /* no other machine could reach the only voter */
        if (order->verb == VERB_RECOVER)
                return line->is_given_up || before->was_recovering;
        if (order->verb == VERB_LEAVE && before->was_leaving)
                return true; /* it finishes what the options of the earlier one have allowed */
        return order->verb == VERB_LEAVE &&
               (order->leaving.force || order->leaving.end_cluster || order->outcome.has_agreed) &&
               (line->latest->seat_count == 1 ||
                (order->leaving.force && (order->leaving.yes || order->outcome.has_agreed)));
}

static void check_writes(const Order *order, const Before *before) {
        const Usec end = world.now + SETTLING;

        for (size_t i = 0; i < world.line_count; i++) {
                if (!before->could_write[i] || may_end_writes(order, before, world.lines[i]) ||
                    world.lines[i]->is_given_up)
                        continue;
                while (!line_leader(world.lines[i]) && world.now < end && !world.failed)
                        world_pass(TICK);
                /* A host that boots in the middle of a recovery gives its line up once more. */
                if (!line_leader(world.lines[i]) && !(before->was_recovering && world.lines[i]->is_given_up))
                        violate("the cluster could write before \"%s\" on %s, and cannot after it", order_words(order),
                                order->host->name);
        }
}

/* Whether a member that works still trusts a CA from before the command. */
static bool trusts_earlier(const Line *line, const Before *before) {
        hosts_foreach (host)
                for (size_t i = 0; i < host->credentials.trusted_count; i++)
                        if (host_line(host) == line && store_is_member(host) && host_is_back(host) &&
                            host->credentials.trusted[i] <= before->key_pairs)
                                return true;
        return false;
}

static bool accepts(const Line *line, Host *stranger) {
        const Certificate *shown = &stranger->credentials.shown;

        if (shown->identity.role == MACHINE_WORKER)
                return data_lists_worker(line->latest, shown);
        hosts_foreach (host)
                if (host_line(host) == line && store_is_member(host) && host_is_back(host) &&
                    (credentials_trust(&host->credentials, shown->issuer) ||
                     credentials_trust(&host->credentials, secret_parse(disk_read(stranger, MACHINE_AUTHORITY_KEY)))))
                        return true;
        return false;
}

static bool all_have_certificates(const Line *line) {
        hosts_foreach (host)
                if (host_line(host) == line && !host->credentials.shown.key)
                        return false;
        return true;
}

static bool has_added_member(const Order *order) {
        for (size_t i = 0; i < order->outcome.touch_count; i++)
                if (order->outcome.touches[i].kind == TOUCH_MEMBER && order->outcome.touches[i].after)
                        return true;
        return false;
}

/* NULL if the command has had its whole effect. Otherwise what is missing. */
static const char *find_missing(const Order *order, const Before *before) {
        Host *host = order->host;
        const Line *line = host_line(host);

        switch (order->verb) {
        case VERB_INIT:
        case VERB_JOIN:
        case VERB_RESTORE:
                if (order->outcome.r != 0 && host_is_free(host) && !has_added_member(order))
                        return NULL; /* it has only cleared away an earlier attempt */
                if (line && line == before->line && !line_leader(line))
                        return NULL; /* it has finished an earlier attempt, and the cluster has lost its majority since */
                return host_is_back(host) ? NULL : "the machine does not work in a cluster";
        case VERB_LEAVE:
                if (!host_is_free(host) || host->store.runs || host->units[UNIT_STORE].enabled)
                        return "the machine is not free";
                return NULL;
        case VERB_REMOVE:
                if (before->target && host_line(before->target) == before->line)
                        return "the machine is still listed";
                return before->target && accepts(before->line, before->target) ? "the removed machine is still trusted"
                                                                               : NULL;
        case VERB_RENEW:
                return !order->was_begun && trusts_earlier(line, before) ? "the old CA is still trusted" : NULL;
        case VERB_RECOVER:
                if (!line || !host_is_back(host))
                        return "the machine does not work";
                hosts_foreach (other)
                        if (line->removed[other->credentials.shown.key] && accepts(line, other))
                                return "another voter is still trusted";
                return NULL;
        case VERB_SECURE:
                return all_have_certificates(line) ? NULL : "a member has no certificate";
        case VERB_FINISH:
                return line && (line->latest->tls_only || !host->store.takes_plain) ? NULL
                                                                                    : "plain HTTP is still taken";
        case VERB_READDRESS:
                return host_has_moved(host) && host->credentials.shown.identity.role == MACHINE_VOTER &&
                                       !disk_find(host, MACHINE_UNFINISHED)
                               ? "the certificate has the old address"
                               : NULL;
        default:
                return NULL;
        }
}

static const char *wait_for_effect(const Order *order, const Before *before, Usec patience) {
        const Usec end = world.now + patience;

        while (find_missing(order, before) && world.now < end && !world.failed)
                world_pass(TICK);
        return find_missing(order, before);
}

/* A command may take only the machine out that it names. */
static void check_bystanders(const Order *order, const Before *before) {
        hosts_foreach (host) {
                const Line *line = before->lines[host - world.hosts];

                if (order->verb == VERB_RECOVER) /* the machine may not have heard that this one has joined */
                        return;
                if (!line || host == order->host || host_line(host) || order->verb == VERB_REMOVE || host->unfinished ||
                    host->is_rogue)
                        continue;
                violate("\"%s\" on %s has taken %s out of its cluster", order_words(order), order->host->name,
                        host->name);
        }
}

void check_after(Order *order, const Before *before) {
        const struct Outcome *outcome = &order->outcome;
        const Touch *change = find_change(order);
        const char *words = order_words(order), *name = order->host->name, *missing;

        if (outcome->r == COMMAND_REFUSED && !outcome->was_interrupted && change)
                violate("\"%s\" is refused on %s, but has changed %s", words, name, change->name);
        if ((before->copies & ~keys_on_disks()) && !order->leaving.end_cluster && !outcome->has_agreed)
                violate("\"%s\" on %s has deleted the last copy of some keys", words, name);
        check_bystanders(order, before);
        check_writes(order, before);
        if (order->host->is_rogue) /* it was misled while the command ran */
                return;
        if (outcome->r == 0 && !outcome->was_interrupted) {
                missing = wait_for_effect(order, before, SETTLING);
                if (missing)
                        violate("\"%s\" has succeeded on %s, but %s", words, name, missing);
        } else if (change && !(before->was_deciding && order->verb == VERB_LEAVE) &&
                   !status_of(order->host)->outcome.is_unfinished) {
                missing = wait_for_effect(order, before, SETTLING);
                if (missing && !status_of(order->host)->outcome.is_unfinished)
                        violate("\"%s\" has stopped on %s after it changed %s, and %s, but status shows nothing "
                                "unfinished",
                                words, name, change->name, missing);
        }
}

/* ---- after each step ---- */

void check_step(void) {
        for (size_t i = 0; i < world.line_count; i++)
                if (world.lines[i]->acknowledged & ~data_user_keys(world.lines[i]->latest))
                        violate("a cluster has lost a key that it had acknowledged");
        hosts_foreach (host) {
                const SavedAuthority saved = {disk_read(host, MACHINE_AUTHORITY) ?: "",
                                              disk_read(host, MACHINE_AUTHORITY_KEY) ?: ""};
                const unsigned key_pairs = world.key_pair_count;
                Error error = ERROR_NONE;

                if (host_is_voter(host) && restore_check_authority(&saved, &error) < 0)
                        violate("a backup made on %s would not restore: %s", host->name, error.text);
                world.key_pair_count = key_pairs; /* it has thrown its keys away */
        }
}

/* ---- at every moment ---- */

void check_handover(unsigned receiver, unsigned authority) {
        Host *giver = world.current ? world.current->host : NULL;
        const File *log = giver && !giver->is_rogue ? disk_find(giver, STORE_LOG) : NULL;
        const Usec removed = log && receiver < KEY_PAIRS_MAX ? log->data->line->removed[receiver] : 0;

        if (removed && authority < KEY_PAIRS_MAX && world.key_pairs[authority].made > removed)
                violate("%s signs or seals with a later CA for a machine that was removed", giver->name);
}

static bool runs_as_machine(const Host *host) {
        return host->store.runs || host->units[UNIT_FLEET].state == UNIT_ACTIVE;
}

static void check_copies(void) {
        hosts_foreach (host)
                for (Host *other = host + 1; runs_as_machine(host) && other < world.hosts + world.host_count; other++) {
                        if (!runs_as_machine(other))
                                continue;
                        if (host->credentials.shown.key && host->credentials.shown.key == other->credentials.shown.key)
                                violate("%s and %s run with the same key", host->name, other->name);
                        else if (host->fleet_id && other->fleet_id && str_equals(host->fleet_id, other->fleet_id) &&
                                 host_is_back(host) && host_is_back(other) && host_line(host) == host_line(other))
                                violate("%s and %s run in one cluster with the same machine ID", host->name,
                                        other->name);
                }
}

/* Whether it can ask a voter of its own roster that has the cluster's current CA. */
static bool has_witness(Host *host) {
        const char *roster = disk_read(host, MACHINE_ROSTER) ?: "";

        hosts_foreach (other)
                if (other != host && host_line(other) && host_line(other) == host_line(host) &&
                    network_find(host, other->address) == other && network_accepts(other, other->address, JOIN_PORT) &&
                    host_is_back(other) && strstr(roster, text("\"%s\"", other->address)) &&
                    strstr(roster, text("%064u", other->credentials.shown.key)))
                        return true;
        return false;
}

static bool is_misled(Host *host, const Host *rogue) {
        return credentials_trust(&host->credentials, rogue->credentials.shown.issuer) ||
               (host_line(host) && str_starts_with(disk_read(host, MACHINE_REFUSED) ?: "",
                                                   text("%s says", rogue->credentials.shown.identity.name)));
}

static void check_rogue(const Host *rogue) {
        hosts_foreach (host) {
                if (host->is_rogue || !host->credentials.shown.key)
                        continue;
                if (!host->has_power || (!host_is_back(host) && !has_witness(host)))
                        host->last_alone = world.now;
                if (!is_misled(host, rogue))
                        continue;
                if (world.now - host->last_alone > ROUND_MAX)
                        violate("%s believes %s, which was removed, although it can ask another voter", host->name,
                                rogue->name);
                tell("%s could ask nobody else, and believes %s", host->name, rogue->name);
                world.counts[COUNT_MISLED]++;
                host->is_rogue = true;
        }
}

void check_tick(void) {
        check_copies();
        hosts_foreach (host)
                if (host->is_rogue && host->credentials.shown.issuer < KEY_PAIRS_MAX &&
                    world.key_pairs[host->credentials.shown.issuer].is_forged)
                        check_rogue(host);
}
