#pragma once
/* The seam of fleet/illness/probes.h on this machine. */
#include "fleet/agent/local/local-echo.h"
#include "fleet/agent/local/local-stalls.h"
#include "fleet/disk/disk-watch.h"
#include "fleet/disk/volume-disk.h"
#include "net/http-client.h"

/* As Probes.is_storeless. */
typedef bool (*LocalStoreDisk)(void *userdata, bool is_ill);

typedef struct LocalProbes {
        Probes base;
        uv_loop_t *loop; /* NULL: it is not initialized, or closed */
        const LocalVolumes *volumes;
        HttpClient *http;
        LocalStoreDisk note_store_disk;
        void *userdata;

        DiskWatch watch;
        StringList store_folders; /* when the store last ran */
        uint64_t surveyed;        /* a digest of the volumes of the last survey */
        Usec next_survey;

        HttpCall *question; /* to the container engine; NULL: none is open */
        Usec asked;
        EngineAnswer answer; /* that has not been passed on yet */
        Error problem;
        bool has_own_engine;
        bool engine_hangs; /* it has let the last question time out, and has not answered since */

        LocalEcho echo;
        StallWatch *stalls; /* NULL before the first tick */
} LocalProbes;

/* Borrows all. */
void local_probes_init(LocalProbes *probes, uv_loop_t *loop, const LocalVolumes *volumes, HttpClient *http,
                       LocalStoreDisk note_store_disk, void *userdata);

/* Before `http` is closed. It takes a zeroed one, too. No slot is called afterwards. */
void local_probes_close(LocalProbes *probes);
