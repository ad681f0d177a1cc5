#pragma once
/* What the handlers of the container API share. */
#include <jansson.h>

#include "base/json-write.h"
#include "containers/api/api.h"
#include "containers/api/filters.h"

#define API_JSON "Content-Type: application/json\r\n"

enum { API_BODY_MAX = 4 * 1024 * 1024 };

void api_fail(HttpRequest *request, unsigned status, const char *message);

/* Docker's status for an errno; the errno's own text when `error` is empty. */
void api_fail_errno(HttpRequest *request, int r, const Error *error);
void api_respond_json(HttpRequest *request, unsigned status, Buffer *text);
void api_respond_empty(HttpRequest *request, unsigned status);

/* Begins an answer of unknown length that `timer` drives; both get `data`. `gone` may be called before this returns. */
void api_begin_stream(ContainersApi *api, HttpRequest *request, uv_timer_t *timer, void (*gone)(HttpRequest *request),
                      void *data);

/* The decoded value of a parameter; NULL: absent. The caller frees. */
char *api_query(HttpRequest *request, const char *name);
bool api_query_bool(HttpRequest *request, const char *name, bool value_default);

/* -EINVAL after the request was answered 400. *ret stays as it is when the parameter is absent. */
int api_query_number(HttpRequest *request, const char *name, int64_t *ret);

/* The N of "/v1.N"; that of API_VERSION when the path has none. */
unsigned api_minor_version(HttpRequest *request);

/* Adds all values of a parameter that may stand several times. */
int api_query_list(HttpRequest *request, const char *name, StringList *ret);

/* The body as JSON; NULL after the request was answered 400. */
json_t *api_body(HttpRequest *request);

/* NULL after the request was answered. */
Container *api_container(ContainersApi *api, HttpRequest *request, const char *name);

/* A call of the engine for a request: answered `status` without a body when it is done, 304 for -EALREADY. -ENOMEM is
 * answered. NULL then. */
EngineCall *api_call(HttpRequest *request, unsigned status);

/* The same, answered with this JSON text. Moves it out of `body`. */
EngineCall *api_call_with_body(HttpRequest *request, unsigned status, Buffer *body);

/* "2026-11-22T06:37:35.775985000Z"; 0 is Go's zero time. */
void api_format_time(WallUsec at, char text[static 40]);

/* Writes a jansson value under a key; null when there is none. */
void api_write_json(JsonWriter *json, const char *key, const json_t *value);

/* The streams that a query asks for, as ShimStreams. */
uint8_t api_query_streams(HttpRequest *request);

/* Takes the connection over for attach and exec. NULL after it was answered; `early`: what came behind the request. */
Stream *api_upgrade(HttpRequest *request, bool tty, Buffer *early);

/* The request's filters, of which `known` may be given (see filters.h). -EINVAL after the request was answered. */
int api_filters(HttpRequest *request, const char *const *known, json_t **ret);

#define API_HANDLER(name) void name(ContainersApi *api, HttpRequest *request, const char *argument)

API_HANDLER(api_ping);
API_HANDLER(api_version);
API_HANDLER(api_info);
API_HANDLER(api_events);
API_HANDLER(api_metrics);
API_HANDLER(api_disk_usage);
API_HANDLER(api_build); /* its body is taken in pieces */
API_HANDLER(api_confined_build); /* likewise */
API_HANDLER(api_confined_access);
API_HANDLER(api_build_prune);
API_HANDLER(api_grpc);
API_HANDLER(api_session);
API_HANDLER(api_networks);
API_HANDLER(api_network_inspect);
API_HANDLER(api_network_create);
API_HANDLER(api_network_remove);
API_HANDLER(api_network_connect);
API_HANDLER(api_network_disconnect);
API_HANDLER(api_networks_prune);
API_HANDLER(api_links_get);
API_HANDLER(api_starts_get);
API_HANDLER(api_cluster_network_get);
API_HANDLER(api_cluster_network_put);
API_HANDLER(api_cluster_network_remove);
API_HANDLER(api_volumes);
API_HANDLER(api_volume_inspect);
API_HANDLER(api_volume_create);
API_HANDLER(api_volume_remove);
API_HANDLER(api_volumes_prune);
API_HANDLER(api_containers_list);
API_HANDLER(api_container_inspect);
API_HANDLER(api_container_create);
API_HANDLER(api_container_start);
API_HANDLER(api_container_stop);
API_HANDLER(api_container_restart);
API_HANDLER(api_container_kill);
API_HANDLER(api_container_rename);
API_HANDLER(api_container_pause);
API_HANDLER(api_container_unpause);
API_HANDLER(api_container_update);
API_HANDLER(api_container_remove);
API_HANDLER(api_container_wait);
API_HANDLER(api_container_resize);
API_HANDLER(api_container_attach);
API_HANDLER(api_container_logs);
API_HANDLER(api_container_top);
API_HANDLER(api_container_stats);
API_HANDLER(api_containers_prune);
API_HANDLER(api_commit);
API_HANDLER(api_container_archive_stat);
API_HANDLER(api_container_archive_get);
API_HANDLER(api_container_archive_put); /* its body is taken in pieces */
API_HANDLER(api_container_changes);
API_HANDLER(api_container_export);
API_HANDLER(api_exec_create);
API_HANDLER(api_exec_start);
API_HANDLER(api_exec_resize);
API_HANDLER(api_exec_inspect);

/* A row of `docker ps`; with `sizes` (NULL: none) those of its folder "upper" are in it. */
typedef struct Sizes Sizes;
typedef enum NameOrder {
        NAMES_AS_LABELLED, /* a container_name comes first if the container has a label that asks for it */
        NAMES_OWN_FIRST,
} NameOrder;
void api_write_container_row(JsonWriter *json, const Container *container, const Sizes *sizes, NameOrder order);

/* The answer of inspect; `sizes` likewise. */
void api_write_container(JsonWriter *json, const Container *container, const Sizes *sizes);

/* A volume; with `sizes` those of its files and how many containers have it. */
void api_write_volume(JsonWriter *json, const Engine *engine, const char *name, const Sizes *sizes);

/* The name of a network that an endpoint of the container has by its id. */
const char *api_network_name(const Container *container, const char *id);

/* The inspect object's parts that the listing has as well. */
void api_write_network_settings(JsonWriter *json, const Container *container, bool brief);
void api_write_sizes(JsonWriter *json, const Container *container, const Sizes *sizes);
void api_write_mounts(JsonWriter *json, const Container *container, bool brief);
void api_write_mac(JsonWriter *json, const Endpoint *endpoint);
void api_write_exec_ids(JsonWriter *json, const Container *container);
