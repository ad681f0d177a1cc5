#pragma once
/* What fleet and the container engine agree on about named volumes on a machine (docs/formats/fleet-volumes.md). */

/* The engine's run directory, unless its settings name another. It exists once the engine has started after a boot. */
#define ENGINE_RUN_DIR "/run/faering/containers"

/* In the engine's run directory: a symbolic link to its directory of volumes, wherever its settings put that. */
#define VOLUMES_LINK "volumes-dir"

/* Beside _data: a unit's Volume= has its home here, so a prune must spare it. */
#define VOLUME_GENERATION_FILE "generation"

/* The same mark as an extended attribute of the volume's files. Containers cannot touch the first name. The second is for a
 * daemon that is not root, and for NFS. */
#define VOLUME_GENERATION_ATTRIBUTES "trusted.faering.generation", "user.faering.generation"

/* Beside _data: fleet has made the volume, and the first request to create it still sets its labels and options. */
#define VOLUME_UNUSED_FILE "unused"

/* Beside _data: the volume's files are in a mirror, which fleet mounts there. While it is not mounted, no container may start. */
#define VOLUME_MIRROR_FILE "mirror"

/* A mirror's metadata has room for the bitmap of the largest size, so it never has to grow. */
#define VOLUME_MIRROR_METADATA_SIZE ((uint64_t)130 << 20)
