/* VMware: an OVF environment document, and the hypervisor's guest information through open-vm-tools. */
#include <errno.h>

#include "host/boot/config/content.h"
#include "host/boot/sources/datasource.h"
#include "os/file.h"
#include "os/run-program.h"
#include "os/user-file.h"

#define VENDOR_PATH "/sys/class/dmi/id/sys_vendor"

/* cloud-init's names: NAME, encoded as NAME.encoding says. "---" stands for nothing. */
static int read_encoded(GuestInfo read, void *userdata, const char *name, Buffer *to, Error *error) {
        _cleanup_buffer_ Buffer data = BUFFER_INIT, encoding = BUFFER_INIT;
        _cleanup_free_ char *encoding_name = str_printf("%s.encoding", name);
        int r = encoding_name ? read(userdata, encoding_name, &encoding, error) : -ENOMEM;

        if (r >= 0)
                r = read(userdata, name, &data, error);
        if (r < 0 || buffer_length(&data) == 0 || slice_equals(slice_trim(buffer_slice(&data)), slice_from("---")))
                return r;
        return content_decode(buffer_slice(&data), slice_trim(buffer_slice(&encoding)), to, error);
}

/* Text under coreos.config.data, else what is fetched from coreos.config.url; encoded as .data.encoding says. */
static int read_user_data(GuestInfo read, void *userdata, Fetch *fetch, Buffer *to, Error *error) {
        _cleanup_buffer_ Buffer encoding = BUFFER_INIT, data = BUFFER_INIT, url = BUFFER_INIT;
        int r = read(userdata, "coreos.config.data.encoding", &encoding, error);

        if (r >= 0)
                r = read(userdata, "coreos.config.data", &data, error);
        if (r >= 0 && buffer_length(&data) == 0)
                r = read(userdata, "coreos.config.url", &url, error);
        if (r >= 0 && buffer_length(&url) > 0)
                r = buffer_string(&url) ? fetch_retry(fetch, buffer_string(&url), NULL, CONFIG_TEXT_MAX, &data, error)
                                        : -ENOMEM;
        if (r < 0 || buffer_length(&data) > 0)
                return r < 0 ? r : content_decode(buffer_slice(&data), buffer_slice(&encoding), to, error);
        return read_encoded(read, userdata, "userdata", to, error);
}

/* The form's own fields, which vSphere has for images of cloud-init. */
static int take_form(const StringList *properties, Metadata *metadata, Error *error) {
        static const char *const unread[] = {"password", "seedfrom"};
        _cleanup_buffer_ Buffer network = BUFFER_INIT;

        if (metadata_set_instance(metadata, slice_from(ovf_find(properties, "instance-id"))) < 0 ||
            metadata_set_hostname(metadata, slice_from(ovf_find(properties, "hostname"))) < 0 ||
            metadata_set_hostname(metadata, slice_from(ovf_find(properties, "local-hostname"))) < 0 ||
            content_decode_maybe(slice_from(ovf_find(properties, "network-config")), &network) < 0 ||
            metadata_offer_network(metadata, buffer_slice(&network), NETWORK_CLOUD_INIT) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(unread); i++)
                if (*ovf_find(properties, unread[i]) &&
                    metadata_warn(metadata, "the OVF property %s is not applied: use the property user-data", unread[i]) < 0)
                        return -ENOMEM;
        return metadata_add_key_lines(metadata, slice_from(ovf_find(properties, "public-keys")), error);
}

/* cloud-init's guestinfo.metadata and guestinfo.vendordata. */
static int read_documents(GuestInfo read, void *userdata, Metadata *metadata, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Error why = ERROR_NONE;
        int r = buffer_length(&metadata->vendor_data) ? 0 : read_encoded(read, userdata, "vendordata", &metadata->vendor_data, &why);

        if (metadata_tolerate(metadata, r, WITHOUT_VENDOR_DATA, &why) < 0)
                return -ENOMEM;
        r = read_encoded(read, userdata, "metadata", &text, error);
        return r < 0 || buffer_length(&text) == 0 ? r : metadata_parse_yaml(buffer_slice(&text), metadata, error);
}

/* cloud-init's own, and then what CoreOS's images have. */
static int read_metadata(GuestInfo read, void *userdata, Metadata *metadata, Error *error) {
        int r = read_documents(read, userdata, metadata, error);

        return r < 0 ? r : metadata_read_vmware(read, userdata, metadata, error);
}

/* ---- OVF environment ---- */

static int ovf_look(const Datasource *source, Fetch *fetch, Error *error) {
        (void)fetch;
        return access(source->location, F_OK) < 0 ? error_set_errno(error, -errno, "%s", source->location) : 0;
}

static int read_properties(const Datasource *source, StringList *properties, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = user_file_read_unattended(source->location, METADATA_DOCUMENT_MAX, &text, error);

        if (r < 0 || buffer_length(&text) == 0)
                return r;
        r = ovf_parse_properties(buffer_slice(&text), properties, error);
        return r < 0 ? error_prefix(error, r, "%s", source->location) : 0;
}

static int ovf_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        _cleanup_string_list_ StringList properties = {0};
        int r = read_properties(source, &properties, error);

        if (r >= 0)
                r = read_user_data(ovf_read, &properties, fetch, to, error);
        return r < 0 || buffer_length(to) > 0 ? r : content_decode_maybe(slice_from(ovf_find(&properties, "user-data")), to);
}

static int ovf_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        _cleanup_string_list_ StringList properties = {0};
        int r = read_properties(source, &properties, error);

        (void)fetch;
        if (r >= 0)
                r = take_form(&properties, metadata, error);
        return r < 0 ? r : read_metadata(ovf_read, &properties, metadata, error);
}

const DatasourceKind datasource_ovf = {
        .name = "vmware", .look = ovf_look, .user_data = ovf_user_data, .metadata = ovf_metadata};

/* ---- guest information ---- */

/* vmware-rpctool fails for a value that is not set as for one that cannot be read. */
static int guestinfo_read(void *userdata, const char *key, Buffer *to, Error *error) {
        _cleanup_free_ char *command = str_printf("info-get guestinfo.%s", key);
        int r;

        (void)userdata;
        if (!command)
                return -ENOMEM;
        r = run_program_output((const char *const[]){"vmware-rpctool", command, NULL}, (Slice){"", 0}, CONFIG_TEXT_MAX,
                               to, error);
        return r == -EIO ? 0 : r;
}

static int guestinfo_look(const Datasource *source, Fetch *fetch, Error *error) {
        _cleanup_buffer_ Buffer vendor = BUFFER_INIT;
        int r = file_read(VENDOR_PATH, 4096, &vendor, error);

        (void)source;
        (void)fetch;
        if (r < 0 || !buffer_string(&vendor) || !str_starts_with(buffer_string(&vendor), "VMware"))
                return error_set(error, -ENODEV, "not a VMware machine, according to %s", VENDOR_PATH);
        if (!run_program_is_there("vmware-rpctool"))
                return error_set(error, -ENOENT,
                                 "cannot read the guest information without vmware-rpctool: install open-vm-tools or "
                                 "use -from-vmware-ovf-env");
        return 0;
}

/* The document, if the hypervisor has one, else value by value. */
static int read_guest_properties(StringList *properties, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = guestinfo_read(NULL, "ovfenv", &text, error);

        return r < 0 || buffer_length(&text) == 0 ? r : ovf_parse_properties(buffer_slice(&text), properties, error);
}

static int guestinfo_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        _cleanup_string_list_ StringList properties = {0};
        int r = read_guest_properties(&properties, error);

        (void)source;
        if (r < 0)
                return r;
        if (properties.length)
                r = read_user_data(ovf_read, &properties, fetch, to, error);
        if (r >= 0 && buffer_length(to) == 0)
                r = content_decode_maybe(slice_from(ovf_find(&properties, "user-data")), to);
        /* a machine may have both, and its user-data only here */
        return r < 0 || buffer_length(to) > 0 ? r : read_user_data(guestinfo_read, NULL, fetch, to, error);
}

static int guestinfo_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        _cleanup_string_list_ StringList properties = {0};
        int r = read_guest_properties(&properties, error);

        (void)source;
        (void)fetch;
        if (r < 0)
                return r;
        if (properties.length == 0)
                return read_metadata(guestinfo_read, NULL, metadata, error);
        /* A machine from an OVA may have both, for example when Terraform sets guestinfo.metadata. */
        r = take_form(&properties, metadata, error);
        if (r < 0)
                return r;
        r = read_documents(guestinfo_read, NULL, metadata, error);
        return r < 0 ? r : read_metadata(ovf_read, &properties, metadata, error);
}

const DatasourceKind datasource_guestinfo = {
        .name = "vmware", .look = guestinfo_look, .user_data = guestinfo_user_data, .metadata = guestinfo_metadata};
