/*
 * The roster in the store. Members and workers decide who belongs to the cluster. A record only adds to them, and counts only for
 * the member ID or the worker's key that it names: version 0.2.0 adds and removes machines without touching records.
 */
#include <errno.h>

#include "cluster/rules/keys.h"
#include "cluster/rules/roster-internal.h"
#include "net/url.h"
#include "net/worker.h"

/* No member listens there. A member is listed with this port for a moment while another one takes over its old address. */
enum { PARKING_PORT = 2377 };

static int parse_record(const char *text, Machine *ret, Error *error) {
        json_auto_t *json = json_loads(text, 0, NULL);

        return machine_from_json(json, ret, error);
}

static int read_records(System *system, const char *at, Freshness freshness, Roster *ret, Error *error) {
        _cleanup_keys_ Keys keys = {0};
        int r = system_get(system, at, RECORDS_KEY, freshness, &keys, error);

        if (r < 0)
                return r;
        for (size_t i = 0; i < keys.values.length; i++) {
                Machine record;

                r = parse_record(keys.values.items[i], &record, error);
                if (r == -EBADMSG) /* its machine writes it again */
                        continue;
                if (r < 0)
                        return error_prefix(error, r, "%s", keys.paths.items[i]);
                r = roster_add(ret, &record);
                if (r < 0)
                        return r;
        }
        return 0;
}

static Machine describe_member(const Member *member, const Roster *records) {
        Machine machine = {.role = MACHINE_VOTER, .member = member->id};
        Url url = {0};

        roster_foreach (record, records)
                if (record->member == member->id && (!*member->name || str_equals(record->name, member->name)))
                        machine = *record;
        (void)url_parse(member->peer_url, PEER_PORT, &url, NULL);
        if (machine.moves == 0)
                TEXT_COPY(machine.address, url.host);
        TEXT_COPY(machine.listed, url.port == PARKING_PORT ? "" : url.host);
        machine.peer_port = url.port == PARKING_PORT ? PEER_PORT : url.port;
        machine.has_started = *member->name;
        if (machine.has_started)
                TEXT_COPY(machine.name, member->name);
        return machine;
}

static void take_word(Slice *rest, char *to, size_t size) {
        Slice word = {"", 0};

        (void)slice_split(rest, ' ', &word);
        word.length = min_of(word.length, size - 1);
        memcpy(to, word.data, word.length);
        to[word.length] = '\0';
}

/* `value`: "MACHINE-ID KEY ADDRESS". */
static Machine describe_worker(const char *name, const char *value, const Roster *records) {
        Machine machine = {.role = MACHINE_WORKER, .has_started = true};
        Slice rest = slice_from(value);
        const Machine *record = roster_find(records, name);

        TEXT_COPY(machine.name, name);
        take_word(&rest, machine.id, sizeof(machine.id));
        take_word(&rest, machine.key, sizeof(machine.key));
        take_word(&rest, machine.listed, sizeof(machine.listed));
        TEXT_COPY(machine.address, machine.listed);
        if (record && record->role == MACHINE_WORKER && str_equals(record->key, machine.key)) {
                machine.moves = record->moves;
                machine.returns = record->returns;
                if (record->moves > 0) /* the record is written first */
                        TEXT_COPY(machine.address, record->address);
        }
        return machine;
}

int roster_read(System *system, const char *at, Freshness freshness, Roster *ret, Error *error) {
        _cleanup_roster_ Roster records = {0}, roster = {0};
        _cleanup_keys_ Keys workers = {0};
        Members members;
        int r = read_records(system, at, freshness, &records, error); /* after a quorum read the members are current */

        if (r < 0)
                return r;
        r = system_get(system, at, WORKERS_KEY, freshness, &workers, error);
        if (r < 0)
                return r;
        r = system_members(system, at, &members, error);
        if (r < 0)
                return r;
        for (size_t i = 0; i < members.count + workers.values.length; i++) {
                const size_t k = i - members.count;
                const Machine machine =
                        i < members.count ? describe_member(&members.items[i], &records)
                                          : describe_worker(keys_name(&workers, k), workers.values.items[k], &records);

                r = roster_add(&roster, &machine);
                if (r < 0)
                        return r;
        }
        *ret = roster;
        roster = (Roster){0};
        return 0;
}

int roster_read_record(System *system, const char *name, Machine *ret, Error *error) {
        _cleanup_roster_ Roster records = {0};
        const Machine *record;
        int r = read_records(system, STORE_HERE, READ_QUORUM, &records, error);

        if (r < 0)
                return r;
        record = roster_find(&records, name);
        if (record)
                *ret = *record;
        return record ? 1 : 0;
}

int roster_record(System *system, const Machine *machine, Error *error) {
        json_auto_t *json = machine_to_json(machine);
        _cleanup_free_ char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;
        _cleanup_free_ char *worker = str_printf("%s %s %s", machine->id, machine->key, machine->address);
        int r;

        if (!text || !worker)
                return -ENOMEM;
        r = system_set(system, STORE_HERE, key_in(RECORDS_KEY, machine->name).text, text, 0, error);
        if (r < 0 || machine->role != MACHINE_WORKER || str_equals(machine->listed, machine->address))
                return r;
        if (!*machine->listed)
                return system_set(system, STORE_HERE, key_in(WORKERS_KEY, machine->name).text, worker, 0, error);

        /* a worker that was removed in this moment must not be written again */
        free(text);
        text = str_printf("%s %s %s", machine->id, machine->key, machine->listed);
        if (!text)
                return -ENOMEM;
        return system_swap(system, STORE_HERE, key_in(WORKERS_KEY, machine->name).text, text, worker, 0, error);
}

static bool is_stale(const Machine *machine) {
        return machine->member && machine->moves > 0 && !str_equals(machine->listed, machine->address);
}

bool roster_has_stale_members(const Roster *roster) {
        roster_foreach (machine, roster)
                if (is_stale(machine))
                        return true;
        return false;
}

/* Two members cannot have one URL, so machines that have swapped their addresses need a step in between. */
static bool is_in_the_way(const Roster *roster, const Machine *machine) {
        const Machine *successor = roster_find_address(roster, machine->listed);

        return is_stale(machine) && successor && successor->member;
}

int roster_update_members(System *system, const Roster *roster, Error *error) {
        int r;

        roster_foreach (machine, roster) {
                if (!is_in_the_way(roster, machine))
                        continue;
                r = system_update_member(system, machine->member, address_url(machine->address, PARKING_PORT).text,
                                         error);
                if (r < 0)
                        return r;
        }
        roster_foreach (machine, roster) {
                if (!is_stale(machine))
                        continue;
                r = system_update_member(system, machine->member, address_url(machine->address, PEER_PORT).text, error);
                if (r < 0)
                        return error_prefix(error, r, "cannot give %s its new address in the store", machine->name);
        }
        return 0;
}
