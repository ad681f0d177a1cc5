/*
 * Clouds whose metadata service has a form of its own. Paths, headers and encodings are those of each provider's documentation;
 * what its documents say is read in host/boot/config/metadata-clouds.c.
 */
#include <errno.h>

#include "host/boot/config/content.h"
#include "host/boot/sources/http.h"

#define ORACLE_HEADER "Authorization: Bearer Oracle"
#define VULTR_HEADER "Metadata-Token: vultr"

int read_document(const Datasource *source, Fetch *fetch, const char *rest, const char *header, Document parse,
                  Metadata *metadata, Buffer *user_data, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_metadata_ Metadata unused = {0};
        int r = get_below(source, fetch, rest, header, &text, error);

        return r < 0 || buffer_length(&text) == 0 ? r
                                                  : parse(buffer_slice(&text), metadata ?: &unused, user_data, error);
}

/* Some consoles take only text, so that people write base64 for what is compressed. */
static int get_decoded(const Datasource *source, Fetch *fetch, const char *rest, const char *header, Buffer *to,
                       Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        int r = get_below(source, fetch, rest, header, &text, error);

        return r < 0 ? r : content_decode_maybe(buffer_slice(&text), to);
}

/* ---- Hetzner ---- */

static int hetzner_look(const Datasource *source, Fetch *fetch, Error *error) {
        return look_below(source, fetch, "hetzner/v1/metadata", NULL, error);
}

static int hetzner_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        return get_decoded(source, fetch, "hetzner/v1/userdata", NULL, to, error);
}

static int hetzner_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT, networks = BUFFER_INIT;
        int r = get_below(source, fetch, "hetzner/v1/metadata", NULL, &text, error);

        if (r >= 0)
                r = metadata_parse_yaml(buffer_slice(&text), metadata, error);
        if (r >= 0)
                r = get_below(source, fetch, "hetzner/v1/metadata/private-networks", NULL, &networks, error);
        return r < 0 || buffer_length(&networks) == 0
                       ? r
                       : metadata_parse_private_networks(buffer_slice(&networks), metadata, error);
}

const DatasourceKind datasource_hetzner = {.name = "hetzner-metadata-service",
                                           .waits = true,
                                           .look = hetzner_look,
                                           .user_data = hetzner_user_data,
                                           .metadata = hetzner_metadata};

/* ---- Vultr ---- */

static int vultr_look(const Datasource *source, Fetch *fetch, Error *error) {
        return look_below(source, fetch, "v1.json", VULTR_HEADER, error);
}

static int vultr_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        return get_below(source, fetch, "latest/user-data", VULTR_HEADER, to, error);
}

static int vultr_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        return read_document(source, fetch, "v1.json", VULTR_HEADER, metadata_parse_vultr, metadata, NULL, error);
}

const DatasourceKind datasource_vultr = {.name = "vultr-metadata-service",
                                         .waits = true,
                                         .look = vultr_look,
                                         .user_data = vultr_user_data,
                                         .metadata = vultr_metadata};

/* ---- UpCloud ---- */

static int upcloud_look(const Datasource *source, Fetch *fetch, Error *error) {
        return look_below(source, fetch, "metadata/v1.json", NULL, error);
}

static int upcloud_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        return read_document(source, fetch, "metadata/v1.json", NULL, metadata_parse_upcloud, NULL, to, error);
}

static int upcloud_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        return read_document(source, fetch, "metadata/v1.json", NULL, metadata_parse_upcloud, metadata, NULL, error);
}

const DatasourceKind datasource_upcloud = {.name = "upcloud-metadata-service",
                                           .waits = true,
                                           .look = upcloud_look,
                                           .user_data = upcloud_user_data,
                                           .metadata = upcloud_metadata};

/* ---- Oracle ---- */

static int oracle_look(const Datasource *source, Fetch *fetch, Error *error) {
        return look_below(source, fetch, "opc/v2/instance/", ORACLE_HEADER, error);
}

static int oracle_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        return read_document(source, fetch, "opc/v2/instance/", ORACLE_HEADER, metadata_parse_oracle, NULL, to, error);
}

static int oracle_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        _cleanup_buffer_ Buffer cards = BUFFER_INIT;
        Error why = ERROR_NONE;
        int r = read_document(source, fetch, "opc/v2/instance/", ORACLE_HEADER, metadata_parse_oracle, metadata, NULL,
                              error);

        if (r < 0)
                return r;
        r = get_below(source, fetch, "opc/v2/vnics/", ORACLE_HEADER, &cards, &why);
        if (r >= 0 && buffer_length(&cards) > 0)
                r = metadata_parse_oracle_cards(buffer_slice(&cards), metadata, &why);
        return metadata_tolerate(metadata, r, WITHOUT_ADDRESSES, &why);
}

const DatasourceKind datasource_oracle = {.name = "oracle-metadata-service",
                                          .waits = true,
                                          .look = oracle_look,
                                          .user_data = oracle_user_data,
                                          .metadata = oracle_metadata};

/* ---- Scaleway ---- */

static int scaleway_look(const Datasource *source, Fetch *fetch, Error *error) {
        return look_below(source, fetch, "conf?format=json", NULL, error);
}

/* Only root may read these, and shows that by its port. */
static int scaleway_get(const Datasource *source, Fetch *fetch, const char *rest, Buffer *to, Error *error) {
        _cleanup_free_ char *url = url_below(source, rest);
        int r = url ? fetch_retry_as(fetch, FETCH_GET_AS_ROOT, url, NULL, CONFIG_TEXT_MAX, to, error) : -ENOMEM;

        return r == -ENOENT ? 0 : r;
}

static int scaleway_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        return scaleway_get(source, fetch, "user_data/cloud-init", to, error);
}

static int scaleway_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        Error why = ERROR_NONE;
        int r = read_document(source, fetch, "conf?format=json", NULL, metadata_parse_scaleway, metadata, NULL, error);

        if (r < 0)
                return r;
        r = scaleway_get(source, fetch, "vendor_data/cloud-init", &metadata->vendor_data, &why);
        return metadata_tolerate(metadata, r, WITHOUT_VENDOR_DATA, &why);
}

const DatasourceKind datasource_scaleway = {.name = "scaleway-metadata-service",
                                            .waits = true,
                                            .look = scaleway_look,
                                            .user_data = scaleway_user_data,
                                            .metadata = scaleway_metadata};

/* ---- Akamai (Linode) ---- */

static const TokenService akamai_tokens = {"v1/token", "Metadata-Token-Expiry-Seconds: 3600", "Metadata-Token"};

static int akamai_look(const Datasource *source, Fetch *fetch, Error *error) {
        _cleanup_free_ char *header = NULL;

        return get_token_header(source, fetch, &akamai_tokens, false, &header, error);
}

static int akamai_user_data(const Datasource *source, Fetch *fetch, Buffer *to, Error *error) {
        _cleanup_free_ char *header = NULL;
        int r = get_token_header(source, fetch, &akamai_tokens, true, &header, error);

        return r < 0 ? r : get_decoded(source, fetch, "v1/user-data", header, to, error);
}

static int akamai_metadata(const Datasource *source, Fetch *fetch, Metadata *metadata, Error *error) {
        static const char *const documents[] = {"v1/instance", "v1/network", "v1/ssh-keys"};
        _cleanup_free_ char *token = NULL, *header = NULL;
        int r = get_token_header(source, fetch, &akamai_tokens, true, &token, error);

        if (r < 0)
                return r;
        header = str_printf("%s\nAccept: application/json", token);
        if (!header)
                return -ENOMEM;
        for (size_t i = 0; i < ARRAY_SIZE(documents) && r >= 0; i++)
                r = read_document(source, fetch, documents[i], header, metadata_parse_akamai, metadata, NULL, error);
        return r;
}

const DatasourceKind datasource_akamai = {.name = "akamai-metadata-service",
                                          .waits = true,
                                          .look = akamai_look,
                                          .user_data = akamai_user_data,
                                          .metadata = akamai_metadata};
