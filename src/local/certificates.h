#pragma once
/*
 * Certificates for local machines, by which their fleet daemons know each other as voters. They are not where "faering
 * cluster" keeps its own, so the store and all commands go on as in a cluster without certificates.
 */
#include "base/error.h"

/* Gives the machine's disk a certificate and the CA's key, unless it has them. The CA is that of another disk, or else new. */
int certificates_put(const char *directory, const char *machine, const char *address, Error *error);
