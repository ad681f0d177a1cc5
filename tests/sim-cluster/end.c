/* The end of a seed: all faults are over, the administrator does what status asks for, and then every cluster must be healthy. */
#include "world.h"

#define PATIENCE SECONDS(180)

enum { ROUNDS = 6 };

static void wipe(Host *host) {
        tell("%s is installed anew", host->name);
        host_power_off(host);
        world_pass(TICK);
        host_install(host);
        host_power_on(host);
}

/* Copies, liars, and the voters that "recover" has left behind have no place in a healthy cluster. */
static void wipe_strangers(void) {
        hosts_foreach (host) {
                const File *log = disk_find(host, STORE_LOG);
                const Line *line = host_line(host);

                if (host->is_copy || host->is_rogue || (log && log->data->line->is_given_up) ||
                    (line && !log && (line->is_split || line->is_given_up)))
                        wipe(host);
        }
}

static bool all_are_back(void) {
        hosts_foreach (host)
                if (host_line(host) && !host_is_back(host))
                        return false;
        return true;
}

static void wait_for_all(void) {
        const Usec end = world.now + PATIENCE;

        do
                world_pass(SECONDS(15));
        while (!all_are_back() && world.now < end && !world.failed);
}

static Order *agreeing(Order *order) {
        order->says_yes = true;
        return order;
}

static void readdress_all(void) {
        const size_t first = draw(world.host_count);

        for (size_t i = 0; i < world.host_count; i++) {
                Host *host = &world.hosts[(first + i) % world.host_count];
                Order *order = agreeing(order_new(host, VERB_READDRESS));

                order->names_others = true;
                order->new_hardware = host->has_new_hardware;
                if (host_line(host) &&
                    (host_has_moved(host) ||
                     (!host_is_back(host) && strstr(status_of(host)->outcome.said, "cluster readdress"))))
                        administrator_give(order);
        }
}

static void finish_commands(Host *host) {
        const Order *status = status_of(host);
        Order *again;

        if (!status->outcome.is_unfinished)
                return;
        if (!host->unfinished || !disk_find(host, MACHINE_UNFINISHED)) {
                administrator_follow(status);
                return;
        }
        again = agreeing(administrator_repeat(host->unfinished));
        again->names_others = true;
        administrator_give(again);
        if (again->outcome.r != 0)
                administrator_follow(again);
}

static Host *host_of_seat(const Line *line, const Seat *seat) {
        hosts_foreach (host)
                if (host_line(host) == line && disk_find(host, STORE_LOG) &&
                    disk_find(host, STORE_LOG)->member == seat->id)
                        return host;
        return NULL;
}

static Host *find_voter(const Line *line) {
        Host *found = NULL;

        hosts_foreach (host)
                if (host_line(host) == line && host_is_voter(host) && (!found || host_is_back(host)))
                        found = host;
        return found;
}

/* A voter cannot vote for a member that has joined while it was off, and only a majority can tell it of that member. */
static bool could_vote_for(Host *voter, Host *candidate, const Line *line) {
        return voter && (line_leader(line) || store_dials(voter, candidate) ||
                         data_seat(disk_find(voter, STORE_LOG)->data, disk_find(candidate, STORE_LOG)->member));
}

/* A member knows only of the changes that have reached it. So the voters that it waits for may be gone, although others are not. */
static bool has_lost_majority(const Line *line) {
        hosts_foreach (host) {
                const Data *data =
                        host_line(host) == line && host_is_voter(host) ? disk_find(host, STORE_LOG)->data : NULL;
                size_t left = 0;

                if (!data || data->index != line->latest->index)
                        continue;
                seats_foreach (seat, data)
                        left += seat->votes && could_vote_for(host_of_seat(line, seat), host, line);
                if (left > data_voters(data) / 2)
                        return false;
        }
        return true;
}

static const Order *remove_machine(Host *voter, const char *name) {
        Order *order = agreeing(order_new(voter, VERB_REMOVE));

        order->target = name;
        administrator_give(order);
        return order;
}

static void remove_from_store(Process *process) {
        const uint64_t *member = process->argument;

        (void)system_remove_member(process, STORE_HERE, *member, NULL);
}

/* "remove" waits for an unfinished "secure", which needs all members and advises "faering store member remove". */
static void remove_member(Host *voter, const char *name, uint64_t id) {
        uint64_t *member = world_alloc(sizeof(*member));

        *member = id;
        if (!strstr(remove_machine(voter, name)->outcome.said ?: "", "cluster secure\" has not finished"))
                return;
        tell("%s$ faering store member remove %s", voter->name, name);
        (void)process_start(voter, "store", remove_from_store, member);
        world_pass(SECONDS(1));
}

static bool has_worker(const Line *line, const char *name) {
        hosts_foreach (host)
                if (host_line(host) == line && str_equals(host->credentials.shown.identity.name, name))
                        return true;
        return false;
}

/* A member that has never started has its name only in its record. Another machine may have got its address meanwhile. */
static const char *name_in_status(const Line *line, const Seat *seat) {
        static const char records[] = "/_faering/machines/";
        const Data *data = line->latest;

        for (const Entry *entry = data->entries; !*seat->name && entry < data->entries + data->entry_count; entry++)
                if (str_starts_with(entry->path, records) && strstr(entry->value, text("\"%s\"", seat->address)) &&
                    !has_worker(line, entry->path + strlen(records)))
                        return entry->path + strlen(records);
        return *seat->name ? seat->name : seat->address;
}

static void remove_the_lost(Line *line, Host *voter) {
        static const char workers[] = "/_faering/workers/";
        const Data *data = line->latest;

        seats_foreach (seat, data)
                if (!host_of_seat(line, seat))
                        remove_member(voter, name_in_status(line, seat), seat->id);
        for (const Entry *entry = data->entries; entry < data->entries + data->entry_count; entry++)
                if (str_starts_with(entry->path, workers) && !has_worker(line, entry->path + strlen(workers)))
                        (void)remove_machine(voter, entry->path + strlen(workers));
}

/* A cluster with a member that has no certificates is none of "faering cluster", and only has to go on writing. */
static bool is_managed(const Line *line) {
        hosts_foreach (host)
                if (host_line(host) == line && !host->credentials.shown.key)
                        return false;
        return true;
}

/* Whether its roster has the key of any other member that is left. */
static bool knows_a_member(Host *host, const Line *line) {
        const char *roster = disk_read(host, MACHINE_ROSTER) ?: "";

        hosts_foreach (other) {
                char key[KEY_DIGEST_MAX];

                if (other != host && host_line(other) == line && host_is_voter(other) &&
                    authority_key_digest(slice_from(disk_read(other, MACHINE_CERTIFICATE) ?: ""), key, NULL) >= 0 &&
                    strstr(roster, text("\"%s\"", key)))
                        return true;
        }
        return false;
}

static void repair(Line *line) {
        Host *voter = find_voter(line);
        Order *recover;

        if (!voter) {
                hosts_foreach (host)
                        if (host_line(host) == line)
                                wipe(host);
                return;
        }
        if (!is_managed(line))
                return;
        if (!has_lost_majority(line)) {
                hosts_foreach (host)
                        if (host_line(host) == line && line_leader(line) && host != voter && !host_is_back(host) &&
                            !knows_a_member(host, line))
                                wipe(host);
                remove_the_lost(line, voter);
                return;
        }
        recover = agreeing(order_new(voter, VERB_RECOVER));
        recover->others_are_lost = true;
        administrator_give(recover);
}

/* NULL: all is well. */
static const char *find_trouble(void) {
        hosts_foreach (host) {
                const Line *line = host_line(host);
                const Order *status;

                if (!line || !is_managed(line))
                        continue;
                status = status_of(host);
                if (!host_is_back(host))
                        return text("%s does not come back", host->name);
                if (!status->outcome.is_healthy)
                        return text("status on %s is not healthy", host->name);
                if (!line_leader(line) || host->credentials.trusted_count != 1 ||
                    host->credentials.shown.issuer != line_leader(line)->credentials.shown.issuer)
                        return text("%s does not have the cluster's CA, and only that", host->name);
                if (store_is_member(host) &&
                    (secret_parse(disk_read(host, MACHINE_AUTHORITY_KEY)) != host->credentials.shown.issuer ||
                     !str_equals(host->port.certificate, disk_read(host, MACHINE_CERTIFICATE)) ||
                     !str_equals(host->port.trusted, disk_read(host, MACHINE_AUTHORITY))))
                        return text("%s cannot admit machines with the cluster's CA", host->name);
        }
        return NULL;
}

void world_end(void) {
        const char *trouble = NULL;

        tell("all faults are over");
        hosts_foreach (host) {
                host->side = 0;
                host->is_hidden = false;
        }
        wipe_strangers();
        hosts_foreach (host)
                host_power_on(host);
        for (unsigned round = 0; round < ROUNDS && !world.failed; round++) {
                world_pass(SECONDS(5));
                readdress_all();
                wait_for_all();
                hosts_foreach (host)
                        finish_commands(host);
                for (size_t i = 0; i < world.line_count; i++)
                        repair(world.lines[i]);
                wipe_strangers();
                check_step();
                trouble = find_trouble();
                if (!trouble) {
                        world.counts[COUNT_HEALTHY]++;
                        return;
                }
        }
        if (trouble)
                violate("at the end, %s", trouble);
}
