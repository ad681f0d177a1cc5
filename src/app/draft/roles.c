/*
 * Reads "x-faering: {roles: …}" into lines of Role=. A role also counts among the service's names, so that the checks for
 * namesakes and for deploy keys see it. The unit's settings keep the mapping as "roles".
 */
#include <errno.h>

#include "app/draft/internal.h"
#include "base/json.h"
#include "fleet/unit/network-keys.h"

static bool has_name(const ServiceNetwork *network, const char *name) {
        for (size_t i = 0; network && i < network->names.length; i++)
                if (strcasecmp(network->names.items[i], name) == 0)
                        return true;
        return false;
}

static bool has_valid_form(const json_t *role) {
        const json_t *option = json_object_get(role, "optional") ?: json_object_get(role, "status_only");

        return json_is_string(role) || (*json_text(role, "check") && (!option || json_is_boolean(option)) &&
                                        json_object_size(role) == (option ? 2 : 1));
}

/* `rest` is what follows the name in the line of Role=. */
static int write_role(Drafting *service, const char *name, const char *rest, const json_t *role) {
        json_t *lines = json_object_get(service->unit, "X-Fleet");

        if (json_array_append_new(lines, json_sprintf("Role=%s%s", name, rest)) < 0)
                return -ENOMEM;
        if (json_flag(role, "status_only") && json_array_append_new(lines, json_sprintf("StatusRole=%s", name)) < 0)
                return -ENOMEM;
        return 0;
}

static int read_role(Drafting *service, const json_t *roles, const char *name, UnitNetworking *so_far, Error *error) {
        const json_t *role = json_object_get(roles, name);
        const char *check = json_is_string(role) ? json_as_text(role) : json_text(role, "check");
        _cleanup_free_ char *line = str_printf("%s %s%s", name, check, json_flag(role, "optional") ? " optional" : "");
        Service *record = service->record;
        Error why = ERROR_NONE;
        int r;

        if (!line)
                return -ENOMEM;
        if (!has_valid_form(role) || strpbrk(check, " \t\n\v\f\r"))
                return compose_refuse(service->project, roles, name, error,
                                      "a role must be a check such as http://localhost:8008/primary, without blanks, "
                                      "or {check: …, optional: true}, or {check: …, status_only: true}");
        if (unit_network_name_check(name, &why) < 0)
                return compose_refuse(service->project, roles, name, error, "%s", why.text);
        r = unit_networking_add_role(so_far, line, &why);
        if (r < 0)
                return r == -ENOMEM ? r : compose_refuse(service->project, roles, name, error, "%s", why.text);

        for (size_t i = 0; i < record->n_cluster; i++) {
                if (has_name(&record->cluster[i], name))
                        return compose_refuse(
                                service->project, roles, name, error,
                                "%s is already a name of all instances of %s. Rename the service or the role", name,
                                service->name);
                if (string_list_add(&record->cluster[i].names, name) < 0)
                        return -ENOMEM;
        }
        return write_role(service, so_far->roles[so_far->n_roles - 1].name, line + strlen(name), role);
}

static const char *why_without_roles(const Drafting *service) {
        const Service *record = service->record;

        if (record->kind != SERVICE_LASTING)
                return "it is a job or has a schedule, and does not keep running";
        if (*service->version->bound)
                return service->version->bound;
        if (*json_text(service->model, "network_mode") || record->n_cluster == 0)
                return "it has no network of its own";
        return NULL;
}

int app_draft_roles(Drafting *service, Error *error) {
        const json_t *own = json_object_get(service->model, "x-faering"), *role;
        _cleanup_(unit_networking_deinit) UnitNetworking so_far = {0};
        json_t *roles = json_object_get(own, "roles");
        const char *name;

        if (!roles)
                return 0;
        if (!json_is_object(roles))
                return compose_refuse(
                        service->project, own, "roles", error,
                        "roles must be a mapping of names to checks, such as {db: \"http://localhost:8008/primary\"}");
        if (json_object_size(roles) > 0 && why_without_roles(service))
                return compose_refuse(
                        service->project, own, "roles", error,
                        "roles are for services that keep running in the cluster network. %s does not, because %s",
                        service->name, why_without_roles(service));
        json_object_foreach (roles, name, role) {
                const int r = read_role(service, roles, name, &so_far, error);

                if (r < 0)
                        return r;
        }
        return json_object_set(service->unit, "roles", roles) < 0 ? -ENOMEM : 0;
}

/* ---- the whole project ---- */

static json_t *roles_of(const AppDraft *draft, const Service *service) {
        return json_object_get(json_object_get(json_object_get(draft->work, service->name), "unit"), "roles");
}

/* A service that would get connections for the role without any check. */
static const Service *find_namesake(const AppDraft *draft, const Service *service, const char *role) {
        version_foreach (draft->version, other)
                for (size_t i = 0; i < service->n_cluster && !json_object_get(roles_of(draft, other), role); i++)
                        if (has_name(service_membership(other, service->cluster[i].network), role))
                                return other;
        return NULL;
}

int app_check_roles(const ComposeProject *project, const AppDraft *draft, Error *error) {
        version_foreach (draft->version, service) {
                json_t *roles = roles_of(draft, service), *role;
                const char *name;

                json_object_foreach (roles, name, role) {
                        const Service *other = find_namesake(draft, service, name);

                        if (other)
                                return compose_refuse(project, roles, name, error,
                                                      "%s is a role of %s, but also a name of the service %s, which "
                                                      "would get a share of its connections. Rename one of them",
                                                      name, service->name, other->name);
                }
        }
        return 0;
}
