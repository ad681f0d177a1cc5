#pragma once
/*
 * Certificates for local machines, by which their fleet daemons know each other as voters. They are not where "faering
 * cluster" keeps its own, so the store and all commands go on as in a cluster without certificates.
 */
#include "base/error.h"

/* The CA of all machines, in their directory. */
#define CERTIFICATES_AUTHORITY "authority.pem"

/* Gives the machine's disk a certificate and the CA's key, unless it has them. Makes the CA if there is none. */
int certificates_put(const char *directory, const char *machine, const char *address, Error *error);
