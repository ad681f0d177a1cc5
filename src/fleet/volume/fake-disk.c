/* The seam of disk.h over an array. */
#include "fleet/volume/fake-disk.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

FakeVolume *fake_volume(FakeVolumeDisk *disk, const char *name) {
        FakeVolume *volume = disk->volumes;

        while (*volume->name && !str_equals(volume->name, name)) {
                volume++;
                assert(volume < disk->volumes + FAKE_VOLUMES_MAX);
        }
        assert(strlen(name) < sizeof(volume->name));
        if (!*volume->name)
                memcpy(volume->name, name, strlen(name) + 1);
        return volume;
}

FakeDirectory *fake_volume_directory(FakeVolumeDisk *disk, const char *name) {
        FakeVolume *volume = fake_volume(disk, name);

        return disk->unmounted ? &volume->below : &volume->on_disk;
}

static int fake_look(VolumeDisk *base, const char *name, VolumeFinding *ret, Error *error) {
        FakeVolumeDisk *disk = container_of(base, FakeVolumeDisk, base);
        const FakeDirectory *directory = fake_volume_directory(disk, name);

        if (disk->broken)
                return error_set(error, -EIO, "cannot read %s", name);
        *ret = (VolumeFinding){directory->content, directory->mark, fake_volume(disk, name)->seen, directory->incoming,
                               directory->whole};
        return 0;
}

static int fake_mark(VolumeDisk *base, const char *name, uint64_t generation, Error *error) {
        FakeVolumeDisk *disk = container_of(base, FakeVolumeDisk, base);
        FakeDirectory *directory = fake_volume_directory(disk, name);

        if (!fake_volume_disk_takes_writes(disk))
                return error_set(error, -EIO, "cannot mark %s", name);
        if (generation > 0 && directory->content == VOLUME_NOTHING)
                directory->content = VOLUME_EMPTY;
        directory->mark = generation;
        if (generation > 0)
                directory->incoming = 0;
        return 0;
}

static int fake_remember(VolumeDisk *base, const char *name, uint64_t generation, Error *error) {
        FakeVolumeDisk *disk = container_of(base, FakeVolumeDisk, base);

        if (!fake_volume_disk_takes_writes(disk))
                return error_set(error, -EIO, "cannot note the generation of %s", name);
        fake_volume(disk, name)->seen = generation;
        return 0;
}

void fake_volume_disk_init(FakeVolumeDisk *disk) {
        static const VolumeDiskOps ops = {.look = fake_look, .mark = fake_mark, .remember = fake_remember};

        *disk = (FakeVolumeDisk){.base.ops = &ops};
}
