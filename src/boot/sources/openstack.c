/* The files in openstack/latest, which a config drive and OpenStack's metadata service have in common. */
#include <errno.h>

#include "boot/config/content.h"
#include "boot/sources/http.h"

#define LATEST "openstack/latest/"

/* content_path is text of the meta-data, and must not lead out of the drive. */
static int read_network(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        _cleanup_free_ char *clean = path_clean(slice_from(metadata->content_path ?: "latest/network_data.json"));
        _cleanup_free_ char *name = clean ? str_printf("openstack%s", clean) : NULL;
        int r = name ? read_below(source, fetch, name, &metadata->network, error) : -ENOMEM;

        if (r < 0)
                return r;
        metadata->has_network = metadata->content_path || buffer_length(&metadata->network) > 0;
        metadata->network_format = metadata->content_path ? NETWORK_NONE : NETWORK_OPENSTACK;
        return 0;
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
