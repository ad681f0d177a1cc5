/* Reads "x-faering: {same_data: true}" into SameData=, and refuses a service whose instances could not each have the data. */
#include <errno.h>

#include "app/draft/internal.h"
#include "base/json.h"

int app_read_same_data(Drafting *service, Error *error) {
        const json_t *own = json_object_get(service->model, "x-faering"), *wish = json_object_get(own, "same_data");

        if (wish && !json_is_boolean(wish))
                return compose_refuse(service->project, own, "same_data", error, "same_data must be true or false");
        service->record->has_same_data = json_is_true(wish);
        return json_is_true(wish) ? app_list_add(json_object_get(service->unit, "X-Fleet"), "SameData=true") : 0;
}

static const char *find_common_volume(const Service *service) {
        for (size_t i = 0; i < service->volumes.length; i++)
                if (!strstr(service->volumes.items[i], APP_INSTANCE))
                        return service->volumes.items[i];
        return NULL;
}

static int check_service(const ComposeProject *project, const json_t *own, const Version *version,
                         const Service *service, Error *error) {
        const char *recovery = json_text(own, "recover_after");

        if (service->kind != SERVICE_LASTING || service->is_global)
                return compose_refuse(project, own, "same_data", error, "%s cannot have same_data, because it %s",
                                      service->name,
                                      service->is_global ? "is global, and its data is never copied"
                                                         : "is a job or has a schedule, and does not keep running");
        if (service->volumes.length == 0)
                return compose_refuse(project, own, "same_data", error,
                                      "%s has same_data, but no data. Give it a volume without a name, such as "
                                      "\"volumes: [/data]\", also if its image has a VOLUME line",
                                      service->name);
        if (find_common_volume(service))
                return compose_refuse(project, own, "same_data", error,
                                      "with same_data, each instance of %s needs data of its own, but all would share "
                                      "%s. Use a volume without a name, such as \"volumes: [/data]\"",
                                      service->name, find_common_volume(service));
        if (service_shares_machine(service))
                return compose_refuse(project, own, "same_data", error,
                                      "with same_data, each instance of %s is placed by itself. But they must share a "
                                      "machine, because %s",
                                      service->name,
                                      service->is_spread ? "a volume, a folder, a bridge or a namespace joins them "
                                                           "with each other or with another service"
                                                         : version->bound);
        if (json_object_get(own, "mirror") && !copies_is_never(COPY_KEY_MIRROR, json_text(own, "mirror")))
                return compose_refuse(
                        project, own, "mirror", error,
                        "%s has same_data, so it replicates by itself, and needs no mirror. Remove one of the two",
                        service->name);
        if (*recovery && !copies_is_never(COPY_KEY_RECOVER, recovery))
                return compose_refuse(project, own, "recover_after", error,
                                      "%s has same_data, so it goes on with its other instances, and recover_after "
                                      "does not apply. Remove one of the two",
                                      service->name);
        return 0;
}

int app_check_same_data(const ComposeProject *project, const AppDraft *draft, Error *error) {
        version_foreach (draft->version, service) {
                const json_t *model = json_object_get(json_object_get(draft->work, service->name), "model");
                const int r = service->has_same_data ? check_service(project, json_object_get(model, "x-faering"),
                                                                     draft->version, service, error)
                                                     : 0;

                if (r < 0)
                        return r;
        }
        return 0;
}
