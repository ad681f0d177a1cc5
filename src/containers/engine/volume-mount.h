#pragma once
/*
 * A volume with a device, and a subpath of any volume, are mounted while containers use them. The mount points are
 * in the runtime directory, so removing a volume's folder can never reach the device's files.
 */
#include "containers/engine/engine.h"

/* The path that a container binds. `subpath` may be NULL. The caller frees; NULL without memory. */
char *volume_source(const EngineSettings *settings, const char *name, const char *subpath);
bool volume_needs_mount(const ContainerVolume *volume);

/* -ENODEV: the volume lies in a mirror that is not mounted here, so the container would find it empty. */
int volume_check_mirror(const EngineSettings *settings, const ContainerVolume *volume, Error *error);

/* Mounts what `source` of volume_source() needs, unless it is mounted. Blocks; for any thread. */
int volume_mount(const EngineSettings *settings, const char *name, const char *source, Error *error);

/* Makes the mount point `target`, and mounts the open file or folder there. The other function undoes both. */
int volume_attach(int fd, const char *target);
void volume_detach(const char *target);

/* Unmounts what no other container uses. */
void volumes_unmount(const Container *container);
