/* Answers the questions that a plan and a rollout must answer alike. */
#include "app/model/application.h"

#include <errno.h>

#include "base/text.h"

#include "app/model/writes.h"
#include "base/array.h"

void application_deinit(Application *app) {
        head_deinit(&app->head);
        app->current = version_unref(app->current);
        app->pending = version_unref(app->pending);
        while (app->n_superseded > 0)
                (void)version_unref(app->superseded[--app->n_superseded]);
        free(take_ptr(app->superseded));
        app->superseded_capacity = 0;
        instances_deinit(&app->instances);
}

int application_add_superseded(Application *app, Version *version) {
        if (array_reserve(&app->superseded, &app->superseded_capacity, app->n_superseded + 1) < 0)
                return -ENOMEM;
        app->superseded[app->n_superseded++] = version_ref(version);
        return 0;
}

const Service *application_service(const Application *app, const char *name) {
        const Service *service = version_service(app->pending, name);

        return service ? service : version_service(app->current, name);
}

const Instance *application_instance(const Application *app, const char *service, unsigned number) {
        return instances_find(&app->instances, app_unit_name(app->name, service, number, "service").text);
}

UnitVerdict application_verdict(const Application *app, const Instance *instance) {
        const Service *service = application_service(app, instance->service.text);

        return instance_verdict(instance, service ? service->kind : SERVICE_LASTING);
}

bool application_names_volume(const Application *app, const char *volume) {
        return (str_starts_with(volume, app->name) && volume[strlen(app->name)] == '.') ||
               string_list_contains(&app->head.volumes, volume);
}

/* ---- what is in the way ---- */

static bool is_port_wanted(const Application *app, const Version *version, const char *but, const char *port) {
        version_foreach (version, service)
                if (!str_equals(service->name, but) && string_list_contains(&service->ports, port) &&
                    application_replicas(app, service) > 0)
                        return true;
        return false;
}

/* Whether the service leaves the files of its database to another one. */
static bool hands_database_over(const Application *app, const Version *version, const Service *old) {
        const Service *new = version_service(version, old->name);

        if (old->kind != SERVICE_LASTING || !services_share_database(old, old))
                return false;
        if (application_replicas(app, new) > 0 && (services_share_database(old, new) || service_equals(old, new)))
                return false;
        version_foreach (version, other)
                if (other->kind == SERVICE_LASTING && application_replicas(app, other) > 0 &&
                    services_share_database(old, other))
                        return true;
        return false;
}

/* Appends the lines of a unit that fleet takes from its stored text, and not from the one that a machine runs. */
static void list_claims(const Service *service, Buffer *to) {
        static const char keys[] = "InternalNetwork MachineMetadata MachineName Network Port Publish Redirect";
        Slice rest = slice_from(service->unit), line;

        while (slice_split(&rest, '\n', &line))
                if (slice_find_word(slice_from(keys), ' ', (Slice){line.data, strcspn(line.data, "=\n")}) >= 0)
                        (void)buffer_append(to, line.data, line.length);
}

/* Whether a global unit cannot go from the one text to the other machine by machine. */
static bool cannot_roll(const Service *old, const Service *new) {
        _cleanup_buffer_ Buffer before = BUFFER_INIT, after = BUFFER_INIT;

        if (!old->is_global || !new->is_global)
                return old->is_global != new->is_global;
        list_claims(old, &before);
        list_claims(new, &after);
        return !str_equals(text_of(&before), text_of(&after));
}

/*
 * As it was, the service may hold a port or a database that another one wants, or be in a bridge whose settings change. It may change
 * between bridges and the cluster network, where it would not reach the others. Or it gets its first upload, which must go
 * to a machine that only the new unit can choose.
 */
static bool blocks(const Application *app, const Version *version, const Version *earlier, const char *service) {
        const Service *old = version_service(earlier, service), *new = version_service(version, service);
        const AppName folder = app_folder_volume(app->name);

        if (!old)
                return false;
        for (size_t i = 0; i < old->ports.length; i++)
                if (is_port_wanted(app, version, service, old->ports.items[i]))
                        return true;
        for (size_t i = 0; i < old->bridges.length; i++)
                if (bridge_changes(earlier->networks, version->networks, old->bridges.items[i]))
                        return true;
        if (!new)
                return false;
        return old->is_spread != new->is_spread || hands_database_over(app, version, old) || cannot_roll(old, new) ||
               (new->is_spread && version->uploads.length > 0 && string_list_contains(&new->volumes, folder.text) &&
                !string_list_contains(&old->volumes, folder.text));
}

bool application_is_in_the_way(const Application *app, const Version *version, const char *service) {
        for (size_t i = 0; i < app->n_superseded; i++)
                if (blocks(app, version, app->superseded[i], service))
                        return true;
        return blocks(app, version, app->pending, service) || blocks(app, version, app->current, service);
}

/* ---- machines that are away ---- */

const char *application_why_away(const Application *app, const Version *version, const char *service) {
        const unsigned replicas = application_replicas(app, version_service(version, service));

        for (unsigned number = 1; number <= replicas; number++) {
                const Instance *instance = application_instance(app, service, number);

                if (instance_is_away(instance) && *instance->waiting && version_stays_with_data(version, service))
                        return instance->waiting;
        }
        return NULL;
}

/* A job hands on what it needs, as in the units. A service that runs does so only for as long as it runs. */
static bool hands_on(const Application *app, const Service *other) {
        const UnitVerdict verdict = instance_verdict(application_instance(app, other->name, 1), other->kind);

        return other->kind == SERVICE_JOB || !verdict_is_ready(&verdict);
}

int application_find_blocked(const Application *app, const Version *version, Pairs *blocked) {
        version_foreach (version, service) {
                const char *own = application_why_away(app, version, service->name);
                _cleanup_free_ char *why = own ? strdup(own) : NULL;

                for (size_t i = 0; !own && i < service->n_needs; i++) {
                        const Service *other = version_service(version, service->needs[i].service);

                        if (!other || service->needs[i].is_optional || !pairs_has(blocked, other->name) ||
                            !hands_on(app, other))
                                continue;
                        own = pairs_get(blocked, other->name);
                        why = str_printf("it depends on %s, and %s", other->name, own);
                }
                if (own && (!why || pairs_set(blocked, service->name, why) < 0))
                        return -ENOMEM;
        }
        return 0;
}

/* ---- the order ---- */

static bool shares_namespace(const Service *service) {
        for (size_t i = 0; i < service->together.length; i++)
                if (str_starts_with(service->together.items[i], "container:") ||
                    str_starts_with(service->together.items[i], "host:"))
                        return true;
        return service->n_cluster == 0; /* then it has the host's network, or none */
}

/* `allowing` is the service in the file that says which data may have several writers. That also holds for other versions. */
static bool writes_alone(const Version *version, const Service *allowing) {
        const Service *service = version_service(version, allowing->name);

        if (!service || !service_writes_alone(service))
                return false;
        return !allowing->may_overlap || !service_writes_within(service, allowing);
}

/* On the way back from a failed change, the file of that change still counts, since its additional instance serves. */
static bool has_single_writer(const Application *app, const Version *version, const Service *service) {
        const Service *failed = version_service(app->pending, service->name);
        const bool goes_back = version->number == version_number(app->current);
        const Service *allowing = goes_back && failed && failed->may_overlap ? failed : service;

        for (size_t i = 0; i < app->n_superseded; i++)
                if (writes_alone(app->superseded[i], allowing))
                        return true;
        return writes_alone(version, allowing) || writes_alone(app->current, allowing) ||
               writes_alone(app->pending, allowing);
}

Order application_order(const Application *app, const Version *version, const Service *service) {
        const char *asked = pairs_get(&app->head.options.orders, service->name);
        const unsigned replicas = application_replicas(app, service);

        if (service->is_global)
                return application_is_in_the_way(app, version, service->name) ? ORDER_IN_THE_WAY : ORDER_GLOBAL;
        if (has_single_writer(app, version, service))
                return ORDER_WRITES_DATA;
        if (application_is_in_the_way(app, version, service->name))
                return ORDER_IN_THE_WAY;
        if (!service->is_spread)
                return ORDER_ON_BRIDGES;
        if (shares_namespace(service))
                return ORDER_SHARES_NAMESPACE;
        if (service->ports.length > 0 && service_shares_machine(service))
                return ORDER_FIXED_PORT;
        if (service->is_apart && service_shares_machine(service))
                return ORDER_APART;
        if (str_equals(asked, "stop-first"))
                return ORDER_FILE_SAYS_SO;
        if (service->kind != SERVICE_LASTING || replicas == 0 || replicas == APP_REPLICAS_MAX)
                return ORDER_SEVERAL;
        if (str_equals(asked, "start-first"))
                return ORDER_STARTS_FIRST;
        if (replicas > 1)
                return ORDER_SEVERAL;
        if (service->publish.keys.length == 0)
                return ORDER_UNPUBLISHED;
        if (service->health_msec == 0)
                return ORDER_UNCHECKED;
        return app->head.starts_first ? ORDER_STARTS_FIRST : ORDER_FROM_BEFORE;
}
