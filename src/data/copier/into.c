/* A mirror that is aborted loses what was not synced, as a machine does that loses its power. So a session notes the mount. */
#include "data/copier/into.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/json.h"

int into_open(Into *into, const Job *job, const json_t *place, uint64_t generation, Error *error) {
        const PairSite site = {.name = json_text(place, "pair")};
        struct stat mounted;

        *into = (Into){.job = *job};
        if (!place)
                return 0;
        if (!pair_name_is_valid(site.name) || generation == 0)
                return error_set(error, -EINVAL, "the job names no mirror");
        local_volumes_init(&into->job.volumes, job->volumes.state_dir, into->folder.text);
        if (json_flag(place, "leaves")) {
                into->folder = pair_arrivals_folder(local_volumes_folder(&job->volumes), site.name);
                return 0;
        }
        into->folder = pair_inner_folder(site.name, generation);
        if (stat(pair_run_path(&site, PAIR_MOUNTED_FILE).text, &mounted) < 0)
                return error_set(error, JOB_TEMPORARY, "the mirror is not mounted now");
        (void)snprintf(into->mount, sizeof(into->mount), "%" PRIu64 " %" PRIu64 ".%ld", (uint64_t)mounted.st_ino,
                       (uint64_t)mounted.st_mtim.tv_sec, mounted.st_mtim.tv_nsec);
        return 0;
}
