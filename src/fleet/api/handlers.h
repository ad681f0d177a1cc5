#pragma once
/* What the handlers of the API share. */
#include <jansson.h>

#include "base/json-write.h"
#include "fleet/api/api.h"
#include "fleet/api/failure.h"
#include "fleet/registry/runs.h"
#include "fleet/unit/validate.h"

void fleet_fail(HttpRequest *request, unsigned status, const char *message);
void fleet_fail_for(HttpRequest *request, unsigned status, const char *cause, const char *message); /* `cause` may be NULL */
void fleet_fail_with(HttpRequest *request, FleetApiFailure failure);
void fleet_respond_json(HttpRequest *request, Buffer *body);

/* No content: 201, 204. */
void fleet_respond_empty(HttpRequest *request, unsigned status);

/* What a write to the store came to: < 500 is the caller's affair; otherwise it is answered. True when `reply` is fine. */
bool fleet_check_reply(HttpRequest *request, const StoreReply *reply);

/* Replaces `kept` by what fleet_check_reply() needs of a failed reply. End it with store_reply_deinit(). */
void fleet_keep_failure(StoreReply *kept, const StoreReply *reply);

/* A body that is no JSON: 400 with `prefix` and the fault in Go's words, or jansson's text where Go would find none. */
void fleet_fail_json(HttpRequest *request, const char *prefix, Slice body, const char *otherwise);

/* JSON of another shape than the resource asks for: 400 with `prefix` and the error. */
void fleet_fail_shape(HttpRequest *request, const char *prefix, const Error *error);

/* Whether an old fleetctl must see the unit once more as it was before it stopped it. */
bool fleet_old_client_looks(FleetApi *api, HttpRequest *request, const char *name);

/* Somebody changes or destroys the unit; `stops`: it is launched, and is to be loaded only. */
void fleet_old_client_changes(FleetApi *api, HttpRequest *request, const char *name, bool stops);

/* How often who follows a log hears that it is still there. */
#define FLEET_LOG_BEAT_MSEC 3000

/* What is asked of another machine's daemon. */
typedef struct FleetRelay {
        const char *method; /* NULL: GET */
        const char *target;
        Slice body;         /* JSON; data NULL: none */
        const char *what;   /* for complaints: "the log is" */
        bool needs_tls;     /* a machine with certificates takes TLS also where it serves plain HTTP */
} FleetRelay;

/* Passes it on, and the answer back as it comes. */
void fleet_relay(FleetApi *api, HttpRequest *request, const RegistryMachine *machine, const FleetRelay *asked);

/* The machine that ?machine= names by the beginning of its ID. False after it was answered; *ret NULL: none is named. */
bool fleet_named_machine(FleetApi *api, HttpRequest *request, const RegistryMachine **ret);

/* Passes a GET on if ?machine= names another machine. False: it is this daemon's to answer. `what` is that of FleetRelay. */
bool fleet_relay_if_named(FleetApi *api, HttpRequest *request, const char *what);

typedef struct FleetPage {
        size_t first, limit;
} FleetPage;

/* The page that ?nextPageToken= asks for; ?limit= asks for longer ones than fleet 1.0 has, which does not know it. False after
 * it was answered. */
bool fleet_page(HttpRequest *request, FleetPage *ret);

/* Where the page ends of so many entries. */
static inline size_t fleet_page_end(const FleetPage *page, size_t total) {
        return min_of(total, page->first + page->limit);
}

/* Ends a page: the token of the next one, if there are `total` entries. */
void fleet_write_next_page(JsonWriter *json, const FleetPage *page, size_t total);

/* All units or machines of the mirror in order of their names: heap arrays of borrowed pointers. -ENOMEM: NULL. */
const RegistryUnit **fleet_sorted_units(const Registry *registry, size_t *ret_count);
const RegistryMachine **fleet_sorted_machines(const Registry *registry, size_t *ret_count);

/* A unit whose text is known, or NULL. */
const RegistryUnit *fleet_find_unit(const FleetApi *api, const char *name);

/* "inactive", "loaded" or "launched": how far a unit that is not global has come on its machine. */
const char *fleet_current_state(const Registry *registry, const RegistryUnit *unit);

/* By its text, which is read for it. */
bool fleet_api_unit_is_global(const RegistryUnit *unit);

/* A unit as fleet's API has it. `current`: NULL, or what is said of one that is not global in place of its own state. */
void fleet_write_unit(JsonWriter *json, const Registry *registry, const RegistryUnit *unit, const char *current);

/* How a unit does on the first of its machines; {}: on none. */
void fleet_write_state(JsonWriter *json, const Registry *registry, const char *unit);

void fleet_write_trial(JsonWriter *json, const TrialRecord *trial);

/* The API's list of options as a unit file. -EINVAL with the reason. */
int fleet_parse_options(json_t *options, UnitFile *file, Error *error);

/* The text that is kept of it, and its hash: the caller's, also after -ENOMEM. -EINVAL with the reason: it is too large. */
int fleet_write_text(const UnitFile *file, char **ret_text, char **ret_hash, Error *error);

/* `path`: what stands behind the resource's name, without slash; "" for the collection. */
void fleet_units_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_machines_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_states_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_discovery_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_events_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_explain_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_links_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_logs_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_own_machines_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_rebalance_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_moves_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_whatif_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_changes_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_verify_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_programs_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_paths_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_usage_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_own_states_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_rolls_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_host_names_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_trials_handle(FleetApi *api, HttpRequest *request, const char *path);
/* The answer of /faering/v1/instances, which the simulation of deploys reads, too. -ENOMEM. */
int fleet_write_instances(const Registry *registry, const Picture *picture, uint64_t changes, const char *prefix,
                          bool with_text, Buffer *body);
void fleet_done_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_restarts_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_instances_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_plan_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_volumes_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_volume_orders_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_volume_sizes_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_writers_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_waiting_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_status_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_network_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_routes_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_tunnel_state_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_ranges_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_ports_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_knocks_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_firewalls_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_overview_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_names_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_metrics_handle(FleetApi *api, HttpRequest *request, const char *path);
