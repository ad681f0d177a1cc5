/*
 * copy-archive: a volume of a stored copy as a tar archive, and the reverse (src/data/copier/archive-job.c). Whoever may use it
 * reads all data of the machine, and can leave any file there, so it is only for those who are root anyway.
 */
#include <errno.h>

#include "base/json.h"
#include "fleet/api/copies.h"
#include "fleet/api/tunnel.h"
#include "fleet/unit/volume-name.h"

static bool is_volume(const char *name) {
        _cleanup_free_ char *normal = strdup(name);

        if (normal)
                volume_name_normalize(normal);
        return normal && str_equals(normal, name) && volume_name_check(name, NULL) >= 0;
}

/* Turns the list of names into the volumes of a manifest. */
static int read_volumes(json_t *request, Error *error) {
        const char *volume = json_text(request, "volume");
        json_auto_t *volumes = json_pack("{si}", volume, 0);
        json_t *entry;
        size_t i;

        json_array_foreach (json_object_get(request, "volumes"), i, entry) {
                const char *name = json_as_text(entry);

                if (!is_volume(name) || !volume_contains(volume, name))
                        return error_set(error, -EBADMSG, "\"volumes\" may name only volumes inside %s", volume);
                if (json_object_set_new(volumes, name, json_integer(0)) < 0)
                        return error_set(error, -ENOMEM, "out of memory");
        }
        return json_object_set(request, "volumes", volumes) < 0 ? error_set(error, -ENOMEM, "out of memory") : 0;
}

/* Returns the socket of the process. */
static int start_job(FleetApi *api, json_t *request, Error *error) {
        const char *what = json_text(request, "do");
        json_auto_t *job = NULL;
        int r;

        if (slice_find_word(slice_from("pack unpack look"), ' ', slice_from(what)) < 0)
                return error_set(error, -EBADMSG, "\"do\" must be pack, unpack or look");
        if (!is_volume(json_text(request, "volume")))
                return error_set(error, -EBADMSG, "\"volume\" must be the name of a volume");
        if (str_equals(what, "pack") && !copy_id_is_valid(json_text(request, "copy")))
                return error_set(error, -EBADMSG, "\"copy\" must be the ID of a copy");
        r = read_volumes(request, error);
        if (r < 0)
                return r;
        job = json_pack("{ss,sO}", "do", "archive", "request", request);
        return job ? local_copier_serve(api->copier, job, "", error) : error_set(error, -ENOMEM, "out of memory");
}

void fleet_copy_archive_handle(FleetApi *api, HttpRequest *request, const char *path) {
        const Slice text = http_request_body(request);
        json_auto_t *asked = NULL;
        Error error = ERROR_NONE;
        int fd;

        (void)path;
        if (!fleet_tunnel_is_trusted(request)) {
                fleet_fail(request, 403, "only voters and contexts with full access may export and import volumes");
                return;
        }
        if (!fleet_tunnel_is_for_here(api, request))
                return;
        asked = json_loadb(text.data, text.length, 0, NULL);
        fd = start_job(api, asked, &error);
        if (fd < 0)
                fleet_fail(request, fd == -EBADMSG ? 400 : 500, error.text);
        else
                fleet_tunnel_here(api, request, fd);
}
