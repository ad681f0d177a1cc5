/*
 * Azure: the instance metadata service, and the report to the wire server that the machine is ready. Without that
 * report Azure marks a new machine as failed.
 */
#include <errno.h>
#include <sys/stat.h>

#include "host/boot/config/content.h"
#include "host/boot/sources/http.h"
#include "os/file.h"

#define SERVICE_HEADER "Metadata: true"
#define INSTANCE "metadata/instance?api-version=2021-08-01"
#define WIRE_HEADERS "x-ms-agent-name: faering\nx-ms-version: 2012-11-30"

enum { REPORT_TRIES = 10, REPORT_PAUSE_SECONDS = 1 };

static int azure_look(const Datasource *source, Fetch *fetch, Error *error) {
        return look_below(source, fetch, INSTANCE, SERVICE_HEADER, error);
}

/* "User data" is in the service; "custom data" is what Azure's agent has left behind. */
static int azure_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        _cleanup_buffer_ Buffer custom = BUFFER_INIT;
        int r = read_document(source, fetch, INSTANCE, SERVICE_HEADER, metadata_parse_azure, NULL, to, error);

        if (r < 0 || buffer_length(to) > 0)
                return r;
        r = file_read(WAAGENT_CUSTOM_DATA, CONFIG_TEXT_MAX, &custom, error);
        return r == -ENOENT ? 0 : r < 0 ? r : content_decode_maybe(buffer_slice(&custom), to);
}

/* Custom data is only on the provisioning disc, and the service does not say whether there is any. */
static int azure_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        _cleanup_buffer_ Buffer user_data = BUFFER_INIT;
        bool has_custom_data = access(WAAGENT_CUSTOM_DATA, F_OK) == 0;
        int r = read_document(source, fetch, INSTANCE, SERVICE_HEADER, metadata_parse_azure, metadata, &user_data,
                              error);

        if (r < 0)
                return r;
        if (has_custom_data && buffer_length(&user_data) > 0)
                return metadata_warn(metadata,
                                     "Azure's custom data is not applied, because the machine also has user data");
        if (!has_custom_data && buffer_length(&user_data) == 0)
                return metadata_warn(metadata, "if this machine was given custom data, it is not applied: only Azure's "
                                               "agent reads it. Give it as user data (az vm create --user-data)");
        return 0;
}

/* The agent reports by itself. An earlier report would take the provisioning disc away from it. */
static bool has_agent(const char *root) {
        static const char *const units[] = {"walinuxagent.service", "waagent.service"};

        for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
                _cleanup_free_ char *path =
                        str_printf("%s/etc/systemd/system/multi-user.target.wants/%s", root, units[i]);
                struct stat status;

                if (path && lstat(path, &status) == 0)
                        return true;
        }
        return false;
}

/* The report repeats the goal state's numbers, which may change in between; so each attempt asks for them again. */
static int report_once(const char *server, Fetch *fetch, Error *error) {
        _cleanup_free_ char *goal_url = str_printf("%smachine/?comp=goalstate", server);
        _cleanup_free_ char *health_url = str_printf("%smachine?comp=health", server);
        _cleanup_buffer_ Buffer goal = BUFFER_INIT, request = BUFFER_INIT, answer = BUFFER_INIT;
        int r;

        if (!goal_url || !health_url)
                return -ENOMEM;
        r = fetch_once(fetch, goal_url, WIRE_HEADERS, METADATA_DOCUMENT_MAX, &goal, error);
        if (r < 0)
                return r;
        (void)buffer_append_string(&request, WIRE_HEADERS "\nContent-Type: text/xml; charset=utf-8\n\n");
        r = azure_format_ready(buffer_slice(&goal), &request, error);
        if (r < 0)
                return r;
        if (!buffer_string(&request))
                return -ENOMEM;
        return fetch_once_as(fetch, FETCH_POST, health_url, buffer_string(&request), METADATA_DOCUMENT_MAX, &answer,
                             error);
}

static int azure_report_ready(const Datasource *source, Fetch *fetch, const char *root, Error *error) {
        /* A service at another address stands in for the wire server, too. */
        _cleanup_free_ char *own = url_below(source, "");
        const char *server = own && str_equals(own, METADATA_SERVICE) ? AZURE_WIRE_SERVER : own;

        if (!server)
                return -ENOMEM;
        if (has_agent(root))
                return 0;
        for (unsigned tries = 1;; tries++) {
                int r = report_once(server, fetch, error);

                if (r >= 0)
                        return 1;
                if (r == -ENOENT || r == -ENOMEM || tries == REPORT_TRIES ||
                    fetch->ops->pause(fetch, (Usec)tries * REPORT_PAUSE_SECONDS * USEC_PER_SEC) < 0)
                        return error_prefix(error, r,
                                            "cannot report to Azure that the machine is ready, so Azure may "
                                            "mark it as failed; the next boot tries again");
        }
}

const DatasourceKind datasource_azure = {.name = "azure-metadata-service",
                                         .waits = true,
                                         .look = azure_look,
                                         .user_data = azure_user_data,
                                         .metadata = azure_metadata,
                                         .report_ready = azure_report_ready};
