/* Mirrors and writes the keys of network.h. */
#include "fleet/registry/network.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/json.h"
#include "fleet/registry/internal.h"

static const char *const folders[GRANT_KINDS] = {"blocks", "services"};

static Slice bytes_of(const uint32_t *number) {
        return (Slice){(const char *)number, sizeof(*number)};
}

/* ---- the mirror ---- */

static void grant_free(RegistryGrant *grant) {
        if (grant)
                free(grant->holder);
        free(grant);
}

static void tunnel_free(RegistryTunnel *tunnel) {
        if (!tunnel)
                return;
        json_decref(tunnel->json);
        free(tunnel->machine);
        free(tunnel);
}

static void clear_grants(Map *grants) {
        map_foreach (grants, entry)
                grant_free(entry->value);
        map_deinit(grants);
}

static void clear_tunnels(Map *tunnels) {
        map_foreach (tunnels, entry)
                tunnel_free(entry->value);
        map_deinit(tunnels);
}

/* NULL unless it is of our format. In all that follows, `value` NULL means that the key is gone. */
static json_t *load(const char *value) {
        json_auto_t *json = value ? json_loads(value, 0, NULL) : NULL;

        return json_amount(json, "format") == NETWORK_FORMAT ? take_ptr(json) : NULL;
}

static int take_settings(RegistryNetwork *network, const char *value, uint64_t index) {
        json_auto_t *json = load(value);
        Error error = {"it is of a later release; upgrade this machine"};

        free(take_ptr(network->unreadable));
        network->plan = address_plan_default;
        network->settings_index = value ? index : 0;
        if (!value || (json && address_plan_change(&network->plan, json, &error) == 0))
                return 0;
        network->unreadable = str_printf("fleet cannot use its key network/settings: %s", error.text);
        return network->unreadable ? 0 : -ENOMEM;
}

void mirror_clear_network(Registry *registry) {
        RegistryNetwork *network = &registry->network;

        (void)take_settings(network, NULL, 0);
        for (GrantKind kind = 0; kind < GRANT_KINDS; kind++)
                clear_grants(&network->grants[kind]);
        clear_tunnels(&network->tunnels);
        clear_tunnels(&network->answers);
}

static int read_holder(GrantKind kind, const char *value, char **ret) {
        json_auto_t *json = load(value);

        if (!json)
                return 0;
        *ret = kind == GRANT_BLOCK ? strdup(json_text(json, "machine"))
                                   : str_printf("%s %s", json_text(json, "network"), json_text(json, "name"));
        return *ret ? 0 : -ENOMEM;
}

static int take_grant(Map *grants, GrantKind kind, const char *name, const char *value, uint64_t index) {
        RegistryGrant *grant;
        uint32_t number;
        uint64_t parsed;

        if (str_parse_u64(slice_from(name), UINT32_MAX, &parsed) < 0 || (name[0] == '0' && name[1]))
                return 0;
        number = (uint32_t)parsed;
        grant_free(map_remove(grants, bytes_of(&number)));
        if (!value)
                return 0;
        grant = calloc(1, sizeof(*grant));
        if (!grant)
                return -ENOMEM;
        *grant = (RegistryGrant){.number = number, .index = index};
        if (read_holder(kind, value, &grant->holder) < 0 ||
            map_put(grants, bytes_of(&grant->number), grant, NULL) < 0) {
                grant_free(grant);
                return -ENOMEM;
        }
        return 0;
}

static int take_tunnel(Map *tunnels, const char *machine, const char *value, uint64_t index) {
        RegistryTunnel *tunnel;

        tunnel_free(map_remove(tunnels, slice_from(machine)));
        if (!value)
                return 0;
        tunnel = calloc(1, sizeof(*tunnel));
        if (!tunnel)
                return -ENOMEM;
        *tunnel = (RegistryTunnel){strdup(machine), load(value), index};
        if (!tunnel->machine || map_put(tunnels, slice_from(tunnel->machine), tunnel, NULL) < 0) {
                tunnel_free(tunnel);
                return -ENOMEM;
        }
        return 0;
}

/* `parts` are those below "network". A directory that goes takes all below it along. */
static int take_own_key(RegistryNetwork *network, char *const *parts, size_t length, const char *value,
                        uint64_t index) {
        for (GrantKind kind = 0; kind < GRANT_KINDS; kind++) {
                if (length > 0 && !str_equals(parts[0], folders[kind]))
                        continue;
                if (length == 2)
                        return take_grant(&network->grants[kind], kind, parts[1], value, index);
                if (length < 2 && !value)
                        clear_grants(&network->grants[kind]);
        }
        if (length == 0 ? !value : length == 1 && str_equals(parts[0], "settings"))
                return take_settings(network, value, index);
        return 0;
}

int mirror_network_key(Registry *registry, char *const *parts, size_t length, const char *value, uint64_t index,
                       bool quiet) {
        RegistryNetwork *network = &registry->network;
        const bool is_of_machine = length >= 2 && str_equals(parts[0], "machines");
        int r;

        if (length > 0 && str_equals(parts[0], "network"))
                r = take_own_key(network, parts + 1, length - 1, value, index);
        else if (is_of_machine && length == 2 && !value)
                r = take_tunnel(&network->tunnels, parts[1], NULL, 0)
                            ?: take_tunnel(&network->answers, parts[1], NULL, 0);
        else if (is_of_machine && length == 3 && str_equals(parts[2], "tunnel"))
                r = take_tunnel(&network->tunnels, parts[1], value, index);
        else if (is_of_machine && length == 3 && str_equals(parts[2], "finished"))
                r = take_tunnel(&network->answers, parts[1], value, index);
        else
                return 0;
        if (r == 0)
                mirror_tell(registry, quiet, REGISTRY_NETWORK, NULL);
        return r;
}

/* ---- reading ---- */

const RegistryNetwork *registry_network(const Registry *registry) {
        return &registry->network;
}

const RegistryGrant *registry_grant(const Registry *registry, GrantKind kind, uint32_t number) {
        return map_get(&registry->network.grants[kind], bytes_of(&number));
}

bool registry_grant_is_valid(const Registry *registry, GrantKind kind, const RegistryGrant *grant) {
        const AddressPlan *plan = &registry->network.plan;

        if (!grant->holder)
                return false;
        if (kind == GRANT_BLOCK)
                return grant->number < address_plan_blocks(plan);
        return grant->number > 0 && grant->number <= address_plan_services(plan);
}

bool registry_machine_owns(const Registry *registry, const char *machine, uint32_t address) {
        const RegistryGrant *grant;
        uint32_t number;

        if (!address_plan_find_block(&registry->network.plan, address, &number))
                return false;
        grant = registry_grant(registry, GRANT_BLOCK, number);
        return grant && grant->holder && str_equals(grant->holder, machine);
}

bool registry_has_finished(const Registry *registry, const char *machine, const char *question) {
        const RegistryTunnel *answers = map_get(&registry->network.answers, slice_from(machine));

        return answers && json_has_text(json_object_get(answers->json, "questions"), question);
}

int registry_index_services(const Registry *registry, Map *ret) {
        map_foreach (&registry->network.grants[GRANT_SERVICE], entry) {
                RegistryGrant *grant = entry->value;
                const RegistryGrant *other;

                if (!registry_grant_is_valid(registry, GRANT_SERVICE, grant))
                        continue;
                other = map_get(ret, slice_from(grant->holder));
                if ((!other || grant->index < other->index) && map_put(ret, slice_from(grant->holder), grant, NULL) < 0)
                        return -ENOMEM;
        }
        return 0;
}

Slice registry_service_key(const char *network, const char *name, char room[static SERVICE_KEY_SIZE]) {
        (void)snprintf(room, SERVICE_KEY_SIZE, "%s %s", network, name);
        return slice_from(room);
}

/* ---- writing ---- */

/* Takes `key`. */
static int put_json(Registry *registry, char *key, const json_t *json, StoreRequest request, RegistryDone done,
                    void *userdata) {
        _cleanup_free_ char *value = json ? json_dumps(json, JSON_COMPACT) : NULL;

        if (!value) {
                free(key);
                return -ENOMEM;
        }
        request.verb = STORE_SET;
        request.value = value;
        return registry_write_key(registry, key, request, done, userdata);
}

static char *key_of(const Registry *registry, GrantKind kind, uint32_t number) {
        return str_printf("%snetwork/%s/%" PRIu32, registry->prefix, folders[kind], number);
}

int registry_create_grant(Registry *registry, GrantKind kind, uint32_t number, const char *holder, RegistryDone done,
                          void *userdata) {
        const size_t length = strcspn(holder, " ");
        json_auto_t *json = kind == GRANT_BLOCK ? json_pack("{s:i, s:s}", "format", NETWORK_FORMAT, "machine", holder)
                                                : json_pack("{s:i, s:s%, s:s}", "format", NETWORK_FORMAT, "network",
                                                            holder, length, "name", holder + length + 1);

        return put_json(registry, key_of(registry, kind, number), json, (StoreRequest){.exist = STORE_EXIST_MUST_NOT},
                        done, userdata);
}

int registry_remove_grant(Registry *registry, GrantKind kind, const RegistryGrant *grant, RegistryDone done,
                          void *userdata) {
        return registry_write_key(registry, key_of(registry, kind, grant->number),
                                  (StoreRequest){.verb = STORE_DELETE, .prev_index = grant->index}, done, userdata);
}

int registry_put_address_plan(Registry *registry, const AddressPlan *plan, RegistryDone done, void *userdata) {
        const uint64_t index = registry->network.settings_index;
        json_auto_t *json = address_plan_to_json(plan);

        return put_json(registry, str_printf("%snetwork/settings", registry->prefix), json,
                        (StoreRequest){.prev_index = index, .exist = index ? STORE_EXIST_ANY : STORE_EXIST_MUST_NOT},
                        done, userdata);
}

int registry_put_tunnel(Registry *registry, const char *machine, const json_t *json, RegistryDone done,
                        void *userdata) {
        return put_json(registry, str_printf("%smachines/%s/tunnel", registry->prefix, machine), json,
                        (StoreRequest){0}, done, userdata);
}

int registry_put_finished(Registry *registry, const char *machine, const json_t *questions, RegistryDone done,
                          void *userdata) {
        json_auto_t *json = json_pack("{s:i, s:O}", "format", NETWORK_FORMAT, "questions", questions);

        return put_json(registry, str_printf("%smachines/%s/finished", registry->prefix, machine), json,
                        (StoreRequest){0}, done, userdata);
}
