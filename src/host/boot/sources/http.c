/* Datasources behind HTTP: an URL, one from the kernel's command line, and the metadata services of clouds. */
#include <errno.h>
#include <time.h>

#include "host/boot/config/content.h"
#include "host/boot/sources/http.h"
#include "os/file.h"

#define GCE_HEADER "Metadata-Flavor: Google"
#define GCE_ATTRIBUTES "computeMetadata/v1/instance/attributes/"
#define GCE_PROJECT "computeMetadata/v1/project/attributes/"
#define EC2_CARDS "latest/meta-data/network/interfaces/macs/"
#define TOKEN_MAX ((size_t)4096)

char *url_below(const Datasource *source, const char *rest) {
        const char *base = source->address ?: source->location, *place = strstr(base, "%s");

        if (place)
                return str_printf("%.*s%s%s", (int)(place - base), base, rest, place + 2);
        return str_printf("%s%s%s", base, str_ends_with(base, "/") || strchr(base, '?') ? "" : "/", rest);
}

int look_below(const Datasource *source, Fetch *fetch, const char *rest, const char *header, Error *error) {
        _cleanup_free_ char *url = url_below(source, rest);
        _cleanup_buffer_ Buffer body = BUFFER_INIT;

        return url ? fetch_once(fetch, url, header, CONFIG_TEXT_MAX, &body, error) : -ENOMEM;
}

/* What is not there (4xx) is nothing, and no failure. */
int get_below(const Datasource *source, Fetch *fetch, const char *rest, const char *header, Buffer *to,
              Error *error) {
        _cleanup_free_ char *url = url_below(source, rest);
        int r = url ? fetch_retry(fetch, url, header, CONFIG_TEXT_MAX, to, error) : -ENOMEM;

        if (r < 0 && r != -ENOENT)
                return error_prefix(error, r, "cannot get %s", rest);
        return 0;
}

int read_below(const Datasource *source, Fetch *fetch, const char *name, Buffer *to, Error *error) {
        const char *folder = source->location + (str_starts_with(source->location, "file://") ? strlen("file://") : 0);
        _cleanup_free_ char *path = NULL;
        int r;

        if (is_url(source->location))
                return get_below(source, fetch, name, NULL, to, error);
        path = str_printf("%s/%s", folder, name);
        r = path ? file_read(path, CONFIG_TEXT_MAX, to, error) : -ENOMEM;
        return r == -ENOENT ? 0 : r;
}

int read_vendor_data(const Datasource *source, Fetch *fetch, const char *name, Buffer *to, Metadata *metadata) {
        Error why = ERROR_NONE;
        int r = read_below(source, fetch, name, to, &why);

        if (r < 0)
                buffer_clear(to);
        return metadata_tolerate(metadata, r, WITHOUT_VENDOR_DATA, &why);
}

int get_token_header(const Datasource *source, Fetch *fetch, const TokenService *service, bool retry, char **ret, Error *error) {
        _cleanup_free_ char *url = url_below(source, service->path);
        _cleanup_buffer_ Buffer answer = BUFFER_INIT;
        int r = url ? (retry ? fetch_retry_as : fetch_once_as)(fetch, FETCH_PUT, url, service->lifetime, TOKEN_MAX, &answer, error)
                    : -ENOMEM;
        Slice token = slice_trim(buffer_slice(&answer));

        if (r < 0)
                return r;
        if (token.length == 0 || memchr(token.data, '\r', token.length) || memchr(token.data, '\n', token.length))
                return error_set(error, -EINVAL, "the token of the metadata service is empty or has several lines");
        *ret = str_printf("%s: %.*s", service->field, (int)token.length, token.data);
        return *ret ? 0 : -ENOMEM;
}

/* ---- an URL ---- */

static int url_look(const Datasource *source, Fetch *fetch, Error *error) {
        _cleanup_buffer_ Buffer body = BUFFER_INIT;

        return fetch_once(fetch, source->location, NULL, CONFIG_TEXT_MAX, &body, error);
}

static int url_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        return fetch_retry(fetch, source->location, NULL, CONFIG_TEXT_MAX, to, error);
}

const DatasourceKind datasource_url = {.name = "url", .waits = true, .look = url_look, .user_data = url_user_data};

/* ---- the kernel's command line ---- */

static int read_cmdline(const Datasource *source, char **ret_url, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = file_read(source->location, FILE_SMALL_MAX, &text, error);
        Slice url;

        if (r < 0)
                return r;
        url = cmdline_find_url(buffer_slice(&text));
        if (!url.data || memchr(url.data, '\0', url.length))
                return error_set(error, -ENOENT, "%s has no cloud-config-url=", source->location);
        *ret_url = slice_dup(url);
        return *ret_url ? 0 : -ENOMEM;
}

static int cmdline_look(const Datasource *source, Fetch *fetch, Error *error) {
        _cleanup_free_ char *url = NULL;

        (void)fetch;
        return read_cmdline(source, &url, error);
}

static int cmdline_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        _cleanup_free_ char *url = NULL;
        int r = read_cmdline(source, &url, error);

        return r < 0 ? r : fetch_retry(fetch, url, NULL, CONFIG_TEXT_MAX, to, error);
}

const DatasourceKind datasource_cmdline = {
        .name = "proc-cmdline", .look = cmdline_look, .user_data = cmdline_user_data};

/* ---- EC2, and those who have the same ---- */

struct Ec2Family {
        const char *root;
        const char *probe; /* below the root: answers as soon as the service is up */
        const char *keys;  /* below the root: lists the SSH keys */
        const char *hostname, *private_address, *public_address; /* below meta-data/ */
        TokenService tokens; /* path NULL: there are none */
};

static const Ec2Family ec2_family = {
        "2009-04-04/", "", "meta-data/public-keys", "hostname", "local-ipv4", "public-ipv4",
        {"latest/api/token", "X-aws-ec2-metadata-token-ttl-seconds: 21600", "X-aws-ec2-metadata-token"}};
static const Ec2Family alibaba_family = {
        "2016-01-01/", "meta-data/instance-id", "meta-data/public-keys/", "hostname", "private-ipv4", "eipv4",
        {"latest/api/token", "X-aliyun-ecs-metadata-token-ttl-seconds: 21600", "X-aliyun-ecs-metadata-token"}};
static const Ec2Family exoscale_family = {
        "1.0/", "meta-data/instance-id", "meta-data/public-keys", "local-hostname", "local-ipv4", "public-ipv4", {0}};

typedef struct Ec2 {
        const Datasource *source;
        Fetch *fetch;
        const Ec2Family *family;
        char *header; /* owned; NULL: no token */
} Ec2;

static void ec2_deinit(Ec2 *ec2) {
        free(ec2->header);
}
#define _cleanup_ec2_ _cleanup_(ec2_deinit)

/* Once for each of the few times that a source is asked. A service that knows no tokens answers without. */
static int begin(Ec2 *ec2, const Datasource *source, Fetch *fetch, Error *error) {
        const Ec2Family *family = source->kind->ec2;
        int r;

        *ec2 = (Ec2){.source = source, .fetch = fetch, .family = family};
        r = family->tokens.path ? get_token_header(source, fetch, &family->tokens, false, &ec2->header, error) : 0;
        /* A token's way back may have too few hops, which plain requests do not need. */
        return r == -ENOENT || r == -EACCES || r == -EIO || r == -ETIMEDOUT ? 0 : r;
}

/* 401 shows that a token is required, so only then the request for one is repeated. */
static int ec2_fetch(Ec2 *ec2, const char *rest, Buffer *to, Error *error) {
        _cleanup_free_ char *path = str_printf("%s%s", ec2->family->root, rest);
        int r = path ? get_below(ec2->source, ec2->fetch, path, ec2->header, to, error) : -ENOMEM;

        if (r != -EACCES || !ec2->family->tokens.path)
                return r;
        free(take_ptr(ec2->header));
        r = get_token_header(ec2->source, ec2->fetch, &ec2->family->tokens, true, &ec2->header, error);
        return r < 0 ? r : get_below(ec2->source, ec2->fetch, path, ec2->header, to, error);
}

static int ec2_look(const Datasource *source, Fetch *fetch, Error *error) {
        _cleanup_free_ char *probe = str_printf("%s%s", source->kind->ec2->root, source->kind->ec2->probe);
        _cleanup_ec2_ Ec2 ec2 = {0};
        int r = probe ? begin(&ec2, source, fetch, error) : -ENOMEM;

        return r < 0 ? r : look_below(source, fetch, probe, ec2.header, error);
}

static int ec2_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        _cleanup_ec2_ Ec2 ec2 = {0};
        int r = begin(&ec2, source, fetch, error);

        return r < 0 ? r : ec2_fetch(&ec2, "user-data", to, error);
}

/* The first line of what stands there. */
static int ec2_get(Ec2 *ec2, const char *name, Buffer *to, Slice *ret, Error *error) {
        _cleanup_free_ char *rest = str_printf("meta-data/%s", name);
        int r = rest ? ec2_fetch(ec2, rest, to, error) : -ENOMEM;

        if (r < 0)
                return r;
        *ret = buffer_slice(to);
        ret->length =
                ret->length ? (size_t)((const char *)memchr(ret->data, '\n', ret->length) ?: ret->data + ret->length) -
                                      (size_t)ret->data
                            : 0;
        *ret = slice_trim(*ret);
        return 0;
}

/* "0=my-key": the number leads to the key. Alibaba lists folders, "my-key/", and Exoscale the keys themselves. */
static int ec2_key(Ec2 *ec2, Slice line, Metadata *metadata, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_free_ char *name = NULL;
        const char *equals = memchr(line.data, '=', line.length);
        uint64_t number;
        Slice key;
        int r;

        if (line.length > 4 && (memcmp(line.data, "ssh-", 4) == 0 || memcmp(line.data, "ecds", 4) == 0))
                return metadata_add_key(metadata, line, error);
        if (equals && str_parse_u64((Slice){line.data, (size_t)(equals - line.data)}, METADATA_KEYS_MAX, &number) >= 0)
                name = str_printf("public-keys/%u/openssh-key", (unsigned)number);
        else if (line.data[line.length - 1] == '/')
                name = str_printf("public-keys/%.*sopenssh-key", (int)line.length, line.data);
        else
                return error_set(error, -EINVAL, "public-keys has the line \"%.*s\", which is not NUMBER=NAME",
                                 (int)min_of(line.length, (size_t)64), line.data);
        r = name ? ec2_get(ec2, name, &text, &key, error) : -ENOMEM;
        return r < 0 || key.length == 0 ? r : metadata_add_key(metadata, key, error);
}

static int ec2_keys(Ec2 *ec2, Metadata *metadata, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = ec2_fetch(ec2, ec2->family->keys, &text, error);
        Slice rest = buffer_slice(&text), line;

        while (r >= 0 && rest.data && slice_split(&rest, '\n', &line)) {
                line = slice_trim(line);
                if (line.length > 0)
                        r = ec2_key(ec2, line, metadata, error);
        }
        return r;
}

static int ec2_address(Ec2 *ec2, const char *name, Address address, Metadata *metadata, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Slice value;
        int r = ec2_get(ec2, name, &text, &value, error);

        return r < 0 ? r : metadata_take_address(metadata, address, value);
}

static int ec2_addresses(Ec2 *ec2, Metadata *metadata, Error *error) {
        int r = ec2_address(ec2, ec2->family->private_address, ADDRESS_PRIVATE_IPV4, metadata, error);

        return r < 0 ? r : ec2_address(ec2, ec2->family->public_address, ADDRESS_PUBLIC_IPV4, metadata, error);
}

/* DHCP provides only the first IPv4 address of a card. These pages are missing in the version that all clouds have. */
static int ec2_further_addresses(Ec2 *ec2, Metadata *metadata, Error *error) {
        _cleanup_buffer_ Buffer cards = BUFFER_INIT;
        int r = get_below(ec2->source, ec2->fetch, EC2_CARDS, ec2->header, &cards, error);
        Slice rest = slice_trim(buffer_slice(&cards)), card;

        for (size_t i = 0; r >= 0 && i < NETWORK_INTERFACES_MAX && rest.length > 0 && slice_split(&rest, '\n', &card); i++) {
                _cleanup_free_ char *path = str_printf(EC2_CARDS "%.*slocal-ipv4s", (int)card.length, card.data);
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                Slice lines, line;

                r = path ? get_below(ec2->source, ec2->fetch, path, ec2->header, &text, error) : -ENOMEM;
                lines = buffer_slice(&text);
                for (bool first = true; r >= 0 && lines.data && slice_split(&lines, '\n', &line); first = false)
                        r = first ? 0 : metadata_warn_of_address(metadata, "local-ipv4s", line);
                if (!rest.data)
                        break;
        }
        return r;
}

static int ec2_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        _cleanup_ec2_ Ec2 ec2 = {0};
        _cleanup_buffer_ Buffer text = BUFFER_INIT, id = BUFFER_INIT;
        Slice hostname, instance;
        Error why = ERROR_NONE;
        int r = begin(&ec2, source, fetch, error);

        if (r >= 0)
                r = ec2_keys(&ec2, metadata, error);
        if (r >= 0)
                r = ec2_get(&ec2, ec2.family->hostname, &text, &hostname, error);
        if (r >= 0)
                r = metadata_set_hostname(metadata, hostname);
        if (r >= 0)
                r = ec2_get(&ec2, "instance-id", &id, &instance, error);
        if (r >= 0)
                r = metadata_set_instance(metadata, instance);
        if (r >= 0)
                r = ec2_addresses(&ec2, metadata, error);
        if (r >= 0 && ec2.family == &ec2_family)
                return metadata_tolerate(metadata, ec2_further_addresses(&ec2, metadata, &why),
                                         "further addresses of the machine are not known", &why);
        if (r < 0 || ec2.family != &alibaba_family)
                return r;
        return metadata_tolerate(metadata, ec2_fetch(&ec2, "vendor-data", &metadata->vendor_data, &why),
                                 WITHOUT_VENDOR_DATA, &why);
}

#define AS_EC2 .waits = true, .look = ec2_look, .user_data = ec2_user_data, .metadata = ec2_metadata

const DatasourceKind datasource_ec2 = {.name = "ec2-metadata-service", .ec2 = &ec2_family, AS_EC2};
const DatasourceKind datasource_alibaba = {.name = "alibaba-metadata-service", .ec2 = &alibaba_family, AS_EC2};
const DatasourceKind datasource_exoscale = {.name = "exoscale-metadata-service", .ec2 = &exoscale_family, AS_EC2};

/* ---- services with one document ---- */

typedef int (*DocumentParser)(Slice text, Metadata *metadata, Error *error);

static int get_document(const Datasource *source, Fetch *fetch, const char *rest, DocumentParser parse,
                        Metadata *metadata, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = get_below(source, fetch, rest, NULL, &text, error);

        return r < 0 || buffer_length(&text) == 0 ? r : parse(buffer_slice(&text), metadata, error);
}

static int digitalocean_look(const Datasource *source, Fetch *fetch, Error *error) {
        return look_below(source, fetch, "metadata/v1", NULL, error);
}

static int digitalocean_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        return get_below(source, fetch, "metadata/v1/user-data", NULL, to, error);
}

static int digitalocean_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        return get_document(source, fetch, "metadata/v1.json", metadata_parse_digitalocean, metadata, error);
}

const DatasourceKind datasource_digitalocean = {.name = "digitalocean-metadata-service",
                                                .waits = true,
                                                .look = digitalocean_look,
                                                .user_data = digitalocean_user_data,
                                                .metadata = digitalocean_metadata};

static int packet_look(const Datasource *source, Fetch *fetch, Error *error) {
        return look_below(source, fetch, "", NULL, error);
}

static int packet_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        return get_below(source, fetch, "userdata", NULL, to, error);
}

static int packet_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        return get_document(source, fetch, "metadata", metadata_parse_packet, metadata, error);
}

const DatasourceKind datasource_packet = {.name = "packet-metadata-service",
                                          .waits = true,
                                          .look = packet_look,
                                          .user_data = packet_user_data,
                                          .metadata = packet_metadata};

/* ---- OpenStack ---- */

static int openstack_look(const Datasource *source, Fetch *fetch, Error *error) {
        return look_below(source, fetch, "openstack/latest/meta_data.json", NULL, error);
}

static int openstack_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        return get_below(source, fetch, "openstack/latest/user_data", NULL, to, error);
}

/* Addresses stand only in the part that is as EC2's. */
static int openstack_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        _cleanup_ec2_ Ec2 ec2 = {.source = source, .fetch = fetch, .family = &ec2_family};
        int r = read_openstack(source, fetch, metadata, error);

        return r < 0 ? r : ec2_addresses(&ec2, metadata, error);
}

const DatasourceKind datasource_openstack = {.name = "openstack-metadata-service",
                                             .waits = true,
                                             .look = openstack_look,
                                             .user_data = openstack_user_data,
                                             .metadata = openstack_metadata};

/* ---- Google ---- */

static int gce_look(const Datasource *source, Fetch *fetch, Error *error) {
        return look_below(source, fetch, "computeMetadata/v1/", GCE_HEADER, error);
}

/* Google's tools write user-data-encoding: base64 beside what is not text. */
static int gce_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        _cleanup_buffer_ Buffer encoding = BUFFER_INIT, text = BUFFER_INIT;
        int r = get_below(source, fetch, GCE_ATTRIBUTES "user-data", GCE_HEADER, &text, error);

        if (r >= 0 && buffer_length(&text) > 0)
                r = get_below(source, fetch, GCE_ATTRIBUTES "user-data-encoding", GCE_HEADER, &encoding, error);
        return r < 0 || buffer_length(&text) == 0
                       ? r
                       : content_decode(buffer_slice(&text), slice_trim(buffer_slice(&encoding)), to, error);
}

/* *value stays as it is unless the attribute says true or false. */
static int gce_switch(const Datasource *source, Fetch *fetch, const char *rest, bool *value, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = get_below(source, fetch, rest, GCE_HEADER, &text, error);
        int said = google_parse_switch(buffer_slice(&text));

        if (said >= 0)
                *value = said;
        return r;
}

static int gce_all_keys(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        enum { OLD_OF_INSTANCE = 1 };
        static const char *const attributes[] = {GCE_ATTRIBUTES "ssh-keys", [OLD_OF_INSTANCE] = GCE_ATTRIBUTES "sshKeys",
                                                 GCE_PROJECT "ssh-keys", GCE_PROJECT "sshKeys"};
        bool os_login = false, blocks = false;
        /* The instance's value is read last, as it overrides the project's. */
        int r = gce_switch(source, fetch, GCE_PROJECT "enable-oslogin", &os_login, error)
                        ?: gce_switch(source, fetch, GCE_ATTRIBUTES "enable-oslogin", &os_login, error)
                        ?: gce_switch(source, fetch, GCE_ATTRIBUTES "block-project-ssh-keys", &blocks, error);

        if (r < 0)
                return r;
        if (os_login)
                return metadata_warn(metadata, "OS Login is on (enable-oslogin), so the SSH keys in the meta-data open "
                                               "nothing. OS Login needs Google's guest environment; without it, set "
                                               "enable-oslogin=FALSE or give keys in the user-data");
        for (size_t i = 0; i < ARRAY_SIZE(attributes); i++) {
                const char *barred = blocks && i > OLD_OF_INSTANCE ? "this instance blocks the keys of the project" : NULL;
                _cleanup_buffer_ Buffer text = BUFFER_INIT;

                r = get_below(source, fetch, attributes[i], GCE_HEADER, &text, error)
                            ?: metadata_parse_google_keys(buffer_slice(&text), time(NULL), barred, metadata, error);
                if (r < 0)
                        return r;
                blocks = blocks || (i == OLD_OF_INSTANCE && buffer_length(&text) > 0);
        }
        return 0;
}

static int gce_address(const Datasource *source, Fetch *fetch, const char *rest, Address address, Metadata *metadata,
                       Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = get_below(source, fetch, rest, GCE_HEADER, &text, error);

        return r < 0 ? r : metadata_set_address(metadata, address, buffer_slice(&text), error);
}

#define GCE_INTERFACE "computeMetadata/v1/instance/network-interfaces/0/"

static int gce_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        _cleanup_buffer_ Buffer hostname = BUFFER_INIT, id = BUFFER_INIT;
        int r = gce_address(source, fetch, GCE_INTERFACE "access-configs/0/external-ip", ADDRESS_PUBLIC_IPV4, metadata,
                            error);

        if (r >= 0)
                r = gce_address(source, fetch, GCE_INTERFACE "ip", ADDRESS_PRIVATE_IPV4, metadata, error);
        if (r >= 0)
                r = get_below(source, fetch, "computeMetadata/v1/instance/hostname", GCE_HEADER, &hostname, error);
        if (r >= 0)
                r = metadata_set_hostname(metadata, buffer_slice(&hostname));
        if (r >= 0)
                r = get_below(source, fetch, "computeMetadata/v1/instance/id", GCE_HEADER, &id, error);
        if (r >= 0)
                r = metadata_set_instance(metadata, buffer_slice(&id));
        return r < 0 ? r : gce_all_keys(source, fetch, metadata, error);
}

const DatasourceKind datasource_gce = {.name = "gce-metadata-service",
                                       .waits = true,
                                       .look = gce_look,
                                       .user_data = gce_user_data,
                                       .metadata = gce_metadata};
