#include "containers/engine/container.h"

#include <errno.h>
#include <stdio.h>

#include "base/app-labels.h"
#include "base/json.h"
#include "base/unit-clients.h"
#include "containers/engine/endpoint-list.h"
#include "containers/engine/engine.h"
#include "containers/engine/health.h"
#include "containers/network/port-set.h"
#include "containers/network/resolver.h"
#include "containers/network/store-port.h"
#include "containers/runtime/oom-watch.h"
#include "containers/runtime/json-fields.h"

const char *container_application(const Container *container) {
        return json_text(json_object_get(container->config, "Labels"), APPLICATION_LABEL);
}

bool container_is_of_application(const Container *container) {
        return *container_application(container);
}

const char *container_second_name(const Container *container) {
        const json_t *labels = json_object_get(container->config, "Labels");

        return container_is_of_application(container) ? json_text(labels, UNIT_CLIENT_NAME_LABEL) : "";
}

const char *container_status(const Container *container) {
        static const char *const names[] = {
                [CONTAINER_CREATED] = "created", [CONTAINER_STARTING] = "created",
                [CONTAINER_RUNNING] = "running", [CONTAINER_RESTARTING] = "restarting",
                [CONTAINER_EXITED] = "exited",   [CONTAINER_REMOVING] = "removing",
        };

        return container->paused && container_is_running(container) ? "paused" : names[container->state];
}

static void on_sessions_ready(Attachable *attachable) {
        Container *container = container_of(attachable, Container, attach);

        if (container->link && container->state == CONTAINER_STARTING)
                (void)shim_link_start(container->link);
}

static void on_detached(Attachable *attachable) {
        engine_emit(container_of(attachable, Container, attach), "detach", NULL, NULL);
}

/* Who still waits when the engine stops hears nothing more, and leaves the list later. */
static void forget_waiting(Container *container) {
        List *const lists[] = {&container->start_calls, &container->stop_calls, &container->remove_calls,
                               &container->modify_calls, &container->create_calls, &container->waits};

        for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
                while (!list_is_empty(lists[i]))
                        list_unlink(lists[i]->next);
}

static void free_memory(Container *container) {
        for (size_t i = 0; i < container->n_volumes; i++) {
                ContainerVolume *volume = &container->volumes[i];

                free(volume->name);
                free(volume->source);
                free(volume->pinned);
                free(volume->target);
                free(volume->propagation);
        }
        attachable_deinit(&container->attach);
        container_spec_deinit(&container->spec);
        json_decref(container->config);
        json_decref(container->host_config);
        free(container->volumes);
        free(container->ports);
        endpoints_free(container);
        free(container->name);
        free(container->directory);
        free(container->image_id);
        free(container->image_name);
        free(container->error);
        free(container);
}

int container_new(Engine *engine, const char *id, char *directory, Container **ret) {
        Container *container = calloc(1, sizeof(*container));

        if (!container || !directory) {
                free(container);
                free(directory);
                return -ENOMEM;
        }
        container->engine = engine;
        container->directory = directory;
        (void)snprintf(container->id, sizeof(container->id), "%s", id);
        list_init(&container->create_calls);
        list_init(&container->start_calls);
        list_init(&container->stop_calls);
        list_init(&container->remove_calls);
        list_init(&container->modify_calls);
        list_init(&container->waits);
        attachable_init(&container->attach, engine->loop, &engine->sessions, strdup(directory), false,
                        on_sessions_ready);
        container->attach.detached = on_detached;
        (void)uv_timer_init(engine->loop, &container->timer);
        container->timer.data = container;
        *ret = container;
        if (!container->attach.directory) {
                container_free(container);
                return -ENOMEM;
        }
        return 0;
}

static void on_timer_closed(uv_handle_t *handle) {
        free_memory(handle->data);
}

void container_free(Container *container) {
        forget_waiting(container);
        container->link = shim_link_free(container->link);
        container->store_port = store_port_free(container->store_port);
        container->resolver = resolver_free(container->resolver);
        health_stop(container);
        container->oom_watch = oom_watch_free(container->oom_watch);
        attachable_over(&container->attach);
        uv_close((uv_handle_t *)&container->timer, on_timer_closed);
}

static int settle_ports(Container *container, Error *error) {
        const ContainerSpec *spec = &container->spec;
        size_t most = spec->n_ports + (spec->publish_all ? spec->exposed.length : 0);
        PortSet published = {0};

        free(container->ports);
        container->n_ports = 0;
        container->ports = calloc(most + 1, sizeof(*container->ports));
        if (!container->ports)
                return -ENOMEM;
        for (size_t i = 0; i < spec->n_ports; i++) {
                NetworkPort *port = &container->ports[container->n_ports++];

                *port = (NetworkPort){.host = spec->ports[i].host,
                                      .host_last = spec->ports[i].host_last,
                                      .container = spec->ports[i].container,
                                      .both = spec->ports[i].both};
                (void)snprintf(port->address, sizeof(port->address), "%s", spec->ports[i].address);
                (void)snprintf(port->protocol, sizeof(port->protocol), "%s", spec->ports[i].protocol);
                port_set_add(&published, port->container, port->protocol);
        }
        for (size_t i = 0; spec->publish_all && i < spec->exposed.length; i++) {
                NetworkPort *port = &container->ports[container->n_ports++];
                int r;

                *port = (NetworkPort){.address = "0.0.0.0"};
                r = spec_port_parse(spec->exposed.items[i], &port->container, port->protocol, error);
                if (r < 0)
                        return r;
                port->both = true;
                if (port_set_has(&published, port->container, port->protocol))
                        container->n_ports--;
        }
        return 0;
}

int container_settle(Container *container, const ImageConfig *image, Error *error) {
        int r;

        container_spec_deinit(&container->spec);
        r = container_spec_parse(container->config, container->host_config, image, &container->spec, error);
        if (r < 0)
                return r;
        container->attach.tty = container->spec.tty;
        return settle_ports(container, error);
}

void container_tell_waits(Container *container, bool removed) {
        int status = container->exit_code;

        for (;;) {
                ContainerWait *found = NULL;

                list_foreach (&container->waits, node) {
                        ContainerWait *wait = container_of(node, ContainerWait, link);

                        if (!found && (removed || wait->condition != WAIT_REMOVED))
                                found = wait;
                }
                if (!found)
                        return;
                list_unlink(&found->link);
                found->done(found, status);
        }
}

void engine_wait(Container *container, ContainerWait *wait) {
        list_init(&wait->link);
        if (wait->condition == WAIT_NOT_RUNNING && !container_is_alive(container) &&
            container->state != CONTAINER_RESTARTING) {
                wait->done(wait, container->exit_code);
                return;
        }
        list_append(&container->waits, &wait->link);
}

void container_stop_timer(Container *container) {
        (void)uv_timer_stop(&container->timer);
}
