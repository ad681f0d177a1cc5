/* What happens to machines between two commands. */
#include <jansson.h>

#include "world.h"

enum { FORGED_LEAD = 5 };

static bool is_off(Host *host) {
        return !host->has_power;
}

static bool has_certificate(Host *host) {
        return host->credentials.shown.key && !host->is_rogue;
}

static void cut_power(Host *host) {
        tell("%s loses power", host->name);
        world.counts[COUNT_POWER_CUTS]++;
        host_power_off(host);
        world_pass(TICK);
}

static void switch_on(Host *host) {
        tell("%s is switched on", host->name);
        host_power_on(host);
}

static void partition(void) {
        const bool heals = chance(45);

        hosts_foreach (host) {
                host->side = !heals && chance(30);
                if (host->side)
                        tell("%s is cut off", host->name);
        }
        if (heals)
                tell("the network is whole");
        world.counts[COUNT_PARTITIONS] += !heals;
}

static void reinstall(Host *host) {
        cut_power(host);
        tell("%s is installed anew", host->name);
        world.counts[COUNT_DISKS_LOST]++;
        host_install(host);
        host_power_on(host);
}

/* Before or after the original has joined. A cluster without certificates has no defence against copies. */
static void copy_disk(Host *original) {
        Host *copy = host_pick(host_is_free);

        if (!copy || copy == original || disk_find(original, MACHINE_UNFINISHED) ||
            !(has_certificate(original) || host_is_free(original)))
                return;
        cut_power(copy);
        tell("%s gets a copy of the disk of %s", copy->name, original->name);
        world.counts[COUNT_COPIES]++;
        host_install(copy);
        copy->address = address_new(0);
        copy->disk = original->disk;
        disk_remove(copy, "/run");
        copy->is_copy = has_certificate(copy);
        for (UnitKind kind = 0; kind < UNIT_KINDS; kind++)
                copy->units[kind].enabled = original->units[kind].enabled;
        host_power_on(copy);
}

/* Mostly with a reboot. Without one, the daemons keep sockets at the old address. */
static void give_address(Host *host, const char *address) {
        const bool reboots = host->has_power && chance(70);

        if (reboots)
                host_power_off(host);
        tell("%s moves from %s to %s%s", host->name, host->address, address, reboots ? ", and reboots" : "");
        world.counts[COUNT_MOVES]++;
        host->address = address;
        if (reboots)
                host_power_on(host);
}

/* "readdress" is for machines with certificates. */
static bool may_move(void) {
        hosts_foreach (host)
                if (disk_find(host, MACHINE_STORE_SETTINGS) && !host->credentials.shown.key)
                        return false;
        return true;
}

static void move(Host *host) {
        Host *other = &world.hosts[draw(world.host_count)];
        const char *address = host->address;
        const unsigned lot = draw(100), network = 1 + draw(8);

        if (!may_move() || host->is_copy)
                return;
        if (lot < 40) {
                give_address(host, address_new(0));
        } else if (lot < 55 && has_certificate(host)) {
                cut_power(host);
                tell("the disk of %s is put into other hardware", host->name);
                host->hardware = text("board-%u", ++world.serial);
                host->has_new_hardware = true;
                give_address(host, address_new(0));
                host_power_on(host);
        } else if (lot < 75 && other != host && !other->is_copy) {
                give_address(host, other->address);
                give_address(other, address);
        } else {
                hosts_foreach (each)
                        give_address(each, address_new(network));
        }
}

static bool is_removed_voter(Host *host) {
        const unsigned key = host->credentials.shown.key;

        if (!host->has_power || host->is_rogue || !disk_find(host, MACHINE_AUTHORITY_KEY) ||
            !disk_find(host, MACHINE_ROSTER) || host->answering)
                return false;
        for (size_t i = 0; i < world.line_count; i++)
                if (world.lines[i]->removed[key] && !world.lines[i]->is_split && line_leader(world.lines[i]) &&
                    !credentials_trust(&line_leader(world.lines[i])->credentials, host->credentials.shown.issuer))
                        return true;
        return false;
}

/* It runs the real port with a CA of its own, which it calls the newest. Its roster has either all machines, or none but itself. */
static void turn_rogue(Host *host) {
        const Certificate own = host->credentials.shown;
        _cleanup_buffer_ Buffer trusted = BUFFER_INIT, key = BUFFER_INIT, certificate = BUFFER_INIT;
        json_auto_t *roster = json_loads(disk_read(host, MACHINE_ROSTER), 0, NULL);
        json_t *machines = json_object_get(roster, "machines");
        _cleanup_free_ char *forged = NULL;
        const bool disowns = chance(40);

        tell("%s, which was removed, forges a CA and a roster", host->name);
        world.counts[COUNT_ROGUES]++;
        host_power_off(host);
        world_pass(TICK);
        host->has_power = host->is_rogue = true;
        (void)authority_make("forged", own.generation + FORGED_LEAD, &trusted, &key, NULL);
        world.key_pairs[world.key_pair_count].is_forged = true;
        (void)authority_sign_again(&(Authority){buffer_slice(&trusted), buffer_slice(&key)},
                                   slice_from(disk_read(host, MACHINE_CERTIFICATE)), &own.identity, &certificate, NULL);
        (void)json_object_set_new(roster, "generation", json_integer(own.generation + FORGED_LEAD));
        for (size_t i = json_array_size(machines); disowns && i-- > 0;)
                if (!str_equals(json_string_value(json_object_get(json_array_get(machines, i), "name")),
                                own.identity.name))
                        (void)json_array_remove(machines, i);
        forged = json_dumps(roster, JSON_COMPACT);
        (void)disk_write(host, MACHINE_ROSTER, forged);
        (void)disk_write(host, MACHINE_AUTHORITY, buffer_string(&trusted));
        (void)disk_write(host, MACHINE_AUTHORITY_KEY, buffer_string(&key));
        (void)disk_write(host, MACHINE_CERTIFICATE, buffer_string(&certificate));
        disk_remove(host, MACHINE_JOIN_SETTINGS);
        memset(host->units, 0, sizeof(host->units));
        (void)daemon_begin(host, UNIT_JOIN);
}

void fault_step(void) {
        Host *host = &world.hosts[draw(world.host_count)], *off = host_pick(is_off),
             *removed = host_pick(is_removed_voter);
        const unsigned lot = draw(100);

        if (removed && chance(50))
                turn_rogue(removed);
        else if (off && chance(40))
                switch_on(off);
        else if (lot < 45 && host->has_power)
                cut_power(host);
        else if (lot < 60)
                partition();
        else if (lot < 66)
                reinstall(host);
        else if (lot < 76)
                copy_disk(host);
        else if (lot < 94)
                move(host);
        else if (host_is_free(host)) {
                tell("%s is behind NAT", host->name);
                host->is_hidden = true;
        }
        world_pass(SECONDS(chance(30) ? 3 : 3 + draw(40)));
}
