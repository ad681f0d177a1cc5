#include "store/settings-tls.h"

#include <errno.h>

#include "store/settings.h"

size_t settings_tls_options(Settings *s, Option options[static SETTINGS_TLS_OPTIONS]) {
        SettingsTls *c = &s->client_tls, *p = &s->peer_tls;
        const Option table[] = {
                {"cert-file", 0, OPTION_STRING, "FILE", "ETCD_CERT_FILE",
                 "certificate for https:// client addresses", &c->files.cert_file, NULL},
                {"key-file", 0, OPTION_STRING, "FILE", "ETCD_KEY_FILE", "its key", &c->files.key_file, NULL},
                {"trusted-ca-file", 0, OPTION_STRING, "FILE", "ETCD_TRUSTED_CA_FILE",
                 "CA certificates; clients must present a certificate signed by one of them", &c->files.ca_file, NULL},
                {"client-cert-auth", 0, OPTION_SWITCH, NULL, "ETCD_CLIENT_CERT_AUTH",
                 "require client certificates; --trusted-ca-file already does",
                 &c->client_cert_auth, NULL},
                {"client-crl-file", 0, OPTION_STRING, "FILE", "ETCD_CLIENT_CRL_FILE", "revocation list for client certificates",
                 &c->crl_file, NULL},
                {"client-cert-allowed-hostname", 0, OPTION_STRING, "HOST,…", "ETCD_CLIENT_CERT_ALLOWED_HOSTNAME",
                 "host names, of which client certificates must contain one", &c->allowed_host, NULL},
                {"auto-tls", 0, OPTION_SWITCH, NULL, "ETCD_AUTO_TLS",
                 "serve clients with a generated, self-signed certificate", &c->automatic, NULL},
                {"ca-file", 0, OPTION_STRING, "FILE", "ETCD_CA_FILE", NULL, &c->ca_file, NULL},
                {"peer-cert-file", 0, OPTION_STRING, "FILE", "ETCD_PEER_CERT_FILE",
                 "certificate for connections to and from other members", &p->files.cert_file, NULL},
                {"peer-key-file", 0, OPTION_STRING, "FILE", "ETCD_PEER_KEY_FILE", "its key", &p->files.key_file, NULL},
                {"peer-trusted-ca-file", 0, OPTION_STRING, "FILE", "ETCD_PEER_TRUSTED_CA_FILE",
                 "CA certificates; members must present a certificate signed by one of them", &p->files.ca_file,
                 NULL},
                {"peer-client-cert-auth", 0, OPTION_SWITCH, NULL, "ETCD_PEER_CLIENT_CERT_AUTH",
                 "require certificates of members; --peer-trusted-ca-file already does",
                 &p->client_cert_auth, NULL},
                {"peer-crl-file", 0, OPTION_STRING, "FILE", "ETCD_PEER_CRL_FILE", "revocation list for certificates of members",
                 &p->crl_file, NULL},
                {"peer-cert-allowed-cn", 0, OPTION_STRING, "NAME,…", "ETCD_PEER_CERT_ALLOWED_CN",
                 "common names, of which certificates of members must have one", &p->allowed_cn, NULL},
                {"peer-cert-allowed-hostname", 0, OPTION_STRING, "HOST,…", "ETCD_PEER_CERT_ALLOWED_HOSTNAME",
                 "host names, of which certificates of members must contain one", &p->allowed_host, NULL},
                {"peer-auto-tls", 0, OPTION_SWITCH, NULL, "ETCD_PEER_AUTO_TLS",
                 "use a generated, self-signed certificate between members; encrypts, but verifies nobody", &p->automatic, NULL},
                {"cipher-suites", 0, OPTION_STRING, "NAME,…", "ETCD_CIPHER_SUITES",
                 "cipher suites of TLS 1.2, by Go's names (default: ECDHE with AES-GCM or ChaCha20)", &s->cipher_suites, NULL},
                {"client-cert-file", 0, OPTION_STRING, "FILE", "ETCD_CLIENT_CERT_FILE",
                 "certificate that a proxy presents at the members' client addresses (default: --cert-file)", &c->outgoing.cert_file, NULL},
                {"client-key-file", 0, OPTION_STRING, "FILE", "ETCD_CLIENT_KEY_FILE", "its key", &c->outgoing.key_file, NULL},
                {"peer-client-cert-file", 0, OPTION_STRING, "FILE", "ETCD_PEER_CLIENT_CERT_FILE",
                 "certificate for connections to other members (default: --peer-cert-file)", &p->outgoing.cert_file, NULL},
                {"peer-client-key-file", 0, OPTION_STRING, "FILE", "ETCD_PEER_CLIENT_KEY_FILE", "its key", &p->outgoing.key_file, NULL},
                {"tls-min-version", 0, OPTION_STRING, "VERSION", "ETCD_TLS_MIN_VERSION", "TLS1.2 or TLS1.3 (default: TLS1.2)",
                 &s->tls_min_version, NULL},
                {"tls-max-version", 0, OPTION_STRING, "VERSION", "ETCD_TLS_MAX_VERSION", "TLS1.2 or TLS1.3 (default: TLS1.3)",
                 &s->tls_max_version, NULL},
                {"client-cert-allowed-cn", 0, OPTION_STRING, "NAME,…", NULL, NULL, &c->allowed_cn, NULL}, /* etcd has it only in files */
                {"peer-ca-file", 0, OPTION_STRING, "FILE", "ETCD_PEER_CA_FILE", NULL, &p->ca_file, NULL},
        };

        _Static_assert(ARRAY_SIZE(table) == SETTINGS_TLS_OPTIONS, "room for all options");
        memcpy(options, table, sizeof(table));
        return ARRAY_SIZE(table);
}

void settings_tls_deinit(SettingsTls *tls) {
        char *strings[] = {tls->ca_file, tls->crl_file, tls->allowed_cn, tls->allowed_host};

        for (size_t i = 0; i < ARRAY_SIZE(strings); i++)
                free(strings[i]);
        tls_flags_deinit(&tls->files);
        tls_flags_deinit(&tls->outgoing);
        *tls = (SettingsTls){0};
}

/* ---- checking ---- */

static int check_files(SettingsTls *tls, const char *prefix, Error *error) {
        static const TlsFlagNames names = {"--cert-file", "--key-file", "--trusted-ca-file"},
                                  peer_names = {"--peer-cert-file", "--peer-key-file", "--peer-trusted-ca-file"};
        int r = tls_flags_check(&tls->files, *prefix ? &peer_names : &names, error);

        if (r < 0)
                return r;
        if (flag_is_given(tls->outgoing.cert_file) != flag_is_given(tls->outgoing.key_file))
                return error_set(error, -EINVAL, "--%sclient-cert-file and --%sclient-key-file must be given together", prefix, prefix);
        if (flag_is_given(tls->ca_file) && !flag_is_given(tls->files.ca_file)) {
                free(tls->files.ca_file);
                tls->files.ca_file = tls->ca_file;
                tls->ca_file = NULL;
                tls->client_cert_auth = true;
        }
        if (tls->client_cert_auth && !flag_is_given(tls->files.ca_file))
                return error_set(error, -EINVAL, "--%sclient-cert-auth needs --%strusted-ca-file: who signs %s", prefix,
                                 prefix, *prefix ? "members' certificates" : "clients' certificates");
        if ((flag_is_given(tls->crl_file) || flag_is_given(tls->allowed_cn) || flag_is_given(tls->allowed_host)) &&
            !flag_is_given(tls->files.ca_file))
                return error_set(error, -EINVAL,
                                 "--%strusted-ca-file is missing: without it no certificate of a %s is verified, "
                                 "whatever the other flags say",
                                 prefix, *prefix ? "member" : "client");
        return 0;
}

static int check_urls(const SettingsTls *tls, const char *prefix, const char *option, const UrlList *urls,
                      Error *error) {
        char text[URL_TEXT_MAX];

        if (flag_is_given(tls->files.cert_file) || tls->automatic)
                return 0;
        for (size_t i = 0; i < urls->length; i++) {
                if (urls->items[i].scheme != URL_HTTPS)
                        continue;
                url_format(&urls->items[i], text);
                return error_set(error, -EINVAL,
                                 "--%s has %s: https needs --%scert-file and --%skey-file, or --%sauto-tls", option,
                                 text, prefix, prefix, prefix);
        }
        return 0;
}

static int check_ciphers(const Settings *s, Error *error) {
        _cleanup_buffer_ Buffer list = BUFFER_INIT;
        int r = flag_is_given(s->cipher_suites) ? tls_cipher_list(s->cipher_suites, &list, error) : 0;

        return r < 0 ? error_prefix(error, r, "--cipher-suites") : 0;
}

static TlsVersions allowed_versions(const Settings *s) {
        if (str_equals(s->tls_min_version ?: "", "TLS1.3"))
                return TLS_ONLY_1_3;
        return str_equals(s->tls_max_version ?: "", "TLS1.2") ? TLS_ONLY_1_2 : TLS_BOTH_VERSIONS;
}

static int check_versions(const Settings *s, Error *error) {
        const char *const versions[][2] = {{"min", s->tls_min_version}, {"max", s->tls_max_version}};

        for (size_t i = 0; i < ARRAY_SIZE(versions); i++)
                if (flag_is_given(versions[i][1]) && !str_equals(versions[i][1], "TLS1.2") && !str_equals(versions[i][1], "TLS1.3"))
                        return error_set(error, -EINVAL, "--tls-%s-version is \"%s\": it must be TLS1.2 or TLS1.3", versions[i][0], versions[i][1]);
        if (allowed_versions(s) == TLS_ONLY_1_3 && str_equals(s->tls_max_version ?: "", "TLS1.2"))
                return error_set(error, -EINVAL, "--tls-min-version is above --tls-max-version: no version of TLS is left");
        return 0;
}

int settings_tls_check(Settings *s, Error *error) {
        int r = check_versions(s, error);

        if (r < 0)
                return r;
        r = check_files(&s->client_tls, "", error);
        if (r >= 0)
                r = check_ciphers(s, error);

        if (r >= 0)
                r = check_files(&s->peer_tls, "peer-", error);
        if (r >= 0)
                r = check_urls(&s->client_tls, "", "listen-client-urls", &s->listen_client, error);
        if (r >= 0)
                r = check_urls(&s->client_tls, "", "advertise-client-urls", &s->advertise_client, error);
        if (r >= 0)
                r = check_urls(&s->client_tls, "", "listen-metrics-urls", &s->listen_metrics, error);
        if (r >= 0)
                r = check_urls(&s->peer_tls, "peer-", "listen-peer-urls", &s->listen_peer, error);
        if (r >= 0)
                r = check_urls(&s->peer_tls, "peer-", "initial-advertise-peer-urls", &s->advertise_peer, error);
        return r;
}

/* ---- the context ---- */

static int make_automatic(const Settings *s, bool peer, char **ret_cert, char **ret_key, Error *error) {
        const UrlList *lists[] = {peer ? &s->listen_peer : &s->listen_client,
                                  peer ? &s->advertise_peer : &s->advertise_client};
        _cleanup_free_ char *folder = str_printf("%s/fixtures/%s", s->data_dir, peer ? "peer" : "client");
        _cleanup_string_list_ StringList hosts = {0};
        int r = folder ? 0 : -ENOMEM;

        for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
                for (size_t k = 0; r >= 0 && k < lists[i]->length; k++)
                        if (!string_list_contains(&hosts, lists[i]->items[k].host))
                                r = string_list_add(&hosts, lists[i]->items[k].host);
        if (r >= 0)
                r = tls_make_self_signed(folder, &hosts, error);
        if (r < 0)
                return r;
        *ret_cert = str_printf("%s/cert.pem", folder);
        *ret_key = str_printf("%s/key.pem", folder);
        return *ret_cert && *ret_key ? 0 : -ENOMEM;
}

static bool any_https(const UrlList *urls) {
        for (size_t i = 0; i < urls->length; i++)
                if (urls->items[i].scheme == URL_HTTPS)
                        return true;
        return false;
}

/* The founders' URLs may be of TLS although this member's own are not. */
static bool others_have_https(const Settings *s) {
        for (size_t i = 0; i < s->bootstrap.count; i++)
                for (size_t k = 0; k < s->bootstrap.members[i].url_count; k++)
                        if (s->bootstrap.members[i].urls[k].scheme == URL_HTTPS)
                                return true;
        return false;
}

static bool is_wanted(const Settings *s, bool peer) {
        const SettingsTls *tls = peer ? &s->peer_tls : &s->client_tls;

        if (flag_is_given(tls->files.cert_file) || flag_is_given(tls->files.ca_file) || flag_is_given(tls->outgoing.cert_file))
                return true;
        return peer ? any_https(&s->listen_peer) || others_have_https(s) : any_https(&s->listen_client) || any_https(&s->listen_metrics);
}

int settings_tls_context(const Settings *s, bool peer, void (*note)(void *userdata, bool bad, const char *text),
                         TlsContext **ret, Error *error) {
        const SettingsTls *tls = peer ? &s->peer_tls : &s->client_tls;
        _cleanup_free_ char *made_cert = NULL, *made_key = NULL;
        _cleanup_buffer_ Buffer ciphers = BUFFER_INIT;
        bool automatic = tls->automatic && !flag_is_given(tls->files.cert_file);
        TlsSettings settings = {
                .cert_file = tls->files.cert_file,
                .key_file = tls->files.key_file,
                .client_cert_file = tls->outgoing.cert_file,
                .client_key_file = tls->outgoing.key_file,
                .versions = allowed_versions(s),
                .ca_file = tls->files.ca_file,
                .crl_file = tls->crl_file,
                .ca_option = peer ? "--peer-trusted-ca-file" : "--trusted-ca-file",
                .need_client_cert = flag_is_given(tls->files.ca_file),
                .allowed_cn = tls->allowed_cn,
                .allowed_host = tls->allowed_host,
                .trust_any_server = automatic,
                .note = note,
        };
        int r;

        *ret = NULL;
        if (!is_wanted(s, peer))
                return 0;
        if (flag_is_given(s->cipher_suites)) {
                r = tls_cipher_list(s->cipher_suites, &ciphers, error);
                if (r < 0)
                        return r;
                settings.ciphers = buffer_string(&ciphers);
        }
        if (automatic) {
                r = make_automatic(s, peer, &made_cert, &made_key, error);
                if (r < 0)
                        return r;
                settings.cert_file = made_cert;
                settings.key_file = made_key;
        }
        return tls_context_new(&settings, ret, error);
}
