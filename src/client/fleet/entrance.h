#pragma once
/* The state of the entrance and of its certificates, as fleet reports it. */
#include "client/fleet/client.h"

#define ENTRANCE_RESOURCE "/faering/v1/entrance"

/* The answer of GET /faering/v1/entrance (docs/formats/entrance.md), which the caller releases. NULL if this fleet
 * cannot tell: it is older, or a worker without secrets. */
json_t *entrance_read(FleetClient *client);

/* The state of a host's certificate within that answer, which may be NULL. Borrowed; NULL if it is not known. */
json_t *entrance_certificate(const json_t *entrance, const char *host);

/* Appends a few words for a column, such as "Let's Encrypt, until 2027-03-01" or "local CA; the order failed". The
 * certificate may be NULL. Its member "problem", if it has one, is a sentence that says why and what to do. */
void entrance_describe_certificate(const json_t *certificate, Buffer *to);

/* Appends a time of the answer as a day, in UTC. */
void entrance_format_day(const json_t *seconds, Buffer *to);
