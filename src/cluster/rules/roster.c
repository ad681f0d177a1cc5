/* The roster in memory, as JSON, and on this machine's disk. roster-store.c has its parts in the store. */
#include "cluster/rules/roster.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

#include "base/json.h"
#include "cluster/rules/paths.h"
#include "cluster/rules/roster-internal.h"

void roster_deinit(Roster *roster) {
        free(roster->items);
        string_list_deinit(&roster->hints);
        *roster = (Roster){0};
}

int roster_add(Roster *roster, const Machine *machine) {
        Machine *items;

        if (roster->count >= ROSTER_MAX)
                return -E2BIG;
        items = reallocarray(roster->items, roster->count + 1, sizeof(*items));
        if (!items)
                return -ENOMEM;
        roster->items = items;
        items[roster->count++] = *machine;
        return 0;
}

Machine *roster_find(const Roster *roster, const char *name) {
        roster_foreach (machine, roster)
                if (*name && strcasecmp(machine->name, name) == 0)
                        return machine;
        return NULL;
}

Machine *roster_find_key(const Roster *roster, const char *key) {
        roster_foreach (machine, roster)
                if (*key && str_equals(machine->key, key))
                        return machine;
        return NULL;
}

Machine *roster_find_address(const Roster *roster, const char *address) {
        roster_foreach (machine, roster)
                if (*address && str_equals(machine->address, address))
                        return machine;
        return NULL;
}

size_t roster_count_members(const Roster *roster) {
        size_t count = 0;

        roster_foreach (machine, roster)
                count += machine->role == MACHINE_VOTER;
        return count;
}

const char *machine_label(const Machine *machine) {
        return *machine->name ? machine->name : machine->address;
}

AddressUrl address_url(const char *address, uint16_t port) {
        AddressUrl url;

        (void)snprintf(url.text, sizeof(url.text), strchr(address, ':') ? "https://[%.45s]:%u" : "https://%.45s:%u",
                       address, port);
        return url;
}

/* ---- as JSON ---- */

json_t *machine_to_json(const Machine *machine) {
        char member[sizeof("0123456789abcdef")];

        (void)snprintf(member, sizeof(member), "%" PRIx64, machine->member);
        return json_pack("{si ss ss ss ss ss ss si sb}", "version", ROSTER_VERSION, "name", machine->name, "id",
                         machine->id, "key", machine->key, "address", machine->address, "role",
                         machine_role_name(machine->role), "member", member, "moves", (int)machine->moves, "returns",
                         machine->returns);
}

static int check_version(const json_t *json, Error *error) {
        if (json_count(json, "version") <= ROSTER_VERSION)
                return 0;
        return error_set(error, -ENOTSUP,
                         "the list of machines has version %u, and this version of Faering reads only version %d: "
                         "upgrade it",
                         json_count(json, "version"), ROSTER_VERSION);
}

int machine_from_json(const json_t *json, Machine *ret, Error *error) {
        Machine machine = {.member = strtoull(json_text(json, "member"), NULL, 16),
                           .moves = json_count(json, "moves"),
                           .returns = json_flag(json, "returns")};
        const char *name = json_text(json, "name"), *id = json_text(json, "id"), *key = json_text(json, "key");
        int r = check_version(json, error);

        if (r < 0)
                return r;
        /* names and addresses end up in files of settings */
        if ((*name && machine_name_check(name, NULL) < 0) || (*id && !machine_id_is_valid(id)) ||
            strlen(key) >= sizeof(machine.key) || key[strcspn(key, " \n")] ||
            machine_address_check(json_text(json, "address"), machine.address, NULL) < 0 ||
            machine_role_parse(json_text(json, "role"), &machine.role) < 0)
                return error_set(error, -EBADMSG, "the record of a machine is damaged");
        TEXT_COPY(machine.name, name);
        TEXT_COPY(machine.id, id);
        TEXT_COPY(machine.key, key);
        *ret = machine;
        return 0;
}

json_t *roster_to_json(const Roster *roster) {
        json_auto_t *machines = json_array();
        json_auto_t *hints = json_array();

        roster_foreach (machine, roster) {
                char usual[MACHINE_ADDRESS_MAX];

                /* a member that was added by hand may have a name or a URL that no certificate can have */
                if ((*machine->name && machine_name_check(machine->name, NULL) < 0) ||
                    machine_address_check(machine->address, usual, NULL) < 0)
                        continue;
                if (json_array_append_new(machines, machine_to_json(machine)) < 0)
                        return NULL;
        }
        for (size_t i = 0; i < roster->hints.length; i++)
                if (json_array_append_new(hints, json_string(roster->hints.items[i])) < 0)
                        return NULL;
        return json_pack("{si si sO sO}", "version", ROSTER_VERSION, "generation", (int)roster->generation, "machines",
                         machines, "hints", hints);
}

int roster_from_json(const json_t *json, Roster *ret, Error *error) {
        _cleanup_roster_ Roster roster = {.generation = json_count(json, "generation")};
        json_t *item;
        size_t i;
        int r = check_version(json, error);

        if (r < 0)
                return r;
        if (!json_is_array(json_object_get(json, "machines")))
                return error_set(error, -EBADMSG, "the list of machines is damaged");
        json_array_foreach (json_object_get(json, "machines"), i, item) {
                Machine machine;

                r = machine_from_json(item, &machine, error);
                if (r < 0)
                        return r;
                r = roster_add(&roster, &machine);
                if (r < 0)
                        return error_set_errno(error, r, "cannot read the list of machines");
        }
        json_array_foreach (json_object_get(json, "hints"), i, item) {
                char address[MACHINE_ADDRESS_MAX];

                if (machine_address_check(json_as_text(item), address, NULL) >= 0 &&
                    string_list_add(&roster.hints, address) < 0)
                        return -ENOMEM;
        }
        *ret = roster;
        roster = (Roster){0};
        return 0;
}

/* ---- on this machine's disk ---- */

int roster_load(System *system, Roster *ret, Error *error) {
        _cleanup_free_ char *text = NULL;
        json_auto_t *json = NULL;
        int r = system_read(system, MACHINE_ROSTER, &text, error);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        json = json_loads(text, 0, NULL);
        r = roster_from_json(json, ret, error);
        if (r == -EBADMSG) /* it is only a copy, which the keeper writes again when the store works */
                return 0;
        return r < 0 ? error_prefix(error, r, MACHINE_ROSTER) : 0;
}

/* An empty text means that there is no such file. */
static int write_if_changed(System *system, const char *path, const char *text, Error *error) {
        _cleanup_free_ char *before = NULL;

        (void)system_read(system, path, &before, NULL);
        if (str_equals(before ?: "", text))
                return 0;
        return *text ? system_write(system, path, 0644, text, error) : system_remove(system, path, error);
}

int roster_save(System *system, const Roster *roster, Error *error) {
        json_auto_t *json = roster_to_json(roster);
        _cleanup_free_ char *text = json ? json_dumps(json, JSON_INDENT(1)) : NULL;
        _cleanup_buffer_ Buffer moved = BUFFER_INIT;
        int r;

        roster_foreach (machine, roster)
                if (machine->member)
                        (void)buffer_printf(&moved, "%" PRIx64 " %s\n", machine->member,
                                            address_url(machine->address, PEER_PORT).text);
        if (!text || buffer_failed(&moved) < 0)
                return -ENOMEM;
        r = write_if_changed(system, MACHINE_ROSTER, text, error);
        return r < 0 ? r : write_if_changed(system, MACHINE_MOVED, text_of(&moved), error);
}

size_t roster_keep_moves(Roster *roster, const Roster *known) {
        size_t count = 0;

        roster_foreach (machine, roster) {
                const Machine *before =
                        *machine->key ? roster_find_key(known, machine->key) : roster_find(known, machine->name);

                if (!before || before->moves <= machine->moves)
                        continue;
                if (!*machine->key && before->member && before->member != machine->member)
                        continue; /* it is a successor with the same name */
                machine->moves = before->moves;
                TEXT_COPY(machine->address, before->address);
                count++;
        }
        return count;
}
