#pragma once
/*
 * Where fleet keeps its keys in the store, for programs other than fleet. The directory is a setting (etcd_key_prefix), and
 * one store can hold several fleets. So whoever needs fleet's keys looks below the default and below each announced prefix.
 */

#define FLEET_PREFIX_DEFAULT "/_coreos.com/fleet"

/* fleet announces any other prefix as the value of a key in this directory. Slashes at either end of it are optional. */
#define FLEET_PREFIXES_KEY "/_faering/guarded"

/* Below a prefix: a directory with one key for each volume that has a home. Its value is a JSON object with at least
 * "name", and "machine", which is the ID of the home. */
#define FLEET_VOLUMES_KEY "volume"

/* Below machines/ID of a prefix: a directory with the manifest of each copy that the machine holds. */
#define FLEET_COPIES_KEY "copies"

/* Below machines/ID of a prefix: a directory with the machine's report on each volume. The home's has the member "fence" if
 * the volume recovers by itself. */
#define FLEET_REPORTS_KEY "volumes"

/* Below a prefix: a directory with the record of each transfer (docs/formats/copies.md). */
#define FLEET_TRANSFERS_KEY "transfer"

/* Below a prefix: "faering restore" and "faering cluster recover" set it to a new random text before any fleet sees the
 * store. The store may then lack changes that machines have acted on. */
#define FLEET_REWOUND_KEY "rewound"
