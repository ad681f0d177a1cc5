#pragma once
/*
 * A client of one registry (OCI distribution-spec, "Pull" and "Push"), with its log-in by token. Blocks: only for the threads of jobs. Redirects of blobs
 * are followed; credentials stay with the registry's own host.
 */
#include "base/buffer.h"
#include "base/error.h"
#include "containers/image/content.h"

typedef struct Registry Registry;

typedef struct RegistryOptions {
        const char *url;   /* "https://registry-1.docker.io", "http://10.0.0.2:2374" */
        const char *space; /* sent as ?ns=…, for peers and mirrors that serve several registries; NULL: none */
        const char *username, *password; /* NULL: none */
        const char *identity_token;      /* for the log-in in their place; NULL: none */
        const char *registry_token;      /* takes the place of a log-in; NULL: none */
        const char *authorities;         /* certificates in PEM; NULL: the system's */
        const char *cert_file, *key_file; /* shown to the registry; NULL: none */
        bool direct;                     /* it is a machine of the cluster, or this one: proxies in the environment do not apply */
        bool unverified;                 /* whoever answers is believed */
        unsigned attempts; /* when it is busy or breaks off; what has come is not fetched again. 0: 1 */
        unsigned connect_seconds; /* longest wait for a connection; 0: 5 */
        /* Asked now and then: true ends the call with -ECANCELED. */
        bool (*cancelled)(void *userdata);
        void *userdata;
} RegistryOptions;

/* Copies what it needs. -ENOMEM. */
int registry_new(const RegistryOptions *options, Registry **ret, Error *error);

/* Another client with the same log-in, for another thread. `registry` must not be in use meanwhile. */
int registry_clone(const Registry *registry, Registry **ret, Error *error);
Registry *registry_free(Registry *registry);
CLEANUP_DEFINE(Registry, registry_free)

/* Calls `use` with the registry of a host such as "docker.io" or "10.0.0.2:5000", as this machine's files say that it is reached
 * (registry-config.h). By TLS; registries on this machine, and those that the files say so of, may do without. `options`: all but
 * the URL and the certificates. */
int registry_reach(const char *host, const RegistryOptions *options,
                   int (*use)(Registry *registry, void *userdata, Error *error), void *userdata, Error *error);

/* The same for reading: images of docker.io are tried at its mirrors first. */
int registry_reach_mirrored(const char *host, const RegistryOptions *options,
                            int (*use)(Registry *registry, void *userdata, Error *error), void *userdata, Error *error);

/* Whether the log-in is right. -EACCES. */
int registry_check(Registry *registry, Error *error);

/* What registry_check() was given to keep in place of the password; "": nothing. */
const char *registry_new_identity_token(const Registry *registry);

/* Adds the tags of a repository, unchecked. */
int registry_list_tags(Registry *registry, const char *repository, StringList *ret, Error *error);

/* The manifest called `reference` (tag or digest) of a repository, appended. -ENOENT: it has none; -EACCES: it does not let us; -EHOSTUNREACH: it does not answer; -EPROTO: it does not speak TLS; -EREMOTEIO, -EBADMSG. */
int registry_get_manifest(Registry *registry, const char *repository, const char *reference, Buffer *to, Error *error);

/* The blob goes to the writer, `progress` hears of it; `size` is what it must have. */
int registry_get_blob(Registry *registry, const char *repository, const char *digest, uint64_t size,
                      ContentWriter *writer, void (*progress)(void *userdata, uint64_t current, uint64_t total),
                      void *userdata, Error *error);

/* 1: the registry has the blob, 0: it has not. */
int registry_has_blob(Registry *registry, const char *repository, const char *digest, Error *error);

/* Sends `size` bytes of a file, from its beginning. After a broken connection it goes on where the registry says. */
int registry_put_blob(Registry *registry, const char *repository, const char *digest, int file, uint64_t size,
                      void (*progress)(void *userdata, uint64_t current, uint64_t total), void *userdata, Error *error);

/* All that it names must be there. `type`: its media type. */
int registry_put_manifest(Registry *registry, const char *repository, const char *reference, const char *type, Slice text,
                          Error *error);
