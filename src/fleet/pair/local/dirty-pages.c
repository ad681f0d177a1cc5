/*
 * The dirty pages of a frozen device count against the limit of the whole machine, and Linux then slows every writer
 * down. These settings keep a mirror and its neighbours apart.
 */
#include <errno.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "fleet/pair/local/acts.h"
#include "os/file.h"

#define SHARE "10" /* per cent of the machine's limit */

static int set(dev_t device, const char *setting, const char *value, Error *error) {
        const PairPath path = pair_disk_setting(device, pair_path("bdi/%s", setting).text);
        const int r = file_write(path.text, value);

        return r < 0 ? error_set_errno(error, r, "cannot write to %s", path.text) : 0;
}

/* With a strict limit, a writer is judged by the dirty pages of its own disk, and not by those of the machine. */
static int give_share(dev_t device, const char *bound, Error *error) {
        const int r = set(device, bound, SHARE, error);

        return r < 0 ? r : set(device, "strict_limit", "1", error);
}

static int shield_disk_of(const char *path, Error *error) {
        struct stat info;

        if (stat(path, &info) < 0)
                return error_set_errno(error, -errno, "cannot look at %s", path);
        if (major(info.st_dev) == 0) /* as Btrfs. Only fleet's state can lie there, whose small writes go on anyway */
                return 0;
        return give_share(info.st_dev, "min_ratio", error);
}

/* The mirror's own limit does not hold for a file that another control group has written last. */
int pair_limit_dirty_pages(const PairSite *site, Error *error) {
        int r = give_share(makedev(DRBD_MAJOR, site->record.minor), "max_ratio", error);

        if (r < 0)
                return r;
        r = shield_disk_of(site->state_dir, error);
        if (r < 0)
                return r;
        return shield_disk_of(site->volumes_dir, error);
}
