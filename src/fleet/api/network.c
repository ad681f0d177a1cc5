/* network: the settings of the cluster network and its machines. tunnel: whom a machine's tunnel reaches.
 * ranges: the routes that it has beside. routes: what is published. */
#include <errno.h>

#include "base/json.h"
#include "fleet/agent/local/local-network.h"
#include "fleet/api/write.h"
#include "fleet/network/document.h"
#include "fleet/network/tunnel-mtu.h"
#include "os/routes.h"

static void respond(HttpRequest *request, const json_t *json) {
        _cleanup_free_ char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;
        _cleanup_buffer_ Buffer body = BUFFER_INIT;

        if (!text) {
                fleet_fail(request, 500, "out of memory");
                return;
        }
        (void)buffer_append_string(&body, text);
        fleet_respond_json(request, &body);
}

static bool is_plain_get(HttpRequest *request, const char *path) {
        if (*path)
                fleet_fail(request, 404, "");
        else if (http_request_method(request) != HTTP_METHOD_GET)
                fleet_fail(request, 405, "only GET supported against this resource");
        else
                return true;
        return false;
}

void fleet_routes_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const json_t *routes = api->networking ? networking_routes(api->networking) : NULL;
        json_auto_t *answer = json_pack("{s:O*}", "routes", routes);

        if (!is_plain_get(request, path))
                return;
        if (routes)
                respond(request, answer);
        else
                fleet_fail(request, 503, "faering-fleet is starting");
}

/* ---- network ---- */

static json_t *describe_machine(const Registry *registry, const RegistryMachine *machine) {
        const RegistryTunnel *tunnel = map_get(&registry_network(registry)->tunnels, slice_from(machine->id));
        const json_t *told = tunnel ? tunnel->json : NULL;
        _cleanup_free_ uint32_t *blocks = NULL;
        json_auto_t *texts = json_array();
        size_t count;

        if (document_list_blocks(registry, machine->id, &blocks, &count) < 0)
                return NULL;
        for (size_t i = 0; i < count; i++)
                if (json_array_append_new(texts, json_string(address_text(blocks[i], 24).text)) < 0)
                        return NULL;
        return json_pack("{s:s, s:i, s:s, s:b, s:b, s:O, s:s, s:s}", "id", machine->id, "mtu",
                         (int)tunnel_mtu_told(told), "hostname", machine->record.hostname ?: "", "present",
                         machine->present, "able", machine->record.applications >= APPLICATIONS_NETWORK, "blocks",
                         texts, "address", json_text(told, "address"), "problem",
                         tunnel && !told ? "its record is of a later release" : json_text(told, "problem"));
}

static size_t count_members(const Directory *directory) {
        size_t count = 0;

        map_foreach (&directory->units, entry)
                count += ((const DirectoryUnit *)entry->value)->wanted.networking.n_networks > 0;
        return count;
}

static size_t count_unreadable(const RegistryNetwork *network) {
        size_t count = 0;

        for (GrantKind kind = 0; kind < GRANT_KINDS; kind++)
                map_foreach (&network->grants[kind], entry)
                        count += !((const RegistryGrant *)entry->value)->holder;
        return count;
}

static json_t *describe_network(const FleetApi *api) {
        const RegistryNetwork *network = registry_network(api->registry);
        json_auto_t *answer = address_plan_to_json(&network->plan), *machines = json_array();
        size_t count;
        _cleanup_free_ const RegistryMachine **sorted = fleet_sorted_machines(api->registry, &count);

        if (!sorted)
                return NULL;
        for (size_t i = 0; i < count; i++)
                if (json_array_append_new(machines, describe_machine(api->registry, sorted[i])) < 0)
                        return NULL;
        if (json_object_set_new(answer, "mtuInForce", json_integer(tunnel_mtu_in_force(network))) < 0 ||
            json_object_update_new(
                    answer, json_pack("{s:O, s:s*, s:i, s:i, s:i, s:i, s:i, s:i}", "machines", machines, "problem",
                                      network->unreadable, "units",
                                      api->networking ? (int)count_members(networking_directory(api->networking)) : 0,
                                      "blocks", (int)network->grants[GRANT_BLOCK].length, "blocksMax",
                                      (int)address_plan_blocks(&network->plan), "names",
                                      (int)network->grants[GRANT_SERVICE].length, "namesMax",
                                      (int)address_plan_services(&network->plan), "unreadable",
                                      (int)count_unreadable(network))) < 0)
                return NULL;
        return take_ptr(answer);
}

static void on_written(void *userdata, const StoreReply *reply) {
        FleetWrite *write = userdata;

        fleet_write_note(write, reply);
        if (reply->code == STORE_COMPARE_FAILED || reply->code == STORE_KEY_EXISTS)
                fleet_write_refuse(write, 409, "somebody has changed the settings meanwhile; repeat the command");
        else if (reply->r < 0)
                fleet_write_end(write, reply);
        else
                fleet_write_finish(write);
}

static int read_change(const FleetApi *api, json_t *body, AddressPlan *plan, Error *error) {
        const RegistryNetwork *network = registry_network(api->registry);
        const char *key;
        json_t *value;

        if (network->unreadable)
                return error_set(error, -ENOTSUP, "%s", network->unreadable);
        if (!json_is_object(body))
                return error_set(error, -EINVAL, "expected a JSON object with range, port, mtu or closedPorts");
        json_object_foreach (body, key, value)
                if (slice_find_word(slice_from("range port mtu closedPorts"), ' ', slice_from(key)) < 0)
                        return error_set(error, -EINVAL, "the network has no setting \"%.100s\"", key);
        if (address_plan_change(plan, body, error) < 0)
                return -EINVAL;
        map_foreach (registry_machines(api->registry), entry) {
                const RegistryMachine *machine = entry->value;
                const uint32_t address = machine->listed ? address_from_text(machine->record.address ?: "") : 0;

                if (address_plan_contains(plan, address))
                        return error_set(error, -EINVAL, "the range %s contains %s, the address of a machine",
                                         address_text(plan->start, plan->prefix).text, machine->record.address);
        }
        if (network->grants[GRANT_BLOCK].length > address_plan_blocks(plan) ||
            network->grants[GRANT_SERVICE].length > address_plan_services(plan))
                return error_set(error, -EINVAL, "the range %s is too small for the machines and names of this cluster",
                                 address_text(plan->start, plan->prefix).text);
        return 0;
}

static void change_network(FleetApi *api, HttpRequest *request) {
        const Slice text = http_request_body(request);
        json_auto_t *body = json_loadb(text.data ?: "", text.length, 0, NULL);
        AddressPlan plan = registry_network(api->registry)->plan;
        Error error = ERROR_NONE;
        FleetWrite *write;

        if (read_change(api, body, &plan, &error) < 0) {
                fleet_fail(request, 400, error.text);
                return;
        }
        write = fleet_write_new(api, request, "network", 204);
        if (write && registry_put_address_plan(api->registry, &plan, on_written, write) < 0)
                fleet_write_refuse(write, 500, "out of memory");
}

static const RegistryMachine *find_machine_without_block(const Registry *registry) {
        map_foreach (registry_machines(registry), entry) {
                const RegistryMachine *machine = entry->value;
                _cleanup_free_ uint32_t *blocks = NULL;
                size_t count;

                if (machine->present && machine->record.applications >= APPLICATIONS_NETWORK &&
                    document_list_blocks(registry, machine->id, &blocks, &count) == 0 && count == 0)
                        return machine;
        }
        return NULL;
}

/* If the engine has given that number meanwhile, the client's next request gets another. */
static void on_block_given(void *userdata, const StoreReply *reply) {
        FleetWrite *write = userdata;

        fleet_write_note(write, reply);
        if (reply->r < 0 && reply->code != STORE_KEY_EXISTS)
                fleet_write_end(write, reply);
        else
                fleet_write_finish(write);
}

/* The engine gives blocks only when a unit needs the network. With one, a machine has its tunnel before that. */
static void give_block(FleetApi *api, HttpRequest *request) {
        const RegistryNetwork *network = registry_network(api->registry);
        const RegistryMachine *machine = find_machine_without_block(api->registry);
        uint32_t number = 0;
        FleetWrite *write;

        if (network->unreadable) {
                fleet_fail(request, 400, network->unreadable);
                return;
        }
        while (registry_grant(api->registry, GRANT_BLOCK, number))
                number++;
        if (!machine || number >= address_plan_blocks(&network->plan)) {
                fleet_respond_empty(request, 204);
                return;
        }
        write = fleet_write_new(api, request, "network", 201);
        if (write)
                fleet_write_check_sent(write, registry_create_grant(api->registry, GRANT_BLOCK, number, machine->id,
                                                                    on_block_given, write));
}

void fleet_network_handle(FleetApi *api, HttpRequest *request, const char *path) {
        json_auto_t *answer = NULL;

        if (!*path && http_request_method(request) == HTTP_METHOD_PUT) {
                change_network(api, request);
        } else if (str_equals(path, "blocks") && http_request_method(request) == HTTP_METHOD_POST) {
                give_block(api, request);
        } else if (is_plain_get(request, path)) {
                answer = describe_network(api);
                respond(request, answer);
        }
}

void fleet_ranges_handle(FleetApi *api, HttpRequest *request, _unused_ const char *path) {
        _cleanup_string_list_ StringList ranges = {0};
        json_auto_t *answer = NULL;

        if (fleet_relay_if_named(api, request, "the list of routes is"))
                return;
        if (routes_list_ranges(CLUSTER_LINKS, &ranges) < 0) {
                fleet_fail(request, 500, "cannot read this machine's routes");
                return;
        }
        answer = json_pack("{s:o}", "ranges", json_from_list(&ranges));
        respond(request, answer);
}

/* ---- tunnel ---- */

typedef struct TunnelInquiry {
        FleetApi *api;
        HttpCall *call;
        size_t peers; /* that the engine had when it was asked */
} TunnelInquiry;

static void on_gone(HttpRequest *request) {
        _cleanup_free_ TunnelInquiry *inquiry = http_request_data(request);

        http_call_cancel(inquiry->call);
}

/* This machine's containers go by its own checks, which can fail where those of the holder's machine pass. */
static int add_roles(const FleetApi *api, json_t *answer) {
        json_auto_t *roles = NULL;

        if (!api->networking)
                return 0;
        roles = networking_report_roles(api->networking);
        if (!roles)
                return -ENOMEM;
        return json_object_size(roles) > 0 && json_object_set(answer, "roles", roles) < 0 ? -ENOMEM : 0;
}

static void on_engine_answer(HttpCall *call, int r, const Error *failure) {
        HttpRequest *request = http_call_userdata(call);
        _cleanup_free_ TunnelInquiry *inquiry = http_request_data(request);
        Error error = ERROR_NONE;
        json_auto_t *answer = local_network_answer(call, r, failure, &error);

        http_request_set_gone(request, NULL, false);
        if (!answer)
                fleet_fail(request, 502, error.text);
        else if (add_roles(inquiry->api, answer) < 0 ||
                 json_object_set_new(answer, "peers", json_integer((json_int_t)inquiry->peers)) < 0)
                fleet_fail(request, 500, "out of memory");
        else
                respond(request, answer);
}

void fleet_tunnel_state_handle(FleetApi *api, HttpRequest *request, const char *path) {
        static const HttpCallOps ops = {.done = on_engine_answer};
        _cleanup_free_ TunnelInquiry *inquiry = NULL;

        if (!is_plain_get(request, path) || fleet_relay_if_named(api, request, "the tunnel's state is"))
                return;
        inquiry = malloc(sizeof(*inquiry));
        if (!inquiry || local_network_call(api->http, (Slice){0}, &ops, request, &inquiry->call) < 0) {
                fleet_fail(request, 500, "out of memory");
                return;
        }
        inquiry->api = api;
        inquiry->peers = api->networking ? networking_count_peers(api->networking) : 0;
        http_request_set_data(request, take_ptr(inquiry));
        http_request_set_gone(request, on_gone, false);
}
