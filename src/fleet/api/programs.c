/* programs: whether a machine has a program; ?name=PATH or a bare name, ?machine=ID. {"machine":ID,"found":BOOL}. */
#include <sys/stat.h>
#include <unistd.h>

#include "fleet/api/handlers.h"
#include "net/url.h"

static bool is_program(const char *path) {
        struct stat status;

        return stat(path, &status) == 0 && S_ISREG(status.st_mode) && (status.st_mode & 0111) != 0;
}

/* Both supervisors look for a bare name in these directories. */
static bool has_program(const char *name) {
        static const char *const folders[] = {"/usr/local/sbin", "/usr/local/bin", "/usr/sbin",
                                              "/usr/bin",        "/sbin",          "/bin"};

        if (name[0] == '/')
                return is_program(name);
        for (size_t i = 0; i < ARRAY_SIZE(folders); i++) {
                _cleanup_free_ char *path = str_printf("%s/%s", folders[i], name);

                if (path && is_program(path))
                        return true;
        }
        return false;
}

void fleet_programs_handle(FleetApi *api, HttpRequest *request, const char *path) {
        _cleanup_buffer_ Buffer name = BUFFER_INIT, body = BUFFER_INIT;
        JsonWriter json = json_writer(&body);

        (void)path;
        if (url_query_get(http_request_query(request), "name", &name) <= 0 || !buffer_string(&name)) {
                fleet_fail(request, 400, "name must be the path or the name of a program");
                return;
        }
        if (fleet_relay_if_named(api, request, "the program would be"))
                return;
        json_begin_object(&json);
        json_field_string(&json, "machine", api->machine);
        json_field_bool(&json, "found", has_program(buffer_string(&name)));
        json_end_object(&json);
        fleet_respond_json(request, &body);
}
