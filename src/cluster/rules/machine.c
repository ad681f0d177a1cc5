/* Sets a machine up, and takes it down. */
#include "cluster/rules/machine.h"

#include <errno.h>
#include <stdio.h>

#include "base/files-paths.h"

enum { SET_ASIDE_MAX = 1000 };

static const char *const settings_files[] = {MACHINE_STORE_SETTINGS, MACHINE_FLEET_SETTINGS, MACHINE_JOIN_SETTINGS};

int machine_identify(System *system, const Newcomer *newcomer, const char *towards, Identity *ret, Error *error) {
        Identity identity = {.role = MACHINE_VOTER};
        char own[HOST_TEXT_MAX] = "";
        int r;

        (void)system_host_name(system, own, identity.host);
        r = machine_name_check(newcomer->name ?: own, error);
        if (r < 0)
                return newcomer->name
                               ? r
                               : error_prefix(error, r, "this host's name cannot be used; choose another with --name");
        TEXT_COPY(identity.name, newcomer->name ?: own);
        if (newcomer->address)
                r = machine_address_check(newcomer->address, identity.address, error);
        else if (system_find_address(system, towards, identity.address) < 0)
                r = error_set(error, -EADDRNOTAVAIL,
                              "cannot tell by which address other machines reach this one: give it with --address");
        if (r < 0)
                return r;
        *ret = identity;
        return 0;
}

int machine_check_free(System *system, Error *error) {
        if (system_has(system, MACHINE_CERTIFICATE))
                return error_set(error, -EEXIST,
                                 "this machine belongs to a cluster already: \"faering cluster status\" shows it, and "
                                 "\"faering cluster leave\" leaves it");
        if (system_is_active(system, MACHINE_STORE_UNIT))
                return error_set(error, -EEXIST,
                                 "a store runs on this machine already, with settings of its own: \"systemctl disable "
                                 "--now " MACHINE_STORE_UNIT "\" ends it");
        if (system_has(system, MACHINE_STORE_DATA))
                return error_set(error, -EEXIST,
                                 "this machine has a store's data in " MACHINE_STORE_DATA
                                 ": if nobody needs it any more, move that folder away");
        for (size_t i = 0; i < ARRAY_SIZE(settings_files); i++)
                if (system_has(system, settings_files[i]) && !system_has(system, MACHINE_FOLDER))
                        return error_set(error, -EEXIST, "%s is there already: move it away", settings_files[i]);
        return 0;
}

/* ---- files ---- */

static int write_keys(System *system, const MachineSetup *setup, Error *error) {
        int r = system_write(system, MACHINE_AUTHORITY, 0644, setup->trusted, error);

        if (r < 0)
                return r;
        r = system_write(system, MACHINE_KEY, 0640, setup->key, error); /* the store does not run as root */
        if (r < 0 || !*setup->authority_key)
                return r;
        return system_write(system, MACHINE_AUTHORITY_KEY, 0600, setup->authority_key, error);
}

int machine_write(System *system, const MachineSetup *setup, Error *error) {
        Identity identity;
        int r = identity_read(slice_from(setup->certificate), &identity, error);

        if (r < 0)
                return r;
        r = write_keys(system, setup, error);
        if (r < 0)
                return r;
        r = self_record_hardware(system, identity.address, error);
        if (r < 0)
                return r;
        r = setup->roster ? roster_save(system, setup->roster, error) : 0;
        if (r < 0)
                return r;
        r = setup->members ? settings_write(system, setup, &identity, error) : 0;
        return r < 0 ? r : system_write(system, MACHINE_CERTIFICATE, 0644, setup->certificate, error);
}

int machine_replace_certificates(System *system, const Self *self, const char *trusted, const char *authority_key,
                                 const char *certificate, Error *error) {
        /* Trust comes first: others may show certificates of the next CA as soon as this machine says that it trusts it. The
         * certificate comes last, because its generation says how far the machine is. */
        const struct {
                const char *path, *before, *wanted;
                mode_t mode;
        } files[] = {{MACHINE_AUTHORITY, self->trusted, trusted, 0644},
                     {MACHINE_AUTHORITY_KEY, self->authority_key, authority_key, 0600},
                     {MACHINE_CERTIFICATE, self->certificate, certificate, 0644}};
        bool has_changed = false;

        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                int r;

                if (!files[i].wanted || str_equals(files[i].before, files[i].wanted))
                        continue;
                r = system_write(system, files[i].path, files[i].mode, files[i].wanted, error);
                if (r < 0)
                        return r;
                has_changed = true;
        }
        if (!has_changed || self->own.role != MACHINE_VOTER)
                return 0;
        return system_restart(system, MACHINE_JOIN_UNIT, error);
}

/* ---- the daemons ---- */

int machine_refresh_engine(System *system, Error *error) {
        return system_is_active(system, MACHINE_ENGINE_UNIT) ? system_restart(system, MACHINE_ENGINE_UNIT, error) : 0;
}

/* Beside Docker the engine leaves that one's socket alone. */
static int start_engine(System *system, Error *error) {
        static const char text[] =
                "# /run/docker.sock is Docker's.\nFAERING_CONTAINERS_LISTEN=unix:///run/faering/containers.sock\n";
        int r = 0;

        if (!system_has(system, MACHINE_OWN_ENGINE_SETTINGS) && system_has_docker(system))
                r = system_write(system, MACHINE_OWN_ENGINE_SETTINGS, 0644, text, error);
        return r < 0 ? r : system_start(system, MACHINE_ENGINE_UNIT, error);
}

static int start_daemons(System *system, bool had_engine, Error *error) {
        int r = system_start(system, MACHINE_STORE_UNIT, error);

        if (r < 0)
                return r;
        /* only after a restart does an engine serve images, and let its containers reach the store */
        r = had_engine ? system_start(system, MACHINE_ENGINE_UNIT, error) : start_engine(system, error);
        return r < 0 ? r : machine_start_units(system, error);
}

int machine_start(System *system, Error *error) {
        const bool had_engine = system_is_active(system, MACHINE_ENGINE_UNIT);
        const bool had_settings = system_has(system, MACHINE_OWN_ENGINE_SETTINGS);
        int r = start_daemons(system, had_engine, error);

        if (r >= 0 || had_engine)
                return r;
        (void)system_stop(system, MACHINE_ENGINE_UNIT, NULL);
        if (!had_settings)
                (void)system_remove(system, MACHINE_OWN_ENGINE_SETTINGS, NULL);
        return r;
}

int machine_halt_units(System *system, Error *error) {
        int r = system_halt(system, MACHINE_JOIN_UNIT, error);

        return r < 0 ? r : system_halt(system, MACHINE_FLEET_UNIT, error);
}

int machine_start_units(System *system, Error *error) {
        int r = system_start(system, MACHINE_FLEET_UNIT, error);

        if (r < 0 || !system_has(system, MACHINE_AUTHORITY_KEY))
                return r;
        return system_start(system, MACHINE_JOIN_UNIT, error);
}

/* ---- taking down ---- */

/* Without them the sealed files in the store's data could never be opened again. */
static int add_files_keys(System *system, Error *error) {
        _cleanup_free_ char *keys = NULL;

        if (!system_has(system, MACHINE_FILES_KEYS))
                return 0;
        return system_read(system, MACHINE_FILES_KEYS, &keys, error)
                       ?: system_write(system, MACHINE_STORE_DATA "/files-keys", 0600, keys, error);
}

static int remove_secrets(System *system, Error *error) {
        static const char *const paths[] = {MACHINE_FILES_KEYS, FILES_DIRECTORY "/" FILES_LOGINS_NAME};

        for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
                const int r = system_has(system, paths[i]) ? system_remove(system, paths[i], error) : 0;

                if (r < 0)
                        return r;
        }
        return 0;
}

static int set_data_aside(System *system, Error *error) {
        char path[sizeof(MACHINE_SET_ASIDE) + 10];
        int r;

        if (!system_has(system, MACHINE_STORE_DATA))
                return 0;
        for (unsigned number = 1; number <= SET_ASIDE_MAX; number++) {
                (void)snprintf(path, sizeof(path), MACHINE_SET_ASIDE "%u", number);
                if (system_has(system, path))
                        continue;
                r = add_files_keys(system, error) ?: system_move(system, MACHINE_STORE_DATA, path, error);
                if (r < 0)
                        return r;
                system_say(system, "The store's data may be the last copy, so it is not deleted. It is in %s now.",
                           path);
                return 0;
        }
        return error_set(error, -EEXIST, "cannot set the store's data aside: there are too many folders %s*",
                         MACHINE_SET_ASIDE);
}

int machine_take_down(System *system, bool set_aside, Error *error) {
        static const char *const units[] = {MACHINE_JOIN_UNIT, MACHINE_FLEET_UNIT, MACHINE_STORE_UNIT};
        int r;

        for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
                r = system_stop(system, units[i], error);
                if (r < 0)
                        return r;
        }
        r = set_aside ? set_data_aside(system, error) : 0;
        if (r < 0)
                return r;
        r = system_remove(system, MACHINE_STORE_DATA, error) ?: remove_secrets(system, error);
        if (r < 0)
                return r;
        for (size_t i = 0; i < ARRAY_SIZE(settings_files); i++) {
                r = system_remove(system, settings_files[i], error);
                if (r < 0)
                        return r;
        }
        r = system_remove(system, MACHINE_CERTIFICATE, error); /* first: the folder does not go in one step */
        if (r < 0)
                return r;
        r = system_remove(system, MACHINE_FOLDER, error);
        if (r < 0)
                return r;
        (void)system_halt(system, MACHINE_KEEPER_UNIT, NULL); /* it would also end by itself */
        return system_remove(system, MACHINE_HELD, error);
}
