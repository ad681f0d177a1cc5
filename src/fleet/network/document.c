/*
 * Writes the document. The engine takes it whole or not at all, so whatever one machine has reported wrongly is left
 * out here: it must not keep the others from working.
 */
#include "fleet/network/document.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>

#include "base/array.h"
#include "base/guarded.h"
#include "base/json-write.h"
#include "base/json.h"
#include "base/pair-ports.h"
#include "fleet/network/tunnel-mtu.h"
#include "fleet/registry/host-names.h"
#include "fleet/registry/pairs.h"
#include "fleet/registry/volumes.h"
#include "fleet/unit/app-names.h"

#define BASE64 "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"

enum { KEY_DIGITS = 43 }; /* of 32 bytes, before the "=" */

typedef struct Member {
        uint32_t address;
        uint64_t index;       /* the latest claim to an address counts */
        const OwnMember *own; /* NULL: it is on another machine */
        const UnitNetworking *networking;
        const DirectoryUnit *unit;         /* may be NULL for an own member */
        const DirectoryInstance *instance; /* NULL while the mirror does not show an own member */
} Member;

/* A service, and one instance of it. Each also has one without an address. */
typedef struct Offer {
        const RegistryGrant *service;
        Fitness fitness;
        uint32_t address;
        const DirectoryText *text;
        bool is_role;
} Offer;

typedef struct Draft {
        const Directory *directory;
        const RoleChecks *checks;
        const Registry *registry;
        const char *machine;
        JsonWriter json;
        Map peers; /* their IDs */
        Map services;
        Map replicated;      /* the templates of applications that have several instances → one of these */
        StringList outdated; /* the addresses of containers whose data has gone to another machine */
        Member *members;
        Offer *offers;
        size_t n_members, members_capacity, n_offers, offers_capacity;
} Draft;

static void draft_deinit(Draft *draft) {
        map_deinit(&draft->peers);
        map_deinit(&draft->services);
        map_deinit(&draft->replicated);
        string_list_deinit(&draft->outdated);
        free(draft->members);
        free(draft->offers);
}

static int compare_numbers(uint64_t a, uint64_t b) {
        return (a > b) - (a < b);
}

/* ---- machines ---- */

static int compare_ages(const void *a, const void *b) {
        return compare_numbers(((const RegistryGrant *)a)->index, ((const RegistryGrant *)b)->index);
}

int document_list_blocks(const Registry *registry, const char *machine, uint32_t **ret, size_t *ret_count) {
        const RegistryNetwork *network = registry_network(registry);
        _cleanup_free_ RegistryGrant *grants = calloc(network->grants[GRANT_BLOCK].length + 1, sizeof(*grants));
        size_t count = 0;

        if (!grants)
                return -ENOMEM;
        map_foreach (&network->grants[GRANT_BLOCK], entry) {
                const RegistryGrant *grant = entry->value;

                if (registry_grant_is_valid(registry, GRANT_BLOCK, grant) && str_equals(grant->holder, machine))
                        grants[count++] = *grant;
        }
        qsort(grants, count, sizeof(*grants), compare_ages);
        *ret = calloc(count + 1, sizeof(**ret));
        if (!*ret)
                return -ENOMEM;
        for (size_t i = 0; i < count; i++)
                (*ret)[i] = address_plan_block(&network->plan, grants[i].number);
        *ret_count = count;
        return 0;
}

uint32_t document_tunnel_address(const Registry *registry, const char *machine) {
        const RegistryTunnel *tunnel = map_get(&registry_network(registry)->tunnels, slice_from(machine));
        _cleanup_free_ uint32_t *blocks = NULL;
        size_t count = 0;

        if (!tunnel || !*json_text(tunnel->json, "key") || document_list_blocks(registry, machine, &blocks, &count) < 0)
                return 0;
        return count > 0 ? blocks[0] + 1 : 0;
}

static void write_blocks(JsonWriter *json, const uint32_t *blocks, size_t count) {
        json_field_array(json, "blocks");
        for (size_t i = 0; i < count; i++)
                json_write_string(json, slice_from(address_text(blocks[i], 24).text));
        json_end_array(json);
}

/* The tunnel cannot lead to an address of its own range. */
static bool is_endpoint(const AddressPlan *plan, const char *text) {
        const uint32_t address = address_from_text(text);
        struct in6_addr parsed;

        return address ? !address_plan_contains(plan, address) : inet_pton(AF_INET6, text, &parsed) == 1;
}

/* WireGuard knows a peer by its key, so of two machines with one key only the first counts. */
static bool is_peer(const Draft *draft, const RegistryTunnel *tunnel) {
        const char *key = json_text(tunnel->json, "key"), *address = json_text(tunnel->json, "address");

        if (str_equals(tunnel->machine, draft->machine) || strspn(key, BASE64) != KEY_DIGITS ||
            !str_equals(key + KEY_DIGITS, "=") || !strchr("AEIMQUYcgkosw048", key[KEY_DIGITS - 1]) ||
            !is_endpoint(&registry_network(draft->registry)->plan, address))
                return false;
        map_foreach (&registry_network(draft->registry)->tunnels, entry) {
                const RegistryTunnel *other = entry->value;

                if ((other->index < tunnel->index || str_equals(other->machine, draft->machine)) &&
                    str_equals(json_text(other->json, "key"), key))
                        return false;
        }
        return true;
}

/* The ports of the pairs that this machine has with the other, in their order. */
static void write_mirror_ports(Draft *draft, const char *machine) {
        bool is_shared[PAIR_PORTS] = {false}, has_any = false;

        map_foreach (registry_pairs(draft->registry), entry) {
                const PairRecord *record = &((const RegistryPair *)entry->value)->record;
                const PairMember *peer = pair_record_peer(record, draft->machine);

                if (peer && str_equals(peer->machine, machine))
                        is_shared[record->minor] = has_any = true;
        }
        if (!has_any)
                return;
        json_field_array(&draft->json, "mirrorPorts");
        for (unsigned minor = 0; minor < PAIR_PORTS; minor++)
                if (is_shared[minor])
                        json_write_u64(&draft->json, PAIR_PORT_FIRST + minor);
        json_end_array(&draft->json);
}

static int write_peer(Draft *draft, RegistryTunnel *tunnel) {
        _cleanup_free_ uint32_t *blocks = NULL;
        size_t count;

        if (document_list_blocks(draft->registry, tunnel->machine, &blocks, &count) < 0)
                return -ENOMEM;
        if (count == 0)
                return 0;
        json_begin_object(&draft->json);
        json_field_string(&draft->json, "name", tunnel->machine);
        json_field_string(&draft->json, "key", json_text(tunnel->json, "key"));
        json_field_string(&draft->json, "address", json_text(tunnel->json, "address"));
        write_blocks(&draft->json, blocks, count);
        write_mirror_ports(draft, tunnel->machine);
        json_end_object(&draft->json);
        return map_put(&draft->peers, slice_from(tunnel->machine), tunnel, NULL);
}

static int write_machines(Draft *draft) {
        const Map *tunnels = &registry_network(draft->registry)->tunnels;
        _cleanup_string_list_ StringList peers = {0};
        _cleanup_free_ uint32_t *blocks = NULL;
        size_t count;

        if (document_list_blocks(draft->registry, draft->machine, &blocks, &count) < 0)
                return -ENOMEM;
        write_blocks(&draft->json, blocks, count);
        map_foreach (tunnels, entry) {
                const RegistryTunnel *tunnel = entry->value;

                if (is_peer(draft, tunnel) && string_list_add(&peers, tunnel->machine) < 0)
                        return -ENOMEM;
        }
        string_list_sort(&peers);
        json_field_array(&draft->json, "peers");
        for (size_t i = 0; i < peers.length; i++)
                if (write_peer(draft, map_get(tunnels, slice_from(peers.items[i]))) < 0)
                        return -ENOMEM;
        json_end_array(&draft->json);
        return 0;
}

/* ---- members ---- */

/* A former home replaces its report only when its units have stopped. It can name none but its own addresses there. */
static int add_outdated(Draft *draft, const RegistryMachine *machine, const RegistryReport *told) {
        const StringList *addresses = &told->report.fence.addresses;
        const RegistryVolume *volume = addresses->length > 0 ? registry_volume(draft->registry, told->name) : NULL;

        if (!volume || str_equals(volume->record.machine, machine->id) || str_equals(machine->id, draft->machine))
                return 0;
        for (size_t i = 0; i < addresses->length; i++)
                if (registry_machine_owns(draft->registry, machine->id, address_from_text(addresses->items[i])) &&
                    !string_list_contains(&draft->outdated, addresses->items[i]) &&
                    string_list_add(&draft->outdated, addresses->items[i]) < 0)
                        return -ENOMEM;
        return 0;
}

static int write_outdated(Draft *draft) {
        map_foreach (registry_machines(draft->registry), entry) {
                const RegistryMachine *machine = entry->value;

                map_foreach (&machine->reports, report)
                        if (add_outdated(draft, machine, report->value) < 0)
                                return -ENOMEM;
        }
        string_list_sort(&draft->outdated);
        if (draft->outdated.length > 0)
                json_field_strings(&draft->json, "outdated", &draft->outdated);
        return 0;
}

static int add_member(Draft *draft, const char *machine, Member member) {
        if (member.networking->n_networks == 0 || !registry_machine_owns(draft->registry, machine, member.address))
                return 0;
        if (draft->outdated.length > 0 && string_list_contains(&draft->outdated, address_text(member.address, 0).text))
                return 0;
        if (array_reserve(&draft->members, &draft->members_capacity, draft->n_members + 1) < 0)
                return -ENOMEM;
        draft->members[draft->n_members++] = member;
        return 0;
}

static int add_own_member(Draft *draft, const OwnMember *own) {
        const DirectoryUnit *unit = map_get(&draft->directory->units, slice_from(own->unit));
        Member member = {.address = own->address, .own = own, .networking = &own->networking, .unit = unit};

        for (size_t i = 0; unit && i < unit->n_instances; i++)
                if (str_equals(unit->instances[i].machine, draft->machine) &&
                    unit->instances[i].address == own->address)
                        member.instance = &unit->instances[i];
        return add_member(draft, draft->machine, member);
}

static int compare_members(const void *x, const void *y) {
        const Member *a = x, *b = y;

        return compare_numbers(a->address, b->address) ?: compare_numbers(b->index, a->index);
}

static int find_members(Draft *draft, const Map *own) {
        size_t kept = 0;

        map_foreach (own, entry)
                if (add_own_member(draft, entry->value) < 0)
                        return -ENOMEM;
        map_foreach (&draft->directory->units, entry) {
                const DirectoryUnit *unit = entry->value;

                for (size_t i = 0; i < unit->n_instances; i++) {
                        const DirectoryInstance *one = &unit->instances[i];
                        const Member member = {one->address, one->index, NULL, &one->text.networking, unit, one};

                        if (map_get(&draft->peers, slice_from(one->machine)) &&
                            add_member(draft, one->machine, member) < 0)
                                return -ENOMEM;
                }
        }
        if (draft->n_members > 0)
                qsort(draft->members, draft->n_members, sizeof(*draft->members), compare_members);
        for (size_t i = 0; i < draft->n_members; i++)
                if (kept == 0 || draft->members[i].address != draft->members[kept - 1].address)
                        draft->members[kept++] = draft->members[i];
        draft->n_members = kept;
        return 0;
}

static Slice template_of(const DirectoryUnit *unit) {
        return (Slice){unit->name, strcspn(unit->name, "@")};
}

/* The unit of a one-off container has no names, and does not count. Neither does the stand-in of a deploy. */
static int find_replicated(Draft *draft) {
        _cleanup_map_ Map seen = {0};

        map_foreach (&draft->directory->units, entry) {
                DirectoryUnit *unit = entry->value;
                const DirectoryText *text = &unit->wanted;
                void *other;

                if (!text->is_of_application || text->is_stand_in || text->networking.n_networks == 0 ||
                    text->networking.networks[0].names.length == 0)
                        continue;
                if (map_put(&seen, template_of(unit), unit, &other) < 0 ||
                    (other && map_put(&draft->replicated, template_of(unit), unit, NULL) < 0))
                        return -ENOMEM;
        }
        return 0;
}

/* The stored text counts, since it changes before the container does. A unit that was destroyed has only the one that runs. */
static void write_identity(Draft *draft, const Member *member) {
        const DirectoryUnit *unit = member->unit;
        const DirectoryText *text = unit->wanted.owner || !member->instance ? &unit->wanted : &member->instance->text;
        JsonWriter *json = &draft->json;
        AppName service, instance;
        unsigned number;

        if (!text->is_of_application)
                return;
        service = instance_service_of(text->owner, unit->name, &number);
        json_field_string(json, "application", text->owner);
        json_field_string(json, "container", app_container_name(text->owner, service.text, number).text);
        if (text->global) { /* its instances share their number, and so have no name of their own */
                const char *machine = member->instance ? member->instance->machine : draft->machine;

                json_field_string(json, "hostName", instance_host_of_global(unit->name, machine).text);
                return;
        }
        json_field_string(json, "hostName", registry_host_name(draft->registry, unit->name).text);
        (void)snprintf(instance.text, sizeof(instance.text), "%.*s-%.*s-%u", APP_NAME_MAX, text->owner, APP_SERVICE_MAX,
                       str_lower(service.text), number);
        json_field_string(json, "instance", instance.text);
        if (text->endpoint == ENDPOINT_NAMED && !map_get(&draft->replicated, template_of(unit)))
                json_field_string(json, "callsAs", service.text);
}

static void write_member(Draft *draft, const Member *member) {
        const UnitNetworking *networking = member->networking;
        JsonWriter *json = &draft->json;
        bool internal = true;

        json_begin_object(json);
        json_field_string(json, "address", address_text(member->address, 0).text);
        json_field_array(json, "networks");
        for (size_t i = 0; i < networking->n_networks; i++) {
                json_write_string(json, slice_from(networking->networks[i].name));
                internal &= networking->networks[i].internal;
        }
        json_end_array(json);
        if (member->unit)
                write_identity(draft, member);
        if (member->own) {
                char unit[sizeof(GUARDED_UNIT_PREFIX) + UNIT_NAME_MAX];

                (void)snprintf(unit, sizeof(unit), "%s%s", networking->is_guarded ? GUARDED_UNIT_PREFIX : "",
                               member->own->unit);
                json_field_string(json, "unit", unit);
                json_field_bool(json, "internal", internal);
                json_field_array(json, "names");
                for (size_t i = 0; i < networking->n_networks; i++)
                        for (size_t k = 0; k < networking->networks[i].names.length; k++)
                                if (!unit_networking_find_role(networking, networking->networks[i].names.items[k]))
                                        json_write_string(json, slice_from(networking->networks[i].names.items[k]));
                json_end_array(json);
        }
        json_end_object(json);
}

/* ---- services ---- */

/* A role goes by its check alone. But a holder that is about to stop gets new connections only if no other holds it. */
static Fitness fitness_for(const Draft *draft, const Member *member, Fitness fitness, const char *network,
                           const char *name) {
        const UnitRole *role = unit_networking_find_role(member->networking, name);
        const char *unit = member->unit->name;

        if (!networking_has_name(member->networking, network, name))
                return FITNESS_NONE;
        if (!role)
                return fitness;
        if (!role_is_held(draft->checks, unit, member->address, role,
                          registry_state(draft->registry, member->instance->machine, unit)))
                return FITNESS_NONE;
        if (fitness == FITNESS_AILING)
                return fitness;
        return fitness == FITNESS_NONE ? FITNESS_RUNNING : FITNESS_HEALTHY;
}

/* Adds an offer for each of the unit's names that `member` has, too. Without a member they are the services' own. 1: a name has no address. */
static int add_offers(Draft *draft, const DirectoryUnit *unit, const Member *member) {
        const Fitness own = member ? directory_fitness(draft->directory, unit, member->instance) : FITNESS_NONE;
        const UnitNetworking *wanted = &unit->wanted.networking;
        bool lacks = false;

        for (size_t i = 0; i < wanted->n_networks; i++)
                for (size_t k = 0; k < wanted->networks[i].names.length; k++) {
                        const char *network = wanted->networks[i].name, *name = wanted->networks[i].names.items[k];
                        char room[SERVICE_KEY_SIZE];
                        const RegistryGrant *service =
                                map_get(&draft->services, registry_service_key(network, name, room));
                        const Fitness fitness = member ? fitness_for(draft, member, own, network, name) : FITNESS_NONE;

                        lacks |= !service;
                        if (!service || (member && fitness == FITNESS_NONE))
                                continue;
                        if (array_reserve(&draft->offers, &draft->offers_capacity, draft->n_offers + 1) < 0)
                                return -ENOMEM;
                        draft->offers[draft->n_offers++] =
                                (Offer){service, fitness, member ? member->address : 0, &unit->wanted,
                                        unit_networking_find_role(wanted, name) != NULL};
                }
        return lacks;
}

static int compare_offers(const void *x, const void *y) {
        const Offer *a = x, *b = y;

        return compare_numbers(a->service->number, b->service->number)
                       ?: compare_numbers(b->fitness, a->fitness) ?: compare_numbers(a->address, b->address);
}

/* 1: a name has no address. */
static int find_offers(Draft *draft) {
        bool lacks = false;

        if (registry_index_services(draft->registry, &draft->services) < 0)
                return -ENOMEM;
        map_foreach (&draft->directory->units, entry) {
                const int r = add_offers(draft, entry->value, NULL);

                if (r < 0)
                        return r;
                lacks |= r;
        }
        for (size_t i = 0; i < draft->n_members; i++) {
                const Member *member = &draft->members[i];

                if (member->instance && add_offers(draft, member->unit, member) < 0)
                        return -ENOMEM;
        }
        if (draft->n_offers > 0)
                qsort(draft->offers, draft->n_offers, sizeof(*draft->offers), compare_offers);
        return lacks;
}

/* The offers of one name, the fittest first. */
typedef struct Offers {
        const Offer *begin, *end;
        const char *application; /* only its offers count; NULL: all do */
} Offers;

/* "" for a unit that somebody has written by hand. */
static const char *application_of(const Offer *offer) {
        return offer->text->is_of_application ? offer->text->owner : "";
}

static bool counts(const Offers *offers, const Offer *offer) {
        return !offers->application || str_equals(application_of(offer), offers->application);
}

static void write_addresses(JsonWriter *json, const char *key, const Offers *offers, Fitness least) {
        json_field_array(json, key);
        for (const Offer *offer = offers->begin; offer < offers->end; offer++)
                if (offer->address && offer->fitness >= least && counts(offers, offer))
                        json_write_string(json, slice_from(address_text(offer->address, 0).text));
        json_end_array(json);
}

/* The members of a database must find each other before any of them is healthy, so "tasks" has all that run. */
static void write_offers(JsonWriter *json, const Offers *offers) {
        Fitness best = FITNESS_NONE;
        bool has_more = false, is_direct = true, is_role = true;

        for (const Offer *offer = offers->begin; offer < offers->end; offer++) {
                if (!counts(offers, offer))
                        continue;
                best = max_of(best, offer->fitness);
                has_more |= offer->fitness >= FITNESS_RUNNING && best > offer->fitness;
                is_direct &= offer->text->endpoint == ENDPOINT_DIRECT && !offer->is_role;
                is_role &= offer->is_role;
        }
        write_addresses(json, "instances", offers, best);
        if (has_more)
                write_addresses(json, "tasks", offers, FITNESS_RUNNING);
        if (is_direct)
                json_field_bool(json, "direct", true);
        if (is_role)
                json_field_bool(json, "role", true);
}

static int write_applications(JsonWriter *json, const Offers *all) {
        _cleanup_string_list_ StringList names = {0};

        for (const Offer *offer = all->begin; offer < all->end; offer++)
                if (!string_list_contains(&names, application_of(offer)) &&
                    string_list_add(&names, application_of(offer)) < 0)
                        return -ENOMEM;
        if (names.length == 1 && *names.items[0])
                json_field_string(json, "application", names.items[0]);
        if (names.length == 1)
                return 0;
        string_list_sort(&names);
        json_field_object(json, "applications");
        for (size_t i = 0; i < names.length; i++) {
                if (!*names.items[i])
                        continue;
                json_field_object(json, names.items[i]);
                write_offers(json, &(Offers){all->begin, all->end, names.items[i]});
                json_end_object(json);
        }
        json_end_object(json);
        return 0;
}

static int write_service(Draft *draft, const Offers *offers) {
        const RegistryGrant *service = offers->begin->service;
        const char *holder = service->holder, *blank = strchr(holder, ' ');
        const AddressPlan *plan = &registry_network(draft->registry)->plan;
        JsonWriter *json = &draft->json;

        json_begin_object(json);
        json_field_string(json, "address", address_text(address_plan_service(plan, service->number), 0).text);
        json_field_slice(json, "network", (Slice){holder, (size_t)(blank - holder)});
        json_field_string(json, "name", blank + 1);
        write_offers(json, offers);
        if (write_applications(json, offers) < 0)
                return -ENOMEM;
        json_end_object(json);
        return 0;
}

static int write_services(Draft *draft) {
        json_field_array(&draft->json, "services");
        for (size_t at = 0, end = 0; at < draft->n_offers; at = end) {
                while (end < draft->n_offers && draft->offers[end].service == draft->offers[at].service)
                        end++;
                if (write_service(draft, &(Offers){&draft->offers[at], &draft->offers[end], NULL}) < 0)
                        return -ENOMEM;
        }
        json_end_array(&draft->json);
        return 0;
}

int document_write(const Directory *directory, const RoleChecks *checks, const char *machine, const Map *own,
                   Buffer *to) {
        _cleanup_(draft_deinit) Draft draft = {.directory = directory,
                                               .checks = checks,
                                               .registry = directory->registry,
                                               .machine = machine,
                                               .json = json_writer(to)};
        const AddressPlan *plan = &registry_network(directory->registry)->plan;
        JsonWriter *json = &draft.json;
        int lacks;

        json_begin_object(json);
        json_field_u64(json, "format", NETWORK_FORMAT);
        json_field_string(json, "range", address_text(plan->start, plan->prefix).text);
        json_field_u64(json, "port", plan->port);
        json_field_u64(json, "mtu", tunnel_mtu_in_force(registry_network(directory->registry)));
        if (write_outdated(&draft) < 0)
                return -ENOMEM;
        lacks = write_machines(&draft) ?: find_members(&draft, own) ?: find_offers(&draft);
        if (lacks < 0 || find_replicated(&draft) < 0)
                return -ENOMEM;
        json_field_array(json, "members");
        for (size_t i = 0; i < draft.n_members; i++)
                write_member(&draft, &draft.members[i]);
        json_end_array(json);
        if (write_services(&draft) < 0)
                return -ENOMEM;
        json_end_object(json);
        return buffer_failed(to) ?: lacks;
}
