#include "containers/settings.h"

#include <errno.h>
#include <unistd.h>

#include "base/help.h"
#include "base/volume-files.h"
#include "containers/daemon-file.h"
#include "os/file.h"
#include "store/client/http-storeclient.h"

#define LISTEN_DEFAULT "unix:///run/faering/containers.sock"
#define LISTEN_DOCKER "unix:///run/docker.sock"
#define SHIM_INSTALLED "/usr/libexec/faering/faering-shim"
#define CLUSTER_FOLDER "/etc/faering/cluster/" /* where "faering cluster" keeps this machine's certificate */

enum { OPTIONS_COUNT = 40, LISTEN_MAX = 16, PORT_PLAIN = 2375, PORT_TLS = 2376 };

const TlsFlagNames containers_store_tls_names = {"--store-cert-file", "--store-key-file", "--store-ca-file"};
const TlsFlagNames containers_tls_names = {"--tlscert", "--tlskey", "--tlscacert"};

static const Option *containers_options(ContainersSettings *s) {
        static Option options[OPTIONS_COUNT];
        const Option table[] = {
                {"listen", 0, OPTION_LIST, "URL", "FAERING_CONTAINERS_LISTEN",
                 "address of the API; may be repeated (default: " LISTEN_DEFAULT " and " LISTEN_DOCKER ")", &s->listen,
                 NULL},
                {"host", 'H', OPTION_LIST, "URL", NULL, NULL, &s->listen, NULL}, /* as dockerd calls it */
                {"tls", 0, OPTION_SWITCH, NULL, "FAERING_CONTAINERS_TLS", "use TLS at tcp:// addresses", &s->uses_tls,
                 NULL},
                {"tlsverify", 0, OPTION_SWITCH, NULL, "FAERING_CONTAINERS_TLSVERIFY",
                 "use TLS at tcp:// addresses, and let only clients with a certificate in", &s->verifies_clients, NULL},
                {"tlscacert", 0, OPTION_STRING, "FILE", "FAERING_CONTAINERS_TLSCACERT",
                 "CA certificates for clients and for other machines' images (default: those of the cluster)",
                 &s->tls.ca_file, NULL},
                {"tlscert", 0, OPTION_STRING, "FILE", "FAERING_CONTAINERS_TLSCERT",
                 "certificate of this machine (default: the one in the cluster)", &s->tls.cert_file, NULL},
                {"tlskey", 0, OPTION_STRING, "FILE", "FAERING_CONTAINERS_TLSKEY", "private key of that certificate",
                 &s->tls.key_file, NULL},
                {"state-dir", 0, OPTION_STRING, "DIR", "FAERING_CONTAINERS_STATE_DIR",
                 "directory for images, containers and volumes (default: /var/lib/faering/containers)", &s->state_dir,
                 NULL},
                {"run-dir", 0, OPTION_STRING, "DIR", "FAERING_CONTAINERS_RUN_DIR",
                 "runtime state, cleared at boot (default: /run/faering/containers)", &s->run_dir, NULL},
                {"runtime", 0, OPTION_STRING, "NAME", "FAERING_CONTAINERS_RUNTIME",
                 "OCI runtime (default: crun, or runc if crun does not work)", &s->runtime, NULL},
                {"bip", 0, OPTION_STRING, "ADDRESS", "FAERING_CONTAINERS_BIP",
                 "address and prefix length of the bridge (default: 172.17.0.1/16, or the next free range)",
                 &s->bridge_address, NULL},
                {"no-bridge", 0, OPTION_SWITCH, NULL, NULL,
                 "no bridge and no firewall rules; containers can only use --network host or none", &s->no_network,
                 NULL},
                {"store-at-gateway", 0, OPTION_SWITCH, NULL, "FAERING_CONTAINERS_STORE_AT_GATEWAY",
                 "containers reach this machine's store at ports 2379 and 4001 of their gateway", &s->store_at_gateway,
                 NULL},
                {"shim", 0, OPTION_STRING, "FILE", "FAERING_CONTAINERS_SHIM",
                 "program that runs beside each container (default: " SHIM_INSTALLED ")", &s->shim, NULL},
                {"store", 0, OPTION_STRING, "URLS", "FAERING_CONTAINERS_STORE",
                 "store that lists machines with images; \"\" for none (default: " STORECLIENT_LOCAL ")", &s->store,
                 NULL},
                {"store-ca-file", 0, OPTION_STRING, "FILE", "FAERING_CONTAINERS_STORE_CA_FILE",
                 "CA certificates for a store at https:// (default: the system's)", &s->store_tls.ca_file, NULL},
                {"store-cert-file", 0, OPTION_STRING, "FILE", "FAERING_CONTAINERS_STORE_CERT_FILE",
                 "client certificate for the store", &s->store_tls.cert_file, NULL},
                {"store-key-file", 0, OPTION_STRING, "FILE", "FAERING_CONTAINERS_STORE_KEY_FILE",
                 "private key of the certificate", &s->store_tls.key_file, NULL},
                {"serve-images", 0, OPTION_STRING, "URL", "FAERING_CONTAINERS_SERVE_IMAGES",
                 "address where other machines fetch images, such as https://10.0.0.1:2374 (default: none)",
                 &s->serve_images, NULL},
                {"machine-id", 0, OPTION_STRING, "ID", "FAERING_CONTAINERS_MACHINE_ID",
                 "ID of this machine (default: the one in /etc/machine-id)", &s->machine_id, NULL},
                {"config-file", 0, OPTION_STRING, "FILE", "FAERING_CONTAINERS_CONFIG_FILE",
                 "settings in Docker's format (default: /etc/docker/daemon.json)", &s->config_file, NULL},
                {"insecure-registry", 0, OPTION_LIST, "HOST", NULL,
                 "registry or network that may do without verified TLS; may be repeated", &s->registries.insecure, NULL},
                {"registry-mirror", 0, OPTION_LIST, "URL", NULL, "mirror of docker.io; may be repeated",
                 &s->registries.mirrors, NULL},
                {"http-proxy", 0, OPTION_STRING, "URL", NULL, "proxy for registries at http:// (default: $HTTP_PROXY)",
                 &s->registries.proxies.http, NULL},
                {"https-proxy", 0, OPTION_STRING, "URL", NULL, "proxy for registries at https:// (default: $HTTPS_PROXY)",
                 &s->registries.proxies.https, NULL},
                {"no-proxy", 0, OPTION_STRING, "LIST", NULL, "hosts and networks that need no proxy (default: $NO_PROXY)",
                 &s->registries.proxies.exceptions, NULL},
                {"debug", 0, OPTION_SWITCH, NULL, NULL, "log more", &s->debug, NULL},
                {"version", 0, OPTION_SWITCH, NULL, NULL, "print the version", &s->version, NULL},
                {"help", 0, OPTION_SWITCH, NULL, NULL, "print this help", &s->help, NULL},
                {0},
        };

        _Static_assert(ARRAY_SIZE(table) <= OPTIONS_COUNT, "room for all options");
        memcpy(options, table, sizeof(table));
        return options;
}

int containers_settings_format_help(Buffer *buffer) {
        ContainersSettings unused = {0};

        help_begin(buffer,
                   "Runs the containers of this machine and serves the Docker Engine API. "
                   "Containers keep running while it is stopped.",
                   "faering-containers [OPTIONS]");
        return options_format_help(containers_options(&unused), "--", buffer);
}

void containers_settings_deinit(ContainersSettings *s) {
        char *strings[] = {s->state_dir,      s->run_dir, s->runtime,      s->shim,
                           s->bridge_address, s->store,   s->serve_images, s->machine_id};

        for (size_t i = 0; i < ARRAY_SIZE(strings); i++)
                free(strings[i]);
        tls_flags_deinit(&s->store_tls);
        tls_flags_deinit(&s->tls);
        string_list_deinit(&s->listen);
        string_list_deinit(&s->file_hosts);
        registry_config_deinit(&s->registries);
        json_decref(s->defaults);
        free(s->config_file);
        free(s->listen_urls);
        free(s->store_urls);
        *s = (ContainersSettings){0};
}

/* Beside this program, or as the build has it: a tree that is not installed works as well. */
static char *find_shim(void) {
        static const char *const places[] = {"faering-shim", "shim/faering-shim", "../libexec/faering/faering-shim"};

        return file_beside_program(places, ARRAY_SIZE(places)) ?: strdup(SHIM_INSTALLED);
}

/* dockerd's tcp://HOST:PORT is http or https, as its flags say; its fd:// means the sockets of the service manager, which are served anyway. */
static int parse_address(ContainersSettings *s, const char *text, Error *error) {
        bool tls = s->uses_tls || s->verifies_clients;
        _cleanup_free_ char *url = NULL;

        if (str_starts_with(text, "fd://"))
                return 0;
        if (!str_starts_with(text, "tcp://"))
                return url_parse_list(text, PORT_PLAIN, &s->listen_urls, &s->n_listen, error);
        url = str_printf("%s%s", tls ? "https" : "http", text + strlen("tcp"));
        return url ? url_parse_list(url, tls ? PORT_TLS : PORT_PLAIN, &s->listen_urls, &s->n_listen, error) : -ENOMEM;
}

static int parse_listen(ContainersSettings *s, Error *error) {
        const bool has_defaults = s->listen.length == 0;
        int r = 0;

        if (has_defaults) {
                r = string_list_add(&s->listen, LISTEN_DEFAULT);
                if (r >= 0)
                        r = string_list_add(&s->listen, LISTEN_DOCKER);
        }
        for (size_t i = 0; r >= 0 && i < s->file_hosts.length; i++) {
                const char *host = s->file_hosts.items[i];

                if (str_equals(host, "unix:///var/run/docker.sock") || str_equals(host, "unix://"))
                        host = LISTEN_DOCKER;
                if (!string_list_contains(&s->listen, host))
                        r = string_list_add(&s->listen, host);
        }
        if (r >= 0 && s->listen.length > LISTEN_MAX)
                return error_set(error, -EINVAL, "--listen is given more than %d times", LISTEN_MAX);
        for (size_t i = 0; r >= 0 && i < s->listen.length; i++)
                r = parse_address(s, s->listen.items[i], error);
        if (r >= 0 && has_defaults)
                s->spare_url = &s->listen_urls[1];
        return r;
}

/* "" in the environment counts as not given. */
static void drop_empty(char **text) {
        if (*text && !**text) {
                free(*text);
                *text = NULL;
        }
}

/* A machine of a cluster has a certificate already. */
static int take_certificate(ContainersSettings *s, Error *error) {
        bool images = s->serve_images[0] && s->serve_url.scheme == URL_HTTPS, api = urls_have_https(s->listen_urls, s->n_listen);
        int r = tls_flags_check(&s->tls, &containers_tls_names, error);

        drop_empty(&s->tls.cert_file);
        drop_empty(&s->tls.key_file);
        drop_empty(&s->tls.ca_file);
        if (r >= 0 && !s->tls.cert_file && access(CLUSTER_FOLDER "machine.pem", R_OK) == 0) {
                r = option_default(&s->tls.cert_file, CLUSTER_FOLDER "machine.pem");
                if (r >= 0)
                        r = option_default(&s->tls.key_file, CLUSTER_FOLDER "machine-key.pem");
                if (r >= 0)
                        r = option_default(&s->tls.ca_file, CLUSTER_FOLDER "ca.pem");
        }
        if (r < 0 || !(images || api))
                return r;
        if (!s->tls.cert_file)
                return error_set(error, -EINVAL, "an address with TLS needs the certificate of this machine: add --tlscert and --tlskey");
        if (!s->tls.ca_file && (images || containers_verifies_clients(s)))
                return error_set(error, -EINVAL, "client certificates cannot be verified without a CA: add --tlscacert");
        return 0;
}

bool containers_verifies_clients(const ContainersSettings *s) {
        return s->verifies_clients || !s->uses_tls;
}

static int read_machine_id(ContainersSettings *s) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        if (s->machine_id[0] || file_read("/etc/machine-id", 256, &text, NULL) < 0)
                return 0; /* only needed to tell others of our images */
        free(s->machine_id);
        s->machine_id = slice_dup(slice_trim(buffer_slice(&text)));
        return s->machine_id ? 0 : -ENOMEM;
}

static int settle(ContainersSettings *s, Error *error) {
        const struct {
                char **target;
                const char *value;
        } defaults[] = {
                {&s->state_dir, "/var/lib/faering/containers"},
                {&s->run_dir, ENGINE_RUN_DIR},
                {&s->store, STORECLIENT_LOCAL},
                {&s->serve_images, ""},
                {&s->machine_id, ""},
        };
        int r = daemon_file_read(s, error);

        for (size_t i = 0; r >= 0 && i < ARRAY_SIZE(defaults); i++)
                r = option_default(defaults[i].target, defaults[i].value);
        if (r < 0)
                return r;
        if (!s->shim && !(s->shim = find_shim()))
                return -ENOMEM;
        if (s->state_dir[0] != '/' || s->run_dir[0] != '/')
                return error_set(error, -EINVAL, "--state-dir and --run-dir must be absolute paths");
        r = registry_config_check(&s->registries, error);
        if (r >= 0)
                r = tls_flags_check(&s->store_tls, &containers_store_tls_names, error);
        if (r >= 0)
                r = parse_listen(s, error);
        if (r >= 0 && s->store[0])
                r = url_parse_list(s->store, 2379, &s->store_urls, &s->n_store, error);
        if (r >= 0 && s->serve_images[0])
                r = url_parse(s->serve_images, 2374, &s->serve_url, error);
        if (r >= 0)
                r = take_certificate(s, error);
        return r < 0 ? r : read_machine_id(s);
}

int containers_settings_parse(int argc, char *const *argv, ContainersSettings *ret, Error *error) {
        _cleanup_(containers_settings_deinit) ContainersSettings settings = {0};
        _cleanup_string_list_ StringList arguments = {0};
        int r = options_parse(containers_options(&settings), OPTIONS_GNU, argc, argv, &arguments, error);

        if (r < 0)
                return r;
        if (arguments.length > 0)
                return error_set(error, -EINVAL, "\"%s\" is not an option; see --help", arguments.items[0]);
        r = settings.help || settings.version ? 0 : settle(&settings, error);
        if (r < 0)
                return r;
        *ret = settings;
        settings = (ContainersSettings){0};
        return 0;
}
