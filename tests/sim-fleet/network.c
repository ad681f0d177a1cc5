/*
 * Units of three tenants come and go, each tenant in a network of its own. A machine's container engine is its last
 * document. Few addresses are free, so that they pass from one tenant to another within seconds.
 *
 * No two running containers have one address. No packet passes the documents of both machines from one tenant to
 * another. A unit starts only with its address and its name in the document. At last every name leads to exactly the
 * units that have it, from every machine.
 */

#include "network.h"

#include <stdio.h>

#include "base/guarded.h"
#include "base/json.h"
#include "fleet/copy/fields.h"
#include "fleet/network/ipam.h"

enum { TENANTS = 3, GUESTS = 12, CONTAINERS_MAX = 64, NAME_SIZE = 32 };

typedef struct Container {
        char unit[NAME_SIZE]; /* its first letter is its tenant and its network; "": this place is free */
        AddressText address;
} Container;

typedef struct Site {
        NetworkHost base; /* first */
        Machine *machine;
        Networking *networking;
        Buffer ipam;
        json_t *document, *coming;
        NetworkApplied applied; /* NULL: the daemon has ended */
        void *userdata;
        Timer arrival;
        bool is_broken;
        Container containers[CONTAINERS_MAX];
} Site;

struct Tenants {
        Random chance;
        Site sites[MACHINES_MAX];
        char guests[GUESTS][NAME_SIZE];
        unsigned serial;
        Timer order;
        bool rests;
};

static Site *site_of(const Machine *machine) {
        return machine->world->tenants ? &machine->world->tenants->sites[machine->index] : NULL;
}

Networking *network_of(const Machine *machine) {
        return site_of(machine)->networking;
}

/* ---- what must hold ---- */

/* The entry of one of the document's lists that has this value; NULL: none. */
static const json_t *find_in(const Site *site, const char *list, const char *key, const char *value) {
        const json_t *item;
        size_t i;

        json_array_foreach (json_object_get(site->document, list), i, item)
                if (str_equals(json_text(item, key), value))
                        return item;
        return NULL;
}

const char *network_unit_at(const Machine *machine, const char *address) {
        return json_text(find_in(site_of(machine), "members", "address", address), "unit");
}

uint32_t network_guarded_address(const Machine *machine, const char *unit) {
        _cleanup_free_ char *name = str_printf(GUARDED_UNIT_PREFIX "%s", unit);

        return address_from_text(json_text(find_in(site_of(machine), "members", "unit", name), "address"));
}

bool network_drops(const Machine *machine, uint32_t address) {
        return json_has_text(json_object_get(site_of(machine)->document, "outdated"), address_text(address, 0).text);
}

void network_set_broken(Machine *machine, bool is_broken) {
        site_of(machine)->is_broken = is_broken;
}

static bool lets_pass(const Site *site, const Container *a, const Container *b) {
        const json_t *from = find_in(site, "members", "address", a->address.text);
        const json_t *to = find_in(site, "members", "address", b->address.text);

        return from && to && json_equal(json_object_get(from, "networks"), json_object_get(to, "networks"));
}

static void check_container(World *world, const Site *site, const Container *one) {
        const json_t *member = find_in(site, "members", "address", one->address.text);

        if (!str_equals(json_text(member, "unit"), one->unit))
                world_violate(world, "%s runs, and its machine's document has taken %s from it", one->unit,
                              one->address.text);
        for (size_t i = 0; i < world->plan.machines; i++) {
                const Site *there = &world->tenants->sites[i];

                for (const Container *other = there->containers; other < there->containers + CONTAINERS_MAX; other++) {
                        if (!*other->unit || other == one)
                                continue;
                        if (str_equals(one->address.text, other->address.text))
                                world_violate(world, "%s and %s both have %s", one->unit, other->unit,
                                              one->address.text);
                        if (*one->unit != *other->unit && lets_pass(site, one, other) && lets_pass(there, one, other))
                                world_violate(world, "%s reaches %s", one->unit, other->unit);
                }
        }
}

static void check_site(World *world, const Site *site) {
        const json_t *service;
        size_t i;

        for (i = 0; i < CONTAINERS_MAX; i++)
                if (*site->containers[i].unit)
                        check_container(world, site, &site->containers[i]);
        json_array_foreach (json_object_get(site->document, "services"), i, service)
                if (find_in(site, "services", "address", json_text(service, "address")) != service ||
                    find_in(site, "services", "name", json_text(service, "name")) != service)
                        world_violate(world, "a document has %s or its address twice", json_text(service, "name"));
}

/* Two guests of a tenant may share a name. */
static void name_of(const char *unit, char name[static NAME_SIZE]) {
        (void)snprintf(name, NAME_SIZE, "%.2s", unit);
}

static bool is_guest(const char *unit) {
        return strstr(unit, "-guest");
}

static Container *find_container(Site *site, const char *unit) {
        for (size_t i = 0; i < CONTAINERS_MAX; i++)
                if (str_equals(site->containers[i].unit, unit))
                        return &site->containers[i];
        return NULL;
}

void network_watch_start(Machine *machine, const char *unit) {
        Site *site = site_of(machine);
        const json_t *member;
        Container *container;
        char name[NAME_SIZE];

        if (!site || !is_guest(unit))
                return;
        name_of(unit, name);
        member = find_in(site, "members", "unit", unit);
        container = find_container(site, unit) ?: find_container(site, "");
        if (!member || !container || !find_in(site, "services", "name", name)) {
                world_violate(machine->world, "%s starts before the document has its address and its name", unit);
                return;
        }
        (void)snprintf(container->unit, sizeof(container->unit), "%s", unit);
        container->address = address_text(address_from_text(json_text(member, "address")), 0);
        world_tell(machine->world, machine, "%s has %s", unit, container->address.text);
        world_count(machine->world, COUNT_ADDRESSES);
        check_container(machine->world, site, container);
}

void network_watch_unit(Machine *machine, const char *unit, const SupervisorState *state) {
        Site *site = site_of(machine);
        Container *container = site ? find_container(site, unit) : NULL;

        if (container && (str_equals(state->active, "inactive") || str_equals(state->active, "failed")))
                *container = (Container){0};
}

void network_watch_power_off(Machine *machine) {
        Site *site = site_of(machine);

        if (site)
                memset(site->containers, 0, sizeof(site->containers));
}

/* ---- the machine's part ---- */

static bool is_never_in_use(void *userdata, uint32_t address, const char *unit) {
        (void)userdata;
        (void)address;
        (void)unit;
        return false;
}

/* Addresses that no guest has had come last, so the next guest gets one that was in use a moment ago. */
static int read_ipam(NetworkHost *host, Buffer *to, Error *error) {
        const Site *site = (Site *)host;
        _cleanup_(ipam_deinit) Ipam ipam = {0};

        if (buffer_length(&site->ipam) == 0)
                return 0;
        if (ipam_read(&ipam, buffer_slice(&site->ipam), error) < 0)
                abort();
        for (unsigned i = 0; i < BLOCK_UNITS; i++) {
                char name[NAME_SIZE];

                (void)snprintf(name, sizeof(name), "earlier-%u", i);
                if (!ipam_find(&ipam, name) && ipam.length < BLOCK_UNITS) {
                        const uint32_t block = ipam.entries[0].address / BLOCK_SIZE_OF_MACHINE * BLOCK_SIZE_OF_MACHINE;
                        uint32_t address;

                        (void)ipam_take(&ipam, name, &(IpamChoice){&block, 1, is_never_in_use, NULL}, &address);
                }
                ipam_give_up(&ipam, name);
        }
        return ipam_write(&ipam, to);
}

static int write_ipam(NetworkHost *host, Slice text, Error *error) {
        Site *site = (Site *)host;

        (void)error;
        buffer_clear(&site->ipam);
        return buffer_append(&site->ipam, text.data, text.length);
}

/* The engine may take a document of which the daemon never hears. */
static void on_arrival(World *world, Timer *timer) {
        Site *site = container_of(timer, Site, arrival);
        const bool fails = site->is_broken || (!world->healed && !world->programs && !world->guards &&
                                               random_chance(&world->tenants->chance, 1, 30));
        const NetworkApplied applied = site->applied;
        json_auto_t *document = take_ptr(site->coming);
        char key[64];

        site->applied = NULL;
        if (site->machine->up && (!fails || random_chance(&world->tenants->chance, 1, 2))) {
                json_decref(site->document);
                site->document = take_ptr(document);
                check_site(world, site);
        }
        if (!applied)
                return;
        (void)snprintf(key, sizeof(key), "%042dA=", site->machine->index);
        applied(site->userdata, fails ? NULL : key, fails ? "the engine does not answer" : NULL);
        machine_turn(site->machine);
}

static int apply(NetworkHost *host, Slice document, NetworkApplied applied, void *userdata) {
        Site *site = (Site *)host;
        World *world = site->machine->world;

        if (site->applied)
                world_violate(world, "two documents are under way on one machine");
        json_decref(site->coming);
        site->coming = json_loadb(document.data, document.length, 0, NULL);
        site->applied = applied;
        site->userdata = userdata;
        world->writes++; /* an idle fleet makes none */
        world_cancel(world, &site->arrival);
        world_schedule(world, &site->arrival,
                       world->now + world_draw_time(&world->tenants->chance, 20 * USEC_PER_MSEC));
        return 0;
}

void network_daemon_starts(Machine *machine, Usec grace, const NetworkingEvents *events) {
        Site *site = site_of(machine);

        if (!site)
                return;
        site->networking = networking_new(&machine->record, machine->registry, &site->base, grace, events, machine);
        if (!site->networking)
                abort();
        agent_enable_network(machine->agent, site->networking);
}

void network_daemon_ends(Machine *machine) {
        Site *site = site_of(machine);

        if (!site)
                return;
        site->applied = NULL;
        site->networking = networking_free(site->networking);
}

/* ---- the operator ---- */

static void replace_guest(World *world, char name[static NAME_SIZE]) {
        Tenants *tenants = world->tenants;
        const char tenant = (char)('x' + random_below(&tenants->chance, TENANTS));
        const unsigned service = (unsigned)random_below(&tenants->chance, 3);
        _cleanup_free_ char *text = str_printf("[Service]\nExecStart=/bin/true\n[X-Fleet]\nNetwork=%c %c%u\n"
                                               "Publish=%c%u.example 80\n[X-Faering]\nApplication=%c\n",
                                               tenant, tenant, service, tenant, service, tenant);
        _cleanup_unitfile_ UnitFile file = {0};
        char hash[UNIT_HASH_HEX_SIZE];
        UnitHash digest;

        if (*name)
                (void)registry_destroy_unit(world->seen, name, NULL, NULL);
        (void)snprintf(name, NAME_SIZE, "%c%u-guest%u.service", tenant, service, tenants->serial++);
        if (!text || unitfile_parse(&file, slice_from(text), NULL, NULL) < 0 || unit_hash(&file, &digest) < 0)
                abort();
        unit_hash_to_hex(&digest, hash);
        (void)registry_put_text(world->seen, hash, text, NULL, NULL);
        (void)registry_create_unit(world->seen, name, hash, NULL, NULL);
        (void)registry_set_desired(world->seen, name, UNIT_LAUNCHED, NULL, NULL);
}

static void on_order(World *world, Timer *timer) {
        Tenants *tenants = world->tenants;

        store_run(world);
        tenants->rests = world->healed;
        if (tenants->rests)
                return;
        replace_guest(world, tenants->guests[random_below(&tenants->chance, GUESTS)]);
        world_schedule(world, timer, world->now + world_draw_time(&tenants->chance, USEC_PER_SEC));
}

void network_make_sites(World *world) {
        Tenants *tenants = world->tenants = calloc(1, sizeof(*tenants));

        if (!tenants)
                abort();
        random_seed(&tenants->chance, world->seed);
        for (size_t i = 0; i < world->plan.machines; i++)
                tenants->sites[i] = (Site){.base = {.read_ipam = read_ipam, .write_ipam = write_ipam, .apply = apply},
                                           .machine = &world->machines[i],
                                           .arrival = TIMER_INIT(on_arrival)};
}

void network_begin(World *world) {
        network_make_sites(world);
        world->tenants->order = TIMER_INIT(on_order);
        world_schedule(world, &world->tenants->order, world->now);
}

void network_end(World *world) {
        for (size_t i = 0; world->tenants && i < world->plan.machines; i++) {
                Site *site = &world->tenants->sites[i];

                buffer_deinit(&site->ipam);
                json_decref(site->document);
                json_decref(site->coming);
        }
        free(take_ptr(world->tenants));
}

/* ---- at last ---- */

static bool lists(const json_t *list, const char *key, const char *address) {
        const json_t *item;
        size_t i;

        json_array_foreach (list, i, item)
                if (str_equals(json_string_value(key ? json_object_get(item, key) : item), address))
                        return true;
        return false;
}

static const char *why_unreached(const Site *from, const Container *container, size_t namesakes) {
        const json_t *instances, *route;
        char name[NAME_SIZE];
        size_t i;

        name_of(container->unit, name);
        instances = json_object_get(find_in(from, "services", "name", name), "instances");
        if (!lists(instances, NULL, container->address.text) || json_array_size(instances) != namesakes)
                return "its name does not lead to exactly the units that have it";
        json_array_foreach (networking_routes(from->networking), i, route) {
                const json_t *backends = json_object_get(route, "backends");

                if (str_starts_with(json_text(route, "host"), name) && json_array_size(backends) == namesakes &&
                    lists(backends, "address", container->address.text))
                        return NULL;
        }
        return "its route does not lead to exactly the units that publish it";
}

static const char *why_unsettled(World *world, const char *guest) {
        const RegistryUnit *unit = registry_unit(world->seen, guest);
        const int machine = unit && unit->machine ? world_machine(world, unit->machine) : NOBODY;
        const Container *container = machine != NOBODY ? find_container(&world->tenants->sites[machine], guest) : NULL;
        const char *why = NULL;
        size_t namesakes = 0;

        if (!container)
                return "it does not run";
        for (size_t i = 0; i < GUESTS; i++)
                namesakes += strncmp(world->tenants->guests[i], guest, 2) == 0;
        for (size_t i = 0; !why && i < world->plan.machines; i++)
                why = why_unreached(&world->tenants->sites[i], container, namesakes);
        return why;
}

bool network_is_settled(World *world, char *ret, size_t size) {
        for (size_t i = 0; world->tenants && i < GUESTS; i++) {
                const char *guest = world->tenants->guests[i];
                const char *why = !world->tenants->rests ? "it may still be replaced"
                                  : *guest               ? why_unsettled(world, guest)
                                                         : NULL;

                if (why) {
                        (void)snprintf(ret, size, "%s: %s", guest, why);
                        return false;
                }
        }
        return true;
}
