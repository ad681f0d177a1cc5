#pragma once
/*
 * How a registry is reached, as this machine's settings say: those of Docker, so that what is set up for it holds here.
 * /etc/docker/daemon.json has "insecure-registries", "registry-mirrors" and "proxies"; the engine's flags and its
 * environment add to them. /etc/docker/certs.d/HOST[:PORT]/ has authorities in *.crt, and NAME.cert with NAME.key.
 * The files are read again for each transfer.
 */
#include <jansson.h>

#include "base/error.h"
#include "containers/image/host-rules.h"

#define REGISTRY_CONFIG_DIRECTORY "/etc/docker"

typedef struct RegistryConfig {
        StringList insecure; /* see host_is_insecure() */
        StringList mirrors;  /* URLs that serve the images of docker.io */
        Proxies proxies;
} RegistryConfig;

void registry_config_deinit(RegistryConfig *config);
#define _cleanup_registry_config_ _cleanup_(registry_config_deinit)

/* The engine's flags, and another file in place of daemon.json. Both may be NULL, and are borrowed for good. Call it
 * before any thread starts. */
void registry_config_use(const RegistryConfig *flags, const char *file);

/* Reads a daemon.json; an empty one is "{}". The caller releases *ret. -EBADMSG: it is damaged. */
int registry_config_load_file(const char *path, json_t **ret, Error *error);

/* Fills a zeroed `config`. An absent file says nothing. -EBADMSG: it is damaged; `config` then has the other settings. */
int registry_config_read(RegistryConfig *config, Error *error);

/* -EINVAL, with a text for the first entry that can have no effect. */
int registry_config_check(const RegistryConfig *config, Error *error);

typedef struct RegistryCertificates {
        char *authorities;          /* in PEM: the system's and this registry's; NULL: the system's */
        char *cert_file, *key_file; /* NULL: none */
} RegistryCertificates;

void registry_certificates_deinit(RegistryCertificates *certificates);

/* Fills a zeroed `certificates`. */
int registry_certificates_read(const char *host, RegistryCertificates *certificates, Error *error);
