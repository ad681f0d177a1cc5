/* Datasources that are files: one file, a config drive, what Azure's waagent leaves, an OVF environment. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "host/boot/config/content.h"
#include "host/boot/sources/http.h"
#include "os/file.h"
#include "os/user-file.h"

static int look_at(const char *path, Error *error) {
        struct stat status;

        return stat(path, &status) < 0 ? error_set_errno(error, -errno, "%s", path) : 0;
}

/* ---- one file ---- */

static int file_look(const Datasource *source, Fetch *fetch, Error *error) {
        (void)fetch;
        return look_at(source->location, error);
}

static int file_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        (void)fetch;
        return user_file_read_unattended(source->location, CONFIG_TEXT_MAX, to, error);
}

/* coreos-cloudinit waits for the file to come, up to the end of its five minutes. Here a file is there or it is not:
 * whoever starts this knows which, and a mistyped name is told at once. */
const DatasourceKind datasource_file = {.name = "local-file", .look = file_look, .user_data = file_user_data};

/* ---- config drive ---- */

static bool has_file(const Datasource *source, const char *name) {
        _cleanup_free_ char *path = str_printf("%s/%s", source->location, name);

        return path && access(path, F_OK) == 0;
}

/* OpenStack's layout, or NoCloud's: user-data and meta-data side by side. */
static bool is_nocloud(const Datasource *source) {
        return !has_file(source, "openstack") && (has_file(source, "user-data") || has_file(source, "meta-data"));
}

static int drive_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        return is_nocloud(source) ? datasource_nocloud.user_data(source, fetch, to, error)
                                  : read_below(source, fetch, "openstack/latest/user_data", to, error);
}

static int drive_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error why = ERROR_NONE;
        int r;

        if (is_nocloud(source))
                return datasource_nocloud.metadata(source, fetch, metadata, error);
        r = read_openstack(source, fetch, metadata, error);
        if (r < 0)
                return r;
        r = read_below(source, fetch, "ec2/latest/meta-data.json", &text, &why);
        if (r >= 0 && buffer_length(&text) > 0)
                r = metadata_parse_drive_addresses(buffer_slice(&text), metadata, &why);
        return metadata_tolerate(metadata, r, WITHOUT_ADDRESSES, &why);
}

const DatasourceKind datasource_config_drive = {.name = "cloud-drive",
                                                .waits = true,
                                                .look = file_look,
                                                .user_data = drive_user_data,
                                                .metadata = drive_metadata};

/* ---- waagent ---- */

static int waagent_look(const Datasource *source, Fetch *fetch, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/provisioned", source->location);

        (void)fetch;
        return path ? look_at(path, error) : -ENOMEM;
}

/* In base64, unless the agent is told to decode it (DecodeCustomData). */
static int waagent_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = read_below(source, fetch, "CustomData", &text, error);

        return r < 0 ? r : content_decode_maybe(buffer_slice(&text), to);
}

static int waagent_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = read_below(source, fetch, "SharedConfig.xml", &text, error);

        return r < 0 || buffer_length(&text) == 0 ? r : metadata_parse_waagent(buffer_slice(&text), metadata, error);
}

const DatasourceKind datasource_waagent = {.name = "waagent",
                                           .waits = true,
                                           .look = waagent_look,
                                           .user_data = waagent_user_data,
                                           .metadata = waagent_metadata};
