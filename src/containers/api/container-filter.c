#include "containers/api/container-filter.h"

#include <errno.h>
#include <stdio.h>

#include "base/str.h"
#include "containers/engine/health.h"
#include "containers/engine/networks.h"

typedef struct Subject {
        const ContainerFilter *filter;
        Container *container;
} Subject;

/* A regular expression, found anywhere in the name, which has a '/' in front or not. */
static bool one_name_matches(const char *name, const char *value) {
        _cleanup_free_ char *with_slash = str_printf("/%s", name);

        return *name && (filters_expression_matches(name, value) ||
                         (with_slash && filters_expression_matches(with_slash, value)));
}

static bool name_matches(void *userdata, const char *value) {
        const Container *container = ((Subject *)userdata)->container;

        return one_name_matches(container->name, value) || one_name_matches(container_second_name(container), value);
}

static bool id_matches(void *userdata, const char *value) {
        return container_has_id(((Subject *)userdata)->container, value);
}

static bool status_matches(void *userdata, const char *value) {
        return str_equals(container_status(((Subject *)userdata)->container), value);
}

static bool exited_matches(void *userdata, const char *value) {
        const Container *container = ((Subject *)userdata)->container;
        char text[16];

        (void)snprintf(text, sizeof(text), "%d", container->exit_code);
        return container->state == CONTAINER_EXITED && str_equals(text, value);
}

static bool label_matches(void *userdata, const char *value) {
        return filters_object_has_label(json_object_get(((Subject *)userdata)->container->config, "Labels"), value);
}

/* The container's image or one that it was built from; or a name that the image has lost. */
static bool ancestor_matches(void *userdata, const char *value) {
        const Subject *subject = userdata;
        ImageStore *store = subject->filter->engine->images;
        const char *id = subject->container->image_id;
        Image *wanted, *image;

        if (image_store_find(store, value, &wanted, NULL) < 0)
                return str_equals(subject->container->image_name, value);
        for (size_t depth = 0; depth < IMAGES_MAX && id[0] && image_store_find(store, id, &image, NULL) >= 0; depth++) {
                if (image == wanted)
                        return true;
                id = image->step.parent;
        }
        return false;
}

static bool volume_matches(void *userdata, const char *value) {
        const Container *container = ((Subject *)userdata)->container;

        for (size_t i = 0; i < container->n_volumes; i++)
                if (str_equals(container->volumes[i].name ?: "", value) ||
                    str_equals(container->volumes[i].target, value))
                        return true;
        return false;
}

static bool network_matches(void *userdata, const char *value) {
        const Container *container = ((Subject *)userdata)->container;

        value = network_internal_id(value);
        for (size_t i = 0; i < container->n_endpoints; i++)
                if (str_equals(container->endpoints[i].network, value) ||
                    str_equals(api_network_name(container, container->endpoints[i].network), value))
                        return true;
        return (container->spec.network == NETWORK_HOST && str_equals(value, "host")) ||
               (container->spec.network == NETWORK_NONE && str_equals(value, "none"));
}

/* "80", "80/udp", "8000-8010/tcp" */
static bool has_port(const char *value, unsigned port, const char *protocol) {
        Slice rest = slice_from(value), ports, first;
        uint64_t low, high;

        (void)slice_split(&rest, '/', &ports);
        if (!slice_equals(rest.data ? rest : slice_from("tcp"), slice_from(protocol)))
                return false;
        (void)slice_split(&ports, '-', &first);
        return str_parse_u64(first, UINT16_MAX, &low) >= 0 &&
               str_parse_u64(ports.data ? ports : first, UINT16_MAX, &high) >= 0 && port >= low && port <= high;
}

static bool publish_matches(void *userdata, const char *value) {
        const Container *container = ((Subject *)userdata)->container;

        for (size_t i = 0; container_is_running(container) && i < container->n_ports; i++)
                if (has_port(value, container->ports[i].host, container->ports[i].protocol))
                        return true;
        return false;
}

static bool expose_matches(void *userdata, const char *value) {
        const Container *container = ((Subject *)userdata)->container;
        char protocol[4];
        uint16_t port;

        for (size_t i = 0; container_is_running(container) && i < container->n_ports; i++)
                if (has_port(value, container->ports[i].container, container->ports[i].protocol))
                        return true;
        for (size_t i = 0; container_is_running(container) && i < container->spec.exposed.length; i++)
                if (spec_port_parse(container->spec.exposed.items[i], &port, protocol, NULL) >= 0 &&
                    has_port(value, port, protocol))
                        return true;
        return false;
}

static bool health_matches(void *userdata, const char *value) {
        const Health *health = container_health(((Subject *)userdata)->container);

        return str_equals(value, health_status_name(health ? health->status : HEALTH_NONE));
}

/* A task is a container of a swarm, and there is none. */
static bool is_task_matches(void *userdata, const char *value) {
        bool wanted = true;

        (void)userdata;
        (void)str_parse_bool(slice_from(value), &wanted);
        return !wanted;
}

static const struct {
        const char *name;
        FilterMatch matches;
} table[] = {
        {"ancestor", ancestor_matches}, {"exited", exited_matches},   {"expose", expose_matches},
        {"health", health_matches},     {"id", id_matches},           {"is-task", is_task_matches},
        {"name", name_matches},         {"network", network_matches}, {"publish", publish_matches},
        {"status", status_matches},     {"volume", volume_matches},
};

static bool is_wrong_state(void *error, const char *value) {
        static const char *const states[] = {"created",  "dead",       "exited", "paused",
                                             "removing", "restarting", "running"};

        for (size_t i = 0; i < ARRAY_SIZE(states); i++)
                if (str_equals(states[i], value))
                        return false;
        return error_set(error, -EINVAL, "invalid filter 'status=%.64s'", value) < 0;
}

static bool is_wrong_health(void *error, const char *value) {
        for (HealthStatus status = HEALTH_NONE; status <= HEALTH_UNHEALTHY; status++)
                if (str_equals(health_status_name(status), value))
                        return false;
        return error_set(error, -EINVAL, "unrecognized filter value for health: %.64s", value) < 0;
}

static bool is_wrong_exit_code(void *error, const char *value) {
        uint64_t code;

        return str_parse_u64(slice_from(value + (value[0] == '-')), INT32_MAX, &code) < 0 &&
               error_set(error, -EINVAL, "invalid filter 'exited=%.64s': not a number", value) < 0;
}

/* The time of the container that a filter names; *ret stays as it is when it names none. */
static int find_time(ContainersApi *api, HttpRequest *request, const char *name, WallUsec *ret) {
        Container *container = name ? api_container(api, request, name) : NULL;

        if (container)
                *ret = container->created;
        return name && !container ? -ENOENT : 0;
}

int container_filter_read(ContainersApi *api, HttpRequest *request, ContainerFilter *filter) {
        static const char *const known[] = {"ancestor", "before",  "exited", "expose", "health",
                                            "id",       "is-task", "label",  "name",   "network",
                                            "publish",  "since",   "status", "volume", NULL};
        Error error = ERROR_NONE;
        int r = api_filters(request, known, &filter->filters);

        if (r < 0)
                return r;
        filter->engine = api->engine;
        filter->before = INT64_MAX;
        filter->since = INT64_MIN;
        filter->of_any_state = json_object_get(filter->filters, "status") || json_object_get(filter->filters, "exited");
        (void)filters_any(filter->filters, "status", is_wrong_state, &error);
        (void)filters_any(filter->filters, "health", is_wrong_health, &error);
        (void)filters_any(filter->filters, "exited", is_wrong_exit_code, &error);
        if (error.text[0]) {
                api_fail(request, 400, error.text);
                return -EINVAL;
        }
        r = find_time(api, request, filters_first(filter->filters, "before"), &filter->before);
        return r < 0 ? r : find_time(api, request, filters_first(filter->filters, "since"), &filter->since);
}

void container_filter_deinit(ContainerFilter *filter) {
        json_decref(filter->filters);
}

bool container_filter_passes(const ContainerFilter *filter, Container *container) {
        Subject subject = {.filter = filter, .container = container};

        for (size_t i = 0; i < ARRAY_SIZE(table); i++)
                if (!filters_any(filter->filters, table[i].name, table[i].matches, &subject))
                        return false;
        return container->created < filter->before && container->created > filter->since &&
               filters_labels(filter->filters, label_matches, &subject);
}
