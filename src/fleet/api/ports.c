/*
 * What stands between visitors and published services, as one machine sees it; ?machine=ID. docs/formats/network.md has the
 * answers.
 *
 *     ports        whether its firewall admits visitors, and whether it reaches the instances
 *     knocks       whether it reaches the entrance of other machines
 *     firewalls    which firewalls it has
 *
 * A closed port shows only by silence, so each request has a thread. Those of libuv's pool are too few to wait in. Beyond
 * LOOKS_MAX threads, requests wait for their turn.
 */
#include <arpa/inet.h>
#include <errno.h>

#include "base/json.h"
#include "base/random.h"
#include "base/text.h"
#include "cluster/rules/system.h"
#include "fleet/api/firewalls.h"
#include "fleet/api/handlers.h"
#include "fleet/entrance/rules/host.h"
#include "fleet/registry/network.h"
#include "os/port-trial.h"
#include "os/routes.h"

enum { LOOKS_MAX = 16, PORTS_MAX = 64, HTTP_PORT = 80, HTTPS_PORT = 443 };

typedef struct Trials {
        PortTrial items[PORT_TRIALS_MAX];
        size_t count;
} Trials;

typedef struct Ports {
        uint16_t items[PORTS_MAX];
        size_t count;
} Ports;

typedef struct Look Look;

/* All from `answer` on is the thread's while it runs. */
struct Look {
        FleetApi *api;
        HttpRequest *request; /* NULL: the client is gone */
        ListNode node;        /* in api->waiting_looks, until it gets its thread */
        uv_thread_t thread;
        uv_async_t ended;
        int (*run)(Look *look);
        json_t *answer;
        json_t *rows; /* of the answer: one for each of `knocks` */
        Trials visits, knocks;
        size_t strangers;    /* so many visits come first. Those of proxies follow */
        PortTrial near, far; /* one container of this machine, and one of another. The port is 0 if there is none */
        int r;
};

static Look *look_free(Look *look) {
        json_decref(look->answer);
        json_decref(look->rows);
        free(look);
        return NULL;
}

CLEANUP_DEFINE(Look, look_free)

static Look *look_new(int (*run)(Look *look)) {
        _cleanup_(look_freep) Look *look = calloc(1, sizeof(*look));

        if (!look)
                return NULL;
        list_init(&look->node);
        look->run = run;
        look->answer = json_object();
        look->rows = json_array();
        return look->answer && look->rows ? take_ptr(look) : NULL;
}

/* ---- the thread ---- */

static void on_closed(uv_handle_t *handle) {
        look_free(handle->data);
}

static void start_waiting(FleetApi *api);

static void on_ended(uv_async_t *ended) {
        Look *look = ended->data;
        _cleanup_buffer_ Buffer body = BUFFER_INIT;
        _cleanup_free_ char *text = NULL;

        (void)uv_thread_join(&look->thread);
        look->api->looks--;
        uv_close((uv_handle_t *)ended, on_closed);
        start_waiting(look->api);
        if (!look->request)
                return;
        http_request_set_gone(look->request, NULL, false);
        text = look->r < 0 ? NULL : json_dumps(look->answer, JSON_COMPACT);
        if (!text) {
                fleet_fail(look->request, 500, "out of memory");
                return;
        }
        (void)buffer_append_string(&body, text);
        fleet_respond_json(look->request, &body);
}

static void run_thread(void *userdata) {
        Look *look = userdata;

        look->r = look->run(look);
        (void)uv_async_send(&look->ended);
}

static void on_gone(HttpRequest *request) {
        Look *look = http_request_data(request);

        look->request = NULL;
        if (!list_is_linked(&look->node))
                return;
        list_unlink(&look->node);
        look_free(look);
}

/* After an error, `look` is freed. */
static int start_thread(Look *look) {
        int r = uv_async_init(http_request_loop(look->request), &look->ended, on_ended);

        if (r < 0) {
                look_free(look);
                return r;
        }
        look->ended.data = look;
        r = uv_thread_create(&look->thread, run_thread, look);
        if (r < 0) {
                uv_close((uv_handle_t *)&look->ended, on_closed);
                return r;
        }
        look->api->looks++;
        return 0;
}

static void start_waiting(FleetApi *api) {
        while (api->looks < LOOKS_MAX && !list_is_empty(&api->waiting_looks)) {
                Look *look = container_of(api->waiting_looks.next, Look, node);
                HttpRequest *request = look->request;

                list_unlink(&look->node);
                if (start_thread(look) >= 0)
                        continue;
                http_request_set_gone(request, NULL, false);
                fleet_fail(request, 503, "cannot start a thread; try again");
        }
}

/* Takes `look`, which is NULL without memory. */
static void start(FleetApi *api, HttpRequest *request, Look *look) {
        if (!look) {
                fleet_fail(request, 500, "out of memory");
                return;
        }
        look->api = api;
        look->request = request;
        http_request_set_data(request, look);
        http_request_set_gone(request, on_gone, true);
        list_append(&api->waiting_looks, &look->node);
        start_waiting(api);
}

/* ---- what is tried ---- */

static bool add_trial(Trials *trials, const char *address, uint16_t port) {
        if (trials->count == PORT_TRIALS_MAX)
                return false;
        TEXT_COPY(trials->items[trials->count].address, address);
        trials->items[trials->count++].port = port;
        return true;
}

/* Takes `row`. */
static int add_knock(Look *look, const char *address, uint16_t port, json_t *row) {
        json_auto_t *own = row;

        if (!add_trial(&look->knocks, address, port))
                return 0;
        if (json_object_update_new(row, json_pack("{s:s, s:i}", "address", address, "port", port)) < 0)
                return -ENOMEM;
        return json_array_append(look->rows, own) < 0 ? -ENOMEM : 0;
}

static void add_port(Ports *ports, uint16_t port) {
        for (size_t i = 0; i < ports->count; i++)
                if (ports->items[i] == port)
                        return;
        if (ports->count < PORTS_MAX)
                ports->items[ports->count++] = port;
}

/* The routes of ?owner=, or else all. NULL without memory. */
static json_t *select_routes(const FleetApi *api, HttpRequest *request) {
        _cleanup_buffer_ Buffer owner = BUFFER_INIT;
        json_auto_t *routes = json_array();
        json_t *route;
        size_t i;

        (void)url_query_get(http_request_query(request), "owner", &owner);
        json_array_foreach (api->networking ? networking_routes(api->networking) : NULL, i, route)
                if ((buffer_length(&owner) == 0 || str_equals(json_text(route, "owner"), text_of(&owner))) &&
                    json_array_append(routes, route) < 0)
                        return NULL;
        return take_ptr(routes);
}

/* The entrance's ports for these routes. */
static Ports list_ports(const json_t *routes) {
        Ports ports = {0};
        const json_t *route;
        size_t i;

        json_array_foreach (routes, i, route)
                if (entrance_host_port(json_text(route, "host")) == 0) {
                        add_port(&ports, HTTP_PORT);
                        add_port(&ports, HTTPS_PORT);
                }
        json_array_foreach (routes, i, route)
                if (entrance_host_port(json_text(route, "host")) > 0)
                        add_port(&ports, (uint16_t)entrance_host_port(json_text(route, "host")));
        return ports;
}

/* A client may name addresses only if it has shown a certificate, or is on this machine. False after it was answered. */
static bool read_addresses(HttpRequest *request, const char *name, Buffer *to) {
        (void)url_query_get(http_request_query(request), name, to);
        if (buffer_length(to) == 0 || !http_request_listener_data(request) || http_request_is_tls(request))
                return true;
        fleet_fail(request, 403, "only a client with a certificate may name addresses");
        return false;
}

static int knock(Look *look, const char *key) {
        port_trials_knock(look->knocks.items, look->knocks.count);
        for (size_t i = 0; i < look->knocks.count; i++)
                if (json_object_set_new(json_array_get(look->rows, i), "result",
                                        json_string(port_result_name(look->knocks.items[i].result))) < 0)
                        return -ENOMEM;
        return json_object_set(look->answer, key, look->rows) < 0 ? -ENOMEM : 0;
}

/* ---- ports ---- */

static bool admits_a_proxy(const Look *look, uint16_t port) {
        for (size_t i = look->strangers; i < look->visits.count; i++)
                if (look->visits.items[i].port == port && look->visits.items[i].result == PORT_OPEN)
                        return true;
        return false;
}

/* Just after a power cut, the store still says that the entrance serves. NULL without memory. */
static json_t *list_unused(const char *own, const json_t *ports) {
        PortTrial trials[PORTS_MAX] = {0};
        const size_t count = min_of(json_array_size(ports), (size_t)PORTS_MAX);
        json_auto_t *unused = json_array();

        for (size_t i = 0; i < count; i++) {
                TEXT_COPY(trials[i].address, own);
                trials[i].port = (uint16_t)json_integer_value(json_array_get(ports, i));
        }
        port_trials_knock(trials, count);
        for (size_t i = 0; i < count; i++)
                if (trials[i].result == PORT_REFUSED && json_array_append(unused, json_array_get(ports, i)) < 0)
                        return NULL;
        return take_ptr(unused);
}

static int add_side(const Look *look, const char *outside, json_t *sides) {
        json_auto_t *open = json_array(), *closed = json_array();
        char own[INET6_ADDRSTRLEN];

        if (!routes_find_source(outside, own))
                return 0;
        for (const PortTrial *visit = look->visits.items; visit < look->visits.items + look->strangers; visit++) {
                const bool is_closed = visit->result == PORT_SILENT && !admits_a_proxy(look, visit->port);

                if (!strchr(visit->address, ':') == !strchr(outside, ':') &&
                    json_array_append_new(is_closed ? closed : open, json_integer(visit->port)) < 0)
                        return -ENOMEM;
        }
        if (json_array_append_new(sides, json_pack("{s:s, s:b, s:O, s:O, s:o}", "address", own, "public",
                                                   routes_is_public(own), "passing", open, "closed", closed, "unused",
                                                   list_unused(own, open))) < 0)
                return -ENOMEM;
        return 0;
}

/* The knock may wait, so the datagram comes first. That alone proves nothing, since a rule may pass only TCP. */
static bool is_kept_from(PortTrial *container) {
        if (container->port == 0 || !port_trial_is_barred(container->address))
                return false;
        port_trials_knock(container, 1);
        return container->result != PORT_OPEN;
}

static int run_ports(Look *look) {
        json_auto_t *sides = json_array();
        Error lack = ERROR_NONE;

        if (port_trials_visit(look->visits.items, look->visits.count, &lack) < 0 &&
            json_object_set_new(look->answer, "untried", json_string(lack.text)) < 0)
                return -ENOMEM;
        if (add_side(look, ROUTES_OUTSIDE_IPV4, sides) < 0 || add_side(look, ROUTES_OUTSIDE_IPV6, sides) < 0 ||
            json_object_set(look->answer, "sides", sides) < 0)
                return -ENOMEM;
        if ((is_kept_from(&look->near) || is_kept_from(&look->far)) &&
            json_object_set_new(look->answer, "barring", firewalls_list_outgoing()) < 0)
                return -ENOMEM;
        return knock(look, "backends");
}

/* The visitor is an address of `range`, which may also be one address. A firewall may limit how often an address connects,
 * so it is drawn. */
static void add_visitor(Look *look, Slice range, const Ports *ports) {
        char text[INET6_ADDRSTRLEN] = "";
        uint8_t bytes[sizeof(struct in6_addr)], drawn;
        uint64_t prefix;
        unsigned length;
        Slice address;
        int family;

        if (!slice_split(&range, '/', &address) || address.length == 0 || address.length >= sizeof(text))
                return;
        memcpy(text, address.data, address.length);
        family = strchr(text, ':') ? AF_INET6 : AF_INET;
        length = family == AF_INET ? sizeof(struct in_addr) : sizeof(struct in6_addr);
        if (inet_pton(family, text, bytes) != 1)
                return;
        if (range.length > 0 && str_parse_u64(range, length * 8 - 2, &prefix) == 0) {
                const unsigned mask = (1U << min_of(length * 8 - (unsigned)prefix, 8U)) - 1;

                random_secret(&drawn, sizeof(drawn));
                bytes[length - 1] = (uint8_t)((bytes[length - 1] & ~mask) | (1 + drawn % (mask - 1)));
        }
        (void)inet_ntop(family, bytes, text, sizeof(text));
        for (size_t i = 0; i < ports->count; i++)
                (void)add_trial(&look->visits, text, ports->items[i]);
}

static bool is_known(const Look *look, const char *address, json_int_t port) {
        for (size_t i = 0; i < look->knocks.count; i++)
                if (look->knocks.items[i].port == port && str_equals(look->knocks.items[i].address, address))
                        return true;
        return false;
}

/* Instances in the cluster network are many, and share their way. So all are tried only for one owner's routes. */
static int add_backends(Look *look, const FleetApi *api, const json_t *route, bool with_containers) {
        const RegistryMachine *self = registry_machine(api->registry, api->machine);
        const json_t *backend;
        size_t i;

        json_array_foreach (json_object_get(route, "backends"), i, backend) {
                const char *address = json_text(backend, "address");
                const uint32_t number = address_from_text(address);
                const bool is_container = address_plan_contains(&registry_network(api->registry)->plan, number);
                const bool is_own = is_container ? registry_machine_owns(api->registry, api->machine, number)
                                                 : self && str_equals(self->record.address ?: "", address);
                PortTrial *sample = is_own ? &look->near : &look->far;

                if (is_container) {
                        TEXT_COPY(sample->address, address);
                        sample->port = (uint16_t)json_int(backend, "port");
                }
                if ((is_container && !with_containers) || is_known(look, address, json_int(backend, "port")))
                        continue;
                if (add_knock(look, address, (uint16_t)json_int(backend, "port"),
                              json_pack("{s:s, s:s, s:b, s:b}", "host", json_text(route, "host"), "unit",
                                        json_text(backend, "unit"), "own", is_own, "container", is_container)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static Look *plan_ports(const FleetApi *api, HttpRequest *request, Slice proxies) {
        _cleanup_(look_freep) Look *look = look_new(run_ports);
        _cleanup_buffer_ Buffer owner = BUFFER_INIT;
        json_auto_t *routes = select_routes(api, request);
        const bool has_owner = url_query_get(http_request_query(request), "owner", &owner) > 0;
        const Ports ports = list_ports(routes);
        const json_t *route;
        Slice range;
        size_t i;

        if (!look || !routes)
                return NULL;
        add_visitor(look, slice_from(ROUTES_OUTSIDE_IPV4 "/24"), &ports);
        add_visitor(look, slice_from(ROUTES_OUTSIDE_IPV6 "/64"), &ports);
        look->strangers = look->visits.count;
        while (proxies.length > 0 && slice_split(&proxies, ',', &range))
                add_visitor(look, range, &ports);
        json_array_foreach (routes, i, route)
                if (add_backends(look, api, route, has_owner) < 0)
                        return NULL;
        return take_ptr(look);
}

void fleet_ports_handle(FleetApi *api, HttpRequest *request, _unused_ const char *path) {
        _cleanup_buffer_ Buffer proxies = BUFFER_INIT;

        if (read_addresses(request, "proxies", &proxies) &&
            !fleet_relay_if_named(api, request, "the state of the ports is"))
                start(api, request, plan_ports(api, request, buffer_text(&proxies)));
}

/* ---- knocks ---- */

static int run_knocks(Look *look) {
        return knock(look, "knocks");
}

static bool is_of_a_machine(const Registry *registry, const char *address) {
        map_foreach (registry_machines(registry), entry)
                if (str_equals(((const RegistryMachine *)entry->value)->record.address ?: "", address))
                        return true;
        return false;
}

/* A client must not learn what else a private network has. At a machine's own address fleet's port is tried, too: it tells
 * a closed port from a machine that is out of reach. */
static Look *plan_knocks(const FleetApi *api, HttpRequest *request, Slice addresses) {
        _cleanup_(look_freep) Look *look = look_new(run_knocks);
        json_auto_t *routes = select_routes(api, request);
        const Ports ports = list_ports(routes);
        Slice word;

        if (!look || !routes)
                return NULL;
        while (addresses.length > 0 && slice_split(&addresses, ',', &word)) {
                _cleanup_free_ char *address = slice_dup(word);

                if (!address)
                        return NULL;
                if (!is_of_a_machine(api->registry, address) && !routes_is_public(address))
                        continue;
                if (is_of_a_machine(api->registry, address) &&
                    add_knock(look, address, FLEET_PORT, json_pack("{s:b}", "control", true)) < 0)
                        return NULL;
                for (size_t i = 0; i < ports.count; i++)
                        if (add_knock(look, address, ports.items[i], json_object()) < 0)
                                return NULL;
        }
        return take_ptr(look);
}

void fleet_knocks_handle(FleetApi *api, HttpRequest *request, _unused_ const char *path) {
        _cleanup_buffer_ Buffer addresses = BUFFER_INIT;

        if (read_addresses(request, "at", &addresses) && !fleet_relay_if_named(api, request, "the knocking is"))
                start(api, request, plan_knocks(api, request, buffer_text(&addresses)));
}

/* ---- firewalls ---- */

static int run_firewalls(Look *look) {
        return json_object_set_new(look->answer, "firewalls", firewalls_list()) < 0 ? -ENOMEM : 0;
}

void fleet_firewalls_handle(FleetApi *api, HttpRequest *request, _unused_ const char *path) {
        if (!fleet_relay_if_named(api, request, "the firewall is"))
                start(api, request, look_new(run_firewalls));
}
