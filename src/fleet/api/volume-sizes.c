/*
 * volume-sizes: how large the volumes on this machine are, or with ?machine=ID on another. They are added up on a
 * worker thread when somebody asks, for a limited time and for one client at a time.
 */
#include <errno.h>
#include <fts.h>
#include <sys/stat.h>

#include "fleet/api/handlers.h"
#include "fleet/registry/volumes.h"

enum { MEASURE_MSEC = 3000, BLOCK_BYTES = 512 }; /* below the time for which a relay waits */

typedef struct Measuring {
        uv_work_t work;
        FleetApi *api;
        HttpRequest *request;    /* NULL: the client is gone */
        StringList names, paths; /* these and the body are the thread's while it runs */
        Buffer body;
} Measuring;

static Measuring *measuring_free(Measuring *measuring) {
        string_list_deinit(&measuring->names);
        string_list_deinit(&measuring->paths);
        buffer_deinit(&measuring->body);
        free(measuring);
        return NULL;
}

CLEANUP_DEFINE(Measuring, measuring_free)

/* Adds up regular files, without their holes. False: the time was up, or a part could not be read. */
static bool add_up(char *path, Usec end, uint64_t *bytes) {
        char *const paths[] = {path, NULL};
        FTS *tree = fts_open(paths, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR | FTS_XDEV, NULL);
        bool whole = true;
        const FTSENT *entry;

        if (!tree)
                return false;
        while ((entry = fts_read(tree)) && clock_monotonic() < end) {
                const struct stat *status = entry->fts_statp;

                if (entry->fts_info == FTS_F)
                        *bytes += (uint64_t)min_of(status->st_size, (off_t)status->st_blocks * BLOCK_BYTES);
                whole = whole && entry->fts_info != FTS_DNR && entry->fts_info != FTS_ERR;
        }
        (void)fts_close(tree);
        return whole && !entry;
}

static void measure(uv_work_t *work) {
        Measuring *measuring = container_of(work, Measuring, work);
        JsonWriter json = json_writer(&measuring->body);
        Usec end = clock_monotonic() + MEASURE_MSEC * USEC_PER_MSEC;

        json_begin_object(&json);
        json_field_object(&json, "sizes");
        for (size_t i = 0; i < measuring->names.length; i++) {
                Usec now = clock_monotonic(), share = (end - min_of(now, end)) / (measuring->names.length - i);
                uint64_t bytes = 0;
                bool whole = add_up(measuring->paths.items[i], now + share, &bytes);

                json_field_object(&json, measuring->names.items[i]);
                json_field_u64(&json, "bytes", bytes);
                json_field_bool(&json, "whole", whole);
                json_end_object(&json);
        }
        json_end_object(&json);
        json_end_object(&json);
}

static void on_measured(uv_work_t *work, int status) {
        Measuring *measuring = container_of(work, Measuring, work);

        (void)status; /* nobody cancels it */
        measuring->api->measuring = false;
        if (measuring->request) {
                http_request_set_gone(measuring->request, NULL, false);
                fleet_respond_json(measuring->request, &measuring->body);
        }
        measuring_free(measuring);
}

static void on_gone(HttpRequest *request) {
        ((Measuring *)http_request_data(request))->request = NULL;
}

static int begin_measuring(FleetApi *api, HttpRequest *request) {
        const RegistryMachine *self = registry_machine(api->registry, api->machine);
        _cleanup_(measuring_freep) Measuring *measuring = calloc(1, sizeof(*measuring));

        if (!measuring)
                return -ENOMEM;
        *measuring = (Measuring){.api = api, .request = request};
        map_foreach (registry_volumes(api->registry), entry) {
                const RegistryVolume *volume = entry->value;
                const RegistryReport *told = self ? map_get(&self->reports, slice_from(volume->name)) : NULL;

                if (told && told->report.found.content != VOLUME_NOTHING &&
                    (string_list_add(&measuring->names, volume->name) < 0 ||
                     string_list_take(&measuring->paths, api->volume_files(api->userdata, volume->name)) < 0))
                        return -ENOMEM;
        }
        if (uv_queue_work(http_request_loop(request), &measuring->work, measure, on_measured) < 0)
                return -ENOMEM;
        api->measuring = true;
        http_request_set_data(request, take_ptr(measuring));
        http_request_set_gone(request, on_gone, false);
        return 0;
}

void fleet_volume_sizes_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const RegistryMachine *machine;

        (void)path;
        if (!fleet_named_machine(api, request, &machine))
                return;
        else if (machine && !str_equals(machine->id, api->machine) && !http_request_listener_data(request))
                fleet_relay(api, request, machine,
                            &(FleetRelay){.target = "/faering/v1/volume-sizes", .what = "the volume is"});
        else if (api->measuring)
                fleet_fail(request, 503, "the volumes are being measured for another client; try again");
        else if (begin_measuring(api, request) < 0)
                fleet_fail(request, 500, "out of memory");
}
