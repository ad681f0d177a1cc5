/* All routes of the Docker Engine API, and how a request finds its handler. */
#include <stdio.h>

#include "containers/api/handlers.h"
#include "containers/image/manifest.h"
#include "containers/image/upload.h"

static void api_not_yet(ContainersApi *api, HttpRequest *request, const char *argument) {
        (void)api;
        (void)argument;
        api_fail(request, 501, "this part of Docker's API is not supported by this engine");
}

/* Clients ask whether there is a swarm, and leave it: this answer is the one that they know. */
static void answer_no_swarm(HttpRequest *request) {
        api_fail(request, 503,
                 "This node is not part of a swarm, and cannot be: fleet runs services on several machines");
}

static void api_plugins(ContainersApi *api, HttpRequest *request, const char *argument) {
        _cleanup_buffer_ Buffer none = BUFFER_INIT;

        (void)api;
        (void)argument;
        (void)buffer_append_string(&none, "[]");
        api_respond_json(request, 200, &none);
}

typedef struct Route {
        const char *method;
        const char *pattern; /* "*": one segment; "**": a name that may have '/' in it */
        API_HANDLER((*handle));
        void (*handle_image)(ImagesApi *api, HttpRequest *request, const char *name);
} Route;

static const Route routes[] = {
        {"GET", "/_ping", api_ping, NULL},
        {"HEAD", "/_ping", api_ping, NULL},
        {"GET", "/version", api_version, NULL},
        {"GET", "/info", api_info, NULL},
        {"GET", "/events", api_events, NULL},
        {"GET", "/metrics", api_metrics, NULL},
        {"GET", "/plugins", api_plugins, NULL},
        {"GET", "/system/df", api_disk_usage, NULL},
        {"GET", "/containers/json", api_containers_list, NULL},
        {"POST", "/containers/create", api_container_create, NULL},
        {"POST", "/containers/prune", api_containers_prune, NULL},
        {"GET", "/containers/*/json", api_container_inspect, NULL},
        {"POST", "/containers/*/start", api_container_start, NULL},
        {"POST", "/containers/*/stop", api_container_stop, NULL},
        {"POST", "/containers/*/restart", api_container_restart, NULL},
        {"POST", "/containers/*/kill", api_container_kill, NULL},
        {"POST", "/containers/*/rename", api_container_rename, NULL},
        {"POST", "/containers/*/wait", api_container_wait, NULL},
        {"POST", "/containers/*/resize", api_container_resize, NULL},
        {"POST", "/containers/*/attach", api_container_attach, NULL},
        {"GET", "/containers/*/logs", api_container_logs, NULL},
        {"GET", "/containers/*/top", api_container_top, NULL},
        {"POST", "/containers/*/exec", api_exec_create, NULL},
        {"POST", "/containers/*/pause", api_container_pause, NULL},
        {"POST", "/containers/*/unpause", api_container_unpause, NULL},
        {"POST", "/containers/*/update", api_container_update, NULL},
        {"GET", "/containers/*/stats", api_container_stats, NULL},
        {"GET", "/containers/*/changes", api_container_changes, NULL},
        {"GET", "/containers/*/export", api_container_export, NULL},
        {"GET", "/containers/*/archive", api_container_archive_get, NULL},
        {"HEAD", "/containers/*/archive", api_container_archive_stat, NULL},
        {"PUT", "/containers/*/archive", api_container_archive_put, NULL},
        {"DELETE", "/containers/**", api_container_remove, NULL},
        {"POST", "/exec/*/start", api_exec_start, NULL},
        {"POST", "/exec/*/resize", api_exec_resize, NULL},
        {"GET", "/exec/*/json", api_exec_inspect, NULL},
        {"GET", "/images/json", NULL, images_api_list},
        {"POST", "/images/create", NULL, images_api_create},
        {"POST", "/images/load", NULL, images_api_load},
        {"GET", "/images/get", NULL, images_api_save},
        {"POST", "/images/prune", NULL, images_api_prune},
        {"GET", "/images/search", api_not_yet, NULL},
        {"GET", "/images/**/get", NULL, images_api_save},
        {"GET", "/images/**/json", NULL, images_api_inspect},
        {"GET", "/images/**/history", NULL, images_api_history},
        {"POST", "/images/**/tag", NULL, images_api_tag},
        {"POST", "/images/**/push", NULL, images_api_push},
        {"DELETE", "/images/**", NULL, images_api_remove},
        {"GET", "/distribution/**/json", NULL, images_api_distribution},
        {"POST", "/commit", api_commit, NULL},
        {"POST", "/build", api_build, NULL},
        {"POST", "/build/prune", api_build_prune, NULL},
        {"POST", "/grpc", api_grpc, NULL},
        {"POST", "/session", api_session, NULL},
        {"POST", "/auth", NULL, images_api_login},
        {"GET", "/networks", api_networks, NULL},
        {"POST", "/networks/create", api_network_create, NULL},
        {"POST", "/networks/prune", api_networks_prune, NULL},
        {"POST", "/networks/*/connect", api_network_connect, NULL},
        {"POST", "/networks/*/disconnect", api_network_disconnect, NULL},
        {"GET", "/networks/*", api_network_inspect, NULL},
        {"DELETE", "/networks/*", api_network_remove, NULL},
        {"GET", "/faering/confined/access", api_confined_access, NULL},
        {"POST", "/faering/confined/build", api_confined_build, NULL},
        {"POST", "/faering/confined/pull", NULL, images_api_pull_confined},
        {"GET", "/faering/links", api_links_get, NULL},
        {"GET", "/faering/network", api_cluster_network_get, NULL},
        {"PUT", "/faering/network", api_cluster_network_put, NULL},
        {"DELETE", "/faering/network", api_cluster_network_remove, NULL},
        {"GET", "/faering/starts", api_starts_get, NULL},
        {"GET", "/volumes", api_volumes, NULL},
        {"POST", "/volumes/create", api_volume_create, NULL},
        {"POST", "/volumes/prune", api_volumes_prune, NULL},
        {"GET", "/volumes/*", api_volume_inspect, NULL},
        {"DELETE", "/volumes/*", api_volume_remove, NULL},
};

static bool is_of_swarm(Slice path) {
        static const char *const first[] = {"swarm", "nodes", "services", "tasks", "secrets", "configs"};
        Slice rest = path, part;

        (void)slice_split(&rest, '/', &part);
        (void)slice_split(&rest, '/', &part);
        for (size_t i = 0; i < ARRAY_SIZE(first); i++)
                if (slice_equals(part, slice_from(first[i])))
                        return true;
        return false;
}

/* Without "/v1.41". *ret_bad: what is wrong with the version, in Docker's words; NULL: nothing. */
static Slice strip_version(Slice path, const char **ret_bad) {
        Slice rest = path, part;
        uint64_t minor;

        *ret_bad = NULL;
        if (path.length < 3 || path.data[0] != '/' || path.data[1] != 'v' || path.data[2] < '0' || path.data[2] > '9')
                return path;
        rest.data++;
        rest.length--;
        (void)slice_split(&rest, '/', &part);
        if (!rest.data || part.length < 4 || strncmp(part.data, "v1.", 3) != 0 ||
            str_parse_u64((Slice){part.data + 3, part.length - 3}, 999, &minor) < 0)
                *ret_bad = "is not one of this API: it has " API_VERSION_MIN " to " API_VERSION;
        else if (minor < 24)
                *ret_bad = "is too old. Minimum supported API version is " API_VERSION_MIN
                           ", please upgrade your client to a newer version";
        else if (minor > API_MINOR_VERSION)
                *ret_bad = "is too new. Maximum supported API version is " API_VERSION;
        return rest.data ? (Slice){rest.data - 1, rest.length + 1} : (Slice){"/", 1};
}

static bool ends_with(Slice text, const char *end) {
        size_t length = strlen(end);

        return text.length >= length && memcmp(text.data + text.length - length, end, length) == 0;
}

static bool route_matches(const Route *route, Slice path, Slice *ret_argument) {
        const char *star = strchr(route->pattern, '*'), *behind = star;
        size_t before = star ? (size_t)(star - route->pattern) : 0;
        bool slashes = star && star[1] == '*';

        *ret_argument = (Slice){"", 0};
        if (!star)
                return slice_equals(path, slice_from(route->pattern));
        behind += slashes ? 2 : 1;
        if (path.length <= before || memcmp(path.data, route->pattern, before) != 0 || !ends_with(path, behind) ||
            path.length <= before + strlen(behind))
                return false;
        *ret_argument = (Slice){path.data + before, path.length - before - strlen(behind)};
        return slashes || !memchr(ret_argument->data, '/', ret_argument->length);
}

static void refuse_version(HttpRequest *request, const char *why) {
        const Slice path = http_request_path(request);
        Slice rest = {path.data + strlen("/v"), path.length - strlen("/v")}, version;
        char message[256];

        (void)slice_split(&rest, '/', &version);
        (void)snprintf(message, sizeof(message), "client version %.*s %s", (int)min_of(version.length, (size_t)32),
                       version.data, why);
        api_fail(request, 400, message);
}

static void handle(void *userdata, HttpRequest *request) {
        ContainersApi *api = userdata;
        const char *bad;
        Slice path = strip_version(http_request_path(request), &bad), argument;

        if (bad) {
                refuse_version(request, bad);
                return;
        }
        for (size_t i = 0; i < ARRAY_SIZE(routes); i++) {
                const Route *route = &routes[i];
                _cleanup_buffer_ Buffer decoded = BUFFER_INIT;

                if (!slice_equals(http_request_method_text(request), slice_from(route->method)) ||
                    !route_matches(route, path, &argument))
                        continue;
                if (url_decode(&decoded, argument, false, NULL) < 0 || !buffer_string(&decoded))
                        api_fail(request, 400, "the path has a bad escape");
                else if (route->handle)
                        route->handle(api, request, buffer_string(&decoded));
                else
                        route->handle_image(&api->images, request, buffer_string(&decoded));
                return;
        }
        if (is_of_swarm(path))
                answer_no_swarm(request);
        else
                api_fail(request, 404, "page not found");
}

/* Archives go to disk as they arrive. */
static bool takes_archive(const HttpRequest *request) {
        Slice path, name;
        const char *bad;

        path = strip_version(http_request_path(request), &bad);
        if (http_request_method(request) == HTTP_METHOD_PUT)
                return route_matches(&(const Route){.pattern = "/containers/*/archive"}, path, &name);
        if (http_request_method(request) == HTTP_METHOD_POST &&
            (slice_equals(path, slice_from("/build")) || slice_equals(path, slice_from("/faering/confined/build"))))
                return true;
        return images_api_takes_body(http_request_method(request), path, http_request_query(request));
}

static bool on_head(void *userdata, HttpRequest *request) {
        (void)userdata;
        return takes_archive(request);
}

enum { CREATE_VALUES_MAX = 100000 }; /* a published port takes five, and an ordinary range has up to 16,384 */

static HttpBodyLimit body_limit(void *userdata, const HttpRequest *request) {
        /* POST requests with an environment, labels or a seccomp profile. See docs/formats/api-limits.md. */
        static const char *const large[] = {"/containers/create", "/containers/*/exec", "/commit", "/networks/create",
                                            "/volumes/create"};
        const char *bad;
        Slice path = strip_version(http_request_path(request), &bad), name;

        (void)userdata;
        if (takes_archive(request))
                return (HttpBodyLimit){.bytes = UPLOAD_MAX, .refuse = api_fail};
        if (http_request_method(request) == HTTP_METHOD_PUT && slice_equals(path, slice_from("/faering/network")))
                return (HttpBodyLimit){
                        .bytes = CLUSTER_DOCUMENT_MAX, .json_values = CLUSTER_VALUES_MAX, .refuse = api_fail};
        for (size_t i = 0; i < ARRAY_SIZE(large); i++)
                if (http_request_method(request) == HTTP_METHOD_POST &&
                    route_matches(&(const Route){.pattern = large[i]}, path, &name))
                        return (HttpBodyLimit){.bytes = API_BODY_MAX,
                                               .json_values = i == 0 ? CREATE_VALUES_MAX : MANIFEST_VALUES_MAX,
                                               .refuse = api_fail};
        return (HttpBodyLimit){.bytes = HTTP_BODY_SMALL, .refuse = api_fail};
}

const HttpServerOps containers_api_ops = {.handle = handle, .head = on_head, .body_limit = body_limit};
