#pragma once
/* Volumes and their transfers as fleet's API has them. copies.h has their copies. */
#include "base/machine-names.h"
#include "client/fleet/client.h"

enum { FLEET_STATUS_TOO_EARLY = 425 }; /* machines have yet to say what they have */

/* The answer of /faering/v1/volumes, which is the caller's. */
int fleet_client_get_volumes(FleetClient *client, json_t **ret, Error *error);

/* Borrowed from that answer; NULL: there is none. */
json_t *fleet_find_volume(json_t *all, const char *name);

/* A new array of that answer's volumes, in the order in which lost ones are to be recovered: a database comes before the
 * data of its clients, which cannot start without it. NULL without memory. */
json_t *fleet_sort_volumes(const json_t *all);

/* Whether the volume waits for lost data, and no machine that runs has a copy of it. `volume` may be NULL. */
bool fleet_volume_lacks_data(const json_t *volume);

/* The advice for such a volume in a cluster that saves off-site. %s is the name of one volume, or of several. */
#define FLEET_OFFSITE_FIRST                                                                                            \
        "The off-site repository may have a copy of %s. Run \"faering offsite restore\" first: it brings the copy "    \
        "back, and says how to start from it."

/* Posts an order, and repeats it for some seconds while machines have yet to answer. A refusal is no failure here. */
int fleet_client_post_order(FleetClient *client, const char *target, const json_t *order, unsigned seconds,
                            JsonAnswer *ret, Error *error);

/* Sends an order of /faering/v1/volume-orders. `volume` is an entry of the volumes, or NULL. */
int fleet_client_order_volume(FleetClient *client, const char *order, const json_t *volume, const char *machine,
                              Error *error);

/* Whether the transfer is at one of these steps, which have blanks between them. */
bool fleet_transfer_is_at(const json_t *transfer, const char *steps);
bool fleet_transfer_has_failed(const json_t *transfer);

/* Whether all that remains is the tidying up, which may wait for a machine or a disk that never returns. */
bool fleet_transfer_is_finished(const json_t *transfer);

/* The volume's first transfer of that kind (NULL: any) that is not finished, or NULL. Borrowed. */
json_t *fleet_transfer_of(const json_t *volume, const char *kind);

/* Appends "the move of records, logs to m2". */
void fleet_transfer_name_with(const MachineNames *names, const json_t *transfer, Buffer *to);

/* What it does or waits for. Borrowed. */
const char *fleet_transfer_why(const json_t *transfer);

/* Whether that repeats the transfer's "problem". */
bool fleet_transfer_why_has_problem(const json_t *transfer);

/* Appends what it does or waits for, with the amount that was sent. */
void fleet_transfer_progress(const json_t *transfer, Buffer *to);

/* Whether its data is in a mirror now. fleet alone deletes such data. */
bool fleet_volume_is_mirrored(const json_t *volume);
