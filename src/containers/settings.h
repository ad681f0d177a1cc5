#pragma once
/* faering-containers's settings: flags, and FAERING_CONTAINERS_… variables. */
#include <jansson.h>

#include "base/options.h"
#include "containers/image/registry-config.h"
#include "daemon/tls-flags.h"

typedef struct ContainersSettings {
        StringList listen;
        char *state_dir, *run_dir;
        char *runtime; /* NULL: what works */
        char *shim;
        char *bridge_address; /* NULL: the engine chooses */
        char *store;        /* where peers are found; "" for none */
        TlsFlags store_tls; /* --store-ca-file and the like */
        TlsFlags tls;       /* this machine's, for the API over TCP and for images; --tlscacert and the like */
        char *serve_images; /* URL where images are served to other machines; "" for none */
        char *machine_id;   /* "" : /etc/machine-id */
        char *config_file;  /* NULL: Docker's daemon.json, which gives the next three */
        StringList file_hosts;
        json_t *defaults; /* see EngineSettings */
        unsigned mtu;
        RegistryConfig registries; /* the flags only */
        bool no_network;
        bool store_at_gateway;
        bool uses_tls, verifies_clients; /* of the API at tcp:// addresses */
        bool debug, help, version;

        Url *listen_urls;
        size_t n_listen;
        const Url *spare_url; /* among those: Docker's socket, if it is only there by default */
        Url *store_urls;
        size_t n_store;
        Url serve_url;
} ContainersSettings;

int containers_settings_parse(int argc, char *const *argv, ContainersSettings *ret, Error *error);
void containers_settings_deinit(ContainersSettings *settings);

/* Whether clients at addresses with TLS have to show a certificate: always, but for --tls without --tlsverify. */
bool containers_verifies_clients(const ContainersSettings *settings);

extern const TlsFlagNames containers_store_tls_names, containers_tls_names;

int containers_settings_format_help(Buffer *buffer);
