/* Reads "several_writers" of a service: true for all its data, or a list of its mounts. app/model/writes.c acts on it. */
#include "app/draft/several-writers.h"

#include <errno.h>

#include "base/json.h"

/* Whether the two paths differ at most by slashes at their ends. */
static bool is_same_path(const char *a, const char *b) {
        while (*a && *a == *b) {
                a++;
                b++;
        }
        return a[strspn(a, "/")] == '\0' && b[strspn(b, "/")] == '\0';
}

static int add_entry(Drafting *service, const json_t *own, const json_t *entry, Error *error) {
        const char *name = json_as_text(entry);
        const json_t *mount;
        bool is_found = false;
        size_t i;

        if (!*name)
                return compose_refuse(service->project, own, "several_writers", error,
                                      "several_writers must be true, false or a list of the service's volumes");
        json_array_foreach (json_object_get(service->model, "volumes"), i, mount) {
                const char *source = json_text(mount, "source"), *target = json_text(mount, "target");

                if (!(*source && is_same_path(name, source)) && !is_same_path(name, target))
                        continue;
                is_found = true;
                if (list_add_once(&service->record->several_writers_at, target) < 0)
                        return -ENOMEM;
        }
        if (is_found)
                return 0;
        return compose_refuse(service->project, own, "several_writers", error,
                              "%s has no volume \"%s\". Give the name of one of its volumes, or the path at which the "
                              "container has it",
                              service->name, name);
}

int app_read_several_writers(Drafting *service, const json_t *own, Error *error) {
        const json_t *value = json_object_get(own, "several_writers"), *entry;
        size_t i;

        service->record->has_several_writers = json_is_true(value);
        if (!value || json_is_boolean(value))
                return 0;
        if (!json_is_array(value))
                return add_entry(service, own, value, error);
        json_array_foreach (value, i, entry) {
                const int r = add_entry(service, own, entry, error);

                if (r < 0)
                        return r;
        }
        return 0;
}
