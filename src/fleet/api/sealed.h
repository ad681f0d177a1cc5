#pragma once
/* The routes of sealed files (docs/formats/sealed-files.md), and what their handlers share. */
#include "fleet/api/handlers.h"
#include "fleet/secrets/service/service.h"

void fleet_files_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_files_key_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_logins_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_secrets_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_sealed_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_entrance_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_entrance_addresses_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_entrance_certificates_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_entrance_domains_handle(FleetApi *api, HttpRequest *request, const char *path);
void fleet_entrance_orders_handle(FleetApi *api, HttpRequest *request, const char *path);

/* Whether the request has full access, on a voter. False after it was answered. */
bool sealed_admits(const FleetApi *api, HttpRequest *request);

/* Whether all machines could get what is sealed now. False after it was answered. */
bool sealed_can_share(const FleetApi *api, HttpRequest *request);

typedef struct SealedWork {
        int (*run)(SecretStore *secrets, SecretJob *job);
        /* May be NULL. On the loop; it may change job->r and the result. */
        void (*finish)(FleetApi *api, SecretJob *job);
        const char *words[3]; /* become job->words, up to the first NULL */
        bool flag;
} SealedWork;

/* Runs a job whose `in` is the request's body, and answers with its error, or else its `json`, or else its `out`, or 204. */
void sealed_serve(FleetApi *api, HttpRequest *request, const SealedWork *work);
