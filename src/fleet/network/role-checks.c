/* Keeps one check for each role of each instance that matters here; see role-checks.h. */
#include "fleet/network/role-checks.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "fleet/network/document.h"

typedef enum Finding { FOUND_NOTHING, FOUND_PASSING, FOUND_FAILING } Finding;

typedef struct CheckKey {
        char text[UNIT_NAME_MAX + sizeof(AddressText) + ROLE_CHECK_MAX + 2];
} CheckKey;

typedef struct RoleCheck {
        CheckKey key;
        char unit[UNIT_NAME_MAX + 1];
        Finding finding;
        bool is_wanted; /* only within role_checks_follow() */
} RoleCheck;

static CheckKey key_of(const char *unit, uint32_t address, const UnitRole *role) {
        CheckKey key;

        (void)snprintf(key.text, sizeof(key.text), "%s %s %s", unit, address_text(address, 0).text, role->check);
        return key;
}

void role_checks_deinit(RoleChecks *checks) {
        map_foreach (&checks->by_key, entry)
                free(entry->value);
        map_deinit(&checks->by_key);
}

static bool is_reached_from(const Map *own, const UnitNetworking *theirs) {
        map_foreach (own, entry) {
                const UnitNetworking *ours = &((const OwnMember *)entry->value)->networking;

                for (size_t i = 0; i < ours->n_networks; i++)
                        if (networking_has_name(theirs, ours->networks[i].name, theirs->roles[0].name))
                                return true;
        }
        return false;
}

static int want_check(RoleChecks *checks, const char *unit, uint32_t address, const UnitRole *role) {
        const CheckKey key = key_of(unit, address, role);
        RoleCheck *known = map_get(&checks->by_key, slice_from(key.text));
        _cleanup_free_ RoleCheck *check = NULL;
        int r;

        if (known) {
                known->is_wanted = true;
                return 0;
        }
        check = malloc(sizeof(*check));
        if (!check)
                return -ENOMEM;
        *check = (RoleCheck){.key = key, .is_wanted = true};
        (void)snprintf(check->unit, sizeof(check->unit), "%s", unit);
        r = checks->checker.begin(checks->checker.userdata, key.text, address, role);
        if (r < 0)
                return r;
        if (map_put(&checks->by_key, slice_from(check->key.text), check, NULL) < 0) {
                checks->checker.end(checks->checker.userdata, key.text);
                return -ENOMEM;
        }
        check = NULL;
        return 0;
}

/* A machine can name none but its own addresses, so it cannot make the others send requests elsewhere. */
static int want_unit(RoleChecks *checks, const Directory *directory, const DirectoryUnit *unit, const Map *own) {
        int result = 0;

        for (size_t i = 0; i < unit->n_instances; i++) {
                const DirectoryInstance *instance = &unit->instances[i];
                const UnitNetworking *keys = &instance->text.networking;

                if (keys->n_roles == 0 ||
                    !registry_machine_owns(directory->registry, instance->machine, instance->address) ||
                    !is_reached_from(own, keys))
                        continue;
                for (size_t k = 0; k < keys->n_roles; k++)
                        result = min_of(result, want_check(checks, unit->name, instance->address, &keys->roles[k]));
        }
        return result;
}

int role_checks_follow(RoleChecks *checks, const Directory *directory, const Map *own) {
        _cleanup_string_list_ StringList unwanted = {0};
        int result = 0;

        if (!checks->checker.begin)
                return 0;
        map_foreach (&directory->units, entry)
                result = min_of(result, want_unit(checks, directory, entry->value, own));
        map_foreach (&checks->by_key, entry) {
                RoleCheck *check = entry->value;

                if (!check->is_wanted && string_list_add(&unwanted, check->key.text) < 0)
                        result = -ENOMEM;
                check->is_wanted = false;
        }
        for (size_t i = 0; i < unwanted.length; i++) {
                checks->checker.end(checks->checker.userdata, unwanted.items[i]);
                free(map_remove(&checks->by_key, slice_from(unwanted.items[i])));
        }
        return result;
}

const char *role_checks_note(RoleChecks *checks, const char *key, bool passes) {
        RoleCheck *check = map_get(&checks->by_key, slice_from(key));

        assert(check);
        check->finding = passes ? FOUND_PASSING : FOUND_FAILING;
        return check->unit;
}

bool role_is_held(const RoleChecks *checks, const char *unit, uint32_t address, const UnitRole *role,
                  const RegistryState *state) {
        const CheckKey key = key_of(unit, address, role);
        const RoleCheck *check = map_get(&checks->by_key, slice_from(key.text));

        if (check && check->finding != FOUND_NOTHING)
                return check->finding == FOUND_PASSING;
        return state && state_holds_role(&state->record, role->name);
}
