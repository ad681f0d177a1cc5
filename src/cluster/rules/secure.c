/* "faering cluster secure": the leading side of a conversion (conversion.h), and the step that ends plain HTTP. */
#include <errno.h>
#include <stdio.h>
#include <strings.h>

#include "base/secret.h"
#include "cluster/rules/conversion.h"
#include "cluster/rules/founding.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/renewal-lead.h"
#include "net/url.h"

#define PATIENCE (90 * USEC_PER_SEC) /* for one step of all, and for the restart of one */
#define SECURE_KEY UNFINISHED_KEY "/" UNFINISHED_SECURE

typedef struct Conversion {
        System *system;
        Roster members;
        Buffer authority, key;
        Keys board; /* as it was last seen */
} Conversion;

static void conversion_deinit(Conversion *conversion) {
        roster_deinit(&conversion->members);
        buffer_deinit(&conversion->authority);
        secret_deinit(&conversion->key);
        keys_deinit(&conversion->board);
}

/* Workers have their certificates from joining. */
static int read_members(System *system, Roster *ret, Error *error) {
        _cleanup_roster_ Roster all = {0};
        int r = roster_read(system, STORE_HERE, READ_QUORUM, &all, error);

        if (r < 0)
                return r;
        roster_foreach (machine, &all) {
                char usual[MACHINE_ADDRESS_MAX];

                if (machine->role != MACHINE_VOTER)
                        continue;
                if (machine_address_check(machine->address, usual, NULL) < 0)
                        return error_set(error, -EOPNOTSUPP,
                                         "member %s is found at %s: give it the address of its network first "
                                         "(\"faering store member update\")",
                                         machine->name, machine->address);
                TEXT_COPY(machine->address, usual);
                r = roster_add(ret, machine);
                if (r < 0)
                        return r;
        }
        return 0;
}

static int read_unfinished(System *system, bool *ret, Error *error) {
        _cleanup_keys_ Keys keys = {0};
        int r = system_get(system, STORE_HERE, SECURE_KEY, READ_QUORUM, &keys, error);

        *ret = str_equals(keys_value(&keys, UNFINISHED_KEY, UNFINISHED_SECURE), "secure");
        return r;
}

int conversion_check(System *system, Error *error) {
        _cleanup_roster_ Roster members = {0};
        bool is_unfinished = false, votes;
        int r;

        if (read_unfinished(system, &is_unfinished, NULL) >= 0 && is_unfinished)
                return error_set(error, -EBUSY, "\"faering cluster secure\" has not finished: run it again first");
        if (!system_has(system, MACHINE_CERTIFICATE))
                return error_set(error, -ENOENT, "this machine has no certificates");
        r = read_members(system, &members, error);
        if (r < 0)
                return r == -ENOENT ? -ECONNREFUSED : r;
        roster_foreach (machine, &members)
                if (system_look(system, machine->address, &votes, error) < 0)
                        return error_prefix(error, -EHOSTUNREACH, "member %s does not answer by TLS",
                                            machine_label(machine));
        return 0;
}

/* ---- giving certificates ---- */

static bool is_open(System *system, const Machine *machine, uint16_t port) {
        Knock knock = {.address = machine->address, .port = port};

        system_knock(system, NULL, &knock, 1);
        return knock.is_open;
}

/* Each store restarts in turn, so the others must all be there. */
static int check_running(Conversion *conversion, Error *error) {
        roster_foreach (machine, &conversion->members)
                if (!is_open(conversion->system, machine, machine->peer_port))
                        return error_set(error, -EHOSTUNREACH,
                                         "%s does not answer, and every member has to run for this: start it, or "
                                         "remove it with \"faering store member remove\". If a removed member has got "
                                         "its certificate already, run \"faering cluster renew\" at the end",
                                         machine_label(machine));
        return 0;
}

/* A second CA would cut off the members that have the first. */
static int find_authority(Conversion *conversion, Error *error) {
        System *system = conversion->system;
        _cleanup_self_ Self self = {0};

        if (self_read(system, &self, NULL) >= 0 &&
            authority_has_key(slice_from(self.trusted), slice_from(self.authority_key))) {
                (void)buffer_append_string(&conversion->authority, self.trusted);
                (void)buffer_append_string(&conversion->key, self.authority_key);
                return buffer_failed(&conversion->authority) ?: buffer_failed(&conversion->key);
        }
        roster_foreach (machine, &conversion->members)
                if (is_open(system, machine, JOIN_PORT))
                        return error_set(error, -EEXIST,
                                         "%s has the cluster's CA already, and this machine does not: run \"faering "
                                         "cluster secure\" there",
                                         machine->address);
        return founding_make_authority(system, "", 0, &conversion->authority, &conversion->key, error);
}

static int wait_for(Conversion *conversion, const char *folder, const Machine *machine, Error *error) {
        System *system = conversion->system;
        const Usec end = system_now(system) + PATIENCE;

        for (;;) {
                int r;

                keys_deinit(&conversion->board);
                r = system_get(system, STORE_HERE, CONVERSION_KEY, READ_QUORUM, &conversion->board, error);
                if (r >= 0 && *keys_value(&conversion->board, folder, machine->address))
                        return 0;
                if (r < 0 && (!board_is_away(r) || system_now(system) >= end))
                        return r;
                if (system_now(system) >= end)
                        return error_set(error, -ETIMEDOUT,
                                         "%s does not take part: do fleet and faering-store.service run there? The "
                                         "cluster works as before. Run \"faering cluster secure\" again when they do, "
                                         "or after \"faering store member remove\"",
                                         machine->address);
                system_sleep(system, BOARD_PAUSE);
        }
}

/* The machine gets the name that it asks for. */
static int certify(Conversion *conversion, Machine *machine, Error *error) {
        const Authority authority = {buffer_slice(&conversion->authority), buffer_slice(&conversion->key)};
        const char *asked = keys_value(&conversion->board, CONVERSION_KEY "/requests", machine->address);
        const char *line = strchrnul(asked, '\n');
        _cleanup_buffer_ Buffer certificate = BUFFER_INIT, sealed = BUFFER_INIT;
        Identity identity = {.role = MACHINE_VOTER};
        int r;

        text_copy(identity.name, min_of(sizeof(identity.name), (size_t)(line - asked) + 1), asked);
        TEXT_COPY(identity.address, machine->address);
        TEXT_COPY(identity.host, keys_value(&conversion->board, CONVERSION_KEY "/hosts", machine->address));
        for (const Machine *other = conversion->members.items; other < machine; other++)
                if (strcasecmp(other->name, identity.name) == 0)
                        return error_set(error, -EEXIST,
                                         "the machines at %s and %s both have the host name %s: give one of them "
                                         "another, and run \"faering cluster secure\" again",
                                         other->address, machine->address, identity.name);
        TEXT_COPY(machine->name, identity.name);
        r = authority_sign(&authority, slice_from(line), &identity, 0, &certificate, error);
        if (r < 0)
                return r;
        r = authority_seal(buffer_slice(&certificate), authority.key, &sealed, error);
        if (r < 0)
                return r;
        r = board_put(conversion->system, CONVERSION_KEY "/keys", machine->address, text_of(&sealed), error);
        if (r < 0)
                return r;
        return board_put(conversion->system, CONVERSION_KEY "/certificates", machine->address, text_of(&certificate),
                         error);
}

static int give_turn(Conversion *conversion, const Machine *machine, Error *error) {
        const char *why;
        int r = check_running(conversion, error);

        if (r < 0)
                return r;
        r = board_put(conversion->system, CONVERSION_KEY, "turn", machine->address, error);
        if (r < 0)
                return r;
        r = wait_for(conversion, CONVERSION_KEY "/done", machine, error);
        if (r < 0)
                return r;
        why = keys_value(&conversion->board, CONVERSION_KEY "/done", machine->address);
        if (!str_equals(why, CONVERSION_DONE))
                return error_set(error, -EIO, "%s: %s", machine->address, why);
        system_say(conversion->system, "%s has a certificate, and accepts both TLS and plain HTTP.", machine->address);
        return 0;
}

static int lead(Conversion *conversion, Error *error) {
        int r = system_begin_errand(conversion->system, ERRAND_SECURE, error);

        if (r < 0)
                return r;
        roster_foreach (machine, &conversion->members) {
                r = wait_for(conversion, CONVERSION_KEY "/requests", machine, error);
                if (r < 0)
                        return r;
                r = certify(conversion, machine, error);
                if (r < 0)
                        return r;
        }
        r = board_put(conversion->system, CONVERSION_KEY, "authority", text_of(&conversion->authority), error);
        if (r < 0)
                return r;
        roster_foreach (machine, &conversion->members) {
                r = give_turn(conversion, machine, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* A member with a recorded key has had its certificate. If it does not show it now, it is gone, and a conversion cannot help. */
static bool have_all_had_certificates(Conversion *conversion) {
        bool is_unfinished = true;

        roster_foreach (machine, &conversion->members)
                if (!*machine->key)
                        return false;
        return read_unfinished(conversion->system, &is_unfinished, NULL) >= 0 && !is_unfinished;
}

int command_secure(System *system, Error *error) {
        _cleanup_(conversion_deinit) Conversion conversion = {.system = system};
        int r;

        if (conversion_check(system, error) >= 0)
                return 0;
        if (unfinished_check_other(system, "secure", error) < 0 ||
            read_members(system, &conversion.members, error) < 0 || have_all_had_certificates(&conversion) ||
            check_running(&conversion, error) < 0 || find_authority(&conversion, error) < 0)
                return COMMAND_REFUSED;
        r = system_set(system, STORE_HERE, SECURE_KEY, "secure", 0, error);
        if (r < 0)
                return r;
        system_end_errand(system, ERRAND_SECURE); /* followers of an earlier attempt must not write any more */
        r = system_clear(system, STORE_HERE, CONVERSION_KEY, error);
        if (r < 0)
                return r;
        r = lead(&conversion, error);
        system_end_errand(system, ERRAND_SECURE);
        (void)system_clear(system, STORE_HERE, CONVERSION_KEY, NULL); /* otherwise it expires */
        return r < 0 ? r : system_clear(system, STORE_HERE, SECURE_KEY, error);
}

/* ---- ending plain HTTP ---- */

static int switch_member(System *system, const Member *member, Error *error) {
        const Usec end = system_now(system) + PATIENCE;
        char text[URL_TEXT_MAX];
        bool unused;
        Url url;
        int r = url_parse(member->peer_url, 0, &url, error);

        if (r < 0 || url.scheme == URL_HTTPS)
                return r;
        url.scheme = URL_HTTPS;
        url_format(&url, text);
        r = system_update_member(system, member->id, text, error);
        if (r < 0)
                return r;
        while (read_unfinished(system, &unused, NULL) < 0) {
                if (system_now(system) >= end)
                        return error_set(error, -ETIMEDOUT, "the members do not reach %s by TLS", member->name);
                system_sleep(system, BOARD_PAUSE);
        }
        return 0;
}

int command_secure_finish(System *system, Error *error) {
        Members members;
        int r;

        if (conversion_check(system, error) < 0 || system_members(system, STORE_HERE, &members, error) < 0)
                return COMMAND_REFUSED;
        r = system_set(system, STORE_HERE, SECURE_KEY, "secure --finish", 0, error);
        if (r < 0)
                return r;
        for (size_t i = 0; i < members.count; i++) {
                r = switch_member(system, &members.items[i], error);
                if (r < 0)
                        return r;
        }
        r = system_set_guard(system, "tls", error);
        return r < 0 ? r : system_clear(system, STORE_HERE, SECURE_KEY, error);
}
