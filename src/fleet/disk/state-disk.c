/* A process has one state directory, and its writers have nothing else in common, so the answer is global. */
#include "fleet/disk/state-disk.h"

#include <errno.h>

static bool is_hanging;

void state_disk_set_hanging(bool hangs) {
        is_hanging = hangs;
}

int state_disk_check(Error *error) {
        return is_hanging ? error_set(error, -EIO, "the disk with fleet's state directory hangs") : 0;
}
