/* GET /containers/json and /containers/ID/json */
#include <stdio.h>

#include "base/app-labels.h"
#include "base/unit-clients.h"
#include "containers/api/container-filter.h"
#include "containers/api/filters.h"
#include "containers/api/sizes.h"
#include "containers/engine/health.h"
#include "containers/network/port-set.h"

/* Docker's way to say how long: "2 minutes", "About an hour". */
static void format_duration(Usec length, char text[static 32]) {
        unsigned long long seconds = length / USEC_PER_SEC, minutes = seconds / 60, hours = (seconds + 1800) / 3600;

        if (seconds < 1)
                (void)snprintf(text, 32, "Less than a second");
        else if (seconds == 1)
                (void)snprintf(text, 32, "1 second");
        else if (seconds < 60)
                (void)snprintf(text, 32, "%llu seconds", seconds);
        else if (minutes == 1)
                (void)snprintf(text, 32, "About a minute");
        else if (minutes < 60)
                (void)snprintf(text, 32, "%llu minutes", minutes);
        else if (hours == 1)
                (void)snprintf(text, 32, "About an hour");
        else if (hours < 48)
                (void)snprintf(text, 32, "%llu hours", hours);
        else if (hours < 24 * 7 * 2)
                (void)snprintf(text, 32, "%llu days", hours / 24);
        else if (hours < 24 * 30 * 2)
                (void)snprintf(text, 32, "%llu weeks", hours / 24 / 7);
        else if (hours < 24 * 365 * 2)
                (void)snprintf(text, 32, "%llu months", hours / 24 / 30);
        else
                (void)snprintf(text, 32, "%llu years", hours / 24 / 365);
}

static const char *health_word(const Container *container) {
        static const char *const words[] = {"", " (health: starting)", " (healthy)", " (unhealthy)"};
        const Health *health = container_health(container);

        return words[health ? health->status : HEALTH_NONE];
}

static void format_status(const Container *container, WallUsec now, char text[static 96]) {
        char length[32];

        format_duration((Usec)max_of(now - (container_is_running(container) ? container->started : container->finished),
                                     (WallUsec)0),
                        length);
        switch (container->state) {
        case CONTAINER_RUNNING:
                (void)snprintf(text, 96, "Up %s%s", length, container->paused ? " (Paused)" : health_word(container));
                break;
        case CONTAINER_RESTARTING:
                (void)snprintf(text, 96, "Restarting (%d) %s ago", container->exit_code, length);
                break;
        case CONTAINER_EXITED:
                (void)snprintf(text, 96, "Exited (%d) %s ago", container->exit_code, length);
                break;
        case CONTAINER_REMOVING:
                (void)snprintf(text, 96, "Removal In Progress");
                break;
        default:
                (void)snprintf(text, 96, "Created");
        }
}

/* The name it was created with, as long as that still means the same image. */
static const char *image_label(const Container *container) {
        Image *image;

        if (image_store_find(container->engine->images, container->image_name, &image, NULL) >= 0 &&
            str_equals(image->id, container->image_id))
                return container->image_name;
        return container->image_id;
}

/* The command as one line. */
static void write_command(JsonWriter *json, const Container *container) {
        _cleanup_buffer_ Buffer line = BUFFER_INIT;

        for (size_t i = 0; i < container->spec.command.length; i++) {
                const char *word = container->spec.command.items[i], *quote = strchr(word, ' ') ? "'" : "";

                (void)buffer_printf(&line, "%s%s%s%s", i ? " " : "", quote, word, quote);
        }
        json_field_string(json, "Command", buffer_string(&line) ?: "");
}

static void write_port(JsonWriter *json, const char *address, unsigned container, unsigned host, const char *protocol) {
        json_begin_object(json);
        if (host)
                json_field_string(json, "IP", address);
        json_field_u64(json, "PrivatePort", container);
        if (host)
                json_field_u64(json, "PublicPort", host);
        json_field_string(json, "Type", protocol);
        json_end_object(json);
}

static void write_ports(JsonWriter *json, const Container *container) {
        PortSet published = {0};

        json_field_array(json, "Ports");
        for (size_t i = 0; container_is_running(container) && i < container->n_ports; i++) {
                const NetworkPort *port = &container->ports[i];

                port_set_add(&published, port->container, port->protocol);
                write_port(json, port->address, port->container, port->host, port->protocol);
                if (port->both)
                        write_port(json, "::", port->container, port->host, port->protocol);
        }
        for (size_t i = 0; container_is_running(container) && i < container->spec.exposed.length; i++) {
                char protocol[4];
                uint16_t port;

                if (spec_port_parse(container->spec.exposed.items[i], &port, protocol, NULL) >= 0 &&
                    !port_set_has(&published, port, protocol))
                        write_port(json, "", port, 0, protocol);
        }
        json_end_array(json);
}

static void write_names(JsonWriter *json, const Container *container, NameOrder order) {
        const char *names[] = {container->name, container_second_name(container)};
        const bool swaps = order == NAMES_AS_LABELLED &&
                           json_object_get(json_object_get(container->config, "Labels"), UNIT_CLIENT_NAME_FIRST_LABEL);

        json_field_array(json, "Names");
        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
                _cleanup_free_ char *name = str_printf("/%s", names[swaps ? 1 - i : i]);

                if (name && name[1])
                        json_write_string(json, slice_from(name));
        }
        json_end_array(json);
}

void api_write_container_row(JsonWriter *json, const Container *container, const Sizes *sizes, NameOrder order) {
        char status[96];

        format_status(container, clock_wall(), status);
        json_begin_object(json);
        json_field_string(json, "Id", container->id);
        write_names(json, container, order);
        json_field_string(json, "Image", image_label(container));
        json_field_string(json, "ImageID", container->image_id);
        write_command(json, container);
        json_field_i64(json, "Created", container->created / (WallUsec)USEC_PER_SEC);
        write_ports(json, container);
        if (sizes)
                api_write_sizes(json, container, sizes);
        api_write_json(json, "Labels", json_object_get(container->config, "Labels"));
        json_field_string(json, "State", container_status(container));
        json_field_string(json, "Status", status);
        json_field_object(json, "HostConfig");
        json_field_string(json, "NetworkMode",
                          json_string_value(json_object_get(container->host_config, "NetworkMode")) ?: "default");
        json_end_object(json);
        json_key(json, "NetworkSettings");
        api_write_network_settings(json, container, true);
        json_key(json, "Mounts");
        api_write_mounts(json, container, true);
        json_end_object(json);
}

/* ---- the list ---- */

static int compare_created(const void *a, const void *b) {
        const Container *one = *(Container *const *)a, *two = *(Container *const *)b;

        return one->created < two->created ? 1 : one->created > two->created ? -1 : strcmp(one->id, two->id);
}

static bool is_application_label(void *userdata, const char *value) {
        (void)userdata;
        return str_equals(value, APPLICATION_LABEL) || str_starts_with(value, APPLICATION_LABEL "=");
}

/* Faering's commands, also those of earlier releases, ask for that label. They read the instance's number from the first name. */
static NameOrder order_for(const ContainerFilter *filter) {
        const bool is_ours = filters_first(filter->filters, "label") && filters_any(filter->filters, "label", is_application_label, NULL);

        return is_ours ? NAMES_OWN_FIRST : NAMES_AS_LABELLED;
}

/* A list that waits for the sizes of its containers. */
typedef struct SizedList {
        Engine *engine;
        HttpRequest *request; /* NULL: nobody waits any more */
        StringList ids;
        bool inspects;
        NameOrder order;
} SizedList;

static void on_gone(HttpRequest *request) {
        ((SizedList *)http_request_data(request))->request = NULL;
}

static void on_measured(void *userdata, Sizes *sizes) {
        SizedList *list = userdata;
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);

        if (list->request && !list->engine->stopping && list->inspects) {
                const Container *container = map_get(&list->engine->by_id, slice_from(list->ids.items[0]));

                http_request_set_gone(list->request, NULL, false);
                if (container) {
                        api_write_container(&json, container, sizes);
                        api_respond_json(list->request, 200, &text);
                } else {
                        api_fail(list->request, 404, "No such container: it was removed while it was measured");
                }
        } else if (list->request && !list->engine->stopping) {
                json_begin_array(&json);
                for (size_t i = 0; i < list->ids.length; i++) {
                        const Container *container = map_get(&list->engine->by_id, slice_from(list->ids.items[i]));

                        if (container)
                                api_write_container_row(&json, container, sizes, list->order);
                }
                json_end_array(&json);
                http_request_set_gone(list->request, NULL, false);
                api_respond_json(list->request, 200, &text);
        }
        string_list_deinit(&list->ids);
        free(list);
}

/* Measures the containers, and answers with their list, or with `inspects` with the details of the one. */
static void api_answer_with_sizes(Engine *engine, HttpRequest *request, Container *const *found, size_t count, bool inspects,
                                  NameOrder order) {
        SizedList *list = calloc(1, sizeof(*list));
        _cleanup_string_list_ StringList paths = {0};
        int r = list ? 0 : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < count; i++) {
                r = string_list_add(&list->ids, found[i]->id);
                if (r >= 0)
                        r = string_list_take(&paths, str_printf("%s/upper", found[i]->directory));
        }
        if (r >= 0) {
                list->engine = engine;
                list->inspects = inspects;
                list->order = order;
                list->request = request;
                http_request_set_data(request, list);
                http_request_set_gone(request, on_gone, false);
                r = sizes_measure(engine->loop, &paths, on_measured, list);
        }
        if (r < 0) {
                http_request_set_gone(request, NULL, false);
                if (list)
                        string_list_deinit(&list->ids);
                free(list);
                api_fail_errno(request, r, NULL);
        }
}

void api_containers_list(ContainersApi *api, HttpRequest *request, const char *argument) {
        bool all = api_query_bool(request, "all", false);
        _cleanup_free_ Container **list = calloc(api->engine->by_id.length + 1, sizeof(*list));
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);
        _cleanup_container_filter_ ContainerFilter filter = {0};
        int64_t limit = 0;
        size_t count = 0;

        (void)argument;
        if (api_query_number(request, "limit", &limit) < 0 || container_filter_read(api, request, &filter) < 0)
                return;
        if (!list) {
                api_fail(request, 500, "out of memory");
                return;
        }
        all |= limit > 0 || filter.of_any_state;
        map_foreach (&api->engine->by_id, entry) {
                Container *container = entry->value;

                if ((all || container_is_running(container) || container->state == CONTAINER_RESTARTING) &&
                    container_filter_passes(&filter, container))
                        list[count++] = container;
        }
        qsort(list, count, sizeof(*list), compare_created);
        if (limit > 0)
                count = min_of(count, (size_t)limit);
        if (api_query_bool(request, "size", false)) {
                api_answer_with_sizes(api->engine, request, list, count, false, order_for(&filter));
                return;
        }
        json_begin_array(&json);
        for (size_t i = 0; i < count; i++)
                api_write_container_row(&json, list[i], NULL, order_for(&filter));
        json_end_array(&json);
        api_respond_json(request, 200, &text);
}

void api_container_inspect(ContainersApi *api, HttpRequest *request, const char *argument) {
        Container *container = api_container(api, request, argument);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        JsonWriter json = json_writer(&text);

        if (!container)
                return;
        if (api_query_bool(request, "faering-check", false))
                health_check_early(container);
        if (api_query_bool(request, "size", false)) {
                api_answer_with_sizes(api->engine, request, &container, 1, true, NAMES_OWN_FIRST);
                return;
        }
        api_write_container(&json, container, NULL);
        api_respond_json(request, 200, &text);
}
