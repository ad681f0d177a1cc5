/* Reads MACHINE_FOLDER, and judges whether the machine is still the one that it describes. */
#include "cluster/rules/self.h"

#include <errno.h>

#include "base/secret.h"
#include "cluster/rules/no-cluster.h"

void self_deinit(Self *self) {
        free(self->trusted);
        free(self->certificate);
        secret_freep(&self->key);
        secret_freep(&self->authority_key);
        roster_deinit(&self->roster);
        *self = (Self){0};
}

static int read_key(System *system, const char *path, char **ret, Error *error) {
        int r = system_read(system, path, ret, error);

        if (r != -ENOENT && r != -EACCES)
                return r;
        *ret = strdup("");
        return *ret ? 0 : -ENOMEM;
}

/* A cloud-config or a person may have set up a cluster without certificates. "init" and "join" would refuse there. */
static int explain_no_certificate(System *system, Error *error) {
        if (error && !system_has(system, MACHINE_UNFINISHED) && system_is_active(system, MACHINE_STORE_UNIT))
                return error_set(error, -ENOENT,
                                 "this needs the certificates of \"faering cluster\", and this machine's store runs "
                                 "without them. \"faering cluster secure\" adds them; \"faering status\" and "
                                 "\"faering store member\" work without");
        return error_set(error, -ENOENT, "this " NO_CLUSTER_WORDS);
}

static int read_files(System *system, Self *self, Error *error) {
        int r = system_read(system, MACHINE_CERTIFICATE, &self->certificate, error);

        if (r == -ENOENT)
                return explain_no_certificate(system, error);
        if (r < 0)
                return r;
        r = system_read(system, MACHINE_AUTHORITY, &self->trusted, error);
        if (r < 0)
                return r;
        r = read_key(system, MACHINE_KEY, &self->key, error);
        if (r < 0)
                return r;
        r = read_key(system, MACHINE_AUTHORITY_KEY, &self->authority_key, error);
        return r < 0 ? r : roster_load(system, &self->roster, error);
}

static int describe(Self *self, Error *error) {
        const Slice certificate = slice_from(self->certificate);
        Machine *own = &self->own;
        const Machine *saved;
        int r = identity_read(certificate, &self->identity, error);

        if (r < 0)
                return error_prefix(error, r, MACHINE_CERTIFICATE);
        r = authority_read_name(slice_from(self->trusted), self->cluster, error);
        if (r < 0)
                return error_prefix(error, r, MACHINE_AUTHORITY);
        r = authority_key_digest(certificate, own->key, error);
        if (r < 0)
                return r;
        self->generation = authority_generation_of(certificate);
        saved = roster_find_key(&self->roster, own->key);
        if (saved)
                *own = *saved;
        if (own->moves == 0)
                TEXT_COPY(own->address, self->identity.address);
        TEXT_COPY(own->name, self->identity.name);
        own->role = self->identity.role;
        own->returns = true;
        return 0;
}

int self_read(System *system, Self *ret, Error *error) {
        _cleanup_self_ Self self = {0};
        int r = read_files(system, &self, error);

        if (r < 0)
                return r;
        r = describe(&self, error);
        if (r < 0)
                return r;
        if (!*self.own.id)
                (void)self_read_id(system, self.own.id, NULL);
        *ret = self;
        self = (Self){0};
        return 0;
}

int self_read_voter(System *system, Self *ret, Error *error) {
        int r = self_read(system, ret, error);

        if (r < 0 || ret->own.role == MACHINE_VOTER)
                return r;
        return error_set(error, -EPERM, "%s is a worker: run this on a voter", ret->own.name);
}

int self_read_id(System *system, char ret[static MACHINE_ID_MAX], Error *error) {
        _cleanup_free_ char *text = NULL;
        int r = system_read(system, MACHINE_ID, &text, error);

        if (r < 0)
                return r;
        text[strcspn(text, " \r\n")] = '\0';
        if (!machine_id_is_valid(text))
                return error_set(error, -EINVAL, MACHINE_ID " has no ID in it: systemd-machine-id-setup makes one");
        text_copy(ret, MACHINE_ID_MAX, text);
        return 0;
}

bool self_trusts_older(const Self *self) {
        return authority_generations(slice_from(self->trusted)).lowest < self->generation;
}

int self_check_single_authority(const Self *self, Error *error) {
        if (authority_generations(slice_from(self->trusted)).count < 2)
                return 0;
        return error_set(error, -EBUSY,
                         "a renewal of the cluster's certificates has not finished: wait for it, or run \"faering "
                         "cluster renew\" on a voter if it has failed");
}

/* ---- address and hardware ---- */

int self_check_address(System *system, const Self *self, Error *error) {
        char now[MACHINE_ADDRESS_MAX];

        if (self->own.role == MACHINE_CLIENT || system_has_address(system, self->own.address))
                return 0;
        if (self->own.role == MACHINE_WORKER && !system_has(system, MACHINE_HARDWARE))
                return 0; /* it has never had the address at which others reach it */
        if (self_is_copy(system, self))
                return error_set(error, -EADDRNOTAVAIL,
                                 "this disk was set up in another machine, as %s at %s, so its daemons do not start. "
                                 "If this machine is a copy of that one, " ADVICE_FOR_COPY ". If that machine is gone "
                                 "for good, \"faering cluster readdress --new-hardware\" takes its place",
                                 self->own.name, self->own.address);
        if (system_find_address(system, self->own.address, now) < 0 && system_find_address(system, NULL, now) < 0)
                return error_set(error, -EADDRNOTAVAIL,
                                 "%s does not have its address %s, and has no route to it. Its daemons start when the "
                                 "address is back. If it has another one now, run \"faering cluster readdress\" with "
                                 "--address",
                                 self->own.name, self->own.address);
        return error_set(error, -EADDRNOTAVAIL,
                         "%s has the address %s now, but its cluster knows it as %s. Its daemons start when that "
                         "address is back. To go on with the new one, run \"faering cluster readdress\", which keeps "
                         "all data",
                         self->own.name, now, self->own.address);
}

int self_record_hardware(System *system, const char *address, Error *error) {
        _cleanup_free_ char *hardware = NULL, *line = NULL;
        int r;

        if (!system_has_address(system, address))
                return 0;
        r = system_hardware(system, &hardware);
        if (r < 0)
                return error_set_errno(error, r, "cannot identify this machine's hardware");
        line = str_printf("%s\n", hardware);
        return line ? system_write(system, MACHINE_HARDWARE, 0644, line, error) : -ENOMEM;
}

bool self_is_copy(System *system, const Self *self) {
        _cleanup_free_ char *noted = NULL, *hardware = NULL;
        char id[MACHINE_ID_MAX];
        Slice rest, word;

        if (self_read_id(system, id, NULL) >= 0 && !str_equals(id, self->own.id))
                return true;
        if (system_read(system, MACHINE_HARDWARE, &noted, NULL) < 0 || system_hardware(system, &hardware) < 0)
                return false;
        rest = slice_trim(slice_from(noted));
        if (rest.length == 0 || !*hardware)
                return false;
        while (slice_split(&rest, ' ', &word))
                if (slice_find_word(slice_from(hardware), ' ', word) >= 0)
                        return false;
        return true;
}

/* ---- MACHINE_UNFINISHED ---- */

Unfinished unfinished_read(System *system) {
        _cleanup_free_ char *text = NULL;
        Unfinished unfinished = {0};
        char *blank;

        if (system_read(system, MACHINE_UNFINISHED, &text, NULL) < 0)
                return unfinished;
        text[strcspn(text, "\n")] = '\0';
        blank = strchr(text, ' ');
        if (blank) {
                *blank = '\0';
                TEXT_COPY(unfinished.step, blank + 1);
        }
        TEXT_COPY(unfinished.verb, text);
        return unfinished;
}

int unfinished_write(System *system, const char *verb, const char *step, Error *error) {
        _cleanup_free_ char *text = str_printf("%s%s%s\n", verb, *step ? " " : "", step);

        return text ? system_write(system, MACHINE_UNFINISHED, 0644, text, error) : -ENOMEM;
}

int unfinished_end(System *system, Error *error) {
        return system_remove(system, MACHINE_UNFINISHED, error);
}

int unfinished_check_other(System *system, const char *verb, Error *error) {
        const Unfinished unfinished = unfinished_read(system);

        if (!*unfinished.verb || str_equals(unfinished.verb, verb))
                return 0;
        return error_set(error, -EBUSY, "\"faering %s%s\" has not finished on this machine: run it again first",
                         str_equals(unfinished.verb, "restore") ? "" : "cluster ", unfinished.verb);
}
