/* Finds an x-faering that is misspelt or stands in the wrong place. Compose ignores all "x-" keys, so nobody else would. */
#include <ctype.h>
#include <errno.h>

#include "app/draft/internal.h"
#include "base/json.h"
#include "base/suggest.h"
#include "base/text.h"

#define EXTENSION "x-faering"

/* "x-sharing" is near, too. So only one of our keys below it shows that ours was meant. */
static bool is_meant(const char *key, json_t *value) {
        char lower[2 * sizeof(EXTENSION)];
        const json_t *inner;
        const char *name;

        TEXT_COPY(lower, key);
        for (char *at = lower; *at; at++)
                *at = (char)tolower((unsigned char)*at);
        if (str_equals(lower, EXTENSION) || str_starts_with(lower, EXTENSION "."))
                return true;
        if (!suggest_nearest(lower, (const char *[]){EXTENSION}, 1))
                return false;
        json_object_foreach (value, name, inner)
                if (app_nearest_own_key(name))
                        return true;
        return false;
}

/* What lies below another "x-" key is a template, and counts where it is used. */
// NOLINTNEXTLINE(misc-no-recursion): the reader limits the depth
static int search(ComposeProject *project, json_t *node, bool is_its_place) {
        const bool has_services = node == json_object_get(project->model, "services");
        const char *key;
        json_t *value;
        size_t i;

        json_array_foreach (node, i, value)
                if (search(project, value, false) < 0)
                        return -ENOMEM;
        json_object_foreach (node, key, value) {
                int r = 0;

                if (is_its_place && str_equals(key, EXTENSION))
                        continue;
                if (is_meant(key, value) && is_its_place)
                        r = compose_warn(project, node, key, "%s has no effect; did you mean " EXTENSION "?", key);
                else if (is_meant(key, value))
                        r = compose_warn(project, node, key,
                                         "%s has no effect here: " EXTENSION
                                         " belongs directly into a service, or at the top of the file",
                                         key);
                else if (has_services || !str_starts_with(key, "x-"))
                        r = search(project, value, has_services);
                if (r < 0)
                        return r;
        }
        return 0;
}

int app_find_misplaced(ComposeProject *project) {
        return search(project, project->model, true);
}
