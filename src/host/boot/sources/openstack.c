/* The files in openstack/latest, which a config drive and OpenStack's metadata service have in common. */
#include <errno.h>

#include "host/boot/config/content.h"
#include "host/boot/sources/http.h"

#define LATEST "openstack/latest/"

/* network_data.json overrides the older file in Debian's format, unless that format was asked for. */
static int read_network(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_free_ char *clean = NULL, *name = NULL;
        int r = 0;

        if (!metadata->content_path || metadata->wanted_format != NETWORK_DEBIAN)
                r = read_below(source, fetch, LATEST "network_data.json", &text, error);
        if (r < 0)
                return r;
        if (!metadata->content_path || buffer_length(&text) > 0)
                return metadata_offer_network(metadata, buffer_slice(&text), NETWORK_OPENSTACK);
        clean = path_clean(slice_from(metadata->content_path)); /* it must not lead out of the drive */
        name = clean ? str_printf("openstack%s", clean) : NULL;
        r = name ? read_below(source, fetch, name, &text, error) : -ENOMEM;
        return r < 0 ? r : metadata_offer_network(metadata, buffer_slice(&text), NETWORK_DEBIAN);
}

static int read_vendor_documents(const Datasource *source, Fetch *fetch, Metadata *metadata) {
        _cleanup_buffer_ Buffer first = BUFFER_INIT, second = BUFFER_INIT;

        if (read_vendor_data(source, fetch, LATEST "vendor_data.json", &first, metadata) < 0 ||
            read_vendor_data(source, fetch, LATEST "vendor_data2.json", &second, metadata) < 0)
                return -ENOMEM;
        return metadata_parse_vendor_data(buffer_slice(&first), buffer_slice(&second), metadata);
}

int read_openstack(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = read_below(source, fetch, LATEST "meta_data.json", &text, error);

        if (r < 0)
                return r;
        r = buffer_length(&text) > 0 ? metadata_parse_openstack(buffer_slice(&text), metadata, error) : 0;
        if (r < 0)
                return r;
        r = read_network(source, fetch, metadata, error);
        return r < 0 ? r : read_vendor_documents(source, fetch, metadata);
}
