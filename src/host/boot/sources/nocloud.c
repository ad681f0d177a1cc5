/* NoCloud: user-data, meta-data, vendor-data and network-config side by side, behind an URL or in a folder. */
#include <errno.h>

#include "host/boot/sources/http.h"

static int nocloud_look(const Datasource *source, Fetch *fetch, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (is_url(source->location))
                return look_below(source, fetch, "meta-data", NULL, error);
        return read_below(source, fetch, "meta-data", &text, error);
}

static int read_meta_data(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = read_below(source, fetch, "meta-data", &text, error);

        metadata->is_nocloud = true;
        return r < 0 || buffer_length(&text) == 0 ? r : metadata_parse_yaml(buffer_slice(&text), metadata, error);
}

/* The place of the files: the source itself, unless its meta-data has "seedfrom". Borrows the location. */
static Datasource seed_of(const Datasource *source, const Metadata *metadata) {
        return (Datasource){.kind = source->kind, .location = metadata->seed ?: source->location};
}

static int nocloud_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        _cleanup_metadata_ Metadata metadata = {0};
        int r = read_meta_data(source, fetch, &metadata, error);
        const Datasource seed = seed_of(source, &metadata);

        if (r < 0 && r != -EINVAL) /* broken meta-data is reported when it is asked for */
                return r;
        return metadata.disabled ? 0 : read_below(&seed, fetch, "user-data", to, error);
}

/* The source's own meta-data overrides that of its seed, so it is read last. */
static int nocloud_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        _cleanup_metadata_ Metadata own = {0};
        _cleanup_buffer_ Buffer network = BUFFER_INIT;
        int r = read_meta_data(source, fetch, &own, error);
        const Datasource seed = seed_of(source, &own);

        if (r < 0)
                return r;
        if (own.disabled)
                return metadata_warn(metadata, "nothing of this source is applied: its meta-data has dsmode: disabled");
        r = own.seed ? read_meta_data(&seed, fetch, metadata, error) : 0;
        if (r < 0)
                return r;
        r = read_meta_data(source, fetch, metadata, error);
        if (r < 0)
                return r;
        r = read_below(&seed, fetch, "network-config", &network, error);
        if (r < 0)
                return r;
        r = metadata_offer_network(metadata, buffer_slice(&network), NETWORK_CLOUD_INIT);
        if (r < 0)
                return r;
        buffer_clear(&metadata->vendor_data);
        return read_vendor_data(&seed, fetch, "vendor-data", &metadata->vendor_data, metadata);
}

const DatasourceKind datasource_nocloud = {.name = "nocloud",
                                           .waits = true,
                                           .look = nocloud_look,
                                           .user_data = nocloud_user_data,
                                           .metadata = nocloud_metadata};
