/* NoCloud: user-data, meta-data and network-config side by side, behind an URL or in a folder. */
#include <errno.h>

#include "boot/config/content.h"
#include "boot/sources/http.h"

static int nocloud_look(const Datasource *source, Fetch *fetch, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (is_url(source->location))
                return look_below(source, fetch, "meta-data", NULL, error);
        return read_below(source, fetch, "meta-data", &text, error);
}

static int nocloud_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        return read_below(source, fetch, "user-data", to, error);
}

static int nocloud_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = read_below(source, fetch, "meta-data", &text, error);

        if (r >= 0 && buffer_length(&text) > 0)
                r = metadata_parse_yaml(buffer_slice(&text), metadata, error);
        if (r >= 0)
                r = read_below(source, fetch, "network-config", &metadata->network, error);
        metadata->has_network = r >= 0 && buffer_length(&metadata->network) > 0;
        metadata->network_format = NETWORK_CLOUD_INIT;
        return r < 0 ? r : read_vendor_data(source, fetch, "vendor-data", &metadata->vendor_data, metadata);
}

const DatasourceKind datasource_nocloud = {.name = "nocloud",
                                           .waits = true,
                                           .look = nocloud_look,
                                           .user_data = nocloud_user_data,
                                           .metadata = nocloud_metadata};
