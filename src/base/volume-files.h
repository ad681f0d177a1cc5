#pragma once
/* What fleet and the container engine agree on about named volumes on a machine (docs/formats/fleet-volumes.md). */

/* In the engine's run directory: a symbolic link to its directory of volumes, wherever its settings put that. */
#define VOLUMES_LINK "volumes-dir"

/* Beside _data: a unit's Volume= has its home here, so a prune must spare it. */
#define VOLUME_GENERATION_FILE "generation"

/* Beside _data: fleet has made the volume, and the first request to create it still sets its labels and options. */
#define VOLUME_UNUSED_FILE "unused"
