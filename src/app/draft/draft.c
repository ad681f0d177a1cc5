/* Puts the services in order, and drafts each: its dependencies and container. Other files do its mounts, networks and unit. */
#include <errno.h>

#include "app/compose/container.h"
#include "app/draft/internal.h"
#include "base/app-labels.h"
#include "base/json.h"
#include "fleet/unit/volume-name.h"

/* Docker's defaults for a health check. */
enum { INTERVAL_MSEC = 30000, TIMEOUT_MSEC = 30000, RETRIES = 3, NSEC_PER_MSEC = 1000000 };

void app_draft_deinit(AppDraft *draft) {
        (void)version_unref(draft->version);
        pairs_deinit(&draft->orders);
        json_decref(draft->work);
        *draft = (AppDraft){0};
}

/* ---- dependencies ---- */

/* Kahn's algorithm, in the order of the model. The reader has refused cycles. */
static int put_in_order(const json_t *services, json_t *order) {
        json_auto_t *waiting = json_object(), *followers = json_object();
        const json_t *service, *how;
        const char *name, *other;

        json_object_foreach ((json_t *)services, name, service) {
                json_int_t count = 0;

                json_object_foreach (json_object_get(service, "depends_on"), other, how) {
                        if (!json_object_get(services, other))
                                continue;
                        if (!json_object_get(followers, other) &&
                            json_object_set_new(followers, other, json_array()) < 0)
                                return -ENOMEM;
                        if (json_array_append_new(json_object_get(followers, other), json_string(name)) < 0)
                                return -ENOMEM;
                        count++;
                }
                if ((count > 0 ? json_object_set_new(waiting, name, json_integer(count))
                               : json_array_append_new(order, json_string(name))) < 0)
                        return -ENOMEM;
        }
        for (size_t i = 0; i < json_array_size(order); i++) {
                const json_t *next = json_object_get(followers, json_item(order, i));

                for (size_t k = 0; k < json_array_size(next); k++) {
                        json_t *count = json_object_get(waiting, json_item(next, k));

                        (void)json_integer_set(count, json_integer_value(count) - 1);
                        if (json_integer_value(count) == 0 && json_array_append(order, json_array_get(next, k)) < 0)
                                return -ENOMEM;
                }
        }
        return json_array_size(order) == json_object_size(services) ? 0 : -ELOOP;
}

static NeedKind condition_of(const json_t *how) {
        const char *condition = json_text(how, "condition");

        if (str_equals(condition, "service_healthy"))
                return NEED_HEALTHY;
        return str_equals(condition, "service_completed_successfully") ? NEED_DONE : NEED_STARTED;
}

static int read_needs(Drafting *service, Error *error) {
        json_t *all = json_object_get(service->model, "depends_on"), *how;
        const char *name;

        json_object_foreach (all, name, how) {
                const Service *other = version_service(service->version, name);
                const bool is_optional = json_is_false(json_object_get(how, "required"));

                if (!other || other->replicas == 0) /* as in Compose */
                        continue;
                if (other->kind == SERVICE_SCHEDULED)
                        return compose_refuse(service->project, all, name, error,
                                              "%s runs on a schedule, so %s cannot wait for it", name, service->name);
                /* A service with the same data in each instance works although the machine of one is away. */
                if ((is_optional || other->has_same_data) &&
                    app_list_add(json_object_get(service->unit, "optional"), name) < 0)
                        return -ENOMEM;
                if (is_optional && !other->has_same_data &&
                    compose_warn(service->project, how, "required",
                                 "%s waits for %s all the same, since that is deployed, unless its machine is away",
                                 service->name, name) < 0)
                        return -ENOMEM;
                /* A job that has finished is not started again, so others can wait only for its end. */
                if (service_add_need(service->record, name, other->kind == SERVICE_JOB ? NEED_DONE : condition_of(how),
                                     false) < 0 ||
                    (json_flag(how, "restart") && app_list_add(json_object_get(service->unit, "follows"), name) < 0))
                        return -ENOMEM;
        }
        return 0;
}

/* The names of the services whose end another one waits for. */
static json_t *find_jobs(const json_t *services) {
        json_t *jobs = json_object();
        const json_t *service, *how;
        const char *name, *other;

        json_object_foreach ((json_t *)services, name, service)
                json_object_foreach (json_object_get(service, "depends_on"), other, how)
                        if (condition_of(how) == NEED_DONE)
                                (void)json_object_set_new(jobs, other, json_true());
        return jobs;
}

/* ---- a service ---- */

/* check_all_replicas() refuses a number that is too large. */
static unsigned read_replicas(const json_t *model) {
        const json_t *count =
                json_object_get(model, "scale") ?: json_object_get(json_object_get(model, "deploy"), "replicas");

        return count ? (unsigned)min_of((uint64_t)json_integer_value(count), (uint64_t)APP_REPLICAS_MAX + 1) : 1;
}

/* Only when all services are drafted is it known whose instances share a machine. */
static int check_all_replicas(const ComposeProject *project, const AppDraft *draft, Error *error) {
        version_foreach (draft->version, service) {
                const json_t *model = json_object_get(json_object_get(draft->work, service->name), "model");
                const bool has_scale = json_object_get(model, "scale");
                Error why = ERROR_NONE;

                if (service_check_replicas(service, service->replicas, &why) < 0)
                        return compose_refuse(project, has_scale ? model : json_object_get(model, "deploy"),
                                              has_scale ? "scale" : "replicas", error, "%s", why.text);
        }
        return 0;
}

static int draft_service(Drafting *service, AppDraft *draft, const json_t *sources, Error *error) {
        const char *order =
                json_text(json_object_get(json_object_get(service->model, "deploy"), "update_config"), "order");
        json_auto_t *mounts = json_array(), *body = NULL;
        int r;

        if (strlen(service->name) > APP_SERVICE_MAX)
                return compose_refuse(service->project, service->model, NULL, error,
                                      "the name of a service may have %d characters, as a name in DNS",
                                      APP_SERVICE_MAX);
        app_draft_mode(service);
        r = app_draft_own_keys(service, error);
        if (r < 0)
                return r;
        r = app_read_apart(service, error);
        if (r < 0)
                return r;
        r = read_needs(service, error);
        if (r < 0)
                return r;
        r = app_draft_image(service, error);
        if (r < 0)
                return r;
        r = app_draft_mounts(service, sources, mounts, error);
        if (r < 0)
                return r;
        r = app_draft_engine_socket(service, mounts, error);
        if (r < 0)
                return r;
        r = compose_container(service->project, service->name, mounts, service->input->disk, &body, error);
        if (r < 0)
                return r;
        r = app_draft_published(service, body, error);
        if (r < 0)
                return r;
        r = app_warn_of_database_ports(service);
        if (r < 0)
                return r;
        r = app_draft_unit(service, body, error);
        if (r < 0)
                return r;
        r = app_draft_networks(service, body, error);
        if (r < 0)
                return r;
        r = app_draft_roles(service, error);
        if (r < 0)
                return r;
        r = app_draft_store(service, body, error);
        if (r < 0)
                return r;
        r = app_read_same_data(service, error);
        if (r < 0)
                return r;
        service->record->replicas = read_replicas(service->model);
        if ((*order && pairs_set(&draft->orders, service->name, order) < 0) ||
            json_object_set_new(json_object_get(body, "Labels"), APPLICATION_LABEL, json_string(service->app)) < 0 ||
            json_object_set(service->container, "create", body) < 0)
                return -ENOMEM;
        return 0;
}

static int add_service(const AppInput *input, AppDraft *draft, const char *name, bool is_job, const json_t *sources,
                       const json_t *published, Error *error) {
        Drafting service = {.input = input,
                            .project = input->project,
                            .app = input->project->name,
                            .name = name,
                            .version = draft->version,
                            .published = published};

        service.model = json_object_get(json_object_get(input->project->model, "services"), name);
        service.record = version_add_service(draft->version, name);
        if (!service.record)
                return -ENOMEM;
        service.record->kind = is_job ? SERVICE_JOB : SERVICE_LASTING;
        service.record->is_spread = !*draft->version->bound;
        service.work = json_pack(
                "{s:{s:i, s:s, s:s, s:[], s:[], s:[]}, s:{s:[], s:[], s:[], s:[], s:[], s:[], s:[], s:[], s:[]}, s:[], "
                "s:[], s:[], s:[], s:O}",
                "container", "format", APP_FORMAT, "application", service.app, "service", name, "networks", "volumes",
                "seeds", "unit", "Unit", "Service", "X-Fleet", "calendars", "follows", "optional", "local", "paths",
                "oldPaths", "files", "uploads", "external", "binds", "model", service.model);
        if (json_object_set_new(draft->work, name, service.work) < 0)
                return -ENOMEM;
        service.container = json_object_get(service.work, "container");
        service.unit = json_object_get(service.work, "unit");
        return draft_service(&service, draft, sources, error);
}

static int draft_once(const AppInput *input, AppDraft *draft, Error *error) {
        const json_t *services = json_object_get(input->project->model, "services");
        json_auto_t *jobs = find_jobs(services), *sources = NULL, *published = json_object(), *order = json_array();
        int r = app_name_check(input->project->name, error);

        if (r < 0)
                return error_prefix(error, r, "choose another name with --name");
        r = app_check_top_keys(input->project, error);
        if (r < 0)
                return r;
        if (app_find_misplaced(input->project) < 0)
                return -ENOMEM;
        draft->version = version_new(input->project->name);
        draft->work = json_object();
        r = jobs && order && draft->version && draft->work ? put_in_order(services, order) : -ENOMEM;
        if (r == -ELOOP)
                return compose_refuse(input->project, services, NULL, error,
                                      "the services depend on each other in a circle");
        r = r ?: app_find_bridge_need(input, draft->version);
        if (r < 0)
                return r;
        r = app_read_published(input, published, error) ?: app_survey_sources(input, &sources, error);
        for (size_t i = 0; r == 0 && i < json_array_size(order); i++)
                r = add_service(input, draft, json_item(order, i), json_object_get(jobs, json_item(order, i)), sources,
                                published, error);
        if (r < 0)
                return r;
        r = app_check_globals(input, draft, error);
        if (r < 0)
                return r;
        r = app_draft_groups(draft);
        if (r < 0)
                return r;
        r = app_check_roles(input->project, draft, error);
        if (r < 0)
                return r;
        r = app_check_same_data(input->project, draft, error);
        if (r < 0)
                return r;
        return app_draft_apart(input->project, draft, error) ?: check_all_replicas(input->project, draft, error);
}

int app_draft(const AppInput *input, AppDraft *draft, Error *error) {
        _cleanup_string_list_ StringList tied = {0};
        AppInput own = *input;

        own.tied = &tied;
        for (;;) {
                const size_t before = tied.length;
                const int r = draft_once(&own, draft, error);

                if (tied.length == before)
                        return r;
                app_draft_deinit(draft);
        }
}

/* ---- the image ---- */

static json_int_t health_setting(const json_t *own, const json_t *image, const char *key) {
        return json_int(own, key) ?: json_int(image, key);
}

/* How long the engine may take to call the container healthy or unhealthy. 0: it has no check. */
static json_int_t health_msec(const json_t *own, const json_t *image) {
        const json_t *test = json_array_size(json_object_get(own, "Test")) > 0 ? json_object_get(own, "Test")
                                                                               : json_object_get(image, "Test");
        const double round = (double)(health_setting(own, image, "Interval") / NSEC_PER_MSEC ?: INTERVAL_MSEC) +
                             (double)(health_setting(own, image, "Timeout") / NSEC_PER_MSEC ?: TIMEOUT_MSEC);
        const double msec = (double)health_setting(own, image, "StartPeriod") / NSEC_PER_MSEC +
                            round * ((double)(health_setting(own, image, "Retries") ?: RETRIES) + 1);

        if (json_array_size(test) == 0 || str_equals(json_item(test, 0), "NONE"))
                return 0;
        return msec < INT32_MAX ? (json_int_t)max_of(msec, 1.0) : INT32_MAX;
}

static bool is_mounted(const json_t *work, const char *path) {
        const json_t *host =
                json_object_get(json_object_get(json_object_get(work, "container"), "create"), "HostConfig");
        const json_t *mounts = json_object_get(json_object_get(work, "model"), "volumes");

        for (size_t i = 0; i < json_array_size(mounts); i++)
                if (volume_contains(path, json_text(json_array_get(mounts, i), "target")) &&
                    strlen(json_text(json_array_get(mounts, i), "target")) <= strlen(path) + 1)
                        return true;
        return json_object_get(json_object_get(host, "Tmpfs"), path);
}

/* With volumes_from, a service takes the mounts of another. */
static bool gets_from_other(const AppDraft *draft, const json_t *work, const char *path) {
        const json_t *others = json_object_get(json_object_get(work, "model"), "volumes_from");

        for (size_t i = 0; i < json_array_size(others); i++) {
                const char *name = json_item(others, i);
                const Service *other = map_get(&draft->version->by_name, (Slice){name, strcspn(name, ":")});

                if (other && pairs_has(&other->data, path))
                        return true;
        }
        return false;
}

static int add_image_volume(AppDraft *draft, Service *service, const char *written) {
        json_t *work = json_object_get(draft->work, service->name);
        json_t *host = json_object_get(json_object_get(json_object_get(work, "container"), "create"), "HostConfig");
        _cleanup_free_ char *path = str_printf("/%s", written), *name = NULL;
        int r;

        if (!path)
                return -ENOMEM;
        volume_name_normalize(path);
        if (is_mounted(work, path) || gets_from_other(draft, work, path))
                return 0;
        r = app_add_unnamed_volume(draft->version->name, service, path, work, &name);
        if (r < 0 ||
            (!json_is_array(json_object_get(host, "Mounts")) && json_object_set_new(host, "Mounts", json_array()) < 0))
                return -ENOMEM;
        return json_array_append_new(json_object_get(host, "Mounts"),
                                     json_pack("{s:s, s:s, s:s}", "Type", "volume", "Source", name, "Target", path)) < 0
                       ? -ENOMEM
                       : 0;
}

int app_apply_image(Service *service, json_t *container) {
        json_t *body = json_object_get(container, "create");
        const ServiceImage *image = &service->image;

        service->health_msec = (uint64_t)health_msec(json_object_get(body, "Healthcheck"), image->health);
        if (json_object_set_new(body, "Image", json_string(image->use)) < 0 ||
            json_object_set_new(container, "image",
                                json_pack("{s:s, s:s}", "tag", image->tag, "platform", image->platform)) < 0)
                return -ENOMEM;
        return 0;
}

int app_draft_set_image(AppDraft *draft, Service *service, const json_t *record, Error *error) {
        json_t *container = json_object_get(json_object_get(draft->work, service->name), "container");
        /* A migration often runs in its database's image. That image's VOLUME must not make it wait for a machine. */
        const bool is_free_job = service->kind == SERVICE_JOB && !service_shares_machine(service);
        const ServiceImage *image = &service->image;

        if (service_read_image(service, record) < 0)
                return -ENOMEM;
        for (size_t i = 0; !is_free_job && i < image->volumes.length; i++)
                if (add_image_volume(draft, service, image->volumes.items[i]) < 0)
                        return -ENOMEM;
        if (service->volumes.length > UNIT_VOLUMES_MAX)
                return error_set(error, -EINVAL, "%s has more than %d volumes, with those of its image", service->name,
                                 UNIT_VOLUMES_MAX);
        return app_apply_image(service, container);
}
