/* Who reaches whom, what listens where, and requests to the real port of a voter. */
#include "cluster/rules/admit.h"
#include "world.h"

#define CONNECT_PATIENCE SECONDS(3)
#define ANSWER_PATIENCE SECONDS(20)
#define LOOK_PAUSE (50 * USEC_PER_MSEC)

enum { HTTP_OK = 200 };

/* A request that is under way. It outlives a caller that gives up. */
typedef struct Call {
        const char *path, *body, *answer;
        unsigned status;
        bool has_ended, is_abandoned;
} Call;

Host *network_find(const Host *from, const char *address) {
        hosts_foreach (host)
                if (host->has_power && str_equals(host->address, address) &&
                    (host == from || (host->side == from->side && !host->is_hidden)))
                        return host;
        return NULL;
}

/* `address` NULL: at any address. */
bool network_accepts(const Host *host, const char *address, uint16_t port) {
        const char *listens = NULL;

        if (port == PEER_PORT || port == CLIENT_PORT)
                listens = !host->store.runs   ? NULL
                          : port == PEER_PORT ? host->store.peer_address
                                              : host->store.client_address;
        else if (port == JOIN_PORT || port == FLEET_PORT || port == IMAGES_PORT)
                listens = host->units[port == JOIN_PORT    ? UNIT_JOIN
                                      : port == FLEET_PORT ? UNIT_FLEET
                                                           : UNIT_ENGINE]
                                  .listens;
        return listens && (!address || !*listens || str_equals(listens, address));
}

bool tls_connects(const Credentials *client, const Credentials *server) {
        return credentials_trust(client, server->shown.issuer) && credentials_trust(server, client->shown.issuer);
}

/* ---- the port ---- */

static void answer_run(Process *process) {
        Host *host = process->host;
        Call *call = process->argument;
        PortAnswer answer = {0};

        while (host->answering && !process->is_dead)
                system_sleep(process, LOOK_PAUSE);
        if (process->is_dead || !host->units[UNIT_JOIN].listens) {
                call->has_ended = true;
                return;
        }
        host->answering = process;
        port_answer(process, &host->port, call->path, slice_from(call->body), &answer);
        assert(!answer.body || !strstr(answer.body, ADMIT_NAME_TAKEN) == !strstr(answer.body, ADMIT_CAUSE_NAME_TAKEN));
        if (!process->is_dead && call->is_abandoned)
                port_take_back(process, &host->port);
        if (!process->is_dead) {
                call->status = answer.status;
                call->answer = text("%s", answer.body);
        }
        free(answer.body);
        if (process->is_dead)
                port_deinit(&host->port);
        host->answering = NULL;
        call->has_ended = true;
}

static int connect_port(Process *process, const PortCall *call, Host **ret, Error *error) {
        Host *server;

        system_sleep(process, (1 + draw(10)) * USEC_PER_MSEC);
        if (call_fails(process, error))
                return -EIO;
        server = network_find(process->host, call->host);
        if (!server) {
                system_sleep(process, CONNECT_PATIENCE);
                return error_set(error, -ETIMEDOUT, "no connection in time");
        }
        if (call->port != JOIN_PORT || !network_accepts(server, call->host, JOIN_PORT))
                return error_set(error, -ECONNREFUSED, "Connection refused");
        if (call->authority) {
                const Credentials client = credentials_parse(call->authority, NULL, NULL);
                const Certificate *shown = &server->port_credentials.shown;

                if (!credentials_trust(&client, shown->issuer) || shown->identity.role != MACHINE_VOTER)
                        return error_set(error, -EPROTO, "its certificate is not trusted");
        }
        *ret = server;
        return 0;
}

static int post(Process *process, Host *server, const PortCall *spec, PortAnswer *ret, Error *error) {
        const Usec end = world.now + ANSWER_PATIENCE;
        Call *call = world_alloc(sizeof(*call));

        *call = (Call){.path = text("%s", spec->path), .body = text("%s", spec->body)};
        process_start(server, "port", answer_run, call)->order = process->order;
        while (!call->has_ended && world.now < end && !process->is_dead)
                system_sleep(process, LOOK_PAUSE);
        call->is_abandoned = true;
        if (call_fails(process, error))
                return -EIO;
        if (!call->answer)
                return error_set(error, call->has_ended ? -ECONNRESET : -ETIMEDOUT, "no answer");
        if (answer_is_lost(process, error))
                return -ETIMEDOUT;
        *ret = (PortAnswer){.status = call->status, .body = strdup(call->answer)};
        return 0;
}

int system_call(System *system, const PortCall *call, PortAnswer *ret, Error *error) {
        Host *server = NULL;
        int r = call->body && change_fails(system, error) ? -EIO : connect_port(system, call, &server, error);

        if (r < 0)
                return r;
        assert(server);
        if (call->body)
                return post(system, server, call, ret, error);
        assert(str_equals(call->path, JOIN_AUTHORITY_PATH));
        *ret = (PortAnswer){.status = HTTP_OK, .body = strdup(server->port.trusted)};
        return 0;
}

/* ---- knocking ---- */

void system_knock(System *system, const char *from, Knock *knocks, size_t count) {
        const bool can_knock = !call_fails(system, NULL) && (!from || system_has_address(system, from));
        Usec time = USEC_PER_MSEC;

        for (Knock *knock = knocks; knock < knocks + count; knock++) {
                const Host *host = can_knock ? network_find(system->host, knock->address) : NULL;
                Process *listener = host ? process_find_listener(host, knock->address, knock->port) : NULL;

                knock->is_open = listener || (host && network_accepts(host, knock->address, knock->port));
                if (listener && !string_list_contains(&listener->knocks, system->host->address))
                        (void)string_list_add(&listener->knocks, system->host->address);
                if (!host)
                        time = CONNECT_PATIENCE;
        }
        system_sleep(system, time);
}

int system_listen(System *system, const char *address, uint16_t port) {
        if (call_fails(system, NULL))
                return -EIO;
        if (address && !system_has_address(system, address))
                return -EADDRNOTAVAIL;
        if (network_accepts(system->host, address, port) || process_find_listener(system->host, address, port))
                return -EADDRINUSE;
        if (system->listener_count == LISTENERS_MAX)
                return -EMFILE;
        system->listeners[system->listener_count].address = address ? text("%s", address) : NULL;
        system->listeners[system->listener_count++].port = port;
        return 0;
}

int system_hear_knocks(System *system, StringList *addresses) {
        for (size_t i = 0; i < system->knocks.length; i++)
                if (!string_list_contains(addresses, system->knocks.items[i]))
                        (void)string_list_add(addresses, system->knocks.items[i]);
        string_list_deinit(&system->knocks);
        return 0;
}

void system_stop_listening(System *system) {
        system->listener_count = 0;
        string_list_deinit(&system->knocks);
}

bool system_runs_with_key(System *system, const char *address, const char *key_digest) {
        const Host *host = call_fails(system, NULL) ? NULL : network_find(system->host, address);
        const bool runs = host && network_accepts(host, address, FLEET_PORT) && host->fleet_has_tls &&
                          host->credentials.shown.key == strtoul(key_digest, NULL, 10);

        system_sleep(system, host ? USEC_PER_MSEC : CONNECT_PATIENCE);
        return runs;
}
