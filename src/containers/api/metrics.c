/*
 * GET /metrics: Prometheus' text format. Figures of the engine have Docker's names, those of containers cAdvisor's, the others are ours. What
 * containers use is read from control groups, some of them in each turn of the loop.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/metrics-text.h"
#include "base/version.h"
#include "containers/api/handlers.h"
#include "containers/engine/usage.h"

enum { CONTAINERS_EACH_TURN = 16, SHORT_ID = 12 };

/* The lines of one name stay together. */
typedef enum ContainerFigure {
        FIGURE_CPU,
        FIGURE_MEMORY,
        FIGURE_MEMORY_LIMIT,
        FIGURE_RECEIVED,
        FIGURE_SENT,
        FIGURE_STARTED,
        FIGURES,
} ContainerFigure;

static const struct {
        const char *name, *type, *help;
} figures[FIGURES] = {
        [FIGURE_CPU] = {"container_cpu_usage_seconds_total", "counter", "Cumulative cpu time consumed in seconds."},
        [FIGURE_MEMORY] = {"container_memory_usage_bytes", "gauge",
                           "Current memory usage in bytes, including all memory regardless of when it was accessed."},
        [FIGURE_MEMORY_LIMIT] = {"container_spec_memory_limit_bytes", "gauge",
                                 "Memory limit for the container; that of the machine if it has none."},
        [FIGURE_RECEIVED] = {"container_network_receive_bytes_total", "counter", "Cumulative count of bytes received."},
        [FIGURE_SENT] = {"container_network_transmit_bytes_total", "counter", "Cumulative count of bytes transmitted."},
        [FIGURE_STARTED] = {"container_start_time_seconds", "gauge",
                            "Start time of the container since unix epoch in seconds."},
};

typedef struct Scrape {
        uv_idle_t idle;
        Engine *engine;
        HttpRequest *request; /* NULL: its connection is lost, or it was answered */
        StringList ids;       /* of containers that run; they may be gone when it is their turn */
        size_t next;
        Buffer text, lines[FIGURES];
} Scrape;

/* ---- the engine ---- */

static void write_states(Buffer *text, const Engine *engine) {
        static const char name[] = "engine_daemon_container_states_containers";
        uint64_t running = 0, paused = 0;

        map_foreach (&engine->by_id, entry) {
                running += container_is_running(entry->value);
                paused += container_is_running(entry->value) && ((const Container *)entry->value)->paused;
        }
        metrics_head(text, name, "gauge", "The count of containers in various states.");
        (void)buffer_printf(text, "%s{state=\"paused\"} %" PRIu64 "\n", name, paused);
        (void)buffer_printf(text, "%s{state=\"running\"} %" PRIu64 "\n", name, running - paused);
        (void)buffer_printf(text, "%s{state=\"stopped\"} %" PRIu64 "\n", name, engine->by_id.length - running);
}

static void write_engine(Buffer *text, const Engine *engine) {
        size_t images = 0;
        struct sysinfo memory;
        struct utsname host;

        (void)uname(&host);
        (void)sysinfo(&memory);
        while (image_store_at(engine->images, images))
                images++;
        write_states(text, engine);
        metrics_figure(text, "engine_daemon_engine_cpus_cpus", "gauge",
                       "The number of cpus that the host system of the engine has.",
                       (uint64_t)sysconf(_SC_NPROCESSORS_ONLN));
        metrics_head(text, "engine_daemon_engine_info", "gauge",
                     "The information related to the engine and the OS it is running on.");
        (void)buffer_printf(text, "engine_daemon_engine_info{architecture=\"%s\",kernel=\"%s\",version=\"%s\"} 1\n",
                            host.machine, host.release, FAERING_VERSION);
        metrics_figure(text, "engine_daemon_engine_memory_bytes", "gauge",
                       "The number of bytes of memory that the host system of the engine has.",
                       (uint64_t)memory.totalram * memory.mem_unit);
        metrics_figure(text, "engine_daemon_events_total", "counter", "The number of events logged.",
                       engine->events_total);
        metrics_figure(text, "engine_daemon_health_checks_failed_total", "counter",
                       "The total number of failed health checks.", engine->health_checks_failed);
        metrics_figure(text, "engine_daemon_health_checks_total", "counter", "The total number of health checks.",
                       engine->health_checks);
        metrics_figure(text, "faering_containers_images", "gauge", "Images on this machine.", images);
}

/* ---- containers ---- */

static void write_label(Buffer *to, const char *name, const char *value) {
        (void)buffer_printf(to, "%s=\"", name);
        for (; *value; value++) {
                if (*value == '"' || *value == '\\')
                        (void)buffer_append_byte(to, '\\');
                (void)buffer_append_byte(to, *value == '\n' ? ' ' : *value);
        }
        (void)buffer_append_byte(to, '"');
}

static void write_figure(Scrape *scrape, ContainerFigure figure, const char *labels, const char *interface,
                         double value) {
        (void)buffer_printf(&scrape->lines[figure], "%s{%s%s%s%s} %.15g\n", figures[figure].name, labels,
                            interface ? ",interface=\"" : "", interface ?: "", interface ? "\"" : "", value);
}

static void write_container(Scrape *scrape, const Container *container) {
        _cleanup_buffer_ Buffer labels = BUFFER_INIT;
        const char *text;
        Usage usage;

        (void)buffer_printf(&labels, "id=\"%.*s\",", SHORT_ID, container->id);
        write_label(&labels, "image", container->image_name);
        (void)buffer_append_byte(&labels, ',');
        write_label(&labels, "name", container->name);
        text = buffer_string(&labels) ?: "";
        container_usage_read(container, &usage);
        write_figure(scrape, FIGURE_CPU, text, NULL, (double)usage.cpu / 1e9);
        write_figure(scrape, FIGURE_MEMORY, text, NULL, (double)usage.memory);
        write_figure(scrape, FIGURE_MEMORY_LIMIT, text, NULL, (double)usage.memory_limit);
        write_figure(scrape, FIGURE_STARTED, text, NULL, (double)container->started / USEC_PER_SEC);
        for (size_t i = 0; i < usage.n_networks; i++) {
                const UsageNetwork *network = &usage.networks[i];

                write_figure(scrape, FIGURE_RECEIVED, text, network->name, (double)network->received[0]);
                write_figure(scrape, FIGURE_SENT, text, network->name, (double)network->sent[0]);
        }
        usage_deinit(&usage);
}

/* ---- the answer ---- */

static void on_closed(uv_handle_t *handle) {
        Scrape *scrape = handle->data;

        string_list_deinit(&scrape->ids);
        buffer_deinit(&scrape->text);
        for (size_t i = 0; i < FIGURES; i++)
                buffer_deinit(&scrape->lines[i]);
        free(scrape);
}

static void on_gone(HttpRequest *request) {
        Scrape *scrape = http_request_data(request);

        scrape->request = NULL;
        uv_close((uv_handle_t *)&scrape->idle, on_closed);
}

static void respond(Scrape *scrape) {
        HttpRequest *request = scrape->request;

        for (size_t i = 0; i < FIGURES; i++) {
                Slice lines = buffer_slice(&scrape->lines[i]);

                if (lines.data) {
                        metrics_head(&scrape->text, figures[i].name, figures[i].type, figures[i].help);
                        (void)buffer_append(&scrape->text, lines.data, lines.length);
                }
                if (buffer_failed(&scrape->lines[i]))
                        scrape->text.failure = buffer_failed(&scrape->lines[i]);
        }
        metrics_process(&scrape->text);
        http_request_set_gone(request, NULL, false);
        scrape->request = NULL;
        if (buffer_failed(&scrape->text))
                api_fail(request, 500, "out of memory");
        else
                http_respond(request, 200, "Content-Type: " METRICS_TYPE "\r\n", buffer_slice(&scrape->text));
        uv_close((uv_handle_t *)&scrape->idle, on_closed);
}

static void on_idle(uv_idle_t *idle) {
        Scrape *scrape = idle->data;

        for (size_t i = 0; i < CONTAINERS_EACH_TURN && scrape->next < scrape->ids.length; i++) {
                const Container *container =
                        map_get(&scrape->engine->by_id, slice_from(scrape->ids.items[scrape->next++]));

                if (container && container_is_running(container))
                        write_container(scrape, container);
        }
        if (scrape->next == scrape->ids.length)
                respond(scrape);
}

void api_metrics(ContainersApi *api, HttpRequest *request, const char *argument) {
        Scrape *scrape = calloc(1, sizeof(*scrape));
        int r = scrape ? 0 : -ENOMEM;

        (void)argument;
        if (scrape) {
                scrape->engine = api->engine;
                scrape->request = request;
                scrape->idle.data = scrape;
                map_foreach (&api->engine->by_id, entry) {
                        if (r >= 0 && container_is_running(entry->value))
                                r = string_list_add(&scrape->ids, ((const Container *)entry->value)->id);
                }
                write_engine(&scrape->text, api->engine);
        }
        if (r < 0) {
                if (scrape)
                        on_closed((uv_handle_t *)&scrape->idle);
                api_fail(request, 500, "out of memory");
                return;
        }
        (void)uv_idle_init(http_request_loop(request), &scrape->idle);
        http_request_set_data(request, scrape);
        http_request_set_gone(request, on_gone, false);
        (void)uv_idle_start(&scrape->idle, on_idle);
}
