/* A role is a name in one network, and any holder there serves it. People think in applications, so the report groups by those. */
#include "fleet/network/role-report.h"

#include <errno.h>

#include "base/json.h"
#include "fleet/registry/runs.h"

typedef struct Survey {
        const Directory *directory;
        const RoleChecks *checks;
        json_t *roles; /* the report */
        json_t *held;  /* has the registry_service_key() of each role with a holder */
} Survey;

static bool is_launched(const Survey *survey, const DirectoryUnit *unit) {
        const RegistryUnit *known = registry_unit(survey->directory->registry, unit->name);

        return known && known->desired == UNIT_LAUNCHED && unit->wanted.networking.n_networks > 0;
}

static json_t *find_or_add_entry(Survey *survey, const DirectoryUnit *unit, const UnitRole *role) {
        const DirectoryText *text = &unit->wanted;
        const char *scope = text->is_of_application ? text->owner : text->networking.networks[0].name;
        _cleanup_free_ char *key = str_printf("%s of %s", role->name, scope);

        if (key && !json_object_get(survey->roles, key))
                (void)json_object_set_new(survey->roles, key,
                                          json_pack("{s:s, s:s, s:[], s:[]}", "unit", unit->name, "check", role->check,
                                                    "holders", "vacantIn"));
        if (key && role->is_for_status) /* without it, the vacancy only counts as an outage */
                (void)json_object_set(json_object_get(survey->roles, key), "forStatus", json_true());
        return key ? json_object_get(survey->roles, key) : NULL;
}

/* An instance may still run an older text, with another check or other networks. */
static int note_holder(Survey *survey, const DirectoryUnit *unit, const DirectoryInstance *instance, const char *name,
                       json_t *entry) {
        const Registry *registry = survey->directory->registry;
        const RegistryState *state =
                registry_live_state(registry, instance->machine, registry_unit(registry, unit->name));
        const UnitNetworking *keys = &instance->text.networking;
        const UnitRole *role = unit_networking_find_role(keys, name);

        if (!role || !role_is_held(survey->checks, unit->name, instance->address, role, state))
                return 0;
        for (size_t i = 0; i < keys->n_networks; i++) {
                char room[SERVICE_KEY_SIZE];
                const Slice key = registry_service_key(keys->networks[i].name, name, room);

                if (json_object_setn_new(survey->held, key.data, key.length, json_true()) < 0)
                        return -ENOMEM;
        }
        return json_array_append_new(json_object_get(entry, "holders"), json_string(unit->name)) < 0 ? -ENOMEM : 0;
}

static int note_holders(Survey *survey, const DirectoryUnit *unit, const UnitRole *role, json_t *entry) {
        for (size_t i = 0; i < unit->n_instances; i++)
                if (note_holder(survey, unit, &unit->instances[i], role->name, entry) < 0)
                        return -ENOMEM;
        return 0;
}

/* The entry then names a unit that could end a vacancy. */
static int note_vacancies(Survey *survey, const DirectoryUnit *unit, const UnitRole *role, json_t *entry) {
        const UnitNetworking *keys = &unit->wanted.networking;
        json_t *vacant = json_object_get(entry, "vacantIn");

        for (size_t i = 0; !role->is_optional && i < keys->n_networks; i++) {
                const char *network = keys->networks[i].name;
                char room[SERVICE_KEY_SIZE];
                const Slice key = registry_service_key(network, role->name, room);

                if (json_object_getn(survey->held, key.data, key.length) || json_has_text(vacant, network))
                        continue;
                if (json_array_size(vacant) == 0 &&
                    json_object_update_new(entry, json_pack("{s:s, s:s}", "unit", unit->name, "check", role->check)) <
                            0)
                        return -ENOMEM;
                if (json_array_append_new(vacant, json_string(network)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int visit_roles(Survey *survey, int (*visit)(Survey *, const DirectoryUnit *, const UnitRole *, json_t *entry)) {
        map_foreach (&survey->directory->units, item) {
                const DirectoryUnit *unit = item->value;
                const UnitNetworking *keys = &unit->wanted.networking;

                for (size_t i = 0; i < keys->n_roles && is_launched(survey, unit); i++) {
                        json_t *entry = find_or_add_entry(survey, unit, &keys->roles[i]);

                        if (!entry || visit(survey, unit, &keys->roles[i], entry) < 0)
                                return -ENOMEM;
                }
        }
        return 0;
}

json_t *role_report(const Directory *directory, const RoleChecks *checks) {
        static const RoleChecks no_checks;
        json_auto_t *roles = json_object(), *held = json_object();
        Survey survey = {directory, checks ? checks : &no_checks, roles, held};

        if (visit_roles(&survey, note_holders) < 0 || visit_roles(&survey, note_vacancies) < 0)
                return NULL;
        return take_ptr(roles);
}
