/* paths: what this machine, or with ?machine=ID another, has at the paths of a unit that does not exist yet. */
#include "fleet/api/handlers.h"

#include <errno.h>

#include "base/json.h"
#include "fleet/agent/database-look.h"
#include "fleet/api/tunnel.h"
#include "fleet/disk/path-look.h"
#include "fleet/registry/paths.h"

/* A path that is being looked at has null, and one that hangs is left out. */
static json_t *resolve_all(const json_t *paths) {
        json_t *resolved = json_object();

        for (size_t i = 0; i < json_array_size(paths); i++) {
                char real[PATH_MAX];
                const int r = path_follow_links(json_item(paths, i), real);

                if (r == 0 || r == -EAGAIN)
                        (void)json_object_set_new(resolved, json_item(paths, i),
                                                  r == 0 ? json_string(real) : json_null());
        }
        return resolved;
}

/* `source` is a path, or a volume and perhaps a path in it. */
static json_t *find_database(FleetApi *api, const char *source) {
        const size_t length = strcspn(source, "/");
        _cleanup_free_ char *volume = strndup(source, length), *files = NULL, *path = NULL;
        DatabaseFinding found;

        if (!volume)
                return json_null();
        if (!volume_is_path(source)) {
                if (!api->volume_files || volume_name_check(volume, &(Error){0}) < 0)
                        return json_object();
                files = api->volume_files(api->userdata, volume);
                if (!files)
                        return json_object();
        }
        path = str_printf("%s%s", files ?: "", source + length);
        if (!path || database_look(path, &found) < 0)
                return json_null();
        return found.name ? json_pack("{s:s, s:s+}", "name", found.name, "files", source, found.below) : json_object();
}

static void respond_own(FleetApi *api, HttpRequest *request) {
        const Slice text = http_request_body(request);
        json_auto_t *body = json_loadb(text.data, text.length, 0, NULL), *report = NULL;
        const PathFindings *told = registry_paths(api->registry, api->machine);
        const json_t *paths = json_object_get(body, "paths");
        _cleanup_path_findings_ PathFindings findings = {0};
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;
        _cleanup_free_ char *dump = NULL;
        bool is_valid = json_is_array(paths) && json_array_size(paths) <= PATH_FINDINGS_MAX;
        int r = 0;

        for (size_t i = 0; i < json_array_size(paths); i++)
                is_valid &= volume_is_path(json_item(paths, i));
        if (!is_valid) {
                fleet_fail(request, 400, "the body must be {\"paths\": […]} with at most 256 absolute paths");
                return;
        }
        for (size_t i = 0; r == 0 && i < json_array_size(paths); i++) {
                const char *path = json_item(paths, i);

                r = path_findings_put(&findings, path,
                                      path_finding_follow(path_findings_get(told, path), path_look(path)));
        }
        report = path_findings_write(&findings);
        if (json_flag(body, "resolve"))
                (void)json_object_set_new(report, "resolved", resolve_all(paths));
        if (*json_text(body, "databaseIn"))
                (void)json_object_set_new(report, "database", find_database(api, json_text(body, "databaseIn")));
        dump = json_dumps(report, JSON_COMPACT);
        if (r < 0 || !dump || buffer_append_string(&answer, dump) < 0)
                fleet_fail(request, 500, "out of memory");
        else
                fleet_respond_json(request, &answer);
}

void fleet_paths_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const RegistryMachine *machine;

        (void)path;
        if (!fleet_tunnel_is_trusted(request)) {
                fleet_fail(request, 403, "only a voter, or a client with full access, may ask for a machine's files");
                return;
        }
        if (!fleet_named_machine(api, request, &machine))
                return;
        if (!machine || str_equals(machine->id, api->machine) || http_request_listener_data(request))
                respond_own(api, request);
        else if (machine->present && machine->record.applications < APPLICATIONS_PATHS)
                fleet_fail(request, 404, "that machine runs a release that does not look at paths");
        else
                fleet_relay(api, request, machine,
                            &(FleetRelay){.method = "POST",
                                          .target = "/faering/v1/paths",
                                          .body = http_request_body(request),
                                          .what = "the path is",
                                          .needs_tls = true});
}
