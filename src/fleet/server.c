#include "fleet/server.h"

#include <errno.h>

#include "base/files-paths.h"
#include "base/log.h"
#include "store/client/worker-check.h"
#include "fleet/entrance/rules/settings.h"
#include "fleet/api/handlers.h"
#include "fleet/agent/agent.h"
#include "fleet/agent/local/health-probe.h"
#include "fleet/agent/local/local-fence.h"
#include "fleet/agent/local/local-machine.h"
#include "fleet/agent/local/local-network.h"
#include "fleet/agent/local/local-probes.h"
#include "fleet/secrets/service/service.h"
#include "fleet/disk/volume-disk.h"
#include "fleet/api/api.h"
#include "fleet/api/body-limits.h"
#include "fleet/api/tunnel.h"
#include "fleet/registry/cluster.h"
#include "fleet/copy/service/copying.h"
#include "fleet/dump.h"
#include "fleet/engine.h"
#include "fleet/entrance/entrance.h"
#include "fleet/guarded-prefix.h"
#include "fleet/keys/ports.h"
#include "fleet/listeners.h"
#include "fleet/pair/local/local-pairs.h"
#include "fleet/pair/service/pairing.h"
#include "fleet/presence.h"
#include "fleet/registry/illness.h"
#include "fleet/registry/names.h"
#include "fleet/registry/recorder.h"
#include "fleet/store-lead.h"
#include "fleet/voters.h"
#include "store/client/http-storeclient.h"

enum {
        LEAVE_MSEC = 60000,   /* longest wait for units to end, as fleet's */
        TELL_MSEC = 5000,     /* longest wait for the store when they have ended: what it keeps of this machine runs out by itself */
        YIELD_MSEC = 1000,    /* longest wait for requests under way */
        YIELD_STEP_MSEC = 20,
        LISTEN_MSEC = 1000,   /* between two tries at a port that is taken */
};

struct FleetServer {
        uv_loop_t *loop;
        const FleetSettings *settings;
        StoreClient *client;
        Registry *registry;
        Cluster cluster;
        Engine *engine;
        Agent *agent;
        Presence *presence;
        Copying *copying;
        LocalCopier *copier;  /* of that and the API */
        Pairing *pairing;
        LocalPairs pairs;     /* of that */
        HealthProber *prober; /* of the agent */
        LocalVolumes volumes; /* of the agent */
        LocalMachine host;    /* of the agent */
        LocalFence fence;     /* of the agent */
        LocalProbes probes;   /* of the agent */
        StoreLead store_lead;
        Voters voters;
        LocalNetwork network; /* of the next */
        Networking *networking; /* of the agent and the API */
        SecretService *sealing;     /* of the agent and the API */
        char *files_dir, *prefix; /* for that */
        Entrance *entrance;
        KeyPorts key_ports;
        Supervisor *supervisor;
        HttpServer *http;
        HttpClient *others;   /* asks other machines' daemons */
        TlsContext *store_tls; /* to the store */
        TlsContext *api_tls;   /* of the API, here and on other machines */
        FleetApi api;
        WorkerCheck workers;  /* before the API */
        uv_timer_t retry;     /* the registry's */
        void (*retry_expired)(void *registry);
        void *retry_data;
        uv_timer_t timer;     /* engine and presence */
        uv_timer_t listen;    /* runs while the port of the logs is taken */
        uv_timer_t leave;     /* also: yields */
        void (*yielded)(void *userdata);
        void *yielded_data;
        unsigned yield_steps;
        uv_check_t check;
        bool partitioned;     /* see presence_is_partitioned() */
        bool awake;           /* something has changed in this turn */
        bool handles_open, stopping, closing;
        bool awaits_pairs;    /* stopping: all units have ended, and mirrors are still being taken down */
        bool telling;         /* stopping: all units have ended, the store is told */
        bool unregistered;    /* stopping: only the last events are still to be written */
};

static void server_run(FleetServer *server);
static void server_close(FleetServer *server);
static void server_note_leave(FleetServer *server);
static void on_left(void *userdata);

/* ---- the registry ---- */

static void on_retry_timer(uv_timer_t *timer) {
        FleetServer *server = timer->data;

        server->retry_expired(server->retry_data);
}

static void retry_start(void *userdata, Usec after, void (*expired)(void *registry), void *registry) {
        FleetServer *server = userdata;

        server->retry_expired = expired;
        server->retry_data = registry;
        (void)uv_timer_start(&server->retry, on_retry_timer, after / USEC_PER_MSEC, 0);
}

static void retry_stop(void *userdata) {
        FleetServer *server = userdata;

        if (server->handles_open && !uv_is_closing((uv_handle_t *)&server->retry))
                (void)uv_timer_stop(&server->retry);
}

static const RegistryTimer retry_timer = {retry_start, retry_stop};

static void on_changed(void *userdata, RegistryChange change, const char *subject) {
        FleetServer *server = userdata;

        if (change == REGISTRY_LOADED)
                guarded_prefix_tell(server->client, server->settings->etcd_key_prefix);
        if (cluster_update(&server->cluster, change, subject) < 0) /* it is done anew by cluster_picture() */
                agent_touch_all(server->agent);
        agent_registry_changed(server->agent, change, subject);
        voters_registry_changed(&server->voters, change);
        copying_registry_changed(server->copying, change);
        pairing_registry_changed(server->pairing, change);
        secret_service_registry_changed(server->sealing, server->client, change, subject);
        if (change == REGISTRY_STATE)
                engine_state_changed(server->engine, subject);
        else
                engine_touch(server->engine);
        fleet_api_changed(&server->api, subject);
        server->awake = true;
}

static void on_reachable(void *userdata, int r, const Error *error) {
        (void)userdata;
        if (r < 0)
                log_warning("cannot reach the store; units keep running: %s", error->text);
        else
                log_info("a member of the store responds again");
}

static const RegistryEvents registry_events = {.changed = on_changed, .reachable = on_reachable};

/* ---- notes and wakes ---- */

static void on_note(void *userdata, const char *text) {
        const FleetServer *server = userdata;
        _cleanup_machine_names_ MachineNames names = {0};
        _cleanup_free_ char *named = NULL;

        if (server->registry && registry_add_names(server->registry, &names) >= 0)
                named = machine_names_apply(&names, text);
        log_info("%s", named ?: text);
}

static void on_wake(void *userdata) {
        ((FleetServer *)userdata)->awake = true;
}

static void on_roles_changed(void *userdata) {
        FleetServer *server = userdata;

        engine_touch(server->engine);
        if (key_ports_are_open(&server->key_ports) && !server->closing)
                key_members_list(&server->key_ports.forwarder.members);
        server->awake = true;
}

static const EngineEvents engine_events = {.note = on_note, .wake = on_wake};
static bool rests(void *userdata, const RegistryUnit *unit) {
        FleetServer *server = userdata;
        const Picture *picture = server->partitioned ? cluster_picture(&server->cluster) : NULL;
        const PictureUnit *known = picture ? picture_unit(picture, unit->name) : NULL;

        return known && known->requirements->stop_on_partition;
}

static bool is_cut_off(void *userdata) {
        return ((FleetServer *)userdata)->partitioned;
}

static const char *lingers(void *userdata, const char *unit) {
        FleetServer *server = userdata;

        return cluster_lingering_member(&server->cluster, server->settings->machine.id, unit);
}

static bool is_misplaced(void *userdata, const char *unit) {
        FleetServer *server = userdata;

        return cluster_is_misplaced(&server->cluster, server->settings->machine.id, unit);
}

static uint16_t find_entrance_port(void *userdata, const UnitPort *wanted) {
        const FleetServer *server = userdata;

        return server->entrance ? entrance_find_port(server->entrance, wanted) : 0;
}

static void on_ports_changed(void *userdata) {
        FleetServer *server = userdata;

        agent_touch_all(server->agent);
        on_wake(server);
}

static const AgentEvents agent_events = {
        .note = on_note, .wake = on_wake, .rests = rests, .is_cut_off = is_cut_off, .lingers = lingers, .is_misplaced = is_misplaced,
        .find_entrance_port = find_entrance_port};
static const PresenceEvents presence_events = {.note = on_note, .wake = on_wake};

static void on_routes_changed(void *userdata) {
        FleetServer *server = userdata;

        fleet_api_changed(&server->api, "");
        entrance_routes_changed(server->entrance);
}

static const NetworkingEvents networking_events = {.note = on_note, .wake = on_wake, .routes_changed = on_routes_changed};

static void on_pause(void *userdata, const char *unit, bool paused) {
        FleetServer *server = userdata;

        agent_suspend_health(server->agent, unit, paused, clock_monotonic());
        server->awake = true;
}

static void on_copies_changed(void *userdata) {
        copying_touch(((FleetServer *)userdata)->copying);
}

static bool is_in_use(void *userdata, const char *volume) {
        return agent_uses_volume(((FleetServer *)userdata)->agent, volume);
}

static void on_unreadable(void *userdata, const char *volume) {
        agent_note_unreadable(((FleetServer *)userdata)->agent, volume);
        on_wake(userdata);
}

static const CopyingEvents copying_events = {
        .note = on_note, .wake = on_wake, .pauses = on_pause, .is_in_use = is_in_use, .unreadable = on_unreadable};

static void on_volumes_changed(void *userdata) {
        agent_touch_volumes(((FleetServer *)userdata)->agent);
}

static bool has_unit_on(void *userdata, const char *volume) {
        return agent_has_unit_on_volume(((FleetServer *)userdata)->agent, volume);
}

static const PairingEvents pairing_events = {.note = on_note, .wake = on_wake, .has_unit_on = has_unit_on, .volumes_changed = on_volumes_changed};

static bool locks_out(void *userdata, const char *application) {
        return agent_locks_out(((FleetServer *)userdata)->agent, application, clock_monotonic());
}

static bool note_store_disk(void *userdata, bool is_ill) {
        KeyPorts *ports = &((FleetServer *)userdata)->key_ports;

        return key_ports_are_open(ports) && key_members_note_disk(&ports->forwarder.members, is_ill);
}

static bool gives_address_up(void *userdata) {
        const FleetServer *server = userdata;

        return registry_gives_up(server->registry, registry_machine(server->registry, server->settings->machine.id), DUTY_ADDRESS);
}

static bool runs_global(void *userdata, const char *unit, bool is_here) {
        FleetServer *server = userdata;

        return cluster_runs_global(&server->cluster, server->settings->machine.id, unit, is_here);
}

static const json_t *current_routes(void *userdata) {
        return networking_routes(((FleetServer *)userdata)->networking);
}

static json_t *list_questions(void *userdata) {
        return networking_list_questions(((FleetServer *)userdata)->networking);
}

static void on_finished(void *userdata, const char *question) {
        networking_note_finished(((FleetServer *)userdata)->networking, question);
}

static bool runs_entrance(void *userdata, bool is_here) {
        return runs_global(userdata, ENTRANCE_UNIT, is_here);
}

static bool has_majority(void *userdata) {
        const FleetServer *server = userdata;

        return presence_is_registered(server->presence) && !presence_is_troubled(server->presence, clock_monotonic());
}

static bool is_port_reserved(void *userdata, uint16_t port) {
        FleetServer *server = userdata;

        return cluster_reserves_port(&server->cluster, server->settings->machine.id, port);
}

static WallUsec read_wall(void *userdata) {
        (void)userdata;
        return clock_wall();
}

static Usec read_clock(void *userdata) {
        (void)userdata;
        return clock_monotonic();
}

static void on_event_readable(void *userdata) {
        FleetServer *server = userdata;

        if (server->api.events_asked)
                fleet_api_changed(&server->api, "");
}

/* ---- the API ---- */

static Picture *api_picture(void *userdata) {
        return cluster_picture(&((FleetServer *)userdata)->cluster);
}

static bool api_registered(void *userdata) {
        return presence_is_registered(((FleetServer *)userdata)->presence);
}

static bool api_troubled(void *userdata) {
        return presence_is_troubled(((FleetServer *)userdata)->presence, clock_monotonic());
}

static void api_metrics(void *userdata, Buffer *text) {
        engine_write_metrics(((FleetServer *)userdata)->engine, clock_monotonic(), clock_wall(), text);
}

static const char *api_volumes_folder(void *userdata) {
        return local_volumes_folder(&((FleetServer *)userdata)->volumes);
}

static char *api_volume_files(void *userdata, const char *name) {
        return local_volumes_files(&((FleetServer *)userdata)->volumes, name);
}

static void on_refused(void *userdata, const char *peer, const char *why, size_t more) {
        (void)userdata;
        log_warning("refused a client at %s (%zu others before it): %s", peer, more, why);
}

static void on_request(void *userdata, HttpRequest *request) {
        worker_check_handle(&((FleetServer *)userdata)->workers, request);
}

static const HttpServerOps http_ops = {.handle = on_request, .body_limit = fleet_body_limit, .refused = on_refused};

/* ---- the loop ---- */

static void on_timer(uv_timer_t *timer) {
        FleetServer *server = timer->data;

        server->awake = true;
        server_run(server);
}

static bool server_runs_agent(const FleetServer *server) {
        return (presence_has_arrived(server->presence) && !secret_service_is_starting(server->sealing)) ||
               (server->stopping && !server->yielded);
}

static Usec server_next(const FleetServer *server) {
        Usec next = min_of(engine_next(server->engine), presence_next(server->presence));

        next = min_of(next, recorder_next(server->registry));
        next = min_of(next, voters_next(&server->voters));
        if (!server_runs_agent(server))
                return next;
        next = min_of(next, copying_next(server->copying));
        next = min_of(next, pairing_next(server->pairing));
        return min_of(next, agent_next(server->agent));
}

static void server_arm(FleetServer *server, Usec now) {
        Usec next = server_next(server);

        if (next == USEC_INFINITY)
                (void)uv_timer_stop(&server->timer);
        else
                (void)uv_timer_start(&server->timer, on_timer, next > now ? (next - now) / USEC_PER_MSEC + 1 : 1, 0);
}

static void server_note_partition(FleetServer *server, bool partitioned) {
        if (partitioned == server->partitioned)
                return;
        server->partitioned = partitioned;
        agent_touch_all(server->agent);
        if (partitioned)
                log_warning("the store has been unreachable for too long: stopping units with OnPartition=stop before "
                            "other machines start them");
        else
                log_info("the store is reachable again: the state of this machine's units is known");
}

/* All that has changed in this turn is looked at once. */
static void server_run(FleetServer *server) {
        Usec now = clock_monotonic();

        /* the timer is set anew at the end of each turn, also of the one that it has ended: what is due is done here */
        if (!server->closing && server_next(server) <= now)
                server->awake = true;
        while (server->awake && !server->closing) {
                server->awake = false;
                presence_run(server->presence, now);
                server_note_partition(server, presence_is_partitioned(server->presence, now));
                if (presence_is_troubled(server->presence, now))
                        engine_doubt(server->engine, now);
                voters_run(&server->voters, now);
                engine_note_regained(server->engine, presence_regained(server->presence, now));
                engine_run(server->engine, now);
                if (cluster_globals_have_changed(&server->cluster, server->settings->machine.id))
                        agent_touch_all(server->agent);
                if (server_runs_agent(server)) {
                        pairing_run(server->pairing, now, presence_regained(server->presence, now));
                        agent_run(server->agent, now);
                        copying_run(server->copying, now);
                        store_lead_run(&server->store_lead, now);
                        entrance_run(server->entrance, engine_leads(server->engine, now), now);
                }
                if (server->awaits_pairs && !server->closing)
                        on_left(server);
                if (server->closing)
                        return;
                recorder_run(server->registry, engine_leads(server->engine, now));
                server_note_leave(server);
                if (server->unregistered && recorder_flush(server->registry))
                        server_close(server);
        }
        if (!server->closing)
                server_arm(server, now);
}

static void on_check(uv_check_t *check) {
        server_run(check->data);
}

/* ---- beginning ---- */

static void on_listen_timer(uv_timer_t *timer) {
        FleetServer *server = timer->data;

        if (server->stopping || fleet_listeners_retry(server->http, server->settings))
                (void)uv_timer_stop(timer);
}

static void server_init_handles(FleetServer *server) {
        (void)uv_timer_init(server->loop, &server->retry);
        (void)uv_timer_init(server->loop, &server->timer);
        (void)uv_timer_init(server->loop, &server->listen);
        (void)uv_timer_init(server->loop, &server->leave);
        (void)uv_check_init(server->loop, &server->check);
        server->retry.data = server->timer.data = server->listen.data = server->leave.data = server->check.data = server;
        server->handles_open = true;
}

static int server_open_tls(FleetServer *server, Error *error) {
        const FleetSettings *settings = server->settings;
        const TlsSettings api = {
                .cert_file = settings->api_tls.cert_file,
                .key_file = settings->api_tls.key_file,
                .ca_file = settings->api_tls.ca_file,
                .ca_option = "--ca-file",
                .need_client_cert = true,
                .note = tls_log_note,
        };
        int r = tls_flags_client_context(&settings->store_tls, &fleet_store_tls_names, settings->servers, settings->server_count,
                                         &server->store_tls, error);

        if (r >= 0 && flag_is_given(settings->api_tls.cert_file))
                r = tls_context_new(&api, &server->api_tls, error);
        return r;
}

static int server_open_store(FleetServer *server) {
        const FleetSettings *settings = server->settings;
        int r = http_storeclient_new(server->loop, settings->servers, settings->server_count, &server->client);

        if (r >= 0)
                http_storeclient_set_tls(server->client, server->store_tls);
        if (r >= 0 && settings->etcd_username && *settings->etcd_username)
                r = http_storeclient_set_user(server->client, settings->etcd_username, settings->etcd_password);
        return r;
}

/* Daemons beside one another have their own sockets and run directories, and so do not meet in /run. */
static int server_open_sealing(FleetServer *server) {
        const FleetSettings *settings = server->settings;
        const char *prefix = settings->etcd_key_prefix + (settings->etcd_key_prefix[0] == '/');
        const bool is_usual = str_equals(settings->listen, "unix:///run/faering/fleet.sock") ||
                              str_equals(settings->run_dir, "/run/faering/fleet");

        server->files_dir = is_usual ? strdup(FILES_DIRECTORY) : str_printf("%s/files", settings->run_dir);
        server->prefix = str_printf("/%s%s", prefix, !*prefix || str_ends_with(prefix, "/") ? "" : "/");
        if (!server->files_dir || !server->prefix)
                return -ENOMEM;
        server->sealing = secret_service_new(server->loop, server->registry, &(SecretServiceConfig){
                .machine = settings->machine.id,
                .state_dir = settings->state_dir,
                .files_dir = server->files_dir,
                .prefix = server->prefix,
                .servers = settings->servers,
                .server_count = settings->server_count,
                .user = settings->etcd_username,
                .password = settings->etcd_password,
                .store_tls = &settings->store_tls,
                .store_tls_names = &fleet_store_tls_names,
                .api_tls = &settings->api_tls,
                .is_worker = server->api_tls && tls_context_is_of_worker(server->api_tls),
                .wake = on_wake,
                .userdata = server,
        });
        agent_enable_files(server->agent, server->sealing);
        return server->sealing ? 0 : -ENOMEM;
}

static int server_open_copying(FleetServer *server) {
        const FleetSettings *settings = server->settings;

        server->copier = local_copier_new(server->loop, &(LocalCopierConfig){
                .machine = settings->machine.id,
                .hostname = settings->machine.hostname,
                .state_dir = settings->state_dir,
                .run_dir = settings->run_dir,
                .volumes_dir = settings->volumes_dir,
                .tls = &settings->api_tls,
                .changed = on_copies_changed,
                .userdata = server,
        });
        if (server->copier)
                server->copying = copying_new(settings->machine.id, settings->machine.instance, &server->cluster,
                                              local_copier_seam(server->copier), &copying_events, server);
        return server->copying ? 0 : -ENOMEM;
}

/* After the sealing, which finds the prefix. */
static int server_open_pairing(FleetServer *server) {
        const FleetSettings *settings = server->settings;
        const TlsFlags *tls = &settings->store_tls;

        server->pairs = (LocalPairs){
                .loop = server->loop,
                .machine = settings->machine.id,
                .volumes = &server->volumes,
                .store = {settings->etcd_servers, server->prefix, settings->etcd_username ?: "", settings->etcd_password ?: "",
                          tls->cert_file ?: "", tls->key_file ?: "", tls->ca_file ?: ""},
        };
        local_pairs_init(&server->pairs);
        server->pairing = pairing_new(&(PairingConfig){settings->machine.id, settings->timing.partition.drift, &server->cluster,
                                                       &server->pairs.base, &server->volumes.base, &pairing_events, server});
        if (!server->pairing)
                return -ENOMEM;
        agent_enable_volumes(server->agent, pairing_disk(server->pairing), settings->machine.instance);
        return 0;
}

static void server_open_key_ports(FleetServer *server) {
        Error error = ERROR_NONE;

        server->key_ports.forwarder.locks_out = locks_out;
        server->key_ports.forwarder.userdata = server;
        if (str_equals(server->files_dir, FILES_DIRECTORY) &&
            key_ports_open(&server->key_ports, server->loop, server->client, server->settings->servers,
                           server->store_tls ?: server->api_tls, &error) < 0)
                log_warning("applications on this machine cannot reach the store: %s", error.text);
}

int fleet_server_new(uv_loop_t *loop, const FleetSettings *settings, FleetServer **ret_server, Error *error) {
        FleetServer *server = calloc(1, sizeof(*server));
        const EngineConfig engine = {
                .machine = settings->machine.id,
                .lease_ttl = settings->timing.lease_ttl,
                .text_age = settings->timing.text_age,
                .grace = settings->timing.grace,
                .has_pulse = machine_record_has_pulse(&settings->machine),
                .drift = settings->timing.partition.drift,
                .disabled = settings->disable_engine,
        };
        int r;

        if (!server)
                return -ENOMEM;
        server->loop = loop;
        server->settings = settings;
        server_init_handles(server);
        local_fence_init(&server->fence);
        *ret_server = server;
        r = server_open_tls(server, error);
        if (r < 0)
                return r;
        r = server_open_store(server);
        if (r >= 0)
                r = registry_new(server->client, settings->etcd_key_prefix, &retry_timer, server, &registry_events, server,
                                 &server->registry);
        if (r >= 0) {
                registry_set_life(server->registry, settings->life);
                cluster_init(&server->cluster, server->registry);
                r = engine_new(&engine, server->registry, &server->cluster, &engine_events, server, &server->engine);
        }
        if (r >= 0)
                r = agent_new(settings->machine.id, server->registry, &agent_events, runs_global, server, &server->agent);
        if (r >= 0) {
                local_volumes_init(&server->volumes, settings->state_dir, settings->volumes_dir);
                server->volumes.must_not_hang = true;
                server->prober = health_prober_new(loop);
                r = server->prober ? agent_enable_health(server->agent, &health_prober_ops, server->prober) : -ENOMEM;
        }
        if (r >= 0)
                r = server_open_sealing(server);
        if (r >= 0)
                r = server_open_pairing(server);
        if (r >= 0)
                r = presence_new(&settings->machine, &settings->timing.partition, server->registry, &presence_events, server,
                                 &server->presence);
        return r < 0 ? error_set_errno(error, r, "cannot start") : 0;
}

void *fleet_server_agent(FleetServer *server) {
        return server->agent;
}

int fleet_server_start(FleetServer *server, Supervisor *supervisor, Error *error) {
        int r;

        server->supervisor = supervisor;
        server->others = http_client_new(server->loop, &(HttpClientConfig){.tls = server->api_tls});
        if (!server->others || server_open_copying(server) < 0) /* it starts processes, so the supervisor's reaper comes first */
                return error_set(error, -ENOMEM, "out of memory");
        local_machine_init(&server->host, server->loop, &server->volumes, server->others);
        agent_enable_healing(server->agent, &server->host.base);
        if (str_equals(server->files_dir, FILES_DIRECTORY)) /* applications run only under that daemon */
                agent_enable_containers(server->agent);
        local_network_init(&server->network, server->settings->state_dir, server->others);
        server->networking = networking_new(&server->settings->machine, server->registry, &server->network.base,
                                            server->settings->timing.grace, &networking_events, server);
        if (!server->networking)
                return error_set(error, -ENOMEM, "out of memory");
        agent_enable_network(server->agent, server->networking);
        agent_enable_fence(server->agent, &server->fence.base, presence_registration(server->presence), &server->cluster);
        local_probes_init(&server->probes, server->loop, &server->volumes, server->others, note_store_disk, server);
        if (str_equals(server->files_dir, FILES_DIRECTORY)) /* daemons beside it share its machine */
                agent_enable_illness(server->agent, &server->probes.base, presence_registration(server->presence), &server->cluster,
                                     str_equals(server->settings->illness, "report"));
        server->store_lead = (StoreLead){.registry = server->registry, .client = server->client, .http = server->others,
                                         .own = server->settings->servers, .machine = server->settings->machine.id};
        server->voters = (Voters){.registry = server->registry, .client = server->client, .changed = on_roles_changed, .userdata = server};
        server->entrance = entrance_new(&(EntranceConfig){server->loop, server->client, server->registry, server->sealing,
                                                          supervisor, current_routes, runs_entrance, is_port_reserved, on_wake,
                                                          on_ports_changed, has_majority, gives_address_up, list_questions, on_finished, server});
        if (!server->entrance)
                return error_set(error, -ENOMEM, "out of memory");
        server->api = (FleetApi){
                .entrance = server->entrance,
                .networking = server->networking,
                .agent = server->agent,
                .registry = server->registry,
                .machine = server->settings->machine.id,
                .state_dir = server->settings->state_dir,
                .supervisor = supervisor,
                .store = server->client,
                .sealing = server->sealing,
                .copier = server->copier,
                .engine_hangs = &server->probes.engine_hangs,
                .http = server->others,
                .picture = api_picture,
                .registered = api_registered,
                .troubled = api_troubled,
                .metrics = api_metrics,
                .volume_files = api_volume_files,
                .volumes_folder = api_volumes_folder,
                .userdata = server,
                .changes = 1,
        };
        list_init(&server->api.waiters);
        list_init(&server->api.tunnels);
        list_init(&server->api.waiting_looks);
        server->workers = (WorkerCheck){.client = server->client, .pass = fleet_api_handle, .refuse = fleet_fail, .userdata = &server->api};
        server->http = http_server_new(server->loop, &http_ops, server, NULL);
        if (!server->http)
                return error_set(error, -ENOMEM, "out of memory");
        http_server_set_tls(server->http, server->api_tls);
        if (server->api_tls) /* machines know each other by TLS, also where logs are served without it */
                http_server_accept_both(server->http);
        r = fleet_listeners_open(server->http, server->settings, error);
        if (r < 0)
                return r;
        if (r == LISTENERS_PORT_TAKEN)
                (void)uv_timer_start(&server->listen, on_listen_timer, LISTEN_MSEC, LISTEN_MSEC);
        server_open_key_ports(server);
        (void)uv_check_start(&server->check, on_check);
        recorder_enable(server->registry, &(RecorderConfig){
                .machine = server->settings->machine.id,
                .is_worker = server->api_tls && tls_context_is_of_worker(server->api_tls),
                .wall = read_wall,
                .now = read_clock,
                .wake = on_wake,
                .readable = on_event_readable,
                .note = on_note,
                .userdata = server,
        });
        agent_start(server->agent, supervisor);
        registry_start(server->registry);
        return 0;
}

/* ---- ending ---- */

static void server_close_handle(uv_handle_t *handle) {
        if (!uv_is_closing(handle))
                uv_close(handle, NULL);
}

/* Until here the ends of the supervisor's work could still be told to the store. */
static void on_supervisor_closed(void *userdata) {
        FleetServer *server = userdata;

        server->supervisor = NULL;
        server->registry = registry_free(server->registry);
        server->client = http_storeclient_free(server->client);
}

static void server_close(FleetServer *server) {
        if (server->closing)
                return;
        server->closing = true;
        if (server->http)
                http_server_close(server->http, NULL, NULL);
        if (server->http)
                fleet_tunnels_close(&server->api);
        key_ports_close(&server->key_ports);
        copying_close(server->copying);
        local_copier_close(server->copier);
        local_pairs_close(&server->pairs);
        if (server->agent)
                agent_disable_health(server->agent);
        if (server->agent)
                agent_disable_healing(server->agent);
        entrance_close(server->entrance);
        secret_service_close(server->sealing);
        local_probes_close(&server->probes);
        health_prober_close(server->prober);
        server->prober = NULL;
        if (server->others) /* after the server: its requests end their calls themselves */
                http_client_close(server->others);
        if (server->supervisor)
                server->supervisor->ops->close(server->supervisor, on_supervisor_closed, server);
        server_close_handle((uv_handle_t *)&server->retry);
        server_close_handle((uv_handle_t *)&server->timer);
        server_close_handle((uv_handle_t *)&server->listen);
        server_close_handle((uv_handle_t *)&server->leave);
        server_close_handle((uv_handle_t *)&server->check);
}

static void on_unregistered(void *userdata, const StoreReply *reply) {
        FleetServer *server = userdata;

        server->unregistered = true;
        /* if the store did not hear of it, the registration runs out by itself */
        if (reply->r < 0 || server->closing || recorder_flush(server->registry))
                server_close(server);
}

/* Nothing runs here any more: the lease goes first, then the machine, and when the store has taken that, the program. */
static void on_left(void *userdata) {
        FleetServer *server = userdata;

        server->awaits_pairs = !pairing_has_left(server->pairing);
        if (server->awaits_pairs)
                return;
        engine_release(server->engine);
        if (presence_leave(server->presence, on_unregistered, server) < 0)
                server_close(server);
}

static void on_leave_timeout(uv_timer_t *timer) {
        FleetServer *server = timer->data;

        log_warning("%s", server->telling ? "the store does not respond; this machine's registration will expire by "
                                            "itself"
                                          : "some units did not stop in time; they keep running");
        server_close(server);
}

static void server_note_leave(FleetServer *server) {
        if (!server->stopping || server->yielded || server->telling || !agent_is_idle(server->agent) || !pairing_is_down(server->pairing))
                return;
        server->telling = true;
        (void)uv_timer_start(&server->leave, on_leave_timeout, TELL_MSEC, 0);
}

void fleet_server_stop(FleetServer *server) {
        if (server->stopping && !server->yielded)
                return;
        server->stopping = true;
        server->yielded = NULL;
        (void)uv_timer_start(&server->leave, on_leave_timeout, LEAVE_MSEC, 0);
        pairing_leave(server->pairing);
        agent_leave(server->agent, on_left);
        server->awake = true;
}

/* ---- the next life ---- */

static void on_yield_step(uv_timer_t *timer) {
        FleetServer *server = timer->data;

        if ((!recorder_flush(server->registry) || http_server_busy(server->http) > 0) &&
            ++server->yield_steps < YIELD_MSEC / YIELD_STEP_MSEC)
                return;
        (void)uv_timer_stop(timer);
        server->yielded(server->yielded_data);
}

void fleet_server_yield(FleetServer *server, void (*ready)(void *userdata), void *userdata) {
        if (server->stopping && !server->yielded)
                return;
        server->stopping = true;
        server->yielded = ready;
        server->yielded_data = userdata;
        engine_release(server->engine);
        copying_close(server->copying); /* the next life would not know its processes */
        local_copier_close(server->copier);
        local_pairs_close(&server->pairs);
        entrance_close(server->entrance);
        (void)uv_timer_start(&server->leave, on_yield_step, YIELD_STEP_MSEC, YIELD_STEP_MSEC);
}

int fleet_server_hand_over(FleetServer *server, Error *error) {
        return fleet_listeners_hand_over(server->http, server->settings, error);
}

int fleet_server_dump(const FleetServer *server, Buffer *text) {
        return fleet_dump(server->registry, server->settings->machine.id, presence_is_registered(server->presence), text);
}

FleetServer *fleet_server_free(FleetServer *server) {
        if (!server)
                return NULL;
        server_close(server);
        (void)uv_run(server->loop, UV_RUN_NOWAIT);
        if (!server->supervisor)
                on_supervisor_closed(server);
        (void)uv_run(server->loop, UV_RUN_DEFAULT);
        engine_free(server->engine);
        agent_free(server->agent);
        networking_free(server->networking);
        copying_free(server->copying);
        local_copier_free(server->copier);
        pairing_free(server->pairing);
        secret_service_free(server->sealing);
        entrance_free(server->entrance);
        free(server->files_dir);
        free(server->prefix);
        presence_free(server->presence);
        cluster_deinit(&server->cluster);
        (void)tls_context_free(server->store_tls);
        (void)tls_context_free(server->api_tls);
        local_fence_deinit(&server->fence);
        voters_deinit(&server->voters);
        free(server);
        return NULL;
}
