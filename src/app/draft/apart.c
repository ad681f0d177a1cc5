/*
 * Keeps services on different machines: those that have a word of "x-faering: {apart: …}" in common, and the instances of
 * each. The rule becomes Conflicts= in their units, so fleet keeps to it in all that it does, also after a fall-back.
 */
#include <errno.h>

#include "app/draft/internal.h"
#include "base/json.h"

static const json_t *own_keys_of(const AppDraft *draft, const Service *service) {
        return json_object_get(json_object_get(json_object_get(draft->work, service->name), "model"), "x-faering");
}

static bool is_word_or_list(const json_t *value) {
        for (size_t i = 0; i < json_array_size(value); i++)
                if (!*json_item(value, i))
                        return false;
        return json_array_size(value) + json_string_length(value) > 0;
}

int app_read_apart(Drafting *service, Error *error) {
        const json_t *own = json_object_get(service->model, "x-faering"), *value = json_object_get(own, "apart");
        const json_t *placement = json_object_get(json_object_get(service->model, "deploy"), "placement");
        Service *record = service->record;

        if (value && !json_is_boolean(value) && !is_word_or_list(value))
                return compose_refuse(service->project, own, "apart", error,
                                      "apart must be true, or a word that the services have in common, or a list of "
                                      "such words");
        record->is_apart = value && !json_is_false(value);
        if (record->is_apart && (record->is_global || record->kind != SERVICE_LASTING))
                return compose_refuse(service->project, own, "apart", error, "%s cannot be kept apart, because it %s",
                                      service->name,
                                      record->is_global ? "is global, and runs on each machine"
                                                        : "is a job or has a schedule, and does not keep running");
        if (json_int(placement, "max_replicas_per_node") != 1 || record->is_global || record->has_old_placement)
                return 0;
        if (record->kind != SERVICE_LASTING)
                return compose_warn(service->project, placement, "max_replicas_per_node",
                                    "max_replicas_per_node has no effect on a job, or on a service with a schedule");
        record->is_apart = true;
        return 0;
}

/* ---- who is kept from whom ---- */

static bool has_word(const json_t *value, const char *word) {
        return json_has_text(value, word) || (json_is_string(value) && str_equals(json_string_value(value), word));
}

static int add_partners(ComposeProject *project, const AppDraft *draft, Service *service, const char *word) {
        size_t instances = 0;

        version_foreach (draft->version, other) {
                if (!has_word(json_object_get(own_keys_of(draft, other), "apart"), word))
                        continue;
                instances += max_of(other->replicas, 1U);
                if (list_add_once(&service->apart, other->name) < 0)
                        return -ENOMEM;
        }
        if (instances > 1)
                return 0;
        return compose_warn(project, own_keys_of(draft, service), "apart",
                            "no other service has the word \"%s\" under apart. Give the same word to all that must be "
                            "on different machines",
                            word);
}

static int check_group(const ComposeProject *project, const AppDraft *draft, const Service *service, Error *error) {
        _cleanup_string_list_ StringList group = {0};

        if (version_group_of(draft->version, service->name, &group) < 0)
                return -ENOMEM;
        for (size_t i = 1; i < group.length; i++)
                if (string_list_contains(&service->apart, group.items[i]))
                        return compose_refuse(
                                project, own_keys_of(draft, service), "apart", error,
                                "%s and %s must be apart, but they must also share a machine: %s%s", service->name,
                                group.items[i],
                                service->is_spread ? "a volume, a path, a folder beside the Compose file, a bridge or "
                                                     "a namespace joins them, perhaps by way of a third service. Give "
                                                     "each a named volume of its own"
                                                   : "the project needs bridges, because ",
                                draft->version->bound);
        return 0;
}

int app_draft_apart(ComposeProject *project, AppDraft *draft, Error *error) {
        version_foreach (draft->version, service) {
                const json_t *value = json_object_get(own_keys_of(draft, service), "apart");
                int r;

                if (!service->is_apart)
                        continue;
                if (string_list_add(&service->apart, service->name) < 0 ||
                    (json_is_string(value) && add_partners(project, draft, service, json_string_value(value)) < 0))
                        return -ENOMEM;
                for (size_t i = 0; i < json_array_size(value); i++)
                        if (add_partners(project, draft, service, json_item(value, i)) < 0)
                                return -ENOMEM;
                string_list_sort(&service->apart);
                r = check_group(project, draft, service, error);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* ---- the unit ---- */

/*
 * A conflict holds in both directions, so a new member of a database need not restart the others: its own unit names them.
 * Nor does a member that has gone, whose name matches nothing.
 */
static bool earlier_lines_suffice(const Version *version, const Service *service, const Version *earlier) {
        const Service *old = version_service(earlier, service->name);

        if (!old || !old->is_apart || !service->is_apart)
                return false;
        version_foreach (version, other) {
                const Service *theirs = version_service(earlier, other->name);
                const bool is_wanted = string_list_contains(&service->apart, other->name);
                const bool is_named_there =
                        !theirs || !theirs->is_apart || service_conflicts_with(theirs, version->name, service->name);

                if (service_conflicts_with(old, version->name, other->name) ? !is_wanted : is_wanted && !is_named_there)
                        return false;
        }
        return true;
}

void app_write_conflicts(const Version *version, const Service *service, const Version *earlier, Buffer *to) {
        Slice rest, line;

        if (!earlier_lines_suffice(version, service, earlier)) {
                for (size_t i = 0; i < service->apart.length; i++)
                        service_write_conflict(version->name, service->apart.items[i], to);
                return;
        }
        rest = slice_from(version_service(earlier, service->name)->unit);
        while (slice_split(&rest, '\n', &line))
                if (str_starts_with(line.data, "Conflicts="))
                        (void)buffer_printf(to, "%.*s\n", (int)line.length, line.data);
}
