/*
 * The engine's part of the cluster network: it gives blocks to machines and addresses to services, and takes them back.
 * The store refuses a number that somebody has, so a former leader's late write does no harm.
 */
#include <errno.h>

#include "base/crc32c.h"
#include "fleet/engine-internal.h"
#include "fleet/registry/network.h"

enum { SPARE_ADDRESSES = 32 }; /* for units that are still stopping when their successors start */

/* One pass. Its writes are not in the mirror yet, so it remembers their numbers. */
typedef struct Pass {
        Engine *engine;
        const Picture *picture;
        uint32_t given[GRANT_KINDS][WRITES_AT_ONCE];
        size_t n_given[GRANT_KINDS];
        Map services; /* see registry_index_services() */
        Map wanted;   /* "NETWORK NAME" → the same heap string */
        size_t members, globals;
} Pass;

static void pass_deinit(Pass *pass) {
        map_foreach (&pass->wanted, entry)
                free(entry->value);
        map_deinit(&pass->wanted);
        map_deinit(&pass->services);
}

/* If there are too many writes, their replies bring the next pass. */
static bool may_write(const Pass *pass) {
        return pass->engine->writing < WRITES_AT_ONCE;
}

static bool is_free(const Pass *pass, GrantKind kind, uint32_t number) {
        for (size_t i = 0; i < pass->n_given[kind]; i++)
                if (pass->given[kind][i] == number)
                        return false;
        return !registry_grant(pass->engine->registry, kind, number);
}

static int give(Pass *pass, GrantKind kind, uint32_t number, const char *holder) {
        Engine *engine = pass->engine;

        pass->given[kind][pass->n_given[kind]++] = number;
        return engine_count_write(
                engine, registry_create_grant(engine->registry, kind, number, holder, engine_step_done, engine));
}

static int take_back(Pass *pass, GrantKind kind, const RegistryGrant *grant) {
        Engine *engine = pass->engine;

        if (!may_write(pass))
                return 0;
        return engine_count_write(engine,
                                  registry_remove_grant(engine->registry, kind, grant, engine_step_done, engine));
}

/* ---- services ---- */

static int want_names(Pass *pass, const UnitNetwork *network) {
        for (size_t i = 0; i < network->names.length; i++) {
                char room[SERVICE_KEY_SIZE], *key;

                if (map_get(&pass->wanted, registry_service_key(network->name, network->names.items[i], room)))
                        continue;
                key = strdup(room);
                if (!key || map_put(&pass->wanted, slice_from(key), key, NULL) < 0) {
                        free(key);
                        return -ENOMEM;
                }
        }
        return 0;
}

static int survey_units(Pass *pass) {
        for (size_t i = 0; i < pass->picture->units.length; i++) {
                const PictureUnit *unit = pass->picture->units.items[i];
                const UnitNetworking *networking = &unit->requirements->networking;

                if (networking->n_networks == 0 || unit->requirements->fault ||
                    unit_name_split(slice_from(picture_unit_name(unit))).kind == UNIT_NAME_TEMPLATE)
                        continue;
                pass->members++;
                pass->globals += unit->requirements->global;
                for (size_t k = 0; k < networking->n_networks; k++)
                        if (want_names(pass, &networking->networks[k]) < 0)
                                return -ENOMEM;
        }
        return 0;
}

/* The search begins at a digest of the name. So a name that comes back gets its address again, and hardly any other does. */
static int give_address(Pass *pass, const char *key) {
        const uint32_t count = address_plan_services(&registry_network(pass->engine->registry)->plan);
        const uint32_t first = crc32c(0, key, strlen(key)) % count;

        for (uint32_t i = 0; i < count; i++)
                if (is_free(pass, GRANT_SERVICE, (first + i) % count + 1))
                        return give(pass, GRANT_SERVICE, (first + i) % count + 1, key);
        return 0;
}

static int tend_services(Pass *pass) {
        const RegistryNetwork *network = registry_network(pass->engine->registry);
        const Map *grants = &network->grants[GRANT_SERVICE];

        if (registry_index_services(pass->engine->registry, &pass->services) < 0)
                return -ENOMEM;
        map_foreach (&pass->wanted, entry)
                if (may_write(pass) && pass->services.length < address_plan_services(&network->plan) &&
                    !map_get(&pass->services, slice_from(entry->value)) && give_address(pass, entry->value) < 0)
                        return -ENOMEM;
        map_foreach (grants, entry) {
                const RegistryGrant *grant = entry->value;

                if (!grant->holder || (map_get(&pass->wanted, slice_from(grant->holder)) &&
                                       map_get(&pass->services, slice_from(grant->holder)) == grant))
                        continue;
                if (take_back(pass, GRANT_SERVICE, grant) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* ---- blocks ---- */

static bool lacks_block(const Pass *pass, const char *id) {
        const PictureMachine *machine = picture_machine(pass->picture, id);
        const Registry *registry = pass->engine->registry;
        size_t needed = pass->globals + SPARE_ADDRESSES, addresses = 0;

        for (size_t i = 0; machine && i < machine->occupants.length; i++) {
                const UnitRequirements *requirements = machine->occupants.items[i]->requirements;

                needed += requirements->networking.n_networks > 0 && !requirements->global;
        }
        map_foreach (&registry_network(registry)->grants[GRANT_BLOCK], entry) {
                const RegistryGrant *grant = entry->value;

                if (registry_grant_is_valid(registry, GRANT_BLOCK, grant) && str_equals(grant->holder, id))
                        addresses += BLOCK_UNITS;
        }
        return addresses < needed;
}

static int give_block(Pass *pass, const char *machine) {
        const uint32_t count = address_plan_blocks(&registry_network(pass->engine->registry)->plan);

        for (uint32_t number = 0; number < count; number++)
                if (is_free(pass, GRANT_BLOCK, number))
                        return give(pass, GRANT_BLOCK, number, machine);
        return 0;
}

/* A machine without such units gets a block, too: its entrance sends requests through the tunnel. */
static int tend_blocks(Pass *pass) {
        const Registry *registry = pass->engine->registry;

        map_foreach (registry_machines(registry), entry) {
                const RegistryMachine *machine = entry->value;

                if (pass->members > 0 && may_write(pass) && machine->present &&
                    machine->record.applications >= APPLICATIONS_NETWORK && lacks_block(pass, machine->id) &&
                    give_block(pass, machine->id) < 0)
                        return -ENOMEM;
        }
        map_foreach (&registry_network(registry)->grants[GRANT_BLOCK], entry) {
                const RegistryGrant *grant = entry->value;
                const RegistryMachine *machine = grant->holder ? registry_machine(registry, grant->holder) : NULL;

                if (!grant->holder ||
                    (machine && machine->listed && registry_grant_is_valid(registry, GRANT_BLOCK, grant)))
                        continue;
                if (take_back(pass, GRANT_BLOCK, grant) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int engine_tend_network(Engine *engine, const Picture *picture) {
        _cleanup_(pass_deinit) Pass pass = {.engine = engine, .picture = picture};

        if (registry_network(engine->registry)->unreadable)
                return 0;
        if (picture->with_keys > 0 && survey_units(&pass) < 0)
                return -ENOMEM;
        return tend_blocks(&pass) ?: tend_services(&pass);
}
