/* Follows the entrance's records, keeps this machine's HAProxy in step with them, and reports how that went. */
#include <errno.h>
#include <signal.h>

#include "base/files-paths.h"
#include "base/json.h"
#include "base/log.h"
#include "base/secret.h"
#include "fleet/entrance/internal.h"
#include "fleet/entrance/rules/host.h"
#include "fleet/entrance/rules/settings.h"
#include "os/file.h"

enum {
        PATIENT_FAILURES = 3,      /* before one is logged */
        READ_USEC_PER_NAME = 2000, /* between readings, so that many orders do not keep all machines reloading */
        REBIND_SECONDS = 2,        /* HAProxy makes its sockets again at each reload */
        COUNT_MSEC_STEP = 50,      /* by which the pause between two counts of open requests grows */
        COUNT_MSEC_MAX = 500,
        SSHD_SECONDS = 15,     /* between looks at sshd's settings */
        WALL_SECONDS_MAX = 60, /* the wall clock may jump, and the monotonic one stands while a machine sleeps */
};

bool entrance_may(Entrance *entrance, const Attempt *attempt) {
        if (attempt->not_before > entrance->now)
                entrance->next = min_of(entrance->next, attempt->not_before);
        return attempt->not_before <= entrance->now;
}

void entrance_note(Entrance *entrance, Attempt *attempt, const char *what, const char *failure) {
        attempt->failures = failure ? attempt->failures + 1 : 0;
        attempt->not_before = failure ? clock_monotonic() + secret_service_pause(attempt->failures) : 0;
        if (attempt->failures == PATIENT_FAILURES)
                log_warning("cannot %s: %s", what, failure);
        entrance->config.wake(entrance->config.userdata);
}

SecretJob *entrance_submit(Entrance *entrance, int (*run)(SecretStore *secrets, SecretJob *job),
                           void (*done)(SecretJob *job), json_t *json) {
        SecretJob *job = calloc(1, sizeof(*job));

        if (!job) {
                json_decref(json);
                return NULL;
        }
        job->run = run;
        job->done = done;
        job->userdata = entrance;
        job->json = json;
        secret_service_submit(entrance->config.sealing, job);
        return job;
}

const json_t *entrance_routes(const Entrance *entrance) {
        return entrance->config.routes(entrance->config.userdata);
}

int entrance_check(const Entrance *entrance, Error *error) {
        if (!str_equals(entrance->machine->files_dir, FILES_DIRECTORY))
                return error_set(error, -ENOTSUP, "it needs faering-fleet with its usual socket or run directory");
        return entrance->machine->is_worker ? 0 : secret_service_check_sharing(entrance->config.sealing, error);
}

/* ---- the records ---- */

static int fetch_records(SecretStore *secrets, SecretJob *job, json_t **ret) {
        _cleanup_secret_ Buffer text = BUFFER_INIT;
        int r;

        if (!job->config->is_worker)
                return secret_store_read_entrance(secrets, ret, &job->error);
        r = secret_service_fetch(secrets, job, SECRET_SERVICE_ENTRANCE, &text, &job->error);
        if (r < 0)
                return r;
        *ret = json_loadb(buffer_text(&text).data, buffer_length(&text), 0, NULL);
        return *ret ? 0 : error_set(&job->error, -EBADMSG, "a voter's answer about the entrance is not JSON");
}

int entrance_fetch_state(SecretStore *secrets, SecretJob *job, json_t **ret) {
        const int r = fetch_records(secrets, job, ret);

        return r < 0 ? r : entrance_settings_join(*ret);
}

static int run_read(SecretStore *secrets, SecretJob *job) {
        return entrance_fetch_state(secrets, job, &job->json);
}

static void on_read(SecretJob *job) {
        Entrance *entrance = job->userdata;

        entrance->reading = NULL;
        entrance->is_stale |= job->r < 0;
        entrance_note(entrance, &entrance->fetch, "read the entrance's certificates",
                      job->r < 0 ? job->error.text : NULL);
        if (job->r < 0)
                return;
        json_decref(entrance->state);
        entrance->state = take_ptr(job->json);
        entrance->needs_plan = true;
        entrance->load.not_before = 0;
        entrance->fetch.not_before =
                clock_monotonic() + json_object_size(json_object_get(entrance->state, "names")) * READ_USEC_PER_NAME;
}

static void on_watch_begun(void *userdata, uint64_t index) {
        Entrance *entrance = userdata;

        (void)index;
        entrance->is_stale = true;
        entrance_note(entrance, &entrance->watching, "", NULL);
}

static void on_watch_events(void *userdata, const StoreReply *events, size_t count) {
        (void)events;
        (void)count;
        on_watch_begun(userdata, 0);
}

static void on_watch_ended(void *userdata, const StoreReply *reply) {
        Entrance *entrance = userdata;

        entrance->watch = NULL;
        entrance_note(entrance, &entrance->watching, "follow the entrance's certificates", reply->error.text);
}

static void follow(Entrance *entrance) {
        static const StoreStreamEvents events = {on_watch_begun, on_watch_events, on_watch_ended};
        const StoreRequest request = {.verb = STORE_WATCH, .key = SECRET_STORE_ENTRANCE, .recursive = true};

        if (!entrance->watch && entrance_may(entrance, &entrance->watching))
                (void)storeclient_stream(entrance->config.store, &request, &events, entrance, &entrance->watch);
        if (!entrance->is_stale || entrance->reading || !entrance_may(entrance, &entrance->fetch))
                return;
        entrance->reading = entrance_submit(entrance, run_read, on_read, NULL);
        entrance->is_stale = !entrance->reading;
}

static void unfollow(Entrance *entrance) {
        entrance->watch = store_call_cancel(entrance->watch);
        if (entrance->reading)
                take_ptr(entrance->reading)->done = NULL;
        json_decref(take_ptr(entrance->state));
        entrance->is_stale = false;
}

static void make_plan(Entrance *entrance) {
        const int64_t wall = time(NULL);
        int64_t seconds;

        if (entrance->needs_plan || entrance->plan.next <= wall || wall < entrance->planned) {
                json_auto_t *routes = entrance_add_redirects(entrance_routes(entrance), entrance->state);

                entrance->planned = wall;
                entrance_plan_deinit(&entrance->plan);
                entrance->plan = (EntrancePlan){0};
                entrance->needs_plan = !routes || entrance_plan(entrance->state, routes, wall, &entrance->plan) < 0;
                entrance->needs_load = true;
        }
        seconds = min_of(entrance->plan.next - wall, (int64_t)WALL_SECONDS_MAX);
        entrance->next = min_of(entrance->next, entrance->now + (Usec)seconds * USEC_PER_SEC);
}

/* ---- reports ---- */

int entrance_read_reports(SecretStore *secrets, json_t **ret, Error *error) {
        _cleanup_free_ char *key = str_printf("%smachines", secrets->prefix);
        _cleanup_store_reply_ StoreReply reply = {0};
        const int r = secret_store_ask(secrets, &(StoreRequest){.verb = STORE_GET, .key = key, .recursive = true},
                                       &reply, error);

        if (r < 0)
                return r;
        *ret = json_object();
        for (size_t i = 0; i < reply.node->node_count; i++) {
                const StoreNode *machine = &reply.node->nodes[i];

                for (size_t k = 0; k < machine->node_count; k++)
                        if (str_equals(store_node_name(&machine->nodes[k]), "entrance"))
                                (void)json_object_set_new(*ret, store_node_name(machine),
                                                          json_loads(machine->nodes[k].value ?: "", 0, NULL));
        }
        return *ret ? 0 : -ENOMEM;
}

static void set_report(Entrance *entrance, const char *problem, const json_t *taken_ports) {
        json_auto_t *report =
                json_pack("{si,ss*,sO*,sO*,sO*,sO*}", "format", 1, "problem", problem, "takenPorts", taken_ports,
                          "ports", entrance->ports, "sshdPorts", entrance->sshd_ports, "errors", entrance->errors);

        if (!report || json_equal(report, entrance->report))
                return;
        json_decref(entrance->report);
        entrance->report = take_ptr(report);
        entrance->needs_report = true;
}

static void on_reported(void *userdata, const StoreReply *reply) {
        Entrance *entrance = userdata;
        const bool has_failed = reply->r < 0 && reply->code != STORE_KEY_NOT_FOUND;

        entrance->report_call = NULL;
        entrance->needs_report |= has_failed;
        entrance_note(entrance, &entrance->reporting, "report the entrance's state",
                      has_failed ? reply->error.text : NULL);
}

static void send_report(Entrance *entrance) {
        _cleanup_free_ char *key = NULL, *text = NULL;
        json_auto_t *report = NULL;

        if (entrance->holding != address_service_report(entrance->address_service)) {
                json_decref(entrance->holding);
                entrance->holding = json_incref(address_service_report(entrance->address_service));
                entrance->needs_report |= entrance->report != NULL;
        }
        if (!entrance->needs_report || entrance->report_call || !entrance_may(entrance, &entrance->reporting))
                return;
        report = json_copy(entrance->report);
        (void)json_object_update(report, entrance->holding);
        text = json_dumps(report, JSON_COMPACT);
        key = str_printf("%smachines/%s/entrance", entrance->machine->prefix, entrance->machine->machine);
        entrance->needs_report =
                !key || (entrance->report && !text) ||
                storeclient_send(
                        entrance->config.store,
                        &(StoreRequest){.verb = entrance->report ? STORE_SET : STORE_DELETE, .key = key, .value = text},
                        on_reported, entrance, &entrance->report_call) < 0;
}

/* ---- HAProxy ---- */

/* A TCP port that is taken or reserved is tried again, too. */
static void note_load(Entrance *entrance, const char *problem, const json_t *taken_ports) {
        const char *failure = !problem && taken_ports ? "a published TCP port is taken or reserved" : problem;

        entrance->needs_load |= failure != NULL;
        set_report(entrance, problem || !*entrance->steering_problem.text ? problem : entrance->steering_problem.text,
                   taken_ports);
        entrance_note(entrance, &entrance->load, "load the entrance's configuration", failure);
}

static void set_ports(Entrance *entrance, json_t *ports) {
        if (ports == entrance->ports || json_equal(ports, entrance->ports))
                return;
        json_decref(entrance->ports);
        entrance->ports = json_incref(ports);
        entrance->config.ports_changed(entrance->config.userdata);
}

uint16_t entrance_find_port(const Entrance *entrance, const UnitPort *wanted) {
        const json_t *item;
        size_t i;

        json_array_foreach (entrance->ports, i, item) {
                const uint16_t port = (uint16_t)json_integer_value(item);

                if (unit_ports_collide(wanted, &(UnitPort){.first = port, .last = port, .protocol = PORT_TCP}))
                        return port;
        }
        return 0;
}

static void on_loaded(void *userdata, const json_t *result) {
        Entrance *entrance = userdata;

        entrance->loading = NULL;
        if (json_object_get(result, "sshdPorts")) {
                json_decref(entrance->sshd_ports);
                entrance->sshd_ports = json_incref(json_object_get(result, "sshdPorts"));
        }
        if (entrance->pid > 0 && !json_object_get(result, "problem"))
                set_ports(entrance, json_object_get(result, "ports"));
        entrance->needs_steering = true; /* a new worker has the instances of when the load began */
        note_load(entrance, json_string_value(json_object_get(result, "problem")),
                  json_object_get(result, "takenPorts"));
}

/* The published TCP ports that belong to units of this machine, as an object by the routes' hosts. NULL without memory. */
static json_t *find_reserved_ports(const Entrance *entrance) {
        json_auto_t *reserved = json_object();
        const json_t *route;
        size_t i;

        json_array_foreach (entrance_routes(entrance), i, route) {
                const char *host = json_text(route, "host");
                const uint16_t port = entrance_host_port(host);

                if (port != 0 && entrance->config.is_reserved(entrance->config.userdata, port) &&
                    json_object_set_new(reserved, host, json_true()) < 0)
                        return NULL;
        }
        return take_ptr(reserved);
}

static void load(Entrance *entrance) {
        json_auto_t *input = NULL;
        Error error = ERROR_NONE;

        /* A load ends what waits for withdrawn instances, so it lets one steering go first. */
        if (entrance->steering && !entrance->load_has_waited)
                return;
        if (!entrance->needs_load || entrance->loading || !json_object_get(entrance->state, "authority") ||
            !entrance_may(entrance, &entrance->load))
                return;
        input = json_pack("{sO,so,so,sO*,si}", "state", entrance->state, "routes",
                          entrance_add_redirects(entrance_routes(entrance), entrance->state), "reservedPorts",
                          find_reserved_ports(entrance), "sshdPorts", entrance->sshd_ports, "pid", entrance->pid);
        entrance->needs_load = entrance->load_has_waited = entrance->is_load_outdated = false;
        entrance->ask_sshd.not_before = entrance->now + SSHD_SECONDS * USEC_PER_SEC;
        entrance->has_files = true;
        if (entrance_task_start(entrance->config.loop, "load", input, on_loaded, entrance, &entrance->loading, &error) <
            0)
                note_load(entrance, error.text, NULL);
}

static void on_sshd_asked(void *userdata, const json_t *result) {
        Entrance *entrance = userdata;

        entrance->asking_sshd = NULL;
        if (!json_equal(json_object_get(result, "sshdPorts"), entrance->sshd_ports)) {
                entrance->needs_load = true;
                entrance->load.not_before = 0;
        }
        entrance->config.wake(entrance->config.userdata);
}

/* Nothing announces that sshd was set to a port that HAProxy has. */
static void watch_sshd(Entrance *entrance) {
        json_auto_t *input = NULL;

        if (entrance->asking_sshd || !entrance_may(entrance, &entrance->ask_sshd))
                return;
        input = json_pack("{sO*}", "sshdPorts", entrance->sshd_ports);
        entrance->ask_sshd.not_before = entrance->now + SSHD_SECONDS * USEC_PER_SEC;
        if (entrance_task_start(entrance->config.loop, "sshd", input, on_sshd_asked, entrance, &entrance->asking_sshd,
                                NULL) < 0)
                on_sshd_asked(entrance, NULL); /* a load looks, too, and reports its failure */
}

static void note_steering(Entrance *entrance, const char *problem) {
        const bool had_failed = entrance->steer.failures >= PATIENT_FAILURES;

        entrance->needs_steering |= problem != NULL;
        entrance_note(entrance, &entrance->steer, "change the entrance's instances", problem);
        (void)snprintf(entrance->steering_problem.text, sizeof(entrance->steering_problem.text), "%s",
                       entrance->steer.failures >= PATIENT_FAILURES ? problem : "");
        entrance->needs_load |= had_failed != (entrance->steer.failures >= PATIENT_FAILURES); /* which reports it */
}

static void on_steered(void *userdata, const json_t *result) {
        Entrance *entrance = userdata;
        const json_t *finished = json_object_get(result, "finished");
        const unsigned pause = min_of((entrance->counts + 1) * COUNT_MSEC_STEP, (unsigned)COUNT_MSEC_MAX);

        for (size_t i = 0; i < json_array_size(finished); i++)
                entrance->config.finished(entrance->config.userdata, json_item(finished, i));
        entrance->counts++;
        entrance->count.not_before = clock_monotonic() + pause * USEC_PER_MSEC;
        entrance->steering = NULL;
        entrance->load_has_waited = entrance->needs_load;
        note_steering(entrance, json_string_value(json_object_get(result, "problem")));
}

/* HAProxy announces the end of no request, so the task is repeated for as long as a question is open. */
static void steer(Entrance *entrance) {
        const bool can_count = !entrance->steering && !(entrance->loading && entrance->is_load_outdated);
        json_auto_t *questions = can_count ? entrance->config.questions(entrance->config.userdata) : NULL;
        json_auto_t *input = NULL;
        Error error = ERROR_NONE;

        entrance->needs_steering |= questions && entrance_may(entrance, &entrance->count);
        if (!entrance->needs_steering || entrance->steering || !entrance_may(entrance, &entrance->steer))
                return;
        input = json_pack("{sO,sO*}", "routes", entrance_routes(entrance), "questions", questions);
        entrance->needs_steering = false;
        if (entrance_task_start(entrance->config.loop, "steer", input, on_steered, entrance, &entrance->steering,
                                &error) < 0)
                note_steering(entrance, error.text);
}

/* Without its sockets HAProxy takes no changes, and only a new master makes them again. The unit restarts it. */
static void restart_if_unreachable(Entrance *entrance) {
        if (access(ENTRANCE_MASTER_SOCKET, F_OK) == 0 || errno != ENOENT) {
                entrance->listening_pid = entrance->pid;
                entrance->restart = (Attempt){0};
                return;
        }
        if (entrance->listening_pid != entrance->pid) /* it still waits for its first configuration */
                return;
        entrance->restart.not_before = entrance->restart.not_before ?: entrance->now + REBIND_SECONDS * USEC_PER_SEC;
        if (!entrance_may(entrance, &entrance->restart))
                return;
        log_warning(ENTRANCE_MASTER_SOCKET " was deleted, so HAProxy is restarted");
        entrance->listening_pid = 0;
        (void)kill(entrance->pid, SIGTERM);
}

static void keep_log(Entrance *entrance) {
        Error error = ERROR_NONE;
        json_t *errors;

        if (entrance->request_log && !request_log_is_reachable())
                entrance->request_log = request_log_free(entrance->request_log);
        if (!entrance->request_log && entrance_may(entrance, &entrance->logging)) {
                entrance->has_files = true;
                entrance_note(entrance, &entrance->logging, "keep the entrance's log",
                              request_log_new(&entrance->config, &entrance->request_log, &error) < 0 ? error.text
                                                                                                     : NULL);
        }
        errors = entrance->request_log ? request_log_run(entrance->request_log, entrance->now, &entrance->next) : NULL;
        if (errors == entrance->errors || json_equal(errors, entrance->errors))
                return;
        json_decref(entrance->errors);
        entrance->errors = json_incref(errors);
        entrance->needs_load = true; /* which reports them */
}

/* No key stays on a machine that no longer runs the entrance. */
static void clear(Entrance *entrance) {
        entrance->loading = entrance_task_cancel(entrance->loading);
        entrance->request_log = request_log_free(entrance->request_log);
        address_service_set_list(entrance->address_service, NULL);
        entrance->has_files = false;
        entrance->load = (Attempt){0};
        (void)file_remove_tree(ENTRANCE_HOME, NULL);
        json_decref(take_ptr(entrance->report));
        entrance->needs_report = true;
}

/* ---- the whole ---- */

static void on_timer(uv_timer_t *timer) {
        const Entrance *entrance = timer->data;

        entrance->config.wake(entrance->config.userdata);
}

static void run(Entrance *entrance, bool leads, bool is_needed) {
        SupervisorState unit;
        bool is_placed;

        if (supervisor_state(entrance->config.supervisor, ENTRANCE_UNIT, &unit) < 0)
                unit = (SupervisorState){0};
        entrance->needs_load |= unit.main_pid != entrance->pid;
        entrance->pid = unit.main_pid;
        if (entrance->pid == 0)
                set_ports(entrance, NULL);
        is_placed = entrance->config.is_placed(entrance->config.userdata, entrance->pid > 0);
        if (entrance->has_files && !is_placed && entrance->pid == 0)
                clear(entrance);
        if (is_placed && entrance->state)
                address_service_set_list(entrance->address_service,
                                         json_object_get(json_object_get(entrance->state, ADDRESS_RECORD), "list"));
        send_report(entrance);
        if (!is_placed && !(leads && (is_needed || entrance->state))) {
                unfollow(entrance);
                if (leads)
                        entrance_lead_unit(entrance, false);
                return;
        }
        if (is_placed)
                keep_log(entrance);
        if (entrance->pid > 0) {
                restart_if_unreachable(entrance);
                steer(entrance);
        }
        follow(entrance);
        if (!entrance->state)
                return;
        make_plan(entrance);
        if (is_placed && entrance->pid > 0) {
                load(entrance);
                watch_sshd(entrance);
        }
        if (!leads || entrance->is_stale || entrance->reading || entrance_check(entrance, NULL) < 0)
                return;
        entrance_lead_certificates(entrance);
        entrance_lead_unit(entrance, is_needed);
}

void entrance_run(Entrance *entrance, bool leads, Usec now) {
        const json_t *routes = entrance_routes(entrance);

        if (entrance->closed || !routes || !registry_is_loaded(entrance->config.registry) ||
            !str_equals(entrance->machine->files_dir, FILES_DIRECTORY))
                return;
        entrance->now = now;
        entrance->next = USEC_INFINITY;
        run(entrance, leads && !entrance->machine->is_worker, json_array_size(routes) > 0);
        if (entrance->next != USEC_INFINITY)
                (void)uv_timer_start(&entrance->timer, on_timer, (entrance->next - now) / USEC_PER_MSEC + 1, 0);
}

const json_t *entrance_state(const Entrance *entrance) {
        return entrance->state;
}

void entrance_routes_changed(Entrance *entrance) {
        request_log_routes_changed(entrance->request_log);
        entrance->needs_plan = entrance->needs_steering = entrance->is_load_outdated = true;
        entrance->counts = 0;
        entrance->load.not_before = entrance->steer.not_before = 0;
        entrance->config.wake(entrance->config.userdata);
}

Entrance *entrance_new(const EntranceConfig *config) {
        Entrance *entrance = calloc(1, sizeof(*entrance));

        if (!entrance)
                return NULL;
        entrance->config = *config;
        entrance->address_service = address_service_new(&entrance->config);
        if (!entrance->address_service)
                return entrance_free(entrance);
        entrance->machine = secret_service_config(config->sealing);
        entrance->has_files = access(ENTRANCE_HOME, F_OK) == 0;
        (void)uv_timer_init(config->loop, &entrance->timer);
        entrance->timer.data = entrance;
        return entrance;
}

void entrance_close(Entrance *entrance) {
        if (!entrance || entrance->closed)
                return;
        entrance->closed = true;
        address_service_close(take_ptr(entrance->address_service));
        unfollow(entrance);
        entrance->request_log = request_log_free(entrance->request_log);
        entrance->report_call = store_call_cancel(entrance->report_call);
        entrance->loading = entrance_task_cancel(entrance->loading);
        entrance->steering = entrance_task_cancel(entrance->steering);
        entrance->asking_sshd = entrance_task_cancel(entrance->asking_sshd);
        entrance->ordering = entrance_task_cancel(entrance->ordering);
        uv_close((uv_handle_t *)&entrance->timer, NULL);
}

Entrance *entrance_free(Entrance *entrance) {
        if (!entrance)
                return NULL;
        entrance_plan_deinit(&entrance->plan);
        json_decref(entrance->order);
        json_decref(entrance->sshd_ports);
        json_decref(entrance->ports);
        json_decref(entrance->errors);
        json_decref(entrance->report);
        json_decref(entrance->holding);
        free(entrance);
        return NULL;
}
