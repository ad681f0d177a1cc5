/*
 * writers: the other containers that can write to the volumes of applications on this machine, or with ?machine=ID on
 * another. faering-copy finds them, since it blocks on engines and disks, and can be killed when the client has gone.
 */
#include <errno.h>

#include "base/app-labels.h"
#include "base/json.h"
#include "fleet/api/handlers.h"
#include "fleet/registry/volumes.h"

typedef struct Search {
        HttpRequest *request;
        LocalCopier *copier;
        CopierJob *job;
        json_t *answer;
} Search;

static void search_free(Search *search) {
        json_decref(search->answer);
        free(search);
}

static void respond(HttpRequest *request, const json_t *answer) {
        _cleanup_free_ char *text = json_dumps(answer, JSON_COMPACT);
        _cleanup_buffer_ Buffer body = BUFFER_INIT;

        (void)buffer_append_string(&body, text ? text : "{\"problem\":\"out of memory\"}");
        fleet_respond_json(request, &body);
}

static void on_gone(HttpRequest *request) {
        Search *search = http_request_data(request);

        if (!local_copier_is_closed(search->copier))
                local_copier_seam(search->copier)->cancel(search->job, true);
        search_free(search);
}

static void on_told(void *userdata, json_t *news) {
        (void)json_object_update(((Search *)userdata)->answer, news);
}

static void on_ended(void *userdata, bool succeeded) {
        Search *search = userdata;

        if (!succeeded && !json_object_get(search->answer, "problem"))
                (void)json_object_set_new(search->answer, "problem", json_string("faering-copy has ended early"));
        http_request_set_gone(search->request, NULL, false);
        respond(search->request, search->answer);
        search_free(search);
}

/* Sets the volumes at home here as keys: in `own` those of applications, in `declared` those that other units name. */
static int list_volumes(const FleetApi *api, json_t *own, json_t *declared) {
        map_foreach (registry_units(api->registry), entry) {
                const RegistryUnit *unit = entry->value;
                _cleanup_string_list_ StringList names = {0};

                if (unit->text && unit_text_volumes(slice_from(unit->text), unit->name, &names) == -ENOMEM)
                        return -ENOMEM;
                for (size_t i = 0; unit->text && i < names.length; i++) {
                        const RegistryVolume *volume = registry_volume(api->registry, names.items[i]);

                        if (volume && str_equals(volume->record.machine, api->machine) &&
                            json_object_set(strstr(unit->text, APPLICATION_UNIT_MARK) ? own : declared, volume->name,
                                            json_true()) < 0)
                                return -ENOMEM;
                }
        }
        return 0;
}

static int begin_search(FleetApi *api, HttpRequest *request, Error *error) {
        static const CopierEvents events = {.told = on_told, .ended = on_ended};
        json_auto_t *own = json_object(), *declared = json_object();
        json_auto_t *job = json_pack("{s:s, s:O}", "do", "writers", "volumes", own);
        json_auto_t *answer = json_pack("{s:[], s:O}", "writers", "declared", declared);
        _cleanup_free_ Search *search = calloc(1, sizeof(*search));
        Copier *copier = local_copier_seam(api->copier);
        int r;

        if (!job || !answer || !search || list_volumes(api, own, declared) < 0)
                return error_set(error, -ENOMEM, "out of memory");
        if (json_object_size(own) == 0) {
                respond(request, answer);
                return 0;
        }
        *search = (Search){.request = request, .copier = api->copier};
        r = copier->start(copier, job, &events, search, &search->job, error);
        if (r < 0)
                return r;
        search->answer = take_ptr(answer);
        http_request_set_data(request, take_ptr(search));
        http_request_set_gone(request, on_gone, true);
        return 0;
}

void fleet_writers_handle(FleetApi *api, HttpRequest *request, const char *path) {
        Error error = ERROR_NONE;

        (void)path;
        if (!fleet_relay_if_named(api, request, "the containers are") && begin_search(api, request, &error) < 0)
                fleet_fail(request, 500, error.text);
}
